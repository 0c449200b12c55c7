# SPDX-License-Identifier: GPL-2.0-or-later
"""Stops all servers in ways that leave different data on the nodes."""

from cluster.helpers.example import EPOCHS

NODES = ("n1", "n2", "n3")


def grow_to(cluster, keys):
    cluster.via_vip_retrying("EVAL", f"for i = 1, {keys} do redis.call('SET', 'key' .. i, i) end return 'OK'", 0)
    cluster.wait_replicated()


def start_empty(cluster):
    cluster.via_vip_retrying("FLUSHALL")
    cluster.wait_replicated()


def save(cluster, name):
    """Saves until the node's redis-watch has recorded that its file holds the current data."""
    offset = cluster.offset(name)
    # redis-watch detects a save by its timestamp, and credits it with the offset that it saw at the previous one.
    cluster.wait(
        lambda: cluster.redis(name, "SAVE") and persisted_offset(cluster, name) >= offset,
        30,
        f"redis-watch has recorded a save of {name}",
    )


def assert_serves(cluster, keys):
    cluster.wait_healthy()
    cluster.wait_replicated()
    assert [len(cluster.redis(name, "KEYS", "key*").split()) for name in NODES] == [keys] * 3


def persisted_offset(cluster, name):
    """Returns the offset up to which the node's epoch file records that the server's present stream is on disk.

    That is -1 while both copies in the file describe an earlier stream, whose offsets can be higher.
    """
    replid = cluster.info(name)["master_replid"]
    records = [line.split() for line in cluster.node(name).output(["grep", "-a", "^stored ", EPOCHS]).splitlines()]
    return max((int(record[2]) for record in records if record[5] == replid), default=-1)


def wait_offset_persisted(cluster, name, offset):
    cluster.wait(
        lambda: persisted_offset(cluster, name) >= offset, 30, f"redis-watch has recorded what is on the disk of {name}"
    )


def wait_aof_persisted(cluster, names):
    """While all servers run, replication pings after the last write are not recorded, so another write follows."""
    offsets = {name: cluster.offset(name) for name in names}
    cluster.via_vip_retrying("EVAL", "redis.call('SET', 'passing', 1) redis.call('DEL', 'passing') return 'OK'", 0)
    for name, offset in offsets.items():
        wait_offset_persisted(cluster, name, offset)


def save_in_background(cluster, name):
    """Saves without blocking the server. A primary that is in SAVE when it loses its lease cannot pause, and is killed."""

    def result():
        info = cluster.info(name, "persistence")
        return info["rdb_bgsave_in_progress"] == "0" and info["rdb_last_bgsave_status"]

    cluster.wait(lambda: cluster.redis(name, "BGSAVE") == "Background saving started", 30, f"{name} starts to save")
    assert cluster.wait(result, 30, f"{name} has saved") == "ok"


def power_off_in_turn(cluster, nodes, save=True):
    """Powers the nodes off in order, each with its data on disk. Returns the value that only the last two have."""
    for number, name in enumerate(nodes):
        if number < 2:  # The last node has no quorum.
            cluster.wait(lambda: cluster.via_vip("SET", "newest", f"write {number}") == "OK", 60, "a write succeeds")
            cluster.wait_replicated()
        for node in cluster.lab.nodes_on() if save else ():
            save_in_background(cluster, node.name)
        if not save and cluster.info(name, "persistence")["aof_enabled"] == "1":
            if number == 0:
                wait_aof_persisted(cluster, [name])
            else:
                wait_offset_persisted(cluster, name, cluster.offset(name))
        cluster.node(name).power_off()
    return "write 1"


def force_promote(cluster, node, *give_up, run_on="n2"):
    """Runs redis-ha force-promote without a terminal, and confirms the loss of these nodes' data."""
    options = [f"--give-up={name}" for name in give_up]
    return cluster.node(run_on).run(["redis-ha", "force-promote", node, *options], check=False, timeout=90)


def wait_reason(cluster, name, text):
    """Waits until the monitor's exit reason on a node has the text within the 128 bytes that Pacemaker keeps."""
    cluster.wait(lambda: text in (cluster.exit_reason(name, "monitor") or ""), 90, f"{name}: crm_mon shows '{text}'")


def start_with_different_origins(unfenced):
    """Starts Redis with an unrelated dataset on each node, as if the servers had existed before the cluster."""
    unfenced.pcs("resource", "disable", "redis-clone", "--wait=60")
    for node in unfenced.lab.nodes:
        node.run(
            "rm -rf /var/lib/redis-ha/redis /var/lib/redis/*; cd /var/lib/redis\n"
            "redis-server --port 0 --unixsocket /tmp/own --daemonize yes\n"
            f"until redis-cli -s /tmp/own SET origin {node.name}; do :; done\n"
            "redis-cli -s /tmp/own SHUTDOWN SAVE; chown redis: *"
        )
    unfenced.pcs("resource", "enable", "redis-clone")
    wait_reason(unfenced, "n1", "redis-ha force-promote NODE. No primary: the datasets have different origins")


def power_cycle_all(cluster, order=None):
    """`order` has the names of all nodes."""
    nodes = [cluster.node(name) for name in order] if order else cluster.lab.nodes
    for node in nodes:
        node.power_off()
    for node in nodes:
        node.power_on()
    cluster.lab.wait_online(order)
