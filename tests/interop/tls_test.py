"""Clients and bricks of both products with each other over TLS."""

import os

from lib import trees
from lib.certificates import Authority
from lib.credentials import authorize
from lib.volume import Volume

ON = (("client.ssl", "on"), ("server.ssl", "on"), ("auth.ssl-allow", "node1,node2"))


def check(box, server, client, is_management_secure):
    authority = Authority(box)
    nodes = [box.node(server, glusterd=False), box.node(client, glusterd=False)]
    for node in nodes:
        authority.equip(node)
        if is_management_secure:
            (node.state / "secure-access").touch()
    nodes[0].start_glusterd()
    volume = Volume.create(nodes[0], options=ON)
    mount = nodes[1].mount(nodes[0], volume.name, "acl")
    (mount / "tree").mkdir()
    trees.make_rich_tree(mount / "tree", files=60)
    expected = trees.manifest(mount / "tree")
    mount.unmount()
    trees.assert_same(expected, trees.manifest(nodes[1].mount(nodes[0], volume.name, "acl") / "tree"))


def test_our_client_on_their_brick(box):
    check(box, box.theirs, box.ours, False)


def test_their_client_on_our_brick(box):
    check(box, box.ours, box.theirs, False)


def test_our_client_on_their_brick_and_their_glusterd(box):
    check(box, box.theirs, box.ours, True)


def test_their_client_on_our_brick_and_our_glusterd(box):
    check(box, box.ours, box.theirs, True)


def test_their_brick_stays_connected_beyond_our_limit_of_records_per_key(box):
    """A change of the key would make GlusterFS corrupt a record about once in 50 of these writes."""
    authority, server, client = Authority(box), box.node(box.theirs, glusterd=False), box.node(box.ours, glusterd=False)
    for node in (server, client):
        authority.equip(node)
    server.start_glusterd()
    volume = Volume.create(server, options=ON)
    mount = client.mount(server, volume.name, "xlator-option=*-client-*.ashlar.ssl-key-records=1")
    data = os.urandom(4 << 20)
    for _ in range(100):
        (mount / "file").write_bytes(data)
    assert (volume.brick / "file").read_bytes() == data and "disconnected" not in mount.log()


def test_their_client_uses_a_credential_as_its_three_files(box):
    volume, client = Volume.create(box.node(box.ours)), box.node(box.theirs, glusterd=False)
    volume.node.gluster("pool", "secure")
    folder = Authority(box).equip(client)
    (client.state / "secure-access").touch()
    for rights in ((), ("read-only",)):
        credential = authorize(volume, "web", *rights).read_text()
        for ending in ("pem", "key", "ca"):
            (folder / f"glusterfs.{ending}").write_text(credential)
        mount = client.mount(volume.node, volume.name)
        written = client.run(["sh", "-c", f"echo line >> {mount / 'file'}"], check=False)
        assert (written.returncode != 0) == bool(rights) and (mount / "file").read_text() == "line\n"
        mount.unmount()
