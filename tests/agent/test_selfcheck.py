# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests that redis-selfcheck, which `redis-ha check` runs on every node, predicts whether Redis would start."""

import shutil

import pytest

import ocf
from certificates import Authority
from redis_kit import run_selfcheck
from valkey import named

PASSWORD = ("requirepass old-secret", "masterauth old-secret")


@pytest.fixture
def obstacle(until):
    """obstacle(REDIS) returns why the server would not start, or "". A loaded machine may need several attempts."""

    def verified_facts(one):
        facts = run_selfcheck(one)
        return None if "start-unverified" in facts else facts

    return lambda one: until(lambda: verified_facts(one), "the start has been verified")["start"]


def write_auth_file(directory, password):
    path = directory / "auth"
    path.write_text(f"password {password}\n")
    path.chmod(0o600)
    return path


def test_credentials_that_redis_conf_rejects(node, directory, obstacle):
    one = node(*PASSWORD, auth_file=write_auth_file(directory, "new-secret"))
    assert "auth_file" in obstacle(one)
    one.must("start", ocf.ERR_GENERIC)


def test_replication_password_that_redis_conf_rejects(node, obstacle):
    one = node("requirepass old-secret", "masterauth new-secret")
    assert "masterauth" in obstacle(one)


def test_planned_password_change_is_no_obstacle(node, directory, obstacle):
    """The running server has both passwords, and its files have the old one and then the new one."""
    one = node(*PASSWORD, auth_file=write_auth_file(directory, "old-secret"))
    one.must("start")
    one.call("ACL", "SETUSER", "default", ">new-secret", password="old-secret")
    one.call("CONFIG", "SET", "masterauth", "new-secret", password="old-secret")
    assert obstacle(one) == ""
    write_auth_file(directory, "new-secret")
    one.conf = ["requirepass new-secret", "masterauth new-secret"]
    one.write()
    assert obstacle(one) == ""


def test_invalid_tls_setting(node, directory, port, obstacle):
    """The paths are relative to the data directory, in which the scratch server does not run."""
    authority, number = Authority(directory), port()
    crt, key, ca = (str(path).replace(str(directory), "..") for path in (*authority.sign("server"), authority.file))
    one = node(
        "port 0",
        f"tls-port {number}",
        f"tls-cert-file {crt}",
        f"tls-key-file {key}",
        f"tls-ca-cert-file {ca}",
        at=number,
    )
    assert obstacle(one) == ""
    one.conf.append('tls-protocols "TLSv1.4"')
    one.write()
    assert "tls" in obstacle(one).lower()


def test_tls_port_for_clients_only_needs_no_ca(node, directory, port, obstacle):
    crt, key = Authority(directory).sign("server")
    one = node(f"tls-port {port()}", f"tls-cert-file {crt}", f"tls-key-file {key}", "tls-auth-clients no")
    assert obstacle(one) == ""


def test_address_that_cannot_be_resolved(node):
    one = node()
    one.write_cib(address="no..such..host")
    assert "no..such..host" in run_selfcheck(one)["start"]


def test_address_that_cannot_be_queried(node):
    one = node()
    one.remove_cib()
    facts = run_selfcheck(one)
    assert facts["start"] == "" and "cannot query" in facts["start-unverified"]


@pytest.mark.parametrize("update", ["replace", "delete", "redirect"])
def test_updated_executable_needs_a_restart(node, directory, update):
    first, second, link = (directory / version / "redis-server" for version in ("1", "2", "current"))
    for path in (first, second):
        path.parent.mkdir()
        shutil.copy(shutil.which(named("redis-server")), path)
    link.parent.symlink_to("1")
    one = node(binary=link)
    one.must("start")
    fact = f"outdated.redis.{one.agent.instance}"
    assert run_selfcheck(one)[fact] == ""
    if update == "replace":
        second.rename(first)
    elif update == "delete":
        first.unlink()
    else:
        link.parent.unlink()
        link.parent.symlink_to("2")
    assert run_selfcheck(one)[fact] == str(link if update == "redirect" else first)


@pytest.mark.parametrize(
    "rules",
    [
        pytest.param("off", marks=pytest.mark.gate),
        "off ~* &* +@all",
        "off ~other:* +@all",
        "off ~* +@all -@hash",
        "off ~* +@all -@dangerous",
    ],
)
def test_rejected_transactions_are_predicted_and_fail_a_plain_resource(node, directory, until, rules):
    """Whether the default user's permissions apply to an AOF depends on the release, so a restart is the judge."""
    auth_file = write_auth_file(directory, "secret\nusername admin")
    one = node(
        "appendonly yes",
        f"user default {rules}",
        "user admin on >secret ~* &* +@all",
        "masteruser admin",
        "masterauth secret",
        auth_file=auth_file,
        clone=False,
    )
    one.must("start")

    def call(*args):
        with one.client() as client:
            client.call("AUTH", "admin", "secret")
            return client.call(*args)

    call("EVAL", "redis.call('SET', 'string', 1) redis.call('HSET', 'hash', 'field', 1)", 0)
    predicts_loss = until(lambda: run_selfcheck(one).get("aof-replay-errors"), "the replay has been tested") != "0"
    one.must("stop")
    one.agent("start")  # This succeeds if the server is still loading.
    until(lambda: "\nloading:0" in call("INFO"), "the AOF is loaded")
    assert predicts_loss == (call("DBSIZE") < 2)
    one.monitor(ocf.ERR_GENERIC if predicts_loss else ocf.SUCCESS)
