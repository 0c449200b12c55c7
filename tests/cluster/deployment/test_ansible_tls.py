# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the example playbook with redis_ha_tls_dir, whose key Ansible Vault has encrypted."""

import base64
import subprocess

from certificates import Authority, renewal
from cluster.helpers.example import ConfigFiles
from cluster.helpers.labs import server_pids, undeployed_cluster
from cluster.helpers.playbook import PASSWORD, Playbook
from cluster.helpers.tls import TLS_DIR, TlsCluster


class Certificates:
    """The directory on the control node. It also contains the key of the CA."""

    def __init__(self, playbook):
        self.playbook, self.directory = playbook, playbook.directory / "tls"
        self.directory.mkdir()
        self.authority = Authority(self.directory)
        (playbook.directory / "vault").write_text("vault password")
        playbook.env["ANSIBLE_VAULT_PASSWORD_FILE"] = str(playbook.directory / "vault")
        playbook.variables["redis_ha_tls_dir"] = "tls"

    def run(self, fault=None, failure=None):
        """Issues a certificate and runs the playbook, which must not show the key."""
        chain, key = renewal(self.authority, fault)
        (self.directory / "redis.crt").write_text(chain)
        (self.directory / "redis.key").write_text(key)
        subprocess.run(
            ["ansible-vault", "encrypt", self.directory / "redis.key"],
            env=self.playbook.env,
            check=True,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=60,
        )
        changes = self.playbook.run(failure=failure)
        assert key.splitlines()[1] not in self.playbook.output
        assert base64.b64encode(key.encode()).decode()[60:120] not in self.playbook.output
        return changes


def test_cluster_is_created_with_tls_and_renewed(pytestconfig, package, tmp_path):
    with undeployed_cluster(pytestconfig, "ansible-tls", bare=True, install_dir=None) as machines:
        playbook = Playbook(machines.lab, tmp_path, package)
        playbook.use_debian_defaults()
        certificates = Certificates(playbook)
        assert playbook.run(failure="has none of redis.crt") == 0
        assert certificates.run("server only", "fails as a client certificate") == 0
        assert playbook.on_all(f"ls -d {TLS_DIR} /usr/sbin/redis-ha") == [""] * 3

        assert certificates.run() > 0
        assert (
            playbook.on_all(f"cd {TLS_DIR} && stat -c '%n %U:%G %a' *")
            == ["ca.crt root:root 644\nredis.crt root:root 644\nredis.crt.key root:redis 640\n"] * 3
        )
        cluster = TlsCluster(machines.lab, ConfigFiles(tmp_path, playbook.vip, PASSWORD))
        cluster.fetch_certificates()
        assert cluster.via_vip("SET", "greeting", "hello") == "OK"
        assert playbook.run() == 0

        servers = server_pids(machines.lab)
        assert certificates.run() == 3
        assert cluster.all_serve_serial(
            playbook.first.run(f"openssl x509 -noout -serial -in {TLS_DIR}/redis.crt").stdout
        )
        assert server_pids(machines.lab) == servers

        certificates.authority = Authority(certificates.directory)
        assert certificates.run(failure="cannot change in one run") == 0
