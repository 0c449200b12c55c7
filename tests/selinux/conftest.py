# SPDX-License-Identifier: GPL-2.0-or-later
"""Options of the SELinux tests."""

import os
import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS))


def pytest_addoption(parser):
    parser.addoption(
        "--policy", type=Path, help="compiled policy: a copy of /etc/selinux/targeted from RHEL or a rebuild"
    )
    parser.addoption(
        "--kernel",
        type=Path,
        default=TESTS.parent / "build/kernel",
        help="unpacked kernel package (default: build/kernel, from `tests/prepare kernel`)",
    )
    parser.addoption(
        "--install-dir",
        type=Path,
        default=os.environ.get("RHA_INSTALL_DIR", TESTS.parent / "build/root"),
        help="DESTDIR of `make install` (default: $RHA_INSTALL_DIR, or build/root)",
    )
