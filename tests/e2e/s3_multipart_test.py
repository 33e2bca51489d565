"""Multipart uploads at the level of requests, through several gateways."""

import base64
import hashlib
import os
import zlib

from lib import s3
from lib.case import timeout
from lib.pool import PoolVolume, make_pool
from lib.s3 import MIB
from lib.s3_wire import entries, gateway_and_mount, refused
from lib.shell import wait_for

PART = 5 * MIB


def etag_of_parts(parts):
    return f'"{hashlib.md5(b"".join(hashlib.md5(part).digest() for part in parts)).hexdigest()}-{len(parts)}"'


def part_list(parts):
    """`parts` maps each number to its data."""
    items = (f"<Part><PartNumber>{number}</PartNumber><ETag>{hashlib.md5(data).hexdigest()}</ETag></Part>"
             for number, data in parts.items())
    return f"<CompleteMultipartUpload>{''.join(items)}</CompleteMultipartUpload>".encode()


class Upload:
    """Sends each request to the next gateway."""

    def __init__(self, clients, bucket, key, headers=None):
        self.clients, self.file, self.path = list(clients), bucket / key, f"/bucket/{key}"
        reply = self.client().expect(200, "POST", self.path, query={"uploads": ""}, headers=headers)
        self.query = {"uploadId": reply.texts("UploadId")[0]}
        [self.data_file] = [path.stat().st_ino for path in self.file.parent.glob(f".{self.file.name}.s3m-*")]

    def client(self):
        self.clients.append(self.clients.pop(0))
        return self.clients[0]

    def put(self, number, data):
        return self.client().put(self.path, data, query=self.query | {"partNumber": number})

    def begin(self, number, length):
        return self.client().begin("PUT", self.path, length, query=self.query | {"partNumber": number})

    def complete(self, parts, headers=None):
        """Checks the object, and returns whether it is the data file, whose parts were not copied."""
        for _ in range(2):
            reply = self.client().expect(200, "POST", self.path, part_list(parts), query=self.query, headers=headers)
            assert reply.texts("ETag") == [etag_of_parts(parts.values())], reply.body
        reply = self.client().expect(200, "GET", self.path)
        assert reply.body == b"".join(parts.values()) and reply.headers["ETag"] == etag_of_parts(parts.values())
        return self.file.stat().st_ino == self.data_file


def check_orders_and_sizes(clients, bucket):
    a, b, c, tail = (os.urandom(size) for size in (PART, PART, PART + 1, 1000))
    upload = Upload(clients, bucket, "d/equal")
    for number, data in ((2, b), (3, tail), (1, a)):
        upload.put(number, data)
    assert len(os.listdir(bucket / "d")) == 1, "a part is not in the data file"
    assert upload.complete({1: a, 2: b, 3: tail})
    reply = clients[0].expect(206, "GET", upload.path, query={"partNumber": 2})
    assert reply.body == b and reply.headers["x-amz-mp-parts-count"] == "3"
    refused(clients[0], 400, "InvalidPart", "GET", upload.path, query={"partNumber": 4})

    upload = Upload(clients, bucket, "d/repeated")
    for number, data in ((1, a), (2, b), (2, a), (2, tail), (1, b)):
        upload.put(number, data)
    cut_off = upload.begin(1, PART)
    cut_off.send(a[:2 * MIB])
    cut_off.close()
    assert upload.complete({1: b, 2: tail})

    upload = Upload(clients, bucket, "d/unequal")
    for number, data in ((1, a), (2, c), (3, tail), (7, b)):
        upload.put(number, data)
    assert not upload.complete({1: a, 2: c, 7: b})


def check_late_part(clients, bucket):
    first, late = os.urandom(PART), os.urandom(PART)
    upload = Upload(clients, bucket, "d/late")
    slow = upload.begin(1, PART)
    slow.send(late[:2 * MIB])
    wait_for("the first bytes", lambda: any(path.stat().st_size for path in (bucket / "d").glob(".late.*")))
    upload.put(1, first)
    assert not upload.complete({1: first})
    slow.send(late[2 * MIB:])
    assert s3.finish(slow).code() == "NoSuchUpload"
    assert clients[0].get(upload.path) == first


def check_three_gateways(box, *form):
    nodes = make_pool(box, 3)
    gateway, client = s3.with_bucket(PoolVolume.across(nodes, *form))
    clients = [gateway.client(client.key, node) for node in nodes]
    bucket = nodes[0].mount(nodes[0], "vol") / "bucket"
    check_orders_and_sizes(clients, bucket)
    check_late_part(clients, bucket)
    assert entries(bucket) == ["d", "d/equal", "d/late", "d/repeated", "d/unequal"]
    assert len(entries(bucket.parent / ".glusterfs-s3")) == 1


@timeout(300)
def test_parts_arrive_anywhere_in_any_order_on_a_replicated_volume(box):
    check_three_gateways(box, "replica", "3")


@timeout(300)
def test_parts_arrive_anywhere_in_any_order_on_a_dispersed_volume(box):
    check_three_gateways(box, "disperse", "3", "redundancy", "1")


def check_refused_completions(client, bucket):
    upload = Upload([client], bucket, "e/key")
    parts = {1: os.urandom(PART), 2: b"small", 3: b"last"}
    for number, data in parts.items():
        upload.put(number, data)
    for code, body in (("MalformedXML", part_list({})), ("InvalidPart", part_list({4: b""})),
                       ("InvalidPart", part_list({2: b"other"})), ("EntityTooSmall", part_list(parts)),
                       ("InvalidPartOrder", part_list({2: b"small", 1: parts[1]}))):
        refused(client, 400, code, "POST", upload.path, body, query=upload.query)
    refused(client, 404, "NoSuchKey", "POST", upload.path, part_list({3: b"last"}), query=upload.query,
            headers={"If-Match": "*"})
    refused(client, 404, "NoSuchUpload", "GET", "/bucket/other", query=upload.query)
    refused(client, 404, "NoSuchUpload", "GET", upload.path, query={"uploadId": "../.."})
    page = client.expect(200, "GET", upload.path, query=upload.query | {"part-number-marker": 1, "max-parts": 1})
    assert (page.texts("PartNumber"), page.texts("Size"), page.texts("IsTruncated")) == (["2"], ["5"], ["true"])
    assert client.expect(200, "GET", "/bucket", query={"uploads": ""}).texts("UploadId") == [upload.query["uploadId"]]
    client.expect(204, "DELETE", upload.path, query=upload.query)
    refused(client, 404, "NoSuchUpload", "DELETE", upload.path, query=upload.query)
    assert entries(bucket) == []


def check_checksums_and_copies(client, bucket):
    def encoded(number):
        return base64.b64encode(number.to_bytes(4, "big")).decode()

    parts = {1: os.urandom(PART), 2: b"tail"}
    whole = b"".join(parts.values())
    composite = zlib.crc32(b"".join(zlib.crc32(data).to_bytes(4, "big") for data in parts.values()))
    client.put("/bucket/source", b"head" + whole)
    for kind, checksum in (("FULL_OBJECT", encoded(zlib.crc32(whole))), ("COMPOSITE", encoded(composite) + "-2")):
        upload = Upload([client], bucket, kind, {"x-amz-checksum-algorithm": "CRC32", "x-amz-checksum-type": kind})
        client.put(upload.path, query=upload.query | {"partNumber": 1},
                   headers={"x-amz-copy-source": "bucket/source", "x-amz-copy-source-range": f"bytes=4-{PART + 3}"})
        assert upload.put(2, b"tail").headers["x-amz-checksum-crc32"] == encoded(zlib.crc32(b"tail"))
        refused(client, 400, "BadDigest", "POST", upload.path, part_list(parts), query=upload.query,
                headers={"x-amz-checksum-crc32": "AAAAAA=="})
        assert upload.complete(parts, {"x-amz-checksum-crc32": checksum, "If-None-Match": "*"})
        headers = client.expect(200, "HEAD", upload.path, headers={"x-amz-checksum-mode": "ENABLED"}).headers
        assert (headers["x-amz-checksum-crc32"], headers["x-amz-checksum-type"]) == (checksum, kind)


@timeout(300)
def test_completion_checks_its_parts_and_checksums(box):
    gateway, client, bucket = gateway_and_mount(box, "sharded-distribute")
    check_refused_completions(client, bucket)
    check_checksums_and_copies(client, bucket)
    bucket.chmod(0o777)
    ben, carl = (gateway.client(gateway.add_key(name, uid)) for name, uid in (("ben", 1001), ("carl", 1002)))
    query = {"uploadId": ben.create_upload("/bucket/his/key")}
    refused(carl, 403, "AccessDenied", "DELETE", "/bucket/his/key", query=query)
    client.expect(204, "DELETE", "/bucket/his/key", query=query)
    assert entries(bucket) == ["COMPOSITE", "FULL_OBJECT", "source"]
