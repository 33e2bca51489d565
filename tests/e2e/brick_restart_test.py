"""glusterd restarts a brick that has crashed, and no brick that was stopped on purpose."""

import os
import resource
import signal

from e2e.events_test import await_event, eventsapi
from e2e.spares_test import add_spare, has_brick
from lib import kinds
from lib.case import quick, timeout
from lib.pool_faults import health
from lib.receiver import Receiver
from lib.shell import is_alive, wait_for
from lib.snapshots import mount_snapshot, take
from lib.volume import Volume

CRASHES = True


def crash(volume, index=0, signum=signal.SIGSEGV):
    resource.prlimit(volume.brick_pid(index), resource.RLIMIT_CORE, (0, 0))
    volume.kill_brick(signum, index)


def await_restart(volume, index=0):
    wait_for("the brick's restart", lambda: volume.is_brick_up(index), timeout_s=60, poll_s=0.2)


def await_problem(node, text, remedy="", among="problems"):
    def find():
        return next((one for one in health(node)[1][among] if text in one["text"] and remedy in one["remedy"]),
                    None)
    return wait_for(f"'{text}' in the health report", find, poll_s=0.3)


def assert_stays_down(volume, index, witness=0, among="problems"):
    """glusterd has had its chance once it has restarted the brick `witness`, which crashes later."""
    crash(volume, witness, signal.SIGABRT)  # a sanitizer would report SIGSEGV as a fault
    await_restart(volume, witness)
    await_problem(volume.node, f"{volume.brick_name(index)} of volume vol does not run", "start vol force", among)
    assert not volume.is_brick_up(index)


@quick
def test_a_crashed_brick_serves_again_and_a_killed_one_stays_down(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    volume.kill_brick(signal.SIGKILL, index=1)
    volume.kill_brick(signal.SIGTERM, index=2)
    assert_stays_down(volume, 1)
    assert not volume.is_brick_up(2)


@timeout(240)
def test_a_brick_that_keeps_crashing_is_reported(box):
    node = box.node()
    volume = Volume.create(node)
    mount = node.mount(node, "vol")
    with Receiver(node) as receiver:
        eventsapi(node, "webhook-add", receiver.url("/hook"))
        for signum in (signal.SIGSEGV, signal.SIGABRT, signal.SIGBUS):
            (mount / signum.name).write_text(signum.name)
            crash(volume, signum=signum)
            await_restart(volume)
            assert (mount / signum.name).read_text() == signum.name
        fields = {"peer": node.address, "volume": "vol", "brick": str(volume.brick)}
        assert await_event(receiver, "BRICK_CRASHED").body["message"] == fields | {"signal": "SIGSEGV", "crashes": "1"}
        assert await_event(receiver, "BRICK_KEEPS_CRASHING").body["message"] == fields | {
            "signal": "SIGBUS", "crashes": "3"}
    text = "has crashed 3 times in the last 10 minutes, most recently with SIGBUS"
    assert await_problem(node, text, "core dump")["severity"] == "degraded"
    assert text in node.gluster("doctor", check=False).stdout
    assert text in (node.logs / "glusterd.log").read_text()

    volume.kill_brick(signal.SIGKILL)
    await_problem(node, "does not run", "start vol force")
    volume.stop()
    volume.start()
    assert not any("crash" in one["text"] for one in health(node)[1]["problems"])


@timeout(240)
def test_a_restart_of_glusterd_misses_no_crash(box):
    node = box.node()
    volume = Volume.create(node, bricks=2)
    adopted = volume.brick_pid(1)
    node.kill_glusterd()
    crash(volume, 0, signal.SIGFPE)
    node.start_glusterd()
    await_restart(volume, 0)
    await_restart(volume, 1)
    assert f"{volume.brick_name(0)} has crashed with SIGFPE" in (node.logs / "glusterd.log").read_text()
    assert volume.brick_pid(1) == adopted
    crash(volume, 1, signal.SIGILL)
    await_restart(volume, 1)


@timeout(240)
def test_the_option_chooses_which_bricks_are_restarted(box):
    node = box.node()
    volume = Volume.create(node, bricks=2, options=[("cluster.brick-restart", "off")])
    assert "on-crash" in node.gluster("volume", "set", "vol", "cluster.brick-restart", "often", check=False).stderr
    crash(volume, 1)
    await_problem(node, "does not run because it crashed with SIGSEGV", "start vol force")
    volume.set("cluster.brick-restart", "always")
    await_restart(volume, 1)
    for signum in (signal.SIGKILL, signal.SIGTERM):
        volume.kill_brick(signum, 1)
        await_restart(volume, 1)
    node.gluster("peer", "maintenance", "localhost", "on")
    volume.kill_brick(signal.SIGKILL, 1)
    assert_stays_down(volume, 1, among="silenced")


@timeout(240)
def test_a_stopped_brick_and_one_with_a_failed_disk_are_never_restarted(box):
    node = box.node()
    options = [("cluster.brick-restart", "always"), ("storage.health-check-interval", "1")]
    volume = Volume.create(node, form=("replica", "3"), bricks=3, options=options)
    node.gluster("volume", "reset-brick", "vol", volume.brick_name(1), "start")
    probe = volume.bricks[2] / ".glusterfs/health_check"
    wait_for("the first health check", probe.exists)
    probe.unlink()
    probe.mkdir()
    log = next((node.logs / "bricks").glob("*brick3.log"))
    wait_for("the failed health check", lambda: "the brick goes down" in log.read_text())
    probe.rmdir()
    volume.kill_brick(signal.SIGTERM, 2)  # as the brick itself would do 30 seconds later
    assert_stays_down(volume, 2)
    assert not volume.is_brick_up(1)

    volume.start("force")
    crash(volume, 0)
    volume.stop()
    assert node.pids("glusterfsd") == []


@timeout(240)
def test_a_restart_does_not_initialize_an_empty_directory(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "3"), bricks=3)
    disk = volume.brick.rename(volume.brick.with_name("unmounted"))
    volume.brick.mkdir()
    crash(volume)
    await_problem(node, "because it crashed with SIGSEGV")
    # The cause is in the brick's remedy, or in a problem of its own once the node has checked the directory.
    wait_for("the cause", lambda: "trusted.glusterfs.volume-id" in str(health(node)[1]["problems"]), poll_s=0.3)
    log = node.file("/var/log/glusterfs/glusterd.log")
    wait_for("the refused restart", lambda: "cannot start brick" in log.read_text())
    volume.brick.rmdir()  # fails unless it is still empty
    disk.rename(volume.brick)
    await_restart(volume)


@timeout(300)
def test_a_spare_replaces_a_crashed_brick_only_if_it_cannot_start(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "3"), bricks=3)
    spare = add_spare(volume, node)
    volume.set("cluster.spare-after", "10")
    for _ in range(6):  # the last two backoffs are longer than cluster.spare-after
        crash(volume)
        await_restart(volume)
    assert not has_brick(node, spare)
    volume.bricks[1].rename(volume.bricks[1].with_name("unmounted"))
    crash(volume, 1)
    wait_for("the replacement", lambda: has_brick(node, spare), timeout_s=90, poll_s=0.5)


@timeout(240)
def test_the_brick_of_a_snapshot_is_restarted(box):
    node = box.node()
    volume = Volume.create(node)
    (node.mount(node, "vol") / "file").write_text("data")
    take(volume, "snap", activate=True)
    [pid] = set(node.pids("glusterfsd")) - {volume.brick_pid()}
    resource.prlimit(pid, resource.RLIMIT_CORE, (0, 0))
    os.kill(pid, signal.SIGABRT)
    wait_for("the brick's end", lambda: not is_alive(pid))
    assert (mount_snapshot(volume, "snap") / "file").read_text() == "data"  # the mount waits for the brick
    wait_for("the report", lambda: "has crashed with SIGABRT" in (node.logs / "glusterd.log").read_text())
    assert len(node.pids("glusterfsd")) == 2


@kinds.for_kinds("single", "distribute", "stripe", "sharded-distribute")
def a_killed_brick_does_not_keep_the_old_mtime_of_an_overwritten_file(box, kind):
    volume = kinds.create(box.node(), kind)
    mount = volume.node.mount(volume.node, volume.name, "attribute-timeout=0")
    names, pids = [f"file{number}" for number in range(10)], list(map(volume.brick_pid, range(len(volume.bricks))))
    for name in names:
        (mount / name).write_bytes(bytes(1000))
        os.utime(mount / name, (1, 1))

    def overwrite(name, data):
        with open(mount / name, "r+b") as file:
            file.write(data)

    seen = {}
    for number, name in enumerate(names):
        if number % 2:  # a reader comes between two writes of one series
            overwrite(name, b"other")
        seen[name] = (mount / name).stat().st_mtime_ns
        overwrite(name, b"final")
    for pid in pids:
        os.kill(pid, signal.SIGKILL)
    wait_for("the end of the bricks", lambda: not any(map(is_alive, pids)))
    volume.start("force")
    fresh = volume.node.mount(volume.node, volume.name)
    volume.wait_for_bricks(fresh, len(pids))
    for name in names:
        assert (fresh / name).read_bytes().startswith(b"final")
        assert (fresh / name).stat().st_mtime_ns not in (10**9, seen[name]), name
