"""The scrub, the quota count and the volume check show their progress, and continue after a kill."""

import contextlib
import fcntl
import json
import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

from lib import bitrot, prefill, quota, volume_check
from lib.case import only_ashlar, timeout
from lib.shell import wait_for
from lib.volume import Volume

FILES = 8000
CHECKED_FILES = 40_000  # an optimized build must take several seconds for them, or it shows no progress
FILES_PER_DIRECTORY = 40


def filled_volume(box, files=FILES):
    volume = Volume.create(box.node(), options=[("qos.background-share", "5")])
    only_ashlar(volume, "has other crawlers")
    prefill.fill(volume, files, b"old", FILES_PER_DIRECTORY)
    volume.start()
    return volume


@contextlib.contextmanager
def slowed_down(volume):
    """A client that changes nothing makes the walks yield, so that a test can watch them."""
    mount = volume.node.mount(volume.node, volume.name)
    is_done = threading.Event()

    def ask():
        while not is_done.wait(0.02):
            os.statvfs(mount.path)

    with ThreadPoolExecutor(1) as threads:
        asking = threads.submit(ask)
        try:
            wait_for("the brick to notice its client", lambda: background_share(mount) == 5)
            yield
        finally:
            is_done.set()
        asking.result()
    mount.unmount()


def background_share(mount):
    return int(os.getxattr(mount.path, "ashlar.background-share").rstrip(b"\0"))


def wait_for_progress(volume, kind, percent):
    def has_progress():
        (report,) = json.loads(volume.node.gluster("health", "--json", check=False).stdout)["health"]["volumes"]
        return any(walk["kind"] == kind and walk["percent"] >= percent and walk["seconds_left"] > 0
                   for walk in report["walks"])

    wait_for(f"{percent}% of the {kind}", has_progress, timeout_s=180, poll_s=0.3)
    assert f"{kind} of vol: " in volume.node.gluster("health", check=False).stdout


def brick_log(volume):
    return "".join(log.read_text() for log in (volume.node.logs / "bricks").glob("*.log"))


@timeout(400)
def test_a_scrub_continues_after_a_kill_and_misses_no_file(box):
    volume = filled_volume(box, CHECKED_FILES)
    bitrot.enable(volume)
    paths = sorted(volume.brick.glob("d*/f*"), key=lambda path: path.stat().st_ino)
    bitrot.flip(paths[-1], 0)
    with slowed_down(volume):
        bitrot.bitrot(volume, "scrub", "ondemand")
        wait_for_progress(volume, "scrub", 20)
        bitrot.bitrot(volume, "scrub", "pause")

    def saved_files():
        return int((volume.brick / ".glusterfs/checksums/scrub").read_text().splitlines()[2].split()[3])

    wait_for("the saved position", lambda: saved_files() >= CHECKED_FILES // 6)
    volume.kill_brick()
    volume.restart_brick()
    assert CHECKED_FILES // 6 <= bitrot.total(volume, "scrubbedFiles") < CHECKED_FILES
    bitrot.bitrot(volume, "scrub", "resume")
    wait_for("the end of the scrub", lambda: "the scrub has verified" in brick_log(volume), timeout_s=120)
    assert f"the scrub has verified {CHECKED_FILES + 1} files, and skipped 0" in brick_log(volume)
    assert bitrot.total(volume, "errorCount") == 1


@timeout(400)
def test_a_quota_count_continues_after_a_kill(box):
    volume = filled_volume(box, CHECKED_FILES)
    quota.quota(volume, "enable")
    quota.quota(volume, "limit-usage", "/", "1GB")
    wait_for("the first count", lambda: "counted " in brick_log(volume), timeout_s=120)
    expected = quota.used(volume, "/")
    with slowed_down(volume):
        quota.quota(volume, "recount")
        wait_for_progress(volume, "quota-count", 30)
    volume.kill_brick()
    volume.restart_brick()
    wait_for("the second count", lambda: brick_log(volume).count("counted ") == 2, timeout_s=120)
    assert "the count continues at" in brick_log(volume)
    assert quota.used(volume, "/") == expected > 0


def kill_check(volume):
    (pid,) = volume.node.pids("check")
    os.kill(pid, signal.SIGKILL)


def interrupt_check(volume, *mode):
    """Kills a check during its pass over the names."""
    with slowed_down(volume), ThreadPoolExecutor(1) as threads:
        checking = threads.submit(volume.node.gluster, "volume", "check", "vol", *mode, "min-age", "0", check=False)
        wait_for_progress(volume, "check", 55)
        kill_check(volume)
        checking.result()


@timeout(400)
def test_a_check_continues_after_a_kill_and_keeps_its_findings(box):
    volume = filled_volume(box, CHECKED_FILES)
    (volume.brick / prefill.name_of(7, FILES_PER_DIRECTORY)).unlink()
    whole = volume_check.check(volume)
    assert len(whole["finding"]) == 1 and not whole["continued"]
    interrupt_check(volume)
    assert "check of vol" not in volume.node.gluster("health", check=False).stdout
    assert volume_check.check(volume) == {**whole, "continued": True}
    assert volume_check.check(volume) == whole


@timeout(400)
def test_a_repair_continues_after_a_kill(box):
    volume = filled_volume(box, CHECKED_FILES)
    nameless = volume.brick / prefill.name_of(7, FILES_PER_DIRECTORY)
    gfid = volume_check.gfid_of(nameless)
    nameless.unlink()
    interrupt_check(volume, "repair")
    report = volume_check.check(volume, "repair", status=0)
    assert report["continued"] and report["complete"], report
    assert volume_check.listed(report, repaired=True) == [("nameless-file", f"<gfid:{gfid}>")]
    whole = volume_check.check(volume, "repair", status=0)
    assert not whole["continued"] and whole["finding"] == [] and whole["objects"] == report["objects"], whole


@timeout(400)
def test_a_repair_continues_neither_a_report_nor_a_scan_from_before_a_restart_of_a_brick(box):
    volume = filled_volume(box, CHECKED_FILES)
    interrupt_check(volume)
    assert not volume_check.check(volume, "repair", status=0)["continued"]

    interrupt_check(volume, "repair")
    volume.kill_brick()
    name = prefill.name_of(7, FILES_PER_DIRECTORY)
    volume_check.handle(volume.brick, volume_check.gfid_of(volume.brick / name)).unlink()
    volume.restart_brick()
    report = volume_check.check(volume, "repair", status=0)
    assert not report["continued"] and volume_check.listed(report) == [("missing-handle", f"/{name}")], report


def test_a_continued_repair_scans_a_directory_whose_handle_was_just_restored(box):
    volume, mount = box.mounted_volume()
    only_ashlar(volume, "has no check")
    inner = "outer/" + "i" * 250
    (mount / inner).mkdir(parents=True)
    (mount / inner / "file").write_text("text")
    mount.unmount()
    volume.stop()
    handles = [volume_check.handle(volume.brick, volume_check.gfid_of(volume.brick / name))
               for name in ("outer", inner, f"{inner}/file")]
    for handle in handles:
        handle.unlink()
    volume.start()
    # The pipe has room for the line about the outer directory, so the check stops at that about the inner one.
    reader, writer = os.pipe()
    os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 1) - 300))
    words = [volume.node.product.program("gluster"), "volume", "check", "vol", "repair", "min-age", "0"]
    with volume.node.start(words, stdout=writer):
        wait_for("the inner directory's handle", handles[1].is_symlink)
        kill_check(volume)
    os.close(reader)
    os.close(writer)
    report = volume_check.check(volume, "repair", status=0)
    assert report["continued"] and ("missing-handle", f"/{inner}/file") in volume_check.listed(report), report


def test_a_check_reports_a_position_that_it_cannot_remove_and_restores_no_directory(box):
    volume, mount = box.mounted_volume()
    only_ashlar(volume, "has no check")
    (mount / "directory").mkdir()
    mount.unmount()
    position = volume.node.file("/run/gluster/check-vol.position")
    position.mkdir()
    report = volume_check.check(volume, status=2)
    assert position.name in "".join([report["error"], *report["problem"]]), report

    volume.stop()
    handle = volume_check.handle(volume.brick, volume_check.gfid_of(volume.brick / "directory"))
    handle.unlink()
    volume.start()
    assert position.name in volume_check.check(volume, "repair", status=2)["error"]
    assert not handle.is_symlink()
    position.rmdir()
    volume_check.check(volume, "repair", status=0)
    assert handle.is_symlink()


@timeout(240)
def test_a_check_does_not_yield_to_its_own_requests(box):
    volume = filled_volume(box)
    volume.set("qos.background-share", "90")
    mount = volume.node.mount(volume.node, volume.name)
    wait_for("an idle brick", lambda: background_share(mount) == 100, poll_s=1)
    volume_check.assert_clean(volume)
    assert background_share(mount) == 100
