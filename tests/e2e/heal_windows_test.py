"""Self-heal with a backlog that does not fit into one window of a sweep (docs/internals/self-heal.md)."""

import os

from lib import prefill
from lib.case import only_ashlar, timeout
from lib.shell import wait_for
from lib.volume import Volume

FILES = 12_000


@timeout(900)
def test_files_at_risk_do_not_wait_for_their_window_and_all_files_are_healed(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    only_ashlar(volume, "heals in the order of the index")
    gfids = prefill.fill(volume, FILES, b"new")
    for brick in volume.bricks[:2]:
        prefill.blame_last_brick(volume, brick, gfids)
    index = volume.brick / ".glusterfs/indices/xattrop"

    def pending():
        return [name for name in os.listdir(index) if not name.startswith("xattrop-")]

    at_risk = pending()[-10:]
    for gfid in at_risk:
        os.setxattr(prefill.handle_of(volume.brick, gfid), "trusted.afr.vol-client-1", prefill.ONE_DATA_CHANGE)
        os.truncate(prefill.handle_of(volume.bricks[1], gfid), 0)
        # Only the first brick lists these files, and only at the end of its index.
        os.removexattr(prefill.handle_of(volume.bricks[1], gfid), "trusted.afr.vol-client-2")
    for gfid in gfids:
        os.truncate(prefill.handle_of(volume.bricks[2], gfid), 0)
    second_index = volume.bricks[1] / ".glusterfs/indices/xattrop"
    for name in os.listdir(second_index):
        (second_index / name).unlink()

    volume.start()
    wait_for("the files at risk", lambda: not any((index / gfid).exists() for gfid in at_risk), timeout_s=600)
    assert len(pending()) > FILES // 3, "the files at risk have waited for the first window"
    wait_for("the end of the heal", lambda: not pending(), timeout_s=600, poll_s=1)
    for brick in volume.bricks:
        assert all((brick / prefill.name_of(number)).read_bytes() == b"new" for number in range(FILES))
