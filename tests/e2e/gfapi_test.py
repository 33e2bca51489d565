"""libgfapi from programs in C: tests/capi on volumes of several kinds."""

import subprocess

from lib import gfapi
from lib.case import Skipped, quick, timeout
from lib.shell import CommandFailed, wait_for
from lib.volume import Volume


def _run(box, groups=(), env=(), timeout_s=100, **form):
    if not box.ours.is_ashlar:
        raise Skipped("these are tests of Ashlar's library")
    node = box.node()
    volume = Volume.create(node, **form)
    program = gfapi.capi_test(box.ours)
    log = node.logs / "capi.log"
    words = ["env", f"GFAPI_HOST={node.address}", f"GFAPI_VOLUME={volume.name}", f"GFAPI_LOG={log}", *env]
    for group in groups or ("",):
        try:
            result = node.run([*words, program, *filter(None, [group])], timeout_s=timeout_s)
        except CommandFailed:
            lines = log.read_text(errors="replace").splitlines()
            print("\n".join([line for line in lines if "] I [" not in line][-40:]))
            raise
        assert f"library: {node.product.prefix}" in result.stdout, result.stdout[:200]
        print(result.stdout)


@quick
def test_one_brick(box):
    _run(box)


def test_replica_3(box):
    _run(box, form=("replica", "3"), bricks=3)


def test_distributed(box):
    _run(box, bricks=3)


@timeout(300)
def test_names_on_other_types(box):
    for form, bricks in ((("disperse", "3", "redundancy", "1"), 3), (("replica", "3"), 6), (("stripe", "2"), 2)):
        _run(box, groups=["name"], form=form, bricks=bricks)


def test_changes_of_the_volume(box):
    """Another graph, and a management daemon that goes and comes: who uses the volume does not notice."""
    node = box.node()
    volume = Volume.create(node, form=("replica", "3"), bricks=3)
    words = ["env", f"GFAPI_HOST={node.address}", f"GFAPI_VOLUME={volume.name}", "GFAPI_SECONDS=12",
             f"GFAPI_LOG={node.logs}/capi.log", gfapi.capi_test(box.ours), "steady"]  # fmt: skip

    def switches():
        return (node.logs / "capi.log").read_text().count("switched to graph")

    with node.start(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as program:
        wait_for("its first line of work", lambda: "working" in program.stdout.readline())
        volume.set("performance.quick-read", "off")
        wait_for("the new graph", lambda: switches() == 1)
        node.kill_glusterd()
        node.start_glusterd()
        volume.set("performance.quick-read", "on")
        wait_for("the next graph", lambda: switches() == 2)
        volume.kill_brick(index=0)  # the others have the lock, too
        out = program.communicate(timeout=60)[0]
    assert program.returncode == 0, out


def test_news_of_changes(box):
    _run(box, groups=["upcall"], options=[("features.cache-invalidation", "on")])


def _test_leases(box, **form):
    _run(box, groups=["lease"], options=[("features.leases", "on"), ("features.lease-lock-recall-timeout", "4")], **form)


def test_leases(box):
    _test_leases(box)


def test_leases_of_replica_3(box):
    _test_leases(box, form=("replica", "3"), bricks=3)


def test_leases_of_a_dispersed_volume(box):
    _test_leases(box, form=("disperse", "3", "redundancy", "1"), bricks=3)


@timeout(3000)
def test_ten_thousand_rounds_leave_nothing(box):
    _run(box, groups=["process"], env=["GFAPI_ROUNDS=10000"], timeout_s=2900, form=("replica", "3"), bricks=3)
