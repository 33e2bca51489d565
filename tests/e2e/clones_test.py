"""Clones with cp and gluster-clone (docs/guide/clones.md). `tools/bench --costs --rows clone` measures their speed."""

import errno
import json
import os
import pty
import random
import subprocess
from concurrent.futures import ThreadPoolExecutor

from e2e.monitoring_test import metrics
from lib import bitrot, qos, quota, rebalance, snapshots
from lib.case import Skipped, expect_errno, needs, only_ashlar, quick, timeout
from lib.clones import clone, used_bytes
from lib.disks import FORMS, SHARDS, DiskVolume, LoopDisk
from lib.gfapi_client import as_uid
from lib.kinds import for_kinds
from lib.shell import has_linux, wait_for

MIB = 1 << 20
USER = 1000
ALL_FORMS = {**FORMS, "disperse5": (("disperse", "5", "redundancy", "2"), 5)}
DATA = random.Random(1).randbytes(48_000_000)
# Just large enough to stay with its source.
SMALLER = DATA[:17 * MIB + 123]
# (offset, size). The first hole is at the start, the second is too small to be skipped, and the last ends the file.
EXTENTS = ((2 * MIB, 300_000), (3 * MIB, 2 * MIB + 77), (21 * MIB + 5, 70_000), (30 * MIB, 6 * MIB))


def start(box, kind, options=(), file_system="xfs"):
    """Returns a volume whose bricks share one disk, and a mount in which everybody may create files."""
    form, bricks = ALL_FORMS[kind.removeprefix("sharded-")]
    options = (*options, *(SHARDS if kind.startswith("sharded-") else ()))
    node = box.node()
    needs_own_disk = file_system in ("btrfs", "xfs-64k")
    store = LoopDisk(box, file_system, 1000).path if needs_own_disk else box.new_store(kind=file_system)
    volume = DiskVolume.create(node, store=store, form=form, bricks=bricks, options=options)
    only_ashlar(volume, "has no clones")
    mount = node.mount(node, volume.name)
    mount.path.chmod(0o777)
    volume.wait_for_bricks(mount, bricks)
    return volume, mount


def write(path, data):
    with open(path, "wb") as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())
    return data


def write_sparse(path):
    content = bytearray(len(DATA))
    with open(path, "wb") as file:
        for offset, size in EXTENTS:
            content[offset:offset + size] = DATA[offset:offset + size]
            file.seek(offset)
            file.write(DATA[offset:offset + size])
        file.truncate(len(DATA))
    return bytes(content)


def cp(mount, source, destination, uid=USER):
    mount.node.run([*as_uid(uid), "cp", mount / source, mount / destination])


def assert_content(mount, names, content):
    for name in names:
        is_equal = (mount / name).read_bytes() == content
        assert is_equal, f"{name} has the wrong content"


def second_mount(volume):
    return volume.node.mount(volume.node, volume.name)


def run_rebalance(volume, *words):
    volume.node.gluster("volume", "rebalance", volume.name, "start", *words)
    report = rebalance.wait_until_done(volume, "rebalance", volume.name)
    assert (report["statusStr"], report["failures"]) == ("completed", "0"), report


def marked(volume):
    return [path for brick in volume.bricks for path in brick.rglob("*")
            if ".glusterfs" not in path.parts and "trusted.glusterfs.dht.clone" in os.listxattr(path)]


@quick
@needs("loop")
def test_clones_share_the_space_of_their_source(box):
    volume, mount = start(box, "distribute")
    write(mount / "source", SMALLER)
    before = used_bytes(volume)
    for number in range(3):
        cp(mount, "source", f"copy{number}")
        clone(mount, mount / "source", mount / f"clone{number}", uid=USER)
    assert used_bytes(volume) - before < MIB
    assert_content(mount, ("copy2", "clone2"), SMALLER)


@for_kinds("single", "distribute", "replica3", "arbiter", "2x3", "disperse", "disperse5", "disperse6",
           "sharded-distribute", "sharded-2x3", "sharded-disperse5")
def six_clones_take_little_space_also_after_a_rebalance(box, kind):
    volume, mount = start(box, kind)
    contents = {"dense": write(mount / "dense", DATA), "sparse": write_sparse(mount / "sparse")}
    before = used_bytes(volume)
    for number in range(6):
        if number % 2:
            cp(mount, "dense", f"dense{number}")
        else:
            clone(mount, mount / "dense", mount / f"dense{number}", uid=USER)
        clone(mount, mount / "sparse", mount / f"sparse{number}", uid=USER)
    limit = sum(size for _, size in EXTENTS) // 4
    assert used_bytes(volume) - before < limit
    assert (mount / "sparse0").stat().st_blocks * 512 < len(DATA) // 3
    assert (mount / "dense0").stat().st_blocks * 512 >= len(DATA)

    is_distributed = kind.endswith(("distribute", "2x3"))
    rebalance.add_brick(volume, len(volume.bricks) // (2 if is_distributed else 1))
    run_rebalance(volume)
    assert used_bytes(volume) - before < limit

    other = second_mount(volume)
    for name, content in contents.items():
        with open(other / f"{name}0", "r+b") as file:
            file.seek(4 * MIB - 3)
            file.write(b"changed")
        assert_content(other, [f"{name}0"], content[:4 * MIB - 3] + b"changed" + content[4 * MIB + 4:])
        assert_content(other, [name, *(f"{name}{number}" for number in range(1, 6))], content)
        assert (other / f"{name}5").stat().st_uid == USER


def test_btrfs_shares_extents_too(box):
    volume, mount = start(box, "distribute", file_system="btrfs")
    write(mount / "source", SMALLER)
    before = used_bytes(volume)
    names = [f"copy{number}" for number in range(4)]
    for name in names:
        cp(mount, "source", name)
    assert used_bytes(volume) - before < MIB
    assert_content(mount, names, SMALLER)


@for_kinds("replica3", "disperse")
def a_range_inside_a_large_block_counts_as_a_copy(box, kind):
    if not has_linux(6, 12):
        raise Skipped("XFS with blocks of 64 KiB needs Linux 6.12")
    _, mount = start(box, kind, file_system="xfs-64k")
    write(mount / "source", DATA)
    for offset, is_shared in (8192, False), (128 << 10, True):
        with open(mount / "source", "rb") as source, open(mount / f"copy{offset}", "wb") as copy:
            copied = os.copy_file_range(source.fileno(), copy.fileno(), len(DATA), offset, 0)
        assert copied == (len(DATA) - offset if is_shared else 16 * MIB), offset
        assert_content(mount, [f"copy{offset}"], DATA[offset:offset + copied])


@for_kinds("distribute", "sharded-distribute")
def a_forced_rebalance_and_remove_brick_move_clones(box, kind):
    volume, mount = start(box, kind)
    write(mount / "source", SMALLER)
    names = [f"clone{number}" for number in range(8)]
    for name in names:
        cp(mount, "source", name)
    before, marks = used_bytes(volume), len(marked(volume))
    run_rebalance(volume, "force")
    assert used_bytes(volume) - before > 4 * MIB and len(marked(volume)) < marks
    assert all(path.stat().st_size > 0 for path in marked(volume)), "a linkto file has kept the mark"
    rebalance.check_bricks(volume)

    cp(mount, "source", "last")
    leaving = next(index for index, brick in enumerate(volume.bricks) if "last" in rebalance.data_files(brick))
    words = ("remove-brick", volume.name, volume.brick_name(leaving))
    volume.node.gluster("volume", *words, "start")
    rebalance.wait_until_done(volume, *words)
    assert rebalance.data_files(volume.bricks[leaving]) == {}
    volume.node.gluster("volume", *words, "commit")
    assert_content(second_mount(volume), [*names, "last"], SMALLER)


@for_kinds("replica3", "arbiter", "disperse", "sharded-2x3")
def a_copy_is_correct_with_a_brick_down_and_with_a_stale_source(box, kind):
    volume, mount = start(box, kind)
    if kind == "disperse":
        volume.set("disperse.background-heals", "0")
    else:
        for option in ("cluster.data-self-heal", "cluster.metadata-self-heal", "cluster.entry-self-heal"):
            volume.set(option, "off")
    volume.node.gluster("volume", "heal", volume.name, "disable")
    write(mount / "source", SMALLER)
    volume.kill_brick(index=0)
    volume.wait_for_bricks(mount, len(volume.bricks) - 1)
    content = DATA[-len(SMALLER):]
    with open(mount / "source", "r+b") as file:
        file.write(content)
    cp(mount, "source", "while down")
    volume.start("force")
    volume.wait_for_bricks(mount, len(volume.bricks))
    assert any(volume.entries_to_heal())
    cp(mount, "source", "while stale")
    volume.node.gluster("volume", "heal", volume.name, "enable")
    wait_for("the start of heal",
             lambda: volume.node.gluster("volume", "heal", volume.name, check=False).returncode == 0)
    volume.wait_until_healed()
    volume.kill_brick(index=1)  # the brick that was stale must serve the reads
    assert_content(second_mount(volume), ("while down", "while stale"), content)


@for_kinds("distribute", "arbiter", "disperse5", "sharded-distribute")
def a_copy_is_correct_on_ext4(box, kind):
    volume, mount = start(box, kind, file_system="ext4")
    write(mount / "dense", SMALLER)
    sparse = write_sparse(mount / "sparse")
    cp(mount, "dense", "copy")
    clone(mount, mount / "sparse", mount / "clone")
    other = second_mount(volume)
    assert_content(other, ["copy"], SMALLER)
    assert_content(other, ["clone"], sparse)
    assert not marked(volume)


@for_kinds("replica2", "disperse")
def a_copy_is_correct_with_bitrot_detection_and_a_damaged_source(box, kind):
    volume, mount = start(box, kind)
    bitrot.enable(volume)
    write(mount / "source", SMALLER)
    cp(mount, "source", "sound")
    bitrot.scrub(volume)
    assert bitrot.total(volume, "errorCount") == 0
    bitrot.flip(volume.bricks[0] / "source", 5 * MIB)
    cp(mount, "source", "of the damaged")
    assert_content(second_mount(volume), ("sound", "of the damaged"), SMALLER)
    bitrot.scrub(volume)  # the clone shares the bad block
    wait_for("the repair", lambda: bitrot.total(volume, "errorCount") == 0, poll_s=0.5)
    volume.wait_until_healed()
    volume.kill_brick(index=1)
    assert_content(second_mount(volume), ("sound", "of the damaged"), SMALLER)


@for_kinds("replica3", "disperse", "sharded-replica3")
def opposite_copies_of_two_clients_do_not_deadlock(box, kind):
    volume, first = start(box, kind)
    size = 5 * MIB
    for name in "ab":
        write(first / name, DATA[:size])

    def copy_repeatedly(mount, source, destination):
        with open(mount / source, "rb") as reader, open(mount / destination, "r+b") as writer:
            for _ in range(30):
                assert os.copy_file_range(reader.fileno(), writer.fileno(), size, 0, 0) == size

    second = second_mount(volume)
    with ThreadPoolExecutor() as pool:
        for copy in [pool.submit(copy_repeatedly, *words) for words in ((first, "a", "b"), (second, "b", "a"))]:
            copy.result()
    assert_content(first, "ab", DATA[:size])


@for_kinds("replica3", "disperse", "sharded-2x3", "stripe")
def ranges_are_copied_as_on_a_local_file_system(box, kind):
    volume, mount = start(box, kind)
    rng = random.Random(2)
    source, model = write_sparse(mount / "source"), bytearray(write(mount / "target", DATA[-9 * MIB:]))
    flags = os.O_DIRECT if kind == "replica3" else 0
    with open(os.open(mount / "source", os.O_RDONLY | flags), "rb") as reader, open(mount / "target", "r+b") as writer:
        for _ in range(12):
            unit = rng.choice((1, 4096, 8192, MIB))
            begin, size = (rng.randrange(1, limit // unit) * unit for limit in (len(source), 7 * MIB))
            target = rng.choice((rng.randrange(len(model)), len(model) + rng.randrange(2 * MIB))) // unit * unit
            copied = os.copy_file_range(reader.fileno(), writer.fileno(), size, begin, target)
            assert 0 < copied <= min(size, len(source) - begin)
            model.extend(bytes(max(0, target - len(model))))
            model[target:target + copied] = source[begin:begin + copied]
    assert_content(second_mount(volume), ["target"], model)


@for_kinds("arbiter", "disperse", "sharded-distribute")
def the_journal_quota_and_snapshots_see_a_clone(box, kind):
    volume, mount = start(box, kind)
    quota.quota(volume, "enable")
    (mount / "limited").mkdir()
    write(mount / "source", SMALLER)
    write(mount / "limited/clone", b"")
    quota.quota(volume, "limit-usage", "/limited", "30MB")
    volume.node.run(["glusterfind", "create", "backup", volume.name])
    snapshots.take(volume, "before", activate=True)
    before = used_bytes(volume)
    cp(mount, "source", "limited/clone", uid=0)
    assert used_bytes(volume) - before < MIB
    snapshots.take(volume, "after", activate=True)
    assert (snapshots.mount_snapshot(volume, "before") / "limited/clone").stat().st_size == 0
    assert_content(snapshots.mount_snapshot(volume, "after"), ["limited/clone"], SMALLER)
    volume.node.run(["glusterfind", "pre", "backup", volume.name, "/run/changes"])
    assert "MODIFY limited/clone" in volume.node.file("/run/changes").read_text()
    wait_for("the usage of the clone", lambda: quota.used(volume, "/limited") >= len(SMALLER))
    wait_for("a clone that exceeds the quota", lambda: "quota exceeded" in clone(
        mount, mount / "source", mount / f"limited/{len(os.listdir(mount / 'limited'))}", check=False).stderr, poll_s=1)


@timeout(180)
def test_clones_share_space_with_other_features_and_in_a_subdirectory_mount(box):
    volume, top = start(box, "2x3")
    (top / "sub").mkdir()
    (top / "sub").chmod(0o777)
    write(top / "sub/source", SMALLER)
    before = used_bytes(volume)
    for key, value in (("performance.delegations", "write"), ("features.worm-file-level", "on"),
                       ("features.recycle-days", "1"), ("server.root-squash", "on")):
        volume.set(key, value)
        mount = volume.node.mount(volume.node, f"{volume.name}/sub")
        names = [f"{key}{number}" for number in range(4)]
        for name in names:
            cp(mount, "source", name)
        assert used_bytes(volume) - before < MIB, key
        assert_content(top, [f"sub/{names[0]}", f"sub/{names[-1]}"], SMALLER)
        mount.unmount()


def test_a_copy_is_correct_with_worm_and_with_mandatory_locks(box):
    volume, mount = start(box, "distribute")
    write(mount / "source", SMALLER)
    for key, value in (("features.worm", "on"), ("locks.mandatory-locking", "forced")):
        volume.set(key, value)
        volume.stop()
        volume.start()
        mount = second_mount(volume)
        names = [f"{key}{number}" for number in range(4)]
        for name in names:
            cp(mount, "source", name)
        assert_content(mount, names, SMALLER)
        assert not marked(volume)
        volume.set(key, "off")


def test_a_volume_that_has_become_read_only_refuses_a_clone(box):
    volume, mount = start(box, "replica3")
    write(mount / "source", SMALLER)
    with open(mount / "source", "rb") as reader, open(mount / "late", "wb") as writer:
        volume.set("features.read-only", "on")
        wait_for("the read-only volume",
                 lambda: mount.node.run(["mkdir", mount / os.urandom(4).hex()], check=False).stderr)
        expect_errno(errno.EROFS, os.copy_file_range, reader.fileno(), writer.fileno(), len(SMALLER))
    assert (mount / "late").stat().st_size == 0


def bytes_charged_for_a_copy(box, file_system):
    volume, mount = start(box, "single", file_system=file_system)
    write(mount / "source", SMALLER)
    qos.qos(volume, "set", "uid", USER, "bandwidth", "1GB")
    wait_for("the rule", lambda: qos.rules(volume, "status"))

    def charged(name):
        return sum(metrics(volume.node).get(f"ashlar_qos_{name}_total", {}).values())

    cp(mount, "source", "copy")
    wait_for("the request", lambda: charged("requests") > 0)
    return lambda: charged("bytes")


def test_a_limit_on_bandwidth_counts_copies_but_not_shared_extents(box):
    assert bytes_charged_for_a_copy(box, "xfs")() < MIB
    charged = bytes_charged_for_a_copy(box, "ext4")
    wait_for("the copied bytes", lambda: charged() >= len(SMALLER))


def test_gluster_clone_reports_results_and_errors(box):
    _, mount = start(box, "single")
    source = mount / "source"
    write_sparse(source)
    source.chmod(0o750)
    result = json.loads(clone(mount, "--json", source, mount / "clone").stdout)
    assert (result["opRet"], result["clone"]["size"], result["clone"]["extents"]) == (0, len(DATA), 3), result
    assert (mount / "clone").stat().st_mode & 0o777 == 0o750
    write(mount / "empty", b"")
    assert clone(mount, mount / "empty", mount / "empty too").stdout == ""
    assert (mount / "empty too").read_bytes() == b""

    for words, uid, message in (((source, mount / "empty"), 0, "exists"),
                                ((mount / "absent", mount / "new"), 0, "No such"),
                                ((mount.path, mount / "new"), 0, "not a regular file"),
                                ((source, mount / "new"), USER, "Permission denied"),
                                ((source, box.local("outside") / "new"), 0, "different mounts")):
        result = clone(mount, *words, uid=uid, check=False)
        assert result.returncode == 1 and message in result.stderr, result
        assert not words[1].exists() or words[1].name == "empty" and words[1].stat().st_size == 0
    assert json.loads(clone(mount, "--json", source, source, check=False).stdout)["opErrno"] == errno.EEXIST
    for words in ((), (source,), ("--fast", source, mount / "new")):
        result = clone(mount, *words, check=False)
        assert result.returncode == 2 and "Usage" in result.stderr, result

    screen, terminal = pty.openpty()
    with open(screen, "rb", buffering=0) as shown, open(terminal, "wb") as stderr:
        process = mount.node.start(["gluster-clone", source, mount / "shown"], stdin=subprocess.DEVNULL, stderr=stderr)
        assert process.wait() == 0 and b"Cloned 0 of 9 MiB" in shown.read(4096)
