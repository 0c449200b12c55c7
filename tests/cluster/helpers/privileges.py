# SPDX-License-Identifier: GPL-2.0-or-later
"""Finds the processes that own connections, and checks their privileges."""

import re
from contextlib import contextmanager

# The payload starts at bit 256, after a TCP header with time stamps.
HOLD_RULES = """table ip hold {{
    chain exit {{ type filter hook output priority 0; ip daddr {} @th,256,{} {} drop; }}
}}
"""
ACL_LIST = b"*2\r\n$3\r\nACL\r\n"
PING = b"*1\r\n$4\r\nPING\r\n"
CLIENT_HELLO = b"\x16\x03\x01"
# For each connection with unacknowledged data, this prints the socket, and then its process if that still exists.
DESCRIBE_SENDERS = r"""ss -Htnpe state established dst {} | awk '$2 > 0' | while read -r line; do
    pid=$(echo "$line" | sed -n 's/.*pid=\([0-9]*\).*/\1/p')
    found=$(cat /proc/$pid/status /proc/$pid/limits && tr '\0' '\n' </proc/$pid/environ | sed 's/^/Variable: /' &&
            stat -c 'Memory: %U' /proc/$pid/mem && readlink /proc/$pid/fd/* | sed 's/^/File: /') &&
        printf '%s\n%s\n====\n' "$line" "$found"
done; true"""


@contextmanager
def held(node, address, payload):
    """Drops what a node sends to an address if it starts with `payload`, so that the connection stays open."""
    node.run("nft -f -", input=HOLD_RULES.format(address, 8 * len(payload), "0x" + payload.hex()))
    try:
        yield
    finally:
        node.run("nft delete table ip hold")


def senders(node, address):
    """Describes each process whose data for that address is being held. The node's Redis and HAProxy are omitted."""
    found = node.run(DESCRIBE_SENDERS.format(address)).stdout.split("====\n")[:-1]
    return [text for text in found if not re.search(r"^Name:\s+(haproxy|\w+-server|\w+-sentinel)", text, re.M)]


def assert_unprivileged(process):
    """Checks a description from senders()."""

    def values(name):
        return " ".join(re.findall(rf"^{name}:(.*)", process, re.M)).split()

    assert " uid:65534 " in process.splitlines()[0], process
    assert values("Uid") == values("Gid") == ["65534"] * 4 and values("Groups") == []
    assert [int(values(f"Cap{kind}")[0], 16) for kind in ("Inh", "Prm", "Eff", "Bnd", "Amb")] == [0] * 5
    assert values("NoNewPrivs") == ["1"] and re.search(r"^Max processes +0 +0 ", process, re.M)
    assert values("Memory") == ["root"]
    assert {variable.split("=")[0] for variable in values("Variable")} <= {"PATH", "TZ", "LANG", "LC_ALL"}
    assert [path for path in values("File") if path.startswith("/") and not re.match("/dev/null|/memfd:", path)] == []
