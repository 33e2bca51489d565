"""A node of GlusterFS with one feature switched on in each volume is checked and taken over."""

import json
import os
import re
import shlex
import shutil
from xml.etree import ElementTree

from lib.case import timeout
from lib.manual import ROOT
from lib.rolling import power_off
from lib.shell import run, wait_for
from lib.thin_arbiter import THEIR_VOLFILE, ThinArbiter, create_volume, kill_brick
from lib.volume import Volume

REPLICA_2 = {"form": ("replica", "2"), "bricks": 2}
# The volume's name, its shape, and the commands that switch the feature on.
FEATURES = {
    "plain": ({}, []),
    "quota": ({}, ["quota {} enable", "quota {} limit-usage / 1GB"]),
    "sparse": ({}, ["quota {} enable", "quota {} limit-usage / 1MB"]),
    "over": ({}, ["quota {} enable", "quota {} limit-usage / 1KB"]),
    "bitrot": ({}, ["bitrot {} enable"]),
    "changelog": ({}, ["set {} changelog.changelog on", "set {} geo-replication.indexing on"]),
    "worm": ({}, ["set {} features.worm-file-level on"]),
    "halo": (REPLICA_2, ["set {} cluster.halo-enabled yes"]),
    "uss": ({}, ["set {} features.uss on"]),
    "nufa": ({"bricks": 2}, ["set {} cluster.nufa on"]),
    "compression": ({}, ["set {} network.compression on"]),
    "sdfs": ({}, ["set {} features.sdfs on"]),
    "snapv": ({}, []),
}


def switch_to_ours(box, node):
    power_off([node])
    node.become(box.ours)
    node.start_glusterd()


def fill(node, name):
    mount = node.mount(node, name)
    (mount / "file").write_text(name * 1000)
    with open(mount / "holes", "wb") as sparse:
        sparse.truncate(10 << 20)
    mount.unmount()


def check_classic(box, node, *arguments):
    """Runs the check on a host without a daemon. Returns its status and {topic: [(state, text)]}."""
    checker = box.node(glusterd=False)
    ran = checker.gluster("system", "check-classic", *(arguments or [node.state]), "--json", check=False)
    found = {}
    for one in json.loads(ran.stdout)["doctor"]["checks"]["check"]:
        found.setdefault(one["topic"], []).append((one["state"], f"{one['text']} {one['remedy']}"))
    return ran.returncode, found


def advised(text):
    """The first command that a message quotes."""
    return shlex.split(re.search(r"'gluster (volume [^']*)'", text)[1])


def start_by_advice(node, name):
    for _ in range(3):
        started = node.gluster("volume", "start", name, "force", check=False)
        if started.returncode == 0:
            return
        node.gluster(*advised(started.stderr))
    raise AssertionError(f"{name}: {started.stderr}")


def check_file(node, name):
    mount = node.mount(node, name)
    assert (mount / "file").read_text() == name * 1000, name
    mount.unmount()


def test_the_check_warns_of_simple_quota_and_on_arm_of_the_old_hash(box):
    node = box.node(box.theirs)
    Volume.create(node, "plain", bricks=2)
    power_off([node])

    def warns_of(words):
        return any(state == "warning" and words in text for state, text in check_classic(box, node)[1]["plain"])

    assert warns_of("cluster.lookup-optimize off") == (os.uname().machine == "aarch64")
    assert not warns_of("simple quota")
    # GlusterFS 10 cannot set this option of GlusterFS 11.
    with open(node.state / "vols/plain/info", "a") as info:
        info.write("features.simple-quota-pass-through=false\n")
    assert warns_of("simple quota")


@timeout(500)
def test_every_volume_serves_its_files_at_once_or_after_the_advice(box):
    node = box.node(box.theirs)
    volumes = {}
    store = box.new_store(kind="xfs")  # The check can warn of the file system of the scratch directory.
    for name, (shape, commands) in FEATURES.items():
        (store / name).mkdir()
        volumes[name] = Volume.create(node, name, store=store / name, **shape)
        fill(node, name)
        for command in commands:
            node.gluster("volume", *command.format(name).split())
    node.gluster("volume", "set", "all", "cluster.brick-multiplex", "on")
    # Taking a snapshot needs LVM, so this one was recorded.
    shutil.copytree(ROOT / "tests/data/glusterfs-10.3/glusterd/snaps", node.state / "snaps", dirs_exist_ok=True)

    def listing():
        return run(["find", node.state, "-printf", "%p %s %C@\n"]).stdout

    before = listing()
    status, found = check_classic(box, node)
    assert listing() == before, "the check wrote to the directory"
    blocked = {topic for topic, findings in found.items() if any(state == "problem" for state, _ in findings)}
    assert status == 1 and blocked == {"compression"}, found
    for topic, word in (("halo", "halo"), ("snapv", "snapshots"), ("changelog", "libgfchangelog"),
                        ("over", "volume quota over limit-usage /")):
        assert any(state == "warning" and word in text for state, text in found[topic]), found[topic]
    assert "carries over" in found["plain"][0][1], found["plain"]
    assert all(state != "warning" for name in ("quota", "sparse", "bitrot") for state, _ in found[name]), found
    assert check_classic(box, node, box.local("empty"))[0] == 1

    switch_to_ours(box, node)
    for name, volume in volumes.items():
        if name in blocked:
            start_by_advice(node, name)
        wait_for(f"the brick of {name}", volume.is_brick_up)
        check_file(node, name)

    assert node.gluster("snapshot", "list").stdout == "snap1\n"
    info = ElementTree.fromstring(node.gluster("snapshot", "info", "--xml").stdout)
    assert info.findtext(".//createTime") == "2026-11-22 06:44:52 +0000"
    assert "Origin Volume name        : snapv" in node.gluster("snapshot", "info", "snap1").stdout
    report = node.gluster("doctor", check=False).stdout
    for command in re.findall(r"'gluster ((?:volume reset|snapshot delete) [^']*)'", report):
        node.gluster(*command.split())
    report = node.gluster("doctor", check=False).stdout
    assert " features: " not in report and " options: " not in report, report
    for verb in ("list", "info"):
        empty = ElementTree.fromstring(node.gluster("snapshot", verb, "--xml").stdout)
        assert (empty.findtext("opRet"), empty.findtext(".//count")) == ("0", "0")
    node.gluster("volume", "stop", "snapv")
    node.gluster("volume", "delete", "snapv")


@timeout(400)
def test_a_volume_with_a_thin_arbiter_and_a_pending_heal_is_taken_over(box):
    node, third = box.node(box.theirs), box.node(box.theirs, glusterd=False)
    arbiter = ThinArbiter(third, THEIR_VOLFILE)
    arbiter.start()
    volume = create_volume([node, node], arbiter, name="ta")
    node.gluster("volume", "heal", "ta", "disable")
    mount = node.mount(node, "ta")
    volume.wait_for_bricks(mount, 2)
    kill_brick(volume, 1)
    (mount / "file").write_text("ta" * 1000)
    mount.unmount()
    assert arbiter.stale() == {"ta-client-1"}
    assert "thin arbiter" not in str(check_classic(box, node))

    switch_to_ours(box, node)
    node.gluster("volume", "heal", "ta", "enable")
    # The first round has GlusterFS's thin arbiter, and the second Ashlar's, with the same volfile.
    for lost in (0, 1):
        node.gluster("volume", "start", "ta", "force")
        wait_for("the record to be cleared", lambda: not arbiter.stale(), timeout_s=90, poll_s=0.2)
        kill_brick(volume, lost)
        check_file(node, "ta")
        fill(node, "ta")
        assert arbiter.stale() == {f"ta-client-{lost}"}
        arbiter.kill()
        third.become(box.ours)
        arbiter.start()


@timeout(300)
def test_their_client_uses_our_thin_arbiter_and_releases_it_for_our_daemon(box):
    node, arbiter = box.node(), ThinArbiter(box.node(glusterd=False))
    arbiter.start()
    volume = create_volume([node, node], arbiter)
    mount = box.node(box.theirs, glusterd=False).mount(node, "vol")
    for lost in (1, 0):
        volume.wait_for_bricks(mount, 2)
        kill_brick(volume, lost)
        (mount / "file").write_text(f"without {lost}")
        wait_for("the record", lambda: arbiter.stale() == {f"vol-client-{lost}"})
        node.gluster("volume", "start", "vol", "force")
        wait_for("the record to be cleared", lambda: not arbiter.stale(), timeout_s=90, poll_s=0.2)
        assert (volume.bricks[lost] / "file").read_text() == f"without {lost}"


@timeout(240)
def test_a_thin_arbiter_gives_way_to_an_arbiter(box):
    node = box.node(box.theirs)
    store = box.new_store(kind="dir")
    bricks = [f"{node.address}:{store}/{name}" for name in ("b1", "b2", "thin", "arbiter")]
    node.gluster("volume", "create", "ta", "replica", "2", "thin-arbiter", "1", *bricks[:3], "force")
    Volume(node, "ta", store / "b1", store / "b2").start()
    fill(node, "ta")

    switch_to_ours(box, node)
    removal = ("volume", "remove-brick", "ta", "replica", "2", bricks[2], "force")
    wait_for("both bricks", lambda: node.gluster(*removal, check=False).returncode == 0, timeout_s=60, poll_s=0.5)
    check_file(node, "ta")
    node.gluster("volume", "add-brick", "ta", "replica", "3", "arbiter", "1", bricks[3], "force")
    wait_for("the arbiter's entry", lambda: (store / "arbiter" / "file").exists(), timeout_s=60)
