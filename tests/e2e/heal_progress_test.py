"""The order of heal, `volume heal VOLUME progress`, and what heal leaves to clients."""

import json
import os
import time

from e2e.monitoring_test import metrics
from lib.case import alone, timeout
from lib.shell import wait_for
from lib.volume import Volume

FILES = int(os.environ.get("ASHLAR_HEAL_FILES", "10000"))
AT_RISK = max(FILES // 100, 1)


def progress(volume):
    out = volume.node.gluster("volume", "heal", volume.name, "progress", "--json").stdout
    return json.loads(out)["healProgress"]["set"][0]


def write_files(mount, numbers, data):
    for number in numbers:
        with open(mount / str(number), "r+b") as file:
            file.write(data)


def with_backlog(box, files=FILES, at_risk=0):
    """A volume whose third brick is behind on all files, and whose second on `at_risk` of them."""
    options = [("cluster.quorum-type", "none"), ("cluster.self-heal-daemon", "off")]
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3, options=options)
    mount = volume.node.mount(volume.node, volume.name)
    for number in range(files + at_risk):
        (mount / str(number)).touch()
    volume.kill_brick(index=2)
    write_files(mount, range(files + at_risk), b"2" * 65536)
    if at_risk:
        volume.kill_brick(index=1)
        write_files(mount, range(files, files + at_risk), b"1" * 65536)
    volume.start("force")
    volume.wait_for_bricks(mount, 3)
    return volume, mount


def start_heal(volume):
    volume.set("cluster.self-heal-daemon", "on")
    wait_for("the launch", lambda: volume.node.gluster("volume", "heal", volume.name, check=False).returncode == 0)


def has_healed(volume, number):
    return (volume.bricks[2] / str(number)).stat().st_size > 0


@alone
@timeout(900)
def test_files_with_one_copy_come_first_and_the_estimate_holds(box):
    volume, _ = with_backlog(box, at_risk=AT_RISK)
    assert progress(volume)["state"] == "waiting"
    start_heal(volume)

    def half_way():
        now = progress(volume)
        return now if now["files"] <= FILES // 2 else None

    half = wait_for("half of the heal", half_way, timeout_s=600)
    began = time.monotonic()
    wait_for("the end of the heal", lambda: progress(volume)["state"] == "done", timeout_s=600)
    took = time.monotonic() - began
    assert half["atRisk"] == 0 and took / 2 - 1 <= half["secondsLeft"] <= took * 2 + 1, (half, took)
    order = sorted(range(FILES + AT_RISK), key=lambda n: (volume.bricks[2] / str(n)).stat().st_ctime_ns)
    assert set(range(FILES, FILES + AT_RISK)) <= set(order[: FILES // 10])


def writes_per_second(path, seconds):
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DSYNC)
    count, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        os.pwrite(descriptor, b"x" * 4096, count % 256 * 4096)
        count += 1
    os.close(descriptor)
    return count / seconds


@alone
@timeout(900)
def test_clients_keep_their_speed_during_heal(box):
    volume, mount = with_backlog(box)
    before = writes_per_second(mount / "busy", 5)
    start_heal(volume)
    while not any(has_healed(volume, number) for number in range(0, FILES, max(FILES // 100, 1))):
        writes_per_second(mount / "busy", 1)
    during = writes_per_second(mount / "busy", 5)
    assert progress(volume)["state"] == "healing", "the heal ended too early: raise ASHLAR_HEAL_FILES"
    assert during >= 0.7 * before, (before, during)


@alone
@timeout(900)
def test_heal_does_not_pause_without_clients(box):
    files = FILES // 3
    volume, mount = with_backlog(box, files)
    seconds = {}
    for share in ("100", "25"):
        volume.set("qos.background-share", share)
        began = time.monotonic()
        start_heal(volume)
        wait_for("the heal", lambda: progress(volume)["state"] == "done", timeout_s=600, poll_s=0.2)
        seconds[share] = time.monotonic() - began
        if share == "100":
            volume.set("cluster.self-heal-daemon", "off")
            volume.kill_brick(index=2)
            write_files(mount, range(files), b"3" * 65536)
            volume.start("force")
            volume.wait_for_bricks(mount, 3)
    assert seconds["100"] >= 0.9 * seconds["25"], seconds


def test_progress_and_metrics_count_what_waits_for_a_brick(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    mount = volume.node.mount(volume.node, volume.name)
    for number in range(5):
        (mount / str(number)).touch()
    volume.kill_brick(index=0)
    write_files(mount, range(5), b"x" * 1000)

    def is_counted():
        volume.node.gluster("volume", "heal", volume.name, check=False)
        now = progress(volume)
        return (now.get("files"), now.get("bytes"), now.get("atRisk"), now["state"]) == (5, 5000, 0, "waiting")

    wait_for("the backlog", is_counted, poll_s=1.5)
    assert list(metrics(volume.node)["ashlar_heal_files_left"].values()) == [5]
    volume.kill_brick(index=1)
    wait_for("the risk", lambda: list(metrics(volume.node)["ashlar_heal_files_at_risk"].values()) == [5], poll_s=0.5)
    volume.start("force")
    wait_for("the heal", lambda: progress(volume)["state"] == "done")


def test_progress_is_refused_without_redundancy(box):
    volume = Volume.create(box.node())
    refused = volume.node.gluster("volume", "heal", volume.name, "progress", check=False)
    assert refused.returncode == 1 and "not of type replicate/disperse" in refused.stderr, refused
