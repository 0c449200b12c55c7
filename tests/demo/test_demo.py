# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the demo as `quickstart demo` does."""

import os
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent


def test_demo_passes_and_prints_its_verdict():
    installed = os.environ.get("RHA_INSTALL_DIR", HERE.parents[1] / "build/root")
    result = subprocess.run(
        [sys.executable, HERE, "--install-dir", installed], capture_output=True, text=True, timeout=300
    )
    assert result.returncode == 0, result.stdout + result.stderr
    assert "no split-brain" in result.stdout
