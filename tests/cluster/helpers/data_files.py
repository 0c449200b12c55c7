# SPDX-License-Identifier: GPL-2.0-or-later
"""Changes how the servers persist their data, and injects faults into their files."""

from cluster.helpers.example import EPOCHS

PERSISTENCE = {"RDB": ("no", "3600 1"), "AOF": ("yes", ""), "neither": ("no", "")}
DAMAGE = {"RDB": "printf XXXXXXXXXXXX | dd of=/var/lib/redis/dump.rdb conv=notrunc bs=1 seek=150"}
DATA = "/var/lib/redis"
MOUNT_SMALL_DISK = f"mount -t tmpfs -o size=4m,uid=$(id -u redis),gid=$(id -g redis) tmpfs {DATA}"


def aof_rewrite_flags(cluster, name):
    info = cluster.info(name, "persistence")
    return {info["aof_rewrite_in_progress"], info["aof_rewrite_scheduled"]}


def expects_data_files(node):
    """Returns whether the newer copy in the node's epoch file records that its data files have a position."""
    lines = [line.split() for line in node.output(["grep", "-aE", "^(generation|stored) ", EPOCHS]).splitlines()]
    _, epoch = max((int(generation[1]), int(stored[1])) for generation, stored in zip(lines[::2], lines[1::2]))
    return epoch != 0


def set_persistence(cluster, kind):
    """Sets the persistence mode of every server, both at run time and in redis.conf."""
    appendonly, save = PERSISTENCE[kind]
    for node in cluster.lab.nodes:
        cluster.redis(node.name, "CONFIG", "SET", "appendonly", appendonly)
        cluster.redis(node.name, "CONFIG", "SET", "save", save)
        node.run(["rm", "-f", "/var/lib/redis/dump.rdb"])
        text = cluster.example.redis_conf(node.name)
        node.write("/etc/redis/redis.conf", f'{text}\nappendonly {appendonly}\nsave "{save}"\n', 0o640, "root:redis")
        if kind != "AOF":
            node.run(["rm", "-rf", "/var/lib/redis/appendonlydir"])
        cluster.wait(
            lambda name=node.name: aof_rewrite_flags(cluster, name) == {"0"},
            60,
            f"{node.name} has no AOF rewrite pending",
        )
        if kind == "neither":  # Until redis-watch has noticed the change, the deleted files rightly count as missing.
            cluster.wait(lambda node=node: not expects_data_files(node), 30, f"{node.name} expects no data files")


def hide_data_dir(cluster, names):
    for name in names:
        cluster.node(name).run(f"mv {DATA} {DATA}.away && install -d -o redis -g redis -m 750 {DATA}")


def restore_data_dir(cluster, names):
    for name in names:
        cluster.node(name).run(f"rm -rf {DATA} && mv {DATA}.away {DATA}")
