"""The recycle bin with Samba and with GlusterFS's clients."""

import errno

from interop.pairs import MOUNT_OPTIONS
from lib.case import expect_errno, timeout
from lib.recycle import BIN, ON, listed, recycle
from lib.reexport import Samba
from lib.users import User


@timeout(180)
def test_what_samba_deletes_is_kept(box):
    _, mount = box.mounted_volume("acl", ON)
    (mount / "docs").mkdir()
    (mount / "docs/letter").write_text("dear")
    server = Samba(box, mount.node, mount.path)
    server.client("del docs/letter", "rmdir docs")
    server.stop()
    recycle(mount, "restore", mount / "docs")
    assert (mount / "docs/letter").read_text() == "dear"


def test_their_client_mounts_and_cannot_add_to_the_bin(box):
    volume, ours = box.mounted_volume("acl", ON)
    ours.path.chmod(0o777)  # before their client can cache the old mode
    theirs = box.node(box.theirs, glusterd=False).mount(volume.node, volume.name, MOUNT_OPTIONS)
    with User(1000).acting():
        for mount, name in ((ours, "kept"), (theirs, "lost")):
            (mount / name).write_text(name)
            (mount / name).unlink()
        expect_errno(errno.EPERM, (theirs / BIN / "1000/forged").mkdir)
    assert listed(ours, uid=1000) == ["/kept"]
