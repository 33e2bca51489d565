"""No command gives up the last good copy of a file, and a lost copy never makes a stale one pass for good."""

import errno
import fcntl
import os
import re
import shutil
from concurrent.futures import ThreadPoolExecutor

from e2e.snapshot_commands_test import refusal
from e2e.snapshot_crash_test import Writer
from e2e.snapshot_redundancy_test import lose_brick, sync_tree
from lib.case import expect_errno, timeout
from lib.disks import FORMS
from lib.kinds import for_kinds
from lib.pool import PoolVolume, connected, kill_host, make_pool
from lib.pool_faults import health
from lib.rolling import healed
from lib.shell import wait_for
from lib.snapshots import snapshot
from lib.volume import Volume

NEWER = b"newer" * 1000
FILES = ("dir/created", "dir/overwritten", "dir/filled")


def create(box, kind):
    form, bricks = FORMS[kind]
    return Volume.create(box.node(), form=form, bricks=bricks)


def fall_behind(volume, lose=lose_brick):
    """Brick 1 misses changes to FILES, and returns while the self-heal daemon is off."""
    node = volume.node
    mount = node.mount(node, volume.name)
    (mount / "dir").mkdir()
    (mount / "dir/overwritten").write_bytes(b"older" * 1000)
    (mount / "dir/filled").touch()
    sync_tree(mount.path)
    node.gluster("volume", "heal", volume.name, "disable")
    lose(volume, 1)
    for name in FILES:
        (mount / name).write_bytes(NEWER)
    sync_tree(mount.path)
    mount.unmount()
    node.gluster("volume", "start", volume.name, "force")


def heal(volume):
    volume.node.gluster("volume", "heal", volume.name, "enable")
    wait_for("the heal", lambda: healed(volume), timeout_s=90, poll_s=0.5)


def replace_words(volume, index=0):
    old = volume.brick_name(index)
    return ("volume", "replace-brick", volume.name, old, old + "-new", "commit", "force")


def accept_loss(node, *words):
    """Runs a command that must be refused without `accept-loss`, and returns its warning."""
    assert "append 'accept-loss'" in refusal(node, *words)
    return node.gluster(*words, "accept-loss").stderr


def destroy(volume, index=0):
    lose_brick(volume, index)
    shutil.rmtree(volume.bricks[index])


def assert_complete(volume):
    mount = volume.node.mount(volume.node, volume.name)
    assert [(mount / name).read_bytes() for name in FILES] == [NEWER] * len(FILES)
    mount.unmount()


def assert_explains(text, volume):
    assert "/dir/overwritten" in text and volume.brick_name(1) in text, text
    assert "force" not in text.partition("failed")[2], text


@for_kinds("replica2", "arbiter", "disperse", is_slow=True)
def the_only_good_copy_stays_until_heal_has_ended(box, kind):
    volume = create(box, kind)
    node, first = volume.node, volume.brick_name(0)
    fall_behind(volume)
    assert_explains(refusal(node, *replace_words(volume)), volume)
    assert_explains(refusal(node, "volume", "reset-brick", volume.name, first, "start"), volume)
    assert volume.is_brick_up(0)
    lose_brick(volume, 0)  # its disk still has the files
    assert_explains(refusal(node, *replace_words(volume)), volume)
    for force in ((), ("force",)):
        assert_explains(refusal(node, "volume", "reset-brick", volume.name, first, first, "commit", *force), volume)
    volume.start("force")
    heal(volume)
    assert "lost" not in node.gluster(*replace_words(volume)).stderr
    heal(volume)
    assert_complete(volume)


@for_kinds("replica2", "arbiter", "disperse", is_slow=True)
def the_stale_brick_can_be_replaced_at_once(box, kind):
    volume = create(box, kind)
    fall_behind(volume)
    assert "lost" not in volume.node.gluster(*replace_words(volume, 1)).stderr
    # The new brick is empty now, so the first one is still needed.
    assert "cannot do without" in refusal(volume.node, *replace_words(volume))
    heal(volume)
    assert_complete(volume)


def test_one_of_two_good_replicas_can_be_replaced(box):
    volume = create(box, "replica3")
    fall_behind(volume)
    volume.node.gluster(*replace_words(volume))
    heal(volume)
    assert_complete(volume)


def test_a_lower_replica_count_keeps_a_good_copy(box):
    volume = create(box, "replica3")
    fall_behind(volume)
    words = ("volume", "remove-brick", volume.name, "replica", "1", volume.brick_name(0), volume.brick_name(2), "force")
    assert_explains(refusal(volume.node, *words), volume)
    volume.stop()
    assert_explains(refusal(volume.node, *words), volume)
    volume.start()
    heal(volume)
    volume.node.gluster(*words)
    assert_complete(volume)


@for_kinds("replica3", "arbiter", is_slow=True)
def a_replacement_that_is_not_filled_does_not_vouch_for_a_stale_brick(box, kind):
    volume = create(box, kind)
    node, first = volume.node, volume.brick_name(0)
    fall_behind(volume)
    destroy(volume, 2)
    node.gluster(*replace_words(volume, 2))
    destroy(volume)  # no brick is left that knows what brick 1 has missed
    lower = ("volume", "remove-brick", volume.name, "replica", "2", first, "force")
    warning = node.gluster(*(lower if kind == "replica3" else replace_words(volume))).stderr
    assert f"may be lost with {first}" in warning and "at risk include /" in warning, warning


def test_a_dead_brick_is_reported_as_unchecked_only_if_it_could_write_alone(box):
    volume = create(box, "replica3")
    node, first = volume.node, volume.brick_name(0)
    node.mount(node, volume.name).unmount()
    destroy(volume)
    start = ("volume", "reset-brick", volume.name, first, "start")
    assert node.gluster(*start).stderr == ""
    volume.set("cluster.quorum-type", "none")
    assert f"could not check {first}" in node.gluster(*start).stderr


def test_a_lower_replica_count_reports_the_brick_that_it_could_not_check(box):
    volume = create(box, "replica2")
    first = volume.brick_name(0)
    fall_behind(volume)
    destroy(volume)
    warning = accept_loss(volume.node, "volume", "remove-brick", volume.name, "replica", "1", first, "force")
    assert f"could not check {first}" in warning, warning


@for_kinds("arbiter", "disperse", is_slow=True)
def reset_brick_warns_before_the_disk_is_exchanged(box, kind):
    volume = create(box, kind)
    fall_behind(volume)
    destroy(volume)
    warning = volume.node.gluster("volume", "reset-brick", volume.name, volume.brick_name(0), "start").stderr
    assert "Keep the old disk" in warning and volume.brick_name(1) in warning, warning
    accept_loss(volume.node, "volume", "reset-brick", volume.name, volume.brick_name(0), volume.brick_name(0), "commit")


def test_the_partner_of_a_current_replica_is_replaced_without_a_further_word(box):
    volume = create(box, "replica2")
    fall_behind(volume)
    heal(volume)
    destroy(volume)
    volume.node.gluster(*replace_words(volume))
    heal(volume)
    assert_complete(volume)


def test_an_arbiter_is_no_source_for_a_new_brick(box):
    volume = create(box, "arbiter")
    lose_brick(volume, 1)
    text = refusal(volume.node, *replace_words(volume))
    assert f"{volume.brick_name(0)} is offline, and the arbiter stores no data" in text, text


def test_a_dead_disk_can_be_replaced_and_its_files_give_errors(box):
    volume = create(box, "arbiter")
    node = volume.node
    fall_behind(volume)
    destroy(volume)
    assert "/dir/overwritten" in accept_loss(node, *replace_words(volume))
    node.gluster("volume", "heal", volume.name, "enable")

    def are_all_listed():
        node.gluster("volume", "heal", volume.name, check=False)
        listed = node.gluster("volume", "heal", volume.name, "info", "split-brain").stdout
        return all(f"/{name}\n" in listed for name in FILES)

    wait_for("the list of the lost files", are_all_listed, timeout_s=40, poll_s=1)
    mount = node.mount(node, volume.name)
    for name in FILES:
        expect_errno(errno.EIO, (mount / name).read_bytes)
    # The administrator accepts what the stale brick has, or removes the file.
    for name in FILES[1:]:
        node.gluster("volume", "heal", volume.name, "split-brain", "source-brick", volume.brick_name(1), f"/{name}")
    os.unlink(mount / FILES[0])
    heal(volume)
    assert (node.mount(node, volume.name) / "dir/overwritten").read_bytes() == b"older" * 1000


@for_kinds("root", "directory")
def an_empty_disk_makes_disperse_remove_no_file(box, kind):
    """Two failures make files unreadable, but they must stay, because the lost disk may return."""
    volume = create(box, "disperse")
    node = volume.node
    mount = node.mount(node, volume.name)
    (mount / "dir").mkdir()
    top = "." if kind == "root" else "dir"
    changed = [f"{top}/{name}" for name in ("overwritten", "created", "new/deep")]
    for name in (f"{top}/untouched", changed[0]):
        (mount / name).write_bytes(b"older" * 1000)
    sync_tree(mount.path)
    lose_brick(volume, 1)
    (mount / top / "new").mkdir()
    for name in changed:
        (mount / name).write_bytes(NEWER)
    sync_tree(mount.path)
    mount.unmount()
    lose_brick(volume, 0)
    disk = volume.bricks[0].rename(volume.bricks[0].with_name("lost"))
    volume.bricks[0].mkdir()
    volume.start("force")

    def are_all_listed():
        node.gluster("volume", "heal", volume.name, "full", check=False)
        return all((volume.bricks[0] / name).exists() for name in changed)

    wait_for("the names on the empty disk", are_all_listed, timeout_s=40, poll_s=1)
    mount = node.mount(node, volume.name)
    assert (mount / top / "untouched").read_bytes() == b"older" * 1000
    for name in changed:
        expect_errno(errno.EIO, (mount / name).read_bytes)
    mount.unmount()

    destroy(volume)
    disk.rename(volume.bricks[0])
    volume.start("force")
    heal(volume)
    mount = node.mount(node, volume.name)
    assert [(mount / name).read_bytes() for name in changed] == [NEWER] * len(changed)


@timeout(240)
def test_bricks_on_other_nodes_are_examined(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes[1:] + nodes[:1], "disperse", "3")
    volume.node = node = nodes[0]
    old = f"{nodes[1].address}:{volume.bricks[0]}"
    fall_behind(volume, lambda *_: Volume(nodes[2], volume.name, volume.bricks[1]).kill_brick())
    words = ("volume", "replace-brick", volume.name, old, f"{node.address}:{volume.bricks[2]}-new", "commit", "force")
    assert "/dir/overwritten" in refusal(node, *words)
    node.gluster("peer", "maintenance", nodes[1].address, "on")
    kill_host(nodes[1])
    wait_for("the loss of the node", lambda: connected(node) == 1)
    assert "cannot do without" in refusal(node, *words)
    wait_for("the end of maintenance",
             lambda: node.gluster("peer", "maintenance", nodes[1].address, "off", check=False).returncode == 0)
    assert "Keep the old disk" in accept_loss(node, *words)


@for_kinds("replica2", "disperse", is_slow=True)
def writes_in_progress_make_no_copy_look_stale(box, kind):
    volume = create(box, kind)
    node = volume.node
    mount = node.mount(node, volume.name)
    writers = [Writer(mount / name, pause_s=0) for name in "abc"]
    try:
        wait_for("some files", lambda: all(one.error or one.count > 3 for one in writers))
        for number in range(8):
            assert snapshot(node, "create", f"s{number}", volume.name, "no-timestamp").stderr == ""
        node.gluster(*replace_words(volume))
    finally:
        for one in writers:
            one.is_stopping = True
            one.join()
    assert [one.error for one in writers] == [None] * 3
    mount.unmount()
    for number in range(8):
        volume.stop()
        snapshot(node, "restore", f"s{number}")
        node.gluster("volume", "start", volume.name)


def test_an_unverified_brick_is_reported_and_is_no_good_copy(box):
    volume = create(box, "replica2")
    node = volume.node
    node.gluster("volume", "heal", volume.name, "disable")
    destroy(volume, 1)
    volume.bricks[1].mkdir()
    volume.start("force")
    wait_for("the report", lambda: health(node)[1]["volumes"][0]["heal_files"] == 1, timeout_s=10, poll_s=0.5)
    assert "cannot do without" in refusal(node, *replace_words(volume))
    heal(volume)
    wait_for("a healthy pool", lambda: health(node)[1]["volumes"][0]["heal_files"] == 0, poll_s=0.5)
    node.gluster(*replace_words(volume))


def take_early_snapshot(box, kind):
    """The snapshot is taken before the heal of brick 1, and the volume is healed afterwards."""
    volume = create(box, kind)
    fall_behind(volume)
    warning = snapshot(volume.node, "create", "s", volume.name, "no-timestamp").stderr
    assert "awaited heal" in warning and volume.brick_name(1) in warning, warning
    heal(volume)
    assert "taken before the heal" in volume.node.gluster("doctor", check=False).stdout
    return volume


@for_kinds("replica2", "arbiter", "disperse", is_slow=True)
def an_unhealed_snapshot_is_not_restored_without_its_good_copy(box, kind):
    volume = take_early_snapshot(box, kind)
    destroy(volume)
    volume.node.gluster(*replace_words(volume))
    heal(volume)
    if kind == "replica2":  # the other types know from their remaining bricks which files are stale
        assert "before the others" in refusal(volume.node, "snapshot", "activate", "s")
    volume.stop()
    assert "is incomplete" in refusal(volume.node, "snapshot", "restore", "s")
    volume.node.gluster("volume", "start", volume.name)
    assert_complete(volume)


@for_kinds("replica2", "arbiter", "disperse", is_slow=True)
def an_active_snapshot_is_healed_and_then_survives_a_disk(box, kind):
    volume = take_early_snapshot(box, kind)
    node = volume.node
    snapshot(node, "activate", "s")
    wait_for("the heal of the snapshot", lambda: "taken before" not in node.gluster("doctor", check=False).stdout,
             poll_s=1)
    snapshot(node, "deactivate", "s")
    destroy(volume)
    node.gluster(*replace_words(volume))
    volume.stop()
    snapshot(node, "restore", "s")
    node.gluster("volume", "start", volume.name)
    heal(volume)
    assert_complete(volume)


def keep_only_brick(volume, index):
    others = [volume.brick_name(other) for other in range(len(volume.bricks)) if other != index]
    return volume.node.gluster("volume", "remove-brick", "vol", "replica", "1", *others, "force", check=False)


def write_during_the_removal_of_replicas(box, kind, keeps_running):
    volume = create(box, kind)
    node, client = volume.node, box.node(glusterd=False)
    node.gluster("volume", "set", "vol", "network.ping-timeout", "3")
    mount = client.mount(node, "vol")
    (mount / "file").write_bytes(b"old")
    sync_tree(mount.path)
    heal(volume)
    hook = node.state / "hooks/1/remove-brick/pre/S10wait"
    hook.parent.mkdir(parents=True, exist_ok=True)
    hook.write_text('#!/bin/sh\ntouch "$0.waits"; while [ -e "$0.waits" ]; do sleep 0.1; done\n')
    hook.chmod(0o755)
    node.gluster("volume", "heal", "vol", "disable")
    port = re.search(r"<port>(\d+)", node.gluster("volume", "status", "vol", volume.brick_name(1), "--xml").stdout)[1]
    if not keeps_running:
        lose_brick(volume, 1)
    with ThreadPoolExecutor() as pool:
        removal = pool.submit(keep_only_brick, volume, 1)
        wait_for("the hook", hook.with_suffix(".waits").exists)
        client.run(["iptables", "-A", "OUTPUT", "-p", "tcp", "--dport", port, "-j", "DROP"])
        (mount / "file").write_bytes(NEWER)
        sync_tree(mount.path)
        hook.with_suffix(".waits").unlink()
    assert removal.result().returncode != 0
    assert (node.mount(node, "vol") / "file").read_bytes() == NEWER


def test_a_write_during_the_removal_of_a_replica_is_kept(box):
    write_during_the_removal_of_replicas(box, "replica2", keeps_running=False)


@for_kinds("replica2", "replica3", is_slow=True)
def a_write_that_misses_the_remaining_replica_is_kept(box, kind):
    write_during_the_removal_of_replicas(box, kind, keeps_running=True)


@for_kinds("replica2", "replica3", "arbiter", is_slow=True)
def a_locked_file_stays_writable_while_replicas_are_removed(box, kind):
    volume = create(box, kind)
    mount = volume.node.mount(volume.node, "vol")
    with open(mount / "file", "wb", buffering=0) as file, ThreadPoolExecutor() as pool:
        fcntl.lockf(file, fcntl.LOCK_EX)
        removal, count = pool.submit(keep_only_brick, volume, 1), 0
        while not removal.done():
            count += file.write(b"x")
            os.fsync(file.fileno())
        assert removal.result().returncode == 0, removal.result().stderr
        with open(volume.node.mount(volume.node, "vol") / "file", "r+b") as other:
            assert other.read() == b"x" * count
            expect_errno(errno.EAGAIN, fcntl.lockf, other, fcntl.LOCK_EX | fcntl.LOCK_NB)
    wait_for("a report without a backlog", lambda: "heal-backlog" not in str(health(volume.node)[1]), poll_s=1)


def test_two_nodes_do_not_replace_bricks_of_one_set_at_once(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, *FORMS["disperse"][0])
    mount = nodes[0].mount(nodes[0], "vol")
    (mount / "file").write_bytes(NEWER)
    mount.unmount()
    heal(volume)
    nodes[0].gluster("volume", "heal", "vol", "disable")

    def replace(index):
        old = f"{nodes[index].address}:{volume.bricks[index]}"
        return nodes[index].gluster("volume", "replace-brick", "vol", old, old + "-new", "commit", "force", check=False)

    with ThreadPoolExecutor() as pool:
        assert any([outcome.returncode != 0 for outcome in pool.map(replace, (0, 1))])
    assert (nodes[2].mount(nodes[2], "vol") / "file").read_bytes() == NEWER


def test_an_unreadable_index_does_not_make_a_good_brick_count_as_lost(box):
    volume = create(box, "replica2")
    fall_behind(volume)
    index = volume.brick / ".glusterfs/indices/xattrop"
    index.rename(index.with_name("aside"))
    index.symlink_to(index.name)
    assert "could not be read" in keep_only_brick(volume, 1).stderr
