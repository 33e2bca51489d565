"""glusterfs.locations names the hosts whose bricks have each range of a file."""

import errno
import os
import signal
import stat

from lib import kinds, locations, rebalance, snapshots
from lib.case import as_user, expect_errno, quick, timeout
from lib.disks import SHARDS
from lib.kinds import for_kinds
from lib.pool import PoolVolume, make_pool
from lib.shell import is_alive, wait_for

MIB = 1 << 20
BLOCK = 4 * MIB
# The words of `volume create` for three hosts, and the word in the lines.
ON_THREE_HOSTS = {
    "distribute": ((), "copies"),
    "replica3": (("replica", "3"), "copies"),
    "arbiter": (("replica", "3", "arbiter", "1"), "copies"),
    "disperse": (("disperse", "3", "redundancy", "1"), "fragments"),
    "stripe": (("stripe", "3"), "fragments"),
}


def write_at(path, *ranges):
    with open(path, "wb", buffering=0) as file:
        for offset, length in ranges:
            os.pwrite(file.fileno(), os.urandom(length), offset)


def ranges_of(path):
    return [line[:2] for line in locations.of(path)]


def expected_lines(volume, path, word, without=None):
    """Derives the lines of a dense file in the volume's root from the files on the bricks."""
    size, gfid = path.stat().st_size, os.getxattr(path, "glusterfs.gfid.string").decode()
    step = BLOCK if volume.get("features.shard") == "on" else size

    def has_data(file):
        return file.exists() and file.stat().st_size and not file.stat().st_mode & stat.S_ISVTX

    lines = []
    for offset in range(0, size, step):
        name = f".shard/{gfid}.{offset // step}" if offset else path.name
        hosts = [node.address for node, brick in zip(volume.nodes, volume.bricks)
                 if brick != without and has_data(brick / name)]
        lines.append((offset, min(step, size - offset), word, hosts))
    return lines


def kill_first_brick(volume, mount):
    pid = volume.brick_pid(0)
    os.kill(pid, signal.SIGKILL)
    wait_for("the brick's end", lambda: not is_alive(pid))
    volume.wait_for_bricks(mount, len(volume.bricks) - 1)


@for_kinds("replica3", "arbiter", "disperse", "stripe", "sharded-distribute", "sharded-arbiter", "sharded-disperse")
def the_lines_agree_with_the_bricks(box, kind):
    form, word = ON_THREE_HOSTS[kind.removeprefix("sharded-")]
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, *form)
    for option in SHARDS if kind.startswith("sharded-") else ():
        volume.set(*option)
    mount = box.node(glusterd=False).mount(nodes[0], volume.name)
    files = [mount / f"file{number}" for number in range(8)]
    for path in files:
        write_at(path, (0, (9 * MIB if kind.startswith("sharded-") else MIB) + 5))

    def check(without=None):
        lines = [locations.of(path) for path in files]
        assert lines == [expected_lines(volume, path, word, without) for path in files]
        return lines

    check()
    # The new bricks are in another order, so that a file that has moved has other lines.
    order = (nodes[1], nodes[2], nodes[0])
    added = [box.new_store(kind="dir") / "brick" for _ in order]
    nodes[0].gluster("volume", "add-brick", volume.name, *(f"{n.address}:{b}" for n, b in zip(order, added)), "force")
    volume.nodes, volume.bricks = [*nodes, *order], volume.bricks + added
    volume.wait_for_bricks(mount, 6)
    before = check()
    nodes[0].gluster("volume", "rebalance", volume.name, "start", "force")
    assert rebalance.wait_until_done(volume, "rebalance", volume.name)["failures"] == "0"
    assert check() != before
    if "replica" in form or "disperse" in form:
        kill_first_brick(volume, mount)
        check(without=volume.bricks[0])


def test_a_stale_replica_is_left_out_until_it_is_healed(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    for option in ("cluster.self-heal-daemon", "cluster.data-self-heal"):
        volume.set(option, "off")
    mount = nodes[1].mount(nodes[0], volume.name)
    write_at(mount / "file", (0, MIB))
    kill_first_brick(volume, mount)
    with open(mount / "file", "r+b") as file:
        file.write(b"the size stays the same")
    nodes[0].gluster("volume", "start", volume.name, "force")
    volume.wait_for_bricks(mount, 3)
    hosts = [node.address for node in nodes]
    assert locations.of(mount / "file") == [(0, MIB, "copies", hosts[1:])]
    volume.set("cluster.self-heal-daemon", "on")
    wait_for("the healed replica", lambda: locations.of(mount / "file") == [(0, MIB, "copies", hosts)], timeout_s=60)


@for_kinds("single", "sharded-disperse")
def holes_have_no_line_and_long_answers_continue(box, kind):
    volume = kinds.create(box.node(), kind)
    mount = volume.node.mount(volume.node, volume.name)
    ranges = [(number * 192 * 1024 + 65536, 65536) for number in range(300)]
    write_at(mount / "sparse", *ranges)
    assert len(locations.page(mount / "sparse")) == 256
    assert ranges_of(mount / "sparse") == ranges
    assert locations.page(mount / "sparse", 65536 + 7)[0][:2] == (65536 + 7, 65536 - 7)
    assert locations.page(mount / "sparse", 2**64 - 1) == []
    write_at(mount / "huge", (0, 65536), (1 << 40, 65536))
    assert ranges_of(mount / "huge") == [(0, 65536), (1 << 40, 65536)]
    with open(mount / "open", "wb", buffering=0) as file:
        assert ranges_of(mount / "open") == []
        for _ in range(8):
            file.write(b"x" * 1000)
        assert locations.page(file.fileno())[0][:2] == (0, 8000)
    as_user(1000, lambda: ranges_of(mount / "huge")[1])
    assert locations.XATTR not in os.listxattr(mount / "huge")
    for suffix in (".", ".-1", ".1k", "." + "9" * 20):
        expect_errno(errno.EINVAL, os.getxattr, mount / "huge", locations.XATTR + suffix)
    expect_errno(errno.ENODATA, os.getxattr, mount.path, locations.XATTR)
    expect_errno(errno.EOPNOTSUPP, os.setxattr, mount / "huge", locations.XATTR, b"x")


@quick
def test_the_lines_of_a_sparse_file_in_shards(box):
    holes_have_no_line_and_long_answers_continue(box, "sharded-distribute")


@timeout(180)
def test_a_file_in_a_snapshot_has_the_hosts_of_the_snapshot(box):
    nodes = make_pool(box, 2)
    volume = PoolVolume.across(nodes, "replica", "2")
    volume.set("features.uss", "on")
    mount = nodes[0].mount(nodes[0], volume.name)
    write_at(mount / "file", (0, MIB))
    snapshots.take(volume, "then", activate=True)
    (mount / "file").unlink()
    wait_for("the snapshot in .snaps", (mount / ".snaps/then/file").exists)
    assert locations.of(mount / ".snaps/then/file") == [(0, MIB, "copies", [node.address for node in nodes])]
