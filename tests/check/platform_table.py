# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks that quickstart, the packages, the role, the tutorial and the agents agree with the table of platforms."""

import re
import subprocess
import tempfile

import yaml

import documents
import platforms
import source

ROLE = source.TOP / "crm-examples/ansible/roles/redis_ha"
TUTORIAL, INSTALL = "docs/tutorial.md", "1. Install the cluster stack and Redis"
NODES = "docs/runbooks/operations.md"


def text(path):
    return source.text(source.TOP / path)


def names(facts, *rows):
    return {name for row in rows for name in facts[row]}


def arguments(document, heading, tab, program):
    """Returns the arguments of the documented commands that begin with `program`, without their options."""
    return {
        argument
        for command in documents.commands(document, heading, tab)
        if command.startswith(f"{program} ")
        for argument in command.removeprefix(program).split()
        if not argument.startswith("-")
    }


def differences(what, actual, expected):
    if actual != expected:
        yield f"{what}: {sorted(actual - expected)} is unexpected, and {sorted(expected - actual)} is missing"


def quickstart_packages(platform, *variables):
    """Evaluates the package lists at the top of quickstart as that system would."""
    distribution, version = platform.split()
    with tempfile.NamedTemporaryFile("w") as os_release:
        print(f'ID={distribution.lower()}\nVERSION_ID="{version}"', file=os_release, flush=True)
        script = text("quickstart").partition("\nusage()")[0].replace("/etc/os-release", os_release.name)
        script += "\necho " + " ".join(f"${{{name}[@]}}" for name in variables)
        return set(
            subprocess.check_output(["env", "-u", "RHA_SERVER", "bash", "-c", script], text=True, timeout=60).split()
        )


def quickstart(platform, facts):
    yield from differences(
        "quickstart",
        quickstart_packages(platform, "cluster_packages", "fence_package"),
        names(facts, "Cluster stack", "IPaddr2", "IPMI fence agent", "Proxy", "Server", "Sentinel"),
    )
    yield from differences(
        "docs/dev/building.md",
        arguments("docs/dev/building.md", "Dependencies", "apt", "apt-get install"),
        quickstart_packages(platform, "build_packages", "unit_packages"),
    )


def debian_package(facts):
    """Each dependency must have an alternative that the platform has."""
    control, known = text("debian/control"), names(facts, "Cluster stack", "IPaddr2", "Proxy", "Server", "Sentinel")
    for field in re.findall(r"^(?:Depends|Recommends|Suggests):(.*(?:\n .*)*)", control, re.M):
        for dependency in filter(None, map(str.strip, field.split(","))):
            if not dependency.startswith(("$", "lib")) and not known & set(dependency.split()):
                yield f"debian/control: {dependency} is not in the table"


def rpm_package(facts):
    spec = text("rpm/redis-ha-agents.spec.in")
    needed = set(re.findall(r"^(?:Requires|Recommends|Suggests): +(\S+)", spec, re.M)) - {"openssl-libs"}
    yield from differences(
        "rpm/redis-ha-agents.spec.in", needed, names(facts, "Cluster stack", "IPaddr2", "Proxy", "Server")
    )
    yield from differences(
        "docs/dev/building.md",
        arguments("docs/dev/building.md", "Dependencies", "dnf", "dnf install"),
        {*re.findall(r"^BuildRequires: +(\S+)", spec, re.M), "autoconf", "automake", "rpm-build", "xz"},
    )


def role(facts):
    """Our package brings IPaddr2 along, so neither the role nor the tutorial names its package."""
    is_rhel = facts["Package manager"] == ["dnf"]
    entry = yaml.safe_load((ROLE / "vars/main.yml").read_text())["redis_ha_platforms"][
        "RedHat" if is_rhel else "Debian"
    ]
    (product,) = facts["User"]
    actual = {
        *entry["packages"],
        entry["corosync_log"],
        *(entry[key].replace("NAME", product) for key in ("server_package", "sentinel_package")),
    }
    yield from differences(
        "the role", actual - {"tar"}, names(facts, "Cluster stack", "Server", "Sentinel", "Corosync's log")
    )


def tutorial(facts):
    (tab,) = facts["Package manager"]
    installed = arguments(TUTORIAL, INSTALL, tab, "apt-get install" if tab == "apt" else "dnf install")
    yield from differences(
        TUTORIAL, installed - {"epel-release"}, names(facts, "Cluster stack", "Proxy", "Server", "Sentinel")
    )
    yield from differences(
        TUTORIAL, arguments(TUTORIAL, INSTALL, tab, "dnf config-manager"), names(facts, "Repositories")
    )
    if tab == "apt":
        (command,) = (each for each in documents.inline(NODES) if each.startswith("systemctl disable --now "))
        yield from differences(NODES, set(command.split()[3:]), {*facts["Units of the server"], "haproxy"})
    for heading in ("5. Write a key", "8. Verify the result"):
        yield from differences(
            TUTORIAL,
            set(re.findall(r"\w+-cli", str(documents.commands(TUTORIAL, heading, tab)))),
            names(facts, "Client"),
        )


def agents(facts):
    known = set(re.findall(r'"([^"]+)"', text("lib/ha/resource/product.c")))
    known |= {f"/var/{parent}/{name}" for parent in ("lib", "log") for name in known}
    expected = names(facts, "Units of the server", "Client", "User", "Configuration", "Data, logs and sockets")
    yield from differences("lib/ha/resource/product.c", known & expected, expected)


def disagreements():
    for platform, facts in platforms.table().items():
        packaging = (
            rpm_package(facts)
            if facts["Package manager"] == ["dnf"]
            else [*quickstart(platform, facts), *debian_package(facts)]
        )
        for finding in (*packaging, *role(facts), *tutorial(facts), *agents(facts)):
            yield f"{platform}: {finding}; see {platforms.DOCUMENT}"


CHECKS = {"platforms": lambda: list(disagreements())}
