# SPDX-License-Identifier: GPL-2.0-or-later
"""The results of the agent tests do not depend on what is installed on the host."""

import subprocess
import sys

import pytest

import ocf

INSTALL = 'mount -t overlay -o "lowerdir=$0/usr/libexec:/usr/libexec" none /usr/libexec && exec "$@"'


@pytest.mark.gate
def test_installed_helper_daemons_take_no_part():
    """That test counts the writes of an attribute for five seconds, which is long enough for haproxy-watch to join in."""
    test = f"{ocf.TOP}/tests/agent/test_haproxy_monitor.py::test_closed_listeners"
    subprocess.run(
        [
            "unshare",
            "--mount",
            "sh",
            "-c",
            INSTALL,
            ocf.INSTALLED,
            sys.executable,
            "-m",
            "pytest",
            "-p",
            "no:cacheprovider",
            test,
        ],
        check=True,
        timeout=180,
    )
