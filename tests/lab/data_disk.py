# SPDX-License-Identifier: GPL-2.0-or-later
"""Puts a node's data on file systems that lose whatever was not synced when the node loses power.

An overlay keeps the host's page cache, so it proves nothing about fsync(). These are ext4 images
on loop devices, which the kernel frees together with the mount namespace of the lab daemon.
"""

import fcntl
import os
import struct

from . import kernel, switch

DIRECTORIES = ("var/lib/redis", "var/lib/redis-ha")
SIZE = "2G"  # The images are sparse.
EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2


class DataDisk:
    def __init__(self, root, directory):
        """Replaces an empty directory below a node's root, and keeps its owner and mode."""
        self.path = root / directory
        self.image = root.with_name(f"{self.path.name}.img")
        before = self.path.stat()
        switch.call(["mkfs.ext4", "-q", str(self.image), SIZE])
        self._mount()
        os.chown(self.path, before.st_uid, before.st_gid)
        self.path.chmod(before.st_mode)
        (self.path / "lost+found").rmdir()
        switch.call(["sync", "--file-system", str(self.path)])

    def _mount(self):
        switch.call(["mount", "-o", "loop,noinit_itable", str(self.image), str(self.path)])

    def _mount_again(self):
        kernel.unmount(self.path)
        # Other nodes have inherited the mount, so the old file system stays attached to its image.
        copy = self.image.with_suffix(".new")
        switch.call(["cp", "--sparse=always", str(self.image), str(copy)])
        copy.replace(self.image)
        self._mount()

    def lose_power(self):
        """Discards unsynced data. No process of the node may be running."""
        descriptor = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(descriptor)
        self._mount_again()
