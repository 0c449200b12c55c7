# SPDX-License-Identifier: GPL-2.0-or-later
"""One `durable` cluster loses power again and again, under writers and with a lagging replica.

Each time, one node stays off until the others accept writes, or boots with a damaged AOF. `--events` sets the number
of rounds, `--seed` their order, and `--outages` which kinds are drawn.
"""

import itertools
import random
import re
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext, suppress
from hashlib import sha256
from statistics import median

import pytest

from cluster.helpers.acl_guide import ACL_LINES, AUTH, DOCUMENT, user_line
from cluster.helpers.labs import new_lab
from cluster.helpers.ledger import Ledger
from cluster.helpers.setup_cluster import CONF, TOKEN
from cluster.helpers.site_outage import (
    DiskCluster,
    assert_nothing_lost,
    at_once,
    boot,
    count_retractions,
    damage,
    is_set_aside,
    power_failure,
    wait_majority_listens,
    wait_ok,
)
from cluster.helpers.synchronous_kit import lagging, wait_counted
from cluster.helpers.users import ADMIN_AUTH, CLIENT_AUTH, with_one_password
from observer.resp import Refused

MAXMEMORY = 32 << 20
ROLES = ("primary", "confirming", "lagging")
FAULTS = ("absent", "absent", "short", "block-zeroed", "zeros-appended")
LOADS = ("plain", "flushall", "maxmemory", "busy", "rewriting")
LARGE_VALUE = "v" * 20_000


class AclCluster(DiskCluster):
    """It has the users of the guide, with `default` off. The test inspects it as one more user."""

    login = ()

    def __init__(self, lab):
        super().__init__(lab)
        lines = "\n".join(
            [
                ACL_LINES,
                user_line("app"),
                re.search("`(user default off .*?)`", DOCUMENT)[1],
                "user test on #HASH ~* +@all",
                f"maxmemory {MAXMEMORY}",
                "maxmemory-policy noeviction\n",
            ]
        )
        lines = lines.replace("HASH", sha256(self.password.encode()).hexdigest()).replace("PASSWORD", self.password)
        self.pcs("resource", "disable", "sentinel-clone", "redis-clone", "--wait=60")
        for node in lab.nodes:
            node.write(CONF, with_one_password(node.read(CONF), None) + lines, 0o640, "root:redis")
            node.write(AUTH, f"username ha\npassword {self.password}\n", 0o600)
            node.write(CLIENT_AUTH, f"username sentinel\npassword {self.password}\n", 0o600)
            node.run(["rm", ADMIN_AUTH])
        self.forget_admin()
        self.login = ("--user", "test")
        self.pcs("resource", "update", "redis", f"auth_file={AUTH}")
        self.pcs("resource", "enable", "sentinel-clone", "redis-clone")
        wait_counted(self)
        wait_ok(self)

    def _cli(self, host, port, args, password=True):
        return super()._cli(host, port, (*self.login, *args), password)


@pytest.fixture
def durable(pytestconfig):
    with new_lab(pytestconfig, "site", token=TOKEN, data_disks=True) as lab:
        for node in lab.nodes:
            node.delay_fsync(0)
        yield AclCluster(lab)


@contextmanager
def syncing_slowly(cluster, ledger):
    """An AOF then takes much longer than its watermark, and one of them is nearly always being synced."""

    def write_large_values():
        with suppress(OSError, Refused), ledger.connection(cluster.address) as connection:
            while True:  # The power failure ends this.
                connection.call("SET", "large", LARGE_VALUE)

    for node in cluster.lab.nodes:
        node.delay_fsync(0, 1)
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write_large_values)
        yield
    writer.result()


def run_round(cluster, ledger, draw, role, fault, load):
    """Returns the seconds from the start of Redis on a majority to the first write, and the retractions."""
    names = dict(zip(ROLES, [cluster.promoted(), *draw.sample(cluster.replicas(), 2)]))
    victim = cluster.node(names[role])
    ledger.write(20)
    with ledger.memory_full(MAXMEMORY) if load == "maxmemory" else nullcontext():
        with lagging(cluster, names["primary"], names["lagging"]):
            if load == "flushall":
                ledger.flush()
            with ledger.writing(), syncing_slowly(cluster, ledger) if load in LOADS[-2:] else nullcontext():
                ledger.wait_writes(draw.randint(10, 100))
                if load == "rewriting":
                    at_once(lambda name: cluster.redis(name, "BGREWRITEAOF"), cluster.names)
                power_failure(cluster.lab)
        remains = None if fault == "absent" else damage(victim, fault)
        first = len(ledger.times)
        boot(cluster.lab, absent=victim.name if fault == "absent" else None)
        for node in cluster.lab.nodes_on():
            node.delay_fsync(0)
        running = wait_majority_listens(cluster.lab, cluster.redis_port)
        ledger.write(10)
    retractions = count_retractions(cluster)
    assert_nothing_lost(cluster, ledger)
    # The lagging replica need not have confirmed what it has lost, and a large batch may have been retracted.
    assert remains is None or role == "lagging" or load in LOADS[-2:] or is_set_aside(victim, remains)
    return ledger.times[first] - running, retractions


def test_power_failures_of_the_site_lose_nothing(durable, pytestconfig, report_figure):
    draw, ledger, delays = random.Random(pytestconfig.getoption("--seed")), Ledger(durable, "app"), []
    kinds = [
        kind
        for kind in itertools.product(ROLES, FAULTS, LOADS)
        if re.search(pytestconfig.getoption("--outages"), " ".join(kind))
        if kind[1] == "absent" or kind[2] != "rewriting"  # The new file would be too short for any damage.
    ]
    draw.shuffle(kinds)
    retractions = 0
    for number, kind in zip(range(pytestconfig.getoption("--events")), itertools.cycle(kinds)):
        print(f"\n{time.strftime('%T')} round {number + 1}, {' '.join(kind)}: ", end="", flush=True)
        delay, retracted = run_round(durable, ledger, draw, *kind)
        delays.append(delay)
        retractions += retracted
        print(f"{delays[-1]:.1f} s", end="", flush=True)
        report_figure(f"{' '.join(kind)}: first write {delays[-1]:.1f} s after Redis ran on a majority")
    wait_ok(durable)
    report_figure(
        f"{len(delays)} power failures lost none of {len(ledger.times)} acknowledged writes; the first write took"
        f" {median(delays):.1f} s ({min(delays):.1f} to {max(delays):.1f}), and {retractions} watermarks were retracted"
    )
