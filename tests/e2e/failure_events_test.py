"""Failures cause events, and posts work with a private authority, a proxy and credentials."""

import os
import shutil
import signal
import ssl
import subprocess
import uuid

from e2e.events_test import await_event, eventsapi
from lib.case import timeout
from lib.certificates import Authority
from lib.pool import connected, make_pool
from lib.pool_faults import health
from lib.receiver import Receiver
from lib.shell import wait_for
from lib.snapshots import snapshot, take
from lib.volume import Volume


def restart_with(node, **options):
    node.kill_glusterd()
    node.start_glusterd([f"--xlator-option=management.{key.replace('_', '-')}={value}"
                         for key, value in options.items()])


def message_of(receiver, name):
    return await_event(receiver, name).body["message"]


@timeout(240)
def test_bricks_daemons_and_clients_report_their_failures(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "3"), bricks=3)
    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        os.kill(int(node.file("/run/gluster/shd/vol/vol-shd.pid").read_text()), signal.SIGKILL)
        for name in ("SVC_DISCONNECTED", "SVC_CONNECTED"):
            assert message_of(receiver, name) == {"svc_name": "glustershd", "volume": "vol"}
        assert message_of(receiver, "CLIENT_DISCONNECT")["brick_path"] in map(str, volume.bricks)
        assert message_of(receiver, "CLIENT_CONNECT")["server_identifier"].startswith(f"{node.address}:")

        client = box.node(glusterd=False)
        client.mount(node, "vol")
        volume.set("auth.reject", client.address)
        assert message_of(receiver, "CLIENT_AUTH_REJECT")["client_identifier"].startswith(f"{client.address}:")

        volume.kill_brick(index=2)
        shutil.rmtree(volume.bricks[2])
        node.gluster("volume", "start", "vol", "force", check=False)
        failed = message_of(receiver, "BRICK_START_FAILED")
        assert (failed["peer"], failed["brick"]) == (node.address, str(volume.bricks[2])) and failed["error"]


@timeout(240)
def test_states_that_last_only_briefly_are_reported(box):
    node, peer = make_pool(box, 2)
    volume = Volume.create(node)
    rounds = 8
    with Receiver(node, peer) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))

        def await_pairs(*pair, **fields):
            def seen():
                return [post.body["event"] for post in receiver.at("/hook")
                        if post.body["event"] in pair and fields.items() <= post.body["message"].items()]
            wait_for(f"{rounds} times {pair}", lambda: seen() == [*pair] * rounds)

        for number in range(rounds):
            take(volume, f"brief{number}", activate=True)
            snapshot(node, "delete", f"brief{number}")
        await_pairs("SNAPSHOT_CREATED", "SNAPSHOT_DELETED")
        for _ in range(rounds):
            volume.kill_brick()
            volume.restart_brick()
        await_pairs("BRICK_DISCONNECTED", "BRICK_CONNECTED")
        for _ in range(rounds):
            peer.kill_glusterd()
            peer.start_glusterd()
            wait_for("the peer", lambda: connected(node) == 1)
        await_pairs("PEER_DISCONNECT", "PEER_CONNECT", peer=peer.address)


@timeout(240)
def test_a_rebalance_and_full_subvolumes_are_reported(box):
    node = box.node()
    volume = Volume.create(node, bricks=2, options=[("cluster.min-free-disk", "1PB")])
    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        (node.mount(node, "vol") / "file").write_text("data")
        full = message_of(receiver, "DHT_DISK_USAGE")
        assert full["subvol"].startswith("vol-client-") and full["usage"].endswith(" %")
        volume.reset("cluster.min-free-disk")
        node.gluster("volume", "rebalance", "vol", "start")
        assert message_of(receiver, "VOLUME_REBALANCE_COMPLETE")["volume"] == "vol"
        volume.kill_brick(index=1)
        node.gluster("volume", "rebalance", "vol", "start", check=False)
        assert await_event(receiver, "VOLUME_REBALANCE_FAILED", timeout_s=120).body["message"]["volume"] == "vol"


@timeout(180)
def test_snapshots_report_their_limits_and_failures(box):
    node = box.node()
    volume = Volume.create(node)
    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        snapshot(node, "config", "vol", "snap-max-hard-limit", "1")
        assert message_of(receiver, "SNAPSHOT_CONFIG_UPDATED")["hard_limit"] == "1"
        take(volume, "first", activate=True)
        for name in ("SOFT", "HARD"):
            assert message_of(receiver, f"SNAPSHOT_{name}_LIMIT_REACHED")["volume_name"] == "vol"
        node.gluster("snapshot", "create", "second", "vol", "no-timestamp", check=False)
        failed = message_of(receiver, "SNAPSHOT_CREATE_FAILED")
        assert (failed["snapshot_name"], failed["volume_name"]) == ("second", "vol") and "limit" in failed["error"]
        snapshot(node, "clone", "copy", "first")
        cloned = message_of(receiver, "SNAPSHOT_CLONED")
        assert (cloned["snapshot_name"], cloned["clone_name"]) == ("first", "copy")


@timeout(180)
def test_a_split_brain_of_a_name_describes_both_objects(box):
    node = box.node()
    options = [("cluster.self-heal-daemon", "off"), ("cluster.quorum-type", "none")]
    volume = Volume.create(node, form=("replica", "2"), bricks=2, options=options)
    for index in (0, 1):
        volume.kill_brick(index=index)
        mount = node.mount(node, "vol", name=f"side{index}")
        (mount / "name").write_text(f"without brick {index}")
        mount.unmount()
        volume.restart_brick()
    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        volume.set("cluster.self-heal-daemon", "on")
        split = await_event(receiver, "AFR_SPLIT_BRAIN", timeout_s=60).body["message"]
    assert (split["type"], split["file"], split["count"]) == ("gfid", f"<gfid:{uuid.UUID(int=1)}>/name", "2")
    for index, brick in enumerate(volume.bricks):
        assert split[f"child-{index}"] == f"vol-client-{index}"
        assert split[f"gfid-{index}"] == str(uuid.UUID(bytes=os.getxattr(brick / "name", "trusted.gfid")))


def test_a_name_that_is_not_utf_8_reaches_the_webhook(box):
    node = box.node()
    brick = f"{node.address}:{box.new_store()}/" + os.fsdecode(b"M\xfcller")
    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        with node.start([node.product.program("gluster"), "volume", "create", "vol", brick, "force"],
                        stdout=subprocess.DEVNULL) as command:
            assert command.wait() == 0
        assert message_of(receiver, "VOLUME_CREATE")["bricks"] == brick


def test_status_shows_the_failed_deliveries_of_every_node(box):
    first, second = make_pool(box, 2)
    with Receiver(first, second, statuses=[404] * 100) as receiver:
        eventsapi(first, "webhook-add", receiver.url("/hook"))
        assert "NOT OK" not in eventsapi(first, "status").stdout
        wait_for("the webhook on the peer", lambda: receiver.url("/hook") in eventsapi(second, "status").stdout)
        Volume.create(second, start=False)
        for node in (first, second):
            wait_for("the failure", lambda node=node: "HTTP status 404" in eventsapi(node, "status").stdout)


def test_a_private_authority_and_a_proxy_can_be_configured(box):
    node, authority = box.node(), Authority(box)
    authority.issue("127.0.0.1")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(authority.folder / "127.0.0.1.pem", authority.folder / "127.0.0.1.key")
    with Receiver(node, tls=tls) as secure, Receiver(node) as plain, Receiver(node) as proxy:
        restart_with(node, webhook_ca_file=authority.certificate)
        eventsapi(node, "webhook-add", secure.url("/hook"))
        Volume.create(node, start=False)
        await_event(secure, "VOLUME_CREATE")
        eventsapi(node, "webhook-del", secure.url("/hook"))

        restart_with(node, webhook_proxy=proxy.url(""))
        eventsapi(node, "webhook-test", plain.url("/test"))
        assert [post.path for post in proxy.posts] == [plain.url("/test")] and not plain.posts
        restart_with(node, webhook_proxy=proxy.url(""), webhook_no_proxy="127.0.0.1")
        eventsapi(node, "webhook-test", plain.url("/test"))
        assert len(plain.at("/test")) == len(proxy.posts) == 1


@timeout(180)
def test_a_collector_gets_credentials_and_its_failures_are_shown(box):
    node = box.node()
    headers = box.local("collector") / "headers"
    headers.write_bytes(b"Authorization: Basic dTpw\r\n")
    headers.chmod(0o644)
    restart_with(node, trace_headers_file=headers)
    with Receiver(node, statuses=[404] * 10_000) as broken, Receiver(node) as collector:
        options = [("diagnostics.trace-url", broken.url("/spans")), ("diagnostics.trace-sample", "1")]
        volume = Volume.create(node, options=options)
        mount = node.mount(node, "vol")

        def warnings():
            (mount / "file").write_text("data")
            return " ".join(one["text"] for one in health(node)[1]["problems"]
                            if (one["topic"], one["volume"]) == ("tracing", "vol"))
        wait_for("the warning about the file", lambda: "must have mode 600" in warnings(), poll_s=0.5)
        headers.chmod(0o600)
        wait_for("the warning about the collector", lambda: "HTTP status 404" in warnings(), poll_s=0.5)
        assert "HTTP status 404" in node.gluster("doctor", check=False).stdout
        volume.set("diagnostics.trace-url", collector.url("/spans"))
        wait_for("the end of the warning", lambda: not warnings() and collector.posts, poll_s=0.5)
        assert {post.authorization for post in collector.posts} == {"Basic dTpw"}

        def spans():
            return [span for post in collector.posts
                    for span in post.body["resourceSpans"][0]["scopeSpans"][0]["spans"]]
        (mount / "directory").mkdir()
        (mount / "directory/new").write_text("data")
        (mount / "directory/new").chmod(0o600)
        (mount / "directory/new").unlink()
        wait_for("the last spans", lambda: {
            span["kind"] for span in spans() if span["name"].startswith("unlink ")} == {1, 2, 3})
        assert [(span["name"], span["status"]) for span in spans() if "status" in span] == []
