"""One short test of each feature for the quick suite, unless the feature's own file has a quick test."""

import errno
import json
import os
import random
import shutil

from e2e.doctor_test import doctor, texts
from e2e.events_test import await_event, eventsapi
from e2e.journal_test import audit, changes, find
from e2e.monitoring_test import get, metrics, of_brick
from e2e.previous_versions_test import USS, wait_for_snapshots
from e2e.spares_test import add_spare, has_brick
from e2e.tracing_test import otlp_spans, paths_to_bricks
from e2e.worm_test import FILE_LEVEL, expect_committed
from lib import bitrot, georep, quota, recycle, snapshots, trees
from lib.case import as_user, expect_errno, only_ashlar, quick, timeout
from lib.disks import FORMS
from lib.pool_faults import health
from lib.receiver import Receiver
from lib.rolling import healed
from lib.shell import wait_for

USER = 1000
DATA = random.Random(1).randbytes(300_000)


def start(box, form, options=()):
    words, bricks = FORMS[form]
    volume, mount = box.mounted_volume(volume_options=options, form=words, bricks=bricks)
    only_ashlar(volume, "lacks this feature, or has other commands for it")
    return volume, mount


def fresh_mount(volume):
    mount = volume.node.mount(volume.node, volume.name)
    volume.wait_for_bricks(mount, sum(map(volume.is_brick_up, range(len(volume.bricks)))))
    return mount


def check_heal(box, form):
    """The first brick misses changes. After heal, it stands in for the second one."""
    volume, mount = start(box, form)
    volume.wait_for_bricks(mount, len(volume.bricks))
    for name in ("changed", "removed"):
        (mount / name).write_text("old")
    volume.kill_brick(index=0)
    (mount / "changed").write_bytes(DATA)
    (mount / "removed").unlink()
    (mount / "directory").mkdir()
    (mount / "directory/new").write_bytes(DATA[::-1])
    expected = trees.manifest(mount.path)
    mount.unmount()
    volume.start("force")
    wait_for("the launch", lambda: volume.node.gluster("volume", "heal", volume.name, check=False).returncode == 0)
    wait_for("the end of the heal", lambda: healed(volume), timeout_s=60, poll_s=0.2)
    volume.kill_brick(index=1)
    trees.assert_same(expected, trees.manifest(fresh_mount(volume).path))


@quick
def test_a_volume_with_an_arbiter_heals(box):
    check_heal(box, "arbiter")


@quick
def test_a_dispersed_volume_heals(box):
    check_heal(box, "disperse6")


@quick
def test_a_striped_replicated_volume_heals(box):
    check_heal(box, "striped-replica")


@quick
def test_a_snapshot_is_browsed_mounted_and_restored(box):
    volume, mount = start(box, "replica3", USS)
    (mount / "directory").mkdir()
    (mount / "directory/file").write_bytes(DATA)
    expected = trees.manifest(mount / "directory")
    snapshots.take(volume, "monday", activate=True)
    (mount / "directory/file").write_text("a mistake")
    (mount / "directory/newer").touch()

    wait_for_snapshots(mount / "directory", ["monday"])
    trees.assert_same(expected, trees.manifest(mount / "directory/.snaps/monday"))
    old = snapshots.mount_snapshot(volume, "monday")
    trees.assert_same(expected, trees.manifest(old / "directory"))
    expect_errno(errno.EROFS, (old / "directory/file").unlink)

    old.unmount()
    mount.unmount()
    volume.stop()
    snapshots.snapshot(volume.node, "restore", "monday")
    volume.start()
    trees.assert_same(expected, trees.manifest(fresh_mount(volume) / "directory"))


@quick
def test_a_secondary_follows_its_primary_and_is_promoted(box):
    session = georep.Session.between_new_sites(box, start=False)
    trees.make_tree(session.source.path, 10, bytes_max=4096)
    (session.source / "renamed").write_bytes(DATA)
    session.set_up()
    wait_for("the first copy", (session.target / "renamed").exists, timeout_s=60)
    (session.source / "renamed").rename(session.source / "file")
    session.assert_equal()
    expect_errno(errno.EROFS, (session.target / "file").unlink)
    session.command("stop")
    georep.gluster(session.secondary, "promote", "force")
    wait_for("a writable secondary", lambda: (session.target / "new").write_text("new"))
    assert (session.target / "file").read_bytes() == DATA


@quick
def test_a_user_restores_a_deleted_tree(box):
    _, mount = start(box, "distribute", recycle.ON)
    (mount / "home").mkdir()
    os.chown(mount / "home", USER, USER)
    tree = mount / "home/tree"
    as_user(USER, lambda: trees.make_tree(tree, 10, bytes_max=4096))
    expected = trees.manifest(tree)
    as_user(USER, lambda: shutil.rmtree(tree))
    assert "/home/tree/" in recycle.listed(mount, uid=USER)
    assert recycle.listed(mount, uid=USER + 1) == []
    recycle.recycle(mount, "restore", tree, uid=USER)
    trees.assert_same(expected, trees.manifest(tree))


@quick
def test_a_corrupt_block_is_never_served_and_is_repaired(box):
    volume, mount = start(box, "replica3")
    bitrot.enable(volume)
    volume.wait_for_bricks(mount, 3)
    (mount / "file").write_bytes(DATA)
    mount.unmount()
    damaged = [brick / "file" for brick in volume.bricks[:2]]
    for path in damaged:
        bitrot.flip(path, len(DATA) - 1)
    assert (fresh_mount(volume) / "file").read_bytes() == DATA
    bitrot.scrub(volume)
    wait_for("the repair", lambda: bitrot.total(volume, "repairedBlocks") == 2, timeout_s=60, poll_s=0.2)
    assert all(path.read_bytes() == DATA for path in damaged)


@quick
def test_the_journal_serves_glusterfind_and_the_audit(box):
    volume, mount = start(box, "distribute")
    find(volume, "create", "nightly", volume.name)
    mount.path.chmod(0o777)
    for name in ("changed", "removed", "untouched"):
        (mount / name).write_text("old")
    assert changes(volume) == ["NEW changed", "NEW removed", "NEW untouched"]
    (mount / "changed").write_text("new")
    as_user(USER, (mount / "removed").unlink)
    assert {"DELETE removed", "MODIFY changed"} <= set(changes(volume))
    assert audit(volume) == [("unlink", "/removed", None, USER)]


@quick
def test_a_quota_stops_a_writer_until_it_is_removed(box):
    volume, mount = start(box, "single")
    (mount / "limited").mkdir()
    quota.quota(volume, "enable")
    quota.quota(volume, "limit-usage", "/limited", "1MB")
    quota.wait_until_counted(volume)
    assert quota.fill(mount / "limited/file", 32 * quota.MIB) > 0
    (mount / "outside").write_bytes(bytes(2 * quota.MIB))
    quota.quota(volume, "remove", "/limited")
    wait_for("the end of the limit", lambda: (mount / "limited/other").write_bytes(bytes(2 * quota.MIB)))


@quick
def test_a_committed_file_is_retained(box):
    _, mount = start(box, "single", [FILE_LEVEL])
    path = mount / "file"
    path.write_text("final")
    path.chmod(0o444)
    expect_committed(path)
    expect_errno(errno.EROFS, path.unlink)
    assert path.read_text() == "final"


@quick
def test_another_client_sees_changes_under_a_write_delegation(box):
    volume, mount = start(box, "replica3", [("performance.delegations", "write")])
    volume.wait_for_bricks(mount, 3)
    trees.make_tree(mount / "tree", 20, bytes_max=4096)
    dump = volume.statedump(mount.client_pid())
    assert "\nlogged-changes=" in dump and "\nlogged-changes=0" not in dump and "\nfailed-changes=0" in dump
    trees.assert_same(trees.manifest(mount / "tree"), trees.manifest(fresh_mount(volume) / "tree"))


@quick
def test_a_collector_gets_the_trace_of_a_write(box):
    volume, mount = start(box, "replica3")
    with Receiver(volume.node) as collector, open(mount / "file", "wb", buffering=0) as file:
        volume.node.gluster("volume", "set", volume.name, "diagnostics.trace-sample", "1",
                            "diagnostics.trace-url", collector.url("/spans"))

        def write_and_collect():
            file.write(b"x")
            os.fsync(file.fileno())
            return paths_to_bricks(span for post in collector.at("/spans") for span in otlp_spans(post.body))

        paths = wait_for("a complete trace", write_and_collect, timeout_s=60, poll_s=0.2)
    assert all("write cluster/replicate" in path for path in paths), paths


@quick
@timeout(240)
def test_a_dead_brick_is_reported_everywhere_and_replaced_by_a_spare(box):
    """The reports share this test with the spare, which takes over after 10 seconds at the earliest."""
    volume, mount = start(box, "replica3")
    node = volume.node
    spare = add_spare(volume, node)
    volume.wait_for_bricks(mount, 3)
    (mount / "file").write_bytes(DATA)
    wait_for("a healthy pool", lambda: health(node)[0] == 0 and get(node, "/healthz") == (200, "ok\n"), poll_s=0.2)
    assert {state for state, _ in doctor(node)[1]["bricks"]} == {"good"}

    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        volume.kill_brick(index=2)
        assert await_event(receiver, "BRICK_DISCONNECTED").body["message"]["brick"] == str(volume.bricks[2])
    problem = f"brick {volume.brick_name(2)} of volume {volume.name} does not run"
    wait_for("the problem in the health report", lambda: problem in json.dumps(health(node)[1]["problems"]))
    assert health(node)[0] == 1 and "does not run" in texts(node, "bricks")
    wait_for("the metric", lambda: metrics(node)["ashlar_brick_up"][of_brick(volume, 2)] == 0)
    wait_for("the problem in the console's API", lambda: problem in get(node, "/api/health")[1], poll_s=0.2)
    status, page = get(node, "/")
    assert status == 200 and 'src="main.js"' in page
    assert "'problems'" in get(node, "/problems.js")[1]

    volume.set("cluster.spare-after", "10")
    wait_for("the replacement", lambda: has_brick(node, spare), timeout_s=90, poll_s=0.3)
    wait_for("the heal of the spare", lambda: (spare / "file").read_bytes() == DATA, timeout_s=90)
