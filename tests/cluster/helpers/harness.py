# SPDX-License-Identifier: GPL-2.0-or-later
"""Inspects and controls a deployed cluster for the tests, the demo and the benchmarks.

It compares Pacemaker's state with that of the servers, waits for states, runs administrative
commands and injects process faults.
"""

import re
import sys
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from xml.etree import ElementTree

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from documents import commands  # noqa: E402 - the path must be known first
from lab import LabError  # noqa: E402
from observer import Observer, Visits  # noqa: E402
from observer.resp import fields  # noqa: E402
from valkey import named  # noqa: E402

from cluster.helpers.example import READS, REDIS, SENTINEL, SENTINEL_LOG, WRITES  # noqa: E402
from cluster.helpers.users import ADMIN, admin_password  # noqa: E402

CLONES = ("redis-clone", "sentinel-clone", "haproxy-clone")
PROBES = "//lrm_rsc_op[@id='{}_last_failure_0'][@operation='monitor'][@interval=0]"  # They found it running.
PACEMAKER_LOG = "/var/log/pacemaker/pacemaker.log"
VRRP_CLONE = "floating-ip-clone"
SERVERS = ("redis-server", "redis-sentinel", "haproxy")
HAPROXY_CFG = "/etc/haproxy/haproxy.cfg"
STATS_SOCKET = "/run/haproxy/admin.sock"
RELOADED = "/run/redis-ha/haproxy/haproxy/instance"  # It has the token of the last reload.
CRASH_HISTORY = "/run/redis-ha/redis/redis/crashes"  # A third crash within ten minutes leaves a server stopped.
CRASH_HISTORIES = "/run/redis-ha/redis/*/crashes"  # Those of all Redis resources
ADMITTED = "/run/redis-ha/redis/redis/admitted"
GATE_OFFSET = 10000
HEALTHY_WITHIN = 180.0
# The exit reasons with which the deep monitors of HAProxy and Sentinel report a fault of other nodes or servers
NO_PRIMARY_OR_QUORUM = re.compile(
    r"\[haproxy-no-server\] no usable server in .+: 0 of [1-9]" r"|Sentinel cannot reach its quorum: NOQUORUM "
)
DEGRADED = ("190", "191")  # Exit codes, because crm_mon's text differs between Pacemaker versions
FAILED_PROMOTED = "9"
SECTIONS = ("resources", "rsc_defaults", "constraints")
ERRORS = (
    "(error)",
    "ERR",
    "NOAUTH",
    "WRONGPASS",
    "LOADING",
    "READONLY",
    "MASTERDOWN",
    "NOREPLICAS",
    "Could not connect",
    "Error:",
)


def is_controller_idle(node):
    """Returns whether the DC tells this node that no transition is in progress."""
    query = "crmadmin --timeout 2s --status $(crmadmin --timeout 2s --dc_lookup --quiet)"
    return "S_IDLE" in node.run(query, check=False).stdout


def _effective_elements(configuration):
    """Ignores the traces of a change that pcs has undone: another order of the elements, and empty sets."""
    return {
        (parent.get("id"), element.tag, frozenset(element.attrib.items()))
        for section in configuration.values()
        for parent in ElementTree.fromstring(section).iter()
        for element in parent
        if element.tag != "meta_attributes" or len(element)
    }


class Cluster:
    """A lab on which a profile, the three-node example or a similar cluster, is deployed."""

    node_port = REDIS  # Where clients reach a server at its node's address, through the gate if that has the port
    reads_port = READS
    writes_port = WRITES  # On the virtual IP
    master_name = "mymaster"  # Sentinel's name for the primary
    clones = CLONES

    def __init__(self, lab, example):
        self.lab, self.example = lab, example
        self.node, self.wait = lab.node, lab.wait
        self.baseline = self.initial_failures = None  # Set by record_baseline()

    @cached_property
    def redis_port(self):
        """The servers' own port."""
        return REDIS + GATE_OFFSET if self.gate_port == REDIS else REDIS

    @cached_property
    def gate_port(self):
        query = ["cibadmin", "--query", "--xpath", "//primitive[@id='redis']//nvpair[@name='gate_port']"]
        found = re.search(r'value="(\d+)"', self.lab.nodes_on()[0].run(query, check=False).stdout)
        return int(found[1]) if found else REDIS + GATE_OFFSET

    def is_filtered(self, node):
        """Returns true if only the nodes can connect to the server of a node."""
        return self.redis_port != REDIS or Path(f"/proc/{node.pid}/root{ADMITTED}").exists()

    def servers_on(self):
        """Returns the running nodes that have Redis."""
        return [node for node in self.lab.nodes_on() if not node.is_proxy]

    def fronts(self):
        """Returns the nodes that have HAProxy."""
        return self.lab.proxies or self.lab.nodes

    # Pacemaker's state

    def crm_mon(self):
        """Returns crm_mon's XML from a running node, preferably one in the quorate partition."""
        last, inquorate = LabError("every node is switched off"), None
        for node in self.lab.nodes_on():
            try:
                view = node.crm_mon()
            except LabError as failure:
                last = failure
                continue
            dc = view.find("summary/current_dc")
            if dc is not None and dc.get("with_quorum") == "true":
                return view
            inquorate = view
        if inquorate is None:
            raise last
        return inquorate

    def roles(self, clone="redis-clone", view=None):
        """Returns {node: role} for the active instances of a clone, according to Pacemaker."""
        view = self.crm_mon() if view is None else view
        return {
            node.get("name"): instance.get("role")
            for instance in view.iterfind(f"resources/clone[@id='{clone}']/resource[@active='true']")
            for node in instance.iterfind("node")
        }

    def promoted(self):
        """Returns the name of the promoted node, or None unless there is exactly one."""
        names = [name for name, role in self.roles().items() if role == "Promoted"]
        return names[0] if len(names) == 1 else None

    def uses_vrrp(self, view=None):
        view = self.crm_mon() if view is None else view
        return view.find(f"resources/clone[@id='{VRRP_CLONE}']") is not None

    def vip_holders(self):
        """Returns the names of the running nodes that have the virtual IP on an interface."""
        return [
            node.name
            for node in self.lab.nodes_on()
            if node.output(["ip", "-oneline", "address", "show", "to", self.example.vip])
        ]

    def vip_node(self):
        """Returns the name of the node that has the virtual IP, or None unless there is exactly one."""
        view = self.crm_mon()
        if self.uses_vrrp(view):
            holders = self.vip_holders()
            return holders[0] if len(holders) == 1 else None
        node = view.find("resources/resource[@id='floating-ip'][@active='true']/node")
        return None if node is None else node.get("name")

    def attributes(self, name):
        """Returns {node: value} for the nodes on which an attribute is set."""
        return {
            node.get("name"): found.get("value")
            for node in self.crm_mon().iterfind("node_attributes/node")
            for found in node.iterfind(f"attribute[@name='{name}']")
        }

    def failures(self, deep_monitors=False, expected=None):
        """Returns (node, operation, exit code, exit reason) for each failed action that crm_mon
        lists.

        An injected fault can leave HAProxy without a primary, or Sentinel without a quorum. These two
        degraded results are only included with `deep_monitors`. Failures whose exit reason contains
        `expected` are omitted.
        """
        failed = [
            (f.get("node"), f.get("op_key"), f.get("exitcode"), f.get("exitreason"))
            for f in self.crm_mon().iterfind("failures/failure")
            if not (expected and expected in f.get("exitreason", ""))
        ]
        return [f for f in failed if deep_monitors or not (f[2] in DEGRADED and NO_PRIMARY_OR_QUORUM.match(f[3] or ""))]

    def failures_except_crashes(self, expected=None):
        """Returns failures() without the monitor's reports of a failed primary."""
        return [f for f in self.failures(expected=expected) if f[2] != FAILED_PROMOTED or "_monitor_" not in f[1]]

    def exit_reason(self, node, action):
        """Returns the exit reason of a failed Redis action on a node, or None if there is none."""
        for name, operation, _, reason in self.failures():
            if name == node and operation.startswith(f"redis_{action}_"):
                return reason
        return None

    def managed(self):
        """Returns the IDs of the resources that Pacemaker manages on every node."""
        found = {}
        for resource in self.crm_mon().iter("resource"):
            found.setdefault(resource.get("id"), []).append(resource.get("managed") == "true")
        return {name for name, flags in found.items() if all(flags)}

    def was_fenced(self, node):
        """Returns true if the fencing history has a successful fencing of the node."""
        return any(
            event.get("target") == node and event.get("status") == "success"
            for event in self.crm_mon().iterfind("fence_history/fence_event")
        )

    # State of the servers

    @cached_property
    def admin_password(self):
        """It is None in a cluster that has only the password of the applications."""
        return admin_password(self.lab.nodes_on()[0])

    def forget_admin(self):
        self.__dict__.pop("admin_password", None)

    def redis(self, node, *args):
        """Sends an administrator's command to the server of a node, and returns the reply."""
        if not self.admin_password:
            return self._cli(self.node(node).address, self.redis_port, args)
        return self._cli(self.node(node).address, self.redis_port, ("--user", ADMIN, *args), self.admin_password)

    def sentinel(self, node, *args):
        """Sends a SENTINEL subcommand to the Sentinel of a node, and returns the reply."""
        return self._cli(self.node(node).address, SENTINEL, ("SENTINEL", *args), password=False)

    def sentinel_master(self, node):
        """Returns the reply to SENTINEL MASTER on a node as a dict."""
        lines = self.sentinel(node, "MASTER", self.master_name).splitlines()
        return dict(zip(lines[::2], lines[1::2]))

    def sentinel_master_field(self, field):
        """Returns {node: value} for one field of SENTINEL MASTER."""
        return {node.name: self.sentinel_master(node.name)[field] for node in self.servers_on()}

    def log_lines(self, node, path, *texts):
        """Returns the lines of a log file on a node that contain any of the given strings."""
        patterns = [part for text in texts for part in ("-e", text)]
        return self.node(node).run(["grep", "-hF", *patterns, "--", path], check=False).stdout.splitlines()

    def log_lines_by_node(self, path, *texts):
        """Returns {node: log_lines()} for all running nodes."""
        return {node.name: self.log_lines(node.name, path, *texts) for node in self.lab.nodes_on()}

    def dc_elections(self):
        """Returns how often a controller has entered an election since the cluster was deployed."""
        return sum(map(len, self.log_lines_by_node(PACEMAKER_LOG, "-> S_ELECTION").values()))

    def via_vip(self, *args, port=None):
        return self._cli(self.example.vip, port or self.writes_port, args)

    def via_vip_retrying(self, *args):
        """Sends a command through the virtual IP, retrying until it succeeds, and returns the reply."""
        return self.wait(lambda: [self.via_vip(*args)], 60, f"a reply to {args[0]}")[0]

    def _past_filter(self, host, port):
        """Returns the prefix that runs a command in a server's own network, if gate_only keeps clients from it."""
        for node in self.lab.nodes_on():
            if (node.address, self.redis_port) == (host, port) and self.is_filtered(node):
                return ["nsenter", "--target", node.pid, "--net"]
        return []

    def _cli(self, host, port, args, password=True):
        """`password` may be True for that of the applications, or False for none."""
        password = self.example.password if password is True else password
        env = {"REDISCLI_AUTH": password} if password else {}
        command = [*self._past_filter(host, port), "timeout", "10", "redis-cli", "-h", host, "-p", port, *args]
        text = self.lab.client.output(command, env=env, timeout=30)
        if text.startswith(ERRORS):
            raise LabError(f"{host}:{port}: {text}")
        return text

    def info(self, node, section="replication"):
        return fields(self.redis(node, "INFO", section))

    def offset(self, node):
        return int(self.info(node)["master_repl_offset"])

    def pid(self, node):
        """Returns the PID of the Redis server in the node's PID namespace."""
        return int(self.info(node, "server")["process_id"])

    def run_id(self, node):
        return self.info(node, "server")["run_id"]

    def run_id_behind(self, port):
        """Returns the run ID of the server that a new connection to this port of the virtual IP gets."""
        return fields(self.via_vip("INFO", "server", port=port))["run_id"]

    def is_linked(self, node, primary, max_idle_s=None):
        """Returns true if the server on `node` is replicating from the one on `primary`.

        Redis reports a silent link as up for a minute, and after a partition TCP backs off before
        it retransmits. `max_idle_s` therefore also requires recent traffic. A replica that was
        adopted while running may still know its primary by host name.
        """
        info = self.info(node)
        return (
            info["role"] == "slave"
            and info["master_link_status"] == "up"
            and info["master_host"] in (self.host_of(primary), primary)
            and (max_idle_s is None or int(info["master_last_io_seconds_ago"]) <= max_idle_s)
        )

    def host_of(self, node):
        """Returns the host that replicas use to connect to a node."""
        return self.node(node).address

    def processes(self, node, program):
        """Returns the PIDs of a program on a node.

        Running agents are excluded, because the haproxy agent has the same name as the program. So
        are `haproxy -c`, the periodic self-check's `haproxy -v` and scratch server, and the tools that
        redis-watch and haproxy-watch run, which have the name of their parent between fork and exec.
        """
        lines = self.node(node).output(["ps", "-eo", "pid=,ppid=,args="]).splitlines()
        rows = (line.split() for line in lines if "/tmp/redis-ha-check." not in line)
        parents = {
            int(pid): int(parent)
            for pid, parent, path, *rest in rows
            if Path(path).name == named(program) and "resource.d" not in path and not {"-c", "-v"} & set(rest)
        }
        runs_tools = program in ("redis-watch", "haproxy-watch")
        return sorted(pid for pid, parent in parents.items() if not (runs_tools and parent in parents))

    def server_processes(self):
        """Returns {(node, program): PIDs}, which a restart or a reload changes.

        Of HAProxy, these are the master and its newest worker. Those from before a reload exit in their own time.
        """

        def lasting(node, program):
            pids = self.processes(node, program)
            return pids[:1] + pids[1:][-1:] if program == "haproxy" else pids

        return {
            (node.name, program): lasting(node.name, program) for node in self.lab.nodes_on() for program in SERVERS
        }

    # Health

    def health_problem(self):
        """Returns a one-line description of the first problem on the running nodes, or None if
        healthy.
        """
        names = sorted(node.name for node in self.lab.nodes_on())
        view = self.crm_mon()
        if self.lab.online(names[0]) != names:
            return f"not all of {', '.join(names)} are online"
        for clone in self.clones:
            running = sorted(self.roles(clone, view))
            hosts = self.fronts() if clone == "haproxy-clone" else self.lab.servers
            if running != sorted(node.name for node in hosts if node.name in names):
                return f"{clone} runs on {', '.join(running) or 'no node'} only"
        roles = self.roles(view=view)
        return self._primary_problem(roles) or self._vip_problem() or self._replication_problem(roles)

    def _primary_problem(self, roles):
        promoted = [name for name, role in roles.items() if role == "Promoted"]
        if len(promoted) != 1:
            return f"promoted: {', '.join(promoted) or 'none'}"
        if self.info(promoted[0])["role"] != "master":
            return f"Redis on {promoted[0]} is not a primary, although Pacemaker has promoted it"
        return None

    def _replication_problem(self, roles):
        """Checks that each replica has just received data, which the preceding test write guarantees."""
        primary = next(name for name, role in roles.items() if role == "Promoted")
        for name in roles:
            if name != primary and not self.is_linked(name, primary, max_idle_s=2):
                return f"Redis on {name} is not replicating from {primary}"
        return None

    def _vip_problem(self):
        if not self.vip_node():
            return "the virtual IP is not running"
        if self.uses_vrrp() and not self._is_vrrp_ready():
            return "not every node with HAProxy is a VRRP holder or backup"
        self.via_vip("SET", "probe:healthy", "1")
        return None

    def _is_vrrp_ready(self):
        status = self.attributes("floating-ip-status")
        return all(
            status.get(name) in ("holder", "backup")
            for name in self.roles("haproxy-clone" if self.lab.proxies else "redis-clone")
        )

    # Waiting

    def wait_healthy(self, deadline=HEALTHY_WITHIN):
        """Waits for one primary that accepts writes and has all replicas connected. Returns its name."""
        problems = []

        def healthy():
            problems[:] = [self.health_problem()]
            return problems == [None] and self.promoted()

        try:
            return self.wait(healthy, deadline, "one primary that accepts writes, with all replicas", every=0.2)
        except LabError as failure:
            failure.args = (f"{failure}; last problem: {problems[0] if problems else 'unknown'}",)
            raise

    def wait_promoted_elsewhere(self, old, deadline=30.0):
        """Waits until Pacemaker and Redis agree that a node other than `old` is primary. Returns
        its name.
        """

        def moved():
            name = self.promoted()
            return name if name not in (None, old) and self.info(name)["role"] == "master" else None

        return self.wait(moved, deadline, f"a node other than {old} is promoted")

    def wait_replicated(self):
        """Waits until every server has reached the primary's current offset."""
        now = int(fields(self.via_vip_retrying("INFO", "replication"))["master_repl_offset"])
        self.wait(
            lambda: all(self.offset(node.name) >= now for node in self.servers_on()), 60, "all replicas are caught up"
        )

    def wait_attributes(self, name, values, deadline=30.0):
        self.wait(lambda: self.attributes(name) == values, deadline, f"{name} is {values}")

    def wait_sentinels_report(self, primary, deadline=30.0):
        """Waits until every Sentinel reports the given node as the primary."""
        port = self.gate_port if self.is_filtered(self.node(primary)) else REDIS
        expected = f"{self.node(primary).address}\n{port}"
        self.wait(
            lambda: all(
                self.sentinel(node.name, "GET-MASTER-ADDR-BY-NAME", "mymaster") == expected
                for node in self.servers_on()
            ),
            deadline,
            f"every Sentinel reports {primary}",
        )

    def promotions_by_sentinel(self):
        """Returns the number of promotions that the logs of all Sentinels record."""
        return sum(node.read(SENTINEL_LOG).count("+promoted-slave") for node in self.lab.servers)

    def speed_up_sentinels(self):
        """Makes the Sentinels poll every 3 s instead of every 10 s, so that they discover changes
        sooner.
        """
        for node in self.servers_on():
            self.sentinel(node.name, "DEBUG", "INFO-PERIOD", "3000")

    def settle(self):
        """Waits until Pacemaker is idle and every monitor has run once."""
        self.lab.nodes_on()[0].run(["crm_resource", "--wait", "--timeout=100"], timeout=120)
        # Pacemaker 2.1 shows a recurring monitor as pending forever if its first result is
        # degraded.
        self.wait(
            lambda: not [r for r in self.crm_mon().iter("resource") if r.get("pending", "Monitoring") != "Monitoring"],
            30,
            "no action is pending",
        )

    # Administration

    def pcs(self, *args, timeout=90.0):
        """Runs pcs on the first running node, and returns its output.

        After a cleanup, a parameter is changed as by the script of setup, so that it is only reloaded.
        """
        first = self.lab.nodes_on()[0]
        if args[:2] != ("resource", "update") or "=" not in args[3] or not self._has_probes(args[2]):
            return first.output(["pcs", *args], timeout=timeout)
        first.run(["redis-ha", "prepare-reload", args[2]], check=False, timeout=90)
        first.run("pcs cluster cib /tmp/changed.xml && cp /tmp/changed.xml /tmp/before.xml")
        output = first.output(["pcs", "-f", "/tmp/changed.xml", *(arg for arg in args if arg != "--wait")])
        first.run("pcs cluster cib-push /tmp/changed.xml diff-against=/tmp/before.xml", timeout=timeout)
        if "--wait" in args:
            self.settle()
        return output

    def _has_probes(self, resource):
        query = ["cibadmin", "--query", "--xpath", PROBES.format(resource)]
        return self.lab.nodes_on()[0].run(query, check=False).returncode == 0

    def set_property(self, name, value):
        """Sets a cluster property without pcs, which needs a second to start."""
        self.lab.nodes_on()[0].run(["crm_attribute", "--name", name, "--update", value])

    def cleanup(self, expected=None):
        """Clears the failure history. `expected` matches a failure that will recur, as in failures().

        It lets a transition end first. If Pacemaker starts a monitor just after a cleanup, it does
        not probe the resource, and has no record of it once maintenance mode cancels the monitors.
        """
        first = self.lab.nodes_on()[0]
        self.wait(lambda: is_controller_idle(first), 100, "Pacemaker's transition has ended")
        first.run(["crm_resource", "--cleanup"])
        self.wait(lambda: self.failures(expected=expected) == [], 60, "crm_mon lists no failures")
        self.settle()

    @contextmanager
    def maintenance(self):
        """Puts the cluster into maintenance mode for the duration of the context.

        Pacemaker must be idle first. It treats a reload as a start until the next monitor, so
        without that monitor it would record a promoted server as unpromoted. The cleanup is needed
        because it never becomes idle in maintenance mode while it lists a monitor result.
        """
        self.settle()
        self.set_property("maintenance-mode", "true")
        try:
            self.cleanup()
            yield
        finally:
            self.set_property("maintenance-mode", "false")

    def move_primary_to(self, name):
        """Moves the primary to a node with pcs, which removes its constraint afterwards. Returns the name."""
        if self.wait_healthy() != name:
            # A server that has just restarted gets its score a moment after it has connected.
            self.wait(
                lambda: self.attributes("master-redis").get(name) not in (None, "-INFINITY"), 30, f"{name} is eligible"
            )
            self.pcs("resource", "move", "redis-clone", name, "--promoted")
        self.wait(lambda: self.promoted() == name, 30, f"{name} is promoted")
        assert self.wait_healthy() == name
        return name

    def move_vip_to(self, name):
        """Moves the virtual IP to a node. pcs removes its constraint afterwards."""
        if self.uses_vrrp():
            self._move_vrrp_to(name)
        elif self.vip_node() != name:
            self.pcs("resource", "move", "floating-ip", name)
        self.wait(lambda: self.vip_node() == name, 30, f"the virtual IP runs on {name}")

    def _move_vrrp_to(self, name):
        """Stops keepalived on the other nodes until this one has the address."""
        if self.vip_node() == name:
            return
        command = ["crm_resource", "--resource", VRRP_CLONE]
        for other in self.roles(VRRP_CLONE).keys() - {name}:
            self.node(name).run([*command, "--ban", "--node", other])
        self.wait(
            lambda: list(self.attributes("floating-ip-status").items()) == [(name, "holder")],
            60,
            f"only {name} runs keepalived",
        )
        self.node(name).run([*command, "--clear"])
        self.wait(self._is_vrrp_ready, 60, "the other nodes are VRRP backups again")

    def reload_haproxy(self, token, nodes=None):
        """Reloads HAProxy and waits for it on the given nodes (default: all). Use a new token each
        time.
        """
        names = nodes or [node.name for node in self.fronts()]
        [reload] = commands("docs/haproxy.md", "Reload the configuration")
        change = (
            reload.replace("-v 2", f"-v {token}") if token else reload.replace(" -p ", " -d ").removesuffix(" -v 2")
        )
        self.lab.node("n1").run(change, timeout=120)
        self.wait(
            lambda: all(f"token={token}" in self.node(name).read(RELOADED).split() for name in names),
            90,
            f"{', '.join(names)}: HAProxy is reloaded",
        )

    @contextmanager
    def haproxy_config(self, text, token):
        """Runs every HAProxy with the given configuration for the duration of the context."""
        for node in self.lab.nodes:
            node.write(HAPROXY_CFG, text, 0o600)
        self.reload_haproxy(token)
        yield
        for node in self.lab.nodes:
            self.example.install(node)
        self.reload_haproxy("")  # The deployed configuration has no token.
        self.cleanup()

    def haproxy_command(self, name, command):
        """Returns the reply of the HAProxy on a node to a command of its runtime API."""
        script = (
            f"import socket; s = socket.socket(socket.AF_UNIX); s.connect('{STATS_SOCKET}'); "
            f"s.sendall(b'{command}\\n'); print(s.makefile().read())"
        )
        return self.node(name).output(["python3", "-c", script])

    def server_states(self, name, backend):
        """Returns HAProxy's `srv_op_state` on a node, by the name of each server of a backend."""
        rows = (line.split() for line in self.haproxy_command(name, f"show servers state {backend}").splitlines()[2:])
        return {row[3]: int(row[5]) for row in rows if row}

    def usable_servers(self, name, backend):
        """Returns the servers of a backend to which HAProxy on a node sends new connections."""
        stopped, stopping = 0, 3  # A disabled server counts as stopped.
        states = self.server_states(name, backend)
        return {server for server, state in states.items() if state not in (stopped, stopping)}

    def visits(self, writes=None, reads=None, **numbers):
        """Returns a group of HAProxy clients that is not started yet. They use the virtual IP by
        default.
        """
        return Visits(
            self.lab.client,
            (writes or self.example.vip, WRITES),
            (reads or self.example.vip, READS),
            self.example.password_file,
            **numbers,
        )

    def observer(self, write_to=None, **options):
        """Returns an observer that is not started yet. It uses the virtual IP unless `write_to` is
        given.
        """
        write_to = write_to or (self.example.vip, self.writes_port)
        return Observer(
            self.lab.client,
            write_to,
            {n.name: (n.address, self.node_port) for n in self.lab.servers},
            self.example.password_file,
            patience=self.lab.patience,
            read_from=self.reads_port and (write_to[0], self.reads_port),
            **options,
        )

    def kill_redis(self, node, signal="KILL"):
        """Sends a signal to the Redis server process of a node, and not to its children."""
        self.node(node).run(["kill", f"-{signal}", str(self.pid(node))])

    def signal(self, node, program, signal="KILL"):
        """Sends a signal to every process of a program on a node. Raises LabError if there is none."""
        found = self.processes(node, program)
        if not found:
            raise LabError(f"{program} does not run on {node}")
        # One process may exit together with another, as HAProxy's worker does with its master.
        self.node(node).run(["kill", f"-{signal}", *map(str, found)], check=len(found) == 1)

    def replicas(self):
        """Returns the names of the running servers that are not promoted."""
        primary = self.promoted()
        return [node.name for node in self.servers_on() if node.name != primary]

    # Reuse by the next test

    def configuration(self):
        """Returns {section: XML text} for the resources, resource defaults and constraints."""
        text = self.lab.nodes_on()[0].output(["cibadmin", "--query", "--scope", "configuration"])
        found = {section.tag: section for section in ElementTree.fromstring(text)}
        return {
            name: ElementTree.tostring(found[name], encoding="unicode").strip() for name in SECTIONS if name in found
        }

    def record_baseline(self):
        """Records the current configuration as the one that tests must leave behind, and the failures so far."""
        self.baseline, self.initial_failures = self.configuration(), self.failures(deep_monitors=True)

    def discard_after_test(self):
        """Has the next test deploy a new cluster. This is for changes that matches_baseline() cannot see."""
        self.baseline = None

    def forget_faults(self):
        """Deletes the records of crashes and fencing, which the next test would take for its own."""
        for node in self.lab.nodes:
            node.run(f"rm -f {CRASH_HISTORIES}")
        self.lab.nodes[0].run(["stonith_admin", "--history", "*", "--cleanup"])

    def matches_baseline(self):
        """Returns true if the configuration is unchanged, and no fault, standby or maintenance is
        active.
        """
        options = self.crm_mon().find("summary/cluster_options")
        suspended = [
            node
            for node in self.crm_mon().iterfind("nodes/node")
            if "true" in (node.get("standby"), node.get("maintenance"))
        ]
        return (
            self.lab.nodes_on() == self.lab.nodes
            and not self.lab.faults()
            and not suspended
            and self.baseline is not None
            and _effective_elements(self.configuration()) == _effective_elements(self.baseline)
            and (options.get("stonith-enabled"), options.get("maintenance-mode")) == ("true", "false")
        )

    def recovers(self):
        """Returns true if the cluster becomes healthy with nothing more than a cleanup."""
        try:
            if not self.matches_baseline():
                return False
            self.forget_faults()
            if self.failures():
                self.cleanup()
            return bool(self.wait_healthy())
        except LabError:
            return False
