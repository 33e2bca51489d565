"""Snapshots and clones of claims, and what a killed controller leaves of them."""

import itertools
import os
import random
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from lib import csi, kinds, provisioner, quota, snapshots, trees
from lib.case import timeout
from lib.csi import MIB, Refused, Site, capability, refusal, repeated
from lib.pool import PoolVolume, kill_host, make_pool
from lib.shell import run, wait_for
from lib.volume import Volume


def write_synced(path, data):
    with open(path, "wb") as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())


@kinds.for_kinds("replica3", "distribute", "sharded-disperse")
def a_copy_equals_its_source(box, kind):
    site = Site(kinds.create(box.node(), kind))
    controller = site.controller
    run(["setfacl", "-m", "d:u:4321:rwx", site.root])
    claim = controller.create("source", mib=64)
    root = site.cached_path(claim)
    run(["setfacl", "-b", root])
    trees.make_rich_tree(root, files=15)
    os.truncate(root / "sparse", 20 * MIB)
    write_synced(root / "large", random.randbytes(5 * MIB + 1))
    os.chown(root, 12, 34)
    run(["sync", *(path for path in root.rglob("*") if path.is_file() and not path.is_symlink())])
    expected = trees.manifest(site.cached_path(claim))

    source = {"volume": {"volume_id": claim}}
    clone = controller.call("CreateVolume", name="clone", volume_capabilities=[capability()],
                            volume_content_source=source)["volume"]
    assert (clone["capacity_bytes"], clone["content_source"]) == (64 * MIB, {**source, "snapshot": None})
    snapshot = controller.snapshot("snapshot", claim)
    assert (snapshot["size_bytes"], snapshot["source_volume_id"], snapshot["ready_to_use"]) == (64 * MIB, claim, True)
    controller.delete(claim)
    restored = controller.create("restored", mib=128, restore=snapshot["snapshot_id"])
    for copy in (clone["volume_id"], restored):
        trees.assert_same(expected, trees.manifest(site.cached_path(copy)))
        assert (site.path(copy) / "sparse").stat().st_blocks * 512 < 8 * MIB and site.path(copy).stat().st_uid == 12
    assert site.limits() == {"clone": 64, "restored": 128} and snapshots.names(site.volume.node) == []


def test_a_snapshot_shows_one_instant_of_a_writer(box):
    site = Site(Volume.create(box.node(), bricks=3))
    controller = site.controller
    claim = controller.create("claim")
    paths = [site.path(claim) / f"counter{number}" for number in range(20)]
    descriptors = [os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DSYNC) for path in paths]
    is_ending = threading.Event()

    def count():
        for value in itertools.takewhile(lambda _: not is_ending.is_set(), itertools.count(1)):
            for fd in descriptors:
                os.pwrite(fd, b"%8d" % value, 0)
                time.sleep(0.001)

    with ThreadPoolExecutor(4) as threads:
        writer = threads.submit(count)
        try:
            wait_for("the first round", paths[-1].read_bytes)
            began = int(time.time())
            taken = list(threads.map(lambda name: controller.snapshot(name, claim), ("one", "two", "three")))
        finally:
            is_ending.set()
        writer.result()
    assert (site.volume.node.logs / "cmd_history.log").read_text().count("snapshot-create") <= 2
    assert controller.snapshot("one", claim) == taken[0]
    assert began <= taken[0]["creation_time"]["seconds"] <= time.time()
    controller.delete(claim)
    for number, snapshot in enumerate(taken):
        restored = site.path(controller.create(f"restored{number}", restore=snapshot["snapshot_id"]))
        values = [int((restored / path.name).read_text()) for path in paths]
        assert values == sorted(values, reverse=True) and values[0] - values[-1] <= 1, values
        for _ in range(2):
            controller.delete_snapshot(snapshot["snapshot_id"])
    assert site.entries("snapshots") == [] and snapshots.names(site.volume.node) == []


def test_a_refused_copy_leaves_nothing(box):
    site = Site(Volume.create(box.node()))
    controller = site.controller
    claim, other = controller.create("claim"), controller.create("other")
    write_synced(site.path(claim) / "file", os.urandom(6 * MIB))
    snapshot = controller.snapshot("snapshot", claim)["snapshot_id"]
    refusal("ALREADY_EXISTS", controller.snapshot, "snapshot", other)
    refusal("OUT_OF_RANGE", controller.create, "copy", mib=7, clone=claim)
    refusal("OUT_OF_RANGE", controller.create, "copy", mib=7, restore=snapshot)
    refusal("NOT_FOUND", controller.create, "copy", restore=claim)

    quota.quota(site.volume, "limit-usage", "/k8s", "14MB")
    assert "quota" in refusal("RESOURCE_EXHAUSTED", controller.create, "copy", restore=snapshot)
    assert "quota" in refusal("FAILED_PRECONDITION", controller.begin_snapshot, "second", claim)
    assert (site.entries(), site.entries("snapshots")) == (["claim", "other"], ["snapshot"])
    assert snapshots.names(site.volume.node) == []


def test_a_snapshot_that_glusterd_refuses_has_a_final_error(box):
    site = Site(Volume.create(box.node()))
    claim = site.controller.create("claim")
    snapshots.snapshot(site.volume.node, "config", "vol", "snap-max-hard-limit", "1")
    snapshots.take(site.volume, "other")
    assert "limit" in refusal("FAILED_PRECONDITION", site.controller.begin_snapshot, "snapshot", claim)
    assert site.entries("snapshots") == []


def test_a_claim_is_cloned_to_another_volume(box):
    site = Site(Volume.create(box.node()))
    controller = site.controller
    claim = controller.create("claim")
    write_synced(site.path(claim) / "file", b"copied")
    second = Volume.create(site.volume.node, "second")
    quota.quota(second, "enable")
    volumes = {"vol": ("/k8s", site.token), "second": ("/", provisioner.add(second, "k8s", "/"))}
    csi.write_config(controller.config, site.servers, volumes)
    clone = controller.create("clone", clone=claim, parameters={"volume": "second"})
    assert clone == "main/second/volumes/clone/data"
    assert (second.brick / "volumes/clone/data/file").read_text() == "copied"


def interrupted_snapshot(box):
    """Returns while the copy of a snapshot waits for the brick of the volume's snapshot."""
    site = Site(Volume.create(box.node()))
    claim = site.controller.create("claim", mib=64)
    trees.make_tree(site.cached_path(claim), 100, bytes_max=100)
    write_synced(site.path(claim) / "large", bytes(32 * MIB))
    write_synced(site.path(claim) / "state", b"before")
    with ThreadPoolExecutor(1) as threads:
        first = threads.submit(repeated, site.controller.begin_snapshot, "snapshot", claim)
        wait_for("the copy", (site.volume.brick / "k8s/snapshots/snapshot/data").exists, timeout_s=60, poll_s=0.002)
        brick, = set(site.volume.node.pids("glusterfsd")) - {site.volume.brick_pid()}
        os.kill(brick, signal.SIGSTOP)
    assert not first.result()["ready_to_use"]
    write_synced(site.path(claim) / "state", b"after")
    return site, claim, first.result(), brick


@timeout(300)
def test_a_restarted_controller_finishes_a_snapshot_from_the_same_instant(box):
    site, claim, snapshot, brick = interrupted_snapshot(box)
    controller = site.controller
    assert "being copied" in refusal("FAILED_PRECONDITION", controller.delete, claim)
    refusal("ABORTED", controller.create, "early", mib=64, restore=snapshot["snapshot_id"])
    controller.stop()
    os.kill(brick, signal.SIGCONT)
    controller.start()
    wait_for("the copy without a call", lambda: not snapshots.names(site.volume.node), timeout_s=90, poll_s=0.5)
    assert controller.snapshot("snapshot", claim) == {**snapshot, "ready_to_use": True}
    assert (site.path(snapshot["snapshot_id"]) / "state").read_text() == "before"


@timeout(300)
def test_a_second_controller_changes_nothing_until_the_first_has_ended(box):
    site, claim, snapshot, brick = interrupted_snapshot(box)
    data = site.path(snapshot["snapshot_id"])
    before = data.stat().st_ino
    second = csi.Controller(box.node(glusterd=False), site.servers, {"vol": ("/k8s", site.token)})
    for call, arguments in ((second.begin_snapshot, ["snapshot", claim]), (second.create, ["new"]),
                            (second.delete, [claim])):
        assert "another controller" in refusal("UNAVAILABLE", call, *arguments)
    assert data.stat().st_ino == before and len(snapshots.names(site.volume.node)) == 1
    site.controller.stop()
    os.kill(brick, signal.SIGCONT)
    assert repeated(second.snapshot, "snapshot", claim) == {**snapshot, "ready_to_use": True}
    assert (data / "state").read_text() == "before"


@timeout(300)
def test_a_controller_ends_if_another_has_had_its_lock(box):
    site = Site(Volume.create(box.node()))
    first = site.controller
    first.create("first")
    first.process.send_signal(signal.SIGSTOP)
    site.volume.kill_brick()
    site.volume.restart_brick()
    second = csi.Controller(box.node(glusterd=False), site.servers, {"vol": ("/k8s", site.token)})
    repeated(second.create, "second")
    second.stop()
    first.process.send_signal(signal.SIGCONT)

    def has_ended():
        refusal("UNAVAILABLE", first.create, "third")
        return first.process.poll() is not None

    wait_for("the end of the first controller", has_ended, timeout_s=90, poll_s=0.3)
    assert "another controller has had" in first.log.read_text() and site.entries() == ["first", "second"]


@timeout(300)
def test_a_snapshot_whose_instant_is_lost_fails_for_good(box):
    site, claim, snapshot, brick = interrupted_snapshot(box)
    site.controller.stop()
    os.kill(brick, signal.SIGCONT)
    snapshots.snapshot(site.volume.node, "delete", "all")
    site.controller.start()
    assert "deleted" in refusal("INTERNAL", site.controller.snapshot, "snapshot", claim)
    assert "take another" in refusal("INTERNAL", site.controller.snapshot, "snapshot", claim)
    refusal("NOT_FOUND", site.controller.create, "restored", mib=64, restore=snapshot["snapshot_id"])
    site.controller.delete_snapshot(snapshot["snapshot_id"])
    assert site.entries("snapshots") == []


def survives_kills(site):
    """Kills the controller 20 times, each time within the duration of the same call without a kill."""
    controller, seed = site.controller, random.randrange(1 << 32)
    print("seed", seed)
    draws, durations = random.Random(seed), {}
    source = repeated(controller.create, "source")
    trees.make_tree(site.path(source), 5)
    run(["sync", *(path for path in site.path(source).rglob("*") if path.is_file())])
    expected = trees.manifest(site.path(source))

    def call(step, method, *arguments, **options):
        if step in durations:
            with ThreadPoolExecutor(1) as threads:
                doomed = threads.submit(method, *arguments, **options)
                time.sleep(draws.uniform(0, durations[step]))
                controller.stop()
            assert isinstance(doomed.exception(), (Refused, type(None)))
            controller.start()
        began = time.monotonic()
        outcome = repeated(method, *arguments, **options)
        durations.setdefault(step, time.monotonic() - began)
        return outcome

    for turn in range(5):
        empty = call("create", controller.create, f"empty{turn}")
        clone = call("clone", controller.create, f"clone{turn}", clone=source)
        snapshot = call("snapshot", controller.snapshot, f"snapshot{turn}", clone)["snapshot_id"]
        call("delete", controller.delete, clone)
        restored = call("restore", controller.create, f"restored{turn}", restore=snapshot)
        repeated(controller.delete_snapshot, snapshot)
        trees.assert_same(expected, trees.manifest(site.path(restored)))
        assert os.listdir(site.path(empty)) == []
    names = sorted(["source", *(f"{kind}{turn}" for kind in ("empty", "restored") for turn in range(5))])
    assert (site.entries(), site.entries("snapshots"), site.limits()) == (names, [], dict.fromkeys(names, 8))
    site.wait_until_emptied()
    assert snapshots.names(site.volume.node) == []


@timeout(600)
def test_repeated_calls_finish_what_a_killed_controller_began(box):
    survives_kills(Site(Volume.create(box.node(), bricks=2)))


@timeout(900)
def test_the_same_holds_while_one_of_three_servers_is_down(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    volume.node = nodes[1]
    site = Site(volume)
    kill_host(nodes[0])
    survives_kills(site)
