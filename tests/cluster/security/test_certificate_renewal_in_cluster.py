# SPDX-License-Identifier: GPL-2.0-or-later
"""A faulty certificate renewal on all nodes of a TLS cluster is refused and reported.

Clients keep writing, a switchover still works, and the corrected files are loaded.
"""

import pytest

from certificates import Authority, renewal
from cluster.helpers.example import REDIS
from cluster.helpers.setup_cluster import cluster_from_setup, output_of
from cluster.helpers.tls import FILES, NODES, TLS_DIR, convert_to_tls, workers


@pytest.fixture(scope="module")
def encrypted(pytestconfig):
    """This is the cluster of `redis-ha setup --address`, converted as docs/security.md says."""
    with cluster_from_setup(pytestconfig, "renewal") as plain:
        yield convert_to_tls(plain)


@pytest.fixture
def authority(encrypted, tmp_path):
    result = Authority(tmp_path)
    for name in ("ca.crt", "ca.key"):
        (tmp_path / name).write_text(encrypted.node("n1").read(f"{TLS_DIR}/{name}"))
    return result


def install(cluster, chain, key):
    for node in cluster.lab.nodes:
        node.write(f"{TLS_DIR}/{FILES[1]}", chain)
        node.write(f"{TLS_DIR}/{FILES[2]}", key, 0o640, "root:redis")


def subjects(cluster):
    return {
        node.output(
            f"openssl s_client -connect {node.address}:{REDIS} </dev/null 2>&1" " | openssl x509 -noout -subject"
        )
        for node in cluster.lab.nodes
    }


def warnings(cluster):
    return [text for text in cluster.attributes("redis-warning").values() if text]


@pytest.mark.parametrize("fault", ["server only"])
def test_a_faulty_renewal_is_refused_and_a_corrected_one_is_loaded(encrypted, authority, fault):
    primary, before, served = encrypted.wait_healthy(), workers(encrypted), subjects(encrypted)
    install(encrypted, *renewal(authority, fault))
    encrypted.wait(
        lambda: workers(encrypted) != before
        or sum("refused for Redis and HAProxy" in text for text in warnings(encrypted)) == len(NODES),
        90,
        "every node has tested the certificate",
    )
    assert (workers(encrypted), subjects(encrypted)) == (before, served)
    assert encrypted.via_vip("SET", "written", fault) == "OK"
    rejection = f"refused for Redis and HAProxy: TLS: {TLS_DIR}/redis.crt fails as a"
    assert output_of(encrypted, "n1", "redis-ha check --all").count(rejection) == len(NODES)
    assert "Clients can write" in output_of(encrypted, "n1", "redis-ha")
    restart = encrypted.node("n1").run("redis-ha restart", check=False, timeout=120)
    assert restart.returncode != 0 and "[certificate-rejected]" in restart.stderr
    assert subjects(encrypted) == served
    encrypted.node("n1").run("redis-ha switchover", timeout=120)
    assert encrypted.wait_healthy() != primary

    install(encrypted, *renewal(authority))
    encrypted.wait(
        lambda: all(pids - before[name] for name, pids in workers(encrypted).items()), 90, "HAProxy has reloaded"
    )
    encrypted.wait(lambda: not warnings(encrypted), 60, "the warnings are gone")
    assert subjects(encrypted) == {"subject=CN = renewed"} or subjects(encrypted) == {"subject=CN=renewed"}
    assert encrypted.via_vip_retrying("GET", "written") == fault
    assert "[certificate-rejected]" not in output_of(encrypted, "n1", "redis-ha check")
    encrypted.cleanup()
