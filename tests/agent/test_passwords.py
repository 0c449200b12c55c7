# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests the example files with passwords that contain special characters, set as the example's README describes.
tests/cluster follows the password how-to on real nodes."""

import shutil
import socket
import subprocess
from hashlib import sha256

import pytest

import documents
from observer.resp import Refused
from sentinel_kit import ping_error, send_command

EXAMPLE = documents.TOP / "crm-examples"
PASSWORDS = [
    "Ab/cd+ef==",
    "R&D $HOME ${PATH} $(id) `id`",
    'it\'s "so"',
    "back\\slash \\1 \\n \\",
    "'",
    '"',
    "# %[x] %",
    "pâté",
]


def adapt(directory, client, admin):
    """Copies the example, gives it these passwords, and runs the commands of its README."""
    shutil.copytree(EXAMPLE / "three-nodes", directory, dirs_exist_ok=True)
    for name, placeholder, password in (("auth", "change-me", client), ("admin-auth", "change-me-too", admin)):
        (directory / name).write_text((directory / name).read_text().replace(placeholder, password))
    for command in documents.commands("crm-examples/three-nodes/README.md", "Adapt the files"):
        subprocess.run(command, shell=True, cwd=directory, check=True)


@pytest.fixture(params=PASSWORDS)
def example(request, directory):
    """Returns an edited copy of the example, and the passwords of the applications and of the administrator."""
    passwords = request.param, f"admin{request.param}"
    adapt(directory, *passwords)
    return directory, *passwords


def usable(path, backend):
    """Returns the servers of that backend that are UP."""
    with socket.socket(socket.AF_UNIX) as stats:
        if stats.connect_ex(str(path)):  # The socket exists before HAProxy listens on it.
            return []
        stats.sendall(f"show servers state {backend}\n".encode())
        rows = [line.split() for line in stats.makefile().read().splitlines()[2:]]
    return [row[3] for row in rows if row and row[5] != "0"]


def test_redis_and_haproxy_accept_any_password(example, port, spawn, until):
    directory, password, admin = example
    number, stats = port(), directory / "stats"
    spawn(
        "redis-server",
        directory / "redis.conf",
        "--port",
        number,
        "--dir",
        directory,
        "--logfile",
        "",
        "--replicaof",
        "no",
        "one",
    )
    until(lambda: "NOAUTH" in ping_error(number), "Redis wants a password")
    assert send_command(number, "PING", password=password) == "PONG"
    assert send_command(number, "CONFIG", "GET", "masterauth", user="redis-ha", password=admin) == ["masterauth", admin]
    monitor = sha256(f"redis-ha-monitor {admin}".encode()).hexdigest()
    assert f"\nmonitor_password {monitor}\n" in (directory / "auth").read_text()
    assert send_command(number, "PING", user="redis-ha-monitor", password=monitor) == "PONG"
    for piece in {"change-me", password[:-1], password.split("/")[0].split()[0]} - {password, ""}:
        with pytest.raises(Refused, match="WRONGPASS"):
            send_command(number, "PING", password=piece)

    config = directory / "haproxy.cfg"
    text = config.read_text().replace("/etc/redis-ha/auth", str(directory / "auth"))
    for old, new in (
        ("/run/haproxy/admin.sock", stats),
        ("192.0.2.10:6379 transparent", f"127.0.0.1:{port()}"),
        *((f":::{number} v4v6 transparent", f"127.0.0.1:{port()}") for number in (6380, 6381, 6383)),
    ):
        assert old in text
        text = text.replace(old, str(new))
    # The agent would generate this backend.
    text += f"backend writes from writes:primary-of:redis\n    server n1 127.0.0.1:{number} check\nbackend reads\n"
    config.write_text(text)
    spawn("haproxy", "-db", "-f", config)
    until(stats.exists, "HAProxy runs")
    until(lambda: usable(stats, "writes") == ["n1"], "only that server is UP")


@pytest.mark.parametrize(
    "client, admin", [("change-me", "b"), ("a", "change-me-too"), ("", "b"), ("a", ""), ("same", "same")]
)
def test_unsafe_passwords_are_refused(directory, client, admin):
    with pytest.raises(subprocess.CalledProcessError):
        adapt(directory, client, admin)
    assert (directory / "redis.conf").read_text() == (EXAMPLE / "three-nodes/redis.conf").read_text()
