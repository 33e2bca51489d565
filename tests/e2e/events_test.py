"""Webhooks get events with valid tokens, whatever other webhooks do, and their secrets stay private."""

import base64
import hmac
import json
import os
import signal
import ssl
import uuid

from lib import bitrot
from lib.case import timeout
from lib.certificates import Authority
from lib.georep import Session
from lib.pool import make_pool
from lib.receiver import Receiver
from lib.shell import wait_for
from lib.snapshots import snapshot, take
from lib.volume import Volume

SECRET = "correct-horse-battery"
TABLE = """\
+-----------+-------------+-------------+
|    NODE   | NODE STATUS | SYNC STATUS |
+-----------+-------------+-------------+
| localhost |          UP |          OK |
+-----------+-------------+-------------+
"""


def eventsapi(node, *words, **options):
    return node.run([node.product.program("gluster-eventsapi"), *words], **options)


def await_event(receiver, name, timeout_s=30):
    return wait_for(name, lambda: next((post for post in receiver.at("/hook") if post.body["event"] == name), None),
                    timeout_s=timeout_s)


def claims_of(post):
    def decode(text):
        return base64.urlsafe_b64decode(text + "==")
    content, _, signature = post.authorization.removeprefix("Bearer ").rpartition(".")
    assert decode(signature) == hmac.digest(SECRET.encode(), content.encode(), "sha256")
    header, claims = (json.loads(decode(part)) for part in content.split("."))
    assert header["alg"] == "HS256"
    return claims


def test_events_arrive_signed_while_another_webhook_hangs(box):
    node = box.node()
    with Receiver(node) as receiver:
        assert eventsapi(node, "webhook-add", receiver.url("/hang")).stdout == TABLE
        eventsapi(node, "webhook-add", receiver.url("/hook"), "--secret", "-", stdin=SECRET + "\r\n")
        volume = Volume.create(node)
        started = await_event(receiver, "VOLUME_START")
        assert started.body["message"] == {"name": "vol", "volume": "vol", "force": False}
        assert started.body["nodeid"] == node.gluster("system", "uuid", "get").stdout.split()[-1]
        await_event(receiver, "BRICK_CONNECTED")
        volume.kill_brick()
        lost = await_event(receiver, "BRICK_DISCONNECTED")
        assert lost.body["message"] == {"peer": node.address, "volume": "vol", "brick": str(volume.bricks[0])}
        for post in (started, lost):
            claims = claims_of(post)
            assert (claims["iss"], claims["sub"], claims["exp"] - claims["iat"]) == ("gluster", post.body["event"], 60)
        assert {post.body["event"] for post in receiver.at("/hang")} == {"VOLUME_CREATE"}
        eventsapi(node, "webhook-add", receiver.url("/basic").replace("//", f"//me:{SECRET}@"))
        node.gluster("get-state", "odir", node.logs, "detail")
        for shown in (eventsapi(node, "status"), node.gluster("doctor", check=False), node.gluster("volume", "info")):
            assert SECRET not in shown.stdout + shown.stderr
        node.kill_glusterd(signal.SIGTERM)
    for path in (*node.state.rglob("*"), *node.logs.rglob("*")):
        if path.is_file() and SECRET.encode() in path.read_bytes():
            assert path.name == "settings.json" and path.stat().st_mode & 0o077 == 0, path


def test_a_server_error_is_retried_and_a_redirect_is_not_followed(box):
    node = box.node()
    with Receiver(node, statuses=[503, 200, 307]) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"), "-t", "token")
        volume = Volume.create(node, start=False)
        volume.set("user.a", "1")
        node.gluster("volume", "delete", "vol")
        await_event(receiver, "VOLUME_DELETE")
        assert [post.body["event"] for post in receiver.posts] == [
            "VOLUME_CREATE", "VOLUME_CREATE", "VOLUME_SET", "VOLUME_DELETE"]
        assert {(post.path, post.authorization) for post in receiver.posts} == {("/hook", "Bearer token")}


def test_every_node_of_a_pool_posts_to_the_webhooks(box):
    first, second = make_pool(box, 2)
    with Receiver(first, second) as receiver:
        eventsapi(first, "webhook-add", receiver.url("/hook"))
        wait_for("the webhook on the peer", lambda: receiver.url("/hook") in eventsapi(second, "status").stdout)
        eventsapi(first, "webhook-test", receiver.url("/test"))
        assert len({post.body["nodeid"] for post in receiver.at("/test")}) == 2
        first.kill_glusterd()
        assert await_event(receiver, "PEER_DISCONNECT").body["message"]["peer"]
        assert eventsapi(second, "status", check=False).returncode == 4


def test_commands_fail_with_the_exit_codes_of_glusterfs(box):
    node = box.node()
    with Receiver(node, statuses=[404]) as receiver:
        url = receiver.url("/hook")
        eventsapi(node, "webhook-add", url)
        for code, words in (
            (5, ("webhook-add", url)), (6, ("webhook-del", url + "2")), (3, ("webhook-test", url)),
            (7, ("config-set", "colour", "red")), (2, ("webhook-add",)),
            (1, ("webhook-add", f"file://{box.local('hook')}")),
            (1, ("webhook-mod", url, "-t", "a\r\nX-Header: b")),
        ):
            assert eventsapi(node, *words, check=False).returncode == code, words
        assert json.loads(eventsapi(node, "status", "--json").stdout)["output"]["webhooks"] == [url]


def test_the_webhooks_of_glusterfs_are_taken_over_and_exported(box):
    node = box.node(glusterd=False)
    with Receiver(node) as receiver:
        inherited = {receiver.url("/hook"): {"token": "", "secret": SECRET}}
        (node.state / "events").mkdir()
        (node.state / "events/webhooks.json").write_text(json.dumps(inherited))
        node.start_glusterd()
        assert "webhooks that carry over: 1" in node.gluster("system", "check-classic", check=False).stdout
        Volume.create(node, start=False)
        assert claims_of(await_event(receiver, "VOLUME_CREATE"))["sub"] == "VOLUME_CREATE"
        assert (node.state / "events/webhooks.json").stat().st_mode & 0o077 == 0
        eventsapi(node, "webhook-add", receiver.url("/new"))
        node.gluster("system::", "export-classic", "/run/export")
        exported = json.loads(node.file("/run/export/events/webhooks.json").read_text())
        assert exported == {**inherited, receiver.url("/new"): {"token": "", "secret": ""}}


def test_a_certificate_of_an_unknown_authority_is_rejected(box):
    node, authority = box.node(), Authority(box)
    authority.issue("127.0.0.1")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(authority.folder / "127.0.0.1.pem", authority.folder / "127.0.0.1.key")
    with Receiver(node, tls=tls) as receiver:
        assert "certificate" in eventsapi(node, "webhook-test", receiver.url("/hook"), "-t", "x", check=False).stdout
        assert not receiver.posts


@timeout(180)
def test_bricks_and_the_self_heal_daemon_report_damage(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "2"), bricks=2, options=[("storage.health-check-interval", "1")])
    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        mount = node.mount(node, "vol")
        for name in ("split", "corrupt"):
            (mount / name).write_bytes(bytes(range(256)) * 64)
        mount.unmount()
        bitrot.enable(volume)
        bitrot.flip(volume.bricks[0] / "corrupt", 100)
        bitrot.scrub(volume)
        bad = await_event(receiver, "BITROT_BAD_FILE").body["message"]
        assert (bad["brick"], bad["path"]) == (str(volume.bricks[0]), "/corrupt")

        gfid = uuid.UUID(bytes=os.getxattr(volume.brick / "split", "trusted.gfid"))
        for index, brick in enumerate(volume.bricks):
            os.setxattr(brick / "split", f"trusted.afr.vol-client-{1 - index}", bytes([0, 0, 0, 1]) + bytes(8))
        node.gluster("volume", "heal", "vol", "full")
        split = await_event(receiver, "AFR_SPLIT_BRAIN").body["message"]
        assert [split[key] for key in ("gfid", "file", "type", "client-pid")] == [str(gfid), str(gfid), "data", "-6"]

        stamp = volume.bricks[1] / ".glusterfs/health_check"
        wait_for("the first health check", stamp.exists)
        stamp.with_name("link").symlink_to("nowhere")
        stamp.with_name("link").rename(stamp)
        assert await_event(receiver, "POSIX_HEALTH_CHECK_FAILED").body["message"]["brick"] == str(volume.bricks[1])


def test_snapshots_cause_events(box):
    node = box.node()
    volume = Volume.create(node)
    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        take(volume, "first", activate=True)
        assert await_event(receiver, "SNAPSHOT_CREATED").body["message"]["volume_name"] == "vol"
        snapshot(node, "deactivate", "first")
        volume.stop()
        snapshot(node, "restore", "first")
        created = await_event(receiver, "SNAPSHOT_CREATED").body["message"]
        for name in ("ACTIVATED", "DEACTIVATED", "RESTORED", "DELETED"):
            message = await_event(receiver, f"SNAPSHOT_{name}").body["message"]
            assert (message["snapshot_name"], message["snapshot_uuid"]) == ("first", created["snapshot_uuid"]), name
        assert await_event(receiver, "SNAPSHOT_RESTORED").body["message"]["volume_name"] == "vol"


@timeout(180)
def test_geo_replication_causes_events(box):
    session = Session.between_new_sites(box, start=False)
    node = session.primary.node
    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        session.set_up()
        assert await_event(receiver, "GEOREP_START").body["message"]["secondary_volume"] == session.secondary.name
        await_event(receiver, "GEOREP_ACTIVE")
        url = await_event(receiver, "GEOREP_START").body["message"]["secondary"]
        node.gluster("volume", "geo-replication", session.primary.name, url, "config", "checkpoint", "now")
        assert await_event(receiver, "GEOREP_CONFIG_SET").body["message"]["option"] == "checkpoint"
        reached = await_event(receiver, "GEOREP_CHECKPOINT_COMPLETED", timeout_s=90).body["message"]
        assert int(reached["checkpoint_completion_time"]) >= int(reached["checkpoint_time"]) > 0
        session.secondary.node.gluster("volume", "stop", session.secondary.name, "force")
        (session.source / "file").write_text("data")
        faulty = await_event(receiver, "GEOREP_FAULTY").body["message"]
        assert (faulty["primary_volume"], faulty["brick_path"]) == (session.primary.name, str(session.primary.brick))
        assert f"{faulty['secondary_host']}::{faulty['secondary_volume']}" == url
