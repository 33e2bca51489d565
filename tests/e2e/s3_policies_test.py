"""Bucket policies decide each request, and the settings of a bucket are out of its users' reach."""

import os

from lib.s3_policies import POLICY, policy, set_policy, statement
from lib.s3_wire import gateway_and_mount, refused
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
    form = (b'--x\r\nContent-Disposition: form-data; name="key"\r\n\r\nc\r\n'
            b'--x\r\nContent-Disposition: form-data; name="file"\r\n\r\ndata\r\n--x--\r\n')
    visitor.expect(204, "POST", "/bucket", form, headers={"Content-Type": "multipart/form-data; boundary=x"})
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
