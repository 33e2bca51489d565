"""`gluster volume qos`: its rules, limits that hold, and shares by weight."""

import json
import mmap
import os
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

from e2e.monitoring_test import metrics
from lib.case import alone, as_user
from lib.shell import wait_for
from lib.volume import Volume

SECONDS = int(os.environ.get("ASHLAR_QOS_SECONDS", "5"))
UNCACHED = [("performance.read-ahead-size", "0"), ("performance.delegations", "off")]


def qos(volume, *words, check=True):
    return volume.node.gluster("volume", "qos", volume.name, *words, check=check)


def rules(volume, verb):
    return json.loads(qos(volume, verb, "--json").stdout)["volQos"]["rule"]


def make(box, options=(), **layout):
    volume = Volume.create(box.node(), options=[*UNCACHED, *options], **layout)
    mount = volume.node.mount(volume.node, volume.name)
    for uid in (1000, 1001):
        (mount / str(uid)).write_bytes(b"x" * (4 << 20))
        (mount / str(uid)).chmod(0o644)
    return volume, mount


def read_rate(mount, uid, threads=1):
    """Reads per second of that user's own file."""
    result = mmap.mmap(-1, 8)
    directory, end = os.open(mount.path, os.O_PATH), time.monotonic() + SECONDS

    def read(_):
        descriptor = os.open(str(uid), os.O_RDONLY | os.O_DIRECT, dir_fd=directory)
        buffer, count = mmap.mmap(-1, 4096), 0
        while os.preadv(descriptor, [buffer], count * 37 % 1024 * 4096) and time.monotonic() < end:
            count += 1
        return count

    def measure():
        with ThreadPoolExecutor(threads) as pool:
            result[:] = sum(pool.map(read, range(threads))).to_bytes(8, "little")

    as_user(uid, measure)
    os.close(directory)
    return int.from_bytes(result[:], "little") / SECONDS


def test_rules_are_set_replaced_and_removed(box):
    volume = Volume.create(box.node())
    qos(volume, "set", "uid", "1000", "iops", "500", "bandwidth", "50MB")
    qos(volume, "set", "client", "10.0.0.7", "weight", "2")
    qos(volume, "set", "client", "10.0.0.7", "weight", "4")
    expected = [
        {"who": "uid 1000", "weight": 1, "iops": 500, "bandwidth": 50 << 20},
        {"who": "client 10.0.0.7", "weight": 4, "iops": 0, "bandwidth": 0},
    ]
    for words, complaint in (
        ("set uid 1000 iops 5", "from 10 to"),
        ("set uid 1000 bandwidth 1KB", "from 1MB"),
        ("set uid 1000 speed 3", "weight, iops or bandwidth"),
        ("set uid 1000", "at least one"),
        ("set uid -1 weight 2", "give a number"),
        ("set client name weight 2", "IP address"),
        ("remove uid 7", "no rule for uid 7"),
    ):
        refused = qos(volume, *words.split(), check=False)
        assert refused.returncode == 1 and complaint in refused.stderr, refused
    volume.node.kill_glusterd()
    volume.node.start_glusterd()
    assert rules(volume, "list") == expected
    qos(volume, "remove", "uid", "1000")
    assert rules(volume, "list") == expected[1:]


@alone
def test_a_limit_holds_on_the_host_of_the_brick_and_spares_other_users(box):
    volume, mount = make(box)
    qos(volume, "set", "uid", "1000", "iops", "500")
    wait_for("the rule", lambda: rules(volume, "status"))
    shares = []
    for _ in range(3):
        undisturbed = read_rate(mount, 1001)
        with ThreadPoolExecutor(2) as pool:
            limited, other = pool.submit(read_rate, mount, 1000, 100), pool.submit(read_rate, mount, 1001)
            status = rules(volume, "status")[0]
        assert 450 <= limited.result() <= 550, limited.result()
        shares.append(other.result() / undisturbed)
    print("the other user keeps", *(f"{share:.0%}" for share in shares))
    assert statistics.median(shares) >= 0.8
    assert status["delayedPercent"] > 50, status
    assert sum(metrics(volume.node)["ashlar_qos_delayed_total"].values()) > 0


@alone
def test_hedged_reads_do_not_multiply_a_limit(box):
    volume, mount = make(box, form=("replica", "3"), bricks=3)
    qos(volume, "set", "uid", "1000", "iops", "500")
    wait_for("the rule", lambda: len(rules(volume, "status")) == 3)
    rate = read_rate(mount, 1000, 32)
    assert 450 <= rate <= 550, rate


@alone
def test_weights_divide_a_saturated_brick(box):
    slow = [
        ("debug.delay-gen", "posix"),
        ("delay-gen.enable", "read"),
        ("delay-gen.delay-percentage", "100"),
        ("delay-gen.delay-duration", "2000"),
        ("performance.low-prio-threads", "1"),
    ]
    volume, mount = make(box, slow)
    qos(volume, "set", "uid", "1000", "weight", "4")
    wait_for("the rule", lambda: rules(volume, "status"))
    with ThreadPoolExecutor(2) as pool:
        heavy, light = pool.map(lambda uid: read_rate(mount, uid, 16), (1000, 1001))
    assert 3 <= heavy / light <= 5, (heavy, light)
