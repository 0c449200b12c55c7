# SPDX-License-Identifier: GPL-2.0-or-later
"""Puts a node's data on file systems that lose whatever was not synced when the node loses power.

An overlay keeps the host's page cache, so it proves nothing about fsync(). These are ext4 images
on loop devices, which the kernel frees together with the mount namespace of the lab daemon.

A stallable disk has its image in another such file system. While that one is frozen, the page cache
keeps working and the device does not, as with network storage that hesitates.
"""

import fcntl
import os
import struct

from . import frost, kernel, switch

SIZE = "16G"  # The images are sparse.
COPY_TIMEOUT = 120  # Seconds, for an image that holds gigabytes
EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2


def directories(server):
    return f"var/lib/{server}", "var/lib/redis-ha"


def storage_of(root, directory):
    """Returns the directory that holds the image of a disk."""
    return root.with_name(f"{os.path.basename(directory)}.storage")


def _format(image):
    switch.call(["mkfs.ext4", "-q", "-N", "4096", "-J", "size=64", str(image), SIZE])


def _mount(image, path):
    switch.call(
        ["mount", "-o", "loop,noinit_itable", str(image), str(path)], timeout=COPY_TIMEOUT
    )  # This syncs a new copy.


class DataDisk:
    def __init__(self, root, directory, is_stallable):
        """Replaces an empty directory below a node's root, and keeps its owner and mode."""
        self.path, self.is_stallable = root / directory, is_stallable
        storage = storage_of(root, directory)
        storage.mkdir()
        if is_stallable:
            _format(storage.with_suffix(".img"))
            _mount(storage.with_suffix(".img"), storage)
        self.image = storage / "disk.img"
        before = self.path.stat()
        _format(self.image)
        _mount(self.image, self.path)
        os.chown(self.path, before.st_uid, before.st_gid)
        self.path.chmod(before.st_mode)
        (self.path / "lost+found").rmdir()
        switch.call(["sync", "--file-system", str(self.path)])

    def end_stall(self):
        """Lets the processes that wait for the disk exit."""
        if self.is_stallable:
            frost.thaw(self.image.parent)

    def _mount_again(self):
        kernel.unmount(self.path)
        # Other nodes have inherited the mount, so the old file system stays attached to its image.
        copy = self.image.with_suffix(".new")
        switch.call(["cp", "--sparse=always", str(self.image), str(copy)], timeout=COPY_TIMEOUT)
        copy.replace(self.image)
        _mount(self.image, self.path)

    def lose_power(self):
        """Discards unsynced data. No process of the node may be running."""
        descriptor = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(descriptor)
        self._mount_again()
