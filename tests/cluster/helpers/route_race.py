# SPDX-License-Identifier: GPL-2.0-or-later
"""Races changes of the route with reloads of HAProxy and kills of haproxy-watch. This runs on a lab's node.

The agent, its daemon and HAProxy are real. The routes are sent as redis-watch would, but far more often than a cluster
could change its primary. All servers claim to be primaries. The arguments are the number of changes, and optionally
a directory with ca.crt, redis.crt and redis.crt.key. The result is printed as JSON.
"""

import itertools
import json
import os
import random
import re
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

AGENT = "/usr/lib/ocf/resource.d/redis-ha/haproxy"
RUN_DIR = Path("/run/redis-ha/haproxy/race")
HOSTS = {"a": "127.0.0.11", "b": "127.0.0.12", "rogue": "127.0.0.13"}
REDIS, GATE, WRITES = 6379, 16379, 6380
DEADLINE_S = 60
SERVED_PER_ROUTE = 5
KILL_EVERY, SWITCH_MODE_EVERY = 5, 14


def until(condition, what):
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"timed out until {what}\n{(RUN_DIR / 'watch.log').read_text()[-2000:]}")
        time.sleep(0.002)


def agent(action, **params):
    """Runs an action as Pacemaker does, and returns its exit reason if it fails or has a problem."""
    params = {"CRM_meta_on_node": socket.gethostname(), "CRM_meta_timeout": 20000, "drain_timeout": 0, **params}
    environment = {
        **os.environ,
        "OCF_ROOT": "/usr/lib/ocf",
        "OCF_RESOURCE_INSTANCE": RUN_DIR.name,
        **{f"OCF_RESKEY_{name}": str(value) for name, value in params.items()},
    }
    result = subprocess.run([AGENT, action], env=environment, capture_output=True, text=True, timeout=DEADLINE_S)
    return result.stderr if result.returncode or "ocf-exit-reason" in result.stderr else None


def start_servers(tls):
    """Starts a primary on each address and port. The second port stands in for the gate."""
    servers = []
    for host, port in itertools.product(HOSTS.values(), (REDIS, GATE)):
        listen = ["--port", port]
        if tls:
            listen = [
                "--port",
                0,
                "--tls-port",
                port,
                "--tls-ca-cert-file",
                tls / "ca.crt",
                "--tls-cert-file",
                tls / "redis.crt",
                "--tls-key-file",
                tls / "redis.crt.key",
            ]
        arguments = ["redis-server", "--bind", host, *listen, "--requirepass", "race", "--save", "", "--dir", "/tmp"]
        servers.append(subprocess.Popen(list(map(str, arguments)), stdout=subprocess.DEVNULL))
    return servers


class Race:
    def __init__(self, tls):
        self.context = None
        if tls:
            self.context = ssl.create_default_context(cafile=tls / "ca.crt")
            self.context.check_hostname = False
            self.context.load_cert_chain(tls / "redis.crt", tls / "redis.crt.key")
        self.is_running = True
        self.visits = []  # The start, the end and the server of each connection that was served.
        self.routes = []  # The server of each route, and when it was sent and applied.
        self.problems = []
        self.reloads = self.kills = 0
        self.action_lock = threading.Lock()  # Pacemaker runs one action of a resource at a time.

    def visit(self):
        connection = socket.create_connection(("127.0.0.1", WRITES), timeout=DEADLINE_S)
        with self.context.wrap_socket(connection) if self.context else connection as stream:
            stream.sendall(b"AUTH race\r\nCLIENT INFO\r\nQUIT\r\n")
            return re.search(r" laddr=(\S+)", stream.makefile().read())

    def keep_visiting(self):
        while self.is_running:
            began = time.monotonic()
            with suppress(OSError):
                if found := self.visit():
                    self.visits.append((began, time.monotonic(), found[1]))
            time.sleep(0.001)

    def run_action(self, action, **params):
        with self.action_lock:
            self.reloads += action == "reload-agent"
            if problem := agent(action, reload_token=self.reloads, **params):
                self.problems.append(problem)

    def keep_reloading(self):
        while self.is_running:
            self.run_action("reload-agent")
            time.sleep(random.uniform(0.001, 0.05))

    def kill_daemon(self):
        """The monitor that follows has to replace it, or no route would be applied any more."""
        time.sleep(random.uniform(0, 0.003))
        pid = int((RUN_DIR / "watch.process").read_text().split()[0])
        os.kill(pid, signal.SIGKILL)
        self.kills += 1
        self.run_action("monitor", CRM_meta_interval=5000)

    def change_route(self, epoch):
        primary = "ab"[epoch % 2]
        port = (REDIS, GATE)[epoch // SWITCH_MODE_EVERY % 2]
        lines = [
            f"redis-ha-route 1 resource=redis epoch={epoch} serial=1 state=open",
            f"primary node={primary} host={HOSTS[primary]} port={REDIS}",
            *(
                f"replica node={name} host={host} port={REDIS} stale=0"
                for name, host in HOSTS.items()
                if name != primary
            ),
            *([f"gate port={GATE}"] if port == GATE else []),
        ]

        def send_and_check():
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as relay, suppress(OSError):
                relay.sendto("\n".join(lines).encode(), socket.MSG_DONTWAIT, str(RUN_DIR / "relay.sock"))
            return f"route applied: open, epoch {epoch};" in (RUN_DIR / "watch.log").read_text()

        sent = time.monotonic()
        if epoch % KILL_EVERY == 0:
            send_and_check()
            self.kill_daemon()
        until(send_and_check, f"the route of epoch {epoch} is applied")
        self.routes.append((f"{HOSTS[primary]}:{port}", sent, time.monotonic()))

    def wait_for_a_new_worker(self):
        """The route stays until a reload that was in progress has ended, and clients have been served after that."""
        with self.action_lock:
            count = len(self.visits)
        until(lambda: len(self.visits) >= count + SERVED_PER_ROUTE, "clients are served")

    def misrouted(self):
        """Returns the visits whose server no route named. A route counts from its sending until the next is applied."""
        ends = [applied for _, _, applied in self.routes[1:]] + [float("inf")]
        periods = [(server, sent, end) for (server, sent, _), end in zip(self.routes, ends)]
        return [
            (began, ended, reached)
            for began, ended, reached in self.visits
            if not any(reached == server and sent <= ended and began <= end for server, sent, end in periods)
        ]

    def run(self, changes):
        self.run_action("start")
        threads = [
            threading.Thread(target=work, daemon=True)
            for work in (self.keep_visiting, self.keep_visiting, self.keep_reloading)
        ]
        for thread in threads:
            thread.start()
        for epoch in range(1, changes + 1):
            self.change_route(epoch)
            self.wait_for_a_new_worker()
        self.is_running = False
        for thread in threads:
            thread.join(DEADLINE_S)
        self.run_action("stop")
        return {
            "changes": len(self.routes),
            "reloads": self.reloads,
            "kills": self.kills,
            "connections": len(self.visits),
            "misrouted": self.misrouted(),
            "problems": self.problems,
        }


def main(changes, tls=None):
    tls = tls and Path(tls)
    servers = start_servers(tls)
    try:
        print(json.dumps(Race(tls).run(int(changes))))
    finally:
        for server in servers:
            server.kill()


if __name__ == "__main__":
    main(*sys.argv[1:])
