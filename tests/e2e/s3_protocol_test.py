"""The S3 gateway at the level of requests: objects, names, permissions and bad input."""

import base64
import hashlib
import json
import os
import random
import resource
import time
import zlib
from concurrent.futures import ThreadPoolExecutor

from lib import rebalance, s3
from lib.case import timeout
from lib.kinds import for_kinds
from lib.rolling import healed
from lib.s3_wire import connect, entries, exchange, gateway_and_mount, read_reply, refused, sign_v2, signed_head
from lib.shell import run, wait_for

PUT_TAGS = b"<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"


def etag_of(data):
    return f'"{hashlib.md5(data).hexdigest()}"'


def crc32_of(data):
    return base64.b64encode(zlib.crc32(data).to_bytes(4, "big")).decode()


def check_reads(client):
    data = os.urandom(5 * s3.MIB + 3)
    stored = {"Content-Type": "a/b", "Cache-Control": "no-cache", "x-amz-meta-a": "1 & 2"}
    client.put("/bucket/d/big", data, headers=stored | {"x-amz-checksum-crc32": crc32_of(data), "x-amz-tagging": "a=1"})
    reply = client.expect(200, "GET", "/bucket/d/big", headers={"x-amz-checksum-mode": "ENABLED"})
    expected = stored | {"ETag": etag_of(data), "x-amz-checksum-crc32": crc32_of(data), "x-amz-tagging-count": "1"}
    assert reply.body == data and {name: reply.headers[name] for name in expected} == expected
    reply = client.expect(206, "GET", "/bucket/d/big", headers={"Range": "bytes=-5", "x-amz-checksum-mode": "ENABLED"})
    assert reply.body == data[-5:] and "x-amz-checksum-crc32" not in reply.headers
    refused(client, 416, "InvalidRange", "GET", "/bucket/d/big", headers={"Range": f"bytes={len(data)}-"})
    refused(client, 412, "PreconditionFailed", "GET", "/bucket/d/big", headers={"If-Match": '"other"'})
    assert client.expect(304, "GET", "/bucket/d/big", headers={"If-None-Match": "*"}).headers["ETag"] == etag_of(data)
    reply = client.expect(200, "HEAD", "/bucket/d/big", query={"response-content-type": "c/d", "versionId": "null"})
    assert (reply.headers["Content-Type"], reply.headers["Content-Length"]) == ("c/d", str(len(data)))


def check_copies(client):
    source, replace = {"x-amz-copy-source": "/bucket/d/big"}, {"x-amz-metadata-directive": "REPLACE"}
    client.put("/bucket/copy", headers=source)
    assert client.get("/bucket/copy") == client.get("/bucket/d/big")
    assert client.head("/bucket/copy")["x-amz-meta-a"] == "1 & 2"
    refused(client, 400, "InvalidRequest", "PUT", "/bucket/d/big", headers=source)
    client.put("/bucket/d/big", headers=source | replace | {"x-amz-meta-b": "2"})
    headers = client.head("/bucket/d/big")
    assert (headers["x-amz-meta-a"], headers["x-amz-meta-b"]) == (None, "2")
    assert headers["ETag"] == client.head("/bucket/copy")["ETag"]
    refused(client, 412, "PreconditionFailed", "PUT", "/bucket/x", headers=source | {"x-amz-copy-source-if-match": "a"})


def check_conditional_writes(client):
    refused(client, 404, "NoSuchKey", "PUT", "/bucket/c/lock", b"1", headers={"If-Match": "*"})
    client.put("/bucket/c/lock", b"1", headers={"If-None-Match": "*"})
    for condition in ({"If-None-Match": "*"}, {"If-None-Match": etag_of(b"1")}, {"If-Match": etag_of(b"2")}):
        refused(client, 412, "PreconditionFailed", "PUT", "/bucket/c/lock", b"2", headers=condition)
    client.put("/bucket/c/lock", b"2", headers={"If-Match": etag_of(b"1")})
    refused(client, 412, "PreconditionFailed", "DELETE", "/bucket/c/lock", headers={"If-Match": etag_of(b"1")})
    for _ in range(2):
        client.expect(204, "DELETE", "/bucket/c/lock", headers={"If-Match": etag_of(b"2")})


def check_directories(client, bucket):
    refused(client, 409, "ObjectParentIsFile", "PUT", "/bucket/copy/a/b")
    refused(client, 409, "ExistingObjectIsDirectory", "PUT", "/bucket/d")
    refused(client, 400, "InvalidArgument", "PUT", "/bucket/e/", b"data")
    refused(client, 404, "NoSuchKey", "GET", "/bucket/d/")
    client.put("/bucket/d/", headers={"x-amz-meta-a": "1"})
    assert list(client.listing("/bucket")) == ["copy", "d/", "d/big"]
    keys = ["d/big", "copy", "../x"]
    body = f"<Delete>{''.join(f'<Object><Key>{key}</Key></Object>' for key in keys)}</Delete>".encode()
    assert client.expect(200, "POST", "/bucket", body, query={"delete": ""}).texts("Key") == keys
    assert entries(bucket) == ["d"] and client.head("/bucket/d/")["x-amz-meta-a"] == "1"
    refused(client, 409, "BucketNotEmpty", "DELETE", "/bucket")
    client.delete("/bucket/d/")
    assert client.expect(200, "GET", "/bucket", query={"delimiter": "/"}).texts("CommonPrefixes") == []


def check_concurrent_use(client):
    """Readers get whole objects, and PUTs survive the removal of their directories by the deletions of others."""
    versions = [bytes([number]) * (number * 50_000 + 1) for number in range(4)]
    client.put("/bucket/shared", versions[0])

    def work(number):
        for _ in range(8):
            client.put("/bucket/shared", versions[number])
            reply = client.expect(200, "GET", "/bucket/shared")
            assert reply.body in versions and reply.headers["ETag"] == etag_of(reply.body)
            client.put(f"/bucket/p/q/{number}", b"x")
            client.delete(f"/bucket/p/q/{number}")

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))
    assert client.expect(200, "GET", "/bucket", query={"delimiter": "/"}).texts("CommonPrefixes") == []
    client.delete("/bucket/shared")


@for_kinds("distribute", "replica3", "sharded-disperse")
def objects_are_written_read_copied_and_deleted(box, kind):
    _, client, bucket = gateway_and_mount(box, kind)
    check_reads(client)
    check_copies(client)
    check_conditional_writes(client)
    check_directories(client, bucket)
    check_concurrent_use(client)
    (bucket / "empty/directories").mkdir(parents=True)
    client.create_upload("/bucket/unfinished/upload")
    client.delete("/bucket")
    refused(client, 404, "NoSuchBucket", "GET", "/bucket")


def test_no_key_leaves_its_bucket_or_exceeds_its_users_rights(box):
    gateway, client, bucket = gateway_and_mount(box)
    client.put("/other")
    client.put("/other/secret", b"secret")
    client.put("/bucket/own", b"own")
    (bucket / "file-link").symlink_to("../other/secret")
    (bucket / "link").symlink_to("../other")
    (bucket.parent / "alias").symlink_to("other")
    os.mkfifo(bucket / "fifo")
    for key in ("../other/secret", "%2e%2e%2fother%2fsecret", "link/secret", "file-link", "fifo", "own%00", "/own"):
        assert exchange(client, signed_head(client, "GET", f"/bucket/{key}", {})).code() == "NoSuchKey", key
        refused(client, 404, "NoSuchKey", "PUT", "/bucket/copy", headers={"x-amz-copy-source": f"bucket/{key}"})
        assert exchange(client, signed_head(client, "DELETE", f"/bucket/{key}", {})).status == 204
    refused(client, 400, "InvalidArgument", "PUT", "/bucket/../other/new")
    refused(client, 409, "ObjectParentIsFile", "PUT", "/bucket/link/new")
    for name in ("alias", "..", ".glusterfs-s3"):
        refused(client, 404, "NoSuchBucket", "GET", f"/{name}")
    assert [client.listing("/bucket", prefix) for prefix in ("../", "link/")] == [{}, {}]
    assert list(client.listing("/bucket")) == ["own"] and list(client.listing("/other")) == ["secret"]
    client.put("/bucket/file-link", b"replaces the link")
    assert client.get("/other/secret") == b"secret"

    ben = gateway.client(gateway.add_key("ben", 1001))
    for method, path in (("GET", "/bucket"), ("GET", "/bucket/own"), ("PUT", "/bucket/new"), ("PUT", "/his-own")):
        refused(ben, 403, "AccessDenied", method, path)
    refused(ben, 409, "BucketAlreadyExists", "PUT", "/bucket")
    run(["setfacl", "-m", "user:1001:rx", bucket])
    assert ben.get("/bucket/own") == b"own" and ben.expect(200, "GET", "/").texts("Name") == ["bucket"]
    for method, path in (("DELETE", "/bucket/own"), ("PUT", "/bucket/own"), ("DELETE", "/bucket")):
        refused(ben, 403, "AccessDenied", method, path)
    (bucket / "own").chmod(0o600)
    assert [ben.request(method, "/bucket/own").status for method in ("GET", "HEAD")] == [403, 403]
    reader = gateway.client(gateway.add_key("reader", 1000, "read-only"))
    assert reader.get("/bucket/own") == b"own"
    refused(reader, 403, "AccessDenied", "DELETE", "/bucket/own")
    refused(gateway.client(None), 403, "AccessDenied", "GET", "/bucket/own")


def check_failed_uploads(client):
    def put(headers, body):
        return exchange(client, signed_head(client, "PUT", "/bucket/d/key", headers) + body)

    chunked = {"x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "x-amz-trailer": "x-amz-checksum-crc32",
               "x-amz-decoded-content-length": 3, "content-encoding": "aws-chunked", "transfer-encoding": "chunked"}

    def chunks(data, checksum):
        inner = b"%x\r\n%s\r\n0\r\nx-amz-checksum-crc32:%s\r\n\r\n" % (len(data), data, checksum.encode())
        return b"%x\r\n%s\r\n0\r\n\r\n" % (len(inner), inner)

    assert put(chunked, chunks(b"old", crc32_of(b"old"))).headers["x-amz-checksum-crc32"] == crc32_of(b"old")
    for code, headers, body in (
            ("BadDigest", chunked, chunks(b"new", crc32_of(b"old"))),
            ("IncompleteBody", chunked, chunks(b"longer", crc32_of(b"longer"))),
            ("IncompleteBody", {"content-length": 3 * s3.MIB}, bytes(2 * s3.MIB)),
            ("XAmzContentSHA256Mismatch", {"content-length": 3, "x-amz-content-sha256": "0" * 64}, b"new"),
            ("MissingContentLength", {}, b""),
            ("EntityTooLarge", {"content-length": (5 << 30) + 1, "expect": "100-continue"}, b""),
            ("RequestHeaderSectionTooLarge", {"long": "x" * 17_000}, b""),
            ("MetadataTooLarge", {"content-length": 0, "x-amz-meta-a": "x" * 3000}, b"")):
        assert put(headers, body).code() == code
    refused(client, 400, "BadDigest", "PUT", "/bucket/new/key", b"new", headers={"Content-MD5": "A" * 22 + "=="})
    assert exchange(client, b"\x00garbage").status == 400
    refused(client, 400, "MaxMessageLengthExceeded", "POST", "/bucket", bytes(3 * s3.MIB), query={"delete": ""})


def check_unsupported_requests(client):
    for method, path, name in (("PUT", "/empty", "website"), ("DELETE", "/empty", "inventory"),
                               ("POST", "/bucket/d/key", "restore"), ("PUT", "/bucket/d/key", "acl"),
                               ("PUT", "/bucket", "logging"), ("GET", "/bucket/d/key", "torrent")):
        refused(client, 501, "NotImplemented", method, path, query={name: ""})
    for name, value in (("x-amz-server-side-encryption", "AES256"), ("x-amz-acl", "public-read"),
                        ("x-amz-storage-class", "GLACIER"), ("x-amz-write-offset-bytes", "0")):
        refused(client, 501, "NotImplemented", "PUT", "/bucket/d/key", b"new", headers={name: value})
    refused(client, 400, "InvalidArgument", "PUT", "/bucket/d/key", b"new", query={"partNumber": 1})
    refused(client, 400, "InvalidArgument", "DELETE", "/bucket/d/key", query={"versionId": "1"})
    refused(client, 405, "MethodNotAllowed", "DELETE", "/empty", query={"acl": ""})


def test_a_refused_request_leaves_the_old_object_and_nothing_else(box):
    _, client, bucket = gateway_and_mount(box)
    client.put("/empty")
    check_failed_uploads(client)
    check_unsupported_requests(client)
    client.head("/empty")
    assert client.get("/bucket/d/key") == b"old" and "Content-Encoding" not in client.head("/bucket/d/key")
    assert entries(bucket) == ["d", "d/key"]

    with connect(client) as connection:
        for body in (b"", b"data"):
            headers = {"content-length": len(body), "expect": "100-continue"}
            connection.sendall(signed_head(client, "PUT", "/bucket/invited", headers))
            assert connection.recv(25) == b"HTTP/1.1 100 Continue\r\n\r\n"
            connection.sendall(body)
            assert read_reply(connection).headers["ETag"] == etag_of(body)


def expected_listing(keys, prefix, delimiter):
    items = set()
    for key in (key for key in keys if key.startswith(prefix)):
        at = key.find(delimiter, len(prefix)) if delimiter else -1
        items.add(key if at < 0 else key[:at + len(delimiter)])
    return sorted(items, key=str.encode)


def paged_listing(client, query, marker_element, marker_parameter):
    items = []
    while True:
        page = client.expect(200, "GET", "/bucket", query=query)
        items += sorted(page.texts("Key") + page.texts("CommonPrefixes/{*}Prefix"), key=str.encode)
        if page.texts("IsTruncated") == ["false"]:
            return items
        query = query | {marker_parameter: page.texts(marker_element)[0]}


@timeout(300)
def test_listings_equal_those_of_a_sorted_list(box):
    _, client, bucket = gateway_and_mount(box, "distribute")
    draw = random.Random(1)

    def text(length):
        return "".join(draw.choices("a-0 +é//", k=length))

    keys = {key for key in map(text, [1, 2, 3, 4, 5] * 30) if client.request("PUT", f"/bucket/{key}").status == 200}
    (bucket / "large").mkdir()
    for number in range(2100):
        keys.add(f"large/{number}")
        (bucket / f"large/{number}").touch()
    (bucket / os.fsdecode(b"not-utf8-\xff")).touch()
    assert list(client.listing("/bucket")) == expected_listing(keys, "", "")
    for _ in range(15):
        prefix, delimiter = draw.choice([text(1), text(2), "large/19"]), draw.choice(["", "/", "/", text(1), text(2)])
        query = {"prefix": prefix, "delimiter": delimiter, "max-keys": draw.randint(1, 9) * (9 if "l" in prefix else 1)}
        for kind, *marker in (({}, "NextMarker", "marker"), ({"versions": ""}, "NextKeyMarker", "key-marker"),
                              ({"list-type": 2}, "NextContinuationToken", "continuation-token")):
            assert paged_listing(client, query | kind, *marker) == expected_listing(keys, prefix, delimiter), query

    client.put("/bucket/z/a b+c")
    page = client.expect(200, "GET", "/bucket", query={"prefix": "z/a ", "encoding-type": "url"})
    assert (page.texts("Prefix"), page.texts("Key")) == (["z/a%20"], ["z/a%20b%2Bc"])
    for name, age_s in ((".a.s3p-0000000000000001", 90_000), (".a.s3p-0000000000000002", 80_000)):
        (bucket / "z" / name).touch()
        os.utime(bucket / "z" / name, (time.time() - age_s,) * 2)
    assert list(client.listing("/bucket", "z/")) == ["z/a b+c"]
    assert entries(bucket / "z") == [".a.s3p-0000000000000002", "a b+c"]


def post_form(client, conditions, fields, data=b"data"):
    policy = {"expiration": "2999-01-01T00:00:00Z", "conditions": [{"bucket": "bucket"}, *conditions]}
    encoded = base64.b64encode(json.dumps(policy).encode()).decode()
    fields = fields | {"AWSAccessKeyId": client.key.access, "policy": encoded}
    fields["signature"] = sign_v2(client.key, encoded)
    part = "--B\r\nContent-Disposition: form-data; name="
    head = "".join(f'{part}"{name}"\r\n\r\n{value}\r\n' for name, value in fields.items())
    body = f'{head}{part}"file"; filename="cat.txt"\r\n\r\n'.encode() + data + b"\r\n--B--\r\n"
    browser = s3.Client(client.host, client.port, None)
    return browser.request("POST", "/bucket", body, headers={"Content-Type": "multipart/form-data; boundary=B"})


def test_browsers_upload_with_forms_and_follow_cors_rules(box):
    gateway, client, bucket = gateway_and_mount(box)
    rules = [["starts-with", "$key", "up/"], ["content-length-range", 1, 2 * s3.MIB], ["starts-with", "$tagging", ""],
             ["starts-with", "$success_action_redirect", ""]]
    data = os.urandom(2 * s3.MIB)
    assert post_form(client, rules, {"key": "up/${filename}", "tagging": PUT_TAGS.decode()}, data).status == 204
    assert client.get("/bucket/up/cat.txt") == data
    assert client.expect(200, "GET", "/bucket/up/cat.txt", query={"tagging": ""}).texts("Value") == ["v"]
    reply = post_form(client, rules, {"key": "up/b", "success_action_redirect": "http://site/done"})
    assert reply.status == 303 and reply.headers["Location"].startswith("http://site/done?bucket=bucket&key=up%2Fb&")
    for code, fields, body in (("AccessDenied", {"key": "other"}, b"x"), ("InvalidArgument", {"key": "up/../x"}, b"x"),
                               ("EntityTooLarge", {"key": "up/c/d"}, data + b"x"),
                               ("EntityTooSmall", {"key": "up/c"}, b""),
                               ("AccessDenied", {"key": "up/c", "x-amz-meta-a": "1"}, b"x")):
        assert post_form(client, rules, fields, body).code() == code
    assert entries(bucket) == ["up", "up/b", "up/cat.txt"]

    browser, origin = gateway.client(None), {"Origin": "http://a.site", "Access-Control-Request-Method": "PUT"}
    refused(client, 404, "NoSuchCORSConfiguration", "GET", "/bucket", query={"cors": ""})
    client.put("/bucket", b"<CORSConfiguration><CORSRule><AllowedOrigin>http://*.site</AllowedOrigin>"
               b"<AllowedMethod>PUT</AllowedMethod></CORSRule></CORSConfiguration>", query={"cors": ""})
    for status, method in ((200, "OPTIONS"), (403, "PUT")):
        reply = browser.expect(status, method, "/bucket/key", headers=origin)
        assert reply.headers["Access-Control-Allow-Origin"] == "http://a.site"
    browser.expect(400, "OPTIONS", "/bucket/key")
    client.expect(204, "DELETE", "/bucket", query={"cors": ""})
    browser.expect(403, "OPTIONS", "/bucket/key", headers=origin)

    refused(client, 404, "NoSuchTagSet", "GET", "/bucket", query={"tagging": ""})
    client.expect(204, "PUT", "/bucket", PUT_TAGS, query={"tagging": ""})
    assert client.expect(200, "GET", "/bucket", query={"tagging": ""}).texts("Key") == ["k"]


@for_kinds("sharded-replica3", "disperse")
def metadata_survives_heal_and_rebalance_and_lapses_at_a_write(box, kind):
    gateway, client, bucket = gateway_and_mount(box, kind)
    volume = gateway.volume
    volume.kill_brick(index=0)
    objects = {f"{number}.txt": os.urandom(5 * s3.MIB if number < 2 else 100) for number in range(12)}
    for name, data in objects.items():
        client.put(f"/bucket/{name}", data, headers={"Content-Type": "a/b"})
    etags = {name: etag_of(data) for name, data in objects.items()}
    volume.restart_brick()
    volume.node.gluster("volume", "heal", volume.name)
    wait_for("the end of heal", lambda: healed(volume), timeout_s=120, poll_s=1)
    volume.kill_brick(index=1)
    assert {name: client.head(f"/bucket/{name}")["ETag"] for name in objects} == etags
    volume.restart_brick()
    rebalance.add_brick(volume, 3)
    volume.node.gluster("volume", "rebalance", volume.name, "start")
    assert int(rebalance.wait_until_done(volume, "rebalance", volume.name)["files"]) > 0
    assert client.listing("/bucket") == etags
    assert {name: client.head(f"/bucket/{name}")["ETag"] for name in objects} == etags

    (bucket / "2.txt").rename(bucket / "moved.txt")
    assert client.head("/bucket/moved.txt")["Content-Type"] == "a/b"
    (bucket / "moved.txt").write_bytes(bytes(100))
    headers = client.head("/bucket/moved.txt")
    assert headers["Content-Type"] == "text/plain" and headers["ETag"].endswith('-1"')


def resident_mib(pid):
    with open(f"/proc/{pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) >> 10


@timeout(400)
def test_a_thousand_stalled_transfers_neither_exhaust_nor_block_the_gateway(box):
    gateway, client, bucket = gateway_and_mount(box)
    data = os.urandom(32 * s3.MIB)
    client.put("/bucket/large", data)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    stalled = [connect(client) for _ in range(1000)]
    for number, connection in enumerate(stalled):
        if number % 2:
            connection.sendall(signed_head(client, "GET", "/bucket/large", {}))
            continue
        connection.sendall(signed_head(client, "PUT", f"/bucket/{number}", {"content-length": len(data)}))
        connection.setblocking(False)
        connection.send(data[:s3.MIB - 1])
    client.put("/bucket/small", b"data")
    wait_for("a large download", lambda: client.request("GET", "/bucket/large").body == data, timeout_s=250)
    for connection in stalled:
        connection.close()
    wait_for("the cleanup", lambda: entries(bucket) == ["large", "small"], timeout_s=100, poll_s=1)
    assert resident_mib(gateway.pid()) < 600
