"""Each product moves files that the other one has put on bricks, and while clients of the other one work.

Those clients are judged on writes only: while GlusterFS 10.3 rebalances, its own client fails renames,
and reads back other bytes than it wrote. A file that any client shortens as its move begins gets zeros for
what was cut off (docs/internals/migration.md).
"""

import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from interop.handover_test import bring_up, shut_down
from interop.take_over_features_test import advised, check_classic, switch_to_ours
from lib.case import timeout
from lib.classes import add_class, command
from lib.clients import Worker
from lib.kinds import for_kinds
from lib.missed_removal import check_missed_removal
from lib.rebalance import add_brick, data_files, wait_until_theirs_is_done
from lib.shell import wait_for
from lib.trees import assert_same, make_mixed_tree, make_tree, manifest
from lib.volume import Volume


def _rebalance_under(box, server, client):
    volume = Volume.create(box.node(server), bricks=2)
    if client is box.theirs:  # it misses files for a second otherwise (docs/internals/migration.md)
        volume.node.gluster("volume", "set", volume.name, "cluster.lookup-optimize", "off")
    mounts = [box.node(product, glusterd=False).mount(volume.node, volume.name) for product in (client, server)]
    (mounts[1] / "many").mkdir()
    make_tree(mounts[1] / "many", 600)
    expected = manifest(mounts[1] / "many")
    worker = Worker(mounts[0] / "work", 1, only_writes=True, chmods=client is box.ours)
    add_brick(volume)
    volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
    done = wait_until_theirs_is_done(volume, "rebalance", volume.name)
    worker.finish()
    assert done["statusStr"] == "completed", done
    for mount in mounts:
        assert_same(expected, manifest(mount / "many"))


@timeout(300)
def test_our_client_works_while_they_rebalance(box):
    _rebalance_under(box, box.theirs, box.ours)


def _begin_their_rebalance(box, signal_number):
    """Signals GlusterFS's rebalance when it has given "d" the commit hash, while its files still wait in a queue.

    Returns the volume, the names in "d", and the pid of the rebalance.
    """
    volume = Volume.create(box.node(box.theirs), bricks=2)
    theirs = volume.node.mount(volume.node, volume.name)
    (theirs / "d").mkdir()
    names = [f"f{number}" for number in range(400)]
    for name in names:
        (theirs / "d" / name).write_text(name)
    add_brick(volume)

    def has_commit_hash():
        try:
            of_volume = int(os.getxattr(volume.bricks[2], "trusted.glusterfs.dht.commithash").rstrip(b"\0"))
            ranges = [os.getxattr(brick / "d", "trusted.glusterfs.dht") for brick in volume.bricks]
            return all(int.from_bytes(one[:4], "big") == of_volume for one in ranges)
        except OSError:  # the rebalance has not come that far
            return False

    def signal_rebalance():
        wait_for("the commit hash of the directory", has_commit_hash, poll_s=0.002)
        pid, = (pid for pid in volume.node.pids("glusterfs")
                if b"rebalance" in Path(f"/proc/{pid}/cmdline").read_bytes())
        os.kill(pid, signal_number)
        return pid

    with ThreadPoolExecutor() as pool:  # the command returns only some time after the start
        signalled = pool.submit(signal_rebalance)
        volume.node.gluster("volume", "rebalance", volume.name, "start", "force", check=False)
        return volume, names, signalled.result()


@timeout(300)
def test_our_client_finds_the_files_that_their_rebalance_has_yet_to_migrate(box):
    volume, names, _ = _begin_their_rebalance(box, signal.SIGKILL)
    new_brick = volume.bricks[2]
    ours = box.node(box.ours, glusterd=False).mount(volume.node, volume.name)
    before = set(os.listdir(new_brick / "d"))
    for name in names:
        with open(ours / "d" / name, "a+") as file:
            file.seek(0)
            assert file.read() == name
    assert set(os.listdir(new_brick / "d")) > before, "no name lacked its linkto file"


@timeout(300)
def test_the_check_before_a_move_reports_their_stopped_rebalance(box):
    volume, names, pid = _begin_their_rebalance(box, signal.SIGSTOP)
    node = volume.node
    with ThreadPoolExecutor() as pool:
        stopped = pool.submit(node.gluster, "volume", "rebalance", volume.name, "stop")
        time.sleep(1)  # the request then waits for the process
        os.kill(pid, signal.SIGCONT)
        stopped.result()
    state = node.state / "vols" / volume.name / "node_state.info"
    wait_for("the end of the rebalance", lambda: "\nstatus=2\n" in state.read_text())

    def problems():
        return [text for state, text in check_classic(box, node)[1][volume.name] if state == "problem"]

    problem, = problems()
    assert "was stopped or has failed" in problem, problem
    node.gluster(*advised(problem))
    assert not problems()
    switch_to_ours(box, node)
    wait_for("the bricks", lambda: all(map(volume.is_brick_up, range(3))))
    before = set(os.listdir(volume.bricks[2] / "d"))
    ours = node.mount(node, volume.name)
    assert [(ours / "d" / name).read_text() for name in names] == names
    assert set(os.listdir(volume.bricks[2] / "d")) > before, "no name lacked its linkto file"


@timeout(300)
def test_their_client_works_while_we_rebalance(box):
    _rebalance_under(box, box.ours, box.theirs)


@timeout(600)
def test_their_appends_come_once_while_files_move_again_and_again(box):
    volume = Volume.create(box.node(box.ours), bricks=2)
    volume.node.gluster("volume", "set", volume.name, "cluster.lookup-optimize", "off")
    mount = box.node(box.theirs, glusterd=False).mount(volume.node, volume.name)
    # Its chmod can revive a source (docs/reference/known-faults.md#glusterfs).
    worker = Worker(mount / "work", 1, only_writes=True, chmods=False)
    for _ in range(8):
        add_brick(volume)
        volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
        assert wait_until_theirs_is_done(volume, "rebalance", volume.name)["failures"] == "0"
    worker.finish()


def _run_task(volume, words, *flags):
    volume.node.gluster("volume", *words, "start", *flags)
    done = wait_until_theirs_is_done(volume, *words)
    assert done["statusStr"] == "completed" and done["failures"] == "0" and int(done["files"]) > 0, done


def _files(mount):
    """GlusterFS gives a directory the time at which a new brick got its copy."""
    found = manifest(mount / "many")
    for name, entry in found.items():
        if (mount / "many" / name).is_dir():
            entry.pop("mtime_ns", None)
    return found


def _move_on_bricks_of(box, writer, mover):
    """`mover` grows and shrinks a volume that `writer` has filled, and gives it back."""
    volume, mount = box.mounted_volume("acl", server=writer, bricks=2)
    (mount / "many").mkdir()
    make_mixed_tree(mount / "many", 600)
    expected = _files(mount)
    shut_down(volume, mount)
    mount = bring_up(volume, mover)
    add_brick(volume)
    _run_task(volume, ("rebalance", volume.name), "force")
    assert_same(expected, _files(mount))
    removal = ("remove-brick", volume.name, volume.brick_name(1))
    _run_task(volume, removal)
    assert not data_files(volume.bricks.pop(1))
    volume.node.gluster("volume", *removal, "commit")
    shut_down(volume, mount)
    assert_same(expected, _files(bring_up(volume, writer)))


@timeout(300)
def test_we_move_files_on_their_bricks(box):
    _move_on_bricks_of(box, box.theirs, box.ours)


@timeout(300)
def test_they_move_files_on_our_bricks(box):
    _move_on_bricks_of(box, box.ours, box.theirs)


@timeout(180)
def test_their_fchmod_follows_a_file_that_has_migrated(box):
    volume = Volume.create(box.node(), bricks=2)
    ours = volume.node.mount(volume.node, volume.name)
    theirs = box.node(box.theirs, glusterd=False).mount(volume.node, volume.name, "attribute-timeout=600")
    first_name = "file"
    path = ours / first_name
    path.write_text("data")
    for number in range(64):  # until the name hashes to the other brick
        path = path.rename(ours / f"file{number}")
        if all((brick / path.name).exists() for brick in volume.bricks):
            break
    with open(theirs / path.name, "r+b", buffering=0) as file:
        file.write(b"DATA")
        os.fsync(file.fileno())
        os.setxattr(path, "trusted.distribute.migrate-data", b"force")
        path = path.rename(ours / first_name)  # the former source now has a linkto file
        os.fchmod(file.fileno(), 0o640)
    seen = volume.node.mount(volume.node, volume.name) / path.name
    assert seen.read_text() == "DATA" and seen.stat().st_mode & 0o7777 == 0o640


def test_their_client_keeps_the_files_of_a_redundant_volume_off_plain_bricks(box):
    volume = Volume.create(box.node(), form=("replica", "2"), bricks=2)
    add_class(volume, "scratch", 1, ("replica", "1"))
    (volume.node.mount(volume.node, volume.name) / "scratch").mkdir()
    command(volume, "set", "/scratch", "scratch")
    top = box.node(box.theirs, glusterd=False).mount(volume.node, volume.name)
    for number in range(5):
        (top / f"new{number}").mkdir()
        for name in "abcdefgh":
            (top / f"new{number}" / name).write_text(name)
    (top / "scratch/temporary").write_text("x")
    assert list(data_files(volume.bricks[2])) == ["scratch/temporary"]


@for_kinds("distribute", "2x3")
def remove_brick_loses_no_file_of_their_client_that_missed_it(box, kind):
    check_missed_removal(box, box.theirs, 1 if kind == "distribute" else 3)
