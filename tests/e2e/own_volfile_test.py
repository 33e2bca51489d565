"""A volfile in a file must have the same view of a managed volume as the volume's other clients."""

import os
import re

from lib.case import timeout
from lib.disks import FORMS, SHARDS
from lib.mount import Mount
from lib.shell import run, wait_for
from lib.volume import Volume

SWAPPED = ("vol-client-0 vol-client-1", "vol-client-1 vol-client-0")


def make(box, form, options=()):
    words, bricks = FORMS[form]
    volume = Volume.create(box.node(), form=words, bricks=bricks, options=options)
    text = volume.node.file("/var/lib/glusterd/vols/vol/vol.tcp-fuse.vol").read_text()
    return volume, re.sub(r".*ashlar\.generation.*\n", "", text)


def try_mount(box, node, text):
    """Returns the mount or None, and the helper's message."""
    point = box.new_mount_point()
    path = box.scratch / f"{point.name}.vol"
    path.write_text(text)
    done = node.run([node.product.program("mount.glusterfs"), path, point], check=False)
    if not os.path.ismount(point):
        return None, done.stderr
    box.mounts.append(Mount(node, point))
    return box.mounts[-1], done.stderr


def check(box, form, reason, *edits, options=()):
    volume, text = make(box, form, options)
    mount, said = try_mount(box, volume.node, text)
    assert mount, said
    (mount / "f").write_text("accepted")
    for pattern, replacement in edits:
        mount, said = try_mount(box, volume.node, re.sub(pattern, replacement, text))
        assert not mount and "does not match the volume" in said and reason in said, (pattern, said)


def test_replicas_with_other_names_or_another_order_are_refused(box):
    check(box, "arbiter", "afr-pending-xattr vol-client-0,vol-client-1,vol-client-2 and arbiter-count 1",
          ("vol-client-", "remote"), ("vol-replicate-0", "mirror"), SWAPPED, ("option arbiter-count 1", ""),
          ("option arbiter-count 1|(?<=client-1).vol-client-2", ""))


def test_another_disperse_set_is_refused(box):
    check(box, "disperse6", "with redundancy 2", SWAPPED, ("redundancy 2", "redundancy 1"),
          ("vol-client-4 vol-client-5", "vol-client-4"))


def test_another_stripe_is_refused(box):
    check(box, "striped-replica", "of cluster/stripe",
          ("vol-replicate-0 vol-replicate-1", "vol-replicate-1 vol-replicate-0"))


def test_a_missing_subvolume_or_shard_translator_is_refused(box):
    check(box, "2x3", "of 2 of cluster/distribute; below features/shard",
          ("subvolumes vol-shard", "subvolumes vol-dht"),
          ("vol-replicate-0 vol-replicate-1", "vol-replicate-0"), options=SHARDS)


@timeout(120)
def test_a_client_is_disconnected_when_its_volfile_no_longer_matches(box):
    volume, text = make(box, "replica3")
    mount, _ = try_mount(box, volume.node, text)
    managed = volume.node.mount(volume.node, "vol")
    (mount / "f").write_text("before")
    volume.set("features.shard", "on")
    wait_for("the refusal", lambda: run(["touch", mount / "f"], check=False).returncode != 0)
    assert (managed / "f").read_text() == "before"
    volume.set("features.shard", "off")
    wait_for("the return", lambda: run(["touch", mount / "f"], check=False).returncode == 0, timeout_s=60)
