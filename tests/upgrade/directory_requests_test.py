"""Listings, mkdir and rmdir between a current client or brick and one of the previous release."""

import os

from lib.case import timeout
from lib.shell import run
from lib.volume import Volume
from upgrade.previous import previous_release

UNCACHED = "attribute-timeout=0,entry-timeout=0"


def check_a_tree(box, server, client):
    volume = Volume.create(box.node(server), form=("replica", "3"), bricks=6)
    mount = box.node(client, glusterd=False).mount(volume.node, volume.name, UNCACHED)
    other = volume.node.mount(volume.node, volume.name, UNCACHED)
    directories = [f"d{number}" for number in range(6)]
    (mount / "tree").mkdir()
    for name in directories:
        (mount / "tree" / name).mkdir()
        (other / "tree" / name / "file").write_text(name)
    os.setxattr(other / "tree/d0/file", "user.a", b"1")
    os.setxattr(other / "tree/d0/file", "trusted.b", b"2")
    assert sorted(os.listdir(mount / "tree")) == directories
    assert all(os.listdir(mount / "tree" / name) == ["file"] for name in directories)
    assert sorted(os.listxattr(mount / "tree/d0/file")) == ["trusted.b", "user.a"]
    assert os.listxattr(mount / "tree/d1/file") == []
    run(["chmod", "-R", "go-r", mount / "tree"])
    assert (other / "tree/d5/file").stat().st_mode & 0o44 == 0
    run(["rm", "-r", mount / "tree"])
    assert not any((brick / "tree").exists() for brick in volume.bricks)


@timeout(180)
def test_a_current_client_on_previous_bricks(box):
    check_a_tree(box, previous_release(), box.ours)


@timeout(180)
def test_a_previous_client_on_current_bricks(box):
    check_a_tree(box, box.ours, previous_release())
