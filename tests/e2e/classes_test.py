"""Storage classes (docs/guide/storage-classes.md)."""

import json
import os
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from lib import bitrot, classes, quota, rebalance, snapshots, trees, users
from lib.case import as_user, quick, timeout
from lib.classes import DISPERSE3, DISPERSE6, add_class, class_of, classes_on_bricks, command
from lib.clones import clone, used_bytes
from lib.disks import SHARDS, DiskVolume
from lib.kinds import for_kinds
from lib.pool import make_pool
from lib.request_counts import RequestCounts
from lib.shell import run, wait_for
from lib.volume import Volume
from lib.volume_check import assert_clean

MIB = 1 << 20
REPLICA3 = ("replica", "3")


def mount(volume, options=""):
    return volume.node.mount(volume.node, volume.name, options)


def refusal(volume, *words):
    result = volume.node.gluster(*words, check=False)
    assert result.returncode != 0, result.stdout
    return result.stderr + result.stdout


def health(node):
    return json.loads(node.gluster("health", "--json", check=False).stdout)["health"]


def problems(node):
    return [problem["text"] for problem in health(node)["problems"] if problem["topic"] == "classes"]


def changes(node):
    """The lines of one incremental backup."""
    node.run(["glusterfind", "pre", "nightly", "vol", "/run/changes"])
    node.run(["glusterfind", "post", "nightly", "vol"])
    return node.file("/run/changes").read_text().splitlines()


def make_old(path):
    then = time.time() - 40 * 86400
    os.utime(path, (then, then))


def run_rebalance(volume):
    volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
    report = rebalance.wait_until_done(volume, "rebalance", volume.name)
    assert (report["statusStr"], report["failures"]) == ("completed", "0"), report


@quick
def test_cold_files_become_erasure_coded(box):
    volume = DiskVolume.create(box.node(), form=REPLICA3, bricks=3)
    cold = add_class(volume, "cold", 3, DISPERSE3)
    top = mount(volume)
    data = os.urandom(MIB)
    for name in ("old", "new"):
        (top / name).write_bytes(data)
    make_old(top / "old")
    command(volume, "rule", "add", "aged", "cold", "older-than", "30d")
    assert classes.run(volume)["files"] == 1
    assert (class_of(top / "old"), class_of(top / "new")) == ("cold", "default")
    assert [(volume.bricks[index] / "old").stat().st_size for index in cold] == [MIB // 2] * 3
    assert (volume.brick / "old").stat().st_size == 0
    assert (mount(volume) / "old").read_bytes() == data
    assert "no active volume tasks" in volume.node.gluster("volume", "status", "vol", "tasks").stdout


@for_kinds("whole", "sharded")
def a_clone_is_in_its_own_class_and_the_check_accepts_it(box, kind):
    store = box.new_store(kind="xfs")
    volume = Volume.create(box.node(), store=store, form=REPLICA3, bricks=3, options=SHARDS * (kind == "sharded"))
    add_class(volume, "cold", 6, DISPERSE3)
    top, data = mount(volume), os.urandom(20 * MIB)
    (top / "archive").mkdir()
    command(volume, "set", "/archive", "cold")
    (top / "archive/source").write_bytes(data)
    before, names = used_bytes(volume), [f"archive/clone{number}" for number in range(6)]
    for name in names:
        clone(top, top / "archive/source", top / name)
    clone(top, top / "archive/source", top / "outside")
    assert (class_of(top / "outside"), class_of(top / names[0])) == ("default", "cold")
    assert classes.run(volume)["files"] == 0
    assert abs(used_bytes(volume) - before - 3 * len(data)) < len(data) // 4
    assert_clean(volume)

    command(volume, "rule", "add", "hot", "default", "name", "clone*")
    classes.run(volume)
    assert {class_of(top / name) for name in names} == {"default"}
    other = mount(volume)
    assert all((other / name).read_bytes() == data for name in (*names, "outside", "archive/source"))
    assert_clean(volume)


def requests_for_small_files(volume, directory):
    top = mount(volume)
    (top / directory / "first").write_text("x")
    with RequestCounts(volume, top) as counts:
        for number in range(20):
            (top / directory / f"small{number}").write_text("x")
            assert (top / directory / f"small{number}").read_text() == "x"
    return counts.rpcs


def test_new_entries_go_to_the_class_of_their_directory(box):
    node = box.node()
    volume = DiskVolume.create(node, bricks=2, options=SHARDS)
    add_class(volume, "ssd", 2)
    first, second = mount(volume), mount(volume)
    (first / "db").mkdir()
    (second / "db/before").write_text("x")
    (first / "empty").mkdir()
    command(volume, "set", "/db", "ssd")
    command(volume, "set", "/empty/", "ssd")

    (second / "db/sub").mkdir()
    for name in ("db/table", "db/sub/index", "outside"):
        (second / name).write_bytes(os.urandom(9 * MIB))
    where = classes_on_bricks(volume)
    assert [where[name] for name in ("db/before", "db/table", "db/sub/index", "outside")] == [
        "default", "ssd", "ssd", "default"]
    assert sorted(where[name] for name in where if name.startswith(".shard/")) == ["default"] * 2 + ["ssd"] * 4

    def ask():
        assert [class_of(first / name) for name in ("db", "db/sub", "db/table", "")] == ["ssd"] * 3 + ["default"]

    as_user(1001, ask)

    plain = DiskVolume.create(node, "plain", bricks=4, options=SHARDS)
    (mount(plain) / "empty").mkdir()
    # A periodic request, such as that for the free space, may fall into either count.
    assert requests_for_small_files(volume, "empty") <= requests_for_small_files(plain, "empty") + 4

    (first / "db").rename(first / "renamed")
    assert classes.listed(volume)["directory"][0] == {"path": "/renamed", "isRemoved": False, "class": "ssd"}
    assert classes.run(volume)["files"] == 1
    assert class_of(second / "renamed/before") == "ssd"
    command(volume, "unset", "/renamed")
    assert class_of(second / "renamed") == "default"
    assert classes.run(volume, "dry-run")["files"] == 7
    assert classes.run(volume)["files"] == 7
    assert {name for path, name in classes_on_bricks(volume).items() if not path.startswith("empty/")} == {"default"}
    rebalance.check_bricks(volume)


def test_each_condition_of_a_rule(box):
    volume = DiskVolume.create(box.node(), bricks=2, options=SHARDS)
    add_class(volume, "cold", 2)
    top = mount(volume)
    for name in ("logs/deep", "other"):
        (top / name).mkdir(parents=True)
    moving = ["logs/deep/a.gz", "large"]
    staying = ["other/a.gz", "logs/a.txt", "logs/young.gz", "small"]
    for name in moving + staying:
        (top / name).write_bytes(os.urandom({"large": 9 * MIB, "small": 5 * MIB}.get(name, 100)))
        if name != "logs/young.gz":
            make_old(top / name)
    before = trees.manifest(top.path)
    command(volume, "rule", "add", "logs", "cold", "path", "/logs", "name", "*.gz", "older-than", "30d")
    command(volume, "rule", "add", "large", "cold", "larger-than", "8MB")
    assert "path /logs name '*.gz' older-than 30d" in command(volume, "list").stdout

    counted = classes.run(volume, "dry-run")
    assert set(classes_on_bricks(volume).values()) == {"default"}
    moved = classes.run(volume)
    assert (counted["files"], counted["size"]) == (moved["files"], moved["size"]) == (4, 9 * MIB + 100)
    assert [class_of(top / name) for name in moving + staying] == ["cold"] * 2 + ["default"] * 4
    where = classes_on_bricks(volume)
    assert sorted(where[name] for name in where if name.startswith(".shard/")) == ["cold", "cold", "default"]
    assert classes.run(volume)["files"] == 0
    run_rebalance(volume)
    assert classes_on_bricks(volume) == where
    trees.assert_same(before, trees.manifest(mount(volume).path))

    os.utime(top / "logs/deep/a.gz")
    volume.set("cluster.class-interval", "1s")
    wait_for("a scheduled run", lambda: class_of(top / "logs/deep/a.gz") == "default", poll_s=0.3)
    command(volume, "rule", "remove", "large")
    command(volume, "rule", "remove", "logs")
    wait_for("the last run", lambda: class_of(top / "large") == "default", poll_s=0.3)
    classes.wait_for_run(volume)
    assert set(classes_on_bricks(volume).values()) == {"default"}
    rebalance.check_bricks(volume)


def test_a_refused_command_changes_nothing(box):
    volume = DiskVolume.create(box.node(), form=REPLICA3, bricks=3)
    top = mount(volume)
    (top / "dir").mkdir()
    (top / "file").touch()
    assert "only one class" in refusal(volume, "volume", "class", "vol", "start")
    cold = [volume.brick_name(index) for index in add_class(volume, "cold", 3, DISPERSE3)]
    command(volume, "rule", "add", "r", "cold", "name", "*.gz")
    info = volume.node.file("/var/lib/glusterd/vols/vol/info")
    before = info.read_text()
    new = [f"{volume.node.address}:{volume.brick.parent}/new{number}" for number in range(3)]
    for expected, *words in (
        ("has no class 'hot'", "class", "set", "/dir", "hot"),
        ("has no class 'hot'", "class", "rule", "add", "s", "hot", "name", "x"),
        ("does not exist", "class", "set", "/none", "cold"),
        ("is not a directory", "class", "set", "/file", "cold"),
        ("from the root of the volume", "class", "set", "dir", "cold"),
        ("filesystem itself", "class", "set", "/.shard", "cold"),
        ("no class of its own", "class", "unset", "/dir"),
        ("at least one of", "class", "rule", "add", "s", "cold"),
        ("older-than '30'", "class", "rule", "add", "s", "cold", "older-than", "30"),
        ("larger-than ''", "class", "rule", "add", "s", "cold", "larger-than"),
        ("not a condition", "class", "rule", "add", "s", "cold", "newer-than", "1d"),
        ("already has a rule", "class", "rule", "add", "r", "cold", "name", "x"),
        ("has no rule", "class", "rule", "remove", "s"),
        ("whole subvolumes", "class", "label", "hdd", cold[0]),
        ("has the geometry", "class", "label", "default", *cold),
        ("rule r names it", "class", "label", "hdd", *cold),
        ("has the geometry", "add-brick", "class", "cold", *REPLICA3, *new, "force"),
        ("survive the failure of no brick", "add-brick", "class", "fast", "replica", "1", new[0]),
        ("several geometries", "add-brick", "replica", "4", new[0], "force"),
        ("rule r names it", "remove-brick", *cold, "start"),
        ("root directory has that class", "remove-brick", *map(volume.brick_name, range(3)), "force"),
    ):
        assert expected in refusal(volume, "volume", words[0], "vol", *words[1:]), words
    assert "different geometries" in refusal(volume, "system::", "export-classic", "/run/export")
    assert "clear-locks" in refusal(volume, "volume", "cl")
    volume.kill_brick(index=4)
    wait_for("the brick to be offline", lambda: not volume.processes()[str(volume.bricks[4])])
    for words in (("set", "/dir", "cold"), ("start",)):
        assert f"brick {cold[1]} is down" in refusal(volume, "volume", "class", "vol", *words)
    assert info.read_text() == before and class_of(top / "dir") == "default"
    assert "next run" in command(volume, "set", "/dir", "cold", "force").stdout


def test_labels_and_a_replicated_class_beside_plain_bricks(box):
    volume = DiskVolume.create(box.node(), bricks=2)
    node, top = volume.node, mount(volume)
    for number in range(20):
        (top / f"file{number}").write_text(str(number))
    command(volume, "label", "hdd", volume.brick_name(1))
    wait_for("the new label", lambda: class_of(top.path) == "default,hdd")
    exported = node.gluster("system::", "export-classic", "/run/export").stdout
    assert "will mix the storage classes of volume vol" in exported
    assert classes.run(volume)["files"] > 0 and rebalance.data_files(volume.bricks[1]) == {}

    safe = add_class(volume, "safe", 6, REPLICA3)
    assert [(one["name"], one["geometry"], len(one["brick"])) for one in classes.listed(volume)["class"]] == [
        ("default", "replica 1", 1), ("hdd", "replica 1", 1), ("safe", "replica 3", 6)]
    command(volume, "rule", "add", "all", "safe", "name", "file*")
    assert classes.run(volume)["files"] == 20
    leaving = [volume.brick_name(index) for index in safe[:3]]
    node.gluster("volume", "remove-brick", "vol", *leaving, "start")
    assert int(rebalance.wait_until_done(volume, "remove-brick", "vol", *leaving)["files"]) > 0
    node.gluster("volume", "remove-brick", "vol", *leaving, "commit")
    del volume.bricks[2:5]
    assert set(classes_on_bricks(volume).values()) == {"safe"}

    volume.kill_brick(index=4)
    top = mount(volume)
    (top / "file0").write_text("changed")
    wait_for("the pending heal", lambda: volume.entries_to_heal()[::2] == [1, None], poll_s=0.3)
    snapshots.take(volume, "degraded", activate=True)
    expected = {f"file{number}": str(number or "changed") for number in range(20)}
    for tree in (snapshots.mount_snapshot(volume, "degraded"), top):
        assert {path.name: path.read_text() for path in tree.path.iterdir()} == expected
    volume.start("force")
    volume.wait_until_healed()
    assert (volume.bricks[4] / "file0").read_text() == "changed"


def append_until(stop, path):
    """Returns what was appended."""
    records = []
    with open(path, "ab", buffering=0) as file:
        while not stop.wait(0.01):
            records.append(f"{len(records):>999}\n".encode())
            file.write(records[-1])
    return b"".join(records)


@timeout(300)
def test_files_move_between_geometries_while_a_client_appends(box):
    volume = DiskVolume.create(box.node(), form=REPLICA3, bricks=3)
    cold = add_class(volume, "cold", 6, DISPERSE6)
    top = mount(volume, "acl")
    (top / "tree").mkdir()
    for name, size in (("empty", 0), ("small", 5000), ("large", 9 * MIB + 17)):
        path = top / "tree" / name
        path.write_bytes(os.urandom(size))
        os.chown(path, 1001, 1002)
        os.setxattr(path, "user.note", name.encode())
        os.setxattr(path, users.ACL_ACCESS, users.acl(6, 4, 0, 4, users={1003: 4}))
    with open(top / "tree/sparse", "wb") as file:
        file.seek(64 * MIB)
        file.write(b"end")
    logs = {top / "short log": b"", top / "long log": os.urandom(12 * MIB)}
    for path, data in logs.items():
        path.write_bytes(data)

    def facts(root):
        return trees.manifest(root / "tree"), {path.name: path.stat().st_ino for path in (root / "tree").iterdir()}

    before = facts(top)
    for name, words in (("cold", ("add", "all", "cold", "name", "*")), ("default", ("remove", "all"))):
        command(volume, "rule", *words)
        stop = threading.Event()
        with ThreadPoolExecutor(2) as threads:
            appended = {path: threads.submit(append_until, stop, path) for path in logs}
            try:
                # A run skips a file that a client changes during each of its attempts.
                wait_for("all files to move", lambda: classes.run(volume)["skipped"] == 0, timeout_s=100)
            finally:
                stop.set()
        for path in logs:
            logs[path] += appended[path].result()
        assert set(classes_on_bricks(volume).values()) == {name}
        if name == "cold":
            volume.wait_until_healed()
            for index in cold[:2]:
                volume.kill_brick(index=index)
        fresh = mount(volume, "acl")
        assert facts(fresh) == before
        assert (fresh / "tree/sparse").stat().st_blocks * 512 < 8 * MIB
        assert all((fresh / path.name).read_bytes() == data for path, data in logs.items())
        volume.start("force")
        volume.wait_for_bricks(top, 9)


@timeout(400)
def test_a_volume_with_two_geometries_is_managed_like_any_other(box):
    nodes = make_pool(box, 3)
    node, other = nodes[:2]
    volume = DiskVolume.create(node, form=REPLICA3, bricks=3)
    cold = add_class(volume, "cold", 6, DISPERSE6)
    info = volume.info()
    assert (info["Type"], info["Number of Bricks"]) == ("Distributed-Mixed", "1 x 3 + 1 x (4 + 2) = 9")
    assert info["Brick9"] == f"{volume.brick_name(8)} (class cold)"
    volume.set("disperse.eager-lock", "on")
    volume.set("cluster.quorum-type", "auto")
    quota.quota(volume, "enable")
    bitrot.enable(volume)
    node.run(["glusterfind", "create", "nightly", "vol"])
    top = mount(volume)
    for name in ("hot", "cold"):
        (top / name).mkdir()
        quota.quota(volume, "limit-usage", f"/{name}", "1GB")
    other.gluster("volume", "class", "vol", "set", "/cold", "cold")
    data = os.urandom(MIB)

    for index in (1, cold[4]):
        volume.kill_brick(index=index)
    for name in ("hot/file", "cold/file"):
        (top / name).write_bytes(data)
    (report,) = health(other)["volumes"]
    assert [one["redundancy_left"] for one in report["sets"]] == [0, 1]
    assert [index for index, count in enumerate(volume.entries_to_heal()) if count is None] == [1, cold[4]]
    volume.start("force")
    old = volume.brick_name(cold[5])
    volume.bricks[cold[5]] = volume.brick.parent / "cold99"
    node.gluster("volume", "replace-brick", "vol", old, volume.brick_name(cold[5]), "commit", "force")

    def heal(*indexes):
        def is_whole(index):
            path, size = ("cold/file", MIB // 4) if index in cold else ("hot/file", MIB)
            return (volume.bricks[index] / path).exists() and (volume.bricks[index] / path).stat().st_size == size

        node.gluster("volume", "heal", "vol", check=False)  # it fails until the daemon has all bricks
        wait_for("the heal", lambda: all(map(is_whole, indexes)), timeout_s=90, poll_s=0.3)
        volume.wait_until_healed()

    heal(1, cold[4], cold[5])
    spare = volume.brick.parent / "cold100"
    node.gluster("volume", "spare", "vol", "add", f"{node.address}:{spare}", "force")
    volume.set("cluster.spare-after", "10")
    volume.kill_brick(index=cold[1])
    wait_for("the spare", lambda: volume.info()["Brick5"].endswith("cold100 (class cold)"), timeout_s=90, poll_s=1)
    volume.bricks[cold[1]] = spare
    volume.set("cluster.spare-after", "0")
    heal(cold[1])

    command(volume, "rule", "add", "all", "cold", "name", "moved")
    (top / "hot/moved").write_bytes(data)
    assert {f"NEW {name}" for name in ("cold/file", "hot/file", "hot/moved")} <= set(changes(node))
    assert classes.run(volume)["files"] == 1
    (top / "cold/later").touch()
    assert "NEW cold/later" in (lines := changes(node)) and not any("hot" in line for line in lines), lines
    wait_for("the usage", lambda: [quota.used(volume, name) // MIB for name in ("/hot", "/cold")] == [2, 1], poll_s=1)

    bitrot.scrub(volume)
    copies = {path: path.read_bytes() for path in (volume.brick / "hot/file", volume.bricks[cold[0]] / "hot/moved")}
    for path in copies:
        bitrot.flip(path, 5000)
    bitrot.scrub(volume)
    wait_for("the repair", lambda: all(path.read_bytes() == good for path, good in copies.items()), poll_s=0.5)

    snapshots.take(volume, "before")
    for name in ("hot/moved", "cold/file"):
        (top / name).unlink()
    top.unmount()
    volume.stop()
    snapshots.snapshot(node, "restore", "before")
    policy = classes.listed(volume)["rule"]
    for one in nodes:
        one.kill_glusterd()
    for one in nodes:
        one.start_glusterd()
    wait_for("a leader", lambda: node.gluster("volume", "start", "vol", "force", check=False).returncode == 0, poll_s=1)
    assert volume.info()["Number of Bricks"] == info["Number of Bricks"]
    assert classes.listed(volume)["rule"] == policy and classes.status(volume)["files"] == 1
    top = mount(volume)
    assert all((top / name).read_bytes() == data for name in ("hot/file", "hot/moved", "cold/file"))
    assert classes.run(volume)["files"] == 0


@timeout(300)
def test_a_run_gives_way_to_other_work(box):
    volume = DiskVolume.create(box.node())
    add_class(volume, "cold", 1)
    node, top = volume.node, mount(volume)
    for number in range(30):
        (top / f"file{number}").write_text(str(number))
    command(volume, "rule", "add", "all", "cold", "name", "*")
    # The bricks delay each sync, so the run lasts.
    for key, value in (("cluster.rebal-throttle", "lazy"), ("debug.delay-gen", "posix"), ("delay-gen.enable", "fsync"),
                       ("delay-gen.delay-percentage", "100"), ("delay-gen.delay-duration", "300000")):
        volume.set(key, value)
    top.unmount()
    volume.stop()
    volume.start()

    command(volume, "start")
    assert "in progress" in refusal(volume, "volume", "class", "vol", "start")
    assert "no active volume tasks" in node.gluster("volume", "status", "vol", "tasks").stdout
    add_class(volume, "cold", 1)
    assert classes.status(volume)["statusStr"] == "stopped"

    command(volume, "start")
    node.kill_glusterd()
    node.start_glusterd()
    snapshots.snapshot(node, "schedule", "vol", "every", "3s", "keep", "last", "20")
    name = wait_for("a snapshot", lambda: snapshots.names(node), poll_s=0.3)[0]
    assert classes.status(volume)["statusStr"] == "in progress"
    classes.wait_for_run(volume)
    assert set(classes_on_bricks(volume).values()) == {"cold"}
    snapshots.snapshot(node, "activate", name)
    for tree in (snapshots.mount_snapshot(volume, name), mount(volume)):
        assert {path.name: path.read_text() for path in tree.path.iterdir()} == {f"file{n}": str(n) for n in range(30)}


def test_a_run_waits_for_a_brick_that_is_not_connected_yet(box):
    volume = DiskVolume.create(box.node())
    add_class(volume, "cold", 1)
    (mount(volume) / "file").write_text("data")
    command(volume, "rule", "add", "all", "cold", "name", "*")
    volume.kill_brick(index=1)
    volume.set("cluster.class-interval", "1s")
    log = volume.node.logs / "vol-classes.log"
    wait_for("a run", lambda: log.exists() and "rebalance begins" in log.read_text())
    volume.start("force")
    wait_for("the file to move", lambda: "ends: 1 files" in log.read_text())
    assert classes_on_bricks(volume) == {"file": "cold"}
    assert "rebalance failed" not in log.read_text()


def test_a_full_class_overflows_and_health_warns(box):
    volume = DiskVolume.create(box.node())
    store = box.new_store(size_mib=400, kind="xfs")
    add_class(volume, "ssd", 1, store=store)
    top = mount(volume)
    (top / "db").mkdir()
    command(volume, "set", "/db", "ssd")
    assert problems(volume.node) == []
    space = os.statvfs(store)
    run(["fallocate", "-l", str(space.f_bavail * space.f_frsize - 20 * MIB), store / "filler"])
    top = mount(volume)
    (top / "db/table").write_text("data")
    assert class_of(top / "db/table") == "default"
    assert problems(volume.node) == ["class ssd of volume vol is full, so its new files go to other classes"]
    assert classes.run(volume)["skipped"] == 1
    (store / "filler").unlink()
    wait_for("a run that finds room", lambda: classes.run(volume)["files"] == 1, poll_s=0.5)
    assert (top / "db/table").read_text() == "data" and class_of(top / "db/table") == "ssd"

    volume.kill_brick(index=1)
    volume.set("cluster.class-interval", "1s")
    wait_for("the warning", lambda: "have failed" in "".join(problems(volume.node)), timeout_s=60, poll_s=2)
    volume.start("force")
    wait_for("a run that succeeds", lambda: problems(volume.node) == [], poll_s=2)


@timeout(300)
def test_a_replicated_volume_becomes_dispersed_under_fio(box):
    volume = DiskVolume.create(box.node(), form=REPLICA3, bricks=3)
    node, top = volume.node, mount(volume)
    (top / "tree").mkdir()
    trees.make_tree(top / "tree", 20)
    before = trees.manifest(top / "tree")
    old = [volume.brick_name(index) for index in range(3)]
    fio = ["fio", "--name=verify", f"--filename={top / 'image'}", "--rw=randwrite", "--bs=16k", "--size=8m",
           "--direct=1", "--verify=crc32c", "--verify_fatal=1", "--verify_backlog=16", "--rate_iops=100",
           f"--aux-path={box.local('fio')}"]
    stop = threading.Event()

    def write_and_verify():
        while not stop.is_set():
            subprocess.run(fio, check=True, stdout=subprocess.DEVNULL)

    with ThreadPoolExecutor(1) as threads:
        verified = threads.submit(write_and_verify)
        try:
            wait_for("fio's file", (top / "image").exists)
            add_class(volume, "ec", 6, DISPERSE6)
            command(volume, "set", "/", "ec")
            run_rebalance(volume)
            node.gluster("volume", "remove-brick", "vol", *old, "start")
            rebalance.wait_until_done(volume, "remove-brick", "vol", *old)
            node.gluster("volume", "remove-brick", "vol", *old, "commit")
        finally:
            stop.set()
    verified.result()
    run([*fio, "--verify_only"])
    trees.assert_same(before, trees.manifest(mount(volume) / "tree"))
    assert (volume.info()["Type"], volume.info()["Number of Bricks"]) == ("Disperse", "1 x (4 + 2) = 6")
    node.gluster("system::", "export-classic", "/run/export")
    exported = node.file("/run/export/vols/vol/info").read_text()
    assert exported.startswith("type=4\n") and "class" not in exported
