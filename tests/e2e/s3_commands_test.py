"""gluster volume s3: the life of the gateways, their keys and options, and where secrets must not appear."""

import json
import os
import shutil
import signal
import socket
import ssl
import stat
from pathlib import Path

from e2e.monitoring_test import metrics
from lib import s3, snapshots
from lib.case import quick, timeout
from lib.pool import PoolVolume, connected, make_pool
from lib.shell import wait_for
from lib.volume import Volume


def refusal(gateway, *words):
    done = gateway.command(*words, check=False)
    assert done.returncode != 0 and done.stdout == "", (words, done.stdout)
    return done.stderr


def s3_problems(node):
    report = json.loads(node.gluster("health", "--json", check=False).stdout)
    return [problem["text"] for problem in report["health"]["problems"] if problem["topic"] == "s3"]


def is_listening(node, port=s3.PORT):
    with socket.socket() as probe:
        return probe.connect_ex((node.address, port)) == 0


@quick
def test_an_object_is_a_file_of_the_keys_user(box):
    volume, mount = box.mounted_volume(form=("replica", "3"), bricks=3)
    gateway, client = s3.with_bucket(volume, "photos")
    client.put("/photos/2030/cat.jpg", b"whiskers")
    path = mount / "photos/2030/cat.jpg"
    assert (path.read_bytes(), path.stat().st_uid, path.stat().st_gid) == (b"whiskers", 1000, 1000)

    volume.kill_brick(index=1)
    (mount / "photos/dog.txt").write_bytes(b"paws")
    assert client.get("/photos/dog.txt") == b"paws"
    assert list(client.listing("/photos")) == ["2030/cat.jpg", "dog.txt"]
    assert gateway.client(gateway.add_key("ben", 1001)).request("GET", "/photos/dog.txt").status == 403
    client.delete("/photos/2030/cat.jpg")
    assert os.listdir(mount / "photos") == ["dog.txt"]

    gateway.command("key", "remove", "anna")
    wait_for("the key's removal", lambda: not gateway.knows(client.key))
    gateway.command("disable")
    wait_for("the gateway's end", lambda: gateway.pid() is None)


def test_plain_http_needs_the_word_http(box):
    node = box.node()
    gateway = s3.Gateway(Volume.create(node, start=False))
    said = gateway.command("enable", "port", 9001, options=(), check=False).stderr
    assert "gluster volume s3 vol enable port 9001 http" in said and "s3.tls-certificate" in said
    node.gluster("pool", "secure")
    assert "enable http" in refusal(gateway, "enable") and gateway.status() == []
    gateway.command("enable", "http")
    gateway.command("enable", "port", 9001, options=())
    gateway.command("disable")
    certificate, key = gateway.new_certificate()
    node.gluster("volume", "set", "vol", "s3.tls-certificate", certificate, "s3.tls-key", key)
    assert "has a certificate" in refusal(gateway, "enable", "http")
    gateway.command("enable", options=())
    assert gateway.status()[0]["url"].startswith("https://")


def test_the_commands_list_keys_and_refuse_bad_input(box):
    node = box.node()
    gateway = s3.Gateway(Volume.create(node, start=False))
    other = s3.Gateway(Volume.create(node, "other", start=False))
    assert gateway.command("status").stdout == "S3 is not enabled on volume vol\n" and gateway.status() == []
    assert "is not enabled" in refusal(gateway, "disable")
    for port, reason in ((0, "not a valid port"), (65536, "not a valid port"), ("http", "not a valid port"),
                         (24007, "glusterd uses port 24007"), (50000, "reserved for bricks")):
        assert reason in refusal(gateway, "enable", "port", port)
    assert "start when volume vol is started" in gateway.command("enable").stderr
    assert "already enabled" in refusal(gateway, "enable")
    assert "volume vol already uses port 9000" in refusal(other, "enable")
    other.command("enable", "port", 9001)
    assert gateway.status() == [{"node": node.address, "url": f"http://{node.address}:9000", "pid": -1,
                                 "online": False, "failure": "the volume is not started"}]

    added = gateway.command("key", "add", "anna", "uid", 1000, "gid", 100, "read-only", "groups", "20,30", "--json")
    key = json.loads(added.stdout)["volS3Key"]
    assert (len(key["accessKey"]), len(key["secretKey"])) == (20, 40)
    gateway.command("key", "add", "7", "uid", 0, "gid", 0, "create-buckets")
    for words, reason in (("anna uid 1 gid 1", "already has a key named anna"), ("a:b uid 1 gid 1", "valid key name"),
                          ("b uid anna gid 1", "not a valid uid"), ("b uid 1 gid 4294967295", "not a valid gid"),
                          ("b uid 1 gid 1 groups 2,", "not a valid gid"), ("b uid 1", "Usage"),
                          ("b uid 1 gid 1 admin", "Usage"), ("b uid 1 gid 1 read-only create-buckets", "read-only")):
        assert reason in refusal(gateway, "key", "add", *words.split())
    assert "has no key named ben" in refusal(gateway, "key", "remove", "ben")
    anna, seven = json.loads(gateway.command("key", "list", "--json").stdout)["volS3Keys"]["key"]
    assert anna == {"name": "anna", "accessKey": key["accessKey"], "uid": 1000, "gid": 100, "groups": {"gid": [20, 30]},
                    "createBuckets": False, "readOnly": True}
    assert (seven["name"], seven["groups"], seven["createBuckets"]) == ("7", {"gid": []}, True)
    rows = [line.split() for line in gateway.command("key", "list").stdout.splitlines()]
    assert rows[1] == ["anna", key["accessKey"], "1000", "100", "20,30", "read-only"]

    for option, value in (("address", "1.2.3"), ("address", "host:80"), ("domain", "S3.example..org"),
                          ("public-buckets", "good,Bad_Name"), ("tls-key", "relative.key")):
        done = node.gluster("volume", "set", "vol", f"s3.{option}", value, check=False)
        assert done.returncode != 0 and f"s3.{option}" in done.stderr, done.stderr
    assert "plain HTTP until" in node.gluster("volume", "set", "vol", "s3.tls-key", "/etc/s3.key").stderr
    gateway.volume.set("s3.public-buckets", "one two")
    assert gateway.volume.get("s3.public-buckets") == "one,two"


def test_options_reach_a_running_gateway(box):
    volume, mount = box.mounted_volume(volume_options=(("features.uss", "on"),))
    gateway, client = s3.with_bucket(volume)
    pid = gateway.pid()
    client.put("/bucket/a", b"data")
    (mount / "bucket").chmod(0o755)
    anybody = gateway.client(None)
    anybody.expect(403, "GET", "/bucket/a")
    volume.set("s3.public-buckets", "bucket")
    wait_for("the public bucket", lambda: anybody.request("GET", "/bucket/a").body == b"data")
    snapshots.take(volume, "old", activate=True)
    wait_for(".snaps in the mount", (mount / "bucket/.snaps/old/a").exists)
    anybody.expect(404, "GET", "/bucket/.snaps/old/a")
    volume.reset("s3.public-buckets")
    wait_for("the private bucket", lambda: anybody.request("GET", "/bucket/a").status == 403)

    volume.set("s3.domain", "s3.example.org")
    host = {"Host": "bucket.s3.example.org:9000"}
    wait_for("the domain", lambda: client.request("GET", "/a", headers=host).body == b"data")
    volume.set("s3.address", "127.0.0.1")
    wait_for("the loopback address", lambda: not is_listening(volume.node))
    assert gateway.status()[0]["url"] == "http://127.0.0.1:9000"
    volume.reset("s3.address")
    gateway.command("enable", "port", 9100)
    gateway.port = 9100
    wait_for("the new port", lambda: is_listening(volume.node, 9100) and not is_listening(volume.node))

    gateway.use_https()
    client = gateway.client(client.key)
    assert client.get("/bucket/a") == b"data"
    context = ssl.create_default_context(cafile=gateway.certificate)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    with context.wrap_socket(socket.create_connection((client.host, 9100)), server_hostname=client.host) as old:
        assert old.version() == "TLSv1.2"
    gateway.new_certificate()  # the client now trusts only the new one
    assert client.get("/bucket/a") == b"data"
    assert gateway.pid() == pid


def test_status_health_and_metrics_tell_why_a_gateway_is_offline(box):
    node = box.node()
    gateway = s3.Gateway(Volume.create(node))
    with node.start(["socat", "TCP-LISTEN:9000,fork", "/dev/null"]) as squatter:
        try:
            wait_for("the other program", lambda: is_listening(node))
            assert "is not online yet" in gateway.command("enable").stderr
            (row,) = gateway.status()
            assert not row["online"] and "9000" in row["failure"], row
            (problem,) = s3_problems(node)
            assert "the S3 gateway of volume vol is offline" in problem and "9000" in problem
            assert metrics(node)["ashlar_s3_up"] == {'volume="vol"': 0}
        finally:
            squatter.terminate()
    gateway.wait_until_online()
    assert s3_problems(node) == []

    client = gateway.client(gateway.add_key("root", 0))
    client.put("/bucket")
    client.put("/bucket/a", bytes(s3.MIB))
    client.get("/bucket/a")
    client.expect(404, "GET", "/bucket/b")
    missed = 'volume="vol",operation="GetObject",status="404"'
    wait_for("the counters", lambda: missed in metrics(node)["ashlar_s3_requests_total"], poll_s=0.5)
    found = metrics(node)
    assert found["ashlar_s3_requests_total"]['volume="vol",operation="PutObject",status="200"'] == 1
    for name in ("ashlar_s3_received_bytes_total", "ashlar_s3_sent_bytes_total"):
        assert s3.MIB <= found[name]['volume="vol"'] < 2 * s3.MIB

    node.gluster("volume", "set", "vol", "s3.tls-certificate", "/missing.pem", "s3.tls-key", "/missing.key")
    wait_for("the missing certificate", lambda: "/missing.pem" in gateway.status()[0]["failure"])


def test_a_gateway_follows_its_volume(box):
    node = box.node()
    volume = Volume.create(node)
    gateway, client = s3.with_bucket(volume)
    client.put("/bucket/a", b"first")
    volume.set("s3.public-buckets", "bucket")
    snapshots.take(volume, "first", activate=True)
    client.put("/bucket/a", b"second")

    snapshots.snapshot(node, "clone", "clone", "first")
    clone = s3.Gateway(Volume(node, "clone", volume.brick))
    assert clone.status() == [] and clone.command("key", "list").stdout.count("\n") == 1
    assert "s3.public-buckets" not in clone.volume.info()
    node.gluster("volume", "delete", "clone")

    volume.stop()
    wait_for("the gateway's end", lambda: gateway.pid() is None)
    snapshots.snapshot(node, "restore", "first")
    volume.start()
    gateway.wait_until_online()
    assert client.get("/bucket/a") == b"first"

    export = box.local("export")
    assert "the S3 gateway" in node.gluster("system::", "export-classic", export).stdout
    assert not any(word in path.read_bytes() for path in export.rglob("*") if path.is_file()
                   for word in (b"s3.public-buckets", client.key.secret.encode()))


def test_a_new_volume_does_not_inherit_the_keys_of_a_deleted_one(box):
    node = box.node()
    gateway, client = s3.with_bucket(Volume.create(node))
    node.kill_glusterd()
    node.start_glusterd()
    gateway.wait_until_online()
    assert gateway.knows(client.key)
    gateway.volume.stop()
    node.gluster("volume", "delete", "vol")
    assert client.key.secret not in (node.state / "pool/settings.json").read_text()
    assert not s3.Gateway.enabled(Volume.create(node)).knows(client.key)


@timeout(240)
def test_a_node_that_was_down_follows_the_pool(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes[:2])
    volume.nodes = nodes  # the third has no brick
    gateway, client = s3.with_bucket(volume)
    gateway.client(client.key, nodes[2]).put("/bucket/a", b"data")
    assert [(row["node"], row["pid"]) for row in gateway.status()] == [(n.address, gateway.pid(n)) for n in nodes]

    nodes[2].kill_glusterd()
    wait_for("the node's absence", lambda: "not connected" in gateway.status()[2]["failure"])
    assert nodes[2].address in gateway.command("key", "remove", "anna").stderr
    wait_for("the key's removal", lambda: not gateway.knows(client.key, nodes[1]))
    nodes[2].start_glusterd()
    wait_for("the key's removal on the third node", lambda: not gateway.knows(client.key, nodes[2]))

    wait_for("the node's return", lambda: connected(nodes[0]) == 2)
    nodes[0].gluster("peer", "detach", nodes[2].address)
    wait_for("the end of the third gateway", lambda: gateway.pid(nodes[2]) is None)


def test_a_gateway_ends_if_its_volume_was_deleted_while_glusterd_was_down(box):
    node = box.node()
    gateway = s3.Gateway.enabled(Volume.create(node))
    node.kill_glusterd()
    shutil.rmtree(node.state / "vols/vol")
    node.start_glusterd()
    wait_for("the gateway's end", lambda: gateway.pid() is None)


def files_with(text, *folders):
    found = [path for folder in folders for path in folder.rglob("*") if path.is_file()]
    return [path for path in found if text.encode() in path.read_bytes()]


@timeout(240)
def test_secret_keys_are_only_in_the_private_files_of_the_pool(box):
    nodes = make_pool(box, 2)
    node, outsider = nodes[0], box.node(glusterd=False)
    node.kill_glusterd(signal.SIGTERM)
    node.start_glusterd(["--log-level=TRACE"])
    volume = PoolVolume.across(nodes)
    volume.set("diagnostics.client-log-level", "TRACE")
    gateway, client = s3.with_bucket(volume)
    secret = client.key.secret
    client.put("/bucket/a", b"data")
    s3.Client(client.host, client.port, s3.Key(client.key.access, "wrong")).expect(403, "GET", "/bucket/a")
    gateway.add_key("ben", 1001)
    volume.set("performance.quick-read", "off")  # replaces the graph
    gateway.add_key("carl", 1002)

    shown = [volume.statedump(gateway.pid()), Path(f"/proc/{gateway.pid()}/cmdline").read_text()]
    for words in ("volume info", "volume get vol all", "volume status", "volume s3 vol key list", "health --json",
                  "volume s3 vol status", "get-state detail", "get-state volumeoptions", "system:: getspec vol"):
        shown.append(node.gluster(*words.split(), check=words != "health --json").stdout)
    for words in ("system:: getspec s3/vol", "volume s3 vol key list", "volume s3 vol key add eve uid 0 gid 0"):
        done = outsider.gluster(f"--remote-host={node.address}", *words.split(), check=False)
        assert done.returncode != 0, words
        shown += [done.stdout, done.stderr]
    assert not any(secret in text for text in shown)
    fetched = outsider.run([outsider.product.program("glusterfs"), "-N", "-l", "/dev/stderr", "-s", node.address,
                            "--volfile-id", "s3/vol"], check=False)
    assert fetched.returncode != 0 and "may not have the volfile s3/vol" in (node.logs / "glusterd.log").read_text()

    for one in nodes:
        assert files_with(secret, one.logs, one.file("/run/gluster")) == []
        stored = files_with(secret, one.state)
        assert {path.parent for path in stored} == {one.state / "pool"}
        assert {stat.S_IMODE(path.stat().st_mode) for path in stored} == {0o600}
