# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks the Ansible role."""

import os
import re
import shutil
import tempfile

import source
import tools

DIRECTORY = "crm-examples/ansible"

FORBIDDEN = {
    "a private path": r"/run/redis-ha|/var/lib/redis-ha|libexec|redis-(selfcheck|inspect)|\.sock\b",
    "a private attribute or constraint": r"-set-aside|[\w}]-restart(['\"-]|$)",
    "a Redis client": r"\\r\\n|create_connection|socket\.socket|/dev/tcp|(redis|valkey)-cli|(import|from) (redis|valkey)\b",
    "a parser for redis.conf": r"\b(sed|awk|head|cat|grep)\b.*(\$config|\.config\b|redis\.conf)|\b(open|read|Path)\(.*\bconfig\b",
}


def role_interfaces():
    """Finds the usual ways in which the role could bypass the documented commands and JSON."""
    return [
        f"{path}:{number}: {what} ({match.group()}); use a documented command of redis-ha"
        for path in source.files()
        if path.is_relative_to(DIRECTORY)
        for number, line in enumerate(source.text(path).splitlines(), 1)
        for what, pattern in FORBIDDEN.items()
        if (match := re.search(pattern, line))
    ]


def ansible_lint():
    """Runs all default rules. A warning counts as a failure."""
    tools.need("ansible-lint", "ansible-lint")
    with tempfile.TemporaryDirectory(prefix="redis-ha-check-") as home:
        # Some versions write a cache into the project, so they get a copy.
        copy = shutil.copytree(source.TOP / DIRECTORY, f"{home}/ansible")
        lines, succeeded = tools.output(
            "env",
            "-C",
            copy,
            "ansible-lint",
            "--offline",
            "--strict",
            "--nocolor",
            "-f",
            "pep8",
            env={**os.environ, "HOME": home, "LC_ALL": "C.UTF-8"},
        )
    return [] if succeeded else tools.findings(lines, succeeded)


CHECKS = {"role-interfaces": role_interfaces, "ansible-lint": ansible_lint}
