# SPDX-License-Identifier: GPL-2.0-or-later
"""Clusters with TLS, set up or converted as docs/security.md describes."""

from cluster.helpers.example import REDIS, SENTINEL, ConfigFiles, login_checks_config
from cluster.helpers.harness import CLONES, HAPROXY_CFG, Cluster
from cluster.helpers.partial_faults import wait_ok
from cluster.helpers.setup_steps import run_setup, run_with_fake_ssh
from documents import commands

GUIDE = "docs/security.md"
TLS_DIR = "/etc/redis-tls"
FILES = ("ca.crt", "redis.crt", "redis.crt.key")
CREATE, CONVERT = "Create the certificates", "Convert a running cluster"
RENEW = slice(3, None)  # These commands of CREATE renew the server's certificate.
COPY, STOP, EDIT, START = slice(1), slice(1, 2), slice(2, 4), slice(4, None)  # The steps of CONVERT
(SETUP,) = commands(GUIDE, "Set up a new cluster")
NODES = ("n1", "n2", "n3")


def cli_options(directory):
    """Returns the options with which redis-cli uses the FILES in a directory."""
    authority, certificate, key = (f"{directory}/{name}" for name in FILES)
    return ["--tls", "--cacert", authority, "--cert", certificate, "--key", key]


class TlsCluster(Cluster):
    """The example cluster, with TLS for all connections of the tests."""

    def __init__(self, lab, example):
        super().__init__(lab, example)
        self.certificates = example.directory / "tls"
        self.certificates.mkdir()

    def run_section(self, names, title, which=slice(None)):
        """Runs the commands under a heading of the guide on each of the nodes."""
        lines = "\n".join(["set -eu", *commands(GUIDE, title)[which]]).replace("192.0.2.10", self.example.vip)
        lines = lines.replace("tls-port 16379", f"tls-port {self.redis_port}")
        for name in names:
            self.node(name).run(lines, timeout=300, env={"REDISCLI_AUTH": self.example.password})

    def share_certificates(self):
        """Copies the certificates from n1 to the other nodes and to the client."""
        run_with_fake_ssh(self.lab, "n1", *commands(GUIDE, CONVERT)[COPY])
        self.fetch_certificates()

    def fetch_certificates(self):
        """Copies the certificates from n1 to the client."""
        for name in FILES:
            (self.certificates / name).write_text(self.node("n1").read(f"{TLS_DIR}/{name}"))

    def served_serials(self, name):
        """Returns the serial numbers of the certificates that Redis and Sentinel on a node present."""
        node = self.node(name)
        return [
            node.run(
                f"openssl s_client -connect {node.address}:{port} </dev/null 2>&1" " | openssl x509 -noout -serial",
                check=False,
            ).stdout
            for port in (REDIS, SENTINEL)
        ]

    def all_serve_serial(self, serial):
        """Returns whether every Redis and every Sentinel presents that certificate."""
        return all(self.served_serials(name) == [serial] * 2 for name in NODES)

    def _cli(self, host, port, args, password=True):
        return super()._cli(host, port, (*cli_options(self.certificates), *args), password)

    def observer(self, write_to=None, **options):
        observer = super().observer(write_to, **options)
        observer.argv += ["--tls", str(self.certificates)]
        return observer


def install_login_checks(cluster):
    """Writes an haproxy.cfg with the same ports, whose checks log in. It takes effect at the next reload."""
    text = login_checks_config(cluster.example.vip if cluster.writes_port == REDIS else None)
    for node in cluster.lab.nodes:
        node.write(HAPROXY_CFG, text, 0o644)


def cluster_with_tls(lab, directory, command):
    """Creates the certificates, runs a `setup` command, and returns the cluster once its status is OK."""
    lab.node("n1").run("\n".join(["set -e", *commands(GUIDE, CREATE)]))
    created = run_setup(lab, command)
    cluster = TlsCluster(lab, ConfigFiles(directory, created.address, created.password))
    cluster.writes_port = REDIS
    cluster.clones = tuple(clone.get("id") for clone in cluster.crm_mon().iter("clone") if clone.get("id") in CLONES)
    cluster.fetch_certificates()
    cluster.wait_healthy()
    wait_ok(cluster)
    return cluster


def convert_to_tls(plain):
    """Returns the converted cluster. Its health checks log in, so HAProxy loads certificates too."""
    install_login_checks(plain)
    cluster = TlsCluster(plain.lab, plain.example)
    cluster.writes_port, cluster.clones = plain.writes_port, plain.clones
    cluster.run_section(["n1"], CREATE)
    cluster.share_certificates()
    cluster.pcs("resource", "disable", "redis-clone", "--wait")
    cluster.run_section(NODES, CONVERT, which=EDIT)
    cluster.pcs("resource", "enable", "redis-clone")
    cluster.reload_haproxy("tls")
    cluster.wait_healthy()
    cluster.cleanup()
    return cluster


def workers(cluster):
    return {name: set(cluster.processes(name, "haproxy")) for name in NODES}
