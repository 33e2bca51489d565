"""New replicas get the changes that a client of GlusterFS has sent through its previous graph."""

import re

from e2e.last_copy_test import heal
from e2e.more_copies_test import check_changes_after_heal
from e2e.own_volfile_test import make, try_mount
from lib import copies
from lib.kinds import create


def test_a_client_that_fetches_its_volfile(box):
    volume, client = create(box.node(box.ours), "replica2"), box.node(box.theirs, glusterd=False)
    mount = client.mount(volume.node, "vol")
    check_changes_after_heal(volume, client, mount)
    # The bricks blame no replica for the changes of the new graph.
    volume.set("cluster.self-heal-daemon", "off")
    (mount / "later").write_text("text")
    assert (volume.bricks[2] / "later").read_text() == "text"
    assert not [line for line in copies.blames(volume.bricks[0]) if "vol-client-2" in line]


def test_a_client_whose_volfile_has_no_generation(box):
    volume, text = make(box, "replica2")
    client = box.node(box.theirs, glusterd=False)
    mount, message = try_mount(box, client, text)
    assert mount, message
    check_changes_after_heal(volume, client, mount)

    volume.set("cluster.self-heal-daemon", "off")
    volume.stop()
    volume.start()
    grown = volume.node.file("/var/lib/glusterd/vols/vol/vol.tcp-fuse.vol").read_text()
    current, message = try_mount(box, client, re.sub(r".*ashlar\.generation.*\n", "", grown))
    assert current, message
    (current / "other").write_text("all replicas")
    assert not [line for line in copies.blames(volume.bricks[0]) if "vol-client-2" in line]
    volume.wait_for_bricks(mount, 2)
    (mount / "file").write_text("after the restart")
    volume.set("cluster.self-heal-daemon", "on")
    heal(volume)
    assert (volume.bricks[2] / "file").read_text() == "after the restart"
