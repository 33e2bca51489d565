"""What applications need when they come from another S3 server: their old keys, and GetObjectAttributes."""

import os

from lib import s3
from lib.s3 import MIB
from lib.s3_wire import gateway_and_mount, refused
from lib.shell import wait_for


def test_an_imported_key_works_and_its_secret_is_not_logged(box):
    gateway, _, _ = gateway_and_mount(box)
    key = s3.Key("backup-user@old.example", " old secret#with:odd,signs/+=%41\\\"' ")

    def add(name, lines):
        return gateway.command("key", "add", name, "uid", 7, "gid", 7, "import", "create-buckets", stdin=lines,
                               check=False)

    for lines in ("", "only-one\n", "ab\nlong enough\n", "with space\nlong enough\n", "valid\nshort\n",
                  "valid\nnot ascii é\n", f"valid\n{'x' * 129}\n"):
        assert add("wrong", lines).returncode != 0, lines
    assert add("former", f'{key.access} \r\n "{key.secret}"\r\n').stdout == "volume s3: success\n"
    assert "another key has this access key" in add("again", f"{key.access}\nanother secret\n").stderr
    wait_for("the key", lambda: gateway.knows(key))
    gateway.client(key).put("/moved")
    logs = gateway.volume.node.run(["grep", "-rlF", "old secret", "/var/log/glusterfs"], check=False)
    assert logs.stdout == ""


def test_the_attributes_of_an_object_list_its_parts_in_pages(box):
    _, client, _ = gateway_and_mount(box)

    def attributes(key, names="ETag,Checksum,ObjectParts,StorageClass,ObjectSize", **headers):
        headers = {f"x-amz-{name.replace('_', '-')}": value for name, value in headers.items()}
        return client.request("GET", f"/bucket/{key}", query={"attributes": ""},
                              headers={"x-amz-object-attributes": names, **headers})

    etag = client.put("/bucket/a", b"123456789", headers={"x-amz-checksum-crc32": "y/Q5Jg=="}).headers["ETag"]
    reply = attributes("a")
    assert [reply.texts(name) for name in ("ETag", "ChecksumCRC32", "ObjectSize", "StorageClass", "ObjectParts")] == [
        [etag.strip('"')], ["y/Q5Jg=="], ["9"], ["STANDARD"], []]
    assert attributes("a", "ObjectSize").texts("ETag") == []
    assert (attributes("a", "Size").code(), attributes("b").code()) == ("InvalidArgument", "NoSuchKey")
    refused(client, 400, "InvalidRequest", "GET", "/bucket/a", query={"attributes": ""})

    upload, parts = client.create_upload("/bucket/m"), [os.urandom(5 * MIB)] * 2 + [b"end"]
    client.complete_upload("/bucket/m", upload,
                           [client.put_part("/bucket/m", upload, number, part) for number, part in enumerate(parts, 1)])
    names = "PartsCount", "PartNumber", "Size", "IsTruncated", "NextPartNumberMarker"
    assert list(map(attributes("m", max_parts=2).texts, names)) == [
        ["3"], ["1", "2"], [str(5 * MIB)] * 2, ["true"], ["2"]]
    assert list(map(attributes("m", part_number_marker=2).texts, names)) == [["3"], ["3"], ["3"], ["false"], ["3"]]
