"""Every quota limit that GlusterFS has stored is imported or reported (docs/internals/quota.md)."""

import os
import signal
import struct

from lib.case import quick
from lib.quota import MIB, quota, rows
from lib.shell import wait_for_daemon


@quick
def test_each_limit_is_imported_or_reported(box):
    volume, mount = box.mounted_volume()
    node, listed = volume.node, b"GlusterFS Quota conf | version: v1.2\n"
    for name in ("both", "no value"):
        (mount / name).mkdir()
    mount.unmount()
    quota(volume, "enable")
    for name, kind, xattr, hard in (("both", 1, "limit-set", 5 * MIB), ("both", 2, "limit-objects", 1000),
                                    ("no value", 1, None, 0)):
        listed += os.getxattr(volume.brick / name, "trusted.gfid") + bytes([kind])
        if xattr:
            os.setxattr(volume.brick / name, f"trusted.glusterfs.quota.{xattr}.1", struct.pack(">qq", hard, -1))
    node.kill_glusterd(signal.SIGTERM)
    (node.state / "vols/vol/quota.json").unlink()
    (node.state / "vols/vol/quota.conf").write_bytes(listed)
    node.start_glusterd()
    wait_for_daemon("the brick", volume.is_brick_up)
    found = [(row["path"], int(row["hard_limit"])) for verb in ("list", "list-objects") for row in rows(volume, verb)]
    assert found == [("/both", 5 * MIB), ("/both", 1000)], found
    report = node.gluster("doctor", check=False).stdout
    assert report.count("has lost it") == 1 and "limit-usage '/no value' SIZE" in " ".join(report.split()), report
    quota(volume, "limit-usage", "/no value", "1MB")
    quota(volume, "remove", "/both")
    assert "has lost it" not in node.gluster("doctor", check=False).stdout
