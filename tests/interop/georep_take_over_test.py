"""Geo-replication continues after GlusterFS has served the primary, and takes over GlusterFS's sessions."""

import os
import shutil
import struct
import time

from lib import trees
from lib.case import timeout
from lib.georep import Session, gluster
from lib.rolling import power_off


def switch(node, product):
    power_off([node])
    node.become(product)
    node.start_glusterd()


@timeout(300)
def test_changes_under_glusterfs_are_replicated_afterwards(box):
    session = Session.between_new_sites(box)
    volume, node = session.primary, session.primary.node
    trees.make_tree(session.source.path, 50)
    session.assert_equal()
    session.unmount()
    switch(node, box.theirs)
    volume.start("force")
    shutil.rmtree(session.source / "d0/e1")
    (session.source / "d0/e0/file-1.dat").write_text("changed")
    session.unmount()
    switch(node, box.ours)
    volume.start("force")
    session.assert_equal()


@timeout(300)
def test_a_session_of_glusterfs_is_taken_over_without_sending_data(box):
    """The test writes the record and the stime of the session itself, because GlusterFS's worker needs ssh."""
    session = Session.between_new_sites(box)
    primary, secondary = session.primary, session.secondary
    (session.source / "large").write_bytes(os.urandom(8 << 20))
    session.assert_equal()
    session.command("stop")
    session.command("delete")
    gluster(secondary, "promote")
    shutil.rmtree(session.target / ".georep")
    ids = [volume.info()["Volume ID"] for volume in (primary, secondary)]
    primary.node.kill_glusterd()
    with open(primary.node.state / "vols/data/info", "a") as info:
        info.write(f"secondary1={ids[0]}:ssh://{session.url}:{ids[1]}\ngeo-replication.indexing=on\n")
    os.setxattr(primary.brick, f"trusted.glusterfs.{ids[0]}.{ids[1]}.stime", struct.pack(">II", int(time.time()), 0))
    primary.node.start_glusterd()
    primary.stop()
    primary.start()
    assert session.status()["status"] == "Stopped"
    assert "create force" in session.command("start", check=False).stderr
    before = session.bytes_on_link()
    session.set_up("force")
    session.assert_equal()
    assert session.bytes_on_link() - before < 1 << 20
    assert "secondary1" not in primary.info()
