"""Servers in containers lose nothing when they are stopped, or to their overlays (docs/guide/containers.md)."""

import os
import signal
import subprocess

from e2e.dead_brick_test import ALL, DATA, record
from lib.case import needs, quick, timeout
from lib.disks import DiskVolume, LoopDisk
from lib.shell import run, wait_for, wait_for_daemon


def volume_with_closed_file(node):
    volume = DiskVolume.on_disks(node, "disperse")
    mount = node.mount(node, volume.name)
    (mount / "file").write_bytes(DATA)
    mount.unmount()
    return volume


def assert_survives_a_reboot(volume):
    node = volume.node
    for program in ("glusterfs", "glusterfsd"):
        node.signal_all(program, signal.SIGKILL)
    for disk in volume.disks:
        disk.unmount()
        disk.mount()
    node.start_glusterd()
    wait_for_daemon("the bricks", lambda: all(map(volume.is_brick_up, ALL)))
    assert (node.mount(node, volume.name) / "file").read_bytes() == DATA


@quick
@needs("loop")
def test_the_command_of_a_container_stops_its_bricks(box):
    node = box.node(glusterd=False)  # a test has a PID namespace of its own, like a container
    command = node.start([node.product.program("glusterd"), "-N", "-p", "/run/glusterd.pid"], stderr=subprocess.DEVNULL)
    wait_for_daemon("glusterd's answers", lambda: node.gluster("volume", "list", check=False).returncode == 0)
    volume = volume_with_closed_file(node)
    node.kill_glusterd(signal.SIGTERM)
    assert command.wait() == 0
    assert node.pids("glusterfsd") == [] and all("stopped 1" in record(volume, index) for index in ALL)
    assert_survives_a_reboot(volume)


def test_bricks_that_are_killed_after_the_end_of_glusterd_keep_closed_files(box):
    volume = volume_with_closed_file(box.node())
    volume.node.kill_glusterd(signal.SIGTERM)
    assert len(volume.node.pids("glusterfsd")) == 3, "a daemon leaves the bricks running"
    assert_survives_a_reboot(volume)


def check_failed_write_back_below_an_overlay(box, *form):
    node, disk, overlay = box.node(), LoopDisk(box, "xfs"), box.new_store(kind="dir")
    layers = {name: disk.path / name for name in ("lowerdir", "upperdir", "workdir")}
    for path in layers.values():
        path.mkdir()
    options = ",".join(f"{name}={path}" for name, path in layers.items())
    run(["mount", "-t", "overlay", "-o", options, "overlay", overlay])
    volume = DiskVolume(node, "vol", overlay / "brick", *(LoopDisk(box, "xfs").path / "brick" for _ in range(2)))
    node.gluster("volume", "create", "vol", *form, *map(volume.brick_name, ALL), "force")
    volume.start()
    mount = node.mount(node, "vol")
    (mount / "file").touch()
    disk.sync()
    (mount / "file").write_bytes(DATA)
    mount.unmount()
    intact = (volume.brick / "file").read_bytes()
    disk.fail_writeback()
    assert run(["sync", "-f", disk.path], check=False).returncode != 0, "the write-back has not failed"
    disk.restore_writeback()
    volume.stop()
    run(["umount", overlay])
    disk.unmount()
    disk.mount()
    run(["mount", "-t", "overlay", "-o", options, "overlay", overlay])
    assert (volume.brick / "file").read_bytes() != intact
    volume.start()
    wait_for("the heal", lambda: (volume.brick / "file").read_bytes() == intact, timeout_s=40, poll_s=0.3)
    assert (node.mount(node, "vol") / "file").read_bytes() == DATA
    assert "overlay" in node.gluster("doctor", check=False).stdout


@timeout(120)
def test_a_replica_on_an_overlay_is_compared_after_a_restart(box):
    check_failed_write_back_below_an_overlay(box, "replica", "3")


@timeout(120)
def test_a_fragment_on_an_overlay_is_compared_after_a_restart(box):
    check_failed_write_back_below_an_overlay(box, "disperse", "3")


@timeout(120)
def test_a_restart_of_a_whole_set_on_overlays_rolls_nothing_back(box):
    node, overlay, layers = box.node(), box.new_store(kind="dir"), LoopDisk(box, "xfs").path
    for name in ("lower", "upper", "work"):
        (layers / name).mkdir()
    run(["mount", "-t", "overlay", "-o", f"lowerdir={layers}/lower,upperdir={layers}/upper,workdir={layers}/work",
         "overlay", overlay])
    for name, form in (("replicas", ("replica", "3")), ("fragments", ("disperse", "3"))):
        os.mkdir(overlay / name)
        volume = DiskVolume.create(node, name, overlay / name, form=form, bricks=3)
        mount = node.mount(node, name)
        (mount / "file").write_bytes(DATA)
        mount.unmount()
        volume.stop()
        volume.start()
        assert (node.mount(node, name) / "file").read_bytes() == DATA
        wait_for("the comparison", lambda: all("unverified 0" in record(volume, index) for index in ALL), poll_s=0.3)
        volume.wait_until_healed()
