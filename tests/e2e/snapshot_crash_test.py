"""Snapshots are consistent while clients write, and all or nothing when processes and nodes fail."""

import os
import signal
import subprocess
import threading
import time

from lib.case import timeout
from lib.pool import PoolVolume, connected, kill_host, make_pool
from lib.shell import run, wait_for
from lib.snapshots import copies, mount_snapshot, names, snapshot, take, wait_for_copies
from lib.trees import assert_same, make_tree, manifest
from lib.volume import Volume

SNAPSHOTS = int(os.environ.get("ASHLAR_SNAPSHOTS", 10))
MOMENTS = int(os.environ.get("ASHLAR_MOMENTS", 20))


def content(number):
    return f"{number:08}".encode() * (600_000 if number % 25 == 3 else 500)


class Writer(threading.Thread):
    """Writes numbered files: each is synced under a temporary name, and then renamed."""

    def __init__(self, folder, pause_s=0.02):
        super().__init__()
        self.folder, self.count, self.error, self.is_stopping = folder, 0, None, False
        self.pause_s = pause_s
        folder.mkdir()
        self.start()

    def run(self):
        try:
            while not self.is_stopping:
                with open(self.folder / f"{self.count}.new", "wb") as file:
                    file.write(content(self.count))
                    file.flush()
                    os.fsync(file.fileno())
                os.rename(self.folder / f"{self.count}.new", self.folder / str(self.count))
                self.count += 1
                time.sleep(self.pause_s)
        except OSError as error:
            self.error = error


def check_prefix(folder, least):
    numbers = sorted(int(name) for name in os.listdir(folder) if name.isdigit())
    assert numbers == list(range(len(numbers))) and len(numbers) >= least, (least, numbers)
    for number in numbers:
        assert (folder / str(number)).read_bytes() == content(number), number
    for path in folder.glob("*.new"):
        assert int(path.stem) >= len(numbers) - 1, path
        path.read_bytes()


def check_consistency(box, form, bricks, options=()):
    node = box.node()
    volume = Volume.create(node, form=form.split(), bricks=bricks, options=options)
    writers = [Writer(node.mount(node, volume.name) / name) for name in "ab"]
    done = []
    try:
        for index in range(SNAPSHOTS):
            wait_for("more files", lambda index=index: all(one.error or one.count > 4 * index + 4 for one in writers))
            done.append([one.count for one in writers])
            take(volume, f"s{index}")
    finally:
        for one in writers:
            one.is_stopping = True
            one.join()
    assert [one.error for one in writers] == [None, None]
    for index, counts in enumerate(done):
        snapshot(node, "activate", f"s{index}")
        mount = mount_snapshot(volume, f"s{index}")
        for name, least in zip("ab", counts):
            check_prefix(mount / name, least)
        mount.unmount()
        # The snapshot's self-heal daemon ends when nothing is left to heal, so there is no split brain.
        expected = 2 + ("replica" in form or "disperse" in form)
        wait_for("the heal", lambda expected=expected: len(node.pids("glusterfs")) == expected)
        snapshot(node, "deactivate", f"s{index}")


@timeout(600)
def test_snapshots_of_a_distributed_volume_are_consistent(box):
    check_consistency(box, "", 3)


@timeout(600)
def test_snapshots_of_a_distributed_replicated_volume_are_consistent(box):
    check_consistency(box, "replica 2", 4)


@timeout(600)
def test_snapshots_of_a_sharded_arbiter_volume_are_consistent(box):
    check_consistency(box, "replica 3 arbiter 1", 3, [("features.shard", "on"), ("features.shard-block-size", "4MB")])


@timeout(600)
def test_snapshots_of_a_dispersed_volume_are_consistent(box):
    check_consistency(box, "disperse 3 redundancy 1", 3)


@timeout(600)
def test_snapshots_of_a_striped_volume_are_consistent(box):
    check_consistency(box, "stripe 2", 2)


def interrupted(node, words, delay_s, kill):
    """Runs a snapshot command and calls `kill` during it. Returns whether it reported success."""
    argv = [node.product.program("gluster"), "--mode=script", "snapshot", *words]
    command = node.start(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    time.sleep(delay_s)
    kill()
    return command.wait(timeout=120) == 0


def duration(node, *words):
    start = time.monotonic()
    snapshot(node, *words)
    return time.monotonic() - start


@timeout(1200)
def test_commands_are_all_or_nothing_when_a_process_is_killed(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "2"), bricks=2)
    mount = node.mount(node, volume.name)
    make_tree(mount.path, 120, bytes_max=2000)
    (mount / "marker").write_text("old")
    os.sync()
    expected = manifest(mount.path)
    del expected["marker"]
    create = ["create", "s", volume.name, "no-timestamp"]
    create_s, delete_s = duration(node, *create), duration(node, "delete", "s")

    def restart_glusterd():
        node.kill_glusterd()
        node.start_glusterd()

    def restart_brick():
        volume.kill_brick()
        volume.start("force")

    def count_degraded():
        return (node.logs / "glusterd.log").read_text().count("the snapshot has less redundancy")

    for moment in range(MOMENTS):
        part = (moment + 0.5) / MOMENTS
        kill = restart_brick if moment % 2 else restart_glusterd
        degraded = count_degraded()
        has_succeeded = interrupted(node, create, part * create_s, kill)
        run(["mkdir", mount / "probe"], timeout_s=8)  # it hangs if a brick has stayed paused
        (mount / "probe").rmdir()
        assert names(node) == ["s"] or (not has_succeeded and names(node) == [])
        if count_degraded() > degraded:  # the brick was killed so early that the snapshot left it out
            wait_for("the other brick's copy", lambda: copies(volume.bricks[1]) or names(node) == [])
            snapshot(node, "delete", "all")
        wait_for_copies(volume, len(names(node)))
        volume.start("force")
        if names(node) == []:
            wait_for("a snapshot", lambda: snapshot(node, *create, check=False).returncode == 0)
        has_succeeded = interrupted(node, ["delete", "s"], part * delete_s, restart_glusterd)
        assert names(node) == [] or not has_succeeded
        wait_for_copies(volume, len(names(node)))
        volume.start("force")
        if names(node) == []:
            take(volume, "s")

        (mount / "marker").write_text("new")
        mount.unmount()
        volume.stop()
        has_succeeded = interrupted(node, ["restore", "s"], part * 2 * delete_s, restart_glusterd)
        is_restored = names(node) == []
        assert is_restored or not has_succeeded
        wait_for("the start", lambda: node.gluster("volume", "start", volume.name, check=False).returncode == 0)
        assert {(brick / "marker").read_text() for brick in volume.bricks} == {"old" if is_restored else "new"}
        mount = node.mount(node, volume.name)
        found = manifest(mount.path)
        del found["marker"]
        assert_same(expected, found)
        (mount / "marker").write_text("old")
        snapshot(node, "delete", "all")
        wait_for_copies(volume, 0)


@timeout(300)
def test_a_node_that_was_off_catches_up_with_a_restore(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    node, absent = nodes[0], nodes[2]
    mount = node.mount(node, volume.name)
    make_tree(mount.path, 20)
    os.sync()
    take(volume, "s")
    take(volume, "obsolete")
    (mount / "unwanted").write_text("unwanted")
    mount.unmount()
    kill_host(absent)
    wait_for("the loss", lambda: connected(node) == 1)
    assert f"{absent.address}:" in snapshot(node, "create", "t", volume.name, "no-timestamp").stderr
    snapshot(node, "delete", "t")
    snapshot(node, "delete", "obsolete")
    volume.stop()
    assert f"{absent.address}:" in snapshot(node, "restore", "s").stderr
    node.gluster("volume", "start", volume.name)
    mount = node.mount(node, volume.name)
    (mount / "since").write_text("since")

    # The node starts with its old configuration, in which the volume was never stopped.
    absent.start_glusterd()
    wait_for("the heal", lambda: (volume.bricks[2] / "since").read_text() == "since", timeout_s=90)
    wait_for_copies(volume, 0)
    assert not any((brick / "unwanted").exists() for brick in volume.bricks)
    assert_same(manifest(mount.path), manifest(absent.mount(absent, volume.name).path))
    take(volume, "again")


@timeout(300)
def test_the_pool_ends_the_capture_of_a_lost_coordinator(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes[:2], "replica", "2")
    # A suspended brick keeps the capture from advancing.
    os.kill(volume.brick_pid(), signal.SIGSTOP)
    try:
        command = nodes[2].start([nodes[2].product.program("gluster"), "snapshot", "create", "s", volume.name],
                                 stdout=subprocess.DEVNULL)
        wait_for("the capture", lambda: any((volume.bricks[1] / ".glusterfs/snaps").glob("*.part")))
        kill_host(nodes[2])
    finally:
        os.kill(volume.brick_pid(), signal.SIGCONT)
    assert command.wait(timeout=120) != 0
    wait_for_copies(volume, 0)
    # The bricks give up by themselves, and can do so before the pool.
    create = ("create", "t", volume.name, "no-timestamp")
    wait_for("the end of the capture",
             lambda: "is still being created" not in snapshot(volume.node, *create, check=False).stderr, poll_s=1)
    assert names(nodes[1]) == ["t"]
