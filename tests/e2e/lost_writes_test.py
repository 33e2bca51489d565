"""Programs that never call fsync learn of a loss, or lose nothing (docs/reference/durability.md)."""

import errno
import os
import random
import signal
import subprocess
import sys

from lib import restarts
from lib.case import expect_errno, only_ashlar, quick
from lib.disks import DiskVolume
from lib.gfapi_client import GfapiClient
from lib.shell import run, wait_for

MIB = 1 << 20


def content(name, size=100_000):
    return random.Random(name).randbytes(size)


def start(box, form, checkpoints="requested"):
    """Unless a test needs it, an idle brick must not save the writes that the test wants to lose."""
    node = box.node()
    only_ashlar(node, "does not know what a brick has lost")
    volume = DiskVolume.on_disks(node, form, checkpoints=checkpoints)
    return volume, node.mount(node, volume.name)


def all_lose_power(volume):
    """The journals are ahead of the data, as they are a few seconds after a write."""
    for disk in volume.disks:
        disk.commit_journal()
    volume.lose_power(*range(len(volume.bricks)))
    volume.restore_power(*range(len(volume.bricks)))


def check_files(volume, names):
    mount = volume.node.mount(volume.node, volume.name)
    assert {name for name in names if (mount / name).read_bytes() != content(name)} == set()


def wait_until_stored(volume, size):
    wait_for("the writes on the bricks", lambda: any((brick / "file").stat().st_size >= size
                                                     for brick in volume.bricks if (brick / "file").exists()))


def a_writer_fails_after_a_power_loss(box, form):
    volume, mount = start(box, form)
    fd = os.open(mount / "file", os.O_WRONLY | os.O_CREAT)
    volume.sync()
    os.write(fd, content("first", 2 * MIB))
    os.close(os.dup(fd))  # sends the buffered writes
    all_lose_power(volume)
    volume.wait_for_bricks(mount, len(volume.bricks))
    for _ in range(2):
        expect_errno(errno.EIO, os.write, fd, b"more")
    expect_errno(errno.EIO, os.fsync, fd)
    expect_errno(errno.EIO, os.write, fd, b"more")
    expect_errno(errno.EIO, os.close, fd)
    (mount / "file").write_bytes(content("file"))
    check_files(volume, ["file"])


@quick
def test_a_writer_fails_after_a_power_loss_replica3(box):
    a_writer_fails_after_a_power_loss(box, "replica3")


def test_a_writer_fails_after_a_power_loss_distribute(box):
    a_writer_fails_after_a_power_loss(box, "distribute")


def test_a_writer_fails_after_a_power_loss_disperse(box):
    a_writer_fails_after_a_power_loss(box, "disperse")


def a_copy_of_many_files_meets_a_power_loss(box, form, bricks):
    """Returns the errors of the files that follow the power loss."""
    volume, mount = start(box, form)
    for number in range(6):
        (mount / f"early{number}").write_bytes(content("early"))
    volume.lose_power(*bricks)
    volume.restore_power(*bricks)
    volume.wait_for_bricks(mount, len(volume.bricks))
    errors = []
    for number in range(3):
        try:
            (mount / f"late{number}").write_bytes(content("late"))
        except OSError as error:
            errors.append(error.errno)
    assert ("closed files" in mount.log()) == bool(errors)
    return errors


def test_a_copy_of_many_files_fails_after_a_power_loss_2x3(box):
    assert a_copy_of_many_files_meets_a_power_loss(box, "2x3", range(6)) == [errno.EIO]


def test_a_copy_of_many_files_fails_beyond_the_redundancy_of_disperse(box):
    assert a_copy_of_many_files_meets_a_power_loss(box, "disperse", (0, 1)) == [errno.EIO]


def test_a_copy_of_many_files_goes_on_within_the_redundancy(box):
    assert a_copy_of_many_files_meets_a_power_loss(box, "disperse", (0,)) == []


def test_a_script_that_copies_files_fails_after_a_power_loss(box):
    """Each cp has ended when the power fails. The script's next one learns of the loss, and another job does not."""
    volume, mount = start(box, "replica3")
    script = f"cp /etc/passwd {mount / 'early'}; echo copied; read; cp /etc/passwd {mount / 'late'}"
    with subprocess.Popen(["bash", "-ec", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, start_new_session=True) as job:
        assert job.stdout.readline() == "copied\n"
        volume.lose_power(0, 1, 2)
        volume.restore_power(0, 1, 2)
        volume.wait_for_bricks(mount, 3)
        (mount / "other").write_bytes(b"other")
        _, errors = job.communicate("\n", timeout=60)
    assert job.returncode != 0 and "Input/output error" in errors


def a_writer_goes_on_after_the_loss_of_one_brick(box, form):
    volume, mount = start(box, form)
    data = content("file")
    with open(mount / "file", "wb", buffering=0) as file:
        file.write(data[:50_000])
        os.close(os.dup(file.fileno()))
        volume.lose_power(0)
        volume.restore_power(0)
        volume.wait_for_bricks(mount, len(volume.bricks))
        file.write(data[50_000:])
    check_files(volume, ["file"])


def test_a_writer_goes_on_after_the_loss_of_one_brick_replica3(box):
    a_writer_goes_on_after_the_loss_of_one_brick(box, "replica3")


def test_a_writer_goes_on_after_the_loss_of_one_brick_disperse(box):
    a_writer_goes_on_after_the_loss_of_one_brick(box, "disperse")


def test_a_write_through_libgfapi_fails_after_a_power_loss(box):
    volume, _ = start(box, "single")
    with GfapiClient(volume.node, volume.node, volume.name) as client:
        assert client.ask("open", "file") == "ok"
        volume.sync()
        assert client.ask("write", "file", "x" * 200_000) == "ok"
        wait_until_stored(volume, 200_000)
        all_lose_power(volume)
        assert client.ask("mkdir", "connected") == "ok"
        assert [client.ask("write", "file", "more"), client.ask("close", "file")] == ["EIO", "EIO"]


# A descriptor of the test itself would be flushed whenever the test starts a program.
LOGGER = """
import os, sys
log = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_APPEND)
for line in sys.stdin:
    try:
        print(os.fsync(log) or 0 if line == "sync\\n" else os.write(log, line.encode()), flush=True)
    except OSError:
        print(-1, flush=True)
"""


def test_a_log_goes_on_after_an_outage_that_loses_nothing(box):
    volume, mount = start(box, "replica3", checkpoints="all")
    with subprocess.Popen([sys.executable, "-c", LOGGER, mount / "log"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as logger:
        def accepts(line):
            print(line, file=logger.stdin, flush=True)
            return int(logger.stdout.readline()) >= 0

        assert accepts("before") and accepts("sync")
        for index in (0, 1):
            volume.kill_brick(signal.SIGKILL, index)
        volume.wait_for_bricks(mount, 1)
        kept = [line for line in ("one", "two", "three") if accepts(line)]
        volume.start("force")
        wait_for("a write after the outage", lambda: accepts("after"))
        assert accepts("sync")
    assert (mount / "log").read_text().split() == ["before", *kept, "after"]


def test_the_writes_before_a_crash_of_the_client_survive_a_power_loss(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "single", checkpoints="requested")
    mount = node.mount(node, volume.name, "supervise")
    with open(mount / "file", "wb", buffering=0) as file:
        file.write(content("file"))
        os.close(os.dup(file.fileno()))
        restarts.crash(mount)
        all_lose_power(volume)
        volume.wait_for_bricks(mount, 1)
    check_files(volume, ["file"])


def test_fsync_reports_lost_attributes(box):
    volume, mount = start(box, "replica3")
    (mount / "file").write_bytes(b"data")
    fd = os.open(mount / "file", os.O_RDONLY)
    os.fsync(fd)
    volume.sync()
    os.fchmod(fd, 0o600)
    volume.lose_power(0, 1, 2)
    volume.restore_power(0, 1, 2)
    volume.wait_for_bricks(mount, 3)
    expect_errno(errno.EIO, os.fsync, fd)
    os.close(fd)


def umount_makes_files_durable(box, form):
    volume, mount = start(box, form)
    names = [f"file{number}" for number in range(10)]
    for name in names:
        (mount / name).write_bytes(content(name))
    client = mount.client_pid()
    run(["umount", mount.path])
    try:
        os.kill(client, signal.SIGKILL)  # as a shutdown may
    except ProcessLookupError:
        pass  # it has ended by itself
    box.mounts.remove(mount)
    all_lose_power(volume)
    check_files(volume, names)


def test_umount_makes_files_durable_2x3(box):
    umount_makes_files_durable(box, "2x3")


def test_umount_makes_files_durable_disperse(box):
    umount_makes_files_durable(box, "disperse")


def test_umount_reports_the_loss_of_a_closed_file(box):
    volume, mount = start(box, "replica3")
    node = volume.node
    (mount / "report").write_bytes(content("report"))
    all_lose_power(volume)
    volume.wait_for_bricks(mount, 3)
    if not node.product.is_packaged:
        helpers = box.local("helpers")
        (helpers / "umount.fuse.glusterfs").symlink_to(node.product.prefix / "sbin/umount.fuse.glusterfs")
        node.run(["mount", "--bind", helpers, os.path.realpath("/sbin")])
    unmounted = node.run(["umount", mount.path], check=False)
    box.mounts.remove(mount)
    assert unmounted.returncode == 32 and "is unmounted, but recent changes" in unmounted.stderr, unmounted
    assert "check /report" in mount.log()


def test_glfs_fini_makes_files_durable(box):
    volume, _ = start(box, "replica3")
    with GfapiClient(volume.node, volume.node, volume.name) as client:
        assert [client.ask("grow", "file", 1), client.ask("fini")] == ["ok", "ok"]
    all_lose_power(volume)
    assert (volume.node.mount(volume.node, volume.name) / "file").read_bytes() == b"g" * MIB


def test_glfs_fini_succeeds_after_a_clean_stop_of_the_bricks(box):
    volume, _ = start(box, "replica3")
    with GfapiClient(volume.node, volume.node, volume.name) as client:
        assert client.ask("grow", "file", 1) == "ok"
        volume.stop()
        assert client.ask("fini") == "ok"


def test_glfs_fini_reports_the_loss_of_a_closed_file(box):
    volume, _ = start(box, "single")
    with GfapiClient(volume.node, volume.node, volume.name) as client:
        assert client.ask("grow", "file", 1) == "ok"
        all_lose_power(volume)
        assert [client.ask("mkdir", "connected"), client.ask("fini")] == ["ok", "EIO"]


def test_an_idle_brick_saves_its_changes(box):
    volume, mount = start(box, "single", checkpoints="all")
    (mount / "file").write_bytes(content("file"))
    marker = content("file")[-64:]
    wait_for("the data on the disk", lambda: marker in volume.disks[0].image.read_bytes(), timeout_s=20, poll_s=1)
    mount.abandon()
    all_lose_power(volume)
    check_files(volume, ["file"])


def appends_fail_on_a_full_volume(box, form):
    volume, mount = start(box, form, checkpoints="all")
    (mount / "records").touch()
    run(["dd", "if=/dev/zero", f"of={mount / 'filler'}", "bs=1M"], check=False)
    kept = b""
    for number in range(400):  # the last blocks of the disk take some records
        record = content(str(number), 20_000)
        fd = os.open(mount / "records", os.O_WRONLY | os.O_APPEND)
        try:
            kept += record[:os.write(fd, record)]
        except OSError as error:
            assert error.errno == errno.ENOSPC
            break
        finally:
            os.close(fd)
    else:
        raise AssertionError("the volume is not full")
    assert (mount / "records").read_bytes()[:len(kept)] == kept


def test_appends_fail_on_a_full_volume_replica3(box):
    appends_fail_on_a_full_volume(box, "replica3")


def test_appends_fail_on_a_full_volume_disperse(box):
    appends_fail_on_a_full_volume(box, "disperse")
