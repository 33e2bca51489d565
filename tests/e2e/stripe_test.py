"""Striped volumes, alone, distributed, and over replicated bricks."""

import os
import random
import time

from lib import random_ops, trees, workloads
from lib.case import alone, only_ashlar, quick, timeout
from lib.clients import Worker
from lib.rebalance import wait_until_done
from lib.shell import run, wait_for
from lib.volume import Volume

MIB = 1 << 20
FRESH = "acl,attribute-timeout=0,entry-timeout=0"


@quick
def test_a_file_lies_on_all_bricks(box):
    node = box.node()
    only_ashlar(node, "has no striped volumes since release 6")
    volume = Volume.create(node, form=("stripe", "3"), bricks=3)
    assert volume.info()["Type"] == "Stripe" and volume.info()["Number of Bricks"] == "1 x 3 = 3"
    mount, other = (node.mount(node, volume.name, FRESH) for _ in range(2))
    data = random.Random(1).randbytes(5 * MIB + 123)
    (mount / "f").write_bytes(data)
    assert (other / "f").read_bytes() == data and (other / "f").stat().st_size == len(data)
    sizes = [(brick / "f").stat().st_size for brick in volume.bricks]
    assert sum(sizes) == len(data) and max(sizes) - min(sizes) <= 128 << 10, sizes
    with open(other / "f", "ab") as file:
        file.write(b"the end")
    assert (mount / "f").read_bytes() == data + b"the end"
    os.rename(mount / "f", mount / "g")
    os.truncate(other / "g", 1000)
    assert (mount / "g").read_bytes() == data[:1000]
    os.unlink(other / "g")
    assert [sorted(os.listdir(brick)) for brick in volume.bricks] == [[".glusterfs"]] * 3
    assert "cannot serve the striped volume vol" in node.gluster("system::", "export-classic", "/run/export").stdout


@timeout(300)
def test_programs_work_on_distributed_stripes(box):
    volume, mount = box.mounted_volume("acl", form=("stripe", "2"), bricks=4)
    only_ashlar(volume, "has no striped volumes since release 6")
    assert volume.info()["Type"] == "Distributed-Stripe"
    for kind in (workloads.GitClone, workloads.Sqlite):
        folder = mount / kind.__name__
        folder.mkdir()
        workload = kind(box, [mount])
        run(workload.run(folder), timeout_s=250)
        workload.verify(folder)


@timeout(600)
def test_two_clients_see_one_file_system(box):
    os.umask(0)
    volume, first = box.mounted_volume(FRESH, workloads.COHERENT, form=("stripe", "2"), bricks=2)
    mounts = [first, volume.node.mount(volume.node, volume.name, FRESH)]
    (first / "ops").mkdir()
    random_ops.compare(box.local("ops"), [mount / "ops" for mount in mounts], 1, 800)


@timeout(300)
def test_stripes_are_added_while_clients_work(box):
    volume, mount = box.mounted_volume("acl", form=("stripe", "2"), bricks=2)
    only_ashlar(volume, "has no striped volumes since release 6")
    (mount / "files").mkdir()
    trees.make_tree(mount / "files", 300)
    (mount / "files" / "large").write_bytes(random.Random(3).randbytes(3 * MIB))
    expected = trees.manifest(mount / "files")
    worker = Worker(mount / "work", 1)
    new = [volume.brick.parent / f"new{number}" for number in range(2)]
    volume.node.gluster(
        "volume", "add-brick", volume.name, *(f"{volume.node.address}:{path}" for path in new), "force"
    )
    assert volume.info()["Number of Bricks"] == "2 x 2 = 4"
    volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
    done = wait_until_done(volume, "rebalance", volume.name)
    worker.finish()
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    assert int(done["files"]) > 50, done
    trees.assert_same(expected, trees.manifest(mount / "files"))
    fresh = volume.node.mount(volume.node, volume.name, "acl")
    trees.assert_same(expected, trees.manifest(fresh / "files"))


@timeout(200)
@alone
def test_each_part_has_its_copies(box):
    volume, mount = box.mounted_volume("acl", form=("stripe", "2", "replica", "2"), bricks=4)
    only_ashlar(volume, "has no striped volumes since release 6")
    assert volume.info()["Type"] == "Striped-Replicate"
    data = random.Random(2).randbytes(3 * MIB)
    (mount / "f").write_bytes(data)
    volume.kill_brick(index=0)
    volume.kill_brick(index=3)
    time.sleep(1)
    mount.drop_caches()
    assert (mount / "f").read_bytes() == data
    (mount / "f").write_bytes(data[::-1])
    volume.start("force")

    def is_healed():
        out = volume.node.gluster("volume", "heal", volume.name, "info").stdout
        return out.count("Number of entries: 0") == 4

    wait_for("the heal", is_healed, timeout_s=60)
    assert (volume.bricks[0] / "f").read_bytes() == (volume.bricks[1] / "f").read_bytes()
    assert (volume.bricks[2] / "f").read_bytes() == (volume.bricks[3] / "f").read_bytes()
    mount.drop_caches()
    assert (mount / "f").read_bytes() == data[::-1]


def test_replace_brick_needs_a_source_in_the_same_replica_set(box):
    volume = Volume.create(box.node(), form=("stripe", "2", "replica", "2"), bricks=4)
    volume.kill_brick(index=1)
    words = ("volume", "replace-brick", volume.name, volume.brick_name(0), volume.brick_name(0) + "-new")
    assert "could not be healed" in volume.node.gluster(*words, "commit", "force", check=False).stderr
