"""Quota, the recycle bin, snapshots, geo-replication, WORM and all volume types work with objects as with files."""

import os

from lib import georep, kinds, quota, recycle, s3, snapshots
from lib.case import timeout
from lib.disks import SHARDS, DiskVolume
from lib.s3 import MIB
from lib.shell import run, wait_for

REPLICA = {"form": ("replica", "3"), "bricks": 3}


@timeout(180)
def test_an_upload_beyond_the_quota_leaves_the_old_object(box):
    volume, mount = box.mounted_volume(**REPLICA)
    quota.quota(volume, "enable")
    _, client = s3.with_bucket(volume)
    quota.quota(volume, "limit-usage", "/bucket", "4MB")
    old = os.urandom(MIB)
    client.put("/bucket/a", old)
    wait_for("the usage", lambda: MIB <= quota.used(volume, "/bucket") < 2 * MIB, poll_s=0.5)
    assert client.expect(403, "PUT", "/bucket/a", os.urandom(32 * MIB)).code() == "QuotaExceeded"
    assert client.get("/bucket/a") == old and os.listdir(mount / "bucket") == ["a"]
    client.delete("/bucket/a")
    wait_for("the freed space", lambda: quota.used(volume, "/bucket") < MIB, poll_s=0.5)


@timeout(180)
def test_a_deleted_object_comes_back_from_the_recycle_bin(box):
    volume, mount = box.mounted_volume(volume_options=recycle.ON, bricks=2)
    _, client = s3.with_bucket(volume)
    path = "/bucket/2030/cat.jpg"
    etag = client.put(path, b"whiskers", headers={"If-None-Match": "*", "x-amz-meta-color": "grey"}).headers["ETag"]
    client.expect(400, "PUT", path, b"damaged", headers={"Content-MD5": "A" * 22 + "=="})
    client.delete(path)
    assert client.listing("/bucket") == {}
    kept = recycle.listed(mount, "--all", uid=1000)
    assert [name for name in kept if "cat.jpg" in name] == [path], kept
    recycle.recycle(mount, "restore", mount / "bucket/2030", uid=1000)
    assert client.get(path) == b"whiskers"
    assert (client.head(path)["ETag"], client.head(path)["x-amz-meta-color"]) == (etag, "grey")


@timeout(180)
def test_a_clone_of_a_snapshot_serves_the_objects_with_their_metadata(box):
    volume, _ = box.mounted_volume(**REPLICA)
    _, client = s3.with_bucket(volume)
    etag = client.put("/bucket/a", b"first", headers={"Content-Type": "text/x-first"}).headers["ETag"]
    snapshots.take(volume, "then", activate=True)
    client.put("/bucket/a", b"second")
    assert (snapshots.mount_snapshot(volume, "then") / "bucket/a").read_bytes() == b"first"

    snapshots.snapshot(volume.node, "clone", "clone", "then")
    volume.node.gluster("volume", "start", "clone")
    clone = s3.Gateway.enabled(type(volume)(volume.node, "clone", volume.brick), 9001)
    reader = clone.client(clone.add_key("anna", 1000, "read-only"))
    wait_for("the clone's bricks", lambda: reader.request("GET", "/bucket/a").body == b"first")
    assert (reader.head("/bucket/a")["ETag"], reader.head("/bucket/a")["Content-Type"]) == (etag, "text/x-first")
    assert client.get("/bucket/a") == b"second"


@timeout(300)
def test_the_secondary_of_geo_replication_serves_the_same_objects(box):
    session = georep.Session.between_new_sites(box)
    _, client = s3.with_bucket(session.primary)
    parts = [os.urandom(5 * MIB), b"end"]
    client.put("/bucket/replaced", b"old")
    client.put("/bucket/directory/deleted", b"data")
    upload = client.create_upload("/bucket/large")
    etags = [client.put_part("/bucket/large", upload, number, part) for number, part in enumerate(parts, 1)]
    session.wait_until_synced()
    client.complete_upload("/bucket/large", upload, etags)
    client.put("/bucket/replaced", b"new", headers={"x-amz-meta-color": "grey"})
    client.delete("/bucket/directory/deleted")
    session.wait_until_synced()

    gateway = s3.Gateway.enabled(session.secondary)
    reader = gateway.client(gateway.add_key("anna", 1000))
    assert reader.listing("/bucket") == client.listing("/bucket")
    assert sorted(os.listdir(session.target / "bucket")) == ["large", "replaced"]
    assert reader.get("/bucket/large") == b"".join(parts)
    assert reader.head("/bucket/replaced")["x-amz-meta-color"] == "grey"
    assert reader.expect(403, "PUT", "/bucket/new", b"data").code() == "AccessDenied"


@timeout(300)
def test_a_promoted_secondary_has_no_unfinished_uploads(box):
    """Their state and their data arrive in any order, so a completion could make an object with holes."""
    session = georep.Session.between_new_sites(box)
    _, client = s3.with_bucket(session.primary)
    upload = client.create_upload("/bucket/a")
    client.put_part("/bucket/a", upload, 1, b"data")
    session.wait_until_synced()
    georep.gluster(session.secondary, "promote", "force")
    gateway = s3.Gateway.enabled(session.secondary)
    client = gateway.client(gateway.add_key("anna", 1000))
    assert client.request("GET", "/bucket/a", query={"uploadId": upload}).texts("Code") == ["NoSuchUpload"]
    upload = client.create_upload("/bucket/a")
    client.complete_upload("/bucket/a", upload, [client.put_part("/bucket/a", upload, 1, b"again")])
    assert client.get("/bucket/a") == b"again"


@timeout(180)
def test_the_state_of_uploads_stays_out_of_glusterfind_and_the_recycle_bin(box):
    volume, mount = box.mounted_volume(volume_options=recycle.ON, bricks=2)
    volume.node.run(["glusterfind", "create", "nightly", volume.name])
    (mount / ".s3").mkdir()  # a user's, which the gateway leaves alone
    _, client = s3.with_bucket(volume)
    client.create_upload("/bucket/a")
    volume.node.run(["glusterfind", "pre", "nightly", volume.name, "/run/changes"])
    lines = volume.node.file("/run/changes").read_text().splitlines()
    assert {line.split(" ")[1].split("/")[0] for line in lines} == {".s3", "bucket"}
    assert os.listdir(mount / ".s3") == []

    client.delete("/bucket")
    assert recycle.listed(mount, "--all") == []
    recycle.recycle(mount, "restore", "--user", "1000", mount / "bucket")
    assert client.listing("/bucket") == {}


def test_objects_of_a_worm_volume_can_be_read_but_not_changed(box):
    volume, _ = box.mounted_volume()
    gateway, client = s3.with_bucket(volume)
    client.put("/bucket/a", b"kept")
    gateway.command("disable")
    volume.set("features.worm", "on")
    assert "features.worm" in gateway.command("enable").stderr
    gateway.wait_until_online()
    client.expect(403, "PUT", "/bucket/a", b"other")
    client.expect(403, "PUT", "/bucket/new/b", b"other")
    client.expect(403, "DELETE", "/bucket/a")
    assert client.get("/bucket/a") == b"kept"
    names = [path.name for path in (volume.brick / "bucket").iterdir()]
    assert names == ["a"], names


def test_root_squash_applies_to_keys_and_leaves_multipart_uploads_working(box):
    volume, _ = box.mounted_volume(bricks=2, volume_options=(("server.root-squash", "on"),))
    gateway, client = s3.with_bucket(volume)
    upload = client.create_upload("/bucket/a")
    client.complete_upload("/bucket/a", upload, [client.put_part("/bucket/a", upload, 1, b"data")])
    assert client.get("/bucket/a") == b"data"
    assert {(brick / "bucket").stat().st_uid for brick in volume.bricks} == {1000}
    gateway.client(gateway.add_key("root", 0)).expect(403, "GET", "/bucket/a")


def test_an_upload_waits_until_its_directory_is_durable_on_every_subvolume(box):
    """Lookups of a directory begin on one subvolume. If that one loses the directory, the object is out of reach."""
    volume, mount = box.mounted_volume(bricks=2)
    _, client = s3.with_bucket(volume)
    for directory in ("used", "new"):
        os.mkdir(mount / "bucket" / directory)
        os.chown(mount / "bucket" / directory, 1000, 1000)
    client.put("/bucket/used/first")
    volume.kill_brick()
    statuses = {directory: {client.request("PUT", f"/bucket/{directory}/{number}").status for number in range(20)}
                for directory in ("used", "new")}
    assert statuses == {"used": {200, 503}, "new": {503}}


def check_large_listing(box, form, bricks, dead_brick=None):
    """Beyond 2,000 entries the gateway reads plain names, among which are those of linkto files."""
    volume, mount = box.mounted_volume(form=form, bricks=bricks)
    _, client = s3.with_bucket(volume)
    keys = [f"{number:04}" for number in range(2100)]
    for key in keys[:-20]:
        os.mknod(mount / "bucket" / key, 0o644)
    if dead_brick is not None:
        volume.kill_brick(index=dead_brick)
    for key in keys[-20:]:
        os.mknod(mount / "bucket/old", 0o644)
        os.rename(mount / "bucket/old", mount / "bucket" / key)
    client.put("/bucket/directory/a")
    assert list(client.listing("/bucket")) == [*keys, "directory/a"]


@timeout(300)
def test_a_large_listing_of_a_distributed_replicated_volume_with_a_brick_down(box):
    check_large_listing(box, ("replica", "3"), 6, dead_brick=0)


@timeout(300)
def test_a_large_listing_of_a_distributed_dispersed_volume_with_a_brick_down(box):
    check_large_listing(box, ("disperse", "3", "redundancy", "1"), 6, dead_brick=3)


@timeout(300)
def test_a_large_listing_of_a_distributed_striped_volume(box):
    check_large_listing(box, ("stripe", "2"), 4)


def check_deletions_survive_a_power_loss(box, kind, options):
    options = (*options, *(SHARDS if kind.startswith("sharded-") else ()))
    volume = DiskVolume.on_disks(box.node(), kind.removeprefix("sharded-"), options=options)
    _, client = s3.with_bucket(volume)
    for number in range(8):
        client.put(f"/bucket/{number}", b"data")
    for number in range(4):
        client.delete(f"/bucket/{number}")
    bricks = range(len(volume.bricks))
    volume.lose_power(*bricks)
    volume.restore_power(*bricks)
    mount = volume.node.mount(volume.node, volume.name)
    volume.wait_for_bricks(mount, len(bricks))
    assert sorted(os.listdir(mount / "bucket")) == list("4567")
    return mount


@kinds.for_kinds("single", "distribute", "sharded-distribute", "stripe", "disperse")
def a_deletion_into_the_recycle_bin_survives_a_power_loss(box, kind):
    mount = check_deletions_survive_a_power_loss(box, kind, recycle.ON)
    assert {f"/bucket/{number}" for number in range(4)} <= set(recycle.listed(mount, "--all", uid=1000))


@timeout(180)
def test_a_deletion_into_the_trash_survives_a_power_loss(box):
    mount = check_deletions_survive_a_power_loss(box, "distribute", [("features.trash", "on")])
    assert len(os.listdir(mount / ".trashcan/bucket")) == 4


def delete_listed(client, *keys):
    """Returns the keys that DeleteObjects reports as deleted."""
    objects = "".join(f"<Object><Key>{key}</Key></Object>" for key in keys)
    body = f"<Delete><Quiet>true</Quiet>{objects}</Delete>".encode()
    return set(keys) - set(client.expect(200, "POST", "/bucket", body, query={"delete": ""}).texts("Key"))


@kinds.for_kinds("distribute", "replica3", "disperse")
def a_request_that_finds_its_work_done_makes_it_durable(box, kind):
    """The mount stands for an earlier request that has made the change and failed before its sync."""
    volume = DiskVolume.on_disks(box.node(), kind)
    _, client = s3.with_bucket(volume)
    bricks, lost = range(len(volume.bricks)), []
    for key in ("a/kept", "a/single", "a/listed", "b/below"):
        client.put(f"/bucket/{key}")
    for command, request, path, exists in (
        ("rm bucket/a/single", lambda: client.delete("/bucket/a/single"), "bucket/a/single", False),
        ("rm bucket/a/listed", lambda: delete_listed(client, "a/listed"), "bucket/a/listed", False),
        ("rm -r bucket/b", lambda: client.delete("/bucket/b/below"), "bucket/b/below", False),
        ("install -d -o 1000 bucket/c; sync bucket", lambda: client.delete("/bucket/c/"), "bucket/c", False),
        ("install -d -o 1000 second", lambda: client.expect(200, "PUT", "/second"), "second", True),
    ):
        mount = volume.node.mount(volume.node, volume.name)
        volume.wait_for_bricks(mount, len(bricks))
        wait_for("the gateway", lambda: client.request("DELETE", "/bucket", query={"tagging": ""}).status == 204)
        run(["sh", "-ec", f'cd "$0"; {command}', mount.path])
        mount.unmount()
        request()
        volume.lose_power(*bricks)
        volume.restore_power(*bricks)
        if sum((brick / path).exists() != exists for brick in volume.bricks) >= len(bricks) / 2:
            lost.append(path)
    assert not lost, lost


def test_only_the_deletions_of_missing_keys_need_every_subvolume(box):
    volume, _ = box.mounted_volume(bricks=2)
    _, client = s3.with_bucket(volume)
    for number in range(20):
        client.put(f"/bucket/{number}")
    missing, present, *_ = os.listdir(volume.bricks[1] / "bucket")
    client.delete(f"/bucket/{missing}")
    volume.kill_brick()
    client.expect(503, "DELETE", f"/bucket/{missing}")
    assert delete_listed(client, missing, present) == {present}


def upload_in_parts(client, path):
    upload = client.create_upload(path)
    client.complete_upload(path, upload, [client.put_part(path, upload, number, bytes(5 * MIB)) for number in (1, 2)])


@kinds.for_kinds("single", "2x3", "sharded-disperse")
def an_object_keeps_the_rights_of_the_one_that_it_replaces(box, kind):
    volume = kinds.create(box.node(), kind)
    mount = volume.node.mount(volume.node, volume.name, "acl,attribute-timeout=0,entry-timeout=0")
    gateway, client = s3.with_bucket(volume)
    other, root = (gateway.client(gateway.add_key(name, uid)) for name, uid in (("bert", 1001), ("root", 0)))
    (mount / "bucket").chmod(0o777)
    client.put("/bucket/source", b"secret")
    client.put("/bucket/file", b"old")
    file = mount / "bucket/file"

    def rights():
        return run(["getfacl", "-n", file]).stdout

    writers = (lambda: client.put("/bucket/file", b"new"), lambda: upload_in_parts(client, "/bucket/file"),
               lambda: client.put("/bucket/file", headers={"x-amz-copy-source": "/bucket/source"}),
               lambda: root.put("/bucket/file", b"from root"))
    run(["setfacl", "-d", "-m", "u:1001:rw", mount / "bucket"])
    for acl in ("u::rw,g::-,o::-", "u::r,g::r,o::-", "u::rwx,u:1002:r,g::-,o::-"):
        run(["setfacl", "--set", acl, file])
        before = rights()
        for write in writers:
            old = file.stat().st_ino
            write()
            assert file.stat().st_ino != old and rights() == before, (acl, rights())
            other.expect(403, "GET", "/bucket/file")

    run(["setfacl", "--set", "u::rw,g::rw,o::-", file])
    other.put("/bucket/file", b"from another group")
    assert (file.stat().st_uid, file.stat().st_gid, file.stat().st_mode & 0o777) == (1001, 1001, 0o600)
