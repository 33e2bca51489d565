"""Daemons that end leave their successors alone, and a glusterd that ends starts none."""

import os
import signal

from lib.shell import is_alive, wait_for
from lib.volume import Volume

PID_FILE = "/run/gluster/shd/vol/vol-shd.pid"


def start_healed_volume(box):
    """Returns the volume and the pid of its self-heal daemon."""
    volume = Volume.create(box.node(), form=("replica", "2"), bricks=2)
    wait_for("the self-heal daemon", lambda: volume.processes().get("Self-heal Daemon"))
    return volume, int(volume.node.file(PID_FILE).read_text())


def test_a_leftover_daemon_does_not_remove_the_files_of_its_successor(box):
    volume, leftover = start_healed_volume(box)
    node = volume.node
    node.kill_glusterd()
    node.file(PID_FILE).unlink()
    node.start_glusterd()
    wait_for("the successor", lambda: int(node.file(PID_FILE).read_text() or leftover) != leftover)
    wait_for("its connection", lambda: volume.processes().get("Self-heal Daemon"))
    successor = int(node.file(PID_FILE).read_text())
    os.kill(leftover, signal.SIGTERM)
    wait_for("the end of the leftover", lambda: not is_alive(leftover))
    assert volume.processes()["Self-heal Daemon"]
    node.kill_glusterd()
    node.start_glusterd()
    wait_for("the adoption", lambda: volume.processes().get("Self-heal Daemon"))
    assert node.pids("glusterfs") == [successor]


def test_glusterd_starts_no_daemon_after_sigterm(box):
    volume, healer = start_healed_volume(box)
    node = volume.node
    # The next glusterd waits for this daemon, and would then replace it.
    node.kill_glusterd()
    for socket in node.file("/run/gluster").glob("*.socket"):
        if socket.name.encode() in node.file(f"/proc/{healer}/cmdline").read_bytes():
            socket.unlink()
    node.start_glusterd()
    wait_for("the bricks", lambda: volume.is_brick_up(0) and volume.is_brick_up(1))
    node.kill_glusterd(signal.SIGTERM)
    before, _, after = (node.logs / "glusterd.log").read_text().rpartition("ending: SIGTERM")
    assert before and "starting the self-heal daemon" not in after, after
    assert is_alive(healer) and "daemon of volume vol is already running" not in before
