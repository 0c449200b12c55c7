# SPDX-License-Identifier: GPL-2.0-or-later
"""`redis-ha restart` with a fault at each of its steps: the exit code and the message match what
happened, and no key is lost.

n2 is the primary and runs the command, so the order is n1, n3, a switchover, n2. Wrappers around
`cibadmin` and `ssh` pause the command at a step while the test injects the fault. Persistence is
off, except with a full disk, so a key survives only if a copy stays in memory at all times.
"""

import re
import subprocess

import pytest

from cluster.helpers import findings
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_cluster import DATA, TutorialCluster

KEYS = 500
GATE = "/tmp/gate"
SMALL_DISK = f"mount -t tmpfs -o size=8m,uid=$(id -u redis),gid=$(id -g redis) tmpfs {DATA}"

PAUSE = f"""#!/bin/sh
[ "$1" = "$(cat {GATE}/step)" ] && [ ! -e {GATE}/reached ] || exit 0
touch {GATE}/reached
read -r _ <{GATE}/resume
"""
SSH = f"""#!/bin/sh
[ "$5" = true ] || {GATE}/pause "$4-stopped"
"""
CIBADMIN = f"""#!/bin/sh
banned=$(echo "$*" | sed -n 's/.*operation="eq" value="\\([^"]*\\)".*/\\1/p')
before=$(cat {GATE}/banned)
/usr/sbin/cibadmin "$@" || exit
[ -n "$banned" ] || exit 0
echo "$banned" >{GATE}/banned
if [ "$banned" = - ]; then {GATE}/pause "$before-starting"; else {GATE}/pause "$banned-stopping"; fi
"""

# Maps each step to the affected node. The switchover cannot be paused, so its fault is injected once it is announced.
STEPS = {"n1-stopping": "n1", "n1-stopped": "n1", "n3-starting": "n3", "switchover": "n1", "n2-stopped": "n2"}


class Restart:
    """One run of the command on n2."""

    def __init__(self, tutorial, step, command="redis-ha restart --run upgrade"):
        self.node, self.step = tutorial.node("n2"), step
        self.before, self.crashed = tutorial.run_ids(), set()
        self.node.run(f"rm -rf {GATE} /var/lib/redis-ha/redis/redis/restart; mkdir {GATE}; mkfifo {GATE}/resume")
        for name, text in (("pause", PAUSE), ("ssh", SSH), ("cibadmin", CIBADMIN), ("step", step), ("banned", "")):
            self.node.write(f"{GATE}/{name}", text, 0o755)
        self.command = f"PATH={GATE}:$PATH; echo $$ >{GATE}/pid; exec {command} >{GATE}/output 2>&1"
        self.process = self.node.popen(self.command, stdin=subprocess.DEVNULL)
        reached = f"grep -q 'switching over' {GATE}/output" if step == "switchover" else f"test -e {GATE}/reached"
        self.node.run(["timeout", "120", "sh", "-c", f"until {reached}; do sleep 0.02; done"], timeout=130)

    def signal(self, name):
        self.node.run(f"kill -{name} $(cat {GATE}/pid)")

    def finish(self):
        """Lets the command continue, and returns its exit code and its output."""
        self.node.run(f"echo 1<>{GATE}/resume")
        code, output = self.process.wait(240), self.node.read(f"{GATE}/output")
        print(f"{output}exit code {code}")
        return code, output

    def repeat(self):
        self.node.write(f"{GATE}/step", "none")
        return self.node.run(self.command, check=False, timeout=300).returncode


def primary_at(run):
    return "n1" if run.step == "n2-stopped" else "n2"


def kill_command(tutorial, run):
    run.signal("KILL")


def interrupt_command(tutorial, run):
    run.signal("TERM")


def fill_disk(tutorial, run):
    tutorial.node(STEPS[run.step]).run(f"cat /dev/zero >{DATA}/filler", check=False)


def crash_primary(tutorial, run):
    run.crashed.add(primary_at(run))
    tutorial.node(primary_at(run)).run("kill -KILL $(pidof redis-server)")


def crash_replica(tutorial, run):
    name = "n1" if run.step in ("n3-starting", "switchover") else "n3"
    run.crashed.add(name)
    tutorial.node(name).run("kill -KILL $(pidof redis-server)")


def drop_link(tutorial, run):
    tutorial.node(STEPS[run.step]).drop(6379)


@pytest.fixture(scope="module")
def tutorial(pytestconfig):
    with new_lab(pytestconfig, "restart-faults") as lab:
        for node in lab.nodes:
            node.run(SMALL_DISK)
        yield TutorialCluster(lab)


def recover(tutorial):
    tutorial.lab.clear()
    for node in tutorial.lab.nodes:
        node.run(f"rm -f {DATA}/filler")
    tutorial.node("n1").run("crm_resource --cleanup")
    return tutorial.wait_healthy()


def prepare(tutorial, prefix, save=""):
    recover(tutorial)
    tutorial.configure(f'save "{save}"')
    tutorial.set_everywhere("save", save)
    tutorial.make_primary("n2")
    tutorial.write(prefix, KEYS)


def listed(output, label):
    found = re.search(rf"^  {label} +(.*)$", output, re.M)
    return found[1].split(", ") if found else []


def assert_report_is_true(tutorial, run, code, output):
    """Compares the output with the servers, once the fault has been removed."""
    now = tutorial.run_ids()
    restarted = {name for name in tutorial.names if now[name] != run.before[name]}
    assert set(re.findall(r"^(n\d): started", output, re.M)) <= restarted
    if code == 0:
        assert restarted == set(tutorial.names)
        assert "Clients can write" in output.splitlines()[-1]
        assert "may be lost" not in output
        if primary_at(run) in run.crashed:  # This is harmless only if it had already handed over.
            assert run.step == "switchover" and "takes over from n2" in output, "a failover was not reported"
    elif code == 2:
        done, incomplete, untouched = (listed(output, label) for label in ("Restarted", "Incomplete", "Not restarted"))
        assert sorted(done + incomplete + untouched) == tutorial.names
        assert set(done) <= restarted
        assert restarted & set(untouched) <= run.crashed
    else:
        assert code in (-9, 128 + 9), "after the first step, the command must not claim that nothing has changed"


# Only a crash of the primary can leave the stopped server with the last copy, so that is injected at every step.
FAULT_STEPS = {
    kill_command: ("n1-stopped", "switchover", "n2-stopped"),
    interrupt_command: ("n1-stopping", "n1-stopped", "n3-starting", "switchover"),
    fill_disk: ("n1-stopped", "n3-starting"),
    crash_primary: STEPS,
    crash_replica: ("n1-stopped", "switchover"),
    drop_link: ("n1-stopped", "switchover"),
}


@pytest.mark.parametrize("fault, step", [(fault, step) for fault, steps in FAULT_STEPS.items() for step in steps])
def test_a_fault_at_each_step(tutorial, fault, step):
    prefix = f"{fault.__name__}:{step}:"
    prepare(tutorial, prefix, "900 1" if fault is fill_disk else "")
    run = Restart(tutorial, step)
    fault(tutorial, run)
    code, output = run.finish()
    assert "pcs constraint" not in output, "no constraint is to blame"
    if fault is fill_disk and step in ("n1-stopped", "n3-starting"):
        assert code == 2 and tutorial.status()["primary"] == "n2", "a switchover could promote the full node"
    if "Clients can write" in output:
        assert tutorial.wait(lambda: tutorial.count(None, prefix), 30, "the keys are served") == KEYS

    # The next run takes over the constraint of a killed one, if it can still run on this node.
    if fault is kill_command and step != "n2-stopped":
        assert run.repeat() == 0, run.node.read(f"{GATE}/output")
    recover(tutorial)
    assert_report_is_true(tutorial, run, code, output)
    assert [tutorial.count(name, prefix) for name in tutorial.names] == [KEYS] * 3


def assert_n1_stays_stopped(tutorial):
    """Asks the scheduler, instead of waiting for a constraint to expire."""
    tutorial.settle()
    assert not tutorial.processes("n1", "redis-server")
    plan = tutorial.node("n2").output("crm_simulate --live-check --run --set-datetime $(date -I -d '2 days')")
    assert not re.search(r"Start +redis", plan), plan


def assert_n1_returns(tutorial, prefix):
    tutorial.wait_healthy()
    tutorial.wait(lambda: "redis-restart" not in tutorial.configuration()["constraints"], 60, "the lock is released")
    assert tutorial.count("n1", prefix) == KEYS


@pytest.mark.parametrize("signal", ["HUP", "KILL"])
def test_redis_starts_only_after_the_command_if_redis_ha_ends_first(tutorial, signal):
    prepare(tutorial, f"{signal}:")
    run = Restart(tutorial, "n1-stopped")
    try:
        run.signal(signal)
        run.process.wait(120)
        assert_n1_stays_stopped(tutorial)
        assert tutorial.shell("n2", "redis-ha restart n1", check=False).returncode == 1
    finally:
        run.finish()
    assert_n1_returns(tutorial, f"{signal}:")


@pytest.mark.parametrize("tool", ["pcs", "crmsh"])
def test_redis_stays_stopped_if_ssh_loses_its_connection(tutorial, tool):
    """ssh exits with 255, and the remote command continues."""
    prepare(tutorial, f"{tool}:")
    tutorial.node("n2").write(
        "/tmp/lost/ssh", '#!/bin/sh\n[ "$5" = true ] && exit 0\necho Broken pipe\nexit 255\n', 0o755
    )
    lost = tutorial.shell("n2", "PATH=/tmp/lost:$PATH redis-ha restart --run upgrade", check=False)
    assert_n1_stays_stopped(tutorial)
    refusals = [tutorial.shell(name, "redis-ha restart", check=False) for name in tutorial.names]
    assert [result.returncode for result in (lost, *refusals)] == [2, 1, 1, 1]

    finding = findings.wait_finding(tutorial, "n3", "maintenance-lock-held", state="degraded")
    assert all(findings.remedy_commands(finding)[0] in result.stderr for result in (lost, *refusals))
    (command,) = findings.remedy_commands(finding, tool=tool)
    tutorial.shell("n3", command)
    assert_n1_returns(tutorial, f"{tool}:")


def set_down_after(tutorial, milliseconds):
    """This may move the primary, so a test calls it before prepare()."""
    tutorial.pcs("resource", "update", "redis", f"down_after={milliseconds}", "--wait")


def test_the_only_copy_is_not_stopped_while_the_primary_hangs(tutorial):
    """The primary hangs just before the first stop. A long `down_after` keeps the cluster from noticing."""
    set_down_after(tutorial, 60000)
    prepare(tutorial, "hang:")
    before, pid = tutorial.run_ids(), tutorial.info("n2")["process_id"]
    tutorial.node("n2").write(f"{GATE}/ssh", f'#!/bin/sh\n[ "$5" = true ] && kill -STOP {pid}\nexit 0\n', 0o755)
    tutorial.node("n2").run(f"rm -f {GATE}/cibadmin")
    try:
        done = tutorial.shell("n2", f"PATH={GATE}:$PATH redis-ha restart n1 --run upgrade", check=False)
    finally:
        tutorial.node("n2").run(f"kill -CONT {pid}")
        set_down_after(tutorial, 1000)
    assert done.returncode == 1 and "only up-to-date copy" in done.stderr
    tutorial.wait_healthy()
    assert tutorial.run_ids()["n1"] == before["n1"]


def test_a_short_pause_of_the_primary_does_not_abort_the_run(tutorial):
    """The primary pauses just before the stop, as it does when it forks with a large dataset."""
    set_down_after(tutorial, 2000)  # Unlike a fork, SIGSTOP counts towards it.
    prepare(tutorial, "pause:")
    pid = tutorial.info("n2")["process_id"]
    pause = f"kill -STOP {pid}; (sleep 1; kill -CONT {pid}) >/dev/null 2>&1 &"
    tutorial.node("n2").write(f"{GATE}/ssh", f'#!/bin/sh\n[ "$5" = true ] || exit 0\n{pause}\n', 0o755)
    tutorial.node("n2").run(f"rm -f {GATE}/cibadmin")
    try:
        assert "n1: started" in tutorial.shell("n2", f"PATH={GATE}:$PATH redis-ha restart n1 --run upgrade").stdout
    finally:
        set_down_after(tutorial, 1000)


def test_the_remedy_works_when_the_local_server_does_not_start(tutorial):
    prepare(tutorial, "typo:")
    tutorial.configure('save ""', "no-such-setting 1")
    failed = tutorial.shell("n1", "redis-ha restart n1 --force", check=False)
    tutorial.configure('save ""')
    refused = tutorial.shell("n1", "redis-ha restart n1", check=False)
    assert (failed.returncode, refused.returncode) == (2, 1)
    remedy = re.search(r"^ +(pcs resource cleanup .*)$", failed.stderr, re.M)[1]
    assert remedy in refused.stderr

    tutorial.shell("n1", remedy)
    tutorial.wait_healthy()
    tutorial.shell("n1", "redis-ha restart n1")
    assert tutorial.count("n1", "typo:") == KEYS


def test_a_node_that_goes_offline_is_not_reported_as_restarted(tutorial):
    prepare(tutorial, "offline:")
    run = Restart(tutorial, "n1-stopped")
    tutorial.node("n3").cluster_stop()
    try:
        code, output = run.finish()
        assert code == 2 and "n3 went offline" in output and listed(output, "Not restarted") == ["n2", "n3"]
        assert tutorial.shell("n2", "redis-ha restart n3", check=False).returncode == 1
        assert run.repeat() == 2, "the command has not run on n3"
        assert tutorial.count(None, "offline:") == KEYS
    finally:
        tutorial.node("n3").cluster_start()
