"""The volume check finds nothing in what the previous release has stored."""

import os

from lib import rebalance, trees
from lib.case import timeout
from lib.disks import FORMS, SHARDS
from lib.rolling import healed, power_off
from lib.shell import wait_for
from lib.volume import Volume
from lib.volume_check import assert_clean, check
from upgrade.previous import previous_release

SHARD = 4 << 20


def fill(volume):
    """Returns the manifest of what it has written."""
    mount = volume.node.mount(volume.node, volume.name, "acl")
    tree = mount / "tree"
    tree.mkdir()
    trees.make_rich_tree(tree, files=30)
    for name in ("sparse", "truncated", "deleted", "replaced"):
        with open(tree / f"large-{name}", "wb") as file:
            for offset in (0, SHARD - 2, 3 * SHARD):
                os.pwrite(file.fileno(), b"data", offset)
    os.truncate(tree / "large-sparse", 20 * SHARD)
    os.truncate(tree / "large-truncated", SHARD + 1)
    (tree / "large-deleted").unlink()
    for number in range(8):
        os.link(tree / "large-sparse", tree / f"large-link{number}")
        (tree / "temporary").write_text("renamed")
        os.rename(tree / "temporary", tree / (f"renamed{number}" if number else "large-replaced"))
    manifest = trees.manifest(tree)
    mount.unmount()
    return manifest


@timeout(600)
def test_volumes_of_the_previous_release_have_no_findings(box):
    node = box.node(previous_release())
    volumes = {}
    for kind in ("distribute", "2x3", "arbiter", "2xdisperse", "stripe"):
        form, bricks = FORMS[kind]
        options = SHARDS if kind != "stripe" else ()
        volumes[kind] = Volume.create(node, f"vol-{kind}", form=form, bricks=bricks, options=options)
    expected = {kind: fill(volume) for kind, volume in volumes.items()}
    rebalance.add_brick(volumes["distribute"])
    node.gluster("volume", "rebalance", volumes["distribute"].name, "start", "force")
    rebalance.wait_until_done(volumes["distribute"], "rebalance", volumes["distribute"].name)
    for kind, volume in volumes.items():
        if kind not in ("distribute", "stripe"):
            wait_for("the end of heal", lambda volume=volume: healed(volume), poll_s=0.5)
        volume.stop()

    power_off([node])
    node.become(box.ours)
    node.start_glusterd()
    for kind, volume in volumes.items():
        volume.start()
        # A brick that has no record of a clean stop is verified by self-heal first.
        wait_for("a complete check", lambda volume=volume: check(volume)["complete"], timeout_s=90, poll_s=1)
        assert_clean(volume)
        assert check(volume, "purge", status=0)["finding"] == []
        trees.assert_same(expected[kind], trees.manifest(node.mount(node, volume.name, "acl") / "tree"))
