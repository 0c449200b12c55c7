# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes a node resemble RHEL 10, as docs/platforms.md describes it.

RHEL's packages cannot be installed here. The package valkey is therefore built from conda-forge's programs, and the
others are empty, and stand for Debian's programs. dnf, rpm, firewalld and our own RPM are real.
"""

import re
import shutil
import subprocess
from pathlib import Path

import platforms
from documents import TOP, commands

FACTS = platforms.table()["RHEL 10"]
CONDA = TOP / "build/conda"  # `quickstart test --all platforms` fills this.
VALKEY = CONDA / "valkey-9/bin"
PROGRAMS = ("server", "sentinel", "cli", "check-rdb", "check-aof")
REPOSITORIES = "/var/repositories"
REMOVE_REDIS = (
    "rm -rf /usr/bin/redis-* /etc/redis /var/lib/redis /var/log/redis /usr/lib/systemd/system/redis-*; userdel -f redis;"
    " rm -rf /etc/haproxy/haproxy.cfg /run/haproxy /usr/lib/tmpfiles.d/haproxy.conf /var/backups"
)
REMOVE_DEBIAN = "rm -rf /usr/bin/apt* /usr/bin/dpkg* /etc/debian_version /etc/os-release"
OS_RELEASE = (
    'NAME="Rocky Linux"\nID="rocky"\nID_LIKE="rhel centos fedora"\nVERSION_ID="10.0"\nPLATFORM_ID="platform:el10"\n'
)
DEVELOPMENT = commands("docs/dev/building.md", "Dependencies", "dnf")

VALKEY_SPEC = f"""
%install
mkdir -p %buildroot/usr/bin %buildroot/usr/lib/systemd/system %buildroot/etc/valkey %buildroot/var/lib/valkey %buildroot/var/log/valkey
cp -a {" ".join(f"{VALKEY}/valkey-{name}" for name in PROGRAMS)} %buildroot/usr/bin
printf 'bind 127.0.0.1\\nunixsocket /run/valkey/valkey.sock\\n' >%buildroot/etc/valkey/valkey.conf
printf '[Service]\\nUser=valkey\\nExecStart=/usr/bin/valkey-server /etc/valkey/valkey.conf\\nRuntimeDirectory=valkey\\n' \\
    >%buildroot/usr/lib/systemd/system/valkey.service
%pre
useradd --system --user-group --home-dir /dev/null --shell /usr/sbin/nologin valkey
%files
/usr/bin/*
/usr/lib/systemd/system/*
%attr(750,valkey,root) %dir /etc/valkey
%attr(640,valkey,root) %config /etc/valkey/valkey.conf
%attr(750,valkey,valkey) /var/lib/valkey
%attr(750,valkey,valkey) /var/log/valkey
"""


def _with_file(path, source, kind=""):
    return f"%install\ninstall -D -m 644 {source} %buildroot{path}\n%files\n{kind} {path}\n"


def _build(directory, repository, name, body="%files\n", provides=()):
    spec = directory / f"{name}.spec"
    spec.write_text(
        f"Name: {name}\nVersion: 9\nRelease: 1\nSummary: -\nLicense: -\nAutoReqProv: no\n"
        + "".join(f"Provides: {each}\n" for each in provides)
        + f"%description\n-\n{body}"
    )
    macros = {
        "_topdir": directory / "work",
        "_rpmdir": directory / repository,
        "__os_install_post": "%nil",
        "_build_id_links": "none",
        "_binary_payload": "w1.gzdio",
    }
    subprocess.run(
        [
            "rpmbuild",
            "--quiet",
            "-bb",
            "--dbpath",
            directory / "work/db",
            spec,
            *(f"--define={name} {value}" for name, value in macros.items()),
        ],
        check=True,
        timeout=300,
    )


def _repository_file(name, is_enabled):
    return f"[{name}]\nname={name}\nbaseurl=file://{REPOSITORIES}/{name}\ngpgcheck=0\nenabled={is_enabled:d}\n"


def make_repositories(directory, rpm=None):
    """Creates the repositories. With our `rpm`, they also provide the libraries that it needs, hiredis only in EPEL."""
    needed = (
        subprocess.check_output(["rpm", "--query", "--requires", "--package", rpm], text=True, timeout=60).split()
        if rpm
        else []
    )
    libraries = [name for name in needed if re.match(r"/|lib.*\.so|ld-|rtld", name)]
    (directory / "epel.repo").write_text(_repository_file("epel", True))
    _build(directory, "baseos", "valkey", VALKEY_SPEC)
    _build(
        directory, "baseos", "haproxy", _with_file("/etc/haproxy/haproxy.cfg", "/etc/haproxy/haproxy.cfg", "%config")
    )
    _build(directory, "baseos", "epel-release", _with_file("/etc/yum.repos.d/epel.repo", directory / "epel.repo"))
    _build(
        directory,
        "baseos",
        "base",
        provides={
            "/bin/sh",
            "openssl-libs",
            "keepalived",
            "tar",
            *(n for n in libraries if "hiredis" not in n),
            *DEVELOPMENT[0].split()[3:],
        }
        - {"valkey", "haproxy", "pacemaker-cli", "hiredis-devel", "libcmocka-devel"},
    )
    _build(directory, "crb", "libcmocka-devel")
    _build(directory, "epel", "hiredis", provides=["hiredis-devel", *(name for name in libraries if "hiredis" in name)])
    for name in (*FACTS["Cluster stack"], *FACTS["IPaddr2"]):
        _build(directory, "highavailability", name)
    for name in ("baseos", "epel", *FACTS["Repositories"]):
        subprocess.run(["createrepo_c", "--quiet", directory / name], check=True, timeout=300)
    return directory


def become_rhel(node, repositories):
    """Leaves the node as a new installation, with neither Redis nor Valkey, and without Debian's package tools."""
    shutil.copytree(repositories, f"/proc/{node.pid}/root{REPOSITORIES}", ignore=shutil.ignore_patterns("work"))
    node.run(f"{REMOVE_REDIS}; {REMOVE_DEBIAN}; mkdir -p /var/log/cluster /etc/rpm")
    node.write("/etc/os-release", OS_RELEASE)
    node.write("/etc/redhat-release", "Rocky Linux release 10.0 (Red Quartz)\n")
    node.write("/etc/rpm/macros", "%_dbpath /var/lib/rpm\n")
    node.write("/etc/dnf/plugins/local.conf", "[main]\nenabled=0\n")  # RHEL does not install this plugin.
    node.write("/etc/dnf/vars/releasever", "10\n")
    node.write(
        "/etc/yum.repos.d/rocky.repo",
        "".join(_repository_file(name, name == "baseos") for name in ("baseos", *FACTS["Repositories"])),
    )


def enable_repositories(node):
    for command in commands("docs/tutorial.md", "1. Install the cluster stack and Redis", "dnf")[:2]:
        node.run(command, timeout=300)


def start_firewalld(node):
    """The node needs systemd. As on RHEL, its interface is in the default zone, which admits none of our ports."""
    node.wait_booted()
    node.run("systemctl enable --now firewalld && firewall-cmd --state", timeout=120)


def copy_to(node, path):
    shutil.copy(path, Path(f"/proc/{node.pid}/root/tmp"))
