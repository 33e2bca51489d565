"""The recycle bin on real mounts. Its round trips and expiry by age are in tests/unit/xlators/features/recycle."""

import errno
import os
import signal
import subprocess
import time

from e2e.doctor_test import texts
from e2e.monitoring_test import metrics
from lib import trees
from lib.case import expect_errno, timeout
from lib.disks import FORMS, SHARDS, DiskVolume
from lib.gfapi_client import GfapiClient, as_uid
from lib.quota import MIB, fill, quota, wait_until_counted
from lib.rebalance import add_brick, wait_until_done
from lib.recycle import BIN, ON, command, listed, recycle
from lib.shell import is_alive, run, wait_for
from lib.sizes import sample, size
from lib.users import ACL_ACCESS, ACL_DEFAULT, User, acl

ENTRIES = int(os.environ.get("ASHLAR_RECYCLE_ENTRIES", "2000"))
BIG_MIB = int(os.environ.get("ASHLAR_RECYCLE_BIG_MIB", "100"))
TYPES = os.environ.get("ASHLAR_RECYCLE_TYPES", ",".join(sample(list(FORMS), "recycle"))).split(",")
KILLS = int(os.environ.get("ASHLAR_RECYCLE_KILLS", size(20, release=5)))
CHURN_MIB_PER_S = int(os.environ.get("ASHLAR_RECYCLE_CHURN_MIB_PER_S", "5"))
ALICE, BOB = User(1000), User(1001)


def with_bin(box, form="single", options=()):
    words, count = FORMS[form]
    volume, mount = box.mounted_volume("acl", ON + options, form=words, bricks=count)
    (mount / "home").mkdir()
    os.chown(mount / "home", ALICE.uid, ALICE.uid)
    return volume, mount


def other_mount(volume):
    return volume.node.mount(volume.node, volume.name, "acl")


def state_of(top):
    found = trees.manifest(top)
    for name in found:
        status = (top / name).lstat()
        found[name].update(mtime_ns=status.st_mtime_ns, inode="size" in found[name] and status.st_ino)
    return found


def make_thesis(mount, big_mib=BIG_MIB):
    top = mount / "home" / "thesis"
    with ALICE.acting():
        top.mkdir()
        trees.make_tree(top, ENTRIES)
        (top / "big").write_bytes(os.urandom(big_mib * MIB))
        os.link(top / "big", top / "d0" / "hard")
        (top / "soft").symlink_to("big")
        os.mkfifo(top / "pipe")
        for number in range(4):  # some get linkto files
            (top / "new").write_text("renamed")
            (top / "new").rename(top / f"renamed-{number}")
        for name in ("empty", "y" * 255):
            (top / name).mkdir(0o710)
        (top / ("y" * 255) / ("x" * 255)).write_text("long")
        os.setxattr(top / "empty", "user.long", bytes(2500))
        for name in (ACL_ACCESS, ACL_DEFAULT):
            os.setxattr(top / "d0", name, acl(7, 5, 0, 7, users={BOB.uid: 7}))
    return state_of(top)


def remove(mount, name="home/thesis", uid=ALICE.uid):
    run([*as_uid(uid), "rm", "-rf", mount / name])


def restore_thesis(mount, expected):
    recycle(mount, "restore", mount / "home/thesis", uid=ALICE.uid)
    trees.assert_same(expected, state_of(mount / "home/thesis"))


@timeout(3600)
def test_a_user_restores_a_tree_on_every_type(box):
    for form in TYPES:
        for options in ((), SHARDS):
            print(form, options)
            volume, mount = with_bin(box, form, options)
            expected = make_thesis(mount)
            remove(mount)
            other = other_mount(volume)
            assert os.listdir(other.path) == ["home"] and os.listdir(other / "home") == []
            assert listed(other, uid=ALICE.uid) == ["/home/thesis/"]
            restore_thesis(other, expected)
            assert listed(other, uid=ALICE.uid) == []
            for one in (mount, other):
                one.unmount()
            volume.stop()


@timeout(900)
def test_the_bin_outlasts_failures_and_changes_of_bricks(box):
    volume, mount = with_bin(box, "2x3")
    node = volume.node
    expected = make_thesis(mount, 1)

    def heal():
        node.gluster("volume", "heal", volume.name)
        DiskVolume.wait_until_healed(DiskVolume(node, volume.name, *volume.bricks), timeout_s=300)

    volume.kill_brick(index=0)
    remove(mount)
    volume.restart_brick()
    heal()
    add_brick(volume, 3)
    leaving = ["remove-brick", volume.name, *map(volume.brick_name, range(3))]
    node.gluster("volume", *leaving, "start")
    wait_until_done(volume, *leaving)
    node.gluster("volume", *leaving, "commit")
    del volume.bricks[:3]
    old, volume.bricks[1] = volume.brick_name(1), volume.bricks[1].with_name("replaced")
    node.gluster("volume", "replace-brick", volume.name, old, volume.brick_name(1), "commit", "force")
    heal()
    volume.kill_brick(index=2)
    restore_thesis(other_mount(volume), expected)


@timeout(1800)
def test_nothing_is_missing_after_kills(box):
    volume, mount = with_bin(box, "distribute")
    expected = {name: found["content"] for name, found in make_thesis(mount, 1).items()}
    began = time.monotonic()
    remove(mount)
    duration = time.monotonic() - began
    again = ("restore", "--all", "--yes", "--since", "2000-01-01")
    for moment in range(KILLS):
        interrupted = mount.node.start(command(*again, mount / "home", uid=ALICE.uid), stdout=subprocess.DEVNULL)
        time.sleep(3 * duration * (moment + 0.5) / KILLS)
        interrupted.kill()
        interrupted.wait()
        recycle(mount, *again, mount / "home", uid=ALICE.uid, check=False)  # the first may have restored everything
        found = trees.manifest(mount / "home/thesis")
        assert {name: one["content"] for name, one in found.items()} == expected
        assert not [name for name, one in found.items() if int(one["mode"], 8) & 0o1000]
        client = mount.client_pid()
        with subprocess.Popen([*as_uid(ALICE.uid), "rm", "-rf", mount / "home/thesis"], stderr=subprocess.DEVNULL):
            time.sleep(duration * (moment + 0.5) / KILLS)
            os.kill(client, signal.SIGKILL)
        mount.abandon()
        mount = other_mount(volume)
    recycle(mount, *again, mount / "home", uid=ALICE.uid, check=False)  # the last rm may have removed nothing
    assert {name: one["content"] for name, one in trees.manifest(mount / "home/thesis").items()} == expected


def test_users_reach_only_their_own_deletions(box):
    _, mount = with_bin(box, options=(("storage.force-directory-mode", "0055"),))
    mount.path.chmod(0o777)
    with ALICE.acting():
        (mount / "home/secret").write_text("secret")
        (mount / "shared").mkdir()
        (mount / "shared/key").write_text("key")
        (mount / "mine").write_text("mine")
    remove(mount, "home/secret")
    remove(mount, "shared")
    hour, = (mount / BIN / "1000").iterdir()
    for verb in ("list", "restore", "purge"):
        refused = recycle(mount, verb, "--user", "1000", mount.path, uid=BOB.uid, check=False)
        assert refused.returncode == 1 and "Permission denied" in refused.stderr, refused
    assert listed(mount, uid=BOB.uid) == []
    record, = hour.glob("*.d.*")
    with ALICE.acting():  # nothing else enters the bin, and the bin stays where it is
        expect_errno(errno.EPERM, (hour / "forged").mkdir)
        expect_errno(errno.EPERM, (hour / "forged").touch)
        expect_errno(errno.EPERM, (mount / "mine").rename, hour / "forged")
        expect_errno(errno.EPERM, hour.rename, mount / "home/moved")
        expect_errno(errno.EPERM, (mount / BIN).rename, mount / "moved")
        expect_errno(errno.EACCES, os.setxattr, record, "user.ashlar.recycle", b"forged")
    os.chown(mount / "home", 0, 0)
    refused = recycle(mount, "restore", mount / "home", uid=ALICE.uid, check=False)
    assert refused.returncode == 1 and "Permission denied" in refused.stderr, refused
    # Root follows no link, and puts nothing into a directory that has changed hands.
    (mount / "shared").symlink_to("home")
    assert "taken" in recycle(mount, "restore", "--yes", "--user", "1000", mount.path, check=False).stderr
    assert os.listdir(mount / "home") == ["secret"]
    (mount / "shared").unlink()
    with BOB.acting():
        (mount / "shared").mkdir()
    assert "another user" in recycle(mount, "restore", "--user", "1000", mount / "shared", check=False).stderr
    assert os.listdir(mount / "shared") == []
    (mount / "shared").rmdir()
    recycle(mount, "restore", "--yes", "--user", "1000", mount.path)
    assert (mount / "shared").stat().st_uid == ALICE.uid and (mount / "shared/key").read_text() == "key"


def test_versions_taken_names_and_renamed_parents(box):
    volume, mount = with_bin(box)
    (mount / "old").mkdir()
    (mount / "old/file").write_text("first")
    (mount / "old/file").unlink()
    between = time.strftime("%Y-%m-%d %H:%M:%S")
    time.sleep(1)
    (mount / "old/file").write_text("second")
    (mount / "old/file").unlink()
    (mount / "old/new").write_text("third")
    run(["mv", mount / "old/new", mount / "old/file"])
    (mount / "old").rename(mount / "renamed")
    assert listed(mount) == ["/renamed/file"] * 2
    file = mount / "renamed/file"
    refused = recycle(mount, "restore", file, check=False)
    assert refused.returncode == 1 and "taken" in refused.stderr and file.read_text() == "third", refused
    recycle(mount, "restore", "--since", "2000-01-01", "--until", between, "--to", mount / "home", file)
    assert (mount / "home/file").read_text() == "first"
    assert recycle(mount, "purge", mount / "renamed").stdout == "purged 1 file and 0 directories\n"
    assert "has nothing" in recycle(mount, "restore", file, check=False).stderr
    # Another user's rmdir leaves an entry without a path.
    with ALICE.acting():
        (mount / "home/gone").mkdir()
        (mount / "home/gone/orphan").write_text("orphan")
        (mount / "home/gone/orphan").unlink()
    (mount / "home/gone").rmdir()
    orphan, = listed(mount, uid=ALICE.uid)
    assert orphan.startswith("/?")
    recycle(mount, "restore", "--to", mount / "home", mount / orphan[1:], uid=ALICE.uid)
    assert (mount / "home/orphan").read_text() == "orphan"
    for words in (["restore"], ["list", "--since", "soon"], ["empty"], ["list", "--user", "no such"]):
        assert recycle(mount, *words, check=False).returncode == 2
    assert "not on a mount" in recycle(mount, "list", "/", check=False).stderr
    with GfapiClient(volume.node, volume.node, volume.name) as client:
        assert client.ask("unlink", "/renamed/file") == "ok"
    recycle(mount, "restore", file)
    assert file.read_text() == "third"


def test_deleting_makes_room_under_a_quota(box):
    volume, mount = with_bin(box)
    quota(volume, "enable")
    quota(volume, "limit-usage", "/", "4MB")
    wait_until_counted(volume)
    fill(mount / "home/first", 8 * MIB)
    (mount / "home/first").unlink()
    (mount / "home/second").write_bytes(bytes(3 * MIB))
    quota(volume, "recount")
    wait_until_counted(volume)
    assert "quota exceeded" in recycle(mount, "restore", mount / "home/first", check=False).stderr
    (mount / "home/second").unlink()
    recycle(mount, "restore", mount / "home/first")


@timeout(600)
def test_old_entries_make_room_and_the_daemon_empties_the_bin(box):
    node = box.node()
    min_free = min(3 * CHURN_MIB_PER_S, 80)  # 15 seconds of writing
    options = (("features.recycle-days", "7"), ("features.recycle-min-free", str(min_free)), *SHARDS)
    volume = DiskVolume.on_disks(node, "single", options=options, size_mib=500)
    mount = other_mount(volume)
    count, began = 200, time.monotonic()
    for number in range(count):
        (mount / str(number)).write_bytes(bytes(5 * MIB))
        (mount / str(number)).unlink()
        time.sleep(max(0, began + 5 * (number + 1) / CHURN_MIB_PER_S - time.monotonic()))
    left = [int(name[1:]) for name in listed(mount)]
    assert 5 < len(left) < 100 and left[-5:] == list(range(count - 5, count)), left
    found = metrics(node)
    assert found["ashlar_recycle_up"] == {'volume="vol"': 1}
    assert found["ashlar_recycle_expired_total"]['volume="vol",reason="space"'] >= 100
    assert "expire early" in texts(node, "recycle", "warning")
    daemon = int(node.file("/run/gluster/recycled/vol.pid").read_text())
    volume.set("features.recycle-days", "0")
    wait_for("the daemon's end", lambda: not is_alive(daemon))
    assert not (volume.brick / BIN).exists()


def test_a_reset_of_the_option_keeps_the_bin(box):
    volume, mount = with_bin(box)
    (mount / "home/file").write_text("data")
    (mount / "home/file").unlink()
    volume.node.gluster("volume", "reset", volume.name, "features.recycle-days", "force")
    wait_for("the doctor's advice", lambda: "to 0 to empty" in texts(volume.node, "recycle"))
    volume.set("features.recycle-days", "7")
    again = other_mount(volume)
    recycle(again, "restore", again / "home/file")
    assert (again / "home/file").read_text() == "data"


def test_a_bin_without_the_option_still_makes_room(box):
    volume, mount = with_bin(box)
    (mount / "home/file").write_text("data")
    (mount / "home/file").unlink()
    volume.node.gluster("volume", "reset", volume.name, "features.recycle-days", "force")
    wait_for("the doctor's advice", lambda: "to 0 to empty" in texts(volume.node, "recycle"))

    def kept():
        return [name for _, _, names in os.walk(volume.brick / BIN) for name in names]

    assert kept()
    volume.set("features.recycle-min-free", "100")
    wait_for("the entry to expire", lambda: not kept())


def test_a_restore_leaves_no_records_behind(box):
    _, mount = with_bin(box)
    top = mount / "home" / "top"
    with ALICE.acting():
        top.mkdir()
        (top / "one").write_text("data")
        os.link(top / "one", top / "two")
    remove(mount, "home/top")
    recycle(mount, "restore", top, uid=ALICE.uid)
    (top / "one").rename(top / "three")
    assert recycle(mount, "restore", top, uid=ALICE.uid, check=False).returncode == 1
    assert sorted(os.listdir(top)) == ["three", "two"]
    assert "not a time" in recycle(mount, "list", "--since", "2030-02-30", top, check=False).stderr


@timeout(900)
def test_a_bin_that_a_crash_left_without_a_gfid_is_adopted(box):
    volume, mount = with_bin(box)
    (volume.bricks[0] / BIN).mkdir()
    time.sleep(1.1)  # the brick takes a younger object for one that is being created
    expected = make_thesis(mount, 1)
    remove(mount)
    restore_thesis(mount, expected)


def test_purge_does_not_follow_a_symbolic_link(box):
    _, mount = with_bin(box)
    (mount / "store").mkdir()
    for name in ("store/precious", "data"):
        (mount / name).write_text("text")
        (mount / name).unlink()
    (mount / "data").symlink_to("store")
    for name in ("data", "data/"):
        assert "symbolic link" in recycle(mount, "purge", "--yes", f"{mount.path}/{name}", check=False).stderr
    assert "/store/precious" in listed(mount)


@timeout(180)
def test_a_repeated_restore_reaches_a_file_from_early_in_a_long_deletion(box):
    _, mount = with_bin(box)
    (mount / "top").mkdir()
    (mount / "top/early").write_text("early")
    (mount / "top/early").unlink()
    time.sleep(61)
    (mount / "top").rmdir()
    for _ in range(2):
        recycle(mount, "restore", mount / "top")
    assert (mount / "top/early").read_text() == "early"
