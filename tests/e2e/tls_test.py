"""Volumes with client.ssl and server.ssl: what goes over the wire, who is let in, what operators are told."""

import re
import signal
import socket
import threading
from contextlib import contextmanager

from lib.case import only_ashlar, quick
from lib.certificates import REVOKED, Authority
from lib.shell import CommandFailed, wait_for
from lib.volume import Volume

ON = (("client.ssl", "on"), ("server.ssl", "on"))
SECRET = b"what nobody else may read "


def secure_volume(box, options=ON, **form):
    """(authority, volume, a node for clients); both nodes have certificates of their names."""
    authority, server, client = Authority(box), box.node(), box.node(glusterd=False)
    for node in (server, client):
        authority.equip(node)
    return authority, Volume.create(server, options=options, **form), client


@contextmanager
def overheard(box):
    """Gives a list that holds, at the end, all bytes that passed the first node's cable."""
    heard = []
    wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
    wire.bind(("veth1", 0))
    wire.settimeout(0.02)  # less than the pauses between the heartbeats of a pool

    def listen():
        while True:
            try:
                heard.append(wire.recv(1 << 16))
            except TimeoutError:
                if is_over.is_set():
                    return

    is_over = threading.Event()
    listener = threading.Thread(target=listen)
    listener.start()
    try:
        yield heard
    finally:
        is_over.set()
        listener.join()
        wire.close()


def write_secret(mount, name):
    (mount / name).write_bytes(SECRET * 1000)
    assert (mount / name).read_bytes() == SECRET * 1000


def refusal(call):
    """What a failing mount says."""
    try:
        call()
    except CommandFailed as failure:
        return failure.result.stderr
    raise AssertionError("it was mounted")


@quick
def test_nobody_on_the_wire_reads_along(box):
    """TLS is switched on under a mount in use, which goes on with it."""
    _, volume, client = secure_volume(box, options=())
    mount = client.mount(volume.node, volume.name)
    keeper = open(mount / "open-across", "wb")
    keeper.write(b"before")
    keeper.flush()
    with overheard(box) as heard:
        write_secret(mount, "plain")
    assert SECRET in b"".join(heard)
    volume.node.gluster("volume", "set", volume.name, *(word for pair in ON for word in pair))
    wait_for("the new options", lambda: "options are in force" in mount.log())
    with overheard(box) as heard:
        write_secret(mount, "secret")
    assert len(b"".join(heard)) > len(SECRET) * 1000 and SECRET not in b"".join(heard)
    keeper.write(b" after")
    keeper.close()
    # The close is answered before the last write has reached the brick.
    wait_for("all of the file", lambda: (volume.brick / "open-across").read_bytes() == b"before after")


def test_only_allowed_names_come_in(box):
    authority, volume, client = secure_volume(box, (*ON, ("auth.ssl-allow", "node1,friend*")))
    said = refusal(lambda: client.mount(volume.node, volume.name))
    only_ashlar(volume, "says it in the log")
    assert "Authentication failed" in said, said
    authority.equip(client, "friend7")
    write_secret(client.mount(volume.node, volume.name), "file")


def test_what_is_wrong_with_a_certificate_is_said(box):
    authority, volume, client = secure_volume(box)
    only_ashlar(volume, "says it in the log, without the remedy")
    folder = authority.equip(client)

    def said():
        return refusal(lambda: client.mount(volume.node, volume.name))

    authority.equip(client, begins_s=-7200, ends_s=-3600)
    assert "/usr/lib/ssl/glusterfs.pem has expired: renew it" in said()
    (folder / "glusterfs.pem").unlink()
    assert "cannot read /etc/ssl/glusterfs.pem" in said()
    Authority(box, "stranger").equip(client)
    assert re.search(r"certificate of .* does not pass: .*; add its authority.* to /usr/lib/ssl/glusterfs.ca", said())
    authority.equip(client)
    (folder / "glusterfs.pem").write_text(Authority(box, "other").issue("node2")[0])
    assert "glusterfs.key is not the key of /usr/lib/ssl/glusterfs.pem" in said()
    authority.equip(client)
    write_secret(client.mount(volume.node, volume.name), "file")


def brick_logs(volume):
    return "".join(path.read_text() for path in (volume.node.logs / "bricks").glob("*.log"))


def test_the_brick_says_whose_certificate_it_refuses(box):
    authority, volume, client = secure_volume(box)
    only_ashlar(volume, "says it in the log, without the remedy")
    stranger = Authority(box, "stranger")
    folder = stranger.equip(client, "unknown-host")
    (folder / "glusterfs.ca").write_text(authority.certificate.read_text())  # it trusts, and is not trusted
    said = refusal(lambda: client.mount(volume.node, volume.name))
    assert "does not accept the certificate /usr/lib/ssl/glusterfs.pem of this host" in said, said
    wait_for("the brick's word", lambda: "(common name unknown-host) does not pass" in brick_logs(volume))


def test_renewed_certificates_are_taken_without_a_disconnect(box):
    authority, volume, client = secure_volume(box)
    mount = client.mount(volume.node, volume.name, name="steady")
    write_secret(mount, "before")
    renewed = Authority(box, "renewed")
    for node in (volume.node, client):
        renewed.equip(node)
    write_secret(mount, "after")
    only_ashlar(volume, "has other statedumps")
    assert "disconnected" not in mount.log()
    # What connects now does so with the new ones alone, also the old mount.
    write_secret(client.mount(volume.node, volume.name), "new")
    volume.kill_brick(signal.SIGTERM)
    volume.restart_brick()
    wait_for("the mount", mount.is_ready)
    write_secret(mount, "again")


def test_revoked_certificates_do_not_count(box):
    authority, volume, client = secure_volume(box)
    only_ashlar(volume, "says it in the log, and reads lists again when they change")

    def publish():
        for node in (volume.node, client):
            authority.publish_revocations(node)

    publish()
    volume.set("ssl.crl-path", REVOKED)
    write_secret(client.mount(volume.node, volume.name), "file")
    authority.revoke(client.name)
    publish()
    said = refusal(lambda: client.mount(volume.node, volume.name))
    assert "does not accept the certificate" in said, said
    told = f"(common name {client.name}) does not pass: certificate revoked; give that host a new one"
    wait_for("the brick's word", lambda: told in brick_logs(volume))
    authority.equip(client)
    write_secret(client.mount(volume.node, volume.name), "file")
    # Without a list nobody knows, and so nobody passes.
    for name in (volume.node.name, client.name):
        for path in (authority.folder.parent / f"ssl-{name}" / "revoked").iterdir():
            path.unlink()
    said = refusal(lambda: client.mount(volume.node, volume.name))
    assert "put a current list of its authority into the directory of ssl.crl-path" in said, said
    volume.set("ssl.crl-path", "NULL")
    write_secret(client.mount(volume.node, volume.name), "file")


def test_glusterd_speaks_tls_where_secure_access_is(box):
    authority, server, client = Authority(box), box.node(glusterd=False), box.node(glusterd=False)
    for node in (server, client):
        authority.equip(node)
        (node.state / "secure-access").touch()
    server.start_glusterd()
    volume = Volume.create(server, options=ON)
    with overheard(box) as heard:
        write_secret(client.mount(server, volume.name), "file")
    wire = b"".join(heard)
    assert b"remote-subvolume" not in wire and SECRET not in wire
    (client.state / "secure-access").unlink()
    refusal(lambda: client.mount(server, volume.name))
    only_ashlar(volume, "logs other words")
    wait_for("the reason in the log", lambda: "speaks no TLS, which" in (server.logs / "glusterd.log").read_text())


def test_copies_heal_over_tls(box):
    _, volume, client = secure_volume(box, form=("replica", "3"), bricks=3)
    mount = client.mount(volume.node, volume.name)
    volume.kill_brick(index=2)
    write_secret(mount, "file")
    volume.node.gluster("volume", "start", volume.name, "force")
    wait_for("the healed copy", lambda: (volume.bricks[2] / "file").read_bytes() == SECRET * 1000, timeout_s=60)


def test_management_connections_use_the_files_that_a_client_names(box):
    authority, server, client = Authority(box), box.node(glusterd=False), box.node(glusterd=False)
    authority.equip(server)
    for node in (server, client):
        (node.state / "secure-access").touch()
    server.start_glusterd()
    Volume.create(server, options=ON)
    files = {"own-cert": box.scratch / "own.pem", "private-key": box.scratch / "own.key", "ca-list": authority.certificate}
    for key, text in zip(files, authority.issue(client.name)):
        files[key].write_text(text)
    said = refusal(lambda: client.mount(server, "vol"))
    assert "secure-access requires" in said and "option ssl-own-cert" in said, said
    assert "client.ssl" not in said and "port open" not in said, said
    named = ",".join(f"xlator-option=*-client-*.transport.socket.ssl-{key}={path}" for key, path in files.items())
    (client.mount(server, "vol", named) / "file").write_text("text")

    Authority(box, "other").equip(client)
    assert "secure-access" in refusal(lambda: client.mount(server, "vol", named)), "the default files take precedence"
    (client.state / "secure-access").write_text("".join(f"option ssl-{key} {path}\n" for key, path in files.items()))
    assert (client.mount(server, "vol", named) / "file").read_text() == "text"
