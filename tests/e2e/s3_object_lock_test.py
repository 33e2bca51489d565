"""Object lock: its calls, root on a mount, and the volume's own work on a locked bucket."""

import os
import time

from lib import classes, georep, kinds, rebalance, s3, snapshots
from lib.case import timeout
from lib.s3 import MIB
from lib.s3_locks import BYPASS, WITH_LOCK, date_in, locked, set_default, set_hold, set_retention
from lib.s3_policies import set_policy, statement
from lib.s3_versions import delete_version, delete_versions, get_version, put_version, set_versioning, versions
from lib.s3_wire import gateway_and_mount, refused
from lib.shell import run, wait_for

A = "/locked/d/a"


def with_locked_bucket(box, kind="single"):
    gateway, client, bucket = gateway_and_mount(box, kind)
    client.put("/locked", headers=WITH_LOCK)
    return gateway, client, bucket.parent / "locked"


def fill(client, count):
    """Gives each key two locked versions, and every third one a delete marker. Returns the data of each version."""
    data = {}
    for number in range(count):
        for body in b"old %d" % number, b"new %d" % number:
            data[put_version(client, f"/locked/d/{number}", body, headers=locked())] = body
        if number % 3 == 0:
            client.delete(f"/locked/d/{number}")
    return data


def check_intact(client, listed, data):
    assert versions(client, "/locked") == listed
    objects = [version for version in listed if not version.is_marker]
    assert {version.id: get_version(client, f"/locked/{version.key}", version.id) for version in objects} == data
    assert delete_versions(client, "/locked", objects, headers=BYPASS) == ["AccessDenied"] * len(objects)


def test_a_retention_can_only_grow_unless_it_is_bypassed_or_has_ended(box):
    gateway, client, _ = with_locked_bucket(box, "replica3")
    root = gateway.client(gateway.add_key("root", 0))
    strict, mild = (put_version(client, A, headers=locked(mode)) for mode in ("COMPLIANCE", "GOVERNANCE"))
    brief = put_version(client, A, headers=locked(seconds=4))
    ends = time.monotonic() + 4
    for version in brief, strict, mild:
        delete_version(root, A, version, 403)
    delete_version(root, A, strict, 403, headers=BYPASS)
    later = date_in(2 * 86400, ".123456")
    for mode, date in ("COMPLIANCE", date_in(60)), ("GOVERNANCE", later), (None, None):
        assert set_retention(root, A, strict, mode, date, BYPASS).code() == "AccessDenied"
    assert set_retention(client, A, strict, "COMPLIANCE", later).status == 200
    retention = client.expect(200, "GET", A, query={"retention": "", "versionId": strict})
    assert retention.texts("RetainUntilDate") == [later]
    assert set_retention(client, A, mild, "COMPLIANCE", later).code() == "AccessDenied"
    assert set_retention(client, A, mild, "GOVERNANCE", date_in(60), BYPASS).status == 200

    assert set_hold(client, A, mild, "ON").status == 200
    delete_version(client, A, mild, 403, headers=BYPASS)
    assert set_hold(client, A, mild, "OFF").status == 200
    assert client.expect(200, "GET", A, query={"legal-hold": "", "versionId": mild}).texts("Status") == ["OFF"]
    host = gateway.client(gateway.add_key("host", 1001))
    set_policy(client, "/locked", statement("Allow", "host", "DeleteObject* PutObject", "locked/*"))
    delete_version(host, A, mild, 403, headers=BYPASS)
    refused(host, 403, "AccessDenied", "PUT", A, headers=locked())
    delete_version(client, A, mild, headers=BYPASS)
    time.sleep(max(0, ends - time.monotonic()))
    delete_version(host, A, brief)
    assert [version.id for version in versions(client, "/locked")] == [strict]


def test_the_default_applies_to_every_upload_and_wrong_requests_are_refused(box):
    _, client, _ = with_locked_bucket(box)
    client.put("/locked", headers=WITH_LOCK)
    assert client.expect(200, "GET", "/locked", query={"versioning": ""}).texts("Status") == ["Enabled"]
    plain = put_version(client, A, b"data")
    refused(client, 404, "NoSuchObjectLockConfiguration", "GET", A, query={"retention": ""})
    assert set_default(client, "/locked", "<Mode>GOVERNANCE</Mode><Years>1</Years>").status == 200
    assert client.expect(200, "GET", "/locked", query={"object-lock": ""}).texts("Years") == ["1"]
    client.put("/locked/put")
    client.put("/locked/copy", headers={"x-amz-copy-source": A})
    upload = client.expect(200, "POST", "/locked/parts", query={"uploads": ""},
                           headers={"x-amz-object-lock-legal-hold": "ON"}).texts("UploadId")[0]
    client.complete_upload("/locked/parts", upload, [client.put_part("/locked/parts", upload, 1, b"data")])
    for key in "put", "copy", "parts":
        headers = client.head(f"/locked/{key}")
        assert headers["x-amz-object-lock-mode"] == "GOVERNANCE"
        assert date_in(364 * 86400) < headers["x-amz-object-lock-retain-until-date"] < date_in(366 * 86400)
    assert headers["x-amz-object-lock-legal-hold"] == "ON"

    assert set_versioning(client, "/locked", "Suspended", 409).code() == "InvalidBucketState"
    assert set_default(client, "/bucket", "<Mode>GOVERNANCE</Mode><Days>1</Days>").code() == "InvalidBucketState"
    assert set_default(client, "/locked", "<Mode>GOVERNANCE</Mode><Days>0</Days>").code() == "InvalidRetentionPeriod"
    assert set_retention(client, A, plain, "GOVERNANCE", date_in(-60)).code() == "InvalidArgument"
    assert set_hold(client, "/bucket/a", "null", "ON").code() == "InvalidRequest"
    refused(client, 409, "BucketAlreadyOwnedByYou", "PUT", "/bucket", headers=WITH_LOCK)
    refused(client, 404, "ObjectLockConfigurationNotFoundError", "GET", "/bucket", query={"object-lock": ""})
    for path in "/bucket/a", "/locked/directory/":
        refused(client, 400, "InvalidRequest", "PUT", path, headers=locked())
    assert set_hold(client, "/locked/parts", headers["x-amz-version-id"], "OFF").status == 200
    assert delete_versions(client, "/locked", versions(client, "/locked"), headers=BYPASS) == []
    client.delete("/locked")


@kinds.for_kinds("single", "replica3", "2x3", "disperse", "sharded-distribute")
def root_on_a_mount_can_copy_but_not_change(box, kind):
    gateway, client, bucket = with_locked_bucket(box, kind)
    node, data = gateway.volume.node, os.urandom(9 * MIB)
    old, new = (put_version(client, A, body, headers=locked()) for body in (b"old", data))
    internal = node.mount(node, gateway.volume.name, "client-pid=-6")
    for top in bucket.parent, internal.path:
        run(["sh", "-ec", "rm -rf copy empty; cp -a locked copy; echo other > other; mkdir empty"], cwd=top)
        assert (top / "copy/d/a").read_bytes() == data
        for change in ("echo x >> locked/d/a", "truncate -s 0 locked/d/a", "touch locked/d/a", "chmod 0 locked/d/a",
                       "chmod 777 locked", "setfattr -x user.ashlar.s3.lock locked/d/a", "ln locked/d/a link",
                       "mv other locked/d/a", "mv locked/d/a moved", "mv locked/d moved", "mv locked moved",
                       "mv -T empty locked", "rmdir locked", "mkdir locked/new",
                       "rm locked/.ashlar-s3/old/d/.ashlar-s3/a/*", "rm -rf locked"):
            assert run(["sh", "-c", change], cwd=top, check=False).returncode != 0, change
    check_intact(client, versions(client, "/locked"), {old: b"old", new: data})
    client.put("/locked/after", b"the gateway still gets its locks")
    client.delete("/copy/d/a")
    assert client.listing("/copy") == {}


def test_a_striped_volume_refuses_object_lock(box):
    _, client, _ = gateway_and_mount(box, "stripe")
    assert b"striped" in refused(client, 501, "NotImplemented", "PUT", "/locked", headers=WITH_LOCK).body


@timeout(400)
def test_heal_and_changes_of_bricks_keep_versions_ids_and_locks(box):
    gateway, client, bucket = with_locked_bucket(box, "replica3")
    volume = gateway.volume

    def files_on(index):
        brick = volume.bricks[index]
        return sorted(str(path.relative_to(brick)) for path in (brick / "locked").rglob("*")
                      if path.is_file() and path.stat().st_size)

    volume.kill_brick(index=0)
    data = fill(client, 9)
    listed = versions(client, "/locked")
    volume.start("force")
    volume.node.gluster("volume", "heal", volume.name)
    wait_for("the heal", lambda: files_on(0) == files_on(1), timeout_s=90, poll_s=0.5)
    check_intact(client, listed, data)

    rebalance.add_brick(volume, 3)
    leaving = [volume.brick_name(index) for index in range(3)]
    volume.node.gluster("volume", "remove-brick", volume.name, *leaving, "start")
    rebalance.wait_until_done(volume, "remove-brick", volume.name, *leaving)
    assert files_on(0) == []
    volume.node.gluster("volume", "remove-brick", volume.name, *leaving, "commit")
    wait_for("the new graph", lambda: client.request("GET", "/locked", query={"versions": ""}).status == 200)
    check_intact(client, listed, data)

    cold = classes.add_class(volume, "cold", 3, classes.DISPERSE3)
    classes.command(volume, "rule", "add", "old", "cold", "path", "/locked/.ashlar-s3/old")
    classes.run(volume)
    assert len(files_on(cold[0])) == 12
    check_intact(client, listed, data)
    assert (bucket / "d/1").read_bytes() == b"new 1"
    assert run(["rm", bucket / "d/1"], check=False).returncode != 0


@timeout(300)
def test_a_promoted_secondary_keeps_versions_ids_and_locks(box):
    session = georep.Session.between_new_sites(box)
    _, client = s3.with_bucket(session.primary)
    client.put("/locked", headers=WITH_LOCK)
    put_version(client, "/locked/d/0", b"expires", headers=locked("GOVERNANCE"))
    session.wait_until_synced()
    assert delete_versions(client, "/locked", versions(client, "/locked"), headers=BYPASS) == []
    data = fill(client, 4)
    session.wait_until_synced()
    georep.gluster(session.secondary, "promote", "force")
    gateway = s3.Gateway.enabled(session.secondary)
    promoted = gateway.client(gateway.add_key("anna", 1000))
    check_intact(promoted, versions(client, "/locked"), data)
    promoted.put("/locked/d/1", b"newer")
    node = session.secondary.node
    assert run(["rm", node.mount(node, session.secondary.name) / "locked/d/1"], check=False).returncode != 0


@timeout(180)
def test_a_clone_of_a_snapshot_keeps_versions_ids_and_locks(box):
    gateway, client, _ = with_locked_bucket(box, "replica3")
    volume, data = gateway.volume, fill(client, 2)
    snapshots.take(volume, "then", activate=True)
    snapshots.snapshot(volume.node, "clone", "clone", "then")
    volume.node.gluster("volume", "start", "clone")
    clone = s3.Gateway.enabled(type(volume)(volume.node, "clone", volume.brick), 9001)
    reader = clone.client(clone.add_key("anna", 1000))
    wait_for("the clone's bricks", lambda: reader.request("GET", "/locked/d/1").status == 200)
    check_intact(reader, versions(client, "/locked"), data)
