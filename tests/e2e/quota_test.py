"""Quota counts and enforces correctly on every volume type, through heal, rebalance and crashes."""

import contextlib
import errno
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from lib import copies
from lib.case import expect_errno, quick, timeout
from lib.disks import FORMS, SHARDS, DiskVolume
from lib.quota import (MIB, allocate, enable_with_many_limits, fill, fill_in_parallel, listed, quota, rows, used,
                       wait_until_counted, walked)
from lib.rebalance import add_brick, wait_until_done
from lib.shell import run, wait_for

# The unit to which lengths are rounded: a whole stripe on a dispersed volume.
UNITS = {"disperse": 1024, "2xdisperse": 1024, "disperse6": 2048}
RANDOM_OPERATIONS = int(os.environ.get("ASHLAR_QUOTA_OPERATIONS", "5000"))


def with_quota(box, form, options=(), limits=()):
    words, count = FORMS[form]
    volume, mount = box.mounted_volume(volume_options=options, form=words, bricks=count)
    quota(volume, "enable")
    for name, size in limits:
        (mount / name).mkdir()
        quota(volume, "limit-usage", f"/{name}", size)
    return volume, mount


def wait_until_healed(volume):
    volume.node.gluster("volume", "heal", volume.name)
    wait_for("the end of heal", lambda: volume.node.gluster("volume", "heal", volume.name, "info").stdout
             .count("Number of entries: 0") == len(volume.bricks), timeout_s=90, poll_s=0.5)


def random_operation(draws, top, offsets=(0, 5000, 9 * MIB)):
    def place():
        return top.joinpath(*draws.choices("ab", k=draws.randrange(3)), draws.choice("abcdef"))

    def write():
        with open(os.open(place(), os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW), "wb", buffering=0) as file:
            file.seek(draws.choice(offsets))
            file.write(bytes(draws.randrange(1, 3000)))

    operation = draws.choice((
        write, write, write, lambda: place().mkdir(), lambda: place().rmdir(),
        lambda: place().unlink(), lambda: place().rename(place()),
        lambda: os.link(place(), place(), follow_symlinks=False),
        lambda: os.truncate(place(), draws.randrange(6 * MIB)), lambda: place().symlink_to("nowhere")))
    with contextlib.suppress(OSError):  # the two clients get in each other's way
        operation()


def check_random_operations(box, form, options):
    volume, mount = with_quota(box, form, options, [("top", "1GB")])
    status = os.statvfs(mount / "top")
    assert status.f_blocks * status.f_frsize == 1024 * MIB, status

    def work(seed, client):
        draws = random.Random(seed)
        for _ in range(RANDOM_OPERATIONS // 2):
            random_operation(draws, client / "top")

    with ThreadPoolExecutor() as threads:
        list(threads.map(work, (1, 2), (mount, volume.node.mount(volume.node, volume.name))))

    def walk_if_counted():
        fresh = volume.node.mount(volume.node, volume.name)
        found = walked(fresh / "top", 512 if options else UNITS.get(form, 512))
        fresh.unmount()
        counted = used(volume, "/top")
        # The last page of each of two pieces counts only in part. A mount cannot see that if the file is sparse.
        missing_max = 2 * 4096 * found[1] - 1 if "stripe" in form and not options else 0
        return (counted, *found[1:]) if 0 <= found[0] - counted <= missing_max else None

    # XFS releases the spare blocks of a sparse file after its close. The brick notices that 5 or 45 seconds later.
    expected = wait_for("a usage that equals the walk", walk_if_counted, timeout_s=70, poll_s=3)
    assert expected[1] > 2 and listed(volume, "/top") == expected, (listed(volume, "/top"), expected)
    assert listed(volume, "/") == (*expected[:2], expected[2] + 1)
    quota(volume, "recount")
    assert listed(volume, "/top") == expected


def _add_random_test(form, options):
    def test(box):
        check_random_operations(box, form, options)

    test.__name__ = f"test_usage_equals_a_walk_on_{form.replace('-', '_')}{'_with_shards' if options else ''}"
    globals()[test.__name__] = timeout(400)(test)


for _form in ("distribute", "replica3", "arbiter", "disperse6", "stripe", "striped-replica", "2x3", "2xdisperse"):
    _add_random_test(_form, ())
    _add_random_test(_form, SHARDS)


@quick
def test_links_count_once_and_mv_moves_the_usage(box):
    volume, mount = with_quota(box, "distribute", limits=[("a", "8MB"), ("b", "4MB")])
    (mount / "a/tree").mkdir()
    (mount / "a/tree/file").write_bytes(bytes(MIB))
    for name in ("second", "third"):
        os.link(mount / "a/tree/file", mount / "a/tree" / name)
    (mount / "a/large").write_bytes(bytes(5 * MIB))
    (mount / "a/small").write_bytes(bytes(MIB))
    assert listed(volume, "/a") == (7 * MIB, 3, 2)
    for name in "uvwxyz":  # some of these names are on the other brick
        expect_errno(errno.EDQUOT, os.rename, mount / "a/large", mount / "b" / name)
    (mount / "a/tree").rename(mount / "b/tree")
    run(["mv", mount / "a/small", mount / "b"])
    assert (listed(volume, "/a"), listed(volume, "/b")) == ((5 * MIB, 1, 1), (2 * MIB, 2, 2))
    assert sorted(os.listdir(mount / "b")) == ["small", "tree"] and (mount / "a/large").stat().st_size == 5 * MIB
    (mount / "b/tree").rename(mount / "free")
    assert used(volume, "/b") == MIB


def test_eight_writers_do_not_overshoot_one_set(box):
    volume, mount = with_quota(box, "replica3", limits=[("q", "100MB")])
    assert 96 * MIB <= sum(fill_in_parallel(volume, mount, 200 * MIB))
    assert used(volume, "/q") < 116 * MIB


def test_eight_writers_are_stopped_on_two_sets(box):
    """The overshoot depends on their speed. `tools/bench --costs --rows overshoot` measures it."""
    volume, mount = with_quota(box, "2x3", limits=[("q", "100MB")])
    quota(volume, "hard-timeout", "0")
    assert 96 * MIB <= sum(fill_in_parallel(volume, mount, 200 * MIB))
    assert used(volume, "/q") < 200 * MIB


@timeout(300)
def test_a_thousand_limits_are_listed(box):
    volume, mount = box.mounted_volume()
    paths = [str(number) for number in range(1000)]
    for path in paths:
        (mount / path).mkdir()
    enable_with_many_limits(volume, paths)
    assert sorted(row["path"] for row in rows(volume, "list")) == sorted(f"/{path}" for path in paths)


def check_at_the_limit(box, form, options=()):
    volume, mount = with_quota(box, form, options, [("q", "12MB")])
    (mount / "outside").write_bytes(bytes(2 * MIB))
    written = fill_in_parallel(volume, mount, 24 * MIB)
    expect_errno(errno.EDQUOT, os.rename, mount / "outside", mount / "q/outside")
    largest = mount / f"q/{written.index(max(written))}"
    expect_errno(errno.EDQUOT, allocate, largest, 100 * MIB)
    expect_errno(errno.EDQUOT, allocate, largest, 1 << 40)
    wait_until_healed(volume)
    if form == "arbiter":
        copies.assert_equal(volume.bricks, arbiter=2)
    fresh = volume.node.mount(volume.node, volume.name)
    assert (fresh / "outside").stat().st_size == 2 * MIB and not (fresh / "q/outside").exists()
    for number, size in enumerate(written):
        assert size == 0 or (fresh / f"q/{number}").read_bytes()[:size] == b"x" * size
    assert used(volume, "/q") == walked(fresh / "q")[0]
    for path in (mount / "q").iterdir():
        path.unlink()
    wait_for("room", lambda: (mount / "q/again").write_bytes(bytes(8 * MIB)))


def test_at_the_limit_with_an_arbiter(box):
    check_at_the_limit(box, "arbiter")


def test_at_the_limit_on_a_dispersed_volume(box):
    check_at_the_limit(box, "disperse6")


def test_at_the_limit_on_a_dispersed_volume_with_shards(box):
    check_at_the_limit(box, "disperse", SHARDS)


def check_changes_of_bricks(box, form):
    """The limit is reached, and must not stop rebalance or heal."""
    volume, mount = with_quota(box, form, limits=[("q", "1GB")])
    width = len(volume.bricks)
    for number in range(24):
        (mount / f"q/{number % 3}").mkdir(exist_ok=True)
        (mount / f"q/{number % 3}/{number}").write_bytes(b"x" * number * 1000)  # heal turns zeros into holes
    os.link(mount / "q/1/1", mount / "q/2/link")
    expected = walked(mount / "q", UNITS.get(form, 512))
    quota(volume, "limit-usage", "/q", str(expected[0]))
    quota(volume, "limit-objects", "/q", "5")
    add_brick(volume, width)
    volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
    assert int(wait_until_done(volume, "rebalance", volume.name)["files"]) > 0
    assert listed(volume, "/q") == expected
    leaving = ["remove-brick", volume.name, *map(volume.brick_name, range(width))]
    volume.node.gluster("volume", *leaving, "start")
    assert wait_until_done(volume, *leaving)["failures"] == "0"
    volume.node.gluster("volume", *leaving, "commit")
    del volume.bricks[:width]
    assert listed(volume, "/q") == expected
    old, volume.bricks[0] = volume.brick_name(0), volume.bricks[0].with_name("replacement")
    volume.node.gluster("volume", "replace-brick", volume.name, old, volume.brick_name(0), "commit", "force")
    wait_for("the new brick's files", lambda: len(list((volume.bricks[0] / "q").rglob("*"))) == 28)
    wait_until_healed(volume)
    for index in range(1, width):
        volume.kill_brick(index=index)
    assert listed(volume, "/q") == expected


@timeout(240)
def test_usage_survives_changes_of_replicated_bricks(box):
    check_changes_of_bricks(box, "replica2")


@timeout(240)
def test_usage_survives_changes_of_dispersed_bricks(box):
    check_changes_of_bricks(box, "disperse")


@timeout(240)
def test_limits_hold_at_once_after_a_crash_and_a_power_loss_under_load(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "single")
    mount = node.mount(node, volume.name)
    quota(volume, "enable")
    for name, size in (("full", "2MB"), ("busy", "1GB")):
        (mount / name).mkdir()
        quota(volume, "limit-usage", f"/{name}", size)
    assert fill(mount / "full/file", 4 * MIB) == 2 * MIB
    for fail in (volume.kill_brick, lambda: volume.lose_power(0)):
        is_over = threading.Event()

        def work(client=mount, is_over=is_over, draws=random.Random(1)):
            while not is_over.wait(0.002):
                random_operation(draws, client / "busy")

        worker = threading.Thread(target=work)
        worker.start()
        time.sleep(2)
        fail()
        is_over.set()
        mount.abandon()
        worker.join()
        volume.restart_brick() if fail == volume.kill_brick else volume.restore_power(0)
        mount = node.mount(node, volume.name)
        expect_errno(errno.EDQUOT, allocate, mount / "full/file", 3 * MIB)
        wait_until_counted(volume)
        expected = walked(mount / "busy")
        wait_for("exact usage", lambda expected=expected: listed(volume, "/busy") == expected, poll_s=1)
