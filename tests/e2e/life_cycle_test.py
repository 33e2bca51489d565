"""Mounts and daemons over time: fstab and remounts, a volume that is replaced, signals, and shutdown."""

import errno
import os
import shutil
import signal
import threading
from pathlib import Path

from lib.case import expect_errno, only_ashlar, quick
from lib.credentials import authorize
from lib.disks import DiskVolume
from lib.gfapi_client import GfapiClient
from lib.mount import Mount
from lib.shell import is_alive, run, wait_for
from lib.snapshots import take
from lib.volume import Volume

REPLICA = {"form": ("replica", "3"), "bricks": 3}


class Fstab:
    """mount(8) on a node, with a table of its own and the product's helpers in /sbin."""

    def __init__(self, box, node):
        only_ashlar(node, "cannot remount")
        self.box, self.node, self.path = box, node, box.scratch / "fstab"
        self.path.touch()
        helpers, sbin = box.scratch / "helpers", os.path.realpath("/sbin")
        helpers.mkdir()
        for name in ("mount.glusterfs", "mount.fuse.glusterfs"):
            (helpers / name).symlink_to(node.product.program(name))
        if not node.product.is_packaged:  # the packages have their helpers there
            node.run(["mount", "--bind", helpers, sbin])

    def add(self, source, options):
        point = self.box.new_mount_point()
        with self.path.open("a") as table:
            print(source, point, "glusterfs", options, 0, 0, file=table)
        self.box.mounts.append(Mount(self.node, point))
        return point

    def mount(self, *words):
        self.node.run(["mount", "-T", self.path, *words])

    def flags(self, point):
        (line,) = self.node.run(["findmnt", "-n", "-o", "OPTIONS", "--mountpoint", point]).stdout.splitlines()
        return set(line.split(","))


@quick
def test_fstab_lines_and_remounts(box):
    node = box.node()
    volume = Volume.create(node)
    fstab = Fstab(box, node)
    usual = "defaults,_netdev,noatime,nofail,x-systemd.requires=glusterd.service,log-level=WARNING"
    point = fstab.add(f"{node.address}:/{volume.name}", usual)
    inner = fstab.add(f"localhost:/{volume.name}/www", "noauto,ro,nosuid,acl,X-mount.mkdir")
    fstab.mount("-a")
    fstab.mount("-a")
    (point / "www").mkdir()
    (point / "www/index").write_text("hello")
    fstab.mount(inner)
    with open(point / "www/index", "r+") as writer:
        fstab.mount("-o", "remount", point)
        writer.write("H")
    with open(point / "www/index") as reader:
        fstab.mount("-o", "remount,ro,noexec", point)
        assert {"ro", "noatime", "noexec"} <= fstab.flags(point)
        expect_errno(errno.EROFS, os.mkdir, point / "new")
        fstab.mount("-o", "remount,rw", point)
        (point / "new").mkdir()
        assert reader.read() == "Hello"
    expect_errno(errno.EROFS, os.mkdir, inner / "new")
    fstab.mount("-o", "remount,rw", inner)
    node.run(["mkdir", inner / "new"])  # the flags of a mount change only in the namespace of the remount
    assert {"rw", "nosuid"} <= fstab.flags(inner)


@quick
def test_remount_without_a_line_in_fstab(box):
    node = box.node()
    fstab = Fstab(box, node)
    mount = node.mount(node, Volume.create(node).name, "nodev")
    fstab.mount("-o", "remount,ro", mount.path)
    assert {"ro", "nodev"} <= fstab.flags(mount.path)
    fstab.mount("-o", "remount,rw", mount.path)
    (mount / "new").mkdir()


def test_a_remount_names_the_options_that_it_cannot_apply(box):
    node = box.node()
    volume = Volume.create(node)
    old, new = (authorize(volume, name) for name in ("old", "new"))
    fstab = Fstab(box, node)
    options = f'_netdev,credential="{old}",acl=yes,supervise,backup-volfile-servers=localhost,process-name=app,nodev'
    point = fstab.add(f"{node.address}:/{volume.name}", options)
    fstab.mount(point)
    line = fstab.path.read_text()

    def remount(before, after):
        fstab.path.write_text(line.replace(before, after))
        return node.run(["mount", "-T", fstab.path, "-o", "remount", point], check=False)

    for before, after in (("", ""), ("acl=yes", "acl"), ("nodev", "noexec"), ('"', "")):
        done = remount(before, after)
        assert (done.returncode, done.stderr) == (0, ""), (after, done)
    for before, after, name in ((str(old), str(new), "credential"), ("acl=yes", "acl=no", "acl"),
                                ("nodev", "ro,attribute-timeout=9", "attribute-timeout"),
                                ("=localhost", f"=localhost:{node.name}", "backup-volfile-servers"),
                                ("=app", "=web", "process-name"), ("nodev", "auto_unmount", "auto_unmount")):
        done = remount(before, after)
        assert done.returncode == 1 and name in done.stderr and len(done.stderr.splitlines()) == 1, (after, done)
    assert "rw" in fstab.flags(point), "a remount that fails changes nothing"
    done = remount(f'credential="{old}",', "")
    assert done.returncode == 0 and f"credential={old} stays in force" in done.stderr, done
    fstab.path.write_text("")
    assert node.run(["mount", "-T", fstab.path, "-o", "remount,ro", point]).stderr == "", "without a line in fstab"


def test_a_backup_server_is_used_when_the_first_does_not_answer(box):
    node = box.node()
    volume = Volume.create(node)
    silent = "10.98.0.200"  # packets to it are sent, and nothing comes back
    node.run(["ip", "neighbour", "add", silent, "lladdr", "02:00:00:00:00:01", "dev", "eth0"])
    fstab = Fstab(box, node)
    point = fstab.add(f"{silent}:/{volume.name}", f"backup-volfile-servers={node.address}")
    fstab.mount(point)
    (point / "new").mkdir()


def stays_out_of_the_new_volume(box, **new_form):
    node = box.node()
    only_ashlar(node, "logs other words")
    old = Volume.create(node, **REPLICA)
    mount = node.mount(node, old.name)
    with GfapiClient(node, node, old.name) as program:
        assert program.ask("mkdir-in-child", "/before") == "ok"
        old.stop()
        node.gluster("volume", "delete", old.name)
        new = Volume.create(node, **new_form)
        (node.mount(node, new.name) / "own").mkdir()
        wait_for("the old mount's complaint", lambda: "another one was created" in mount.log())
        expect_errno(errno.ENOTCONN, os.mkdir, mount / "of-the-mount")
        assert program.ask("mkdir", "/of-the-program") == "ENOTCONN"
        assert program.ask("mkdir-in-child", "/of-its-child") == "failed"
    assert {path.name for brick in new.bricks for path in brick.glob("[!.]*")} == {"own"}


@quick
def test_clients_of_a_deleted_volume_do_not_switch_to_a_new_one(box):
    stays_out_of_the_new_volume(box, bricks=2)


def test_clients_of_a_deleted_volume_do_not_follow_a_new_one_of_the_same_shape(box):
    stays_out_of_the_new_volume(box, **REPLICA)


def test_a_brick_that_a_mount_never_reached_refuses_it_for_a_new_volume(box):
    node = box.node()
    only_ashlar(node, "logs other words")
    old = Volume.create(node, **REPLICA)
    node.gluster("volume", "reset-brick", old.name, old.brick_name(), "start")
    mount = node.mount(node, old.name)
    old.stop()
    node.gluster("volume", "delete", old.name)
    shutil.rmtree(old.brick)
    node.gluster("volume", "create", old.name, old.brick_name(), "force")
    Volume(node, old.name, old.brick).start()
    (log,) = (node.logs / "bricks").glob("*brick1.log")
    wait_for("the brick's refusal", lambda: "Volume-ID different" in log.read_text())
    expect_errno(errno.ENOTCONN, os.mkdir, mount / "new")


def start_everything(box):
    """A node with bricks, a heal daemon and a mount."""
    node = box.node()
    volume = Volume.create(node, form=("replica", "2"), bricks=4)
    wait_for("the heal daemon", lambda: volume.processes().get("Self-heal Daemon"))
    mount = node.mount(node, volume.name)
    (mount / "file").write_text("kept")
    return node, volume, mount


@quick
def test_sigusr2_kills_nothing(box):
    node, volume, mount = start_everything(box)
    pids = [pid for program in ("glusterd", "glusterfsd", "glusterfs") for pid in node.pids(program)]
    assert len(pids) == 7
    for pid in pids:
        os.kill(pid, signal.SIGUSR2)
    os.kill(node.glusterd_pid(), signal.SIGUSR1)
    (mount / "new").mkdir()
    assert all(volume.processes().values())
    assert all(map(is_alive, pids))


def test_sigusr2_does_not_kill_a_rebalance(box):
    node = box.node()
    volume = Volume.create(node, bricks=2)
    os.kill(volume.brick_pid(), signal.SIGSTOP)  # so that the rebalance cannot finish
    try:
        command = node.start([node.product.program("gluster"), "volume", "rebalance", volume.name, "start"])
        log = node.logs / f"{volume.name}-rebalance.log"
        wait_for("the rebalance's start", lambda: "started" in log.read_text())
        (pid_file,) = (node.state / "vols" / volume.name / "rebalance").glob("*.pid")
        os.kill(int(pid_file.read_text()), signal.SIGUSR2)
    finally:
        os.kill(volume.brick_pid(), signal.SIGCONT)
    assert command.wait(timeout=60) == 0
    wait_for("its end", lambda: "completed" in node.gluster("volume", "rebalance", volume.name, "status").stdout)
    assert log.read_text().count("started, version") == 1


def stop_bricks(node, *words):
    return node.run([node.product.prefix / "libexec/ashlar/stop-bricks", *words], check=False)


@quick
def test_shutdown_stops_bricks_and_daemons_cleanly(box):
    node, volume, mount = start_everything(box)
    only_ashlar(node, "has no such script")
    bricks = node.pids("glusterfsd")
    node.kill_glusterd(signal.SIGTERM)
    assert node.pids("glusterfsd") == bricks, "bricks outlive glusterd"
    os.kill(bricks[0], signal.SIGSTOP)
    node.file(f"/run/gluster/vols/{volume.name}/stale.pid").write_text(f"{mount.client_pid()}\n")
    assert stop_bricks(node).returncode == 0
    assert node.pids("glusterfsd") == [] and node.pids("glusterfs") == [mount.client_pid()]
    for log in [*(node.logs / "bricks").glob("*.log"), node.logs / "glustershd.log"]:
        assert "ending: SIGTERM" in log.read_text() and log.read_text().endswith("ended\n"), log


def test_shutdown_stops_the_daemons_of_optional_features(box):
    node = box.node()
    only_ashlar(node, "has no such script")
    volume = Volume.create(node, options=[("features.recycle-days", "1"), ("features.uss", "on")])
    take(volume, "snap", activate=True)
    wait_for("two daemons and two bricks", lambda: len(node.pids("glusterfs") + node.pids("glusterfsd")) == 4)
    node.kill_glusterd(signal.SIGTERM)
    assert stop_bricks(node).returncode == 0
    assert node.pids("glusterfs") + node.pids("glusterfsd") == []


def test_a_brick_starts_after_its_predecessor_was_killed_in_a_system_call(box):
    node = box.node()
    only_ashlar(node, "does not wait")
    volume = DiskVolume.on_disks(node, "single")
    mount, disk, pid = node.mount(node, volume.name), volume.disks[0].path, volume.brick_pid()
    (mount / "file").write_bytes(b"x")

    def states():
        return [stat.read_text().rpartition(")")[2].split()[0] for stat in Path(f"/proc/{pid}/task").glob("*/stat")]

    run(["fsfreeze", "--freeze", disk])
    thaw = threading.Timer(2, run, [["fsfreeze", "--unfreeze", disk]])
    try:
        node.gluster("health", check=False)  # its probe of the disk blocks a thread other than the first
        assert "D" in states()
        volume.kill_brick()
    finally:
        thaw.start()
    volume.start("force")
    thaw.join()


def test_shutdown_kills_a_brick_that_does_not_stop(box):
    node = box.node(glusterd=False)
    only_ashlar(node, "has no such script")
    node.run(["mkdir", "-p", "/run/gluster/vols/vol"])
    pid_file = "/run/gluster/vols/vol/stubborn.pid"
    process = node.start(["sh", "-c", 'trap "" TERM; echo $$ >"$0"; while :; do sleep 1; done', pid_file])
    wait_for("its pid file", lambda: node.file(pid_file).read_text())
    stopped = stop_bricks(node, "1")
    assert stopped.returncode == 1 and "did not stop in time" in stopped.stderr
    assert process.wait(timeout=30) == -signal.SIGKILL
