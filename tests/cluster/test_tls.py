# SPDX-License-Identifier: GPL-2.0-or-later
"""docs/how-to/tls.md, command by command: a running cluster turns to TLS, fails over, moves, and gets other certificates.

     client: writers, and pollers of each server         every connection is TLS, and every client has a certificate
        |
     floating address -> HAProxy, which passes on what it cannot read -> the primary
        n1 Redis ---------- n2 Redis ---------- n3 Redis          port 0, tls-port 6379
           Sentinel            Sentinel            Sentinel        the same at 26379
"""

import time

import pytest

from cluster.backup_kit import assert_round_trip
from cluster.conftest import undeployed_cluster
from cluster.example import REDIS, SENTINEL
from cluster.setup_steps import run_with_fake_ssh
from cluster.harness import Cluster
from documents import commands

from .test_endpoint_probe import DROP_ADDRESS, wait_status_contains, wait_all_probes_succeeded

GUIDE = "docs/how-to/tls.md"
TLS_DIR = "/etc/redis-tls"
FILES = ("ca.crt", "redis.crt", "redis.crt.key")
MAKE, RENEW = slice(7), slice(3, 7)  # of step 1, which then copies the files
NODES = ("n1", "n2", "n3")


class TlsCluster(Cluster):
    """The example, asked by TLS."""

    def __init__(self, lab, example):
        super().__init__(lab, example)
        self.certificates = example.directory / "tls"
        self.certificates.mkdir()

    def run_section(self, names, title, which=slice(None)):
        """What stands below that title, typed on those nodes."""
        lines = "\n".join(["set -eu", *commands(GUIDE, title)[which]]).replace("192.0.2.10", self.example.vip)
        for name in names:
            self.node(name).run(lines, timeout=300, env={"REDISCLI_AUTH": self.example.password})

    def share_certificates(self):
        """n1 has made them; the other nodes and the client get them."""
        run_with_fake_ssh(self.lab, "n1", commands(GUIDE, "1. Create the certificates")[-1])
        for name in FILES:
            (self.certificates / name).write_text(self.node("n1").read(f"{TLS_DIR}/{name}"))

    def served_serials(self, name):
        """The certificates of a node's Redis and Sentinel, by their serial numbers."""
        return [self.node(name).run(f"openssl s_client -connect {self.node(name).address}:{port} </dev/null 2>&1"
                                    " | openssl x509 -noout -serial", check=False).stdout for port in (REDIS, SENTINEL)]

    def all_serve_serial(self, serial):
        """Whether each Redis and each Sentinel shows that certificate."""
        return all(self.served_serials(name) == [serial] * 2 for name in NODES)

    def _cli(self, host, port, words, password=True):
        files = [part for option, name in zip(("--cacert", "--cert", "--key"), FILES)
                 for part in (option, self.certificates / name)]
        return super()._cli(host, port, ("--tls", *files, *words), password)

    def observer(self, write_to=None, **options):
        made = super().observer(write_to, **options)
        made.argv += ["--tls", str(self.certificates)]
        return made


@pytest.fixture(scope="module")
def encrypted(pytestconfig):
    with undeployed_cluster(pytestconfig, "tls") as plain:
        plain.example.deploy("pcs")
        plain.wait_healthy()
        plain.via_vip_retrying("SET", "kept", "from before")
        cluster = TlsCluster(plain.lab, plain.example)
        cluster.run_section(["n1"], "1. Create the certificates", which=MAKE)
        cluster.share_certificates()
        cluster.run_section(["n1"], "2. Stop Redis and Sentinel")
        cluster.run_section(NODES, "3. Update the configuration files")
        cluster.run_section(["n1"], "4. Start the servers")
        cluster.wait_healthy()
        yield cluster


def all_is_well(cluster, primary):
    """No Sentinel remembers a peer at its former plain port either."""
    cluster.wait_sentinels_report(primary)
    cluster.wait(lambda: set(cluster.sentinel_master_field("num-other-sentinels").values()) == {"2"}, 60, "each has two peers")
    cluster.wait_attributes("redis-status", {**dict.fromkeys(NODES, "replica"), primary: "primary"})
    cluster.wait_attributes("sentinel-status", dict.fromkeys(NODES, "ok"), 60)
    cluster.wait_attributes("haproxy-status", dict.fromkeys(NODES, "up"), 60)


def test_redis_ha_tries_the_clients_way_by_tls(encrypted):
    primary, address = encrypted.wait_healthy(), encrypted.example.vip
    holder = encrypted.vip_node()
    wait_all_probes_succeeded(encrypted)
    encrypted.node(holder).run("nft -f -", input=DROP_ADDRESS.format(address))
    try:
        wait_status_contains(encrypted, primary, "DOWN Clients cannot write", f"nobody reaches {address}")
    finally:
        encrypted.node(holder).run("nft delete table ip shut")


def test_a_cluster_of_tls_alone_fails_over_moves_and_gets_new_certificates(encrypted):
    first = encrypted.wait_healthy()
    assert encrypted.via_vip_retrying("GET", "kept") == "from before"
    all_is_well(encrypted, first)
    with encrypted.observer() as observer:
        observer.wait_writes_after(0, 30)
        encrypted.kill_redis(first)
        second = encrypted.wait_promoted_elsewhere(first)
        encrypted.wait_healthy()
        all_is_well(encrypted, second)

        third = next(name for name in NODES if name not in (first, second))
        encrypted.move_primary_to(third)
        all_is_well(encrypted, third)

        before = encrypted.server_processes()
        former = encrypted.served_serials("n2")
        encrypted.run_section(["n1"], "1. Create the certificates", which=RENEW)
        encrypted.node("n2").write(f"{TLS_DIR}/redis.crt", encrypted.node("n1").read(f"{TLS_DIR}/redis.crt"))
        encrypted.wait(lambda: "redis.crt.key: key values mismatch" in " ".join(
            encrypted.node("n3").run("redis-ha check", check=False, timeout=60).stdout.split()), 60, "the half of a pair is told")
        assert encrypted.served_serials("n2") == former
        encrypted.share_certificates()
        serial = encrypted.node("n1").run(f"openssl x509 -noout -serial -in {TLS_DIR}/redis.crt").stdout
        encrypted.wait(lambda: encrypted.all_serve_serial(serial), 60, "each Redis and each Sentinel has it")
        encrypted.wait(lambda: all(set(encrypted.processes(*key)) - set(pids) for key, pids in before.items()
                                   if key[1] == "haproxy"), 60, "each HAProxy has another worker")
        encrypted.cleanup()
        assert encrypted.wait_healthy() == third
        all_is_well(encrypted, third)
        after = encrypted.server_processes()
        assert all(after[key] == pids for key, pids in before.items() if key[1] == "redis-server")
        observer.wait_writes_after(time.monotonic(), 60)
        verdict = observer.finish()
    assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])


def test_backup_and_restore_work_over_tls(encrypted):
    assert_round_trip(encrypted)
