# SPDX-License-Identifier: GPL-2.0-or-later
"""Problems that users of these frameworks have reported after a failover of Redis.

A test asserts that the problem does not occur. If the cluster cannot prevent it, the test asserts what
does hold, and reports the rest as a figure. Several reports concern older versions, so a test may pass
because of the library rather than the cluster.
"""

import re
import time
from contextlib import ExitStack

import pytest

from apps.applications import APPLICATIONS, PROGRAMS, PYTHON, SENTINEL, VIRTUAL_IP, Application, Supervised
from apps.campaign import exception_type
from apps.systems import endpoint_of
from waits import until

pytestmark = pytest.mark.release

CONF = "/etc/redis/redis.conf"
BY_NAME = {application.name: application for application in APPLICATIONS}
# Before 5.3.5, Kombu ends the worker with this traceback if redis-py reconnects as a poll starts.
# See https://github.com/celery/kombu/pull/1830.
KOMBU_EXIT = re.compile(r"for tick_callback in on_tick:\n.* RuntimeError: Set changed size during iteration")


def node_program(name):
    return Application(name, "ioredis", {"worker": ["node", PROGRAMS / "reports.js", name]})


def celery_program(name):
    return Application(
        name,
        "celery",
        {
            "worker": [PYTHON, "-m", "celery", "-A", "reports_celery", "worker"],
            "producer": [PYTHON, PROGRAMS / "reports_celery.py", name],
        },
    )


@pytest.fixture
def start(system, tmp_path):
    """Returns a function that runs an application until the end of the test."""
    with ExitStack() as stack:

        def start_application(application, heading=VIRTUAL_IP):
            running = Supervised(
                application, endpoint_of(system, heading=heading), system.lab.client, tmp_path / heading.split()[-1]
            )
            stack.callback(running.stop)
            return running

        yield start_application


def wait_for_work(running):
    since = time.time()
    until(lambda: running.has_worked_since(since), f"{running.application.name} does a new job")
    return running


def exceptions(running):
    return set(map(exception_type, running.values("error")))


def kombu_exits(celery):
    """Returns the record of an exit for each KOMBU_EXIT in the worker's log."""
    return ["worker 0" for _ in KOMBU_EXIT.finditer((celery.directory / "worker.log").read_text())]


def test_ioredis_is_not_left_with_readonly_errors(system, start):
    """The client stayed connected to the demoted server.

    https://github.com/redis/ioredis/issues/144
    """
    counter = wait_for_work(start(node_program("counter")))
    system.planned_switchover()
    wait_for_work(counter)
    assert "READONLY" not in exceptions(counter)


@pytest.mark.parametrize("event", ["planned_switchover", "crash"])
def test_sidekiq_jobs_that_fail_during_the_outage_are_retried(system, start, event):
    """Jobs that ended during a failover disappeared.

    https://github.com/sidekiq/sidekiq/issues/2999
    The report is about Sidekiq Enterprise.
    """
    program = PROGRAMS / "reports_sidekiq.rb"
    sidekiq = start(
        Application("outage", "sidekiq", {"worker": ["sidekiq", "-r", program], "producer": ["ruby", program]})
    )
    until(lambda: len(sidekiq.values("started")) == 5, "five jobs are running")
    jobs = sidekiq.values("started")
    getattr(system, event)()

    def is_retried(job):
        return sidekiq.values("started").count(job) > 1 or job in system.cluster.via_vip_retrying(
            "ZRANGE", "retry", "0", "-1"
        )

    until(lambda: all(map(is_retried, jobs)), "every job is in the retry set, or has run again")


def test_sidekiq_never_reaches_a_server_that_is_loading(system, start):
    """Clients received LOADING after a failover.

    https://github.com/getlago/lago-api/pull/5669
    """
    cluster, old = system.cluster, system.primary()
    node, conf = cluster.node(old), cluster.node(old).read(CONF)
    cluster.via_vip("EVAL", "for i = 1, 5000 do redis.call('SET', 'key' .. i, i) end", "0")
    cluster.redis(old, "SAVE")
    sidekiq = wait_for_work(start(BY_NAME["Sidekiq"]))
    node.write(CONF, f"{conf}\nkey-load-delay 1000\nloading-process-events-interval-bytes 1024\n", 0o640, "root:redis")
    try:
        cluster.kill_redis(old)
        cluster.wait(lambda: cluster.info(old, "persistence")["loading"] == "1", 60, f"{old} is loading its dataset")
    finally:
        node.write(CONF, conf, 0o640, "root:redis")
    cluster.wait_healthy()
    cluster.redis(old, "CONFIG", "SET", "key-load-delay", "0", "loading-process-events-interval-bytes", "2097152")
    wait_for_work(sidekiq)
    assert "LOADING" not in exceptions(sidekiq)


def test_celery_keeps_consuming_after_switchovers_in_quick_succession(system, start):
    """The worker reconnected, but took no more tasks.

    https://github.com/celery/celery/issues/8082
    The report calls it intermittent, and Kombu 5.6.2 still has a possible cause:
    https://github.com/celery/kombu/pull/2492
    """
    celery = wait_for_work(start(BY_NAME["Celery"]))
    for _ in range(6):
        system.lab.wait(lambda: system.lab.node("n1").run(["redis-ha", "switchover"]), 60, "a switchover")
    wait_for_work(celery)
    assert celery.values("exit") == kombu_exits(celery)


def test_only_old_kombu_exits_after_a_switchover_before_its_first_poll(system, start):
    """This is the moment that the second of two quick switchovers can hit."""
    from kombu import VERSION

    commands = BY_NAME["Celery"].commands
    worker = [*commands["worker"], "--include=reports_celery_hold"]
    celery = start(Application("held", "celery", {**commands, "worker": worker}))
    until(lambda: celery.values("started"), "the worker has connected")
    system.planned_switchover()
    (celery.directory / "finish").touch()
    wait_for_work(celery)
    assert celery.values("exit") == kombu_exits(celery) == (["worker 0"] if VERSION < (5, 3, 5) else [])


def test_celery_result_arrives_after_a_switchover(system, start):
    """get() never returned, although the task had finished.

    https://github.com/celery/celery/issues/4857
    """
    celery = start(celery_program("result"))
    until(lambda: celery.values("started"), "the task is running")
    system.planned_switchover()
    (celery.directory / "finish").touch()
    until(lambda: celery.values("done") == ["result"], "get() has returned")
    assert celery.values("exit") == []


def test_celery_runs_reserved_countdown_tasks_after_a_switchover(system, start, report_figure):
    """Tasks that a worker had reserved for later never ran.

    https://github.com/celery/celery/issues/1307
    """
    celery = start(celery_program("countdown"))
    until(lambda: system.cluster.via_vip("HLEN", "unacked") == "10", "the worker has reserved ten tasks")
    system.planned_switchover()
    until(lambda: len(set(celery.values("done"))) == 10, "every task has run")
    report_figure(f"report 6: ten countdown tasks ran {len(celery.values('done'))} times")


def test_rq_keeps_working_even_if_its_command_channel_is_lost(system, start, report_figure):
    """After a reconnect, the worker ignored commands such as shutdown.

    https://github.com/rq/rq/issues/1836
    It still occurs with RQ 1.13. The fix is https://github.com/rq/rq/pull/2132
    """

    def channels():
        return len(system.cluster.via_vip_retrying("PUBSUB", "CHANNELS", "rq:pubsub:*").split())

    rq = wait_for_work(start(BY_NAME["RQ"]))
    assert channels() == 1
    system.planned_switchover()
    wait_for_work(rq)
    report_figure(f"report 7: RQ listens on {channels()} of 1 command channels after a switchover")


def test_bullmq_repeats_a_job_across_idle_periods_and_a_switchover(system, start):
    """A repeatable job was not picked up after the proxy had closed the connection.

    https://github.com/taskforcesh/bullmq/issues/2151
    """
    bullmq = start(node_program("repeat"))
    until(lambda: bullmq.values("done"), "the job has run")
    system.planned_switchover()
    since = time.time()
    until(lambda: len(bullmq.values("done", since)) >= 2, "the job has run twice more")


def test_bullmq_works_on_a_primary_without_its_scripts(system, start):
    """Commands that use Lua scripts failed after a failover.

    https://github.com/taskforcesh/bullmq/issues/1253
    """
    bullmq = wait_for_work(start(BY_NAME["BullMQ"]))
    for name in system.cluster.replicas():
        system.cluster.redis(name, "SCRIPT", "FLUSH")
    system.planned_switchover()
    wait_for_work(bullmq)
    assert "NOSCRIPT" not in exceptions(bullmq)


def test_ioredis_leaves_a_frozen_primary(system, start):
    """The client kept waiting for a primary that had stopped responding.

    https://github.com/redis/ioredis/issues/1314
    """
    counters = [wait_for_work(start(node_program("counter"), heading)) for heading in (VIRTUAL_IP, SENTINEL)]
    old = system.primary()
    system.hang(old)
    system.cluster.wait_promoted_elsewhere(old, 90)
    for counter in counters:
        wait_for_work(counter)


def test_php_does_not_wait_forever_for_a_session_lock(system, start):
    """A request that waited for the lock looped on its broken connection.

    https://github.com/phpredis/phpredis/issues/1412
    The waiting request now logs a notice, and continues without the lock.
    """
    argv = ["php", PROGRAMS / "reports_sessions.php"]
    php = start(Application("locking", "php-sessions", {"first": argv, "second": argv}))
    until(
        lambda: len(php.values("started")) == 2 and "LOCK" in system.cluster.via_vip("KEYS", "*"),
        "the session is locked",
    )
    system.planned_switchover()
    (php.directory / "finish").touch()
    until(lambda: len(php.values("done")) == 2, "both requests have ended")


def test_lock_survives_a_switchover_but_not_a_crash_before_it_is_replicated(system):
    """A lock can be granted twice. This is a limit of asynchronous replication.

    https://github.com/mike-marcacci/node-redlock/issues/16
    The report is a question, not an incident.
    """
    cluster = system.cluster
    assert cluster.via_vip("SET", "replicated", "first", "NX", "PX", "600000") == "OK"
    system.planned_switchover()
    assert cluster.via_vip_retrying("SET", "replicated", "second", "NX", "PX", "600000") == ""

    system.recover()
    old = system.primary()
    pid = cluster.pid(old)
    cluster.node(old).drop(6379)
    assert cluster.redis(old, "SET", "unreplicated", "first", "NX", "PX", "600000") == "OK"
    cluster.node(old).run(["kill", "-KILL", pid])
    new = cluster.wait_promoted_elsewhere(old, 90)
    assert cluster.redis(new, "SET", "unreplicated", "second", "NX", "PX", "600000") == "OK"


def test_ioredis_resends_blpop_in_the_right_database(system, start):
    """A command was resent before SELECT.

    https://github.com/redis/ioredis/issues/42
    """
    client = start(node_program("blpop"))
    until(
        lambda: "db=1" in system.cluster.via_vip("CLIENT", "LIST")
        and "cmd=blpop" in system.cluster.via_vip("CLIENT", "LIST"),
        "the client is blocked",
    )
    system.crash()
    for database in "01":
        system.cluster.via_vip_retrying("-n", database, "RPUSH", "list", f"database {database}")
    assert until(lambda: client.values("done"), "BLPOP has returned") == ["database 1"]


def test_ioredis_subscriber_resumes_but_may_miss_messages(system, start, report_figure):
    """The publisher reconnected before the subscriber.

    https://github.com/redis/ioredis/issues/933
    """
    pubsub = wait_for_work(start(BY_NAME["ioredis subscriber"]))
    since = time.time()
    for _ in range(5):
        system.planned_switchover()
        system.recover()
        wait_for_work(pubsub)
    published = set(pubsub.values("accepted", since))
    wait_for_work(pubsub)
    report_figure(
        f"report 14: {len(published - set(pubsub.values('done')))} of {len(published)} messages missed in 5 switchovers"
    )
    assert pubsub.values("exit") == []
