# SPDX-License-Identifier: GPL-2.0-or-later
"""Unchanged applications keep working through changes of the primary."""

import re

import pytest

from apps.applications import APPLICATIONS, SENTINEL, VIRTUAL_IP, applications_with
from apps.campaign import PLANNED, Campaign, missed_address_targets, table, total
from apps.systems import endpoint_of

# These give up when a connection is closed, also under plain Sentinel (see README.md).
# redis-py's listen() always does. RQ does if it is in the middle of a command, and may drop its job.
SUBSCRIBER, RQ = "redis-py subscriber", "RQ"
# A traceback with this frame means that Celery dropped a task that it had received (see docs/clients.md).
DROPPED_TASK = re.compile(r'kombu/transport/redis.py", line \d+, in append')
# This one means that RQ's work horse lost its connection before it ran the job.
DROPPED_JOB = re.compile(r'rq/worker.py", line \d+, in prepare_job_execution')


def run(system, endpoint, directory, events, applications=APPLICATIONS):
    with Campaign(system, endpoint, directory, applications) as campaign:
        for event in events:
            campaign.run(event)
        rows = campaign.results()
    print(table(rows))
    return rows


def names_with(rows, field, **wanted):
    return {each.name for each in APPLICATIONS if total(rows, field, application=each.name, **wanted)}


@pytest.mark.release
def test_default_settings_resume_after_the_loss_of_the_primary_and_the_virtual_ip(
    readme_system, tmp_path, report_figure
):
    """Blocked workers and subscribers send nothing, so they depend on the reset by the address's new holder."""
    readme_system.move_vip(readme_system.primary())
    rows = run(readme_system, endpoint_of(readme_system), tmp_path, ["node-loss"])
    for row in rows:
        report_figure(
            f"{row['application']} after a lost node: pause {row['pause_s']} s, {row['exits']} exits, {row['lost']} jobs lost"
        )
    assert names_with(rows, "hangs") == set()


def assert_default_settings_survive(system, directory):
    """Nothing hangs, and no client sees a role change as an error reply. Unless a library gives up on
    closed connections, its worker keeps running and a planned change loses no job.
    """
    rows = run(
        system, endpoint_of(system, heading=VIRTUAL_IP), directory, ["switchover", "switchover", "crash", "restart"]
    )
    assert names_with(rows, "hangs") == set()
    assert names_with(rows, "exits") - {RQ} == {SUBSCRIBER}
    for event in PLANNED:
        assert names_with(rows, "lost", event=event) <= {RQ, "Celery"}
    dropped_tasks = len(DROPPED_TASK.findall((directory / "celery/worker.log").read_text()))
    assert sum(total(rows, "lost", application="Celery", event=event) for event in PLANNED) <= dropped_tasks
    dropped_jobs = len(DROPPED_JOB.findall((directory / "rq/worker.log").read_text()))
    assert (
        sum(max(0, row["lost"] - row["exits"]) for row in rows if row["application"] == RQ and row["event"] in PLANNED)
        <= dropped_jobs
    )
    assert all(row["lost"] <= 1 for row in rows if row["application"] == RQ), "only the current job is at risk"
    assert not {name for row in rows for name in row["exceptions"]} & {"UNBLOCKED", "READONLY"}
    return rows


@pytest.mark.release
def test_default_settings_survive_in_synchronous_mode(durable_system, tmp_path, report_figure):
    """A crash can still lose a job that a worker has popped, because the reply is discarded."""
    rows = assert_default_settings_survive(durable_system, tmp_path)
    report_figure(f"synchronous mode: {total(rows, 'lost')} of {total(rows, 'accepted')} jobs lost")


@pytest.mark.release
def test_default_settings_survive_through_the_virtual_ip(readme_system, tmp_path):
    assert_default_settings_survive(readme_system, tmp_path)


@pytest.mark.release
def test_documented_settings_survive_moves_and_the_loss_of_the_holder(readme_system, pytestconfig, tmp_path):
    rows = run(
        readme_system,
        endpoint_of(readme_system, is_documented=True),
        tmp_path,
        ["move", "move", "holder-loss"],
        applications_with(pytestconfig.getoption("--python")),
    )
    assert list(missed_address_targets(rows)) == []


@pytest.mark.release
def test_default_settings_survive_through_sentinel(system, tmp_path):
    """Work resumes after a switchover and a crash, and no client receives UNBLOCKED."""
    rows = run(system, endpoint_of(system, heading=SENTINEL), tmp_path, ["switchover", "crash"])
    assert names_with(rows, "hangs") == set()
    assert "UNBLOCKED" not in {name for row in rows for name in row["exceptions"]}


def test_documented_timeouts_cure_the_hang_of_sentinel_clients_after_a_lost_node(system, tmp_path, report_figure):
    """When the primary's node loses power, clients with default settings hang, and clients with the
    timeouts of docs/clients.md resume.
    """
    defaults = endpoint_of(system, heading=SENTINEL)
    documented = endpoint_of(system, heading=SENTINEL, is_documented=True)
    hangs = {}
    for name, endpoint in (("defaults", defaults), ("documented", documented)):
        system.cluster.via_vip_retrying("FLUSHALL")
        rows = run(system, endpoint, tmp_path / name, ["node-loss"])
        hangs[name] = names_with(rows, "hangs")
    report_figure(f"Sentinel clients that hang by default after a lost node: {', '.join(sorted(hangs['defaults']))}")
    assert hangs["defaults"], "the fault must hang a client without timeouts"
    assert hangs["documented"] == set()
