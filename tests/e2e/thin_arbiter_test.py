"""Replica 2 with a thin arbiter (docs/guide/thin-arbiter.md). The simulator covers the races."""

import errno
import fcntl
import os
import shutil
import subprocess
import sys

from lib import snapshots
from lib.case import timeout
from lib.disks import LoopDisk
from lib.lagging import link_cut
from lib.ok_to_stop import obstacles, wait_until_ok
from lib.pool import make_pool
from lib.shell import run, wait_for
from lib.thin_arbiter import ThinArbiter, create_volume, kill_brick
from lib.volume import Volume

TRY_LOCK = "import fcntl, os, sys; fcntl.lockf(os.open(sys.argv[1], os.O_RDWR), fcntl.LOCK_EX | fcntl.LOCK_NB)"


def set_up(box, sets=1):
    nodes = make_pool(box, 2)
    arbiter = ThinArbiter(box.node(glusterd=False))
    arbiter.start()
    volume = create_volume(nodes, arbiter, sets)
    mount = box.node(glusterd=False).mount(nodes[0], volume.name)
    volume.wait_for_bricks(mount, 2 * sets)
    return nodes, arbiter, volume, mount


def store(path, text):
    with open(path, "w") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())


def error_of(action):
    try:
        action()
    except OSError as error:
        return error.errno
    return None


def restart_and_heal(volume, arbiter):
    volume.node.gluster("volume", "start", volume.name, "force")
    wait_for("the record to be cleared", lambda: not arbiter.stale(), timeout_s=90, poll_s=0.2)


def replace_first_brick(box, volume):
    host, old = volume.nodes[0].address, volume.bricks[0]
    volume.bricks = [box.new_store(kind="dir") / "brick", *volume.bricks[1:]]
    return volume.node.gluster("volume", "replace-brick", volume.name, f"{host}:{old}", f"{host}:{volume.bricks[0]}",
                               "commit", "force")


def health(node):
    return node.gluster("health", check=False).stdout


@timeout(300)
def test_the_volume_survives_the_loss_of_either_brick(box):
    nodes, arbiter, volume, mount = set_up(box, sets=2)
    names = [f"file{number}" for number in range(12)]
    for lost in (0, 1):
        kill_brick(volume, lost)
        kill_brick(volume, lost + 2)
        for name in names:
            store(mount / name, f"without {lost}")
        assert arbiter.stale() == {f"vol-client-{lost}", f"vol-client-{lost + 2}"}
        restart_and_heal(volume, arbiter)
        volume.wait_for_bricks(mount, 4)
        copies = [file.read_text() for brick in volume.bricks[lost::2] for file in brick.glob("file*")]
        assert copies == [f"without {lost}"] * len(names)
    info = nodes[0].gluster("volume", "heal", volume.name, "info").stdout
    assert info.count("Number of entries: 0") == 4 and arbiter.name not in info, info
    nodes[0].gluster("volume", "check", volume.name)


@timeout(300)
def test_a_stale_brick_is_not_served_alone_after_a_restart_of_the_thin_arbiter(box):
    nodes, arbiter, volume, mount = set_up(box)
    store(mount / "file", "old")
    nodes[0].gluster("volume", "heal", volume.name, "disable")
    kill_brick(volume, 1)
    store(mount / "file", "new")
    arbiter.kill()
    arbiter.start()
    nodes[0].gluster("volume", "start", volume.name, "force")
    volume.wait_for_bricks(mount, 2)
    kill_brick(volume, 0)
    assert (volume.bricks[1] / "file").read_text() == "old"
    wait_for("the caches to expire", lambda: error_of((mount / "file").read_text) == errno.ENOTCONN)
    assert error_of(lambda: store(mount / "other", "text")) == errno.ENOTCONN
    assert arbiter.stale() == {"vol-client-1"}

    nodes[0].gluster("volume", "heal", volume.name, "enable")
    restart_and_heal(volume, arbiter)
    kill_brick(volume, 0)
    wait_for("the file", lambda: error_of((mount / "file").read_text) is None)
    assert (mount / "file").read_text() == "new"


@timeout(300)
def test_both_bricks_are_needed_without_the_thin_arbiter(box):
    nodes, arbiter, volume, mount = set_up(box)
    wait_for("a verdict", lambda: ("thin-arbiter", "vol") not in obstacles(nodes[0], nodes[1]), poll_s=0.5)
    arbiter.kill()
    store(mount / "file", "both")
    wait_for("the obstacle", lambda: ("thin-arbiter", "vol") in obstacles(nodes[0], nodes[1]), poll_s=0.5)
    wait_for("the problem", lambda: "cannot reach its thin arbiter" in health(nodes[0]), timeout_s=60, poll_s=0.5)
    kill_brick(volume, 1)
    assert error_of(lambda: store(mount / "other", "text")) == errno.ENOTCONN
    arbiter.start()
    wait_for("the vote", lambda: error_of(lambda: store(mount / "other", "text")) is None, poll_s=0.2)
    wait_for("the problem", lambda: "recorded as stale" in health(nodes[0]), timeout_s=60, poll_s=0.5)
    assert ("thin-arbiter", "vol") in obstacles(nodes[0], nodes[0])


@timeout(300)
def test_a_lock_that_one_brick_has_granted_outlasts_that_brick(box):
    nodes, arbiter, volume, mount = set_up(box)
    other = box.node(glusterd=False).mount(nodes[0], volume.name)
    kill_brick(volume, 1)
    with open(mount / "file", "w") as held:
        fcntl.lockf(held, fcntl.LOCK_EX)
        restart_and_heal(volume, arbiter)
        volume.wait_for_bricks(other, 2)
        kill_brick(volume, 0)
        tried = subprocess.run([sys.executable, "-c", TRY_LOCK, other / "file"], capture_output=True, text=True)
        assert "BlockingIOError" in tried.stderr, tried
        held.write("still mine")
        held.flush()
        os.fsync(held.fileno())
    assert (other / "file").read_text() == "still mine"


@timeout(300)
def test_an_unlinked_open_file_outlasts_the_restart_of_a_brick(box):
    _, arbiter, volume, mount = set_up(box)
    for lost in (0, 1):
        with open(mount / "temporary", "w+b", buffering=0) as held:
            held.write(b"before")
            os.fsync(held.fileno())
            os.unlink(mount / "temporary")
            kill_brick(volume, lost)
            store(mount / "file", "without a brick")
            restart_and_heal(volume, arbiter)
            volume.wait_for_bricks(mount, 2)
            held.write(b", after")
            os.fsync(held.fileno())
            fcntl.lockf(held, fcntl.LOCK_EX)
            os.posix_fadvise(held.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            assert os.pread(held.fileno(), 100, 0) == b"before, after"
        assert not arbiter.stale(), "the file must not cost the other files their redundancy"


@timeout(300)
def test_a_user_keeps_a_file_open_while_a_brick_is_replaced_and_a_set_is_added(box):
    nodes = make_pool(box, 2)
    arbiter = ThinArbiter(box.node(glusterd=False), port=24017)
    arbiter.start()
    volume = create_volume(nodes, arbiter, stores=[LoopDisk(box, kind).path for kind in ("xfs", "ext4")])
    volume.set("client.ta-brick-port", "24017")
    note = nodes[0].gluster("volume", "set", "vol", "cluster.quorum-type", "auto").stderr
    assert "has no effect" in note and "thin arbiter" in note, note
    mount, other = (box.node(glusterd=False).mount(nodes[0], volume.name) for _ in range(2))
    (mount / "home").mkdir()
    os.chown(mount / "home", 1000, 1000)
    as_user = ["setpriv", "--reuid=1000", "--regid=1000", "--clear-groups"]
    script = 'exec 3>> "$0"; while read n; do echo $n >&3; sync "$0"; echo; done'
    writer = subprocess.Popen([*as_user, "sh", "-ec", script, mount / "home/log"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    written = []

    def append():
        written.append(f"{len(written)}\n")
        writer.stdin.write(written[-1])
        writer.stdin.flush()
        assert writer.stdout.readline() == "\n"
        wait_for("the line", lambda: run([*as_user, "cat", other / "home/log"]).stdout == "".join(written))

    append()
    replace_first_brick(box, volume)
    wait_for("the record of the new brick", lambda: arbiter.stale() == {"vol-client-0"})
    append()
    wait_until_ok(nodes[0], nodes[1])
    assert (volume.bricks[0] / "home/log").read_text() == "".join(written)

    added = [f"{node.address}:{box.new_store()}/brick" for node in nodes]
    nodes[0].gluster("volume", "add-brick", "vol", *added, "force")
    for client in (mount, other):
        volume.wait_for_bricks(client, 4)
    kill_brick(volume, 1)
    append()
    assert arbiter.stale() == {"vol-client-1"}
    writer.stdin.close()
    assert writer.wait() == 0


@timeout(300)
def test_only_one_side_of_a_partition_continues(box):
    nodes, arbiter, volume, _ = set_up(box)
    mounts = [node.mount(node, volume.name) for node in nodes]
    for mount in mounts:
        volume.wait_for_bricks(mount, 2)
    with link_cut(nodes[0], nodes[1]):
        store(mounts[1] / "file", "second")
        assert error_of(lambda: store(mounts[0] / "file", "first")) == errno.ENOTCONN
        assert arbiter.stale() == {"vol-client-0"}
    wait_for("heal", lambda: not arbiter.stale(), timeout_s=120, poll_s=0.2)
    assert [(brick / "file").read_text() for brick in volume.bricks] == ["second"] * 2


@timeout(240)
def test_a_new_brick_that_is_alone_before_heal_serves_nothing(box):
    nodes, arbiter, volume, mount = set_up(box)
    (mount / "directory").mkdir()
    store(mount / "directory/file", "old")
    nodes[0].gluster("volume", "heal", "vol", "disable")
    replace_first_brick(box, volume)
    volume.wait_for_bricks(mount, 2)
    kill_brick(volume, 1)
    actions = (lambda: os.listdir(mount / "."), (mount / "directory/file").read_text, lambda: store(mount / "new", ""))
    errors = [error_of(action) for action in actions]
    assert errors == [errno.ENOTCONN] * 3, errors
    assert not arbiter.stale()
    nodes[0].gluster("volume", "heal", "vol", "enable")
    nodes[0].gluster("volume", "start", "vol", "force")
    wait_until_ok(nodes[0], nodes[1])
    assert [(brick / "directory/file").read_text() for brick in volume.bricks] == ["old"] * 2


@timeout(240)
def test_the_stale_brick_fills_the_replacement_of_a_lost_disk(box):
    nodes, arbiter, volume, mount = set_up(box)
    store(mount / "file", "old")
    kill_brick(volume, 1)
    store(mount / "file", "new")
    kill_brick(volume, 0)
    shutil.rmtree(volume.bricks[0])
    nodes[0].gluster("volume", "start", "vol", "force", check=False)
    assert "Keep the old disk" in replace_first_brick(box, volume).stderr
    restart_and_heal(volume, arbiter)
    assert [(brick / "file").read_text() for brick in volume.bricks] == ["old"] * 2


@timeout(240)
def test_it_is_not_removed_while_a_brick_is_down_or_stale(box):
    nodes, arbiter, volume, mount = set_up(box, sets=2)

    def remove():
        return nodes[0].gluster("volume", "remove-brick", "vol", "replica", "2", arbiter.name, "force", check=False)

    second = f"{nodes[1].address}:{volume.bricks[3]}"
    nodes[0].gluster("volume", "heal", "vol", "disable")
    kill_brick(volume, 3)
    assert f"brick {second} is offline" in remove().stderr
    (mount / "directory").mkdir()
    nodes[0].gluster("volume", "start", "vol", "force")
    assert f"brick {second} needs heal" in remove().stderr
    arbiter.kill()
    nodes[0].gluster("volume", "stop", "vol")
    assert f"brick {second} needs heal" in remove().stderr
    assert arbiter.name in nodes[0].gluster("volume", "info", "vol").stdout

    nodes[0].gluster("volume", "start", "vol")
    nodes[0].gluster("volume", "heal", "vol", "enable")
    wait_for("the removal of the lost thin arbiter", lambda: remove().returncode == 0, timeout_s=90, poll_s=0.5)
    assert (volume.bricks[3] / "directory").is_dir()
    assert arbiter.name not in nodes[0].gluster("volume", "info", "vol").stdout


def volume_with_a_stale_snapshot(box):
    nodes, arbiter, volume, mount = set_up(box)
    store(mount / "file", "old")
    nodes[0].gluster("volume", "heal", "vol", "disable")
    kill_brick(volume, 1)
    store(mount / "file", "new")
    mount.unmount()
    nodes[0].gluster("volume", "start", "vol", "force")
    snapshots.take(volume, "stale")
    return nodes, arbiter, volume


@timeout(240)
def test_a_brick_that_was_stale_in_a_snapshot_is_not_served_alone_after_the_restore(box):
    nodes, _, volume = volume_with_a_stale_snapshot(box)
    nodes[0].gluster("volume", "stop", "vol")
    snapshots.snapshot(nodes[0], "restore", "stale")
    nodes[0].gluster("volume", "start", "vol")
    mount = nodes[0].mount(nodes[0], "vol")
    volume.wait_for_bricks(mount, 2)
    kill_brick(volume, 0)
    assert (volume.bricks[1] / "file").read_text() == "old"
    assert error_of((mount / "file").read_text) == errno.ENOTCONN

    nodes[0].gluster("volume", "heal", "vol", "enable")
    nodes[0].gluster("volume", "start", "vol", "force")
    wait_until_ok(nodes[0], nodes[0])
    kill_brick(volume, 0)
    wait_for("the file", lambda: error_of((mount / "file").read_text) is None)
    assert (mount / "file").read_text() == "new"


@timeout(240)
def test_a_brick_that_was_stale_in_a_snapshot_is_not_served_alone_in_a_clone(box):
    nodes, _, volume = volume_with_a_stale_snapshot(box)
    unhealable = next(volume.bricks[1].glob(".glusterfs/snaps/*/file"))
    run(["chattr", "+i", unhealable])  # an active snapshot heals itself
    try:
        snapshots.snapshot(nodes[0], "activate", "stale")
        snapshots.snapshot(nodes[0], "clone", "copy", "stale")
    finally:
        run(["chattr", "-i", unhealable])
    clone = Volume(nodes[0], "copy", *(next(brick.glob(".glusterfs/clones/*")) for brick in volume.bricks))
    clone.nodes = nodes
    nodes[0].gluster("volume", "heal", "copy", "disable")
    nodes[0].gluster("volume", "start", "copy")
    mount = nodes[0].mount(nodes[0], "copy")
    clone.wait_for_bricks(mount, 2)
    kill_brick(clone, 0)
    assert (clone.bricks[1] / "file").read_text() == "old"
    assert error_of((mount / "file").read_text) == errno.ENOTCONN


@timeout(240)
def test_an_active_snapshot_leaves_the_record_of_its_volume_alone(box):
    nodes, arbiter, volume = volume_with_a_stale_snapshot(box)
    snapshots.snapshot(nodes[0], "activate", "stale")
    copy = next(volume.bricks[1].glob(".glusterfs/snaps/*/file"))
    wait_for("the heal of the snapshot", lambda: copy.read_text() == "new", timeout_s=60)
    assert (snapshots.mount_snapshot(volume, "stale") / "file").read_text() == "new"
    served = nodes[0].gluster("system::", "getspec", "/snaps/stale/vol").stdout
    assert "cluster/replicate" in served and "thin-arbiter" not in served, served
    assert arbiter.stale() == {"vol-client-1"}


@timeout(240)
def test_a_snapshot_that_lacks_a_brick_does_not_record_that_brick_of_its_volume(box):
    nodes, arbiter, volume, mount = set_up(box)
    store(mount / "file", "text")
    mount.unmount()
    kill_brick(volume, 1)
    snapshots.take(volume, "partial", activate=True)
    assert (snapshots.mount_snapshot(volume, "partial") / "file").read_text() == "text"
    assert not arbiter.stale()


@timeout(120)
def test_mistakes_get_a_remedy(box):
    nodes = make_pool(box, 2)
    bricks = [f"{node.address}:{box.new_store(kind='dir')}/brick" for node in nodes * 2]
    thin = f"{nodes[1].address}:/srv/thin"

    def complaint(*words):
        return nodes[0].gluster("volume", *words, check=False).stderr

    create = ("create", "vol", "replica", "2", "thin-arbiter", "1", *bricks[:2])
    assert "the last one is the thin arbiter" in complaint(*create, "force")
    assert f"Warning: the thin arbiter is on the same server as brick {bricks[1]}" in complaint(*create, thin, "force")
    assert f"same server as brick {bricks[3]}" in complaint("add-brick", "vol", *bricks[2:], "force")
    nodes[0].gluster("volume", "start", "vol")
    for words in (("replace-brick", "vol", thin, thin + "2", "commit", "force"), ("reset-brick", "vol", thin, "start")):
        assert "start a new thin arbiter" in complaint(*words)
    third = [f"{nodes[0].address}:/srv/third{number}" for number in range(2)]
    assert f"remove-brick vol replica 2 {thin} force" in complaint("add-brick", "vol", "replica", "3", *third, "force")
