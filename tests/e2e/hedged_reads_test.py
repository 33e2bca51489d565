"""Reads go on while one brick does not answer. `tools/bench --costs --rows hedged` measures their latency."""

import os
import re
import signal
import time

from lib.hedging import Reader

READS = 200


def check_each_brick(box, form):
    with Reader(box.node(), form, has_checksums=True) as reader:
        volume = reader.volume
        for index in range(len(volume.bricks)):
            # A reader of fragments renews its lock on all bricks every five seconds, so let it take a new one now.
            time.sleep(2)
            for turn in range(10):
                reader.read(turn)
            os.kill(volume.brick_pid(index), signal.SIGSTOP)
            try:
                for turn in range(READS):
                    reader.read(turn)
                # Without hedging, a read returns only after the client has given the brick up.
                assert "disconnected from" not in reader.mount.log()
            finally:
                os.kill(volume.brick_pid(index), signal.SIGCONT)
        assert re.search(r"^hedged_reads=[1-9]", volume.statedump(reader.mount.client_pid()), re.M)


def test_reads_do_not_wait_for_a_stopped_replica(box):
    check_each_brick(box, "replica3")


def test_reads_do_not_wait_for_a_stopped_fragment(box):
    check_each_brick(box, "disperse6")


def test_hedging_is_switched_off_and_on_while_a_file_is_open(box):
    with Reader(box.node(), "replica3") as reader:
        for value in ("off", "on"):
            reader.set_hedging(value)
            for turn in range(READS):
                reader.read(turn)
