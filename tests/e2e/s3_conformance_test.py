"""Corner cases of the S3 API on which clients and Amazon's API reference agree."""

import os
from xml.etree import ElementTree

from e2e.s3_protocol_test import post_form
from lib import s3
from lib.s3_wire import entries, gateway_and_mount, refused
from lib.shell import run

LONG_AGO = "Sat, 01 Jan 2000 00:00:00 GMT"


def delete_listed(client, key, elements):
    """Sends a DeleteObjects for one key, and returns the code of its error or None."""
    conditions = "".join(f"<{name}>{value}</{name}>" for name, value in elements.items())
    body = f"<Delete><Object><Key>{key}</Key>{conditions}</Object></Delete>".encode()
    codes = client.expect(200, "POST", "/bucket", body, query={"delete": ""}).texts("Code")
    return codes[0] if codes else None


def test_a_deletion_can_depend_on_the_size_and_the_time(box):
    _, client, bucket = gateway_and_mount(box)
    size, time = "x-amz-if-match-size", "x-amz-if-match-last-modified-time"
    client.put("/bucket/a", b"data")
    modified = client.head("/bucket/a")["Last-Modified"]
    for headers in ({size: 0}, {time: LONG_AGO}, {size: 4, time: modified, "If-Match": '"other"'}):
        refused(client, 412, "PreconditionFailed", "DELETE", "/bucket/a", headers=headers)
    for headers in ({size: "four"}, {size: ""}, {time: "yesterday"}):
        refused(client, 400, "InvalidArgument", "DELETE", "/bucket/a", headers=headers)
    refused(client, 501, "NotImplemented", "PUT", "/bucket/a", b"other", headers={size: 0})
    refused(client, 501, "NotImplemented", "DELETE", "/bucket/a", headers={"x-amz-if-match-initiated-time": LONG_AGO})
    assert client.get("/bucket/a") == b"data"
    for _ in range(2):  # the second deletion finds no object
        client.expect(204, "DELETE", "/bucket/a", headers={size: 4, time: modified})
    assert client.listing("/bucket") == {}

    client.put("/bucket/b", b"data")
    listed = client.expect(200, "GET", "/bucket").texts("LastModified")[0]
    assert delete_listed(client, "b", {"Size": 5}) == "PreconditionFailed"
    assert delete_listed(client, "b", {"LastModifiedTime": LONG_AGO}) == "PreconditionFailed"
    assert delete_listed(client, "b", {"Size": -1}) == "InvalidArgument"
    assert client.get("/bucket/b") == b"data"
    assert delete_listed(client, "b", {"Size": 4, "LastModifiedTime": listed}) is None
    assert entries(bucket) == []


def test_an_unknown_canned_acl_is_an_invalid_argument(box):
    _, client, _ = gateway_and_mount(box)
    refused(client, 400, "InvalidArgument", "PUT", "/bucket", query={"acl": ""}, headers={"x-amz-acl": "privat"})
    refused(client, 400, "InvalidArgument", "PUT", "/bucket/a", headers={"x-amz-acl": "privat"})
    refused(client, 501, "NotImplemented", "PUT", "/bucket/a", headers={"x-amz-acl": "bucket-owner-read"})
    assert client.listing("/bucket") == {}


def test_the_document_that_answers_a_form_has_no_namespace(box):
    _, client, _ = gateway_and_mount(box)
    fields = {"key": "a", "success_action_status": "201"}
    reply = post_form(client, [{name: value} for name, value in fields.items()], fields)
    assert reply.status == 201 and ElementTree.fromstring(reply.body).findtext("Key") == "a"


def test_a_download_keeps_its_object_when_that_is_replaced_or_deleted(box):
    _, client, bucket = gateway_and_mount(box, "replica3")
    data = os.urandom(32 * s3.MIB)  # more than the buffers of the gateway and the sockets hold
    for remove in (lambda: client.put("/bucket/a", b"new"), (bucket / "a").unlink):
        client.put("/bucket/a", data)
        connection = client.begin("GET", "/bucket/a")
        response = connection.getresponse()
        first = response.read(1)
        remove()
        assert first + response.read() == data
        connection.close()


def test_a_refusal_by_the_volume_names_the_remedy(box):
    gateway, client, _ = gateway_and_mount(box)
    other = gateway.client(gateway.add_key("ben", 1001))
    assert b"create-buckets" in refused(other, 403, "AccessDenied", "PUT", "/other").body
    assert b"through a mount" in refused(other, 403, "AccessDenied", "PUT", "/bucket/a").body
    assert b"s3.public-buckets" in refused(gateway.client(None), 403, "AccessDenied", "GET", "/bucket").body
    gateway.volume.kill_brick()
    assert b"gluster health" in refused(client, 503, "ServiceUnavailable", "PUT", "/bucket/a").body


def test_curl_signs_a_query_in_the_form_that_the_guide_gives(box):
    _, client, _ = gateway_and_mount(box)
    client.create_upload("/bucket/d/a")
    output = run(["curl", "--silent", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3",
                  "--user", f"{client.key.access}:{client.key.secret}", "-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD",
                  f"{client.url}/bucket?delimiter=%2F&uploads="]).stdout
    assert "<CommonPrefixes><Prefix>d/</Prefix>" in output, output
