# SPDX-License-Identifier: GPL-2.0-or-later
"""The systems of tests/bench/durable behind one interface."""

import itertools
import json
import os
import re
from base64 import b64decode, b64encode
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPException

from cluster.helpers import site_outage
from cluster.helpers.example import REDIS, WRITES, Example
from cluster.helpers.harness import HAPROXY_CFG, Cluster
from cluster.helpers.set_history import recover
from cluster.helpers.setup_cluster import CONF, DATA, TOKEN, ProfileCluster
from cluster.helpers.synchronous_kit import lagging, wait_counted
from lab import Lab
from observer.resp import Connection, Refused
from valkey import CHOSEN, CONDA_SERVERS

from .standalone import AS_REDIS

VALUE = "v" * 100
TIMEOUT_S = 0.25
FAILURES = (OSError, Refused, HTTPException)
ETCD_QUOTA = 8 * 2**30  # It keeps every revision, and large values would soon fill its default of 2 GB.
BACKGROUND_WORK = ("aof_rewrite_in_progress", "aof_rewrite_scheduled", "rdb_bgsave_in_progress")


class RedisStore:
    """Three servers with HAProxy in front. A subclass sets `lab`, `cluster` and `example`."""

    bare, port, syncs_writes = False, REDIS, True
    server = CHOSEN  # The value of RHA_SERVER for its lab

    def version(self, primary):
        info = self.cluster.info(primary.name, "server")
        return f"Valkey {info['valkey_version']}" if "valkey_version" in info else f"Redis {info['redis_version']}"

    def endpoint(self, _primary):
        return self.example.vip, self.cluster.writes_port

    def environment(self):
        return {"REDISCLI_AUTH": self.example.password}

    def protocol(self, _load):
        return "resp"

    def wait_idle(self, primary, deadline=60):
        """Waits until no server has work left from the previous load. Returns the primary's node."""
        offset = self.cluster.offset(primary.name)

        def is_idle(node):
            info = self.cluster.info(node.name, "default")
            is_linked = node is primary or info.get("master_link_status") == "up"
            is_caught_up = is_linked and int(info["master_repl_offset"]) >= offset
            return is_caught_up and all(info[field] == "0" for field in BACKGROUND_WORK)

        self.lab.wait(lambda: all(map(is_idle, self.lab.nodes)), deadline, "all servers are idle")
        return primary


class Profile(RedisStore):
    """A cluster from `redis-ha setup`."""

    def __init__(self, cluster):
        self.lab, self.cluster, self.example = cluster.lab, cluster, cluster.example

    def separate_endpoint(self, primary):
        if self.cluster.vip_node() == primary.name:
            self.cluster.move_vip_to(self.cluster.replicas()[0])
            self.cluster.settle()


class Fast(Profile):
    syncs_writes = False

    def __init__(self, lab):
        super().__init__(ProfileCluster(lab, "fast"))

    def ready(self):
        self.cluster.wait_healthy()
        recover(self.cluster)
        return self.lab.node(self.cluster.wait_healthy())


class Durable(Profile):
    def __init__(self, lab):
        super().__init__(site_outage.DiskCluster(lab))
        self.port = self.cluster.redis_port

    def ready(self):
        """Waits until all servers are healthy, and returns the primary's node."""
        for node in self.lab.nodes:
            site_outage.rejoin(self.cluster, node)
        self.lab.wait_online()
        recover(self.cluster)
        return self.lab.node(wait_counted(self.cluster))

    def connect(self):
        return Connection((self.example.vip, REDIS), self.example.password, TIMEOUT_S, TIMEOUT_S)

    def write(self, connection, key):
        connection.call("SET", key, VALUE)

    def keys(self):
        return self.cluster.via_vip_retrying("KEYS", "*").split()

    def signal(self, node, name):
        self.cluster.signal(node.name, "redis-server", name)

    def start(self):
        """Pacemaker starts the servers."""

    def stop(self):
        site_outage.orderly_stop(self.cluster)

    def lagging(self, primary, replica):
        return lagging(self.cluster, primary.name, replica.name)

    def damage(self, node, kind):
        site_outage.damage(node, kind)


ALWAYS_SYNCED = 'appendonly yes\nappendfsync always\nsave ""\n'
ONE_SERVER = """
listen writes from common
    bind :::{port} v4v6 transparent
    server primary {address}:{server_port} check inter 1s
"""


class WaitAof(RedisStore):
    """A primary with two replicas that nothing manages. Its clients wait for the syncs themselves.

    It has the example's redis.conf, and the settings of its haproxy.cfg. HAProxy is on a replica's node.
    """

    bare = True
    server = CHOSEN if CHOSEN in CONDA_SERVERS else "redis-8"  # Debian 12's Redis lacks WAITAOF.

    def __init__(self, lab):
        self.lab, self.example = lab, Example(lab, self._directory(lab))
        self.cluster = Cluster(lab, self.example)
        self._primary, proxy, _ = lab.nodes
        for node in lab.nodes:
            role = "" if node is self._primary else f"replicaof {self._primary.address} {REDIS}\n"
            conf = re.sub(r"(?m)^replicaof .*\n", role, self.example.redis_conf(node.name))
            node.write(CONF, conf + ALWAYS_SYNCED, 0o640, "root:redis")
            node.start_daemon([*AS_REDIS, "redis-server", CONF, "--daemonize", "yes"])
        settings, _ = self.example.text("haproxy.cfg").split("\ndefaults writes:")
        proxy.write(
            HAPROXY_CFG, settings + ONE_SERVER.format(port=WRITES, address=self._primary.address, server_port=REDIS)
        )
        proxy.run(["ip", "address", "add", f"{self.example.vip}/24", "dev", "eth0"])
        proxy.start_daemon(f"mkdir -p /run/haproxy && haproxy -D -f {HAPROXY_CFG}")

    @staticmethod
    def _directory(lab):
        directory = lab.state_dir.path / "files"
        directory.mkdir(mode=0o700)
        return directory

    def ready(self):
        self.lab.wait(lambda: self.cluster.via_vip("SET", "probe:healthy", "1"), 60, "the primary accepts writes")
        self.lab.wait(
            lambda: self.cluster.redis(self._primary.name, "INFO", "replication").count("state=online") == 2,
            60,
            "both replicas are online",
        )
        return self._primary

    def separate_endpoint(self, primary):
        """HAProxy is on a replica's node already."""

    def protocol(self, load):
        """A replica reports a sync only when another client asks again, or after a second.

        A lone writer therefore uses WAIT. Many writers stall too, whenever all of them wait at once.
        """
        return "wait" if load.writers == 1 else "waitaof"


class Wait(WaitAof):
    """The same with WAIT, which has no such stalls. With `appendfsync always`, a replica syncs before it confirms."""

    def protocol(self, _load):
        return "wait"


def encoded(text):
    return b64encode(text.encode()).decode()


class Etcd:
    bare, port, peer_port, syncs_writes = True, 2379, 2380, True
    server = CHOSEN
    directory = f"{DATA}/etcd"  # It is on the data disk.

    def __init__(self, lab):
        self.lab, self._turns = lab, itertools.cycle(lab.nodes)

    def _post(self, connection, path, **request):
        connection.request("POST", f"/v3/{path}", json.dumps(request))
        response = connection.getresponse()
        if response.status != 200:
            raise Refused(response.read())
        return json.load(response)

    def _ask(self, node, path, **request):
        """Returns the reply of a member, or None."""
        with (
            suppress(*FAILURES),
            self.lab.client.network(),
            closing(HTTPConnection(node.address, self.port, 2)) as connection,
        ):
            return self._post(connection, path, **request)
        return None

    def _wait_leader(self):
        def leader():
            states = {
                node: self._ask(node, "kv/range", key=encoded("key")) and self._ask(node, "maintenance/status")
                for node in self.lab.nodes
            }
            return all(states.values()) and [
                node for node, state in states.items() if state.get("leader") == state["header"]["member_id"]
            ]

        return self.lab.wait(leader, 30, "all members serve reads")[0]

    def ready(self):
        site_outage.boot(self.lab)
        self.start()
        return self._wait_leader()

    def wait_idle(self, _primary):
        """A member serves a read only when it has applied all earlier writes."""
        return self._wait_leader()

    def separate_endpoint(self, primary):
        """The clients connect to the members."""

    def version(self, primary):
        return f"etcd {self.lab.wait(lambda: self._ask(primary, 'maintenance/status'), 30, 'a status')['version']}"

    def endpoint(self, primary):
        return primary.address, self.port

    def environment(self):
        return {}

    def protocol(self, _load):
        return "grpc"

    def connect(self):
        return HTTPConnection(next(self._turns).address, self.port, TIMEOUT_S)

    def write(self, connection, key):
        self._post(connection, "kv/put", key=encoded(key), value=encoded(VALUE))

    def keys(self):
        reply = self.lab.wait(
            lambda: self._ask(
                next(self._turns), "kv/range", key=encoded("\0"), range_end=encoded("\0"), keys_only=True
            ),
            30,
            "a member lists the keys",
        )
        return [b64decode(entry["key"]).decode() for entry in reply["kvs"]]

    def signal(self, node, name):
        node.run(f"kill -{name} $(cat /run/etcd.pid)")
        if name != "STOP":
            self.lab.wait(lambda: node.run("! kill -0 $(cat /run/etcd.pid) && rm /run/etcd.pid"), 30, "etcd has exited")

    def start(self):
        members = ",".join(f"{node.name}=http://{node.address}:{self.peer_port}" for node in self.lab.nodes)
        for node in self.lab.nodes_on():
            clients, peers = (f"http://{node.address}:{port}" for port in (self.port, self.peer_port))
            node.run(
                f"test -e /run/etcd.pid && exit; etcd --name {node.name} --data-dir {self.directory} --pre-vote"
                f" --quota-backend-bytes {ETCD_QUOTA}"
                f" --listen-client-urls {clients} --advertise-client-urls {clients} --listen-peer-urls {peers}"
                f" --initial-advertise-peer-urls {peers} --initial-cluster {members} >>/var/log/etcd.log 2>&1 &"
                " echo $! >/run/etcd.pid"
            )

    def stop(self):
        site_outage.at_once(lambda node: self.signal(node, "TERM"), self.lab.nodes)
        site_outage.power_failure(self.lab)

    @contextmanager
    def lagging(self, _primary, replica):
        replica.drop(self.peer_port)
        yield
        self.lab.clear()

    def damage(self, node, kind):
        """The log is preallocated, so its records end where the zeros begin."""
        path = max(node.on_disk(self.directory).glob("member/wal/*.wal"))
        before = path.read_bytes()
        after = site_outage.DAMAGE[kind](before.rstrip(b"\0"))
        site_outage.overwrite(path, after if kind == "short" else after.ljust(len(before), b"\0"))


KINDS = {"durable": Durable, "fast": Fast, "etcd": Etcd, "waitaof": WaitAof, "wait": Wait}


@contextmanager
def deployed(kind, install_dir):
    with Lab(
        name=f"bench-{os.getpid()}",
        install_dir=install_dir,
        bare=kind.bare,
        token=TOKEN,
        data_disks=True,
        dump_dir="build/bench-results/evidence",
    ) as lab:
        yield kind(lab)
