"""Dispersed volumes on real file systems that lose power, fail write-back and develop bad sectors."""

import errno
import mmap
import os
from concurrent.futures import ThreadPoolExecutor

from lib import fragments
from lib.case import expect_errno, timeout
from lib.disks import FILE_SYSTEMS, DiskVolume
from lib.shell import unshare_descriptors, wait_for
from lib.volume import Volume

NO_DAEMON = (("cluster.disperse-self-heal-daemon", "disable"),)
REDUNDANCY = {"disperse": 1, "disperse6": 2}


def mount_of(volume, options=""):
    return volume.node.mount(volume.node, volume.name, options)


def everyone(volume):
    return range(len(volume.bricks))


def write_synced(path, data):
    """Returns the open descriptor."""
    fd = os.open(path, os.O_RDWR | os.O_CREAT)
    os.write(fd, data)
    os.fsync(fd)
    return fd


def abandon(mount, fds):
    """Ends the client without letting it finish anything."""
    os.kill(mount.client_pid(), 9)
    for fd in fds:
        try:
            os.close(fd)
        except OSError as error:
            assert error.errno in (errno.ENOTCONN, errno.ECONNABORTED)


def assert_healed(volume, mount, form):
    volume.wait_until_healed(timeout_s=120)
    fragments.assert_right(mount.path, volume.bricks, REDUNDANCY[form])


def one_brick_loses_power(box, form, file_system):
    volume = DiskVolume.on_disks(box.node(), form, file_system, NO_DAEMON)
    mount = mount_of(volume)
    files = {f"old{number}": os.urandom(8192) for number in range(6)}
    for name, data in files.items():
        os.close(write_synced(mount / name, data))
        with open(mount / name, "r+b") as file:
            file.write(b"new" * 100)
        files[name] = b"new" * 100 + data[300:]
    for number in range(6):
        files[f"new{number}"] = os.urandom(20000)
        (mount / f"new{number}").write_bytes(files[f"new{number}"])
    volume.disks[0].commit_journal()
    os.rename(mount / "old0", mount / "renamed")
    files["renamed"] = files.pop("old0")
    mount.unmount()
    volume.lose_power(0)
    volume.restore_power(0)

    mount = mount_of(volume)
    assert sorted(os.listdir(mount.path)) == sorted(files)
    assert [name for name, data in files.items() if (mount / name).read_bytes() != data] == []
    volume.set(NO_DAEMON[0][0], "enable")
    assert_healed(volume, mount, form)


@timeout(300)
def test_one_of_three_bricks_loses_power(box):
    for file_system in FILE_SYSTEMS:
        one_brick_loses_power(box, "disperse", file_system)


@timeout(300)
def test_one_of_six_bricks_loses_power(box):
    one_brick_loses_power(box, "disperse6", "xfs")


def all_bricks_lose_power(box, form, file_system):
    """The first disk has all unsynced writes, the second has their metadata, and the others have nothing."""
    volume = DiskVolume.on_disks(box.node(), form, file_system, (("performance.write-behind", "off"),))
    volume.set("disperse.eager-lock-timeout", "60")
    mount = mount_of(volume)
    synced = os.urandom(9000)
    writes = {"append": (9000, 50000), "small": (100, 300), "large": (0, 20480), "gap": (40960, 4096)}
    written = {}

    def write_files():
        fds = {name: write_synced(mount / name, synced) for name in writes}
        directory = os.open(mount.path, os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)
        for name, (offset, size) in writes.items():
            data = os.urandom(size)
            os.pwrite(fds[name], data, offset)
            written[name] = synced[:offset].ljust(offset, b"\0") + data + synced[offset + size:]

    # The files stay open until the thread ends. A flush would make the client sync the writes.
    with ThreadPoolExecutor(1, initializer=unshare_descriptors) as writer:
        writer.submit(write_files).result()
        volume.disks[0].sync()
        volume.disks[1].commit_journal()
        volume.lose_power(*everyone(volume))
        abandon(mount, [])

    last = len(volume.bricks) - 1
    volume.restore_power(*range(last))
    mount = mount_of(volume)
    found = {name: (mount / name).read_bytes() for name in writes}
    assert [name for name, data in found.items() if data not in (synced, written[name])] == []
    volume.restore_power(last)
    assert_healed(volume, mount, form)
    assert [name for name, data in found.items() if (mount / name).read_bytes() != data] == []


@timeout(400)
def test_all_three_bricks_lose_power(box):
    for file_system in FILE_SYSTEMS:
        all_bricks_lose_power(box, "disperse", file_system)


@timeout(300)
def test_all_six_bricks_lose_power(box):
    all_bricks_lose_power(box, "disperse6", "ext4")


@timeout(400)
def test_fdatasync_and_synchronous_writes_are_durable(box):
    for file_system in FILE_SYSTEMS:
        volume = DiskVolume.on_disks(box.node(), "disperse", file_system)
        mount = mount_of(volume, "direct-io-mode=enable")
        flags = {"fdatasync": 0, "sync": os.O_SYNC, "dsync": os.O_DSYNC}
        fds = {name: os.open(mount / name, os.O_WRONLY | os.O_CREAT | flag) for name, flag in flags.items()}
        volume.sync()
        records = [b"%099d\n" % number for number in range(10)]
        for record in records:
            for fd in fds.values():
                os.write(fd, record)
            os.fdatasync(fds["fdatasync"])
        volume.lose_power(*everyone(volume))
        abandon(mount, fds.values())
        volume.restore_power(*everyone(volume))
        mount = mount_of(volume)
        for name in flags:
            assert (mount / name).read_bytes() == b"".join(records), f"{name} on {file_system}"


def write_while_write_back_fails(box, failing):
    """Returns the volume, its mount, the synced data, the unsynced data and the errno of fsync."""
    volume = DiskVolume.on_disks(box.node(), "disperse", "xfs", (("performance.write-behind", "off"),))
    mount = mount_of(volume)
    synced, unsynced = os.urandom(4096), os.urandom(4 << 20)
    fd = write_synced(mount / "file", synced)
    volume.sync()
    os.write(fd, unsynced)
    for index in failing:
        volume.disks[index].fail_writeback()
    code = 0
    try:
        os.fsync(fd)
    except OSError as error:
        code = error.errno
    for index in failing:
        volume.disks[index].restore_writeback()
    abandon(mount, [fd])
    volume.lose_power(*failing)  # the file system may have shut itself down
    volume.restore_power(*failing)
    return volume, mount_of(volume), synced, unsynced, code


@timeout(300)
def test_write_back_fails_on_one_brick(box):
    volume, mount, synced, unsynced, code = write_while_write_back_fails(box, [0])
    assert code == 0
    assert (mount / "file").read_bytes() == synced + unsynced
    assert_healed(volume, mount, "disperse")


@timeout(300)
def test_write_back_fails_on_all_bricks(box):
    volume, mount, synced, _, code = write_while_write_back_fails(box, [0, 1, 2])
    assert code in (errno.ENOSPC, errno.EIO)
    assert (mount / "file").read_bytes() == synced
    assert_healed(volume, mount, "disperse")


def damage(volume, index, name, offset):
    """Makes the sector at this offset of the fragment unreadable."""
    fragment = (volume.bricks[index] / name).read_bytes()
    marker = next(
        fragment[at:at + 12]
        for at in range(offset, offset + 400)
        if all(0 < byte < 128 and byte not in b"\r\n" for byte in fragment[at:at + 12])
    )
    assert volume.disks[index].damage(marker) > 0
    expect_errno(errno.EIO, (volume.bricks[index] / name).read_bytes)


def seven_bit_fragments(size):
    """Random data whose fragments have no byte above 127 either, since the code only combines bytes by XOR."""
    return bytes(byte & 0x7F for byte in os.urandom(size))


def is_readable(path):
    with open(path, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return len(file.read()) > 0


@timeout(300)
def test_bad_sectors_on_every_brick_are_read_around_and_repaired(box):
    volume = DiskVolume.on_disks(box.node(), "disperse", "btrfs")
    mount = mount_of(volume)
    data = seven_bit_fragments((5 << 20) + 1024)
    os.close(write_synced(mount / "file", data))
    mount.unmount()
    for index, offset in enumerate((65536, (1 << 20) + 65536, 5 << 19)):
        damage(volume, index, "file", offset)
    mount = mount_of(volume)
    assert (mount / "file").read_bytes() == data
    wait_for("the repair", lambda: all(is_readable(brick / "file") for brick in volume.bricks), timeout_s=90,
             expects_eio=True)
    assert_healed(volume, mount, "disperse")


@timeout(300)
def test_too_many_bad_sectors_in_one_stripe_give_an_error(box):
    volume = DiskVolume.on_disks(box.node(), "disperse", "btrfs")
    mount = mount_of(volume)
    data = seven_bit_fragments(1 << 20)
    os.close(write_synced(mount / "file", data))
    mount.unmount()
    for index in (0, 1):
        damage(volume, index, "file", 262144)
    mount = mount_of(volume)
    expect_errno(errno.EIO, (mount / "file").read_bytes)
    volume.node.gluster("volume", "heal", volume.name, "full")
    wait_for("an entry in heal info", lambda: any(volume.entries_to_heal()))
    with open(mount / "file", "rb") as file:
        assert os.pread(file.fileno(), mmap.PAGESIZE, 0) == data[: mmap.PAGESIZE]


def test_short_fragments_and_lost_names_are_rebuilt(box):
    volume = Volume.create(box.node(), form=("disperse", "3", "redundancy", "1"), bricks=3)
    mount = mount_of(volume)
    data = os.urandom(10000)
    for repair in ("reading", "heal full"):
        for name in ("short", "missing", "mode"):
            (mount / name).write_bytes(data)
        os.symlink("short", mount / repair)
        mount.unmount()
        os.truncate(volume.bricks[0] / "short", 0)
        os.unlink(volume.bricks[1] / "missing")
        os.unlink(volume.bricks[1] / repair)
        os.chmod(volume.bricks[2] / "mode", 0o777)
        mount = mount_of(volume)
        if repair == "reading":
            assert all((mount / name).read_bytes() == data for name in ("short", "missing", "mode", repair))
        else:
            volume.node.gluster("volume", "heal", volume.name, "full")
        wait_for(
            f"the repair by {repair}",
            lambda: (volume.bricks[0] / "short").stat().st_size == 5120
            and (volume.bricks[1] / "missing").stat().st_size == 5120
            and (volume.bricks[1] / repair).is_symlink()
            and (volume.bricks[2] / "mode").stat().st_mode & 0o777 == 0o644,
        )
        wait_for("equal bricks", lambda: not fragments.differences(mount.path, volume.bricks, 1))


def test_attributes_do_not_depend_on_the_bricks_that_answer(box):
    volume = Volume.create(box.node(), form=("disperse", "3", "redundancy", "1"), bricks=3)
    mount = mount_of(volume, "attribute-timeout=0,entry-timeout=0")
    changes = {
        "plain": lambda path: None,
        "chmod": lambda path: os.chmod(path, 0o600),
        "chown": lambda path: os.chown(path, 7, 7),
        "setxattr": lambda path: os.setxattr(path, "user.colour", b"blue" * 200),
        "link": lambda path: os.link(path, f"{path}2"),
    }
    for name, change in changes.items():
        (mount / name).write_bytes(os.urandom(10000))
        change(mount / name)

    def attributes():
        found = {entry.name: entry.stat() for entry in os.scandir(mount.path)}
        return {
            name: (one.st_mtime_ns, one.st_ctime_ns, one.st_size, one.st_blocks, one.st_nlink)
            for name, one in found.items()
        }

    expected = attributes()  # the first brick is killed before it has written the last times to its disk
    for index in range(3):
        volume.kill_brick(index=index)
        assert attributes() == expected, f"without brick {index}"
        volume.start("force")
        wait_for("the brick's return", lambda: volume.is_brick_up(index))
        mount = mount_of(volume, "attribute-timeout=0,entry-timeout=0")
        assert attributes() == expected, f"after the return of brick {index}"


def test_a_sparse_file_can_shrink_when_only_the_reserve_is_left(box):
    volume = Volume.create(box.node(), form=("disperse", "3"), bricks=3)
    path = mount_of(volume) / "sparse"
    with open(path, "wb") as file:
        os.pwrite(file.fileno(), b"x" * 9000, 64 << 20)
    volume.set("storage.reserve", "1000TB")
    volume.stop()
    volume.start()
    mount = mount_of(volume)
    expect_errno(errno.ENOSPC, os.mkdir, mount / "probe")
    for size in ((64 << 20) + 100, 0):
        os.truncate(mount / "sparse", size)
        assert (mount / "sparse").stat().st_size == size
