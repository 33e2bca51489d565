"""Files stay open while the bricks change, and are deleted before or afterwards."""

import contextlib
import os
import signal
import time

from lib import rebalance
from lib.case import timeout
from lib.ok_to_stop import obstacles
from lib.pool import PoolVolume, make_pool
from lib.shell import wait_for
from lib.volume import Volume

MIB = 1 << 20


def read_from_bricks(file):
    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    return os.pread(file.fileno(), 8 * MIB, 0)


def migrate_and_delete(box, form, bricks, size=5000, options=()):
    volume = Volume.create(box.node(), form=form, bricks=bricks)
    for key, value in options:
        volume.set(key, value)
    mount, other = (volume.node.mount(volume.node, "vol") for _ in range(2))
    with contextlib.ExitStack() as stack:
        files = []
        for number in range(16):
            (mount / f"a{number}").write_bytes(b"old")
            os.rename(mount / f"a{number}", mount / f"b{number}")
            files.append(stack.enter_context(open(mount / f"b{number}", "r+b" if number % 2 else "rb", buffering=0)))
        before = set(rebalance.data_files(volume.bricks[0]))
        volume.node.gluster("volume", "rebalance", "vol", "start", "force")
        rebalance.wait_until_done(volume, "rebalance", "vol")
        assert set(rebalance.data_files(volume.bricks[0])) != before, "no file has migrated"
        content = os.urandom(size)
        for number in range(16):
            (other / f"b{number}").write_bytes(content)
            os.unlink((other if number % 3 else mount) / f"b{number}")
        time.sleep(3)  # the cached attributes expire
        for file in files:
            status = os.fstat(file.fileno())
            assert (status.st_mode & 0o7700, status.st_size) == (0o600, size), (file.name, status)
            assert read_from_bricks(file) == content, file.name


@timeout(200)
def test_idle_descriptors_keep_migrated_files_on_replicas(box):
    migrate_and_delete(box, ("replica", "3", "arbiter", "1"), 6)


@timeout(200)
def test_idle_descriptors_keep_migrated_files_on_stripes(box):
    migrate_and_delete(box, ("stripe", "2"), 4, MIB)


@timeout(200)
def test_idle_descriptors_keep_migrated_files_and_their_shards(box):
    migrate_and_delete(box, (), 2, 5 * MIB, [("features.shard", "on"), ("features.shard-block-size", "4MB")])


@timeout(300)
def test_the_replica_count_changes_only_if_deleted_files_keep_a_quorum(box):
    first, second, third = make_pool(box, 3)
    volume = PoolVolume.across([first])
    old, *new = (f"{node.address}:{volume.bricks[0]}{end}" for node, end in ((first, ""), (second, "2"), (third, "3")))
    mount = box.node(glusterd=False).mount(first, "vol")

    def attempt(command, count, *bricks):
        return first.gluster("volume", command, "vol", "replica", str(count), *bricks, "force", check=False)

    with open(mount / "scratch", "w+b", buffering=0) as file:
        file.write(b"data")
        os.fsync(file.fileno())
        os.unlink(mount / "scratch")
        assert "lsof +L1" in attempt("add-brick", 3, *new).stderr
        assert attempt("add-brick", 2, new[0]).returncode == 0
        volume.wait_for_bricks(mount, 2)
        wait_for("the end of heal", lambda: attempt("remove-brick", 1, old).returncode == 0)
        file.write(b" and more")
        os.fsync(file.fileno())
        assert read_from_bricks(file) == b"data and more"


@timeout(300)
def test_the_replica_count_can_grow_once_a_deleted_file_is_closed(box):
    volume = Volume.create(box.node())
    mount = volume.node.mount(volume.node, "vol")

    def attempt():
        new = (volume.brick_name() + end for end in "23")
        return volume.node.gluster("volume", "add-brick", "vol", "replica", "3", *new, "force", check=False)

    with open(mount / "scratch", "w+b", buffering=0) as file:
        os.fsync(file.fileno())
        os.unlink(mount / "scratch")
        assert "lsof +L1" in attempt().stderr
    wait_for("the brick to free the file", lambda: attempt().returncode == 0)


@timeout(300)
def test_a_copy_that_heal_had_not_finished_does_not_count_for_a_deleted_file(box):
    first, second, third = nodes = make_pool(box, 3)
    user = box.node(glusterd=False)
    for name, form in (("arbitrated", ("replica", "3", "arbiter", "1")), ("coded", ("disperse", "3"))):
        volume = PoolVolume.across(nodes, *form, name=name)
        volume.set("disperse.background-heals" if name == "coded" else "cluster.data-self-heal", "0")
        first.gluster("volume", "heal", name, "disable")
        mount = user.mount(first, name)
        volume.wait_for_bricks(mount, 3)
        with open(mount / "scratch", "w+b", buffering=0) as file:
            os.fsync(file.fileno())
            Volume(first, name, volume.bricks[0]).kill_brick()
            file.write(b"data")
            os.fsync(file.fileno())
            first.gluster("volume", "start", name, "force")
            volume.wait_for_bricks(mount, 3)
            os.unlink(mount / "scratch")
            assert ("deleted-file-open", name) in obstacles(third, second)
            assert ("deleted-file-open", name) not in obstacles(third, first)


def restart_and_replace_all(box, form, options=()):
    """Follows the guide: one brick at a time, each as soon as heal info is empty."""
    volume = Volume.create(box.node(), form=form, bricks=int(form[1]))
    for key, value in options:
        volume.set(key, value)
    mount = volume.node.mount(volume.node, "vol")

    def heal_info():
        return volume.node.gluster("volume", "heal", "vol", "info").stdout

    def await_heal():
        volume.wait_for_bricks(mount, len(volume.bricks))
        wait_for("an empty heal info", lambda: volume.node.gluster("volume", "heal", "vol", check=False)
                 and heal_info().count("Number of entries: 0") == len(volume.bricks), timeout_s=90, poll_s=1)

    with open(mount / "written", "w+b", buffering=0) as written, open(mount / "idle", "w+b", buffering=0) as idle:
        contents = {file: os.urandom(5 * MIB) for file in (written, idle)}
        for file, content in contents.items():
            file.write(content)
            os.fsync(file.fileno())
        os.unlink(mount / "written")
        (mount / "new").touch()
        os.rename(mount / "new", mount / "idle")
        for number in range(len(volume.bricks)):
            volume.kill_brick(signal.SIGTERM if number % 2 else signal.SIGKILL, number)
            contents[written] += os.urandom(4096)
            written.write(contents[written][-4096:])
            os.fsync(written.fileno())
            assert "<gfid:" in heal_info()
            volume.node.gluster("volume", "start", "vol", "force")
            await_heal()
        for number, brick in enumerate(list(volume.bricks)):
            old, new = (f"{volume.node.address}:{brick}{end}" for end in ("", "-new"))
            volume.node.gluster("volume", "replace-brick", "vol", old, new, "commit", "force")
            volume.bricks[number] = brick.with_name(brick.name + "-new")
            await_heal()
        for file, content in contents.items():
            assert read_from_bricks(file) == content, file.name


@timeout(400)
def test_deleted_files_survive_the_restart_and_replacement_of_all_replicas(box):
    restart_and_replace_all(box, ("replica", "3", "arbiter", "1"),
                            [("features.shard", "on"), ("features.shard-block-size", "4MB")])


@timeout(400)
def test_deleted_files_survive_the_restart_and_replacement_of_all_fragments(box):
    restart_and_replace_all(box, ("disperse", "3"))


@timeout(400)
def test_deleted_files_survive_the_restart_and_replacement_of_two_replicas(box):
    restart_and_replace_all(box, ("replica", "2"))
