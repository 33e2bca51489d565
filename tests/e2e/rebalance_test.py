"""Volumes that grow and shrink while clients work on them: volume rebalance, remove-brick.

ASHLAR_MOVED_FILES says how many files they have, ASHLAR_KILLED_MOVERS how often the process that moves them
is killed in the long test.
"""

import os
import random
import signal
import time

from lib.case import only_ashlar, timeout
from lib.clients import Reader, Worker
from lib.pool import PoolVolume, connected, make_pool
from lib.rebalance import add_brick, check_bricks, data_files, report, wait_until_done
from lib.shell import is_alive, wait_for
from lib.sizes import size
from lib.trees import assert_same, make_mixed_tree, make_rich_tree, make_tree, manifest
from lib.volume import Volume

FILES = int(os.environ.get("ASHLAR_MOVED_FILES", "1500"))
LIMIT = timeout(400 + FILES // 25)
MANY_FILES = int(os.environ.get("ASHLAR_MOVED_FILES", size(50000, release=5000)))
KILLS = int(os.environ.get("ASHLAR_KILLED_MOVERS", size(50, release=12)))


def rebalance_pid(volume):
    folder = volume.node.state / "vols" / volume.name / "rebalance"
    files = list(folder.glob("*.pid")) if folder.is_dir() else []
    return int(files[0].read_text()) if files else None


def fill(mount):
    for name in ("many", "rich"):
        (mount / name).mkdir()
    make_tree(mount / "many", FILES)
    make_rich_tree(mount / "rich", files=FILES // 15)
    return manifest(mount.path)


def static_manifest(mount):
    return {k: v for k, v in manifest(mount.path).items() if not k.startswith("work")}


def make_busy(box, bricks):
    """A volume with files, two mounts, and a client that works on each: (volume, mounts, manifest, workers)."""
    volume = Volume.create(box.node(), bricks=bricks)
    only_ashlar(volume, "loses track of files that move while they are used")
    mounts = [volume.node.mount(volume.node, volume.name, "acl") for _ in range(2)]
    expected = fill(mounts[0])
    return volume, mounts, expected, [Worker(mount / f"work{index}", index) for index, mount in enumerate(mounts)]


def test_bricks_that_leave_are_emptied_although_a_copy_is_new(box):
    """Where heal is not done, replicate lists names without attributes: they must move all the same."""
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=6)
    node, mount = volume.node, volume.node.mount(volume.node, volume.name)
    names = {f"f{number}" for number in range(60)}
    for name in names:
        (mount / name).write_text(name)
    new = f"{node.address}:{volume.brick.parent / 'new'}"
    node.gluster("volume", "replace-brick", volume.name, volume.brick_name(4), new, "commit", "force")
    leaving = [volume.brick_name(3), new, volume.brick_name(5)]
    node.gluster("volume", "remove-brick", volume.name, *leaving, "start")
    done = wait_until_done(volume, "remove-brick", volume.name, *leaving)
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    node.gluster("volume", "remove-brick", volume.name, *leaving, "commit")
    wait_for("all files", lambda: set(os.listdir(mount.path)) == names)
    assert all((mount / name).read_text() == name for name in names)


def start_removal(volume, *indexes):
    """Returns the words of the command when its migration has ended."""
    words = ["remove-brick", volume.name, *map(volume.brick_name, indexes)]
    volume.node.gluster("volume", *words, "start")
    assert wait_until_done(volume, *words)["statusStr"] == "completed"
    return ["volume", *words]


def test_a_file_whose_recorded_names_are_outdated_blocks_the_commit(box):
    volume = Volume.create(box.node(), bricks=2)
    mount = volume.node.mount(volume.node, volume.name)
    for number in range(20):
        (mount / f"old{number}").write_text("text")
    volume.set("storage.gfid2path", "off")
    volume.stop()
    volume.start()
    volume.wait_for_bricks(mount, 2)
    for number in range(20):
        os.rename(mount / f"old{number}", mount / f"new{number}")
        os.link(mount / f"new{number}", mount / f"link{number}")
    removal = start_removal(volume, 1)
    assert "the migration is incomplete" in volume.node.gluster(*removal, "commit", check=False).stderr


def test_half_of_a_set_cannot_confirm_that_the_set_is_empty(box):
    volume = Volume.create(box.node(), form=("replica", "2"), bricks=4)
    removal = start_removal(volume, 2, 3)
    volume.kill_brick(signal.SIGTERM, index=3)
    assert "Bring them online" in volume.node.gluster(*removal, "commit", check=False).stderr
    volume.start("force")
    volume.node.gluster(*removal, "commit")


def test_a_brick_that_is_being_removed_cannot_be_replaced(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=6)
    node, old = volume.node, volume.brick_name(4)
    removal = start_removal(volume, 3, 4, 5)
    replace = ("volume", "replace-brick", volume.name, old, f"{old}-new", "commit", "force")
    for command in (replace, ("volume", "reset-brick", volume.name, old, "start")):
        assert "is being removed" in node.gluster(*command, check=False).stderr
    node.gluster(*removal, "stop")
    node.gluster(*replace)


@LIMIT
def test_a_volume_grows_while_clients_work(box):
    volume, mounts, expected, workers = make_busy(box, bricks=2)
    add_brick(volume)
    started = volume.node.gluster("volume", "rebalance", volume.name, "start", "force").stdout
    assert "success: Rebalance on vol has been started successfully" in started
    refused = volume.node.gluster("volume", "rebalance", volume.name, "start", check=False)
    assert "already started" in refused.stderr or report(volume, "rebalance", volume.name)["statusStr"] == "completed"
    done = wait_until_done(volume, "rebalance", volume.name)
    for worker in workers:
        worker.finish()
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    assert int(done["files"]) > FILES / 10, done
    for mount in (*mounts, volume.node.mount(volume.node, volume.name, "acl")):
        assert_same(expected, static_manifest(mount))
    seen = check_bricks(volume)
    assert sum(brick == volume.bricks[2] for brick in seen.values()) > FILES / 10
    tasks = volume.node.gluster("volume", "status", volume.name, "tasks").stdout
    assert "Rebalance" in tasks and "completed" in tasks


@LIMIT
def test_files_move_to_a_new_host(box):
    """Any node starts the task and tells of it; the one that moves the files loses its glusterd meanwhile."""
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes[:2])
    mounts = [node.mount(nodes[1], volume.name, "acl") for node in (nodes[2], box.node(glusterd=False))]
    expected = fill(mounts[0])
    workers = [Worker(mount / f"work{index}", index) for index, mount in enumerate(mounts)]
    volume.set("cluster.rebal-throttle", "lazy")
    volume.bricks.append(box.new_store(kind="dir") / "brick")
    nodes[1].gluster("volume", "add-brick", volume.name, f"{nodes[2].address}:{volume.bricks[2]}", "force")
    nodes[2].gluster("volume", "rebalance", volume.name, "start", "force")
    wait_for("the first files", lambda: int(report(volume, "rebalance", volume.name)["files"]) > 10)
    nodes[0].kill_glusterd()
    nodes[0].start_glusterd()
    wait_for("the pool", lambda: all(connected(node) == 2 for node in nodes))
    done = wait_until_done(volume, "rebalance", volume.name)
    for worker in workers:
        worker.finish()
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    for volume.node in nodes:
        assert report(volume, "rebalance", volume.name) == done, volume.node.name
    for mount in mounts:
        assert_same(expected, static_manifest(mount))
    seen = check_bricks(volume)
    assert sum(brick == volume.bricks[2] for brick in seen.values()) > FILES / 10


@LIMIT
def test_a_brick_is_drained_and_taken_out(box):
    volume, mounts, expected, workers = make_busy(box, bricks=3)
    words = ("remove-brick", volume.name, volume.brick_name(1))
    gone = volume.bricks[1]
    started = volume.node.gluster("volume", *words, "start").stdout
    assert "volume remove-brick start: success" in started
    done = wait_until_done(volume, *words)
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    left = data_files(gone)
    assert not left, f"{len(left)} files are left on the brick, as {list(left)[:5]}"
    volume.node.gluster("volume", *words, "commit")
    for worker in workers:
        worker.finish()
    volume.bricks.pop(1)
    for mount in (*mounts, volume.node.mount(volume.node, volume.name, "acl")):
        assert_same(expected, static_manifest(mount))
    check_bricks(volume)
    assert volume.info()["Number of Bricks"] == "2"


@LIMIT
def test_a_killed_rebalance_is_taken_up(box):
    volume = Volume.create(box.node(), bricks=2)
    only_ashlar(volume, "starts a rebalance that died with glusterd only")
    mount = volume.node.mount(volume.node, volume.name, "acl")
    expected = fill(mount)
    volume.set("cluster.rebal-throttle", "lazy")
    add_brick(volume)
    worker = Worker(mount / "work0", 7)
    volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
    killed = set()
    for _ in range(4):
        pid = wait_for("the process", lambda: next(iter({rebalance_pid(volume)} - killed - {None}), None), timeout_s=60)
        time.sleep(0.7)
        if report(volume, "rebalance", volume.name)["statusStr"] != "in progress":
            break
        os.kill(pid, signal.SIGKILL)
        killed.add(pid)
        wait_for("its end", lambda pid=pid: not is_alive(pid))
    assert killed, "it was done before it could be killed"
    done = wait_until_done(volume, "rebalance", volume.name)
    worker.finish()
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    assert_same(expected, static_manifest(mount))
    check_bricks(volume)


class Killer:
    """Kills the processes that move files, each at some moment of its first seconds, `left` times in all."""

    def __init__(self, volume, clients):
        self.volume, self.clients = volume, clients
        self.rng, self.left, self.killed = random.Random(3), KILLS, set()

    def next_pid(self):
        """The process that runs; None when the task is done."""
        pid = rebalance_pid(self.volume)
        return pid if pid and pid not in self.killed and is_alive(pid) else None

    def attend(self, *words):
        """Until the task `words` is done, however often its process dies."""
        self.volume.node.gluster("volume", *words, "start", *(["force"] if words[0] == "rebalance" else []))
        while (status := report(self.volume, *words)["statusStr"]) == "in progress":
            for client in self.clients:
                assert not client.has_failed(), client.finish()
            if self.left and (pid := self.next_pid()):
                time.sleep(self.rng.uniform(0, 2.5))
                if is_alive(pid):
                    os.kill(pid, signal.SIGKILL)
                    self.killed.add(pid)
                    self.left -= 1
            time.sleep(0.1)
        done = report(self.volume, *words)
        assert status == "completed" and done["failures"] == "0", done
        print(f"{words[0]}: {done}, {len(self.killed)} processes killed so far", flush=True)


@timeout(900 + 20 * KILLS + MANY_FILES // 20)
def test_clients_notice_nothing_of_movers_that_die(box):
    """The volume grows by a brick and gives up its oldest one, until the process was killed often enough."""
    volume = Volume.create(box.node(), bricks=2)
    only_ashlar(volume, "loses track of files that move while they are used")
    volume.set("qos.background-share", "100")  # yielding to the clients would take four times as long
    mounts = [volume.node.mount(volume.node, volume.name, "acl") for _ in range(2)]
    tree = mounts[0] / "tree"
    tree.mkdir()
    make_mixed_tree(tree, MANY_FILES)
    expected = manifest(tree)
    clients = [Worker(mount / f"work{number}", number) for number, mount in enumerate(mounts)]
    clients += [Reader(mount / "tree", expected, number) for number, mount in enumerate(mounts)]
    killer = Killer(volume, clients)
    while killer.left:
        add_brick(volume)
        killer.attend("rebalance", volume.name)
        leaves = ("remove-brick", volume.name, volume.brick_name(0))
        killer.attend(*leaves)
        left = data_files(volume.bricks[0])
        assert not left, f"{len(left)} files are left on the brick, as {list(left)[:5]}"
        volume.node.gluster("volume", *leaves, "commit")
        volume.bricks.pop(0)
    for client in clients:
        client.finish()
    assert_same(expected, manifest(mounts[1] / "tree"))
    assert_same(expected, manifest(volume.node.mount(volume.node, volume.name, "acl") / "tree"))
    check_bricks(volume)


@timeout(200)
def test_a_rebalance_outlives_glusterd(box):
    volume = Volume.create(box.node(), bricks=2)
    only_ashlar(volume, "has its own ways with node_state.info")
    mount = volume.node.mount(volume.node, volume.name)
    make_tree(mount.path, FILES)
    expected = manifest(mount.path)
    volume.set("cluster.rebal-throttle", "lazy")
    add_brick(volume)
    volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
    # One that cannot reach the bricks at its start fails, since no port is known without glusterd.
    wait_for("files that move", lambda: int(report(volume, "rebalance", volume.name)["files"]) > 0)
    pid = rebalance_pid(volume)
    volume.node.kill_glusterd()
    assert is_alive(pid), "it was done before glusterd could be killed"
    volume.node.start_glusterd()
    done = wait_until_done(volume, "rebalance", volume.name)
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    assert_same(expected, manifest(mount.path))
    check_bricks(volume)
    volume.stop()
    assert not volume.node.pids("glusterfs") or rebalance_pid(volume) is None


def test_a_rebalance_without_bricks_fails(box):
    volume = Volume.create(box.node(), bricks=2)
    for index in range(2):
        volume.kill_brick(index=index)
    volume.node.gluster("volume", "rebalance", volume.name, "start")
    wait_for("its failure", lambda: report(volume, "rebalance", volume.name)["statusStr"] == "failed")


def test_tasks_exclude_each_other_and_end(box):
    volume = Volume.create(box.node(), bricks=3)
    node, name = volume.node, volume.name
    none = node.gluster("volume", "rebalance", name, "status", check=False)
    assert none.returncode == 1 and f"Rebalance not started for volume {name}." in none.stderr
    brick = volume.brick_name(2)
    uncommitted = node.gluster("volume", "remove-brick", name, brick, "commit", check=False)
    assert f"Brick {brick} is not decommissioned. Use start" in uncommitted.stderr
    node.gluster("volume", "remove-brick", name, brick, "start")
    conflict = node.gluster("volume", "rebalance", name, "start", check=False)
    assert f"A remove-brick task on volume {name} is not yet committed." in conflict.stderr
    again = node.gluster("volume", "remove-brick", name, brick, "start", check=False)
    assert f"An earlier remove-brick task exists for volume {name}." in again.stderr
    stopped = node.gluster("volume", "remove-brick", name, brick, "stop").stdout
    assert "'remove-brick' process may be in the middle of a file migration." in stopped
    after = node.gluster("volume", "remove-brick", name, brick, "status", check=False)
    assert f"remove-brick not started for volume {name}." in after.stderr
    node.gluster("volume", "rebalance", name, "fix-layout", "start")
    wait_for(
        "fix-layout",
        lambda: "fix-layout completed" in node.gluster("volume", "rebalance", name, "status").stdout,
    )
    node.gluster("volume", "rebalance", name, "stop")
    single = Volume.create(node, "single", store=box.new_store())
    refused = node.gluster("volume", "rebalance", single.name, "start", check=False)
    assert "is not a distribute volume or contains only 1 brick" in refused.stderr
