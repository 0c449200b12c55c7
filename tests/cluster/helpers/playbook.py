# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the example playbook against the nodes of a lab.

The nodes have no sshd, so Ansible's `ssh` is a script that enters their namespaces. They share
Debian's packages with the host, so only the package of the agents is installed.

The control node and all nodes share one machine's CPUs. CONFIG, TUNER and `spare_apt` reduce
the CPU time of a run, without changing which tasks run or what they do.
"""

import json
import os
import re
import signal
import subprocess
from pathlib import Path

from documents import TOP, commands

GUIDE = "docs/ansible.md"
COROSYNC_CONF = "/etc/corosync/corosync.conf"
SECRET = "not-for-any-log"
PASSWORD = f'{SECRET} "$HOME\\'
RUN_TIMEOUT = 900
FILES = "/etc/redis /etc/redis-ha /etc/haproxy /etc/corosync /var/lib/dpkg/status /var/lib/ansible-redis-ha.sha256"

SSH = r"""#!/bin/sh
shift $(($# - 2))
case $1 in
{cases}esac
pid=$(sed -n "s/.*\"$node\": \([0-9][0-9]*\).*/\1/p" {state})
[ -n "$pid" ] || {{ echo "ssh: connect to host $1 port 22: No route to host" >&2; exit 255; }}
exec env HOME=/tmp nsenter -t "$pid" -m -u -i -n -p -- setpriv --pdeathsig KILL sh -c "$2"
"""

CONFIG = """
[defaults]
inject_facts_as_vars = false
internal_poll_interval = 0.01
"""

# Ansible forks for each task and host. Each child would load these plugins, and scan the whole heap.
TUNER = """
import gc

from ansible.plugins.callback import CallbackBase
from ansible.plugins.loader import filter_loader, test_loader


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0

    def v2_playbook_on_play_start(self, play):
        list(filter_loader.all())
        list(test_loader.all())
        gc.disable()
"""

INTERRUPTER = """
import os
import signal

from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    left = {occurrence}

    def v2_playbook_on_task_start(self, task, is_conditional):
        self.left -= task.name == {task!r}
        if self.left == 0:
            os.kill(os.getpid(), signal.SIGKILL)
"""


def spare_apt(node):
    """Keeps apt from parsing the lists of a mirror that the lab cannot reach, and from indexing manual pages."""
    node.run("rm -f /var/lib/apt/lists/*_Packages* /var/lib/man-db/auto-update")


class Playbook:
    """A copy of the example. `variables` override those of its inventory."""

    def __init__(self, lab, home, package):
        self.lab, self.first = lab, lab.node("n1")
        self.vip = re.sub(r"\d+$", "100", self.first.address)
        self.env = {
            **os.environ,
            "HOME": str(home),
            "LC_ALL": "C.UTF-8",
            "ANSIBLE_SSH_EXECUTABLE": str(home / "ssh"),
            "ANSIBLE_SSH_TRANSFER_METHOD": "piped",
            "ANSIBLE_REMOTE_TMP": "/tmp/ansible",
        }
        self.variables = {
            "ansible_python_interpreter": "/usr/bin/python3",
            "redis_ha_profile": "fast",
            "redis_ha_vip": f"{self.vip}/24",
            "redis_ha_password": PASSWORD,
            "redis_ha_fence_packages": [],
            "redis_ha_fence_devices": {"fence-lab": "fence_lab pcmk_host_list='n1 n2 n3'"},
        }
        (home / "crm-examples").symlink_to(TOP / "crm-examples")
        (home / "build").mkdir()
        (home / "build" / package.name).symlink_to(package)
        subprocess.run(
            " && ".join(commands(GUIDE, "Copy the example")), shell=True, cwd=home, env=self.env, check=True, timeout=60
        )
        self.directory = home / "redis-ansible"
        inventory = self.directory / "inventory.yml"
        inventory.write_text(
            re.sub(r"192\.0\.2\.1([123])", lambda match: lab.node(f"n{match[1]}").address, inventory.read_text())
        )
        self._write_ssh()
        (home / ".ansible.cfg").write_text(CONFIG)
        self.callbacks = home / ".ansible/plugins/callback"
        self.callbacks.mkdir(parents=True)
        (self.callbacks / "tuner.py").write_text(TUNER)
        for node in lab.nodes:
            spare_apt(node)

    def _write_ssh(self):
        """A node gets new namespaces whenever it boots, so the script looks them up at each call."""
        cases = "".join(f"{node.address}) node={node.name} ;;\n" for node in self.lab.nodes)
        ssh = Path(self.env["ANSIBLE_SSH_EXECUTABLE"])
        ssh.write_text(SSH.format(cases=cases, state=self.lab.state_dir.path / "state.json"))
        ssh.chmod(0o755)

    def use_debian_defaults(self):
        """Removes the lab's cluster configuration. Only n1 then runs the empty cluster of Debian's packages."""
        self.on_all(f"rm -f {COROSYNC_CONF} /var/lib/pacemaker/cib/*")
        self.first.write(COROSYNC_CONF, Path(COROSYNC_CONF).read_text())
        self.first.run("systemctl start corosync pacemaker")

    def has_profile(self, name):
        """Returns true if the cluster has everything that `setup` includes in the profile."""
        return (
            "nothing to add" in self.first.run(f"cd /tmp && redis-ha setup --profile {name} 2>&1", check=False).stdout
        )

    def _execute(self, heading, options, variables):
        """With -vvv, the output includes every command line and whatever a module sends to syslog."""
        (self.directory / "test.json").write_text(json.dumps({**self.variables, **variables}))
        (command,) = commands(GUIDE, heading)
        result = subprocess.run(
            f"exec {command} -vvv --diff -e @test.json {options} >log 2>&1",
            shell=True,
            cwd=self.directory,
            env=self.env,
            stdin=subprocess.DEVNULL,
            timeout=RUN_TIMEOUT,
        )
        self.output = (self.directory / "log").read_text()
        return result

    def _errors(self):
        """Returns the output from the first failure on. Ansible prints "failed" for an item of a loop."""
        first = re.search(r"^(fatal|failed): ", self.output, re.M)
        return self.output[first.end() :] if first else ""

    def interrupt(self, task, occurrence=1, **variables):
        """Runs the playbook, and kills it just before the task with this name starts or is skipped."""
        plugin = self.callbacks / "interrupter.py"
        plugin.write_text(INTERRUPTER.format(task=task, occurrence=occurrence))
        result = self._execute("Run the playbook", "", variables)
        plugin.unlink()
        assert result.returncode == -signal.SIGKILL, self._errors()[:3000] or self.output[-3000:]

    def run(self, heading="Run the playbook", options="", failure=None, **variables):
        """Runs a command of the guide, and returns the number of changes."""
        result = self._execute(heading, options, variables)
        errors = self._errors()
        assert (result.returncode != 0) == bool(failure), errors[:3000] or self.output[-3000:]
        assert not failure or failure in errors
        assert self.output.count(SECRET) == 0
        return sum(map(int, re.findall(r" changed=(\d+) ", self.output)))

    def preview(self):
        """Runs in check mode, which must change nothing. Returns the number of predicted changes."""
        before = self.snapshot()
        changes = self.run("Preview changes")
        assert self.snapshot() == before
        return changes

    def on_all(self, command):
        return [node.run(command, check=False, env={"REDISCLI_AUTH": PASSWORD}).stdout for node in self.lab.nodes_on()]

    def snapshot(self):
        return self.servers(), self.on_all(f"find {FILES} -type f -exec md5sum {{}} +; cibadmin -Q -o resources")

    def servers(self):
        return self.on_all("redis-cli INFO server | grep run_id")

    def redis(self, command):
        return self.first.run(f"redis-cli -h {self.vip} {command}", env={"REDISCLI_AUTH": PASSWORD}).stdout.strip()
