"""Unmodified S3 programs copy trees in both directions, and see what a mount has written.

The tests with a current AWS CLI skip unless ASHLAR_CURRENT_AWS is the path of its program `aws`.
"""

import hashlib
import os
import random
import shutil
import subprocess

from lib import kinds, s3
from lib.case import timeout
from lib.pool import PoolVolume, make_pool
from lib.s3 import MIB
from lib.s3_programs import PROGRAMS, Aws, CurrentAws, Rclone
from lib.shell import wait_for

NAMES = ("with space/plus+sign", "percent%20%2F", "a-b", "a/b", "a0", "question?mark#hash", "xml<&>'\"", "=,;:@$!*()[]",
         "grüße/日本語/🙂", ".hidden", "deep/" * 12 + "leaf", "long" * 50)
MULTIPART_MIB = 17  # s3cmd sends up to 15 MiB in one request


def make_tree(box, large_mib):
    tree, generator = box.local("tree"), random.Random(1)
    sizes = {name: generator.randrange(1, 70000) for name in NAMES} | {"empty": 0, "large": large_mib * MIB + 1}
    for name, size in sizes.items():
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_bytes(generator.randbytes(size))
    return tree


def digests(tree):
    files = (path for path in tree.rglob("*") if path.is_file())
    return {str(path.relative_to(tree)): hashlib.sha256(path.read_bytes()).hexdigest() for path in files}


def copy_with_each(box, kind, programs=PROGRAMS, https=False, large_mib=MULTIPART_MIB, dead_brick=None):
    volume = kinds.create(box.node(), kind)
    mount = volume.node.mount(volume.node, volume.name)
    gateway = s3.Gateway.enabled(volume)
    key = gateway.add_key("anna", 1000, "create-buckets")
    if https:
        gateway.use_https()
    if dead_brick is not None:
        volume.kill_brick(index=dead_brick)
    client, tree = gateway.client(key), make_tree(box, large_mib)
    expected, aws = digests(tree), Aws(box, client)
    programs = [program(box, client) for program in programs]
    aws.run("s3", "mb", "s3://bucket")
    for program in programs:
        program.upload(tree, f"bucket/{program.name}")
        stored, copy = mount / "bucket" / program.name, box.local("copy")
        assert {(path.stat().st_uid, path.stat().st_gid) for path in stored.rglob("*")} == {(1000, 1000)}
        assert not program.shows_files or digests(stored) == expected, program.name
        program.download(f"bucket/{program.name}", copy)
        assert digests(copy) == expected, program.name
        shutil.rmtree(copy)
    aws.run("s3", "rb", "--force", "s3://bucket")
    assert "bucket" not in os.listdir(mount.path)


@timeout(900)
def test_all_programs_on_a_replicated_volume_with_100_mib(box):
    copy_with_each(box, "replica3", large_mib=100)


@timeout(600)
def test_all_programs_on_a_distributed_volume_over_https(box):
    copy_with_each(box, "distribute", https=True)


@timeout(600)
def test_all_programs_on_a_dispersed_volume_with_a_brick_down(box):
    copy_with_each(box, "disperse", dead_brick=0)


@timeout(600)
def test_all_programs_on_a_sharded_volume_over_https_with_a_brick_down(box):
    copy_with_each(box, "sharded-2x3", https=True, dead_brick=4)


@timeout(300)
def test_the_current_aws_cli_over_http(box):
    copy_with_each(box, "replica3", [CurrentAws])


@timeout(300)
def test_the_current_aws_cli_over_https(box):
    copy_with_each(box, "stripe", [CurrentAws], https=True)


@timeout(400)
def test_what_a_mount_writes_is_an_object_at_once(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    gateway, client = s3.with_bucket(volume)
    clients = [gateway.client(client.key, node) for node in nodes]
    folder = box.node(glusterd=False).mount(nodes[0], volume.name) / "bucket/tree"
    seen = set()

    def check(name, data, is_new=True):
        """All gateways must have the data, and give one ETag in HEAD and in listings."""
        assert [one.get(f"/bucket/tree/{name}") for one in clients] == [data] * 3
        etags = {one.head(f"/bucket/tree/{name}")["ETag"] for one in clients}
        (etag,) = etags | {one.listing("/bucket")[f"tree/{name}"] for one in clients}
        assert (etag not in seen) == is_new
        seen.add(etag)

    folder.mkdir()
    os.chown(folder, 1000, 1000)
    (folder / "created").write_bytes(b"first")
    check("created", b"first")
    (folder / "created").write_bytes(b"other")
    check("created", b"other")
    (folder / "created").rename(folder / "renamed")
    check("renamed", b"other", is_new=False)
    assert [one.request("GET", "/bucket/tree/created").status for one in clients] == [404] * 3

    # rclone and s3cmd compare a download with the digest that the upload has left in the metadata.
    uploaded = box.local("uploaded")
    (uploaded / "changed").write_bytes(b"uploaded")
    Rclone(box, client).run("copy", uploaded, "gateway:bucket/tree")
    check("changed", b"uploaded")
    with open(folder / "changed", "r+b") as file:
        file.write(b"U")
    check("changed", b"Uploaded")
    (folder / "large").write_bytes(random.Random(2).randbytes(9 * MIB))
    for number, program in enumerate(one for one in PROGRAMS if one.shows_files):
        copy = box.local(program.name)
        program(box, clients[number % 3]).download("bucket/tree", copy)
        assert digests(copy) == digests(folder), program.name


@timeout(400)
def test_the_aws_cli_finishes_an_upload_whose_gateway_is_killed(box):
    volume = kinds.create(box.node(), "replica3")
    gateway, client = s3.with_bucket(volume)
    aws, data = Aws(box, client), random.Random(3).randbytes(40 * MIB)
    (aws.home / ".aws").mkdir()
    (aws.home / ".aws/config").write_text("[default]\nmax_attempts = 10\n")

    def stored_bytes():
        return sum(path.stat().st_blocks * 512 for path in (volume.brick / "bucket").iterdir())

    # The upload cannot end before the kill, because its data comes from a pipe.
    with subprocess.Popen(aws.command("s3", "cp", "-", "s3://bucket/large"), stdin=subprocess.PIPE) as upload:
        upload.stdin.write(data[:25 * MIB])
        wait_for("the first part", lambda: stored_bytes() > MIB, timeout_s=120, poll_s=0.005)
        gateway.kill()
        upload.stdin.write(data[25 * MIB:])
    assert upload.returncode == 0
    assert client.get("/bucket/large") == data and list(client.listing("/bucket")) == ["large"]
    assert os.listdir(volume.brick / "bucket") == ["large"]
