""".snaps directories with GlusterFS's client and with Samba."""

import errno

from e2e.previous_versions_test import USS, check_snaps, take, wait_for_snapshots
from lib.case import timeout
from lib.reexport import Samba

SHADOW_COPIES = """force user = root
vfs objects = shadow_copy2
shadow:snapdir = .snaps
shadow:snapprefix = .*
shadow:delimiter = _GMT
shadow:format = _GMT-%Y.%m.%d-%H.%M.%S
"""


@timeout(300)
def test_their_client_reads_snapshots(box):
    check_snaps(*box.mounted_volume("acl", USS, client=box.theirs), write_error=errno.EINVAL)


@timeout(300)
def test_samba_offers_previous_versions(box):
    volume, mount = box.mounted_volume("acl", USS)
    (mount / "letter").write_text("old")
    name = take(volume, "daily")
    (mount / "letter").write_text("new")
    wait_for_snapshots(mount.path, [name])
    server = Samba(box, mount.node, mount.path, SHADOW_COPIES)
    stamp, fetched = "@" + name.removeprefix("daily_"), box.local("fetched") / "letter"
    assert stamp in server.client("allinfo letter").stdout
    server.client(f"get {stamp}/letter {fetched}")
    server.stop()
    assert fetched.read_text() == "old"
