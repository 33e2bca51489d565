"""The xattr requests that ls -l makes for each entry. The unit tests of delegations have the exact counts."""

import errno
import os
import re
import time

from lib.case import only_ashlar
from lib.shell import run
from lib.volume import Volume


def error_of(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        return error.errno
    return 0


def test_labels_are_unsupported_and_lists_of_xattrs_come_from_the_cache(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    only_ashlar(volume, "answers ENODATA for a label, and has no delegations")
    writer = volume.node.mount(volume.node, volume.name, "selinux", name="writer")
    (writer / "d").mkdir()
    names = [f"f{number}" for number in range(20)]
    for name in [*names, "trusted"]:
        os.mknod(writer / "d" / name, 0o644)
        os.setxattr(writer / "d" / name, "user.a", b"1")
    os.setxattr(writer / "d/trusted", "trusted.b", b"2")
    assert error_of(os.getxattr, writer / "d/f0", "security.selinux") == errno.ENODATA
    time.sleep(2)  # the writer releases its locks
    reader = volume.node.mount(volume.node, volume.name, name="reader")
    assert error_of(os.getxattr, reader / "d", "security.selinux") == errno.EOPNOTSUPP
    assert error_of(os.getxattr, reader / "d", "security.capability") == errno.ENODATA

    volume.node.gluster("volume", "profile", volume.name, "start")
    assert len(run(["ls", "-l", reader / "d"]).stdout.splitlines()) == len(names) + 2
    assert all(os.listxattr(reader / "d" / name) == ["user.a"] for name in names)
    profile = volume.node.gluster("volume", "profile", volume.name, "info", "incremental").stdout
    fops = set(re.findall(r" ([A-Z]{3,})$", profile, re.M))
    assert "READDIRP" in fops and "GETXATTR" not in fops, fops

    assert sorted(os.listxattr(reader / "d/trusted")) == ["trusted.b", "user.a"]
    os.removexattr(writer / "d/f0", "user.a")
    assert os.listxattr(reader / "d/f0") == []
