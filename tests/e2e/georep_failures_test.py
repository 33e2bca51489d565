"""Geo-replication goes on when a brick or a node fails, and a fail-over finds whole files."""

import errno
import os
import signal
import stat
import threading
from concurrent.futures import ThreadPoolExecutor

from e2e.georep_test import DISPERSED, SHARDED, TWO_BY_THREE
from lib import network, trees
from lib.case import expect_errno, timeout
from lib.certificates import Authority
from lib.georep import Session, gluster
from lib.pool import PoolVolume, kill_host, make_pool
from lib.shell import run, wait_for
from lib.volume import Volume

MIB = 1 << 20


def reach_checkpoint(session):
    session.command("config", "checkpoint", "now")
    session.wait_for("the checkpoint", lambda status: status["checkpoint_completed"] == "Yes")


def publish(path, data):
    temporary = path.with_name("temporary")
    temporary.write_bytes(data)
    temporary.rename(path)


def promote_when(session, what, condition):
    """Resumes the session over a slow link, lets the primary fall silent, and returns the output of promote."""
    network._slow_down(session.secondary.node, "delay", 50_000)
    session.command("resume")
    wait_for(what, condition, timeout_s=60, poll_s=0.002)
    worker = int(next(session.primary.node.file("/run/gluster/georep").glob("*.worker.pid")).read_text())
    os.kill(worker, signal.SIGSTOP)
    try:
        return gluster(session.secondary, "promote").stdout
    finally:
        os.kill(worker, signal.SIGKILL)


def check_fail_over_during_replacements(box, shape, size):
    session = Session.between_new_sites(box, shape, shape)
    old, new, names = b"o" * size, b"n" * (size + 1), ("first", "second")
    for name in names:
        publish(session.source / name, old)
    session.wait_until_synced()
    session.command("pause")
    for name in (*names, "added"):
        publish(session.source / name, new)
    brick = session.secondary.brick
    mtime = (brick / "first").stat().st_mtime_ns

    def has_begun():
        parked = [path.name for path in (brick / ".georep/parked").iterdir()]
        gfid = os.getxattr(session.source / "first", "glusterfs.gfid.string").decode().rstrip("\0")
        return any(name.startswith(gfid) for name in parked) or (brick / "first").stat().st_mtime_ns != mtime

    output = promote_when(session, "the first replacement", has_begun)
    for name in names:
        assert (session.target / name).read_bytes() in (old, new), name
    assert not (session.target / "added").exists() or (session.target / "added").read_bytes() == new
    kept = list((session.target / "georep-lost+found").iterdir())
    assert kept and all(path.name.endswith(".incomplete") for path in kept), kept
    assert f"may be incomplete are in /georep-lost+found: {len(kept)}" in output, output


def test_a_fail_over_finds_the_old_or_the_new_file(box):
    check_fail_over_during_replacements(box, {}, MIB)


def test_a_fail_over_finds_the_old_or_the_new_sharded_file(box):
    check_fail_over_during_replacements(box, SHARDED, 9 * MIB)


def test_promote_lists_a_file_that_was_being_changed_in_place(box):
    session = Session.between_new_sites(box)
    for name in ("image", "untouched"):
        (session.source / name).write_bytes(b"o" * 13 * MIB)
    session.wait_until_synced()
    session.command("pause")
    with open(session.source / "image", "r+b") as file:
        file.write(b"n" * 13 * MIB)
    with open(session.secondary.brick / "image", "rb", buffering=0) as copy:
        output = promote_when(session, "the first write", lambda: os.pread(copy.fileno(), 1, 0) == b"n")
    assert "partly updated are listed in /georep-lost+found/files-to-check: 1" in output, output
    assert (session.target / "georep-lost+found/files-to-check").read_text() == "changing /image\n"


def test_promote_avoids_a_directory_that_a_user_has_made(box):
    session = Session.between_new_sites(box, {"options": (("features.trash", "on"),)})
    (session.source / "georep-lost+found").mkdir(0o700)
    os.chown(session.source / "georep-lost+found", 1001, 1001)
    (session.source / "georep-lost+found.1").touch()
    (session.source / "secret").write_text("data")
    session.wait_until_synced()
    (session.source / "secret").unlink()  # the trash keeps it, so it stays parked
    session.wait_until_synced()
    assert "are in /georep-lost+found.2: 1" in gluster(session.secondary, "promote").stdout
    assert not list((session.target / "georep-lost+found").iterdir())
    kept = session.target / "georep-lost+found.2"
    assert (kept.stat().st_uid, stat.S_IMODE(kept.stat().st_mode)) == (0, 0o700)
    assert [path.read_text() for path in kept.iterdir()] == ["data"]


def test_a_file_arrives_that_is_replaced_faster_than_it_is_copied(box):
    session = Session.between_new_sites(box)
    network._slow_down(session.secondary.node, "delay", 50_000)
    stop = threading.Event()

    def replace():
        while not stop.wait(0.2):
            publish(session.source / "page", b"x" * 1000)

    session.wait_until_synced()
    with ThreadPoolExecutor() as threads:
        replacing = threads.submit(replace)
        try:
            wait_for("the file", (session.secondary.brick / "page").exists)
            session.wait_until_synced()
            assert (session.secondary.brick / "page").read_bytes() == b"x" * 1000
        finally:
            stop.set()
        replacing.result()
    session.assert_equal()


def test_new_files_need_no_linkto_files_on_the_secondary(box):
    session = Session.between_new_sites(box, {}, {"bricks": 3})
    # A scan can find a file before its name, and then cannot choose its subvolume.
    session.wait_until_synced()
    session.command("pause")
    trees.make_tree(session.source.path, 30)
    session.command("resume")
    session.assert_equal()
    files = [path for brick in session.secondary.bricks for path in brick.glob("d*/**/*") if path.is_file()]
    assert len(files) == 30, [path for path in files if path.stat().st_mode & 0o1000]


def test_objects_beyond_a_limit_are_reported_and_hold_nothing_back(box):
    primary = {"store": box.new_store(kind="dir")}
    run(["mount", "-t", "tmpfs", "tmpfs", primary["store"]])  # on XFS, a brick can list any number of xattrs
    session = Session.between_new_sites(box, primary, {"options": (("storage.max-hardlinks", "3"),)}, start=False)
    crowded, names = session.source / "crowded", [f"user.{number:03}" + "x" * 240 for number in range(300)]
    crowded.write_text("data")
    for name in names:  # on the brick, as an earlier release has allowed it
        os.setxattr(session.primary.brick / "crowded", name, b"v")
    (session.source / "link0").write_text("linked")
    for number in (1, 2, 3):
        os.link(session.source / "link0", session.source / f"link{number}")
    session.set_up()
    session.wait_until_synced()
    session.command("config", "checkpoint", "now")  # starts a new worker, which does not read those records again
    session.wait_until_synced()
    assert session.status()["checkpoint_completed"] == "No"
    assert (session.target / "crowded").read_text() == "data"
    failed = session.status()["failed_items"]
    assert "xattrs are not copied" in failed and "Too many links" in failed, failed
    assert "cannot replicate 2 items" in session.primary.node.gluster("doctor", check=False).stdout

    for name in names[1:]:
        os.removexattr(crowded, name)
    session.wait_for("the end of one failure", lambda status: status["failures"] == 1)
    assert os.getxattr(session.target / "crowded", names[0]) == b"v"
    session.wait_until_synced()
    assert "not replicated completely are listed in" in gluster(session.secondary, "promote").stdout
    assert (session.target / "georep-lost+found/files-to-check").read_text() == "skipped /\n"


def check_progress_without_a_brick_of_the_secondary(box, shape):
    session = Session.between_new_sites(box, {}, shape)
    session.wait_until_synced()
    session.secondary.kill_brick(index=0)
    trees.make_tree(session.source.path, 20)
    reach_checkpoint(session)
    for number, path in enumerate(sorted(session.source.path.glob("d*/**/*.dat"))[:6]):
        path.rename(session.source / f"moved{number}")
    session.assert_equal()
    expect_errno(errno.EROFS, (session.target / "other").touch)


def test_a_replicated_secondary_lacks_a_brick(box):
    check_progress_without_a_brick_of_the_secondary(box, TWO_BY_THREE)


def test_a_dispersed_secondary_lacks_a_brick(box):
    check_progress_without_a_brick_of_the_secondary(box, {**DISPERSED, "bricks": 6})


def test_an_internal_client_keeps_its_open_file_on_a_read_only_volume(box):
    volume = Volume.create(box.node(), options=(("features.read-only", "on"),))
    mount = volume.node.mount(volume.node, volume.name, "client-pid=-1")
    with open(mount / "file", "wb", buffering=0) as file:
        volume.kill_brick()
        volume.restart_brick()
        file.write(b"data")
        os.fsync(file.fileno())
    assert (volume.brick / "file").read_bytes() == b"data"


@timeout(300)
def test_an_arbiter_stands_in_for_a_data_brick(box):
    shape = {"form": ("replica", "3", "arbiter", "1"), "bricks": 3, "options": (("cluster.self-heal-daemon", "off"),)}
    session = Session.between_new_sites(box, shape)
    volume = session.primary
    (session.source / "file").write_text("old")
    session.wait_until_synced()
    volume.kill_brick(index=0)
    (session.source / "other").write_text("data")
    reach_checkpoint(session)
    assert (session.target / "other").read_text() == "data" and session.status()["status"] == "Active"

    # This change is only on the first brick, so no checkpoint is reached while that brick is down.
    session.command("pause")
    volume.start("force")
    volume.wait_for_bricks(session.source, 3)
    volume.kill_brick(index=1)
    with open(session.source / "file", "r+") as file:
        file.write("new")
        os.fsync(file.fileno())
    session.unmount()
    volume.start("force")
    volume.kill_brick(index=0)
    session.command("config", "checkpoint", "now")
    session.command("resume")
    session.wait_for("a failure", lambda status: status["failures"] not in (0, "N/A"))
    (session.source / "later").touch()
    assert session.status()["checkpoint_completed"] == "No"
    volume.start("force")
    volume.set("cluster.self-heal-daemon", "on")
    session.wait_for("the checkpoint", lambda status: status["checkpoint_completed"] == "Yes")
    assert (session.target / "file").read_text() == "new"


def test_the_first_of_two_replicas_suffices_with_client_quorum(box):
    shape = {"form": ("replica", "2"), "bricks": 2, "options": (("cluster.quorum-type", "auto"),)}
    session = Session.between_new_sites(box, shape)
    session.primary.kill_brick(index=1)
    (session.source / "file").write_text("data")
    reach_checkpoint(session)
    assert (session.target / "file").read_text() == "data"


@timeout(600)
def test_the_secondary_loses_the_node_that_the_session_names(box):
    authority, far, near = Authority(box), make_pool(box, 4), box.node()
    for node in (*far, near):
        authority.equip(node)
    secondary = PoolVolume.across(far[:3], "replica", "3", name="copy")
    session = Session(Volume.create(near, "data"), secondary)
    gluster(secondary, "accept", near.name)
    session.command("create")
    secondary.node = far[1]
    kill_host(far[0])
    session.command("start")
    (session.source / "first").write_text("1")
    reach_checkpoint(session)
    assert session.status()["secondary_node"] == far[1].address
    assert "hosts" not in session.command("config").stdout

    near.kill_glusterd()
    session.kill("worker")
    near.start_glusterd()
    (session.source / "second").write_text("2")
    session.assert_equal()

    # The session learns of a node that takes the place of the lost one.
    new = box.new_store(kind="dir") / "brick"
    far[1].gluster("volume", "replace-brick", "copy", f"{far[0].address}:{secondary.bricks[0]}",
                   f"{far[3].address}:{new}", "commit", "force")
    wait_for("the heal", lambda: far[1].gluster("volume", "heal", "copy", "info", check=False).stdout.count(
        "Number of entries: 0") == 3 and (new / "second").exists(), timeout_s=120, poll_s=1)
    session.wait_until_synced()
    far[0].start_glusterd()  # for the pool's majority
    session.unmount()
    secondary.node = far[2]
    kill_host(far[1])
    (session.source / "third").write_text("3")
    reach_checkpoint(session)
    assert session.status()["secondary_node"] == far[3].address

    assert gluster(secondary, "promote").stdout == "Volume copy is writable, and no longer a secondary\n"
    (session.target / "third").write_text((session.target / "third").read_text() + "4")
    assert (new / "third").read_text() == "34"
