# SPDX-License-Identifier: GPL-2.0-or-later
"""An ordinary user builds both packages from the tarball, with their tests. The builds run on a node, which is thrown away."""

import re

import pytest

from cluster.helpers.labs import new_lab
from cluster.helpers.rhel import become_rhel, copy_to, enable_repositories
from documents import commands, inline_command

GUIDE = "docs/dev/building.md"


@pytest.fixture
def node(pytestconfig, release):
    with new_lab(pytestconfig, "builds", nodes=1, bare=True, install_dir=None) as lab:
        (result,), (tarball,) = lab.nodes, release.glob("*.tar.xz")
        copy_to(result, tarball)
        result.run("useradd --create-home --home-dir /var/builder builder && cp /tmp/*.tar.xz /var/builder")
        yield result


def build(node, command):
    """Runs the command as the user, and requires that it has passed the unit tests."""
    result = node.run(["runuser", "--login", "builder", "--command", f"{command} 2>&1"], check=False, timeout=3600)
    failures = re.findall(r"^(?:not ok(?!.* # )|ERROR:).*\n(?:.*\n){0,4}", result.stdout, re.M)
    assert result.returncode == 0, "".join(failures) or result.stdout[-6000:]
    totals = {name: int(count) for name, count in re.findall(r"^# (PASS|SKIP|FAIL): +(\d+)$", result.stdout, re.M)}
    assert totals["FAIL"] == 0 and totals["PASS"] > 10 * totals["SKIP"]
    return totals


def test_rpm_with_only_valkey(node, repositories, report_figure):
    become_rhel(node, repositories)
    enable_repositories(node)
    node.run(*commands(GUIDE, "Dependencies", "dnf"), timeout=300)
    report_figure(str(build(node, inline_command(GUIDE, "rpmbuild -tb redis-ha-agents-*.tar.xz"))))
    files = node.output("rpm --query --list --package /var/builder/rpmbuild/RPMS/*/redis-ha-agents-[0-9]*.rpm").split()
    assert {"/usr/lib/firewalld/services/redis-ha.xml", "/usr/share/selinux/packages/targeted/redis_ha.cil"} <= set(
        files
    )


def test_debian_package(node, report_figure):
    report_figure(
        str(
            build(
                node, f"tar -xf *.tar.xz && cd redis-ha-agents-*/ && ./configure && {inline_command(GUIDE, 'make deb')}"
            )
        )
    )
    assert "/firewalld/services/redis-ha.xml" in node.output("dpkg-deb --contents /var/builder/*/redis-ha-agents_*.deb")


def test_configure_refuses_corosync_2(node):
    """Corosync 2 cannot be installed here, so only the version in its description for pkg-config is changed."""
    node.run("sed -i 's/^Version:.*/Version: 2.4.5/' /usr/lib/*/pkgconfig/libcpg.pc")
    result = node.run("cd /tmp && tar -xf *.tar.xz && cd redis-ha-agents-*/ && ./configure", check=False, timeout=300)
    assert (result.returncode, result.stderr) == (
        1,
        "configure: error: Corosync 2.4.5 is too old; expected 3.1 or later\n",
    )
