"""Geo-replication makes the sites equal although one replica differs, or a change has no record."""

import os
import re
import uuid
from subprocess import PIPE

from lib import network
from lib.georep import Session

OPTIONS = (("cluster.self-heal-daemon", "off"), ("cluster.read-subvolume-index", "0"),
           ("cluster.post-op-delay-secs", "10"))
READ_FROM_FIRST = {"form": ("replica", "3"), "bricks": 3, "options": OPTIONS}


def test_a_write_misses_the_replica_that_the_worker_reads(box):
    session = Session.between_new_sites(box, READ_FROM_FIRST)
    volume, client = session.primary, network.remote_node(box, 0)
    mount = client.mount(volume.node, volume.name)
    names = [f"file{number}" for number in range(20)]  # the worker chooses a replica for each file
    for name in names:
        (mount / name).write_text("old")
    session.wait_until_synced()
    status = volume.node.gluster("volume", "status", volume.name, volume.brick_name(0), "--xml").stdout
    port = re.search(r"<port>(\d+)", status)[1]
    # A process that starts later would close the files, and so release their locks.
    cutter = client.start(["sh", "-c", f"read go; iptables-legacy -A OUTPUT -p tcp --dport {port} -j DROP"], stdin=PIPE)
    files = [os.open(mount / name, os.O_RDWR) for name in names]
    for file in files:
        os.pwrite(file, b"old", 0)
        os.fstat(file)  # the client now has the data lock
    cutter.communicate(b"go\n")
    assert cutter.returncode == 0
    for file in files:
        os.pwrite(file, b"new", 0)
    for file in files:
        os.close(file)
    session.wait_until_synced()
    assert {(session.target / name).read_text() for name in names} == {"new"}


def test_an_interrupted_write_has_reached_one_replica_of_the_secondary(box):
    session = Session.between_new_sites(box, None, READ_FROM_FIRST)
    (session.source / "file").write_text("old")
    session.wait_until_synced()
    session.command("stop")
    (session.source / "file").write_text("new")
    copies = [brick / "file" for brick in session.secondary.bricks]
    copies[0].write_text("new")
    gfid, flag_gfid = uuid.UUID(bytes=os.getxattr(copies[0], "trusted.gfid")), uuid.uuid4()
    for copy in copies:
        os.setxattr(copy, "trusted.afr.dirty", b"\0\0\0\1" + bytes(8))
        flag = copy.parent / f".georep/flags/{gfid}.changing"
        flag.touch()
        os.setxattr(flag, "trusted.gfid", flag_gfid.bytes)
    session.command("start")
    session.wait_until_synced()
    assert [copy.read_text() for copy in copies] == ["new"] * 3


def test_a_directory_is_restored_from_the_trash(box):
    session = Session.between_new_sites(box, {"options": (("features.trash", "on"),)})
    (session.source / "top/sub").mkdir(parents=True)
    (session.source / "top/sub/file").write_text("data")
    session.wait_until_synced()
    (session.source / "top/sub/file").unlink()
    session.wait_until_synced()
    (session.source / ".trashcan/top").rename(session.source / "restored")
    session.wait_until_synced()
    assert [file.read_text() for file in (session.target / "restored/sub").iterdir()] == ["data"]
