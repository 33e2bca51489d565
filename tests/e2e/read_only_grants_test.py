"""A client with a read-only grant reads correctly in every state of the volume, and changes nothing."""

import errno
import os
import shutil

from lib import trees
from lib.case import timeout
from lib.credentials import authorize, mount_with
from lib.shell import run, wait_for
from lib.volume import Volume


def assert_read_only(mount):
    def append():
        with open(mount / "kept", "ab", buffering=0) as file:
            file.write(b"more")
            os.fsync(file.fileno())

    for change in (append, (mount / "made").mkdir, (mount / "kept").unlink, lambda: (mount / "kept").chmod(0o600)):
        try:
            change()
        except OSError as error:
            assert error.errno == errno.EROFS, error
        else:
            raise AssertionError(f"{change} has succeeded")


def on_bricks(volume):
    """The objects of all bricks, with their data and all their xattrs."""
    dump = "find . -name .glusterfs -prune -o -print | sort | xargs getfattr -hd -m - -e hex"
    return [(trees.manifest(brick, skip=(".glusterfs",)), run(["sh", "-c", dump], cwd=brick).stdout)
            for brick in volume.bricks]


def check_reader(box, form, bricks, *options):
    node, client = box.node(), box.node(glusterd=False)
    volume = Volume.create(node, form=form, bricks=bricks, options=options)
    node.gluster("volume", "heal", "vol", "disable")
    node.gluster("pool", "secure")
    credential, writer = authorize(volume, "reader", "read-only"), node.mount(node, "vol")
    volume.wait_for_bricks(writer, bricks)
    names = [f"dir{number}" for number in range(3)]
    for name in names:
        (writer / name / "gone").mkdir(parents=True)
        for file in ("changed", "replaced", "moved", "mode", "gone/file"):
            (writer / name / file).write_bytes(os.urandom(70_000))
    (writer / "kept").write_bytes(os.urandom(5 << 20))
    run(["sync", "-f", writer.path])
    volume.kill_brick(index=0)
    volume.wait_for_bricks(writer, bricks - 1)
    for folder in (writer / name for name in names):
        shutil.rmtree(folder / "gone")
        (folder / "new").mkdir()
        (folder / "replaced").unlink()
        for file in ("changed", "replaced", "new/file"):
            (folder / file).write_bytes(os.urandom(70_000))
        (folder / "moved").rename(folder / "new/renamed")
        (folder / "mode").chmod(0o600)
    wanted = trees.manifest(writer.path, times=False)
    writer.unmount()
    volume.stop()  # the bricks would store the times of the last writes later
    volume.start()
    volume.kill_brick(index=0)

    def read_all(count, *more):
        before = on_bricks(volume)
        reader = mount_with(client, volume, credential, *more)
        volume.wait_for_bricks(reader, count)
        for name in names:
            assert not (reader / name / "gone").exists() and (reader / name / "replaced").exists()
        trees.assert_same(wanted, trees.manifest(reader.path, times=False))
        assert_read_only(reader)
        reader.abandon()
        for (old_tree, old_xattrs), (tree, xattrs) in zip(before, on_bricks(volume)):
            trees.assert_same(old_tree, tree)
            assert xattrs == old_xattrs, set(xattrs.split("\n\n")) ^ set(old_xattrs.split("\n\n"))

    read_all(bricks - 1)
    volume.restart_brick()
    read_all(bricks)
    read_all(bricks, "client-pid=-6")
    assert (volume.bricks[0] / names[0] / "gone").exists(), "the brick is no longer stale"


@timeout(400)
def test_distributed_replicas_with_heal_by_clients(box):
    heals = [(f"cluster.{kind}-self-heal", "on") for kind in ("data", "metadata", "entry")]
    check_reader(box, ("replica", "3"), 6, *heals)


@timeout(400)
def test_shards_with_an_arbiter(box):
    check_reader(box, ("replica", "3", "arbiter", "1"), 3,
                 ("features.shard", "on"), ("features.shard-block-size", "4MB"))


@timeout(400)
def test_dispersed_files(box):
    check_reader(box, ("disperse", "3", "redundancy", "1"), 3)


@timeout(200)
def test_fragments_of_a_writer_that_has_died(box):
    node = box.node()
    volume = Volume.create(node, form=("disperse", "3", "redundancy", "1"), bricks=3,
                           options=(("performance.write-behind", "off"), ("disperse.eager-lock-timeout", "60")))
    node.gluster("volume", "heal", "vol", "disable")
    writer = node.mount(node, "vol")
    volume.wait_for_bricks(writer, 3)
    run(["dd", "if=/dev/urandom", f"of={writer / 'file'}", "bs=128k", "count=2", "conv=fsync"])
    descriptor = os.open(writer / "file", os.O_WRONLY)
    os.write(descriptor, data := os.urandom(256 << 10))
    writer.abandon()
    assert (mount_with(node, volume, authorize(volume, "reader", "read-only")) / "file").read_bytes() == data


@timeout(200)
def test_directories_that_a_new_brick_lacks(box):
    node = box.node()
    volume = Volume.create(node, bricks=2)
    writer = node.mount(node, "vol")
    trees.make_tree(writer.path, 40)
    wanted = trees.manifest(writer.path, times=False)
    writer.unmount()
    node.gluster("volume", "add-brick", "vol", volume.brick_name() + "-new", "force")
    credential = authorize(volume, "reader", "read-only")
    trees.assert_same(wanted, trees.manifest(mount_with(node, volume, credential).path, times=False))
    node.gluster("volume", "rebalance", "vol", "start", "force")
    trees.assert_same(wanted, trees.manifest(mount_with(node, volume, credential).path, times=False))


@timeout(300)
def test_files_that_a_writer_keeps_replacing(box):
    node = box.node()
    slow_renames = (("debug.delay-gen", "posix"), ("delay-gen.enable", "rename"), ("delay-gen.delay-percentage", "100"),
                    ("delay-gen.delay-duration", "50000"))
    volume = Volume.create(node, bricks=3, options=slow_renames)
    writer = node.mount(node, "vol")
    reader = mount_with(node, volume, authorize(volume, "reader", "read-only"), "entry-timeout=0,attribute-timeout=0")
    (writer / "dir").mkdir()
    (writer / "file").write_text("text\n")
    wait_for("the file", (reader / "file").read_text)
    script = f"cd {writer.path}; for n in $(seq 15); do echo text > $n; mv $n file; mv dir moved; mv moved dir; done"
    with node.start(["sh", "-ec", script]) as renames:
        while renames.poll() is None:
            for name in ("file", "dir", "moved"):
                try:
                    assert (reader / name).stat().st_size == 5 or name != "file"
                except OSError as error:
                    assert error.errno == errno.ESTALE or (error.errno == errno.ENOENT and name != "file"), error
    assert renames.returncode == 0 and (reader / "file").read_text() == "text\n"


@timeout(200)
def test_files_whose_linkto_files_are_missing(box):
    node = box.node()
    volume = Volume.create(node, options=(("cluster.lookup-optimize", "off"),))
    writer = node.mount(node, "vol")
    trees.make_tree(writer.path, 30)
    wanted = trees.manifest(writer.path, times=False)
    writer.unmount()
    node.gluster("volume", "add-brick", "vol", volume.brick_name() + "-new", "force")
    node.gluster("volume", "rebalance", "vol", "fix-layout", "start")
    wait_for("the layouts", lambda: "completed" in node.gluster("volume", "rebalance", "vol", "status").stdout)
    reader = mount_with(node, volume, authorize(volume, "reader", "read-only"))
    assert all(os.path.lexists(reader / path) for path in wanted)
    trees.assert_same(wanted, trees.manifest(reader.path, times=False))


@timeout(200)
def test_a_volume_that_nobody_has_mounted_yet(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=6)
    reader = mount_with(volume.node, volume, authorize(volume, "reader", "read-only"))
    assert os.listdir(reader.path) == [] and not (reader / "file").exists()
    (volume.node.mount(volume.node, "vol") / "file").write_text("text")
    wait_for("the file", lambda: (reader / "file").read_text() == "text")


@timeout(200)
def test_no_grant_writes_to_a_read_only_volume(box):
    volume = Volume.create(box.node())
    mount = mount_with(volume.node, volume, authorize(volume, "writer"), "client-pid=-6")
    (mount / "kept").write_text("text")
    run(["sync", mount / "kept"])
    volume.set("features.read-only", "on")
    wait_for("the option", lambda: run(["touch", mount / "kept"], check=False).returncode != 0)
    assert_read_only(mount)
