"""How precisely quota and quality of service divide a volume among its users, and what quota costs."""

import statistics
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from costs.experiment import MIB, Values, experiment, seconds_of, sized
from costs.turns import SETTINGS, compare_turns, side_of
from lib import qos, quota
from lib.volume import Volume
from rows import Row

_DEPTH = 8


@experiment("quota with 1,000 limits", Row("small files, time", "x"), Row("small files, CPU time", "x", at_most=1.05))
def many_limits(box: Any, options: Namespace) -> Values:
    node = box.node()
    chain = ["/".join("d" * level) for level in range(1, _DEPTH + 1)]
    paths = chain + [str(number) for number in range(sized(options, 1000, smoke=10) - _DEPTH)]
    sides = []
    for number, is_limited in enumerate(SETTINGS):
        volume = Volume.create(node, f"vol{number}")
        mount = node.mount(node, volume.name)
        for path in paths:
            (mount / path).mkdir()
        sides.append(side_of(is_limited, volume, mount, chain[-1]))
        if is_limited:
            quota.enable_with_many_limits(volume, paths)
    yield from compare_turns(sides, sized(options, 15, smoke=1), sized(options, 15, smoke=1))


# The sets exchange their usage every 0.1 s. The limit allows for two exchanges that a busy machine delays to 0.5 s.
@experiment("quota on two sets", Row("overshoot of eight writers, in time of writing", "s", at_most=1))
def overshoot(box: Any, options: Namespace) -> Values:
    limit_mib = sized(options, 100, smoke=20)
    volume, mount = box.mounted_volume(form=("replica", "3"), bricks=6)
    (mount / "q").mkdir()
    quota.quota(volume, "enable")
    quota.quota(volume, "limit-usage", "/q", f"{limit_mib}MB")
    quota.quota(volume, "hard-timeout", "0")
    quota.wait_until_counted(volume)
    written: list[int] = []
    seconds = seconds_of(lambda: written.extend(quota.fill_in_parallel(volume, mount, 200 * MIB)))
    yield (quota.used(volume, "/q") - limit_mib * MIB) / (sum(written) / seconds)


def _window_s(options: Namespace) -> int:
    return sized(options, 5, smoke=1)


@experiment("qos limit of 500",
            Row("reads", "ops/s", at_least=450, at_most=550), Row("rate of another user", "x", at_least=0.8))
def limit(box: Any, options: Namespace) -> Values:
    _, mount = qos.volume_with_rule(box, "iops", "500")
    seconds, shares = _window_s(options), []
    rates: list[float] = []
    for _ in range(sized(options, 3, smoke=1)):
        undisturbed = qos.count_reads(mount, qos.OTHER_USER, seconds)
        with ThreadPoolExecutor(2) as pool:
            limited = pool.submit(qos.count_reads, mount, qos.RULED_USER, seconds, 100)
            other = pool.submit(qos.count_reads, mount, qos.OTHER_USER, seconds)
        rates.append(limited.result() / seconds)
        shares.append(other.result() / undisturbed)
    yield max(rates, key=lambda rate: abs(rate - 500))
    yield statistics.median(shares)


@experiment("qos limit of 500 on replica 3", Row("reads", "ops/s", at_least=450, at_most=550))
def limit_on_replicas(box: Any, options: Namespace) -> Values:
    _, mount = qos.volume_with_rule(box, "iops", "500", form=("replica", "3"), bricks=3)
    yield qos.count_reads(mount, qos.RULED_USER, _window_s(options), 32) / _window_s(options)


@experiment("qos weight of 4", Row("rate on a saturated brick", "x", at_least=3, at_most=5))
def weights(box: Any, options: Namespace) -> Values:
    slow = [("debug.delay-gen", "posix"), ("delay-gen.enable", "read"), ("delay-gen.delay-percentage", "100"),
            ("delay-gen.delay-duration", "2000"), ("performance.low-prio-threads", "1")]
    _, mount = qos.volume_with_rule(box, "weight", "4", options=slow)
    with ThreadPoolExecutor(2) as pool:
        heavy, light = (pool.submit(qos.count_reads, mount, uid, _window_s(options), 16)
                        for uid in (qos.RULED_USER, qos.OTHER_USER))
    yield heavy.result() / light.result()


EXPERIMENTS = [many_limits, overshoot, limit, limit_on_replicas, weights]
