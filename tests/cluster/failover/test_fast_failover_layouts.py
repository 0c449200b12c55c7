# SPDX-License-Identifier: GPL-2.0-or-later
"""Fast failover works with two servers and a voter, and is refused and reported with two nodes."""

import time

from cluster.helpers.findings import finding_ids, remedy_commands, report, wait_finding
from cluster.helpers.labs import new_lab
from cluster.helpers.setup_steps import run_setup
from documents import commands

(SETUP,) = commands("docs/setup.md", "With fast failover")
UNSAFE = "fast-failover-unsafe"


def wait_ok(lab):
    """Returns the primary once `redis-ha` reports OK."""
    return lab.wait(
        lambda: (status := report(lab, "n1"))["state"] == "ok" and status["primary"], 180, "the state is OK", every=0.5
    )


def test_two_servers_and_a_voter_fail_over_although_fencing_fails(pytestconfig, report_figure):
    """The cluster is configured with crmsh."""
    with new_lab(pytestconfig, "fast-voter") as lab:
        setup = run_setup(lab, SETUP.replace(">redis.sh", "--voter n3 --crmsh >redis.crm"))
        assert "setup.md#before-production" in setup.output

        def redis(*args):
            return lab.client.run(
                ["timeout", "1", "redis-cli", "-h", setup.address, *args],
                check=False,
                env={"REDISCLI_AUTH": setup.password},
            ).stdout.strip()

        old = wait_ok(lab)
        new = "n2" if old == "n1" else "n1"
        # As under load, the fencing keeps Pacemaker from doing anything else.
        lab.node("n3").run("crm configure property batch-limit=1")
        lab.node("n3").run("crm configure location on-voter floating-ip inf: n3 && crm_resource --wait", timeout=120)
        lab.wait(
            lambda: lab.client.run(
                ["redis-cli", "-h", setup.address],
                input="SET confirmed 1\nWAIT 1 5000\n",
                env={"REDISCLI_AUTH": setup.password},
            ).stdout.split()
            == ["OK", "1"],
            60,
            "a write is confirmed",
        )
        lab.set_fencing(delay=3, fails=True)
        lab.node(old).power_off()
        lost = time.monotonic()
        lab.wait(lambda: redis("SET", "after", "1") == "OK", 60, "writes resume")
        report_figure(
            f"two servers and a voter, token 1 s, fencing fails: {time.monotonic() - lost:.1f} s without writes"
        )
        assert redis("GET", "confirmed") == "1"
        lab.wait(
            lambda: "promoting it early" in lab.node(new).read("/run/redis-ha/redis/redis/watch.log"),
            30,
            "the scheduler has approved",
        )
        wait_finding(lab, new, "fencing-failed", on=old, state="degraded")


def test_two_nodes_are_refused_and_reported(pytestconfig):
    """two_node with requires=quorum lets both sides be promoted."""
    with new_lab(pytestconfig, "fast-two", nodes=2) as lab:
        first = lab.node("n1")
        refusal = first.run("cd /root && redis-ha setup --profile standard --fast-failover", check=False)
        assert (refusal.returncode, refusal.stdout) == (1, "") and "at least three nodes" in refusal.stderr

        run_setup(lab, SETUP.replace(" --fast-failover", ""))
        wait_ok(lab)
        assert UNSAFE not in finding_ids(lab, "n1", "check")
        for command in ("pcs resource defaults update requires=quorum", "pcs resource meta redis requires=quorum"):
            first.run(command)
            finding = wait_finding(lab, "n1", UNSAFE, "check")
            assert "two nodes" in finding["text"]
            lab.wait(lambda: UNSAFE in first.output("crm_mon -1A"), 60, "crm_mon shows the warning")
            first.run("\n".join(remedy_commands(finding)))
            assert UNSAFE not in finding_ids(lab, "n1", "check")
