"""The order of heal, and `volume heal VOLUME progress`. `tools/bench --costs --rows heal` measures its speed."""

import os

from e2e.monitoring_test import metrics
from lib.backlog import progress, start_heal, volume_with_backlog, wait_until_half_healed, write_files
from lib.case import timeout
from lib.shell import wait_for
from lib.volume import Volume

FILES = int(os.environ.get("ASHLAR_HEAL_FILES", "10000"))
AT_RISK = max(FILES // 100, 1)


@timeout(900)
def test_files_with_one_copy_come_first(box):
    volume, _ = volume_with_backlog(box, FILES, AT_RISK)
    assert progress(volume)["state"] == "waiting"
    start_heal(volume)
    half = wait_until_half_healed(volume, FILES)
    wait_for("the end of the heal", lambda: progress(volume)["state"] == "done", timeout_s=600)
    assert half["atRisk"] == 0 and "secondsLeft" in half, half
    order = sorted(range(FILES + AT_RISK), key=lambda n: (volume.bricks[2] / str(n)).stat().st_ctime_ns)
    assert set(range(FILES, FILES + AT_RISK)) <= set(order[: FILES // 10])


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
