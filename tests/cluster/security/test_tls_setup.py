# SPDX-License-Identifier: GPL-2.0-or-later
"""Creates clusters with `redis-ha setup --tls`, and gives that command files that it must refuse."""

import subprocess
import time

import pytest

from certificates import FAULTS, Authority, renewal
from cluster.helpers.backup_kit import assert_round_trip
from cluster.helpers.endpoint_probes import wait_all_probes_succeeded
from cluster.helpers.findings import report
from cluster.helpers.labs import new_lab
from cluster.helpers.load import full_syncs
from cluster.helpers.setup_steps import extend_setup, run_setup
from cluster.helpers.tls import NODES, SETUP, TLS_DIR, cluster_with_tls

GIVEN = "/tmp/given"
REASONS = {
    "missing intermediate": "unable to get local issuer",
    "wrong key": "key values mismatch",
    "server only": "fails as a client",
    "client only": "fails as a server",
    "expired": "has expired",
    "not yet valid": "not yet valid",
    "another CA": "unable to get local issuer",
    "truncated": "redis.crt",
}


def setup_with(options):
    return SETUP.replace(" setup ", f" setup {options} ")


def give(node, files):
    node.run(f"rm -rf {GIVEN} /tmp/try; mkdir {GIVEN} /tmp/try")
    for name, text in files.items():
        if text is not None:
            node.write(f"{GIVEN}/{name}", text, 0o600)


def refusal(node, options=f"--profile standard --tls {GIVEN}"):
    """Returns the only line that `setup` prints. It must not have written anything."""
    result = node.run(f"mkdir -p /tmp/try; cd /tmp/try && redis-ha setup {options}", check=False)
    assert (result.returncode, result.stdout, result.stderr.count("\n")) == (1, "", 1), result
    assert node.output("ls -A /tmp/try") == ""
    return result.stderr


def openssl(*args, text=None):
    return subprocess.run(["openssl", *args], input=text, check=True, capture_output=True, text=True, timeout=60).stdout


def wait_ok(lab):
    return lab.wait(
        lambda: (status := report(lab, "n1"))["state"] == "ok" and status["primary"], 180, "the state is OK", every=0.5
    )


def test_files_are_found_and_tested(pytestconfig, tmp_path):
    authority = Authority(tmp_path)
    ca, ca_key, (chain, key) = authority.file.read_text(), (tmp_path / "ca.key").read_text(), renewal(authority)
    good = {"ca.crt": ca, "ca.key": ca_key, "redis.crt": chain, "redis.key": key}
    other_chain, other_key = renewal(authority)
    bad = [(dict(zip(("redis.crt", "redis.key"), renewal(authority, fault))), REASONS[fault]) for fault in FAULTS] + [
        ({"ca.crt": None}, "no CA certificate"),
        ({"redis.crt": None}, "no certificate"),
        ({"redis.key": None}, "no private key"),
        ({"redis.key": chain}, "PEM"),
        ({"ca.crt": ""}, "PEM"),
        ({"redis.crt": "text"}, "PEM"),
        ({"redis.crt": chain + key}, "contains a private key"),
        ({"redis.key": openssl("pkey", "-aes256", "-passout", "pass:secret", text=key)}, "encrypted"),
        ({"redis.key": openssl("genpkey", "-algorithm", "RSA")}, "redis.key"),
        ({"redis.crt.key": other_key}, "either"),
    ]
    with new_lab(pytestconfig, "tls-files", nodes=1) as lab:
        node = lab.node("n1")
        for changes, reason in bad:
            give(node, {**good, **changes})
            assert reason in refusal(node), changes.keys()
        assert "No such file" in refusal(node, "--profile standard --tls /tmp/missing")
        give(node, good)
        node.run(
            f"cd {GIVEN} && mv redis.key /tmp/roots.key && ln -s /tmp/roots.key redis.key && chown -h nobody redis.key"
        )
        assert "Permission denied" in refusal(node)

        for files in (
            good,
            {"ca.crt": ca, "tls.crt": chain, "tls.key": key},
            {"ca.pem": ca, "ca-key.pem": ca_key, "valkey.pem": chain, "valkey-key.pem": key},
            {
                "rootCA.pem": ca,
                "server.crt": chain,
                "server.key": key,
                "client.crt": other_chain,
                "client.key": other_key,
            },
            {**good, "redis.crt.key": key, "server.crt": other_chain, "server.key": other_key},
        ):
            give(node, files)
            result = node.run(f"cd /tmp/try && redis-ha setup --profile standard --tls {GIVEN}")
            assert key.splitlines()[1] not in result.stdout + result.stderr
            assert [node.read(f"/tmp/try/files/{name}") for name in ("ca.crt", "redis.crt", "redis.crt.key")] == [
                ca,
                chain,
                key,
            ]
            assert node.output("find /tmp/try/files -perm /077") == ""

        run_setup(lab, "redis-ha setup --profile standard >redis.sh")
        node.run("rm -r /tmp/try")
        assert "does not convert" in refusal(node, f"--tls {GIVEN} --haproxy --sentinel")


@pytest.mark.parametrize("options", ["--profile standard --crmsh", ""], ids=["standard", "durable"])
def test_profile_uses_only_tls(pytestconfig, tmp_path, options):
    with new_lab(pytestconfig, "tls-setup") as lab:
        cluster = cluster_with_tls(lab, tmp_path, setup_with(options))
        for node in lab.nodes:
            assert node.output(f"stat -c '%U:%G %a' {TLS_DIR}/redis.crt.key") == "root:redis 640"
            assert node.name == "n1" or "ca.key" not in node.output(["ls", TLS_DIR])
            for port in ("6379", "26379"):
                assert (
                    lab.client.run(
                        ["timeout", "10", "redis-cli", "-h", node.address, "-p", port, "PING"], check=False
                    ).stdout
                    == ""
                )
        wait_all_probes_succeeded(cluster)
        assert [found for found in report(lab, "n1", "check")["findings"] if found["severity"] == "error"] == []
        old = cluster.promoted()
        with cluster.observer() as observer:
            observer.wait_writes_after(0, 30)
            cluster.kill_redis(old)
            new = cluster.wait_promoted_elsewhere(old)
            observer.wait_writes_after(time.monotonic(), 30)
            verdict = observer.finish()
        assert (verdict.lost_confirmed, verdict.two_at_once) == ([], [])
        cluster.wait_sentinels_report(new)
        if not options:
            assert verdict.lost_acknowledged == []
            assert_round_trip(cluster)


def test_a_stop_of_all_servers_needs_no_full_sync(pytestconfig, tmp_path):
    with new_lab(pytestconfig, "tls-stop") as lab:
        cluster = cluster_with_tls(lab, tmp_path, setup_with("--profile fast"))
        cluster.via_vip("SET", "key", "value")
        syncs = full_syncs(cluster)
        cluster.pcs("resource", "disable", "redis-clone", "--wait")
        for node in lab.nodes:  # The agent sets this anyway.
            node.run("sed -i /^tls-replication/d /etc/redis/redis.conf")
        cluster.pcs("resource", "enable", "redis-clone")
        cluster.wait_healthy()
        assert full_syncs(cluster) == syncs
        assert [cluster.redis(name, "CONFIG", "GET", "tls-replication").split()[1] for name in NODES] == ["yes"] * 3


def test_later_additions_use_tls(pytestconfig, tmp_path):
    with new_lab(pytestconfig, "tls-additions") as lab:
        cluster = cluster_with_tls(lab, tmp_path, setup_with("--profile standard --no-haproxy"))
        first, authority = lab.node("n1"), Authority(tmp_path)
        assert "nothing to add" in refusal(first, f"--tls {TLS_DIR}")
        give(first, dict(zip(("ca.crt", "redis.crt", "redis.key"), (authority.file.read_text(), *renewal(authority)))))
        assert "does not replace" in refusal(first, f"--profile standard --tls {GIVEN} --second cache:6390")

        extend_setup(lab, "redis-ha setup --haproxy >more.sh")
        cluster.wait_attributes("haproxy-status", dict.fromkeys(NODES, "up"), 90)
        assert cluster.via_vip("SET", "key", "value", port=6380) == "OK"
        extend_setup(lab, "redis-ha setup --second cache:6390 --profile standard --no-haproxy >more.sh")
        assert "tls-port 6390" in first.read("/etc/redis/cache.conf")
        lab.wait(lambda: first.run("redis-ha --resource cache"), 120, "the second Redis is OK")
