"""What counts towards a quota, how it moves with names, and how programs and webhooks learn of a limit."""

import errno
import os
import signal
import time

from e2e.events_test import eventsapi
from e2e.quota_test import wait_until_healed, with_quota
from lib.case import expect_errno, timeout
from lib.disks import SHARDS, DiskVolume
from lib.pool import PoolVolume, make_pool
from lib.quota import MIB, allocate, fill, listed, quota, rows, used
from lib.receiver import Receiver
from lib.shell import run, wait_for

GIB = 1 << 30


def put(path, size, offset=0):
    path.parent.mkdir(parents=True, exist_ok=True)
    fd = os.open(path, os.O_WRONLY | os.O_CREAT)
    try:
        os.pwrite(fd, b"x" * size, offset)
        os.fsync(fd)
    finally:
        os.close(fd)


def check_moves(volume, mount):
    """Each brick's part of `large` would fit into /b."""
    for number in range(8):
        put(mount / f"a/small/{number % 2}/{number}", MIB // 4)
        put(mount / f"a/large/{number}", MIB)
    put(mount / "a/file", 7 * MIB)
    (mount / "a/small").rename(mount / "b/small")
    assert (listed(volume, "/a"), listed(volume, "/b")) == ((15 * MIB, 9, 2), (2 * MIB, 8, 4))
    for name in ("large", "file"):
        expect_errno(errno.EDQUOT, os.rename, mount / "a" / name, mount / "b" / name)
    expect_errno(errno.EDQUOT, os.link, mount / "a/file", mount / "b/file")
    assert os.listdir(mount / "b") == ["small"] and len(os.listdir(mount / "a/large")) == 8
    (mount / "b/small").rename(mount / "small")
    assert used(volume, "/b") == 0
    (mount / "a/large").rename(mount / "b/large")
    assert (used(volume, "/a"), used(volume, "/b"), used(volume, "/")) == (7 * MIB, 8 * MIB, 17 * MIB)


def check_links(volume, mount):
    run(["cp", "-al", mount / "b", mount / "backup"])
    assert [used(volume, path) for path in ("/b", "/backup", "/")] == [8 * MIB, 8 * MIB, 17 * MIB]
    expect_errno(errno.EDQUOT, put, mount / "backup/large/0", MIB, MIB)
    run(["rm", "-r", mount / "b/large"])
    assert [used(volume, path) for path in ("/b", "/backup", "/")] == [0, 8 * MIB, 17 * MIB]
    run(["rm", "-r", mount / "backup"])


def check_holes(volume, mount):
    """A file system may add a few blocks of its own to a sparse file."""
    def expect_about(size):
        wait_for(f"a usage of {size}", lambda: size <= used(volume, "/b") <= size + MIB // 2, poll_s=1)

    image = mount / "b/image"
    image.touch()
    os.truncate(image, GIB)
    expect_about(0)
    put(image, 2 * MIB, 100 * MIB)
    allocate(mount / "b/reserved", 3 * MIB)
    expect_about(5 * MIB)
    expect_errno(errno.EDQUOT, allocate, mount / "b/reserved", 20 * MIB)
    for number in range(40):
        try:
            put(image, MIB, (200 + 3 * number) * MIB)
        except OSError as error:
            assert error.errno == errno.EDQUOT, error
        used(volume, "/b")  # the bricks exchange their figures
    assert 6 * MIB <= used(volume, "/b") <= 9 * MIB
    quota(volume, "limit-usage", "/b", "1MB")
    put(image, 2 * MIB, 100 * MIB)
    image.unlink()
    assert used(volume, "/b") == 3 * MIB


def check_append(mount):
    before = (mount / "b/reserved").stat().st_size
    done = run(["bash", "-c", 'echo line >> "$0"', mount / "b/reserved"], check=False)
    assert done.returncode != 0 and "quota exceeded" in done.stderr, done
    assert (mount / "b/reserved").stat().st_size == before


def _add_usage_test(form, options=()):
    def test(box):
        volume, mount = with_quota(box, form, options, [("a", "1GB"), ("b", "8MB")])
        check_moves(volume, mount)
        check_links(volume, mount)
        check_holes(volume, mount)
        check_append(mount)

    test.__name__ = f"test_moves_links_and_holes_on_{form.replace('-', '_')}{'_with_shards' if options else ''}"
    globals()[test.__name__] = timeout(240)(test)


for _form in ("distribute", "arbiter", "disperse", "stripe", "striped-replica", "2x3"):
    _add_usage_test(_form)
for _form in ("distribute", "arbiter", "disperse"):
    _add_usage_test(_form, SHARDS)


def check_acknowledged_writes_are_stored(path, block_bytes):
    """Writes without O_SYNC. The pauses let the bricks of a stripe exchange their usage meanwhile."""
    acknowledged = 0
    with open(path, "wb", buffering=0) as file:
        try:
            while acknowledged < 64 * MIB:
                acknowledged += file.write(b"x" * block_bytes)
                if acknowledged % (MIB // 2) < block_bytes:
                    time.sleep(0.1)
        except OSError as error:
            assert error.errno == errno.EDQUOT, error
    assert 4 * MIB - 2 * block_bytes - 4096 <= acknowledged < 64 * MIB, acknowledged
    assert path.read_bytes().count(b"x") >= acknowledged


def _add_buffering_test(form, survives_a_failure):
    def test(box):
        volume, mount = with_quota(box, form, limits=[(name, "4MB") for name in "abc"])
        check_acknowledged_writes_are_stored(mount / "a/file", 64 << 10)
        check_acknowledged_writes_are_stored(mount / "b/file", 5000)
        if survives_a_failure:
            volume.kill_brick(index=0)
            check_acknowledged_writes_are_stored(mount / "c/file", 64 << 10)

    test.__name__ = f"test_no_write_beyond_a_limit_is_acknowledged_on_{form.replace('-', '_')}"
    globals()[test.__name__] = timeout(240)(test)


for _form in ("disperse", "stripe", "striped-replica"):
    _add_buffering_test(_form, survives_a_failure=_form != "stripe")


def test_df_shows_no_more_than_an_outer_limit_and_the_disks_allow(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "distribute")
    mount = node.mount(node, volume.name)

    def size_and_available(path):
        status = os.statvfs(path)
        return status.f_blocks * status.f_frsize, status.f_bavail * status.f_frsize

    put(mount / "outer/file", 6 * MIB)
    put(mount / "outer/inner/file", MIB)
    disks = size_and_available(mount / "outer")
    quota(volume, "enable")
    quota(volume, "limit-usage", "/outer/inner", "1TB")
    size, available = size_and_available(mount / "outer/inner")
    assert size == disks[0] and abs(available - disks[1]) < 16 * MIB, (size, available, disks)
    quota(volume, "limit-usage", "/outer", "10MB")
    assert size_and_available(mount / "outer/inner") == (10 * MIB, 3 * MIB)


def test_a_limit_keeps_its_soft_percentage_unless_another_is_given(box):
    volume, _ = with_quota(box, "single")
    for verb, listing, name in (("limit-usage", "list", "/"), ("limit-objects", "list-objects", "/"),
                                ("limit-user", "list-users", "7"), ("limit-group-objects", "list-group-objects", "7")):
        for words, expected in ((("1000",), "80%"), (("1000", "70"), "70%"), (("2000",), "70%"), (("9", "0"), "0%")):
            quota(volume, verb, name, *words)
            [row] = rows(volume, listing)
            assert (row["hard_limit"], row["soft_limit_percent"]) == (words[0], expected), row


def test_each_directory_that_crosses_its_soft_limit_is_posted_once_in_the_alert_time(box):
    volume, mount = with_quota(box, "replica3", limits=[(name, "4MB") for name in ("a", "b", "idle")])
    quota(volume, "hard-timeout", "0")
    with Receiver(volume.node) as receiver:
        eventsapi(volume.node, "webhook-add", receiver.url("/hook"))

        def await_alerts(*paths):
            def posted():
                return [post.body["message"] for post in receiver.at("/hook")
                        if post.body["event"] == "QUOTA_CROSSED_SOFT_LIMIT"]
            wait_for("the alerts", lambda: len(posted()) >= len(paths))
            assert tuple(message["path"] for message in posted()) == paths, posted()
            return posted()

        allocate(mount / "a/file", 7 * MIB // 2)
        assert await_alerts("/a") == [{"Usage": "3.5MB", "volume": "vol", "path": "/a"}]
        put(mount / "a/more", 4096)
        put(mount / "idle/file", MIB)
        (mount / "b").rename(mount / "renamed")
        allocate(mount / "renamed/file", 7 * MIB // 2)
        await_alerts("/a", "/renamed")
        quota(volume, "alert-time", "1")
        await_alerts("/a", "/renamed", "/a")
        quota(volume, "alert-time", "1000")
        (mount / "renamed/file").unlink()
        time.sleep(2)  # for an exchange that sees the lower usage
        allocate(mount / "renamed/file", 7 * MIB // 2)
        await_alerts("/a", "/renamed", "/a", "/renamed")


def check_with_a_failure(volume, mount):
    put(mount / "tree/file", 3 * MIB)
    put(mount / "large/file", 3 * MIB)
    wait_for("a new limit", lambda: quota(volume, "limit-usage", "/q", "5MB", check=False).returncode == 0)
    assert "is not counted" in quota(volume, "recount").stderr
    (mount / "tree").rename(mount / "q/tree")
    expect_errno(errno.EDQUOT, os.rename, mount / "large", mount / "q/large")
    assert fill(mount / "q/file", 4 * MIB) == 2 * MIB
    assert listed(volume, "/q") == (5 * MIB, 2, 2) and not quota(volume, "list").stderr


def check_a_brick_down(box, form):
    volume, mount = with_quota(box, form, limits=[("q", "1GB")])
    volume.kill_brick(index=0)
    check_with_a_failure(volume, mount)
    volume.node.gluster("volume", "start", volume.name, "force")
    wait_for("the brick", volume.is_brick_up)
    assert used(volume, "/q") == 5 * MIB
    expect_errno(errno.EDQUOT, os.rename, mount / "large", mount / "q/large")
    wait_until_healed(volume)
    volume.kill_brick(index=1)
    assert listed(volume, "/q") == (5 * MIB, 2, 2)


@timeout(240)
def test_quota_works_while_a_data_brick_of_an_arbiter_set_is_down(box):
    check_a_brick_down(box, "arbiter")


@timeout(240)
def test_quota_works_while_a_brick_of_a_disperse_set_is_down(box):
    check_a_brick_down(box, "disperse")


@timeout(240)
def test_quota_works_while_the_first_node_is_down(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    mount = nodes[1].mount(nodes[1], volume.name)
    (mount / "q").mkdir()
    quota(volume, "enable")
    for pid in (volume.brick_pid(0), nodes[0].glusterd_pid()):
        os.kill(pid, signal.SIGKILL)
    volume.node = nodes[2]
    check_with_a_failure(volume, mount)
