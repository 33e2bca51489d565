"""`gluster volume qos`: its rules, and whom they delay. `tools/bench --costs --rows qos` measures the rates."""

from concurrent.futures import ThreadPoolExecutor

from e2e.monitoring_test import metrics
from lib.case import quick
from lib.qos import OTHER_USER, RULED_USER, count_reads, qos, rules, volume_with_rule
from lib.shell import wait_for
from lib.volume import Volume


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


def delayed_requests(volume):
    return sum(metrics(volume.node)["ashlar_qos_delayed_total"].values())


@quick
def test_a_limit_delays_its_user_on_the_host_of_the_brick_and_spares_others(box):
    volume, mount = volume_with_rule(box, "iops", "50")
    wait_for("reads of the other user", lambda: count_reads(mount, OTHER_USER, seconds=0.3, threads=8))
    assert delayed_requests(volume) == 0

    def is_delayed():
        with ThreadPoolExecutor(1) as thread:
            reads = thread.submit(count_reads, mount, RULED_USER, seconds=0.5, threads=16)
            (status,) = rules(volume, "status")
        return reads.result() > 0 and status["delayedPercent"] > 50

    wait_for("delayed reads", is_delayed)
    assert delayed_requests(volume) > 0
