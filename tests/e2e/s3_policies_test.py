"""Bucket policies decide each request, and the settings of a bucket are out of its users' reach."""

import os

from e2e.s3_lifecycle_test import problem_codes
from lib.s3_locks import WITH_LOCK
from lib.s3_policies import POLICY, policy, set_policy, statement
from lib.s3_versions import Version, delete_version, delete_versions, put_version, set_versioning
from lib.s3_wire import gateway_and_mount, refused, upload_form
from lib.shell import run, wait_for


def test_a_policy_admits_a_key_to_exactly_what_it_names(box):
    gateway, owner, bucket = gateway_and_mount(box, "distribute")
    host = gateway.client(gateway.add_key("host", 1001))
    reader = gateway.client(gateway.add_key("reader", 1002, "read-only"))
    owner.put("/bucket/other/pack", b"private")
    set_policy(owner, "/bucket",
               statement("Allow", "host", "GetObject PutObject", "bucket/own/*"),
               statement("Allow", "host", "DeleteObject", "bucket/own/locks/*"),
               statement("Allow", "host", "ListBucket", "bucket", StringLike={"s3:prefix": "own/*"}),
               statement("Allow", "reader", "*", "bucket bucket/*"))
    for key in "pack", "locks/1", "locks/2":
        host.put(f"/bucket/own/{key}", b"data")
    assert (bucket / "own/pack").stat().st_uid == 1000
    upload = host.create_upload("/bucket/own/large")
    host.complete_upload("/bucket/own/large", upload, [host.put_part("/bucket/own/large", upload, 1, b"part")])
    host.put("/bucket/own/copy", headers={"x-amz-copy-source": "/bucket/own/pack"})
    host.delete("/bucket/own/locks/1")
    both = b"<Delete><Object><Key>own/pack</Key></Object><Object><Key>own/locks/2</Key></Object></Delete>"
    assert host.expect(200, "POST", "/bucket", both, query={"delete": ""}).texts("Code") == ["AccessDenied"]
    assert list(host.listing("/bucket", "own/")) == ["own/copy", "own/large", "own/pack"]
    assert not (bucket / "own/locks").exists()
    for method, path, more in (("DELETE", "/bucket/own/pack", {}), ("GET", "/bucket/other/pack", {}),
                               ("GET", "/bucket", {}), ("GET", "/bucket", {"query": POLICY}),
                               ("DELETE", "/bucket", {"query": POLICY}), ("DELETE", "/bucket", {}),
                               ("PUT", "/bucket/own/b", {"headers": {"x-amz-copy-source": "/bucket/other/pack"}}),
                               ("PUT", "/bucket/own/b", {"headers": {"x-amz-tagging": "a=b"}})):
        refused(host, 403, "AccessDenied", method, path, **more)
    assert reader.get("/bucket/other/pack") == b"private"
    refused(reader, 403, "AccessDenied", "DELETE", "/bucket/other/pack")


def test_a_deny_binds_the_owner_and_root_can_always_remove_it(box):
    gateway, owner, _ = gateway_and_mount(box)
    root = gateway.client(gateway.add_key("root", 0))
    owner.put("/bucket/a", b"data")
    set_policy(owner, "/bucket",
               statement("Deny", "*", "GetObject", "bucket/a", NotIpAddress={"aws:SourceIp": "10.0.0.0/8"}))
    assert owner.get("/bucket/a") == b"data"
    set_policy(owner, "/bucket", statement("Allow", "*", "*", "bucket*"),
               statement("Deny", "*", "*", "bucket bucket/*", Bool={"aws:SecureTransport": False}))
    for client in owner, root:
        refused(client, 403, "AccessDenied", "GET", "/bucket/a")
        refused(client, 403, "AccessDenied", "PUT", "/bucket/a", query={"versionId": "null"})
    refused(owner, 403, "AccessDenied", "DELETE", "/bucket", query=POLICY)
    root.expect(204, "DELETE", "/bucket", query=POLICY)
    assert owner.get("/bucket/a") == b"data"


def test_unsigned_requests_follow_the_policy_but_never_change_the_bucket(box):
    gateway, owner, _ = gateway_and_mount(box)
    visitor = gateway.client(None)
    text = policy(statement("Allow", "*", "GetObject", "bucket/public/*")) + b"\n"
    owner.expect(204, "PUT", "/bucket", text, query=POLICY)
    assert owner.get("/bucket", query=POLICY) == text
    assert owner.expect(200, "GET", "/bucket", query={"policyStatus": ""}).texts("IsPublic") == ["true"]
    owner.put("/bucket/public/a", b"data", headers={"x-amz-acl": "public-read"})
    refused(owner, 501, "NotImplemented", "PUT", "/bucket/b", headers={"x-amz-acl": "public-read"})
    assert visitor.get("/bucket/public/a") == b"data"
    for method, path in ("GET", "/bucket"), ("PUT", "/bucket/public/b"), ("GET", "/bucket/b"), ("GET", "/missing/a"):
        refused(visitor, 403, "AccessDenied", method, path)

    set_policy(owner, "/bucket", statement("Allow", "*", "*", "bucket bucket/*"))
    visitor.put("/bucket/b", b"data")
    visitor.expect(204, "POST", "/bucket", **upload_form("c", "data"))
    assert list(visitor.listing("/bucket")) == ["b", "c", "public/a"]
    for method, query in ("PUT", POLICY), ("DELETE", POLICY), ("DELETE", {"tagging": ""}), ("DELETE", {}), ("PUT", {}):
        refused(visitor, 403, "AccessDenied", method, "/bucket", query=query)


def test_the_settings_are_hidden_and_have_no_effect_in_a_copy(box):
    gateway, owner, bucket = gateway_and_mount(box, "replica3")
    public = statement("Allow", "*", "GetObject", "*")
    (bucket / ".ashlar-s3").touch()
    refused(owner, 409, "InvalidBucketState", "PUT", "/bucket", policy(public), query=POLICY)
    (bucket / ".ashlar-s3").unlink()
    owner.put("/bucket/a", b"data")
    set_policy(owner, "/bucket", public)
    for wrong in policy(statement("Deny", "misspelled", "*", "*")), policy(public | {"NotAction": "s3:*"}), b"{":
        refused(owner, 400, "MalformedPolicy", "PUT", "/bucket", wrong, query=POLICY)
    status = (bucket / ".ashlar-s3").stat()
    assert (status.st_uid, status.st_mode & 0o777) == (0, 0o700)
    assert list(owner.listing("/bucket")) == ["a"]
    refused(owner, 400, "InvalidArgument", "PUT", "/bucket/.ashlar-s3/config")
    refused(owner, 404, "NoSuchKey", "GET", "/bucket/.ashlar-s3/config")

    run(["cp", "-a", bucket, bucket.parent / "copy"])
    refused(owner, 404, "NoSuchBucketPolicy", "GET", "/copy", query=POLICY)
    refused(gateway.client(None), 403, "AccessDenied", "GET", "/copy/a")
    (bucket.parent / "copy/.ashlar-s3/new").write_text("damaged")
    os.rename(bucket.parent / "copy/.ashlar-s3/new", bucket.parent / "copy/.ashlar-s3/config")
    refused(owner, 500, "InternalError", "GET", "/copy/a")

    refused(owner, 409, "BucketNotEmpty", "DELETE", "/bucket")
    assert gateway.client(None).get("/bucket/a") == b"data"
    gateway.volume.set("features.read-only", "on")
    wait_for("the option", lambda: owner.request("PUT", "/bucket/a", b"data").status == 403)
    refused(owner, 403, "AccessDenied", "DELETE", "/bucket", query=POLICY)
    gateway.volume.set("features.read-only", "off")
    wait_for("the option", lambda: owner.request("DELETE", "/bucket/a").status == 204)
    owner.delete("/bucket")
    owner.put("/bucket")
    refused(owner, 404, "NoSuchBucketPolicy", "GET", "/bucket", query=POLICY)


def test_renames_through_a_mount_do_not_switch_a_policy_off(box):
    _, owner, bucket = gateway_and_mount(box)
    owner.put("/bucket/a", b"data")
    set_policy(owner, "/bucket", statement("Deny", "*", "DeleteObject", "bucket/*"))
    bucket = bucket.rename(bucket.with_name("renamed"))
    refused(owner, 403, "AccessDenied", "DELETE", "/renamed/a")
    (bucket / ".ashlar-s3").rename(bucket / "tidied")
    refused(owner, 409, "InvalidBucketState", "DELETE", "/renamed/a")
    (bucket / "tidied").rename(bucket / ".ashlar-s3")
    refused(owner, 403, "AccessDenied", "DELETE", "/renamed/a")
    (bucket / ".ashlar-s3/config").unlink()
    refused(owner, 409, "InvalidBucketState", "DELETE", "/renamed/a")
    os.removexattr(bucket, "user.ashlar.s3.configured")
    owner.delete("/renamed/a")


def test_a_deny_of_either_deletion_protects_the_version_null(box):
    _, owner, _ = gateway_and_mount(box)
    owner.put("/bucket/a", b"data")
    for action in "DeleteObject", "DeleteObjectVersion":
        set_policy(owner, "/bucket", statement("Allow", "anna", "*", "bucket/*"),
                   statement("Deny", "*", action, "bucket/*"))
        delete_version(owner, "/bucket/a", expected=403)
        delete_version(owner, "/bucket/a", "null", 403)
        assert delete_versions(owner, "/bucket", [Version("a", "null")]) == ["AccessDenied"]
    set_versioning(owner, "/bucket")
    owner.put("/bucket/b")
    owner.delete("/bucket/a")
    set_versioning(owner, "/bucket", "Suspended")
    delete_version(owner, "/bucket/a", expected=403)
    owner.delete("/bucket/b")
    assert owner.get("/bucket/a", query={"versionId": "null"}) == b"data"


def test_each_deletion_of_a_batch_has_its_own_verdict(box):
    gateway, owner, _ = gateway_and_mount(box)
    host = gateway.client(gateway.add_key("host", 1001))
    set_versioning(owner, "/bucket")
    ids = [put_version(owner, "/bucket/a") for _ in range(3)]
    set_policy(owner, "/bucket",
               statement("Allow", "host", "DeleteObject", "bucket/*", Null={"s3:versionid": True}),
               statement("Allow", "host", "DeleteObjectVersion", "bucket/*", StringEquals={"s3:versionid": ids[1]}))
    host.delete("/bucket/a")
    assert delete_versions(host, "/bucket", [Version("a", one) for one in ids]) == ["AccessDenied"] * 2
    assert [owner.request("GET", "/bucket/a", query={"versionId": one}).status for one in ids] == [200, 404, 200]


def test_a_request_for_a_version_does_not_evade_a_deny(box):
    gateway, owner, bucket = gateway_and_mount(box, options=(("s3.public-buckets", "bucket"),))
    visitor, other = gateway.client(None), gateway.client(gateway.add_key("other", 1001))
    bucket.chmod(0o755)
    for key in "private/a", "b":
        owner.put(f"/bucket/{key}", b"data")
    null = {"versionId": "null"}
    wait_for("the mode", lambda: visitor.request("GET", "/bucket/b").status == 200)
    refused(visitor, 403, "AccessDenied", "GET", "/bucket/b", query=null)
    denials = statement("Deny", "*", "GetObject", "bucket/private/*"), statement("Deny", "*", "ListBucket", "bucket")
    for more in (), (statement("Allow", "*", "Get* List*", "bucket bucket/*"),):
        set_policy(owner, "/bucket", *denials, *more)
        for client in visitor, other:
            refused(client, 403, "AccessDenied", "GET", "/bucket/private/a", query=null)
            refused(client, 403, "AccessDenied", "GET", "/bucket", query={"versions": ""})
        assert other.get("/bucket/b", query=null) == b"data"
        assert other.expect(200, "GET", "/").texts("Name") == []
    assert owner.expect(200, "GET", "/").texts("Name") == ["bucket"]


def test_one_policy_gives_each_user_a_folder_and_refusals_name_the_action(box):
    gateway, owner, _ = gateway_and_mount(box)
    ben = gateway.client(gateway.add_key("ben", 1001))
    owner.put("/private")
    owner.put("/bucket/carl/diary", b"private")
    set_policy(owner, "/bucket", statement("Allow", "*", "GetObject PutObject", "bucket/${aws:username}/*"),
               statement("Allow", "*", "ListBucket", "bucket", StringLike={"s3:prefix": "${aws:username}/*"}))
    ben.put("/bucket/ben/note", b"mine")
    assert list(ben.listing("/bucket", "ben/")) == ["ben/note"]
    assert ben.expect(200, "GET", "/").texts("Name") == ["bucket"]
    for method, path, more, needed in (
            ("GET", "/bucket/carl/diary", {}, "s3:GetObject on arn:aws:s3:::bucket/carl/diary"),
            ("DELETE", "/bucket/ben/note", {}, "s3:DeleteObject on arn:aws:s3:::bucket/ben/note"),
            ("GET", "/bucket", {"query": {"prefix": "carl/"}}, "s3:ListBucket on arn:aws:s3:::bucket "),
            ("GET", "/bucket", {"query": POLICY}, "s3:GetBucketPolicy on"),
            ("PUT", "/bucket/ben/copy", {"headers": {"x-amz-copy-source": "/bucket/carl/diary"}}, "s3:GetObject on")):
        assert needed in refused(ben, 403, "AccessDenied", method, path, **more).texts("Message")[0]
    refused(gateway.client(None), 403, "AccessDenied", "GET", "/bucket", query={"prefix": "/"})


def test_etags_and_tags_are_revealed_only_with_their_actions(box):
    gateway, owner, _ = gateway_and_mount(box)
    host = gateway.client(gateway.add_key("host", 1001))
    guess = {"if-match": owner.put("/bucket/a", b"data", headers={"x-amz-tagging": "kind=secret"}).headers["ETag"]}
    set_policy(owner, "/bucket", statement("Allow", "host", "PutObject DeleteObject", "bucket/*"))
    for method in "PUT", "DELETE":
        refused(host, 403, "AccessDenied", method, "/bucket/a", headers=guess)
    upload = host.create_upload("/bucket/a")
    parts = f"<Part><PartNumber>1</PartNumber><ETag>{host.put_part('/bucket/a', upload, 1, b'x')}</ETag></Part>"
    refused(host, 403, "AccessDenied", "POST", "/bucket/a", query={"uploadId": upload}, headers=guess,
            body=f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode())
    host.put("/bucket/new", headers={"if-none-match": "*"})

    copy = {"x-amz-copy-source": "/bucket/a"}
    everything = statement("Allow", "host", "*", "bucket/*")
    set_policy(owner, "/bucket", everything, statement("Deny", "host", "GetObjectTagging", "bucket/a"))
    assert "x-amz-tagging-count" not in host.head("/bucket/a") and "x-amz-tagging-count" in owner.head("/bucket/a")
    refused(host, 403, "AccessDenied", "PUT", "/bucket/b", headers=copy)
    host.put("/bucket/b", headers=copy | {"x-amz-tagging-directive": "REPLACE"})
    set_policy(owner, "/bucket", everything,
               statement("Deny", "host", "PutObject", "bucket/*", StringEquals={"s3:RequestObjectTag/kind": "secret"}))
    refused(host, 403, "AccessDenied", "PUT", "/bucket/b", headers=copy | {"x-amz-tagging": "kind=plain"})
    host.expect(204, "DELETE", "/bucket/a", headers=guess)


def test_health_reports_a_stored_statement_that_can_never_apply(box):
    gateway, owner, bucket = gateway_and_mount(box)
    node, correct = gateway.volume.node, statement("Deny", "*", "DeleteObject", "bucket/*")
    set_policy(owner, "/bucket", correct)
    config = bucket / ".ashlar-s3/config"
    stored = config.read_text()
    config.write_text(stored.replace("bucket/*", "bucket").replace("bucket/%2A", "bucket"))
    assert config.read_text() != stored
    gateway.command("disable")
    wait_for("the gateway's end", lambda: gateway.pid() is None)
    gateway.command("enable", "http")
    wait_for("the report", lambda: problem_codes(node) == ["s3-policy"], timeout_s=30)
    assert "bucket/*" in node.gluster("health", check=False).stdout
    refused(owner, 400, "MalformedPolicy", "PUT", "/bucket", owner.get("/bucket", query=POLICY), query=POLICY)
    set_policy(owner, "/bucket", correct)
    wait_for("the end of the report", lambda: problem_codes(node) == [], timeout_s=30)


def test_unknown_protections_and_operations_are_refused(box):
    _, owner, bucket = gateway_and_mount(box)
    owner.put("/locked", headers=WITH_LOCK)
    owner.put("/bucket/a", b"data")
    conditional = b"<Delete><Object><Key>a</Key><IfOlderThan>1</IfOlderThan></Object></Delete>"
    for method, path, more in (("PUT", "/locked/a", {"headers": {"x-amz-object-lock-event-hold": "ON"}}),
                               ("PUT", "/locked/a", {"headers": {"x-amz-object-lock-later": "ON"}}),
                               ("PUT", "/locked/a", {"query": {"x-amz-object-lock-legal-hold": "ON"}}),
                               ("PUT", "/new", {"query": {"default-storage-class": ""}}),
                               ("PUT", "/bucket/a", {"query": {"later": ""}}),
                               ("DELETE", "/bucket/a", {"query": {"later": ""}}),
                               ("POST", "/bucket", {"query": {"delete": ""}, "body": conditional})):
        refused(owner, 501, "NotImplemented", method, path, **more)
    assert owner.get("/bucket/a", query={"12345": ""}) == b"data" and not (bucket.parent / "new").exists()
    assert owner.listing("/locked") == {}
    assert b"gluster volume s3" in refused(owner, 501, "NotImplemented", "PUT", "/minio/admin/v3/add-user").body
    owner.put("/minio")
    owner.put("/minio/admin/notes")
    refused(owner, 501, "NotImplemented", "PUT", "/minio/admin/v3/add-user", headers={"user-agent": "madmin-go/3"})
