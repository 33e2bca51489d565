"""A task that migrates files leaves none behind without saying so (docs/guide/growing-and-shrinking.md)."""

import fcntl
import json
import os
import uuid

from lib import classes, kinds, rebalance
from lib.classes import add_class, class_of, command
from lib.kinds import for_kinds
from lib.pool import PoolVolume, connected, kill_host, make_pool
from lib.shell import wait_for
from lib.volume import Volume
from lib.xxh64 import xxh64

NAMES = [f"file{number}" for number in range(24)]


def mount(volume):
    return volume.node.mount(volume.node, volume.name)


class Removal:
    def __init__(self, volume, indexes):
        self.volume = volume
        self.words = ("remove-brick", volume.name, *map(volume.brick_name, indexes))

    def migrate(self):
        self.volume.node.gluster("volume", *self.words, "start")
        return rebalance.wait_until_done(self.volume, *self.words)

    def commit(self):
        self.volume.node.gluster("volume", *self.words, "commit")

    def refusal(self):
        result = self.volume.node.gluster("volume", *self.words, "commit", check=False)
        assert result.returncode != 0 and "force" not in result.stderr, result.stdout + result.stderr
        return result.stderr


def remaining(volume, *words):
    """{reason: (number, paths)} from the status of a task."""
    document = json.loads(volume.node.gluster("volume", *words, "status", "--json").stdout)
    (status,) = (value for value in document.values() if isinstance(value, dict) and "aggregate" in value)
    groups = status.get("remaining", {"group": []})["group"]
    return {group["reason"]: (group["files"], sorted(group["path"])) for group in groups}


def warnings(volume):
    health = json.loads(volume.node.gluster("health", "--json", check=False).stdout)["health"]
    return "\n".join(problem["text"] for problem in health["problems"] if problem["topic"] == "tasks")


def plant(brick, path, content=None):
    """Creates a file or a directory on one brick only, as a client that knows no other brick would."""
    place, gfid = brick / path, uuid.uuid4()
    parent = str(uuid.UUID(bytes=os.getxattr(place.parent, "trusted.gfid")))
    handle = brick / ".glusterfs" / gfid.hex[:2] / gfid.hex[2:4] / str(gfid)
    handle.parent.mkdir(parents=True, exist_ok=True)
    if content is None:
        place.mkdir()
        handle.symlink_to(f"../../{parent[:2]}/{parent[2:4]}/{parent}/{place.name}")
        os.setxattr(place, "trusted.glusterfs.dht", bytes([0, 0, 0, 1]) + bytes(8) + b"\xff" * 4)
    else:
        place.write_text(content)
        os.link(place, handle)
        reference = f"{parent}/{place.name}".encode()
        os.setxattr(place, f"trusted.gfid2path.{xxh64(reference):016x}", reference)
    os.setxattr(place, "trusted.gfid", gfid.bytes)


@for_kinds("distribute", "2x3", "2xdisperse")
def the_trash_leaves_a_removed_brick(box, kind):
    options = [("features.trash", "on"), ("features.trash-internal-op", "on" if kind == "distribute" else "off")]
    volume = kinds.create(box.node(), kind, options)
    top = mount(volume)
    for directory in ("deleted/deep", "live"):
        (top / directory).mkdir(parents=True)
        for name in NAMES:
            (top / directory / name).write_text(name)
    for name in NAMES:
        (top / "deleted/deep" / name).unlink()
    assert any(path.startswith(".trashcan/") for path in rebalance.data_files(volume.bricks[-1]))

    removal = Removal(volume, range(len(volume.bricks) // 2, len(volume.bricks)))
    removal.migrate()
    removal.commit()
    top = mount(volume)
    for directory in (".trashcan/deleted/deep", "live"):
        assert sorted(path.read_text() for path in (top / directory).iterdir()) == sorted(NAMES)


def test_commit_names_the_files_that_remain_and_start_migrates_them(box):
    volume = Volume.create(box.node(), bricks=2)
    top = mount(volume)
    (top / "dir").mkdir()
    for name in NAMES:
        (top / "dir" / name).write_text(name)
    locked, odd, sticky = sorted(rebalance.data_files(volume.bricks[1]))[:3]
    (top / odd).chmod(0o3644)
    (top / sticky).chmod(0o1000)
    removal = Removal(volume, [1])

    with open(top / locked, "r+") as database:
        fcntl.lockf(database, fcntl.LOCK_EX)
        assert removal.migrate()["skipped"] == "3"
        assert remaining(volume, *removal.words) == {
            "locked": (1, [f"/{locked}"]), "mode": (2, [f"/{odd}", f"/{sticky}"])}
        status = volume.node.gluster("volume", *removal.words, "status").stdout
        assert "1 file remains because of a POSIX lock" in status
        volume.node.kill_glusterd()
        volume.node.start_glusterd()
        wait_for("the ports of the bricks", lambda: "cannot check" not in removal.refusal())
        for text in (removal.refusal(), warnings(volume)):
            assert f"program holds: /{locked}" in text and "2 files remain because the mode" in text, text
    for path in (odd, sticky):
        (top / path).chmod(0o644)

    assert removal.migrate()["skipped"] == "0"
    removal.commit()
    assert warnings(volume) == ""
    assert [(mount(volume) / "dir" / name).read_text() for name in (locked[4:], odd[4:])] == [locked[4:], odd[4:]]


@for_kinds("distribute", "2x3")
def commit_finds_files_that_arrive_after_the_migration(box, kind):
    volume = kinds.create(box.node(), kind)
    (mount(volume) / "dir").mkdir()
    leaving = range(len(volume.bricks) // 2, len(volume.bricks))
    removal = Removal(volume, leaving)
    assert removal.migrate()["skipped"] == "0"
    late = {"dir/late": "one", "only here/deep/later": "two"}
    brick = volume.bricks[leaving[0]]
    for path, content in {"only here": None, "only here/deep": None, **late}.items():
        plant(brick, path, content)

    refusal = removal.refusal()
    assert "2 files remain" in refusal and all(f"/{path}" in refusal for path in late), refusal
    assert "2 files remain" in warnings(volume)
    removal.migrate()
    removal.commit()
    top = mount(volume)
    assert {path: (top / path).read_text() for path in late} == late


@for_kinds("distribute", "2x3", "2xdisperse", "sharded-distribute")
def commit_waits_for_deleted_files_that_are_open(box, kind):
    volume = kinds.create(box.node(), kind)
    top = mount(volume)
    fds = {name: os.open(top / name, os.O_RDWR | os.O_CREAT) for name in NAMES}
    for name, fd in fds.items():
        os.write(fd, name.encode())
        os.fsync(fd)
    for name in NAMES[::2]:
        (top / name).unlink()
    removal = Removal(volume, range(len(volume.bricks) // 2, len(volume.bricks)))
    removal.migrate()
    assert "deleted while it is open" in removal.refusal()
    assert all(os.pread(fd, 100, 0) == name.encode() for name, fd in fds.items())

    # The other descriptors are no obstacle, although their files have migrated.
    for name in NAMES[::2]:
        os.close(fds.pop(name))
    removal.migrate()
    removal.commit()
    assert all(os.pread(fd, 100, 0) == name.encode() for name, fd in fds.items())


def test_commit_needs_only_the_leaving_bricks(box):
    volume = Volume.create(box.node(), bricks=3)
    removal = Removal(volume, [2])
    removal.migrate()
    volume.kill_brick(index=2)
    assert "cannot check that the bricks are empty" in removal.refusal()
    volume.start("force")
    volume.kill_brick(index=1)
    removal.commit()


def test_a_repeated_commit_says_that_the_bricks_have_left(box):
    volume = kinds.create(box.node(), "2x3")
    removal = Removal(volume, range(3, 6))
    removal.migrate()
    removal.commit()
    assert f"Incorrect brick {volume.brick_name(3)} for volume {volume.name}" in removal.refusal()


def test_start_names_the_node_that_is_down(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes)
    kill_host(nodes[2])
    wait_for("the loss of the node", lambda: connected(nodes[0]) == 1)

    def refusal():
        brick = f"{nodes[2].address}:{volume.bricks[2]}"
        return nodes[0].gluster("volume", "remove-brick", volume.name, brick, "start", check=False).stderr
    wait_for("the refusal", lambda: "Found stopped brick" in refusal())
    assert f"node {nodes[2].address} is down" in refusal() and "force" not in refusal(), refusal()


def test_a_rebalance_migrates_files_with_hard_links_once(box):
    volume = Volume.create(box.node())
    top = mount(volume)
    for directory in ("first", "second"):
        (top / directory).mkdir()
    for name in NAMES:
        (top / "first" / name).write_text(name)
        os.link(top / "first" / name, top / "second" / f"link to {name}")
        os.link(top / "first" / name, top / "first" / f"also {name}")
    rebalance.add_brick(volume, 3)

    def run():
        volume.node.gluster("volume", "rebalance", "vol", "start", "force")
        report = rebalance.wait_until_done(volume, "rebalance", "vol")
        assert (report["failures"], report["skipped"]) == ("0", "0"), report
        return int(report["files"])
    assert 0 < run() <= len(NAMES)
    assert run() == 0
    rebalance.check_bricks(volume)
    top = mount(volume)
    for name in NAMES:
        link = top / "second" / f"link to {name}"
        assert (link.read_text(), link.stat().st_nlink) == (name, 3)


def test_a_class_run_migrates_hard_links_and_reports_locked_files(box):
    volume = Volume.create(box.node())
    add_class(volume, "safe", 2, ("replica", "2"))
    top = mount(volume)
    for directory in ("important", "other"):
        (top / directory).mkdir()
    (top / "other/linked").write_text("data")
    os.link(top / "other/linked", top / "important/linked")
    os.link(top / "other/linked", top / "important/linked again")
    odd_name = os.fsdecode(b"locked\xff\n")
    with open(top / "important" / odd_name, "w") as database:
        fcntl.lockf(database, fcntl.LOCK_EX)
        command(volume, "set", "/important", "safe")
        assert classes.run(volume, "dry-run")["files"] == 2
        assert [classes.run(volume)["files"] for _ in range(2)] == [1, 0]
        assert class_of(mount(volume) / "other/linked") == "safe"
        assert remaining(volume, "class", "vol")["locked"][0] == 1
        assert "after the class run of volume vol, 1 file remains because of a POSIX lock" in warnings(volume)
    assert classes.run(volume)["files"] == 1
    assert remaining(volume, "class", "vol") == {} and warnings(volume) == ""
