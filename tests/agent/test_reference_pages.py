# SPDX-License-Identifier: GPL-2.0-or-later
"""The generated pages in docs/reference must match the tables in the code."""

import subprocess

import ocf
import pytest

REDIS_HA = ocf.INSTALLED / "usr/sbin/redis-ha"
GENERATORS = {
    "redis-agent.md": [ocf.agent_path("redis"), "markdown"],
    "sentinel-agent.md": [ocf.agent_path("sentinel"), "markdown"],
    "vrrp-agent.md": [ocf.agent_path("vrrp"), "markdown"],
    "haproxy-agent.md": [ocf.agent_path("haproxy"), "markdown"],
    "commands.md": [REDIS_HA, "help", "--markdown"],
    "findings.md": [REDIS_HA, "findings", "--markdown"],
}


@pytest.mark.gate
@pytest.mark.parametrize("page", GENERATORS)
def test_page_is_up_to_date(page):
    generated = subprocess.check_output(GENERATORS[page], text=True, timeout=60)
    committed = (ocf.TOP / "docs/reference" / page).read_text()
    assert committed == generated, "run `make update-reference`"
