"""The S3 gateway with several users, with visitors, and with the habits of common clients."""

import base64
import hashlib
import os
import re
import struct

from lib import s3
from lib.request_counts import fresh_statedump
from lib.s3_wire import entries, exchange, gateway_and_mount, refused
from lib.shell import run, wait_for

PUBLIC_READ = {"x-amz-acl": "public-read"}


def etag_of(data):
    return f'"{hashlib.md5(data).hexdigest()}"'


def publish(gateway, bucket):
    bucket.chmod(0o755)
    gateway.volume.set("s3.public-buckets", "bucket")
    wait_for("the public bucket", lambda: gateway.client(None).request("HEAD", "/bucket").status == 200)


def test_a_listing_reveals_nothing_that_a_mount_hides(box):
    gateway, owner, bucket = gateway_and_mount(box, "replica3")
    other = gateway.client(gateway.add_key("bert", 1001))
    for name in "open", "private", "denied", "granted", "names-only/file":
        owner.put(f"/bucket/{name}", b"4711")
    for key in "secret/plan", "secret/below/plan", "passage/below/plan", "shared/plan":
        owner.create_upload(f"/bucket/{key}")
    for name, mode in ((".", 0o755), ("private", 0o600), ("granted", 0o600), ("names-only", 0o744), ("secret", 0o700),
                       ("passage", 0o711)):
        (bucket / name).chmod(mode)
    run(["setfacl", "-m", "u:1001:-", bucket / "denied"])
    run(["setfacl", "-m", "u:1001:r", bucket / "granted"])

    digest, listed = etag_of(b"4711"), other.listing("/bucket")
    assert {key: etag == digest for key, etag in listed.items()} == {
        "denied": False, "granted": True, "open": True, "private": False}
    assert set(owner.listing("/bucket").values()) == {digest}
    for method in "PUT", "DELETE":  # a right guess must look like a wrong one
        refused(other, 412, "PreconditionFailed", method, "/bucket/private", headers={"If-Match": digest})
    assert other.expect(200, "GET", "/bucket", query={"uploads": ""}).texts("Key") == ["shared/plan"]
    assert len(owner.expect(200, "GET", "/bucket", query={"uploads": ""}).texts("Key")) == 4


def test_an_empty_directory_from_a_mount_is_an_object(box):
    _, client, bucket = gateway_and_mount(box, "distribute")
    for name in "logs", "deep", "deep/empty", "links":
        (bucket / name).mkdir()
        os.chown(bucket / name, 1000, 1000)
    (bucket / "links/link").symlink_to("nowhere")
    assert client.listing("/bucket") == dict.fromkeys(("deep/empty/", "links/", "logs/"), etag_of(b""))
    page = client.expect(200, "GET", "/bucket", query={"list-type": "2", "prefix": "logs/", "delimiter": "/"})
    assert page.texts("Key") == ["logs/"] and client.get("/bucket/logs/") == b""
    refused(client, 404, "NoSuchKey", "GET", "/bucket/deep/")
    client.put("/bucket/logs/first")
    assert list(client.listing("/bucket", "logs/")) == ["logs/first"]
    client.delete("/bucket/deep/empty/")
    assert list(client.listing("/bucket", "deep")) == ["deep/"]


def test_public_read_is_accepted_where_it_holds(box):
    gateway, client, bucket = gateway_and_mount(box)
    reply = refused(client, 501, "NotImplemented", "PUT", "/bucket/a", headers=PUBLIC_READ)
    assert b"s3.public-buckets" in reply.body
    publish(gateway, bucket)
    client.put("/bucket/media/a", b"data", headers=PUBLIC_READ)
    client.put("/bucket/copy", headers=PUBLIC_READ | {"x-amz-copy-source": "/bucket/media/a"})
    assert gateway.client(None).get("/bucket/copy") == b"data"
    client.expect(200, "POST", "/bucket/large", query={"uploads": ""}, headers=PUBLIC_READ)
    for path in "/bucket/copy", "/bucket":
        client.put(path, query={"acl": ""}, headers=PUBLIC_READ)
    refused(client, 501, "NotImplemented", "DELETE", "/bucket", query={"policy": ""})

    client.put("/bucket/inherited/")
    (bucket / "copy").chmod(0o600)
    (bucket / "media").chmod(0o700)
    run(["setfacl", "-d", "-m", "o::-", bucket / "inherited"])
    before = entries(bucket)
    for key, query in ("copy", {}), ("copy", {"acl": ""}), ("media/b", {}), ("inherited/below/b", {}):
        refused(client, 501, "NotImplemented", "PUT", f"/bucket/{key}", query=query, headers=PUBLIC_READ)
    assert entries(bucket) == before


def test_requests_of_common_clients_and_proxies(box):
    gateway, client, _ = gateway_and_mount(box)
    url = client.presign("PUT", "/bucket/photo", query={"x-amz-checksum-crc32": "AAAAAA=="})
    for target in url, client.url + url:
        head = f"PUT {target} HTTP/1.1\r\nHost: {client.host}:{client.port}\r\nContent-Length: 4\r\n\r\n"
        assert exchange(client, head.encode() + b"data").status == 200

    for name, code in ("policy", "NoSuchBucketPolicy"), ("lifecycle", "NoSuchLifecycleConfiguration"):
        refused(client, 404, code, "GET", "/bucket", query={name: ""})
        client.expect(204, "DELETE", "/bucket", query={name: ""})
        refused(client, 404, "NoSuchBucket", "GET", "/missing", query={name: ""})

    removal = '<?xml version="1.0" encoding="%s"?><Delete><Object><Key>photo</Key></Object></Delete>'
    for name, codec in ("UTF-7", "utf-7"), ("UTF-16", "utf-16"), ("UTF-16LE", "utf-16-le"), ("IBM037", "cp037"):
        refused(client, 400, "MalformedXML", "POST", "/bucket", (removal % name).encode(codec), query={"delete": ""})
    assert client.get("/bucket/photo") == b"data"
    client.expect(200, "POST", "/bucket", (removal % "utf-8").encode("utf-8-sig"), query={"delete": ""})

    started = client.expect(200, "POST", "/bucket/parts", query={"uploads": ""},
                            headers={"x-amz-checksum-algorithm": "SHA512"})
    upload, digest = started.texts("UploadId")[0], hashlib.sha512(b"data").digest()
    client.complete_upload("/bucket/parts", upload, [client.put_part("/bucket/parts", upload, 1, b"data")])
    reply = client.expect(200, "GET", "/bucket/parts", headers={"x-amz-checksum-mode": "ENABLED"})
    assert reply.headers["x-amz-checksum-sha512"] == base64.b64encode(hashlib.sha512(digest).digest()).decode() + "-1"


def test_the_health_url_follows_the_bricks(box):
    gateway, _, _ = gateway_and_mount(box, "replica3")
    visitor = gateway.client(None)
    visitor.head("/_health")
    for index in range(3):
        gateway.volume.kill_brick(index=index)
    refused(visitor, 503, "ServiceUnavailable", "GET", "/_health")
    gateway.volume.restart_brick()
    wait_for("the gateway's health", lambda: visitor.request("GET", "/_health").status == 200)


def body_memory_bytes(gateway):
    return int(re.search(r"body_memory_bytes=(\d+)", fresh_statedump(gateway.volume, gateway.pid()))[1])


def test_a_paused_download_holds_no_memory_and_continues(box):
    gateway, client, _ = gateway_and_mount(box)
    data = b"".join(struct.pack("Q", number) * 128 for number in range(24 << 10))
    client.put("/bucket/video", data)
    for uses_https in False, True:
        if uses_https:
            gateway.use_https()
        connection = gateway.client(client.key).begin("GET", "/bucket/video")
        response, received = connection.getresponse(), b""
        for _ in range(2):
            received += response.read(3 * s3.MIB + 1)
            wait_for("the release of the block", lambda: body_memory_bytes(gateway) == 0, timeout_s=30, poll_s=0.5)
        assert received + response.read() == data
        connection.close()
