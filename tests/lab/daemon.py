# SPDX-License-Identifier: GPL-2.0-or-later
"""The lab daemon, which controls the switch, the disks and the power of every node.

It runs in the lab's namespaces, under a PID 1 that only reaps children. When that PID 1 dies, the
kernel kills every process of the lab, which also removes its mounts and links. Standard input is a
lifeline pipe: if it closes before "detach" was received, the process that started the lab has
exited, and the lab exits too.

A request is one line of JSON on a Unix socket. The host uses the control socket. Each node has its
own fence socket, which identifies the sender.
"""

import contextlib
import json
import os
import socketserver
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from . import corosync, data_disk, disk, kernel, router, switch
from .errors import LabError
from .machine import Machine
from .state import CLIENT, StateDir

LEAVE_TIMEOUT = 30.0  # In addition to the time that corosync needs to notice
MAX_FENCE_DELAY = 100


def main(name):
    """Runs as PID 1 of the lab. Starts the daemon, reaps orphans, and exits when the daemon does."""
    os.umask(0o022)
    state_dir = StateDir(name)
    pid = kernel.pid_seen_by_host()
    identity = {"pid": pid, "started": kernel.start_time(pid)}
    state_dir.write("state.json", dict(identity, ready=False))
    daemon = os.fork()
    if daemon == 0:
        _serve(state_dir, identity)
    while True:
        pid, status = os.wait()
        if pid == daemon:
            return os.waitstatus_to_exitcode(status) & 0xFF


def _serve(state_dir, identity):
    code = 1
    try:
        threading.Thread(target=_watch_lifeline, daemon=True).start()
        Daemon(state_dir, identity).run()
        code = 0
    except (LabError, OSError) as failure:
        _report(error=str(failure))
    finally:
        os._exit(code)


def _watch_lifeline():
    if sys.stdin.readline() != "detach\n":
        os._exit(0)


def _report(**message):
    """Sends a progress message to the process that started the lab, if it is still reading."""
    with contextlib.suppress(BrokenPipeError, ValueError):
        sys.stdout.write(json.dumps(message) + "\n")
        sys.stdout.flush()


class Daemon:
    """Handles requests. Each `do_X` method implements the request X and returns the reply."""

    def __init__(self, state_dir, identity):
        self.state_dir, self.identity = state_dir, identity
        self.config = state_dir.config()
        nodes = list(self.config["nodes"])
        routed = {**self.config["nodes"], CLIENT: self.config["client"]} if self.config["routed"] else {}
        self.machines = {n: Machine(state_dir, n, i, routed.get(n)) for i, n in enumerate(nodes, 1)}
        self.client = Machine(state_dir, CLIENT, 250, routed.get(CLIENT))
        self.faults = switch.Faults(nodes, self.config["routed"])
        self.state_lock = threading.RLock()
        self.fence_delay, self.fence_fails = 0, False

    def run(self):
        if self.config["routed"]:
            router.create(self.config)
        else:
            switch.create()
        disks = disk.create_disks_dir(self.state_dir)
        (self.state_dir.path / "hosts").write_text(corosync.hosts(self.config))
        with ThreadPoolExecutor(16) as pool:
            client = pool.submit(self._first_boot, self.client, None)
            booted = [pool.submit(self._first_boot, m, disks) for m in self.machines.values()]
            for result in [client, *booted]:
                result.result()
        self._write_state()
        Server(self, self.state_dir.socket, None).start()
        for name in self.machines:
            Server(self, self.state_dir.node(name) / "port" / "fence", name).start()
        _report(ready=True)
        threading.Event().wait()

    def _first_boot(self, machine, disks):
        disk.create_logs(machine.home / "log", self.config["server"])
        (machine.home / "port").mkdir()
        if disks:
            root = disk.create(disks, self.config, machine.name)
            if self.config["data_disks"] and machine.name not in self.config["proxies"]:
                is_stallable = self.config["data_disks"] == "stallable"
                paths = data_disk.directories(self.config["server"])
                machine.data_disks = [data_disk.DataDisk(root, path, is_stallable) for path in paths]
        machine.power_on()
        _report(booted=machine.name)

    def _write_state(self):
        with self.state_lock:
            self.state_dir.write(
                "state.json",
                dict(
                    self.identity,
                    ready=True,
                    client=self.client.pid,
                    faults=self.faults.rules,
                    nodes={m.name: m.pid for m in self.machines.values()},
                ),
            )

    def dispatch(self, sender, request):
        """Handles one request. `sender` is the node whose fence socket received it, or None for the
        host.
        """
        handler = getattr(self, f"do_{request.pop('do', None)}", None)
        if handler is None or (sender and handler != self.do_fence):
            return {"error": "the lab daemon does not support this request"}
        try:
            return handler(sender=sender, **request) or {"ok": True}
        except (LabError, OSError, TypeError) as failure:
            return {"error": str(failure)}

    def _machine(self, name):
        if name not in self.machines:
            raise LabError(f"node '{name}': expected one of {', '.join(self.machines)}")
        return self.machines[name]

    def do_power(self, node, to, sender=None):
        machine = self._machine(node)
        if to == "off":
            self._switch_off(machine)
        elif to == "on":
            machine.power_on()
            self._write_state()
        else:
            raise LabError(f"power '{to}': expected on or off")

    def do_upgrade(self, node, systems, sender=None):
        machine = self._machine(node)
        with machine.lock:
            if machine.is_on:
                raise LabError(f"{node} is on: switch it off first")
            disk.upgrade(self.state_dir.path / "disks", self.config, node, systems)

    def do_erase(self, node, sender=None):
        machine = self._machine(node)
        with machine.lock:
            if machine.is_on or machine.data_disks:
                raise LabError(f"{node} must be off, and must not have data disks")
            disk.erase(self.state_dir.path / "disks", self.config, node)

    def _switch_off(self, machine):
        """Powers a node off, and returns its power change count for _power_on_after_leave()."""
        with machine.lock:
            machine.power_off()
            with self.state_lock:
                self.faults.set_frozen(machine.name, False)
            self._write_state()
            return machine.power_changes

    def _power_on_after_leave(self, machine, power_changes, sender):
        """Powers a node on once it has left the membership, unless its power was changed meanwhile.

        A lab node boots in 0.2 s, whereas a real machine is never back before corosync's token
        times out. Without this wait, Pacemaker on the rebooted node would receive the notification
        of its own fencing and exit. A node that was fenced while it joined is no member, but has
        stalled the ring, so the `sender` of the request must have received that notification too.
        """
        timeout = LEAVE_TIMEOUT + corosync.seconds_to_notice_loss(self.config)
        end = time.monotonic() + timeout
        others = [m for m in self.machines.values() if m is not machine]
        address = self.config["nodes"][machine.name]
        while any(m.counts_as_member(address) or (m.name == sender and m.is_fencing(machine.name)) for m in others):
            if time.monotonic() > end:
                self._log(f"{machine.name} is still a member after {timeout:g} s: booting it anyway")
                break
            time.sleep(0.1)
        with machine.lock:
            if machine.power_changes == power_changes:
                machine.power_on()
                self._write_state()

    def do_fence(self, action, plug, sender=None):
        """Handles a fence request. Like a real device, it reports a reboot as done once the node is
        off.
        """
        if sender and self.faults.is_partitioned(sender):
            raise LabError(f"{sender} is partitioned from the management network")
        if action == "list":
            return {"nodes": list(self.machines)}
        machine = self._machine(plug)
        if action == "status":
            return {"power": "on" if machine.is_on else "off"}
        self._log(f"fence {action} {plug}, requested by {sender}")
        delay, fails = self.fence_delay, self.fence_fails
        time.sleep(delay)
        if fails:
            raise LabError("the fence device is set to fail")
        if action != "reboot":
            return self.do_power(plug, action)
        power_changes = self._switch_off(machine)
        threading.Thread(target=self._boot_fenced, args=(machine, power_changes, sender), daemon=True).start()
        return None

    def do_set_fencing(self, delay, fails, sender=None):
        if not 0 <= delay <= MAX_FENCE_DELAY:
            raise LabError(f"delay {delay}: expected 0 to {MAX_FENCE_DELAY} seconds")
        self.fence_delay, self.fence_fails = delay, fails

    def _boot_fenced(self, machine, power_changes, sender):
        try:
            self._power_on_after_leave(machine, power_changes, sender)
        except (LabError, OSError) as failure:
            self._log(f"{machine.name} failed to boot after fencing: {failure}")

    @staticmethod
    def _log(text):
        print(time.strftime("%F %T"), text, file=sys.stderr, flush=True)

    def do_fault(self, nodes, port=None, sender=None):
        """Partitions a group of nodes from the others, or blocks one TCP port between them."""
        group = [self._machine(node).name for node in nodes]
        with self.state_lock:
            self.faults.add(group, port)
            self._write_state()

    def do_freeze(self, node, frozen, sender=None):
        """Stops or continues all processes of a node except PID 1, together with its network."""
        machine = self._machine(node)
        with machine.lock, self.state_lock:
            if machine.is_on:
                self.faults.set_frozen(node, frozen)
                machine.signal_all("STOP" if frozen else "CONT")
            elif frozen:
                raise LabError(f"{node} is switched off")

    def do_lose_packets(self, percent, sender=None):
        if percent != 0 and not 0.01 <= percent <= 100:
            raise LabError(f"percent {percent}: expected 0, or 0.01 to 100")
        with self.state_lock:
            self.faults.set_loss(percent)

    def do_remove_faults(self, cuts, sender=None):
        with self.state_lock:
            self.faults.remove(cuts)
            self._write_state()


class Server(socketserver.ThreadingUnixStreamServer):
    """Serves one socket, with a thread for each connection."""

    daemon_threads = True

    def __init__(self, daemon, path, sender):
        self.lab, self.sender = daemon, sender
        super().__init__(str(path), Handler)
        os.chmod(path, 0o666 if sender else 0o600)

    def start(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        try:
            request = json.loads(self.rfile.readline(65536))
        except ValueError:
            return
        reply = self.server.lab.dispatch(self.server.sender, request)
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            self.wfile.write(json.dumps(reply).encode() + b"\n")
