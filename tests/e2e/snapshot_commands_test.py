"""`gluster snapshot` prints what GlusterFS prints, and snapshots can be mounted, cloned and scheduled."""

import errno
import json
import os
import re
import shlex
import signal
from pathlib import Path

from e2e.monitoring_test import metrics
from lib.case import expect_errno, timeout
from lib.pool import PoolVolume, make_pool
from lib.quota import MIB, allocate, quota, used
from lib.shell import CommandFailed, wait_for
from lib.snapshots import copies, mount_snapshot, names, snapshot, take, wait_for_copies
from lib.trees import assert_same, make_rich_tree, make_tree, manifest
from lib.volume import Volume

SAMPLES = Path(__file__).resolve().parents[1] / "data/glusterfs-10.3/cli/snapshot"
# What differs between runs, and what describes a logical volume.
VARIABLE = [(r"[\w.]+:/\S*snaps/[\w/-]+", "BRICK"), (r"[0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-f]{32}", "ID"),
            (r"20\d\d[-.]\d\d[-.]\d\d[- ]\d\d[:.]\d\d[:.]\d\d", "TIME"), (r"(PID +: +|<pid>)\d+", r"\1PID"),
            (r"vg0|4\.15|320\.00m", "N/A")]


def masked(text):
    for pattern, replacement in VARIABLE:
        text = re.sub(pattern, replacement, text)
    return text


def replay(node, samples):
    for name in samples.split():
        head, _, expected = (SAMPLES / (name if "." in name else name + ".txt")).read_text().partition("\n")
        parts = re.fullmatch(r"\$ gluster (.*)   \[node=\w+ exit=(\d+)(?: stdin='(.).*)?\]", head)
        command, status, answer = parts.groups()
        done = node.gluster(*shlex.split(command), check=False, options=(), stdin=f"{answer}\n" if answer else "")
        printed = done.stdout + ("--- stderr\n" + done.stderr if done.stderr else "")
        assert (masked(printed), done.returncode) == (masked(expected), int(status)), f"{name}:\n{printed}"


def refusal(node, *words):
    done = node.gluster(*words, check=False)
    assert done.returncode != 0, done.stdout
    return done.stderr


@timeout(240)
def test_the_output_equals_that_of_glusterfs(box):
    node = box.node()
    volume = Volume.create(node, "snapv", bricks=2)
    for name in ("arb", "dist", "rep3"):
        Volume.create(node, name, start=False)
    replay(node, """empty-info empty-info.xml empty-list empty-list.xml empty-status empty-status.xml
        delete-all-none delete-all-none.xml delete-vol-none err-badname err-badword err-multivol err-nodesc err-reserved
        err-notstarted err-notstarted.xml err-novol err-novol.xml name-long
        create create-exists create-exists.xml create-timestamp-xml.xml create-force
        list list.xml list-vol list-vol-none list-novol list-novol.xml info info.xml info-snap info-vol info-vol.xml
        info-missing info-missing.xml info-vol-missing info-vol-missing.xml status status.xml status-vol status-snap
        activate-missing activate-missing.xml activate activate-again activate-again.xml info-activated
        status-activated status-activated.xml clone-badname clone-missing clone-missing.xml clone-notactive
        clone-notactive.xml clone-volexists clone-volexists.xml clone restore-started restore-started.xml
        restore-prompt-no restore-missing restore-missing.xml activate-xml.xml deactivate-xml.xml
        deactivate-prompt-no deactivate deactivate-again deactivate-again.xml delete-missing delete-missing.xml
        delete-prompt-no""")
    assert "Snapshot Count: 3" in node.gluster("volume", "info", "snapv").stdout
    snapshot(node, "delete", "snap1")
    replay(node, """delete-all-prompt-no delete-all-xml.xml
        config-activate-bad config-autodelete-bad config-badnum config-badword config-hard-range config-hard-range.xml
        config-novalue config-novol config-novol.xml config-novol-set config-prompt-both config-prompt-hard
        config-prompt-soft config-set-hard config-set-soft config-soft-range config-set-both config-set-both.xml
        config-vol-activate config-vol-autodelete config-vol-soft config-vol-hard-over config-vol-hard
        config-vol-hard.xml config-activate config-autodelete config-autodelete.xml config-vol config-vol.xml""")
    for setting in ("auto-delete disable", "activate-on-create disable", "snap-max-soft-limit 50",
                    "snapv snap-max-hard-limit 5"):
        snapshot(node, "config", *setting.split())
    replay(node, """create-desc-xml.xml create-l2 create-softlimit create-softlimit2 create-softlimit-xml.xml
        create-hardlimit create-hardlimit.xml delete config-autodelete create-autodelete""")
    assert names(node) == ["l2", "l3", "l5", "l7"]
    replay(node, "delete-xml.xml")
    take(volume, "s2")
    take(volume, "s3")
    volume.stop()
    assert "as it has 3 snapshots" in refusal(node, "volume", "delete", "snapv")
    replay(node, "restore restore-xml.xml delete-vol-prompt-no")
    snapshot(node, "delete", "volume", "snapv")
    wait_for_copies(volume, 0)
    assert "its clone cl1" in refusal(node, "volume", "delete", "snapv")
    node.gluster("volume", "delete", "cl1")
    node.gluster("volume", "delete", "snapv")


@timeout(240)
def test_a_snapshot_is_mounted_cloned_and_restored(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "2"), bricks=4)
    mount = node.mount(node, volume.name, "acl")
    make_rich_tree(mount.path, files=40)
    for index, path in enumerate(sorted(mount.path.glob("hard-*"))):
        path.rename(mount / f"renamed-{index}")  # some get linkto files, which name a subvolume
    os.sync()
    expected = manifest(mount.path)
    take(volume, "s", activate=True)
    (mount / "later").write_text("later")
    old = mount_snapshot(volume, "s", options="acl")
    assert_same(expected, manifest(old.path))
    expect_errno(errno.EROFS, (old / "new").write_text, "")
    old.unmount()

    snapshot(node, "clone", "copy", "s")
    node.kill_glusterd()
    node.start_glusterd()
    node.gluster("volume", "start", "copy")
    clone = node.mount(node, "copy", "acl")
    assert_same(expected, manifest(clone.path))
    (clone / "own").write_text("own")

    mount.unmount()
    volume.stop()
    snapshot(node, "restore", "s")
    volume.start()
    assert_same(expected, manifest(node.mount(node, volume.name, "acl").path))
    assert (clone / "own").read_text() == "own" and names(node) == []
    wait_for_copies(volume, 0)
    assert len(node.pids("glusterfsd")) == 8
    try:
        mount_snapshot(volume, "s")
    except CommandFailed:
        return
    raise AssertionError("a snapshot that no longer exists was mounted")


@timeout(240)
def test_snapshots_outlive_changes_of_bricks(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "2"), bricks=2)
    mount = node.mount(node, volume.name)
    make_tree(mount.path, 10)
    os.sync()
    expected = manifest(mount.path)
    take(volume, "s")
    volume.kill_brick(index=1)
    wait_for("the loss", lambda: not volume.is_brick_up(1))
    fresh = f"{node.address}:{box.new_store()}/brick"
    node.gluster("volume", "replace-brick", volume.name, volume.brick_name(1), fresh, "commit", "force")
    volume.bricks[1].rename(volume.bricks[1].with_name("gone"))
    assert "has not started" in snapshot(node, "activate", "s").stderr
    assert_same(expected, manifest(mount_snapshot(volume, "s").path))
    assert "does not serve snapshot s" in node.gluster("doctor", check=False).stdout
    snapshot(node, "deactivate", "s")
    only_copy = volume.brick / ".glusterfs/snaps"
    only_copy.rename(only_copy.with_name("hidden"))
    assert "add 'force'" in refusal(node, "snapshot", "activate", "s")
    volume.stop()
    assert "too few bricks that have it" in refusal(node, "snapshot", "restore", "s")
    only_copy.with_name("hidden").rename(only_copy)
    node.gluster("volume", "add-brick", volume.name, fresh + "2", fresh + "3", "force")
    assert "have changed" in refusal(node, "snapshot", "restore", "s")
    snapshot(node, "delete", "s")
    wait_for("the removal", lambda: copies(volume.brick) == [])


@timeout(240)
def test_three_nodes_take_one_scheduled_snapshot_per_interval(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    node = nodes[1]
    take(volume, "manual")
    assert "fewer than" in refusal(node, "snapshot", "schedule", "vol", "every", "1h", "keep", "hourly", "256")
    assert "not an interval" in refusal(node, "snapshot", "schedule", "vol", "every", "1", "keep", "hourly", "2")
    snapshot(node, "schedule", "vol", "every", "3s", "keep", "last", "2")
    seen = set()
    wait_for("four snapshots", lambda: seen.update(names(node)) or len(seen) == 5, timeout_s=90, poll_s=0.5)
    assert snapshot(node, "schedule").stdout.startswith("vol: every 3s keep last 2 (last snapshot: 20")
    listed = json.loads(snapshot(node, "schedule", "--json").stdout)
    assert listed["snapSchedule"]["schedule"][0]["intervalSeconds"] == 3
    intervals = [(name[:-2], int(name[-2:]) // 3) for name in seen - {"manual"}]
    assert len(set(intervals)) == len(intervals), seen

    volume.kill_brick()
    for pid in nodes[1].pids("glusterfsd"):
        os.kill(pid, signal.SIGKILL)
    wait_for("the report", lambda: "is overdue: brick" in nodes[0].gluster("doctor", check=False).stdout, poll_s=1)
    snapshot(node, "schedule", "vol", "off")
    wait_for_copies(volume, 3)
    assert names(node)[0] == "manual" and len(names(node)) == 3


@timeout(240)
def test_a_restored_volume_keeps_its_quota_and_checksums(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "2"), bricks=2)
    node.gluster("volume", "bitrot", volume.name, "enable")
    quota(volume, "enable")
    mount = node.mount(node, volume.name)
    (mount / "d").mkdir()
    quota(volume, "limit-usage", "/d", "10MB")
    (mount / "d/file").write_bytes(b"a" * MIB)
    os.sync()
    take(volume, "s", activate=True)
    (mount / "d/file").write_bytes(b"b" * 3 * MIB)
    os.sync()
    volume.stop()
    snapshot(node, "restore", "s")
    volume.start()
    expect_errno((errno.ENOTCONN, errno.ESTALE), (mount / "through-the-old-mount").mkdir)
    mount = node.mount(node, volume.name)
    assert (mount / "d/file").read_bytes() == b"a" * MIB
    wait_for("the count", lambda: used(volume, "/d") == MIB)
    expect_errno(errno.EDQUOT, allocate, mount / "d/file", 11 * MIB)


def test_metrics_count_snapshots(box):
    node = box.node()
    take(Volume.create(node), "s", activate=True)
    found = metrics(node)
    assert list(found["ashlar_snapshots"].values()) == list(found["ashlar_snapshots_active"].values()) == [1]
