"""What a volume can do, it can do whatever its type: shards on each, and each grows and shrinks under load."""

import os
import random

from lib import trees
from lib.case import only_ashlar, quick, timeout
from lib.images import Machine
from lib.rebalance import add_brick, wait_until_done

MIB = 1 << 20
SHARDS = (("features.shard", "on"), ("features.shard-block-size", "4MB"))
ARBITER = (("replica", "3", "arbiter", "1"), 3)
DISPERSE = (("disperse", "3", "redundancy", "1"), 3)
STRIPE = (("stripe", "2"), 2)
STRIPED_COPIES = (("stripe", "2", "replica", "2"), 4)


def write_sparse(path):
    with open(path, "wb") as file:
        for at in (0, 9 * MIB + 5, 50 * MIB):
            os.pwrite(file.fileno(), random.Random(at).randbytes(200_000), at)


def move(volume, *words):
    volume.node.gluster("volume", *words, "start", *(["force"] if words[0] == "rebalance" else []))
    done = wait_until_done(volume, *words)
    assert done["statusStr"] == "completed" and done["failures"] == "0" and int(done["files"]) > 0, done


def grow_and_shrink(box, kind, options=()):
    """A second group comes and the first one leaves, so that every file moves and the new group takes the other's number."""
    form, width = kind
    volume, mount = box.mounted_volume("acl", options, form=form, bricks=width)
    only_ashlar(volume, "loses track of files that move while they are used")
    (mount / "files").mkdir()
    trees.make_tree(mount / "files", 200)
    write_sparse(mount / "files" / "sparse")
    expected = trees.manifest(mount / "files")
    mounts = [mount, volume.node.mount(volume.node, volume.name, "acl")]
    machines = [Machine(mounts[seed % 2] / f"image{seed}", 24 * MIB, seed, seed > 1) for seed in range(4)]
    add_brick(volume, width)
    move(volume, "rebalance", volume.name)
    leaving = ["remove-brick", volume.name, *map(volume.brick_name, range(width))]
    move(volume, *leaving)
    volume.node.gluster("volume", *leaving, "commit")
    for machine in machines:
        machine.finish()
    fresh = volume.node.mount(volume.node, volume.name, "acl")
    trees.assert_same(expected, trees.manifest(fresh / "files"))
    assert (fresh / "files" / "sparse").stat().st_blocks * 512 < 4 * MIB, "its holes were filled"


@quick
def test_a_dispersed_volume_takes_shards(box):
    form, width = DISPERSE
    volume, mount = box.mounted_volume("acl", SHARDS, form=form, bricks=width)
    data = random.Random(1).randbytes(9 * MIB + 123)
    (mount / "image").write_bytes(data)
    assert (volume.node.mount(volume.node, volume.name, "acl") / "image").read_bytes() == data


@timeout(400)
def test_arbiters_grow_and_shrink(box):
    grow_and_shrink(box, ARBITER)


@timeout(400)
def test_fragments_grow_and_shrink(box):
    grow_and_shrink(box, DISPERSE)


@timeout(400)
def test_stripes_grow_and_shrink(box):
    grow_and_shrink(box, STRIPE)


@timeout(400)
def test_striped_copies_grow_and_shrink(box):
    grow_and_shrink(box, STRIPED_COPIES)


@timeout(400)
def test_shards_with_arbiters_grow_and_shrink(box):
    grow_and_shrink(box, ARBITER, SHARDS)


@timeout(400)
def test_shards_in_fragments_grow_and_shrink(box):
    grow_and_shrink(box, DISPERSE, SHARDS)


@timeout(400)
def test_shards_in_stripes_grow_and_shrink(box):
    grow_and_shrink(box, STRIPE, SHARDS)
