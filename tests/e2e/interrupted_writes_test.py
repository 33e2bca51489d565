"""Once a client has read an interrupted write of another client, or its absence, that result stays."""

import os
import signal

from e2e.unconfirmed_blocks_test import create, mount_reading
from lib.kinds import for_kinds
from lib.shell import wait_for

OLD, NEW = b"o" * 200_000, b"n" * 3000
# A child of the test would close its copy of an open file, which flushes the file.
WRITER = f"""
import os, sys
fd = os.open(sys.argv[1], os.O_RDWR)
os.pwrite(fd, b"o", 0)
open(sys.argv[2]).read()
os.pwrite(fd, b"n" * {len(NEW)}, 0)
"""


def interrupt_write(box, kind):
    """Returns a volume on which only the first brick has an overwrite, and no brick is blamed."""
    options = [("cluster.self-heal-daemon", "off"), ("performance.write-behind", "off"),
               ("cluster.post-op-delay-secs", "60"), ("client.near-links", "off")]
    volume = create(box, kind, options)
    mount, go = volume.node.mount(volume.node, volume.name), box.local("pipes") / "go"
    (mount / "file").write_bytes(OLD)
    os.mkfifo(go)
    writer = volume.node.start(["python3", "-c", WRITER, mount / "file", go])
    with open(go, "w"):
        for index in (1, 2):
            os.kill(volume.brick_pid(index), signal.SIGSTOP)
    wait_for("the write", lambda: (volume.brick / "file").read_bytes().startswith(NEW))
    os.kill(mount.client_pid(), signal.SIGKILL)
    writer.wait()
    mount.abandon()
    for index in (1, 2):
        volume.kill_brick(index=index)
    volume.restart_brick()
    assert (volume.bricks[1] / "file").read_bytes() == OLD
    return volume


def assert_final(volume, seen):
    assert seen in (OLD, NEW + OLD[len(NEW):])
    for index in (0, 1):
        assert (mount_reading(volume, index) / "file").read_bytes() == seen
    volume.set("cluster.self-heal-daemon", "on")
    copies = [brick / "file" for brick in volume.bricks if (brick / "file").stat().st_size]
    wait_for("the heal", lambda: {path.read_bytes() for path in copies} == {seen}, timeout_s=60)


@for_kinds("replica3", "arbiter")
def all_readers_agree(box, kind):
    volume = interrupt_write(box, kind)
    assert_final(volume, (mount_reading(volume, 1) / "file").read_bytes())


@for_kinds("replica3", "arbiter")
def a_brick_that_was_down_does_not_bring_the_write_back(box, kind):
    volume = interrupt_write(box, kind)
    volume.kill_brick()
    assert (mount_reading(volume, 1) / "file").read_bytes() == OLD
    volume.restart_brick()
    assert_final(volume, OLD)
