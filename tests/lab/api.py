# SPDX-License-Identifier: GPL-2.0-or-later
"""The Python interface of the lab.

    with Lab(nodes=3, name="demo") as lab:
        lab.node("n1").run(["pcs", "status"])
        lab.node("n1").cut()
        lab.wait(lambda: lab.online("n2") == ["n2", "n3"], 15, "n2 and n3 stay")

A lab that this process started is removed when the process exits, even if it is killed. A lab that
it attached to keeps running.
"""

import atexit
import contextlib
import signal
import sys
import tempfile
import time
from pathlib import Path

from valkey import HIDDEN, LAYERS, SERVER

from . import launch, memory
from .corosync import TRANSPORTS
from .dump import write_dump
from .errors import LabError, LabTimeout
from .member import Client, Node
from .state import StateDir

BOOT_DEADLINE = 60.0


class Lab:
    """A lab with the nodes n1 to nN. It is started by up(), or by entering it as a context manager."""

    running = set()  # The labs that this process has started and will remove

    def __init__(
        self,
        nodes=None,
        name="lab",
        install_dir=None,
        bare=False,
        ipv6=False,
        named=True,
        dump_dir=None,
        progress=None,
        patience=0.0,
        token=1,
        transport="knet",
        realtime=True,
        data_disks=False,
        systemd=False,
        proxies=0,
        routed=False,
        memory_mb=None,
    ):
        """Describes a lab without starting it.

        nodes: the number of nodes, including the proxies (default: three more than those).
        install_dir: DESTDIR of `make install`, overlaid on each node's file system.
        bare: do not start corosync and Pacemaker.
        ipv6: use IPv6 only.
        named: put the node names into corosync.conf.
        dump_dir: where a timeout saves logs and state (default: under /tmp). If it is given, so
            does an assertion that fails inside the lab's `with` block.
        patience: minimum timeout of wait() in seconds, for tests on busy machines.
        token: corosync's token timeout in seconds.
        transport: corosync's transport, knet or udpu.
        realtime: corosync runs at real-time priority, as it does by default.
        data_disks: a power failure discards unsynced data of Redis and the agents. This needs loop devices.
            With "stallable", Node.disks_stalled() works too, but each sync takes longer.
        systemd: boot the nodes with the host's systemd. This needs cgroup2.
        proxies: how many of the nodes, the last ones, have no vote and no Redis. The others then have no HAProxy.
        routed: give each node a subnet of its own, with a round trip of 2 ms to the others. This needs /dev/net/tun.
        memory_mb: the memory of each node, beyond which the kernel kills one of its processes.
        """
        nodes = 3 + proxies if nodes is None else nodes
        if not 1 <= nodes <= 16:
            raise LabError(f"nodes {nodes}: expected 1 to 16")
        if not 0 <= proxies < nodes:
            raise LabError(f"proxies {proxies}: expected 0 to {nodes - 1}, because they are among the {nodes} nodes")
        if memory_mb and systemd:
            raise LabError("nodes with systemd cannot have a memory limit")
        if routed and ipv6:
            raise LabError("a routed lab has only IPv4 addresses")
        if not 0.4 <= token <= 60:
            raise LabError(f"token {token}: expected 0.4 to 60 seconds")
        if transport not in TRANSPORTS:
            raise LabError(f"transport '{transport}': expected {' or '.join(TRANSPORTS)}")
        self.state_dir = StateDir(name)
        self.name = name
        self.settings = {
            "count": nodes,
            "bare": bare,
            "ipv6": ipv6,
            "named": named,
            "install_dir": _install_dir(install_dir),
            "server": SERVER,
            "hidden": HIDDEN,
            "layers": LAYERS,
            "token_ms": round(token * 1000),
            "transport": transport,
            "realtime": realtime,
            "data_disks": data_disks,
            "systemd": systemd,
            "routed": routed,
            "memory_mb": memory_mb,
            "memory_group": memory_mb and str(memory.group_for(name)),
            "proxies": [f"n{number}" for number in range(nodes - proxies + 1, nodes + 1)],
        }
        self.dump_dir = dump_dir
        self.patience = patience
        self.progress = progress or (lambda text: None)
        self._process = None
        self._handlers = {}
        self._members = {}

    @classmethod
    def attach(cls, name="lab", **options):
        """Returns a Lab object for a lab that is already running."""
        lab = cls(name=name, **options)
        lab.state_dir.require_state()
        lab._load_members()
        return lab

    def __enter__(self):
        return self.up()

    def __exit__(self, _kind, error, _traceback):
        try:
            if isinstance(error, AssertionError) and self.dump_dir:
                print(f"evidence in {self.save_evidence()}")
        finally:
            self.down()

    # Lifecycle

    def up(self):
        """Starts the lab, and returns when all nodes are online in one quorate partition."""
        launch.require(self.settings["bare"])
        self._install_signal_handlers()
        try:
            self._process = launch.start(self.state_dir, self.settings, self.progress)
            atexit.register(self.down)
            Lab.running.add(self)
            self._load_members()
            for node in self.nodes if self.settings["systemd"] else []:
                node.wait_booted()
            if not self.settings["bare"]:
                self.wait_online()
        except BaseException:
            self.down()
            raise
        return self

    def detach(self):
        """Keeps the lab running after this process exits."""
        launch.detach(self._process)
        self._process = None
        self._remove_exit_handlers()

    def down(self):
        """Stops and removes a lab that this object started. Calling it again has no effect."""
        process, self._process = self._process, None
        try:
            if process:
                launch.stop(self.state_dir, process)
        finally:
            self._remove_exit_handlers()

    def _load_members(self):
        config = self.state_dir.config()
        self.client = Client(self, config)
        self._members = {name: Node(self, config, name) for name in config["nodes"]}

    def _remove_exit_handlers(self):
        atexit.unregister(self.down)
        Lab.running.discard(self)
        for number, handler in self._handlers.items():
            signal.signal(number, handler)
        self._handlers = {}

    def _install_signal_handlers(self):
        """Turns SIGTERM and SIGHUP into SystemExit so that cleanup runs, unless the caller handles
        them.
        """
        for number in (signal.SIGTERM, signal.SIGHUP):
            with contextlib.suppress(ValueError):  # Outside the main thread, rely on the lifeline pipe.
                if signal.getsignal(number) is signal.SIG_DFL:
                    self._handlers[number] = signal.signal(number, _exit_by_signal)

    # Members

    @property
    def nodes(self):
        """All nodes, starting with n1."""
        return list(self._members.values())

    @property
    def servers(self):
        """The nodes that have a vote and Redis."""
        return [node for node in self.nodes if not node.is_proxy]

    @property
    def proxies(self):
        """The nodes that have neither."""
        return [node for node in self.nodes if node.is_proxy]

    def node(self, name):
        if name not in self._members:
            raise LabError(f"node '{name}': expected one of {', '.join(self._members)}")
        return self._members[name]

    def nodes_on(self):
        return [node for node in self.nodes if node.is_on]

    # Network faults. Node.cut() and Node.drop() inject those of a single node.

    def cut(self, *names):
        """Partitions a group of nodes from the others until heal(). They still reach each other, but cannot fence."""
        self.state_dir.call(do="fault", nodes=names)

    def heal(self):
        """Removes all network partitions."""
        self.state_dir.call(do="remove_faults", cuts=True)

    def clear(self):
        """Unblocks all blocked ports."""
        self.state_dir.call(do="remove_faults", cuts=False)

    def faults(self):
        return self.state_dir.require_state()["faults"]

    def lose_packets(self, percent):
        """Drops that share of the packets between nodes at random. 0 ends the loss."""
        self.state_dir.call(do="lose_packets", percent=percent)

    def set_fencing(self, delay=0, fails=False):
        """Makes the fence device take `delay` seconds before it switches a node off, or before it
        fails. Its monitor still succeeds. Without arguments, fencing is instant again.
        """
        self.state_dir.call(do="set_fencing", delay=delay, fails=fails)

    # Waiting

    def dc(self, seen_by=None):
        """Waits until a node (default: the first that is on) knows a DC, and returns the DC's name."""
        node = self.node(seen_by) if seen_by else self.nodes_on()[0]
        return self.wait(node.dc, BOOT_DEADLINE, f"{node.name} knows a DC")

    def online(self, seen_by):
        """Returns the nodes that are online in the partition of `seen_by`, or [] if it has no quorum."""
        return self.node(seen_by).online()

    def wait_online(self, names=None, deadline=BOOT_DEADLINE):
        """Waits until the given nodes (default: all running ones) see each other online and have
        quorum.
        """
        nodes = [self.node(n) for n in names] if names else self.nodes_on()
        self.wait(
            lambda: self.are_one_partition(nodes),
            deadline,
            f"{', '.join(sorted(n.name for n in nodes))} online in one quorate partition",
            every=0.2,
        )

    @staticmethod
    def are_one_partition(nodes):
        """Returns true if each of the nodes has quorum, and sees exactly these nodes online."""
        names = sorted(node.name for node in nodes)
        return all(node.online() == names for node in nodes)

    def wait(self, condition, deadline, why, every=0.1):
        """Polls `condition()` until it is true, and returns its value.

        A LabError from the condition counts as false. After `deadline` seconds, the state and logs
        of all nodes are saved, and LabTimeout is raised with `why` and their location.

        The pause between polls is `every` seconds, or the duration of the last poll if that is
        longer. Polls usually run programs, which compete with the nodes for CPU time.
        """
        deadline = max(deadline, self.patience)
        end = time.monotonic() + deadline
        last = None
        while True:
            started = time.monotonic()
            try:
                value = condition()
                last = None
            except LabError as failure:
                value, last = None, failure
            if value:
                return value
            now = time.monotonic()
            if now >= end:
                break
            time.sleep(min(max(every, now - started), end - now))
        detail = f"; last error: {last}" if last else ""
        dump = self.save_evidence()
        raise LabTimeout(f"timed out after {deadline:g} s waiting for: {why}{detail}; evidence in {dump}", dump)

    def dump(self, directory):
        """Saves the state and logs of all nodes to a directory, and returns its path."""
        return write_dump(self, Path(directory))

    def save_evidence(self):
        """Like dump(), to a new directory in `dump_dir`."""
        parent = self.dump_dir or tempfile.gettempdir()
        Path(parent).mkdir(parents=True, exist_ok=True)
        directory = tempfile.mkdtemp(prefix=f"redis-ha-lab-{self.name}-", dir=parent)
        return self.dump(directory)


def _install_dir(path):
    if path is None:
        return None
    resolved = Path(path).resolve()
    if not (resolved / "usr").is_dir():
        raise LabError(
            f"install dir '{path}': expected a directory that contains usr/," " created by: make install DESTDIR=DIR"
        )
    return str(resolved)


def _exit_by_signal(number, _frame):
    sys.exit(128 + number)
