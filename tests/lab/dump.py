# SPDX-License-Identifier: GPL-2.0-or-later
"""Saves the state and logs of a lab and all its nodes to one directory.

Every command has a timeout and its failure is recorded, so a node that is off, partitioned or hung
does not block the dump.
"""

import shutil
from concurrent.futures import ThreadPoolExecutor

from .errors import LabError
from .member import copy_logs

COMMANDS = {
    "crm_mon": ["crm_mon", "-1rAf"],
    "cib.xml": ["cibadmin", "-Q"],
    "attributes": ["crm_mon", "-1A", "--include=none,nodes,attributes"],
    "quorum": ["corosync-quorumtool", "-s"],
    "links": ["corosync-cfgtool", "-s"],
    "watch": "tail -n 3000 /run/redis-ha/redis/*/watch.log; cat /var/lib/redis-ha/redis/*/epochs",
    "sentinel": "tail -n 3000 /var/lib/redis-ha/sentinel/*/sentinel.log /run/redis-ha/sentinel/*/*.log",
    "haproxy": "tail -n 1000 /run/redis-ha/haproxy/*/*.log",
    "processes": ["ps", "-eo", "pid,ppid,stat,lstart,args", "--forest"],
    "network": "ip address; ip neighbour; ss -tnpa",
    "vrrp": "tail -n 1000 /run/redis-ha/vrrp/*/*.log /run/redis-ha/vrrp/*/*.conf",
    "files": "ls -lR /run/redis-ha /var/lib/redis-ha /var/lib/redis /etc/redis /etc/haproxy 2>&1",
}
TIMEOUT = 10.0


def write_dump(lab, directory):
    """Writes the dump, creating the directory if necessary, and returns its path."""
    directory.mkdir(parents=True, exist_ok=True)
    for file in ("config.json", "state.json", "lab.log"):
        if (lab.state_dir.path / file).exists():
            shutil.copy(lab.state_dir.path / file, directory)
    with ThreadPoolExecutor(8) as pool:
        work = []
        for node in lab.nodes:
            (directory / node.name).mkdir(exist_ok=True)
            work.append(pool.submit(_write_logs, node, directory / node.name))
            if node.is_on:
                work += [
                    pool.submit(_write_output, node, command, directory / node.name / file)
                    for file, command in COMMANDS.items()
                ]
            else:
                (directory / node.name / "switched-off").write_text(f"{node.name} is switched off\n")
        for result in work:
            result.result()
    return directory


def _write_logs(node, directory):
    try:
        copy_logs(node, directory / "log")
    except (OSError, shutil.Error) as failure:  # Logs can be rotated or deleted during the copy.
        (directory / "log-errors").write_text(f"{failure}\n")


def _write_output(node, command, file):
    try:
        result = node.run(command, check=False, timeout=TIMEOUT)
        code = f"[exit {result.returncode}]\n" if result.returncode else ""
        file.write_text(result.stdout + result.stderr + code)
    except LabError as failure:
        file.write_text(f"{failure}\n")
