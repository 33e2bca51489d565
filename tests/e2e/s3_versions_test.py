"""Versioning: every call, the listing's order, and the effect of mounts, quota, the recycle bin and WORM."""

import os
import random
from concurrent.futures import ThreadPoolExecutor

from lib import kinds, quota, recycle, s3
from lib.case import timeout
from lib.s3 import MIB
from lib.s3_policies import set_policy, statement
from lib.s3_versions import (Version, delete_version, delete_versions, get_version, pages, put_version, set_versioning,
                             versions)
from lib.s3_wire import gateway_and_mount, refused
from lib.shell import wait_for
from lib.users import User


def versioned(box, kind="single", options=()):
    gateway, client, bucket = gateway_and_mount(box, kind, options)
    set_versioning(client, "/bucket")
    return gateway, client, bucket


@kinds.for_kinds("single", "2x3", "disperse", "stripe", "sharded-distribute")
def each_step_can_be_undone(box, kind):
    _, client, bucket = gateway_and_mount(box, kind)
    path, key, large = "/bucket/d/k", "d/k", os.urandom(9 * MIB)
    assert put_version(client, path, b"first") is None
    set_versioning(client, "/bucket")
    second, third = put_version(client, path, large), put_version(client, path, b"third")
    assert (bucket / key).read_bytes() == b"third" and client.head(path)["x-amz-version-id"] == third
    marker = delete_version(client, path)
    assert versions(client, "/bucket") == [
        Version(key, marker, True), Version(key, third), Version(key, second), Version(key, "null")]
    assert client.listing("/bucket") == {} and os.listdir(bucket) == [".ashlar-s3"]
    reply = refused(client, 404, "NoSuchKey", "GET", path)
    assert (reply.headers["x-amz-delete-marker"], reply.headers["x-amz-version-id"]) == ("true", marker)
    refused(client, 405, "MethodNotAllowed", "GET", path, query={"versionId": marker})
    refused(client, 409, "BucketNotEmpty", "DELETE", "/bucket")
    assert get_version(client, path, second) == large

    for removed, current in (marker, b"third"), (third, large), (second, b"first"):
        assert delete_version(client, path, removed) == removed
        assert client.get(path) == current == (bucket / key).read_bytes()
    refused(client, 404, "NoSuchVersion", "GET", path, query={"versionId": second})
    delete_version(client, path, second)
    delete_version(client, path, "null")
    assert versions(client, "/bucket") == [] and os.listdir(bucket / ".ashlar-s3/old") == []
    client.delete("/bucket")


def test_all_calls_take_and_return_versions(box):
    _, client, _ = versioned(box)
    first = put_version(client, "/bucket/a", b"first", headers={"x-amz-tagging": "n=1", "If-None-Match": "*"})
    refused(client, 412, "PreconditionFailed", "PUT", "/bucket/a", headers={"If-None-Match": "*"})
    upload = client.create_upload("/bucket/a")
    client.complete_upload("/bucket/a", upload, [client.put_part("/bucket/a", upload, 1, b"second")])
    old = {"versionId": first}
    assert client.expect(200, "GET", "/bucket/a", query={"tagging": ""} | old).texts("Value") == ["1"]
    client.expect(204, "DELETE", "/bucket/a", query={"tagging": ""} | old)
    assert client.expect(200, "GET", "/bucket/a", query={"attributes": ""} | old,
                         headers={"x-amz-object-attributes": "ObjectSize"}).texts("ObjectSize") == ["5"]
    copied = client.put("/bucket/a", headers={"x-amz-copy-source": f"/bucket/a?versionId={first}"}).headers
    assert copied["x-amz-copy-source-version-id"] == first and client.get("/bucket/a") == b"first"
    client.put("/bucket/a", headers={"x-amz-copy-source": "/bucket/a", "x-amz-metadata-directive": "REPLACE"})
    assert len(versions(client, "/bucket")) == 4

    refused(client, 412, "PreconditionFailed", "DELETE", "/bucket/a", query=old, headers={"x-amz-if-match-size": 6})
    deleted = client.expect(200, "POST", "/bucket", b"<Delete><Object><Key>a</Key></Object></Delete>",
                            query={"delete": ""})
    marker, = deleted.texts("DeleteMarkerVersionId")
    refused(client, 400, "InvalidRequest", "PUT", "/bucket/b",
            headers={"x-amz-copy-source": f"/bucket/a?versionId={marker}"})
    refused(client, 404, "NoSuchKey", "PUT", "/bucket/a", headers={"If-Match": "*"})
    refused(client, 400, "InvalidArgument", "GET", "/bucket/a", query={"versionId": "1"})
    client.put("/bucket/a/below")
    refused(client, 409, "ExistingObjectIsDirectory", "DELETE", "/bucket/a", query={"versionId": marker})
    assert put_version(client, "/bucket/directory/") is None
    assert versions(client, "/bucket", prefix="dir") == [Version("directory/", "null")]
    assert set_versioning(client, "/bucket", "enabled", 400).code() == "MalformedXML"


def test_a_suspended_bucket_keeps_one_null_version(box):
    _, client, _ = gateway_and_mount(box)
    client.put("/bucket/a", b"before")
    set_versioning(client, "/bucket")
    kept = put_version(client, "/bucket/a", b"kept")
    set_versioning(client, "/bucket", "Suspended")
    assert client.expect(200, "GET", "/bucket", query={"versioning": ""}).texts("Status") == ["Suspended"]
    for body in b"one", b"two":
        assert put_version(client, "/bucket/a", body) is None
        assert versions(client, "/bucket") == [Version("a", "null"), Version("a", kept)]
        assert get_version(client, "/bucket/a", "null") == body
    for _ in range(2):
        assert delete_version(client, "/bucket/a") == "null"
        assert versions(client, "/bucket") == [Version("a", "null", True), Version("a", kept)]
    delete_version(client, "/bucket/a", "null")
    assert client.get("/bucket/a") == b"kept"


def test_a_slow_upload_does_not_destroy_the_first_versions(box):
    _, client, bucket = gateway_and_mount(box)
    slow = client.begin("PUT", "/bucket/a", s3.MIB)
    wait_for("the temporary file", lambda: os.listdir(bucket))
    set_versioning(client, "/bucket")
    first = put_version(client, "/bucket/a", b"fast")
    slow.send(bytes(s3.MIB))
    last = s3.finish(slow).headers["x-amz-version-id"]
    assert versions(client, "/bucket") == [Version("a", last), Version("a", first)]


def test_mounts_make_no_versions_and_bring_none_back(box):
    gateway, client, bucket = versioned(box, "distribute")
    first, second = (put_version(client, "/bucket/a", body) for body in (b"first", b"second"))
    (bucket / "a").write_text("changed")
    refused(client, 404, "NoSuchVersion", "GET", "/bucket/a", query={"versionId": second})
    (bucket / "a").unlink()
    refused(client, 404, "NoSuchKey", "GET", "/bucket/a")
    marker, old = versions(client, "/bucket")
    assert marker.is_marker and old.id == first

    bucket.chmod(0o777)
    other = gateway.client(gateway.add_key("ben", 1001))
    refused(other, 403, "AccessDenied", "GET", "/bucket", query={"versions": ""})
    for method in "GET", "DELETE":
        refused(other, 403, "AccessDenied", method, "/bucket/a", query={"versionId": first})
    set_policy(client, "/bucket", statement("Allow", "ben", "GetObjectVersion", "bucket/a"))
    assert get_version(other, "/bucket/a", first) == b"first"
    bucket.chmod(0o755)
    refused(other, 403, "AccessDenied", "DELETE", "/bucket/no-marker")
    delete_version(client, "/bucket/a", marker.id)
    assert (bucket / "a").read_text() == "first"


def test_a_copy_of_xattrs_onto_the_bucket_does_not_switch_its_settings_off(box):
    gateway, client, bucket = versioned(box, "distribute")
    set_policy(client, "/bucket", statement("Deny", "*", "DeleteObject", "bucket/*"))
    first = put_version(client, "/bucket/a", b"first")
    with User(1000).acting():  # as rsync -X does with the xattrs that its source lacks
        os.removexattr(bucket, "user.ashlar.s3.configured")
    for _ in range(2):
        client.put("/bucket/a", b"later")
        assert get_version(client, "/bucket/a", first) == b"first"
        refused(client, 403, "AccessDenied", "DELETE", "/bucket/a")
        gateway.kill()
        wait_for("the next gateway", lambda: client.request("HEAD", "/bucket/a").status == 200)


@timeout(300)
def test_listings_equal_a_sorted_list_and_survive_deletions_between_pages(box):
    _, client, _ = versioned(box, "distribute")
    draw = random.Random(1)
    keys = ["a", "a-b", "a.b", "a0", "a-b-c", "b/a", "b/a-", "b-/x", "b0", "c/d/e", "c/d-e", "c/d/f", "é"]

    def fill(key):
        made = [Version(key, delete_version(client, f"/bucket/{key}"), True) if draw.random() < 0.3 else
                Version(key, put_version(client, f"/bucket/{key}")) for _ in range(draw.randint(1, 4))]
        return made[::-1]

    with ThreadPoolExecutor(4) as pool:
        expected = [version for made in pool.map(fill, sorted(keys, key=str.encode)) for version in made]
    for prefix, delimiter in ("", ""), ("", "/"), ("", "-"), ("a", ""), ("b/", "/"), ("c/d", "/"), ("z", ""):
        def grouped(version):
            head, found, _ = version.key[len(prefix):].partition(delimiter) if delimiter else ("", "", "")
            return prefix + head + found if found else version

        wanted = list(dict.fromkeys(grouped(version) for version in expected if version.key.startswith(prefix)))
        assert versions(client, "/bucket", prefix=prefix, delimiter=delimiter, max_keys=1) == wanted
        found = versions(client, "/bucket", prefix=prefix, delimiter=delimiter)
        assert sorted(map(str, found)) == sorted(map(str, wanted))
    assert versions(client, "/bucket", key_marker="a", version_id_marker=expected[0].id) == expected[1:]
    seen = []
    for page in pages(client, "/bucket", max_keys=3):
        seen += page
        assert delete_versions(client, "/bucket", page) == []
    assert seen == expected
    client.delete("/bucket")


@timeout(180)
def test_concurrent_uploads_all_become_versions(box):
    _, client, _ = versioned(box, "2x3")
    with ThreadPoolExecutor(8) as pool:
        ids = list(pool.map(lambda number: put_version(client, "/bucket/a", b"%d" % number), range(24)))
    assert sorted(version.id for version in versions(client, "/bucket")) == sorted(ids)
    assert [int(get_version(client, "/bucket/a", one)) for one in ids] == list(range(24))


@timeout(180)
def test_old_versions_count_against_the_quota_which_never_prevents_a_deletion(box):
    gateway, client, bucket = versioned(box, "replica3", recycle.ON)
    volume = gateway.volume
    quota.quota(volume, "enable")
    first, second = (put_version(client, "/bucket/d/a", os.urandom(MIB)) for _ in range(2))
    client.put("/bucket/e/b", b"data")
    quota.quota(volume, "limit-usage", "/bucket", "1MB")
    wait_for("the usage", lambda: 2 * MIB <= quota.used(volume, "/bucket") < 3 * MIB, poll_s=0.5)
    refused(client, 403, "QuotaExceeded", "PUT", "/bucket/c", b"data")
    quota.quota(volume, "limit-objects", "/bucket", "1")
    delete_version(client, "/bucket/e/b", delete_version(client, "/bucket/e/b"))
    for version in delete_version(client, "/bucket/d/a"), second, first:
        delete_version(client, "/bucket/d/a", version)
    wait_for("the freed space", lambda: quota.used(volume, "/bucket") < MIB, poll_s=0.5)
    kept = recycle.listed(volume.node.mount(volume.node, volume.name), "--all", uid=1000)
    assert all(path.endswith("/") for path in kept), kept


def test_versioning_is_refused_with_worm_and_works_with_root_squash(box):
    gateway, client, _ = versioned(box, "distribute", (("server.root-squash", "on"),))
    first = put_version(client, "/bucket/d/a", b"first")
    client.put("/bucket/d/a", b"second")
    delete_version(client, "/bucket/d/a")
    assert get_version(client, "/bucket/d/a", first) == b"first"
    assert delete_versions(client, "/bucket", versions(client, "/bucket")) == []
    client.delete("/bucket")
    client.put("/bucket")
    gateway.volume.set("features.worm-file-level", "on")
    wait_for("the refusal", lambda: client.request("PUT", "/bucket", query={"versioning": ""}, body=(
        b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")).status == 501)
