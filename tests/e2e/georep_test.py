"""Geo-replication makes a secondary equal to its primary, whatever fails in between.

ASHLAR_GEOREP_SECONDS is the time of random changes, and ASHLAR_GEOREP_MIB the size of large trees and images.
"""

import errno
import itertools
import os
import random
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from e2e.doctor_test import texts
from e2e.monitoring_test import metrics
from lib import network, rebalance, trees
from lib.case import expect_errno, timeout
from lib.certificates import Authority
from lib.georep import Session, change_randomly, distant_backlog, gluster, manifest
from lib.pool import PoolVolume, kill_host, make_pool
from lib.recycle import ON, recycle
from lib.shell import wait_for
from lib.volume import Volume

SECONDS = int(os.environ.get("ASHLAR_GEOREP_SECONDS", "5"))
MIB = int(os.environ.get("ASHLAR_GEOREP_MIB", "16"))
TWO_BY_THREE = {"form": ("replica", "3"), "bricks": 6}
DISPERSED = {"form": ("disperse", "3"), "bricks": 3}
SHARDED = {"options": (("features.shard", "on"), ("features.shard-block-size", "4MB"))}


def refusal(done):
    assert done.returncode != 0, done.stdout
    return done.stderr


def write_mebibytes(path, count):
    with open(path, "wb") as file:
        for _ in range(count):
            file.write(os.urandom(1 << 20))


def test_the_commands_of_a_session(box):
    session = Session.between_new_sites(box, start=False)
    node = session.primary.node
    status = gluster(session.primary, "status", check=False).stdout
    assert status.startswith("No active geo-replication sessions for data")
    assert "does not exist" in refusal(session.command("start", check=False))
    refused = refusal(session.command("create", check=False))
    assert "is not a secondary" in refused and "copy accept NAMES" in refused, refused
    assert "brick process" not in refused, refused
    assert "TLS instead of ssh" in refusal(node.gluster("system::", "execute", "gsec_create", check=False))
    gluster(session.secondary, "accept", node.name)
    assert "is a secondary" in gluster(session.secondary, "status").stdout
    created = session.command("create", "ssh-port", "22", "push-pem")
    assert created.stdout.startswith("Creating geo-replication session between data & ")
    assert "ssh-port has no effect" in created.stderr and "push-pem has no effect" in created.stderr
    assert "already created" in refusal(session.command("create", check=False))
    assert "geo-replication needs" in refusal(node.gluster("volume", "reset", "data", "force", check=False))
    assert session.status()["status"] == "Created"
    session.command("start")
    (session.source / "one").write_text("1")
    session.command("config", "checkpoint", "now")
    session.wait_for("the checkpoint", lambda status: status["checkpoint_completed"] == "Yes")
    assert (session.target / "one").read_text() == "1"
    expect_errno(errno.EROFS, (session.target / "other").touch)
    header, _, row = session.command("status", "detail").stdout.splitlines()[1:4]
    assert header.index("CRAWL STATUS") == row.index("Changelog Crawl") and header.split()[-1] == "LAG"
    wait_for("the metrics", lambda: list(metrics(node)["ashlar_georep_active"].values()) == [1])
    for words in (("sync-jobs", "5"), ("sync-jobs", "5", "--xml"), ("sync-jobs",), ("--json",), ()):
        assert session.command("config", *words).stderr.startswith("sync_jobs has no effect"), words
    assert session.command("config", "log-level").stderr == ""
    assert session.command("config", "sync_jobs").stdout == "5\n"
    assert "exact copy" in refusal(session.command("config", "ignore-deletes", "true", check=False))
    assert "still active" in refusal(session.command("delete", check=False))

    session.command("pause")
    (session.source / "one").write_text("2")
    for site in (node, session.secondary.node):
        site.kill_glusterd()
        site.start_glusterd()
    assert session.status()["status"] == "Paused" and (session.target / "one").read_text() == "1"
    session.command("resume")
    session.assert_equal()

    session.secondary.stop()
    session.wait_for("the fault", lambda status: status["status"] == "Faulty")
    assert "is faulty: cannot use the secondary" in node.gluster("doctor", check=False).stdout
    session.command("stop")
    session.command("delete")
    assert not list(node.file("/run/gluster/georep").iterdir())


def state_of(node):
    """The `key: value` lines of get-state."""
    lines = node.file(node.gluster("get-state", "odir", "/run").stdout.split()[-1]).read_text().splitlines()
    return dict(line.split(": ", 1) for line in lines if ": " in line)


def test_get_state_and_the_status_after_promote(box):
    session = Session.between_new_sites(box)
    node = session.primary.node
    assert state_of(node)["svc1.online_status"] == "Offline"
    node.gluster("volume", "bitrot", "data", "enable")
    session.command("config", "checkpoint", "now")
    session.wait_for("the checkpoint", lambda status: status["checkpoint_completed"] == "Yes")
    state, status = state_of(node), session.status()
    assert [state[f"svc{number}.online_status"] for number in (1, 2, 3)] == ["Online", "Online", "Offline"]
    assert state["Volume1.gsync_count"] == "1" and state_of(session.secondary.node)["Volume1.gsync_count"] == "0"
    for key in ("primary_brick", "secondary", "status", "crawl_status", "failures", "checkpoint_completion_time"):
        assert state[f"Volume1.pair1.{key}"] == str(status[key]), key
    gluster(session.secondary, "promote")
    session.wait_for("the reason", lambda status: "If it has been promoted, stop this session" in status["fault"], 20)


def test_an_item_that_cannot_finish_counts_as_failed(box):
    session = Session.between_new_sites(box)
    node, far = session.primary.node, session.secondary.node
    (session.source / "first").mkdir()
    session.wait_until_synced()
    writable = far.mount(far, "copy", "client-pid=-1")
    (writable / "first").rename(writable / "unknown")
    (session.source / "first").rename(session.source / "second")
    session.wait_for("the failure", lambda status: status["failures"] == 1, 20)
    assert "items that fail and are retried: 1" in session.command("status").stdout
    assert "/second: the directory has another name" in session.command("status", "detail").stdout
    assert "cannot replicate 1 items" in node.gluster("doctor", check=False).stdout
    wait_for("the metrics", lambda: list(metrics(node)["ashlar_georep_failed_items"].values()) == [1])
    session.command("start", "force")
    session.assert_equal()
    assert session.status()["failures"] == 0


def test_a_name_that_keeps_changing_does_not_hold_back_last_synced(box):
    session = Session.between_new_sites(box)
    network._slow_down(session.secondary.node, "delay", 50_000)
    log, numbers, stop = session.source / "log", itertools.count(), threading.Event()

    def rotate():
        while not stop.wait(0.05):
            os.link(log, session.source / f"log.{next(numbers)}")
            (session.source / "new").touch()
            (session.source / "new").rename(log)

    log.touch()
    session.wait_until_synced()
    with ThreadPoolExecutor() as threads:
        rotation = threads.submit(rotate)
        try:
            wait_for("the first rotations", (session.target / "log.20").exists)
            session.wait_until_synced(timeout_s=30)
        finally:
            stop.set()
        rotation.result()
    session.assert_equal()


def test_strangers_are_refused(box):
    session = Session.between_new_sites(box, start=False)
    (session.target / "precious").write_text("data")
    gluster(session.secondary, "accept", "somebody-else")
    assert "does not accept the certificate" in refusal(session.command("create", check=False))
    gluster(session.secondary, "accept", session.primary.node.name)
    assert "is not empty" in refusal(session.command("create", check=False))
    session.set_up("force")
    session.assert_equal()
    second = Session(Volume.create(session.primary.node, "second"), session.secondary)
    assert "secondary of another volume" in refusal(second.command("create", check=False))
    second.command("create", "no-verify")
    second.command("start")
    second.wait_for("the refusal", lambda status: "secondary of another volume" in status["fault"])
    assert session.status()["status"] == "Active"


@timeout(1200)
def test_random_changes_fail_over_and_fail_back(box):
    session = Session.between_new_sites(box, TWO_BY_THREE, DISPERSED, start=False)
    trees.make_rich_tree(session.source.path, files=20)
    os.truncate(session.source / "sparse", 8 << 20)
    session.set_up()
    change_randomly(session.source, SECONDS)
    session.assert_equal()
    assert (session.target / "sparse").stat().st_blocks * 512 < 1 << 20

    (session.source / "last").write_text("before the checkpoint")
    wanted = manifest(session.source)
    session.command("config", "checkpoint", "now")
    session.wait_for("the checkpoint", lambda status: status["checkpoint_completed"] == "Yes")
    gluster(session.secondary, "promote")
    shutil.rmtree(session.source / "d0")  # changes that are never replicated
    (session.source / "lost").write_text("x")
    session.wait_for("the refusal", lambda status: status["status"] == "Faulty")
    session.command("stop")
    trees.assert_same(wanted, manifest(session.target))

    back = session.reversed()
    (back.source / "last").write_text("after the fail-over")
    back.set_up("force")
    change_randomly(back.source, SECONDS, seed=2)
    back.assert_equal()


@timeout(1200)
def test_processes_are_killed_and_the_link_is_cut(box):
    session = Session.between_new_sites(box, TWO_BY_THREE, DISPERSED)
    rng = random.Random(1)

    def restart_brick(volume):
        volume.kill_brick(index=rng.randrange(len(volume.bricks)))
        volume.start("force")

    faults = itertools.cycle((
        lambda: session.kill("worker"), lambda: restart_brick(session.primary), lambda: session.kill("receiver"),
        lambda: session.set_link("down"), lambda: session.set_link("up"), lambda: restart_brick(session.secondary),
    ))

    def strike():
        time.sleep(rng.random() * 2)  # so that the worker is in the middle of a round
        next(faults)()

    change_randomly(session.source, 3 * SECONDS, meanwhile=strike)
    session.set_link("up")
    session.assert_equal()


@timeout(300)
def test_another_node_takes_over_from_a_lost_one(box):
    """The volume types are those that the other tests lack: arbiter and stripe."""
    authority, nodes, far = Authority(box), make_pool(box, 3), box.node()
    for node in (*nodes, far):
        authority.equip(node)
    primary = PoolVolume.across(nodes, "replica", "3", "arbiter", "1", name="data")
    primary.node = nodes[1]
    primary.set("network.ping-timeout", "5")
    session = Session(primary, Volume.create(far, "copy", form=("stripe", "2"), bricks=2))
    gluster(session.secondary, "accept", ",".join(node.name for node in nodes))
    session.command("create")
    session.command("start")
    write_mebibytes(session.source / "large", 1)
    session.assert_equal()
    assert session.status()["primary_node"] == nodes[0].address
    kill_host(nodes[0])
    (session.source / "large").rename(session.source / "moved")
    wait_for("the rename", (session.target / "moved").exists, timeout_s=90)
    assert session.status()["primary_node"] == nodes[1].address
    nodes[0].start_glusterd()
    session.wait_for("the first node", lambda status: status["primary_node"] == nodes[0].address)
    session.assert_equal()


@timeout(300)
def test_a_node_misses_a_remove_brick_that_is_stopped_again(box):
    authority, nodes, far = Authority(box), make_pool(box, 3), box.node()
    for node in (*nodes, far):
        authority.equip(node)
    secondary = PoolVolume.across(nodes, name="copy")
    secondary.node = nodes[2]  # The worker uses the receiver of this node.
    session = Session(Volume.create(far, "data"), secondary)
    session.set_up()
    session.assert_equal()
    pid_file = nodes[2].file("/run/gluster/georep/copy.receiver.pid")
    outdated = pid_file.read_text()
    nodes[2].kill_glusterd()
    leaving = ("volume", "remove-brick", "copy", f"{nodes[0].address}:{secondary.brick}")
    nodes[0].gluster(*leaving, "start")
    time.sleep(12)  # The new generation becomes overdue.
    nodes[0].gluster(*leaving, "stop")
    nodes[2].start_glusterd()
    wait_for("a new receiver", lambda: pid_file.exists() and pid_file.read_text() not in ("", outdated), timeout_s=90)
    (session.source / "after").write_text("the same bricks")
    session.assert_equal()


def test_promote_keeps_a_file_that_has_no_name(box):
    """The trash keeps a deleted file alive on the primary, so it stays parked like one in the middle of a rename."""
    session = Session.between_new_sites(box, {"options": (("features.trash", "on"),)})
    (session.source / "file").write_text("data")
    session.assert_equal()
    (session.source / "file").unlink()
    session.assert_equal()
    assert "/georep-lost+found: 1" in gluster(session.secondary, "promote").stdout
    assert [path.read_text() for path in (session.target / "georep-lost+found").iterdir()] == ["data"]


def test_an_unreachable_brick_deletes_nothing(box):
    session = Session.between_new_sites(box, {"bricks": 2})
    trees.make_tree(session.source.path, 20)
    session.assert_equal()
    wanted = manifest(session.target)
    session.command("stop")
    session.primary.kill_brick(index=1)
    session.command("start", "force")
    session.wait_for("failures", lambda status: status["status"] == "Faulty" and status["failures"] not in (0, "N/A"))
    trees.assert_same(wanted, manifest(session.target))
    session.primary.start("force")
    session.assert_equal()


@timeout(1200)
def test_renames_and_small_writes_send_little(box):
    session = Session.between_new_sites(box, SHARDED, SHARDED)
    root = session.source.path
    (root / "a/b").mkdir(parents=True)
    write_mebibytes(root / "a/b/image", MIB)
    session.assert_equal()
    before = session.bytes_on_link()
    for _ in range(MIB):
        os.rename(root / "a/b", root / "c")
        os.rename(root / "a", root / "c/b")
        os.rename(root / "c", root / "a")
    os.rename(root / "a", root / "moved")
    image = next(root.rglob("image")).rename(root / "image")
    session.assert_equal()
    assert session.bytes_on_link() - before < 10 << 20
    before = session.bytes_on_link()
    with open(image, "r+b") as file:
        file.seek((MIB << 19) + 8192)
        file.write(os.urandom(4096))
    session.assert_equal()
    assert session.bytes_on_link() - before < 1 << 20
    assert not list((session.target / ".georep/parked").iterdir())


@timeout(240)
def test_a_worker_restarts_for_new_bricks_but_not_for_each_version_of_the_volume(box):
    session = Session.between_new_sites(box)
    session.wait_until_synced()
    [pid_file] = session.primary.node.file("/run/gluster/georep").glob("*.worker.pid")
    pid = pid_file.read_text()
    session.primary.set("performance.quick-read", "off")
    (session.source / "before").write_text("one brick")
    session.assert_equal()
    assert pid_file.read_text() == pid
    for volume in (session.primary, session.secondary):
        rebalance.add_brick(volume)
    (session.source / "after").write_text("two bricks")
    session.assert_equal()
    assert pid_file.read_text() != pid


@timeout(1200)
def test_the_primary_changes_its_bricks(box):
    session = Session.between_new_sites(box, {"form": ("replica", "2"), "bricks": 2})
    volume, node = session.primary, session.primary.node
    trees.make_tree(session.source.path, 40)
    rebalance.add_brick(volume, 2)
    node.gluster("volume", "rebalance", "data", "start", "force")
    change_randomly(session.source, SECONDS / 3)
    rebalance.wait_until_done(volume, "rebalance", "data")
    leaving = ("remove-brick", "data", volume.brick_name(0), volume.brick_name(1))
    node.gluster("volume", *leaving, "start")
    change_randomly(session.source, SECONDS / 3, seed=2)
    rebalance.wait_until_done(volume, *leaving)
    node.gluster("volume", *leaving, "commit")
    old = volume.brick_name(2)
    node.gluster("volume", "replace-brick", "data", old, old + "-new", "commit", "force")
    change_randomly(session.source, SECONDS / 3, seed=3)
    session.assert_equal()


def test_a_lost_journal_is_made_up_for_with_quota_checksums_and_delegations(box):
    options = {"options": (("performance.delegations", "read"),)}
    session = Session.between_new_sites(box, options, options)
    for volume in (session.primary, session.secondary):
        volume.node.gluster("volume", "quota", volume.name, "enable")
        volume.node.gluster("volume", "bitrot", volume.name, "enable")
    trees.make_tree(session.source.path, 50)
    session.assert_equal()  # the secondary's client now caches the tree
    session.command("stop")
    shutil.rmtree(session.source / "d0/e1")
    (session.source / "d0/e0").rename(session.source / "moved")
    (session.source / "moved/file-1.dat").write_text("changed")
    session.primary.stop()
    shutil.rmtree(session.primary.brick / ".glusterfs/journal")
    session.primary.start()
    wait_for("the mount", session.source.is_ready)
    session.command("start")
    session.assert_equal()


@timeout(300)
def test_a_distant_secondary_catches_up(box):
    session = distant_backlog(box, 3000)
    session.command("resume")
    wait_for("the first connection", lambda: session.status()["status"] != "Initializing...")
    assert session.status()["status"] == "Active"
    session.assert_equal()


def test_the_recycle_bin_survives_a_fail_over(box):
    session = Session.between_new_sites(box, {"options": ON}, {}, start=False)
    (session.source / "file").write_text("data")
    (session.source / "file").unlink()
    session.set_up()
    session.wait_until_synced()
    session.command("stop")
    gluster(session.secondary, "promote", "force")
    node = session.secondary.node
    wait_for("the doctor's advice", lambda: "features.recycle-days is not set" in texts(node, "recycle"))
    session.secondary.set("features.recycle-days", "7")
    wait_for("the end of the problem", lambda: not texts(node, "recycle"))
    session.unmount()
    target = session.target
    assert sorted(os.listdir(target.path)) == [".georep"]
    assert (target / ".georep").stat().st_ino != target.path.stat().st_ino
    recycle(target, "restore", target / "file")
    assert (target / "file").read_text() == "data"
