"""An NFS server ignores the result of a close, so the next fsync of the file reports a failed write."""

import contextlib
import errno
import os
from pathlib import Path

from lib import gfapi
from lib.case import expect_errno
from lib.disks import LoopDisk
from lib.volume import Volume


def full_volume(box):
    """It has the empty file "file"."""
    disk = LoopDisk(box, "ext4", 64)
    volume = Volume.create(box.node(), store=disk.path, options=[("storage.reserve", "0")])
    mount = volume.node.mount(volume.node, volume.name, "nfs-export")
    (mount / "file").touch()
    with contextlib.suppress(OSError), open(disk.path / "other", "wb", buffering=0) as file:
        while file.write(bytes(4096)):
            pass
    return volume, mount


def test_a_commit_on_an_exported_mount_reports_the_write_of_a_closed_descriptor(box):
    _, mount = full_volume(box)
    writer = os.open(mount / "file", os.O_WRONLY)
    assert os.write(writer, bytes(65536)) == 65536
    expect_errno(errno.ENOSPC, os.close, writer)
    with open(mount / "file", "r+b", buffering=0) as committer:
        expect_errno(errno.ENOSPC, os.fsync, committer.fileno())
        os.fsync(committer.fileno())


def test_a_commit_through_an_object_handle_reports_the_write_of_a_closed_descriptor(box):
    volume, _ = full_volume(box)
    node = volume.node
    variables = [f"{name}={value}" for name, value in gfapi.environment(node).items()]
    program = Path(__file__).parent / "programs/gfapi_commit.py"
    printed = node.run(["env", *variables, *gfapi.PYTHON, program, node.address, volume.name, "/file"]).stdout
    assert printed.split() == ["False", "True"]
