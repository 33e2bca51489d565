"""Dispersed volumes between the products: clients of both on one volume, and each product healing what
clients of the other one left behind."""

import os
import time

from interop import pairs
from interop.replicate_test import TIMELESS, fill, seen, work_while_a_brick_dies
from lib import fragments, trees
from lib.case import timeout

THREE = {"form": ("disperse", "3", "redundancy", "1"), "bricks": 3}
SIX = {"form": ("disperse", "6", "redundancy", "2"), "bricks": 6}
HEALED_WITHIN_S = 200


def heal(pair, form):
    """Waits until no brick's index names anything; then every brick has what it should have."""
    deadline = time.monotonic() + HEALED_WITHIN_S
    while waiting := fragments.waiting(pair.volume.bricks):
        assert time.monotonic() < deadline, f"not healed after {HEALED_WITHIN_S} s: {waiting[:10]}"
        pair.node.gluster("volume", "heal", pair.volume.name, check=False)
        time.sleep(1)
    fragments.assert_right(pair.ours.path, pair.volume.bricks, int(form["form"][3]))


def check_clients(box, server, form):
    pair = pairs.Pair(box, server, **form)
    pairs.check_trees(pair)
    pairs.check_changes(pair)
    pairs.check_xattrs_and_acls(pair)
    pairs.check_range_locks(pair)
    heal(pair, form)


@timeout(700)
def test_clients_on_our_volume(box):
    check_clients(box, box.ours, THREE)


@timeout(700)
def test_clients_on_their_volume(box):
    check_clients(box, box.theirs, THREE)


@timeout(700)
def test_clients_on_our_six_bricks(box):
    check_clients(box, box.ours, SIX)


@timeout(700)
def test_clients_on_their_six_bricks(box):
    check_clients(box, box.theirs, SIX)


def remove_half_made(brick):
    """What a brick of GlusterFS was making when it was killed has no gfid. Its daemon never heals that directory."""
    for path in brick.glob(f"{TIMELESS}*/d*/f*"):
        if "trusted.gfid" not in os.listxattr(path):
            path.unlink()


def check_deaths(box, server, client, form, indices):
    """The server's daemon heals what a client of the other product wrote while bricks were dead."""
    pair = pairs.Pair(box, server, **form)
    worker, witness = (pair.ours, pair.theirs) if client is box.ours else (pair.theirs, pair.ours)

    def compare(expected):
        # GlusterFS's clients show what heal keeps there in dispersed volumes (docs/internals/erasure-coding.md).
        expected, found = (
            {name: entry for name, entry in tree.items() if not name.startswith(".glusterfs-anonymous-inode-")}
            for tree in (expected, seen(witness))
        )
        if server is box.theirs:
            # GlusterFS's heal gives a fifo that it makes the time of the heal. Files keep theirs.
            for name in [name for name in expected.keys() & found.keys() if "fifo" in name]:
                found[name]["mtime_ns"] = expected[name]["mtime_ns"]
        trees.assert_same(expected, found)

    fill(worker)
    for index in indices:
        expected = work_while_a_brick_dies(pair.volume, worker, index, f"dead{index}")
        compare(expected)
        if server is box.theirs:
            remove_half_made(pair.volume.bricks[index])
        pair.volume.start("force")
        heal(pair, form)
        compare(expected)


@timeout(700)
def test_they_heal_what_our_client_left(box):
    check_deaths(box, box.theirs, box.ours, THREE, (0, 2))


@timeout(700)
def test_we_heal_what_their_client_left(box):
    check_deaths(box, box.ours, box.theirs, THREE, (0, 2))
