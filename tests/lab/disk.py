# SPDX-License-Identifier: GPL-2.0-or-later
"""Creates the disk of a node, which consists of overlays of the host's /usr, /etc and /var.

The overlays are mounted once, in the mount namespace of the lab daemon, so a node keeps its data
across a power cycle. The host's own cluster and database files are not inherited. If the file
system of the state directory cannot be the upper layer of an overlay, a tmpfs is used.
"""

import contextlib
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from . import corosync, kernel, systemd, units

PARTS = ("usr", "etc", "var")
NOT_INHERITED = (
    "var/lib/corosync",
    "var/lib/pacemaker",
    "var/lib/pcsd",
    "var/lib/redis",
    "var/lib/valkey",
    "etc/corosync",
    "etc/pacemaker",
    "etc/systemd/system",
)
AGENT_STATE = "var/upper/lib/redis-ha"
PROGRAMS = {"fence_lab": "usr/sbin", "systemctl": "usr/bin"}
# In a lab with proxies, each node lacks the packages of the other kind of node, with their users and their files.
SERVER_PACKAGES, PROXY_PACKAGES = "(redis|valkey)-(server|sentinel|tools)", "haproxy|keepalived"
SERVER_USERS, PROXY_USERS = ("redis", "valkey"), ("haproxy",)
SERVER_FILES = tuple(
    pattern.format(name)
    for name in SERVER_USERS
    for pattern in (
        "usr/bin/{}-server",
        "usr/bin/{}-sentinel",
        "usr/bin/{}-cli",
        "usr/bin/{}-benchmark",
        "usr/bin/{}-check-*",
        "etc/{}",
        "var/lib/{}",
        "usr/lib/systemd/system/{}-se*",
        "etc/init.d/{}-se*",
    )
)
RENAMED_FILES = ("etc/redis", "var/lib/redis", "usr/lib/systemd/system/redis-se*.service")
PROXY_FILES = tuple(
    pattern.format(name)
    for name in ("haproxy", "keepalived")
    for pattern in (
        "usr/sbin/{}",
        "etc/{}",
        "var/lib/{}",
        "usr/lib/systemd/system/{}.service",
        "usr/lib/tmpfiles.d/{}.conf",
        "etc/init.d/{}",
    )
)


def create_disks_dir(state_dir):
    """Creates the directory for the disks, on a file system that can be the upper layer of an overlay."""
    disks = state_dir.path / "disks"
    disks.mkdir()
    if not _can_be_upper(disks):
        kernel.mount("tmpfs", disks, "tmpfs", 0, "mode=755")
    return disks


def _can_be_upper(disks):
    probe = Path(tempfile.mkdtemp(dir=disks))
    try:
        _overlay(probe, "/etc", probe / "merged")
        (probe / "merged" / "written").touch()
        kernel.unmount(probe / "merged")
        return True
    except OSError:
        return False
    finally:
        shutil.rmtree(probe, ignore_errors=True)


def _overlay(disks, lower, merged):
    for path in (disks / "upper", disks / "work", merged):
        path.mkdir(parents=True, exist_ok=True)
    options = f"lowerdir={lower},upperdir={disks / 'upper'},workdir={disks / 'work'}"
    kernel.mount("overlay", merged, "overlay", 0, options)


def create(disks, config, name):
    """Creates the disk of a node for its first boot. Returns the directory with its usr, etc and var."""
    root = disks / name / "root"
    _make_opaque(disks / name / AGENT_STATE)
    layers = [Path(layer).resolve(strict=True) for layer in (config["install_dir"], *config["layers"], "/") if layer]
    for part in PARTS:
        lower = [layer / part for layer in layers if (layer / part).is_dir()]
        _overlay(disks / name / part, ":".join(_escaped(p) for p in lower), root / part)
    for path in NOT_INHERITED:
        _empty(root / path)
    for program in (path for pattern in config["hidden"] for path in root.glob(pattern)):
        program.unlink()
    if config["server"] == "valkey" and not (root / "etc/valkey").exists():
        _rename_redis(root)
    if name in config["proxies"]:
        _uninstall(root, SERVER_PACKAGES, SERVER_USERS, SERVER_FILES)
    elif config["proxies"]:
        _uninstall(root, PROXY_PACKAGES, PROXY_USERS, PROXY_FILES)
    _personalise(root, config, name)
    return root


def _rename_redis(root):
    """Makes the user, directories and units of Debian's Redis packages those of Valkey's, which Debian 12 lacks."""

    def rename(path):
        target = root / str(path.relative_to(root)).replace("redis", "valkey")
        if path.is_dir():
            target.mkdir()
        else:
            target.write_text(re.sub("redis(?!-ha)", "valkey", path.read_text()))
        _same_owner(path, target)

    for top in (path for pattern in RENAMED_FILES for path in sorted(root.glob(pattern))):
        for path in (top, *sorted(top.rglob("*"))):
            rename(path)
        subprocess.run(["rm", "-r", top], check=True)
    for table in (root / "etc" / name for name in ("passwd", "shadow", "group", "gshadow")):
        table.write_text(re.sub(r"\bredis\b", "valkey", table.read_text()))


def _uninstall(root, packages, users, patterns):
    for path in [path for pattern in patterns for path in root.glob(pattern)]:
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
    for table in (root / "etc" / name for name in ("passwd", "shadow", "group", "gshadow")):
        if table.exists():
            lines = table.read_text().splitlines(keepends=True)
            table.write_text("".join(line for line in lines if line.partition(":")[0] not in users))
    _unregister(root / "var/lib/dpkg", users, packages)


def _unregister(dpkg, users, packages):
    """Tells dpkg that the packages are not installed. It would fail on the name of a missing user."""
    for name, pattern in (
        ("status", rf"^Package: ({packages})\n(.+\n)*\n"),
        ("statoverride", rf"^({'|'.join(users)}) .*\n"),
    ):
        if (dpkg / name).exists():
            (dpkg / name).write_text(re.sub(pattern, "", (dpkg / name).read_text(), flags=re.M))


def _make_opaque(upper):
    """Hides the host's copy of a directory from the node.

    Agent tests create and remove the host's copy while labs are running, and an overlay directory
    appears empty once its lower directory is gone.
    """
    upper.mkdir(parents=True)
    upper.chmod(0o711)
    os.setxattr(upper, "trusted.overlay.opaque", b"y")


def _escaped(path):
    return str(path).replace("\\", "\\\\").replace(":", "\\:").replace(",", "\\,")


def _empty(path):
    """Removes all files under a directory, but keeps the subdirectories with their owners and modes."""
    for parent, _, files in os.walk(path):
        for file in files:
            with contextlib.suppress(FileNotFoundError):  # The host may be removing it too.
                os.unlink(os.path.join(parent, file))


def _personalise(root, config, name):
    (root / "etc/hosts").write_text(corosync.hosts(config))
    (root / "etc/hostname").write_text(name + "\n")
    conf = root / "etc/corosync/corosync.conf"
    conf.parent.mkdir(exist_ok=True)
    conf.write_text(corosync.conf(config))
    conf.with_name("authkey").write_bytes(corosync.authkey(config))
    conf.with_name("authkey").chmod(0o400)
    if not config["bare"]:
        cib = root / "var/lib/pacemaker/cib/cib.xml"
        cib.write_text(corosync.first_cib())
        cib.chmod(0o600)
        shutil.chown(cib, "hacluster", "haclient")
        for name in ("corosync", "pacemaker"):
            units.enable(name, root)
    if config["systemd"]:
        systemd.prepare_disk(root)
    _add_programs(root, config)


def _add_programs(root, config):
    for name, directory in PROGRAMS.items():
        if name == "systemctl" and config["systemd"]:
            continue
        program = root / directory / name
        program.unlink(missing_ok=True)
        shutil.copyfile(Path(__file__).with_name(name), program)
        program.chmod(0o755)


def erase(disks, config, name):
    """Replaces the disk of a node with a new one. The node must be off."""
    for part in PARTS:
        kernel.unmount(disks / name / "root" / part)
    shutil.rmtree(disks / name)
    create(disks, config, name)


def upgrade(disks, config, name, systems):
    """Simulates a distribution upgrade by replacing /usr with that of `systems`, the first on top.

    /etc and /var are kept. The node must be off.
    """
    merged = disks / name / "root" / "usr"
    kernel.unmount(merged)
    shutil.rmtree(disks / name / "usr")
    _overlay(disks / name / "usr", ":".join(_escaped(Path(s, "usr")) for s in systems), merged)
    _add_programs(merged.parent, config)


def create_logs(logs, server):
    """Creates a node's /var/log with the host's directories, owners and modes, but without files."""
    logs.mkdir(parents=True)
    _same_owner("/var/log", logs)
    for parent, names, _ in os.walk("/var/log"):
        for name in names:
            source = os.path.join(parent, name)
            target = logs / os.path.relpath(source, "/var/log")
            target.mkdir()
            _same_owner(source, target)
    if (logs / "redis").exists() and not (logs / server).exists():
        (logs / "redis").rename(logs / server)


def _same_owner(source, target):
    status = os.stat(source)
    os.chown(target, status.st_uid, status.st_gid)
    os.chmod(target, status.st_mode & 0o7777)
