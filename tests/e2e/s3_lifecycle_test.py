"""Lifecycle rules remove what is due and nothing else, and the pool reports on their passes."""

import json
import os
import time
from email.utils import parsedate_to_datetime

from e2e.monitoring_test import metrics
from lib import recycle
from lib.case import timeout
from lib.s3_locks import WITH_LOCK, locked
from lib.s3_rules import LIFECYCLE, PAST, after_days, rule, set_rules
from lib.s3_versions import delete_version, put_version, set_versioning, versions
from lib.s3_wire import gateway_and_mount, refused
from lib.shell import run, wait_for

SHORT_DAY = (("debug.s3-lifecycle-day", "1"),)
OLD = "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>{}</NoncurrentVersionExpiration>"
MARKERS = "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"


def problem_codes(node):
    report = json.loads(node.gluster("health", "--json", check=False).stdout)
    return [problem["code"] for problem in report["health"]["problems"] if problem["topic"] == "s3"]


def has_passed(bucket):
    return "user.ashlar.s3.pass" in os.listxattr(bucket / ".ashlar-s3")


@timeout(180)
def test_a_rule_removes_only_what_its_whole_filter_selects(box):
    gateway, client, bucket = gateway_and_mount(box, "replica3", recycle.ON)
    for key, size, tags in (("tmp/a/b", 1, ""), ("tmp2/kept", 1, ""), ("x/both", 5, "a=1&b=2"), ("x/one-tag", 5, "a=1"),
                            ("x/small", 4, "a=1&b=2"), ("y/both", 5, "a=1&b=2"), ("logs/new", 1, ""),
                            ("tmp/dir/", 0, "")):
        client.put(f"/bucket/{key}", bytes(size), headers={"x-amz-tagging": tags})
    run(["touch", "-d", "2020-01-01", bucket / "logs/copied"])
    tag = "<Tag><Key>{}</Key><Value>{}</Value></Tag>".format
    set_rules(client, "/bucket", rule("<Prefix>tmp/</Prefix>", PAST), rule("", PAST, "Disabled"),
              rule(f"<Prefix>x/</Prefix>{tag('a', 1)}<And>{tag('b', 2)}"
                   "<ObjectSizeGreaterThan>4</ObjectSizeGreaterThan></And>", PAST),
              rule("<Prefix>logs/</Prefix>", after_days(30)))
    wait_for("the pass", lambda: has_passed(bucket), timeout_s=30)
    assert list(client.listing("/bucket")) == [
        "logs/copied", "logs/new", "tmp/dir/", "tmp2/kept", "x/one-tag", "x/small", "y/both"]
    mount = gateway.volume.node.mount(gateway.volume.node, gateway.volume.name)
    kept = recycle.listed(mount, "--all", uid=1000)
    assert sorted(kept) == ["/bucket/tmp/a/", "/bucket/tmp/a/b", "/bucket/x/both"], kept
    assert metrics(gateway.volume.node)["ashlar_s3_lifecycle_deletions_total"] == {'volume="vol"': 2}

    stored = client.expect(200, "GET", "/bucket", query=LIFECYCLE)
    assert stored.texts("Status") == ["Enabled", "Disabled", "Enabled", "Enabled"] and len(set(stored.texts("ID"))) == 4
    assert stored.headers["x-amz-transition-default-minimum-object-size"] == "all_storage_classes_128K"
    for headers in client.put("/bucket/logs/new").headers, client.head("/bucket/logs/copied"):
        _, date, _, rule_id, _ = headers["x-amz-expiration"].split('"')
        due = parsedate_to_datetime(date).timestamp()
        assert rule_id == stored.texts("ID")[3] and due % 86400 == 0 and 29.9 < (due - time.time()) / 86400 <= 31
    assert set_rules(client, "/bucket", rule("<Prefx>a</Prefx>", PAST), expected=400).code() == "MalformedXML"
    client.expect(204, "DELETE", "/bucket", query=LIFECYCLE)
    refused(client, 404, "NoSuchLifecycleConfiguration", "GET", "/bucket", query=LIFECYCLE)


@timeout(180)
def test_versions_markers_and_uploads_expire_but_locked_versions_stay(box):
    gateway, client, bucket = gateway_and_mount(box, "distribute", SHORT_DAY)
    assert problem_codes(gateway.volume.node) == ["s3-lifecycle-day"]
    set_versioning(client, "/bucket")
    kept = [put_version(client, "/bucket/keep/a") for _ in range(3)]
    marker = delete_version(client, "/bucket/keep/a")
    kept.append(put_version(client, "/bucket/keep/a"))
    for key in "all/a", "all/a", "hide/a":
        client.put(f"/bucket/{key}")
    delete_version(client, "/bucket/lone/a")
    abandoned, other = client.create_upload("/bucket/all/m"), client.create_upload("/bucket/other")
    abort = ("<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation>"
             "</AbortIncompleteMultipartUpload>")
    set_rules(client, "/bucket", rule("<Prefix>all/</Prefix>", after_days(1) + OLD.format("") + abort),
              rule("<Prefix>keep/</Prefix>", OLD.format("<NewerNoncurrentVersions>2</NewerNoncurrentVersions>")),
              rule("<Prefix>hide/</Prefix>", after_days(1)), rule("", MARKERS))
    client.put("/locked", headers=WITH_LOCK)
    retained = put_version(client, "/locked/a", headers=locked("GOVERNANCE"))
    client.put("/locked/a")
    set_rules(client, "/locked", rule("", after_days(1) + OLD.format("")))

    wait_for("the expiry", lambda: len(versions(client, "/bucket")) == 6, timeout_s=60, poll_s=0.5)
    left = versions(client, "/bucket")
    assert [(one.key, one.is_marker) for one in left[:2]] == [("hide/a", True), ("hide/a", False)]
    assert [one.id for one in left[2:]] == [kept[3], marker, kept[2], kept[1]]
    assert client.expect(200, "GET", "/bucket", query={"uploads": ""}).texts("UploadId") == [other] != [abandoned]
    assert not (bucket / "all").exists()
    wait_for("the unlocked version's expiry",
             lambda: [one.is_marker for one in versions(client, "/locked")] == [True, False], timeout_s=30, poll_s=0.5)
    assert versions(client, "/locked")[1].id == retained


@timeout(180)
def test_health_reports_rules_that_cannot_be_applied_and_a_read_only_volume_has_no_pass(box):
    gateway, client, bucket = gateway_and_mount(box, "single")
    volume, config = gateway.volume, bucket / ".ashlar-s3/config"
    set_rules(client, "/bucket", rule("", after_days(1)))
    wait_for("the pass", lambda: has_passed(bucket), timeout_s=30)
    client.put("/bucket/a")
    since = config.read_text().split("lifecycle-since=")[1].split("&")[0]
    config.with_name("new").write_text(config.read_text().replace(f"since={since}", "since=1"))
    config.with_name("new").rename(config)
    os.removexattr(config.parent, "user.ashlar.s3.pass")

    volume.set("features.read-only", "on")
    wait_for("the option", lambda: client.request("PUT", "/bucket/b").status == 403)
    volume.set(*SHORT_DAY[0])
    time.sleep(4)
    assert "a" in client.listing("/bucket") and problem_codes(volume.node) == ["s3-lifecycle-day"]

    for option in ("debug.error-fops", "setxattr"), ("debug.error-number", "EIO"), ("debug.error-failure", "100"):
        volume.set(*option)
    volume.set("debug.error-gen", "client")
    volume.set("features.read-only", "off")
    wait_for("the problem", lambda: "s3-lifecycle-late" in problem_codes(volume.node), timeout_s=60, poll_s=1)
    volume.reset("debug.error-gen")
    wait_for("a complete pass", lambda: "s3-lifecycle-late" not in problem_codes(volume.node), timeout_s=60, poll_s=1)
    assert client.listing("/bucket") == {}


def test_a_rule_removes_all_versions_of_an_old_object(box):
    _, client, _ = gateway_and_mount(box, options=SHORT_DAY)
    set_versioning(client, "/bucket")
    for key in "tmp/a", "tmp/a", "kept", "kept":
        client.put(f"/bucket/{key}")
    client.delete("/bucket/tmp/a")
    client.put("/bucket/tmp/a")
    everything = rule("<Prefix>tmp/</Prefix>",
                      "<Expiration><Days>1</Days><ExpiredObjectAllVersions>true</ExpiredObjectAllVersions>"
                      "</Expiration>")
    set_rules(client, "/bucket", everything)
    wait_for("the pass", lambda: [one.key for one in versions(client, "/bucket")] == ["kept", "kept"], timeout_s=30)
    client.put("/locked", headers=WITH_LOCK)
    assert set_rules(client, "/locked", everything, expected=400).code() == "InvalidRequest"


def test_the_abort_date_is_not_later_than_the_end_of_an_idle_upload(box):
    _, client, _ = gateway_and_mount(box)
    set_rules(client, "/bucket", rule("", "<AbortIncompleteMultipartUpload><DaysAfterInitiation>30"
                                          "</DaysAfterInitiation></AbortIncompleteMultipartUpload>"))
    created = client.expect(200, "POST", "/bucket/a", query={"uploads": ""})
    listed = client.expect(200, "GET", "/bucket/a", query={"uploadId": created.texts("UploadId")[0]})
    for reply in created, listed:
        assert 6.9 < (parsedate_to_datetime(reply.headers["x-amz-abort-date"]).timestamp() - time.time()) / 86400 <= 7
