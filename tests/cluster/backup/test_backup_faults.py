# SPDX-License-Identifier: GPL-2.0-or-later
"""A fault at each step of `backup` and `restore`: the exit code and the message match the data that
are served afterwards, and the previous data can be recovered.

The restore runs on n2 while n1 is primary. Faults are injected from outside while the command is
frozen just after it has announced a step.
"""

import pytest

from cluster.helpers.backup_kit import BACKUPS, DATA, NODES
from cluster.helpers.example import REDIS

RESTORE_STEPS = {
    "copy": "Copying /",
    "scratch": "Loading the file",
    "backup": "Copying the dataset",
    "stop": "Stopping Redis",
    "start": "Starting Redis",
    "promoted": "is primary and accepts",
    "sync": "Waiting for the replicas",
}


def crash(backup_cluster, name):
    """Kills the server of a node, as soon as there is one."""
    backup_cluster.node(name).run("until p=$(pidof redis-server); do sleep 0.01; done; kill -KILL $p", timeout=60)


def inject(backup_cluster, fault, step, pid):
    is_stopped = step in ("start", "promoted", "sync")
    if fault in ("KILL", "TERM"):
        backup_cluster.node("n2").run(["kill", f"-{fault}", pid])
    elif fault == "disk":
        backup_cluster.fill_disk("n2")
    elif fault == "replica-disk":
        backup_cluster.fill_disk("n3")
    elif fault == "link":
        backup_cluster.node("n2").drop(REDIS)
    elif fault == "crash" and step == "start":  # The server starts only when the command continues.
        backup_cluster.node("n2").run(["kill", "-CONT", pid])
        crash(backup_cluster, "n2")
    elif fault == "crash":
        crash(backup_cluster, "n2" if is_stopped else "n1")
    else:
        crash(backup_cluster, "n3")


# The steps at which each fault has different consequences. From "stop" on, a lost link always ends in the same
# timeout of the replicas.
FAULT_STEPS = {
    "KILL": ("scratch", "backup", "stop", "start", "promoted"),
    "TERM": ("copy", "scratch", "backup", "start", "sync"),
    "disk": ("copy", "scratch", "backup", "stop", "start", "sync"),
    "crash": ("copy", "scratch", "backup", "stop", "start", "sync"),
    "link": ("scratch", "backup", "stop"),
    "replica-disk": ("sync",),
    "replica-crash": ("sync",),
}


@pytest.mark.parametrize("fault, step", [(fault, step) for fault, steps in FAULT_STEPS.items() for step in steps])
def test_a_fault_during_a_restore(backup_cluster, fault, step):
    backup_cluster.fill(3000)
    path, settings = backup_cluster.make_backup("n2"), backup_cluster.settings()
    result = backup_cluster.command_with_fault(
        "n2", ["restore", path], RESTORE_STEPS[step], lambda pid: inject(backup_cluster, fault, step, pid)
    )
    if result.returncode == 0:
        assert backup_cluster.states() == ["good"] * 3
    backup_cluster.lab.clear()
    for name in NODES:
        backup_cluster.node(name).run(["rm", "-f", f"{DATA}/filler"])
    if fault == "KILL":
        backup_cluster.expire_constraint()
    backup_cluster.wait_healthy()
    backup_cluster.wait_replicated()
    (state,) = set(backup_cluster.states())
    if result.returncode == 0:
        assert state == "good" and "Restore complete" in result.stdout
    elif result.returncode == 1:
        assert state == "modified" and "othing was changed" in result.stdout
        assert not backup_cluster.preserved_files("n2")
    elif result.returncode == 2:
        assert state == "modified" and "Rolled back" in result.stdout
    else:
        assert fault == "KILL" and state in ("good", "modified")
    if state == "good" or result.returncode == 2:
        (saved,) = (file for file in backup_cluster.preserved_files("n2") if file in result.stdout)
        assert backup_cluster.query_file("n2", saved, "GET", "state") == "modified"
    assert int(backup_cluster.via_vip_retrying("DBSIZE")) > 3000 and backup_cluster.settings() == settings
    assert len(backup_cluster.processes("n2", "redis-server")) == 1, "no scratch server is left"


@pytest.mark.parametrize(
    "step, fault",
    [
        *(("Copying the dataset", fault) for fault in ("KILL", "TERM", "disk", "crash", "link")),
        *(("Verifying", fault) for fault in ("KILL", "TERM", "disk")),  # The source is no longer needed.
    ],
)
def test_a_fault_during_a_backup(backup_cluster, fault, step):
    """The command runs on n1, and its source is n2."""
    node = backup_cluster.node("n1")
    node.run(f"mkdir -p {BACKUPS}; mount -t tmpfs -o size=32m tmpfs {BACKUPS}")
    backup_cluster.fill(3000)
    old = backup_cluster.make_backup()
    faults = {
        "disk": lambda pid: backup_cluster.fill_disk("n1", BACKUPS),
        "crash": lambda pid: crash(backup_cluster, "n2"),
        "link": lambda pid: backup_cluster.node("n2").drop(REDIS),
    }
    result = backup_cluster.command_with_fault(
        "n1",
        ["backup", BACKUPS, "--keep", "1"],
        step,
        faults.get(fault, lambda pid: node.run(["kill", f"-{fault}", pid])),
    )
    node.run(["rm", "-f", f"{BACKUPS}/filler"])
    found = [f"{BACKUPS}/{name}" for name in backup_cluster.files("n1") if name.endswith(".rdb")]
    states = [backup_cluster.query_file("n1", path, "GET", "state") for path in found]
    if result.returncode == 0:
        assert states == ["modified"] and found[0] in result.stdout
    elif fault == "KILL":
        assert states in (["good"], ["good", "modified"], ["modified"])
    else:
        assert result.returncode == 1 and found == [old] and "No backup was" in result.stdout
    backup_cluster.lab.clear()
    backup_cluster.wait_healthy()
    assert backup_cluster.command("n1", "backup", BACKUPS, "--keep", "1").returncode == 0
    assert len(backup_cluster.files("n1")) == 1, "the next backup removes what a killed one left"
