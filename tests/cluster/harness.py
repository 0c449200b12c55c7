# SPDX-License-Identifier: GPL-2.0-or-later
"""The deployed cluster as tests and the demo look at it: Pacemaker's view, Redis's view, and both
compared; waits for a state, what an operator does, and faults of a process.
"""

import sys
from contextlib import contextmanager
from pathlib import Path
from xml.etree import ElementTree

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from documents import commands, inline_command  # noqa: E402 - the path must be known first
from lab import LabError  # noqa: E402
from observer import Observer, Visits  # noqa: E402
from observer.resp import fields  # noqa: E402
from valkey import named  # noqa: E402

from .example import READS, REDIS, SENTINEL, SENTINEL_LOG, WRITES  # noqa: E402

CLONES = ("redis-clone", "sentinel-clone", "haproxy-clone")
SERVERS = ("redis-server", "redis-sentinel", "haproxy")
HAPROXY_CFG = "/etc/haproxy/haproxy.cfg"
STATS_SOCKET = "/run/haproxy/admin.sock"
RELOAD = "pcs resource update haproxy reload_token=2"
RELOADED = "/run/redis-ha/haproxy/haproxy/token"  # of the last reload that succeeded
HEALTHY_WITHIN = 180.0
DEEP_MONITORS = ("haproxy_monitor_19000", "sentinel_monitor_23000")  # the example's deep monitors
DEGRADED = ("190", "191")  # by crm_mon's words for it the versions of Pacemaker differ
FAILED_PROMOTED = "9"
SECTIONS = ("resources", "rsc_defaults", "constraints")
ERRORS = ("(error)", "ERR", "NOAUTH", "WRONGPASS", "LOADING", "READONLY", "MASTERDOWN", "NOREPLICAS",
          "Could not connect", "Error:")


class Cluster:
    """A lab with the example on it."""

    redis_port, reads_port = REDIS, READS
    writes_port = WRITES  # of the floating address
    master_name = "mymaster"  # what Sentinels call the primary
    clones = CLONES

    def __init__(self, lab, example):
        self.lab, self.example = lab, example
        self.node, self.wait = lab.node, lab.wait
        self.baseline = None  # see remember()

    # Pacemaker's view

    def crm_mon(self):
        """crm_mon's XML from a node that is on and answers, in the partition with quorum if there is one."""
        last, lonely = LabError("every node is switched off"), None
        for node in self.lab.nodes_on():
            try:
                view = node.crm_mon()
            except LabError as failure:
                last = failure
                continue
            dc = view.find("summary/current_dc")
            if dc is not None and dc.get("with_quorum") == "true":
                return view
            lonely = view
        if lonely is None:
            raise last
        return lonely

    def roles(self, clone="redis-clone", view=None):
        """node -> role of a clone's instances that run, as Pacemaker has it."""
        view = self.crm_mon() if view is None else view
        return {node.get("name"): instance.get("role")
                for instance in view.iterfind(f"resources/clone[@id='{clone}']/resource[@active='true']")
                for node in instance.iterfind("node")}

    def promoted(self):
        """Name of the node that Pacemaker has promoted; None unless exactly one."""
        names = [name for name, role in self.roles().items() if role == "Promoted"]
        return names[0] if len(names) == 1 else None

    def vip_node(self):
        """Name of the node with the floating address, or None."""
        node = self.crm_mon().find("resources/resource[@id='floating-ip'][@active='true']/node")
        return None if node is None else node.get("name")

    def attributes(self, name):
        """node -> value of a node attribute, of the nodes that have it."""
        return {node.get("name"): found.get("value")
                for node in self.crm_mon().iterfind("node_attributes/node")
                for found in node.iterfind(f"attribute[@name='{name}']")}

    def failures(self, deep_monitors=False, expected=None):
        """(node, operation, exit code, reason) of the actions that crm_mon lists as failed. `deep_monitors`: also that
        HAProxy or Sentinel was without a primary or a quorum for a while, which any fault may bring about. Those whose
        reason has the words `expected` are left out."""
        listed = [(f.get("node"), f.get("op_key"), f.get("exitcode"), f.get("exitreason"))
                  for f in self.crm_mon().iterfind("failures/failure") if not (expected and expected in f.get("exitreason", ""))]
        return [f for f in listed if deep_monitors or not (f[1] in DEEP_MONITORS and f[2] in DEGRADED)]

    def persistent_failures(self, expected=None):
        """failures() but those that one monitor alone called degraded: a busy machine makes such moments, and they
        stay listed until a cleanup."""
        listed = self.failures(expected=expected)
        if listed and all(code in DEGRADED for _, _, code, _ in listed):
            self.cleanup(expected)
            self.settle()
        return self.failures(expected=expected)

    def failures_except_crashes(self):
        """Returns failures() without the reports of a failed primary, and without degraded results."""
        return [f for f in self.failures() if f[2] not in (FAILED_PROMOTED, *DEGRADED) or "_monitor_" not in f[1]]

    def exit_reason(self, node, action):
        """The exit reason that crm_mon shows for a failed action of Redis on a node; None without one."""
        for name, operation, _, reason in self.failures():
            if name == node and operation.startswith(f"redis_{action}_"):
                return reason
        return None

    def managed(self):
        """Ids of the resources that Pacemaker manages on every node."""
        found = {}
        for resource in self.crm_mon().iter("resource"):
            found.setdefault(resource.get("id"), []).append(resource.get("managed") == "true")
        return {name for name, flags in found.items() if all(flags)}

    def was_fenced(self, node):
        """Whether the cluster's own history says that a fencing of this node succeeded."""
        return any(event.get("target") == node and event.get("status") == "success"
                   for event in self.crm_mon().iterfind("fence_history/fence_event"))

    # The servers' view

    def redis(self, node, *words):
        """One command to the Redis of a node, sent from the client."""
        return self._cli(self.node(node).address, REDIS, words)

    def sentinel(self, node, *words):
        """One SENTINEL command to the Sentinel of a node."""
        return self._cli(self.node(node).address, SENTINEL, ("SENTINEL", *words), password=False)

    def sentinel_master(self, node):
        """SENTINEL MASTER of a node's Sentinel, as a dict."""
        words = self.sentinel(node, "MASTER", self.master_name).splitlines()
        return dict(zip(words[::2], words[1::2]))

    def sentinel_master_field(self, field):
        """node -> that field of SENTINEL MASTER, of every Sentinel."""
        return {node.name: self.sentinel_master(node.name)[field] for node in self.lab.nodes_on()}

    def log_lines(self, node, path, *words):
        """The lines of a node's log that have one of these words."""
        patterns = [part for word in words for part in ("-e", word)]
        return self.node(node).run(["grep", "-hF", *patterns, "--", path], check=False).stdout.splitlines()

    def log_lines_by_node(self, path, *words):
        """node -> the same, of the nodes that are on."""
        return {node.name: self.log_lines(node.name, path, *words) for node in self.lab.nodes_on()}

    def via_vip(self, *words, port=None):
        return self._cli(self.example.vip, port or self.writes_port, words)

    def via_vip_retrying(self, *words):
        """The answer through the floating address, to a client that tries again."""
        return self.wait(lambda: [self.via_vip(*words)], 60, f"{words[0]} is answered")[0]

    def _cli(self, host, port, words, password=True):
        env = {"REDISCLI_AUTH": self.example.password} if password else {}
        text = self.lab.client.output(["timeout", "10", "redis-cli", "-h", host, "-p", port, *words],
                                      env=env, timeout=30)
        if text.startswith(ERRORS):
            raise LabError(f"{host}:{port}: {text}")
        return text

    def info(self, node, section="replication"):
        return fields(self.redis(node, "INFO", section))

    def offset(self, node):
        return int(self.info(node)["master_repl_offset"])

    def pid(self, node):
        """Number of the Redis process, as the node counts."""
        return int(self.info(node, "server")["process_id"])

    def run_id(self, node):
        return self.info(node, "server")["run_id"]

    def run_id_behind(self, port):
        """Which server HAProxy chooses for a new connection to that port of the floating address."""
        return fields(self.via_vip("INFO", "server", port=port))["run_id"]

    def is_linked(self, node, primary, max_idle_s=None):
        """Whether the Redis of `node` follows that of `primary` now. A link counts as up for as long as a minute
        without a word: after a cut it is TCP that waits before it tries again. One that is adopted with its link keeps the
        name by which it follows."""
        info = self.info(node)
        return (info["role"] == "slave" and info["master_link_status"] == "up"
                and info["master_host"] in (self.host_of(primary), primary)
                and (max_idle_s is None or int(info["master_last_io_seconds_ago"]) <= max_idle_s))

    def host_of(self, node):
        """The address by which replicas follow a node."""
        return self.node(node).address

    def processes(self, node, program):
        """Numbers of a program's processes on a node, without an agent at work (haproxy's has the program's name) and
        those that only check a configuration (haproxy -c)."""
        lines = self.node(node).output(["ps", "-eo", "pid=,args="]).splitlines()
        words = (line.split() for line in lines)
        return sorted(int(pid) for pid, path, *rest in words
                      if Path(path).name == named(program) and "resource.d" not in path and "-c" not in rest)

    def server_processes(self):
        return {(node.name, program): self.processes(node.name, program)
                for node in self.lab.nodes_on() for program in SERVERS}

    # Both compared

    def health_problem(self):
        """What is not as it should be, in one line; None when all is well on the nodes that are on."""
        names = sorted(node.name for node in self.lab.nodes_on())
        view = self.crm_mon()
        if self.lab.online(names[0]) != names:
            return f"not all of {', '.join(names)} are online"
        for clone in self.clones:
            running = sorted(self.roles(clone, view))
            if running != names:
                return f"{clone} runs on {', '.join(running) or 'no node'} only"
        roles = self.roles(view=view)
        return self._primary_problem(roles) or self._vip_problem() or self._replication_problem(roles)

    def _primary_problem(self, roles):
        promoted = [name for name, role in roles.items() if role == "Promoted"]
        if len(promoted) != 1:
            return f"promoted: {', '.join(promoted) or 'none'}"
        if self.info(promoted[0])["role"] != "master":
            return f"Redis on {promoted[0]} is no primary, and Pacemaker says Promoted"
        return None

    def _replication_problem(self, roles):
        """Each replica has just heard of the write that was tried before."""
        primary = next(name for name, role in roles.items() if role == "Promoted")
        for name in roles:
            if name != primary and not self.is_linked(name, primary, max_idle_s=2):
                return f"Redis on {name} is not linked to {primary}"
        return None

    def _vip_problem(self):
        if not self.vip_node():
            return "the floating address stands nowhere"
        self.via_vip("SET", "probe:healthy", "1")
        return None

    # Waits

    def wait_healthy(self, deadline=HEALTHY_WITHIN):
        """Until one is primary, all others are linked and writes pass; returns the primary's name."""
        said = []

        def healthy():
            said[:] = [self.health_problem()]
            return said == [None] and self.promoted()
        try:
            return self.wait(healthy, deadline, "one primary, all others linked, writes possible", every=0.2)
        except LabError as failure:
            failure.args = (f"{failure}; trouble: {said[0] if said else 'could not be found out'}",)
            raise

    def wait_promoted_elsewhere(self, old, deadline=30.0):
        """Until another node is promoted, by Pacemaker's word and by Redis's; returns its name."""
        def moved():
            name = self.promoted()
            return name if name not in (None, old) and self.info(name)["role"] == "master" else None
        return self.wait(moved, deadline, f"a node other than {old} is promoted")

    def wait_replicated(self):
        """Until every server has what the primary has now."""
        now = int(fields(self.via_vip_retrying("INFO", "replication"))["master_repl_offset"])
        self.wait(lambda: all(self.offset(node.name) >= now for node in self.lab.nodes_on()),
                  60, "every server has it")

    def wait_attributes(self, name, values, deadline=30.0):
        self.wait(lambda: self.attributes(name) == values, deadline, f"{name} is {values}")

    def wait_sentinels_report(self, primary, deadline=30.0):
        """Until every Sentinel tells its clients that primary."""
        wanted = f"{self.node(primary).address}\n{REDIS}"
        self.wait(lambda: all(
            self.sentinel(node.name, "GET-MASTER-ADDR-BY-NAME", "mymaster") == wanted
            for node in self.lab.nodes_on()),
            deadline, f"every Sentinel names {primary}")

    def promotions_by_sentinel(self):
        """How often a Sentinel has promoted a server, by the logs of all."""
        return sum(node.read(SENTINEL_LOG).count("+promoted-slave") for node in self.lab.nodes)

    def speed_up_sentinels(self):
        """For what waits until Sentinel lists it: every server is asked each 3 s, instead of each 10."""
        for node in self.lab.nodes_on():
            self.sentinel(node.name, "DEBUG", "INFO-PERIOD", "3000")

    def settle(self):
        """Until Pacemaker has nothing left to do and every monitor has run once."""
        self.lab.nodes_on()[0].run(["crm_resource", "--wait", "--timeout=100"], timeout=120)
        # Pacemaker 2.1 shows a recurring monitor as under way for ever if its first result is a degraded server.
        self.wait(lambda: not [r for r in self.crm_mon().iter("resource") if r.get("pending", "Monitoring") != "Monitoring"], 30,
                  "no action is pending")

    # What an operator does

    def pcs(self, *words, timeout=90.0):
        """pcs, on the first node that is on."""
        return self.lab.nodes_on()[0].output(["pcs", *words], timeout=timeout)

    def cleanup(self, expected=None):
        """Forgets past failures. `expected`: words of one that comes again, as in failures()."""
        first = self.lab.nodes_on()[0]
        first.run(["crm_resource", "--cleanup"])
        self.wait(lambda: self.failures(expected=expected) == [], 60, "crm_mon lists no failure any more")
        self.settle()
        self.clear_probe_history()

    def clear_probe_history(self):
        """For a reload that is to be none but that. Each node tells Pacemaker of its probes again when it comes back."""
        self.lab.nodes_on()[0].run("\n".join(commands("docs/how-to/haproxy.md", "Reload the configuration")), check=False)

    @contextmanager
    def maintenance(self):
        """Nothing is managed or monitored. Pacemaker must be at rest before: a reload is a start to it until the next
        monitor, and one that never came would leave a promoted server unpromoted in its books. Nor is it ever at rest
        there while it lists a monitor's result."""
        self.settle()
        self.pcs("property", "set", "maintenance-mode=true")
        try:
            self.cleanup()
            yield
        finally:
            self.pcs("property", "set", "maintenance-mode=false")

    def move_primary_to(self, name):
        """Returns that name, healthy; pcs takes its constraint away again. A PING of the old primary in the wrong
        milliseconds brings the role back (docs/dev/protocol.md): then it is asked once more."""
        move = "resource", "move", "redis-clone", name, "--promoted"
        if self.wait_healthy() != name:
            try:
                self.pcs(*move)
            except LabError:
                self.pcs("resource", "clear", "redis-clone")
                if self.wait_healthy() != name:
                    self.pcs(*move)
        self.wait(lambda: self.promoted() == name, 30, f"{name} is promoted")
        return self.wait_healthy()

    def move_vip_to(self, name):
        """The floating address stands there afterwards; pcs takes its constraint away again."""
        if self.vip_node() != name:
            self.pcs("resource", "move", "floating-ip", name)
        self.wait(lambda: self.vip_node() == name, 30, f"the floating address stands on {name}")

    def reload_haproxy(self, token, nodes=None):
        """Another token each time; returns once HAProxy on these nodes (all) runs the configuration on their disk."""
        names = nodes or [node.name for node in self.lab.nodes]
        self.clear_probe_history()
        self.lab.node("n1").run(inline_command("docs/how-to/haproxy.md", RELOAD).replace("=2", f"={token}"), timeout=90)
        self.wait(lambda: all(self.node(name).read(RELOADED).strip() == token for name in names), 90,
                  f"{', '.join(names)}: HAProxy is reloaded")

    @contextmanager
    def haproxy_config(self, text, token):
        """Each HAProxy runs that configuration, until then."""
        for node in self.lab.nodes:
            node.write(HAPROXY_CFG, text, 0o600)
        self.reload_haproxy(token)
        yield
        for node in self.lab.nodes:
            self.example.install(node)
        self.reload_haproxy("")  # no token, as deployed
        self.cleanup()

    @contextmanager
    def relaxed_haproxy_checks(self):
        """HAProxy's checks may take long, until then: a busy machine would cut every session, or have a new worker take
        every server for the primary. Gives that configuration."""
        text = self.example.text("haproxy.cfg")
        for old, new in (("timeout check 1s", "timeout check 20s"), ("inspect-delay 100ms", "inspect-delay 1s")):
            if old not in text:
                raise ValueError(f"haproxy.cfg: expected `{old}`")
            text = text.replace(old, new)
        with self.haproxy_config(text, "patient"):
            yield text

    def usable_servers(self, name, backend):
        """Names of the servers to which the HAProxy of a node sends new clients of that backend."""
        question = f"import socket; s = socket.socket(socket.AF_UNIX); s.connect('{STATS_SOCKET}'); " \
                   f"s.sendall(b'show servers state {backend}\\n'); print(s.makefile().read())"
        rows = (line.split() for line in self.node(name).output(["python3", "-c", question]).splitlines()[2:])
        return {row[3] for row in rows if row and row[5] != "0"}

    def visits(self, writes=None, reads=None, **numbers):
        """Many clients of HAProxy, not yet started; at the floating address unless told otherwise."""
        return Visits(self.lab.client, (writes or self.example.vip, WRITES),
                      (reads or self.example.vip, READS), self.example.password_file, **numbers)

    def observer(self, write_to=None, **options):
        """An observer of this cluster, not yet started; it writes to the floating address, or there, and reads there."""
        write_to = write_to or (self.example.vip, self.writes_port)
        return Observer(self.lab.client, write_to, {n.name: (n.address, REDIS) for n in self.lab.nodes},
                        self.example.password_file, patience=self.lab.patience,
                        read_from=self.reads_port and (write_to[0], self.reads_port), **options)

    def kill_redis(self, node, signal="KILL"):
        """Signals exactly the Redis server of a node."""
        self.node(node).run(["kill", f"-{signal}", str(self.pid(node))])

    def signal(self, node, program, signal="KILL"):
        """Signals every process of a program on a node; there must be one."""
        found = self.processes(node, program)
        if not found:
            raise LabError(f"{program} does not run on {node}")
        # Of several one may have ended with another: HAProxy's worker with its master.
        self.node(node).run(["kill", f"-{signal}", *map(str, found)], check=len(found) == 1)

    def replicas(self):
        """Names of the nodes that are not promoted."""
        primary = self.promoted()
        return [node.name for node in self.lab.nodes_on() if node.name != primary]

    # Whether the next scenario can go on with it

    def configuration(self):
        """Resources, their defaults and constraints: section -> its text."""
        text = self.lab.nodes_on()[0].output(["cibadmin", "--query", "--scope", "configuration"])
        found = {section.tag: section for section in ElementTree.fromstring(text)}
        return {name: ElementTree.tostring(found[name], encoding="unicode").strip() for name in SECTIONS if name in found}

    def record_baseline(self):
        """From now on this is the configuration as it was deployed."""
        self.baseline = self.configuration()

    def matches_baseline(self):
        """Whether nobody has changed the configuration, holds the cluster or a node of it, or the network up."""
        options = self.crm_mon().find("summary/cluster_options")
        held = [node for node in self.crm_mon().iterfind("nodes/node")
                if "true" in (node.get("standby"), node.get("maintenance"))]
        return (self.lab.nodes_on() == self.lab.nodes and not self.lab.faults() and not held
                and self.configuration() == self.baseline
                and (options.get("stonith-enabled"), options.get("maintenance-mode")) == ("true", "false"))

    def recovers(self):
        """Whether it is healthy again without help: most scenarios leave nothing but results that Pacemaker lists."""
        try:
            if not self.matches_baseline():
                return False
            if self.failures():
                self.cleanup()
            return bool(self.wait_healthy())
        except LabError:
            return False
