"""A volume with bitrot detection passes between GlusterFS and Ashlar without a false alarm."""

import os
import random
import re

from interop.take_over_test import power_off, replace_state
from lib.bitrot import bitrot, flip, scrub, total, wait_until_idle
from lib.case import timeout
from lib.shell import wait_for
from lib.volume import Volume


def switch(volume, product):
    node = volume.node
    export = node.sandbox.local("export") if node.product.is_ashlar else None
    if export:
        node.gluster("system", "export-classic", export)
    power_off([node])
    if export:
        replace_state(node, export)
    node.become(product)
    node.start_glusterd()
    wait_for("the bricks", lambda: all(map(volume.is_brick_up, range(len(volume.bricks)))))
    return node.mount(node, volume.name)


def errors_of_their_scrub(volume):
    def report():
        return bitrot(volume, "scrub", "status", check=False).stdout

    wait_for("the scrubber", lambda: bitrot(volume, "scrub", "ondemand", check=False).returncode == 0, poll_s=1)
    wait_for("the scrub", lambda: re.search(r"Last completed scrub time: \d", report()), timeout_s=120, poll_s=1)
    return int(re.search(r"Error count: (\d+)", report())[1])


@timeout(500)
def test_take_over_and_hand_back(box):
    node = box.node(box.theirs)
    volume = Volume.create(node, form=("replica", "2"), bricks=2)
    for words in ("enable", "signing-time 1", "scrub-throttle aggressive"):
        bitrot(volume, *words.split())
    mount = node.mount(node, volume.name)
    files = {name: random.randbytes(100_000) for name in ("bad", "ours", "theirs")}
    for name, data in files.items():
        (mount / name).write_bytes(data)
    mount.unmount()
    # The signer misses some files, and looks for them when it starts.
    volume.stop()
    volume.start()
    copies = [volume.brick / name for name in files]
    wait_for("signatures", lambda: all(len(os.getxattr(p, "trusted.bit-rot.signature")) > 32 for p in copies))
    flip(volume.brick / "bad", 50_000)
    assert errors_of_their_scrub(volume) == 1

    mount = switch(volume, box.ours)
    assert (mount / "bad").read_bytes() == files["bad"]
    wait_until_idle(volume)
    wait_for("the repair", lambda: total(volume, "errorCount") == 0, poll_s=1)
    assert (volume.brick / "bad").read_bytes() == files["bad"]
    with open(mount / "ours", "r+b") as file:
        file.write(b"written by Ashlar")
    mount.unmount()

    mount = switch(volume, box.theirs)
    assert errors_of_their_scrub(volume) == 0
    assert (mount / "bad").read_bytes() == files["bad"]
    before = (mount / "theirs").stat()
    with open(mount / "theirs", "r+b") as file:
        file.write(b"written by GlusterFS")
    os.utime(mount / "theirs", ns=(before.st_atime_ns, before.st_mtime_ns))
    mount.unmount()

    mount = switch(volume, box.ours)
    assert (mount / "theirs").read_bytes().startswith(b"written by GlusterFS")
    repaired = total(volume, "repairedBlocks")
    scrub(volume)
    assert (total(volume, "errorCount"), total(volume, "repairedBlocks")) == (0, repaired)
