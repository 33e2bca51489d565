"""glusterfind and volume audit (docs/guide/incremental-backups.md).

JOURNAL_ROUNDS and JOURNAL_STEPS set the number of backups and of the random operations before each.
"""

import json
import os
import shutil
import stat
import time

from e2e.monitoring_test import metrics, of_brick
from e2e.snapshot_redundancy_test import lose_brick
from lib import rebalance
from lib.case import as_user, only_ashlar, timeout
from lib.disks import FORMS, SHARDS
from lib.manual import Site
from lib.random_ops import Comparison, Draw, Side
from lib.shell import run

ROUNDS = int(os.environ.get("JOURNAL_ROUNDS", "4"))
STEPS = int(os.environ.get("JOURNAL_STEPS", "150"))


def start(box, form, options=()):
    words, bricks = FORMS[form]
    volume, mount = box.mounted_volume(form=words, bricks=bricks, volume_options=options)
    only_ashlar(volume, "needs ssh for glusterfind, and has no audit")
    assert find(volume, "create", "nightly", "vol").stdout == "Session nightly created with volume vol\n"
    return volume, mount


def find(volume, *words, check=True):
    return volume.node.run(["glusterfind", *words], check=check)


def changes(volume, *options):
    """The lines of one backup."""
    find(volume, "pre", "nightly", "vol", "/run/changes", *options)
    find(volume, "post", "nightly", "vol")
    return volume.node.file("/run/changes").read_text().splitlines()


def content(path):
    status = os.lstat(path)
    data = None
    if stat.S_ISREG(status.st_mode):
        with open(path, "rb") as file:
            data = file.read(), status.st_mtime_ns // 10**9
    elif stat.S_ISLNK(status.st_mode):
        data = os.readlink(path)
    xattrs = {key: os.getxattr(path, key, follow_symlinks=False)
              for key in os.listxattr(path, follow_symlinks=False) if key.startswith("user.")}
    return status.st_mode, status.st_uid, status.st_gid, xattrs, data


class Backup:
    """A script that knows only the lines: it copies one object for each, and never a tree."""

    def __init__(self, volume):
        self.volume, self.copies = volume, {}

    def update(self):
        lines = changes(self.volume)
        mount = self.volume.node.mount(self.volume.node, "vol")
        for line in lines:
            tag, path = line.split(" ")
            path = path.replace("%20", " ").replace("%0A", "\n").replace("%25", "%")
            if tag == "DELETE":
                self.copies = {key: kept for key, kept in self.copies.items() if not f"{key}/".startswith(f"{path}/")}
            else:
                assert tag in ("NEW", "MODIFY") and os.path.dirname(path) in ("", *self.copies), (line, lines)
                self.copies[path] = content(f"{mount.path}/{path}")
        paths = [os.path.join(top, name) for top, *names in os.walk(mount.path) for name in sum(names, [])]
        expected = {os.path.relpath(path, mount.path): content(path) for path in paths}
        mount.unmount()
        wrong = sorted(key for key in {*expected, *self.copies} if expected.get(key) != self.copies.get(key))
        assert not wrong, (wrong, lines)
        return lines


def check_random_backups(box, form, options=()):
    volume, mount = start(box, form, options)
    backup, local, draw = Backup(volume), box.local("expected"), Draw(1)
    for _ in range(ROUNDS):
        Comparison(Side([local]), Side([mount.path]), 1).run(draw, STEPS)
        assert backup.update()
    return volume, mount, backup


@timeout(300)
def test_a_backup_equals_a_distributed_replicated_volume(box):
    check_random_backups(box, "2x3")


@timeout(300)
def test_a_backup_equals_a_striped_volume(box):
    check_random_backups(box, "stripe")


@timeout(300)
def test_a_backup_equals_a_sharded_dispersed_volume(box):
    _, mount, backup = check_random_backups(box, "disperse", SHARDS)
    (mount / "image").write_bytes(bytes(9 << 20))
    backup.update()
    with open(mount / "image", "r+b") as image:
        os.pwrite(image.fileno(), b"x", 5 << 20)
    assert backup.update() == ["MODIFY image"]


@timeout(180)
def test_a_backup_has_the_changes_on_a_brick_that_has_joined_and_left_since_the_last_one(box):
    volume, mount = start(box, "distribute")
    backup = Backup(volume)
    for number in range(30):
        (mount / str(number)).write_text("old")
    backup.update()
    rebalance.add_brick(volume)
    volume.node.gluster("volume", "rebalance", "vol", "start", "force")
    rebalance.wait_until_done(volume, "rebalance", "vol")
    volume.wait_for_bricks(mount, 3)
    removed, changed, *_ = rebalance.data_files(volume.bricks[-1])
    (mount / removed).unlink()
    (mount / changed).write_text("new")
    removal = ("remove-brick", "vol", volume.brick_name(-1))
    volume.node.gluster("volume", *removal, "start")
    rebalance.wait_until_done(volume, *removal)
    volume.node.gluster("volume", *removal, "commit")
    assert f"DELETE {removed}" in backup.update()


@timeout(300)
def test_a_backup_survives_restarts_lost_records_and_a_rebalance(box):
    volume, mount = start(box, "distribute")
    backup = Backup(volume)
    for name in ("one", "two", "three", "four"):
        (mount / name).mkdir()
        for number in range(6):
            (mount / name / str(number)).write_text(name)
    backup.update()

    volume.stop()
    volume.start()
    rebalance.add_brick(volume)
    volume.node.gluster("volume", "rebalance", "vol", "start", "force")
    rebalance.wait_until_done(volume, "rebalance", "vol")
    volume.wait_for_bricks(mount, 3)
    assert not [line for line in backup.update() if line.startswith("DELETE") or "/" in line]

    shutil.rmtree(mount / "one")
    volume.kill_brick()
    refused = find(volume, "pre", "nightly", "vol", "/run/changes", "--disable-partial", check=False)
    assert refused.returncode == 1 and volume.brick_name() in refused.stderr, refused
    volume.restart_brick()
    volume.wait_for_bricks(mount, 3)
    assert "DELETE one" in backup.update()

    volume.set("changelog.changelog", "off")
    assert "changelog.changelog on" in find(volume, "pre", "nightly", "vol", "/run/changes", check=False).stderr
    (mount / "two").rename(mount / "moved")
    (mount / "three/0").unlink()
    volume.set("changelog.changelog", "on")
    assert "DELETE two" in backup.update()

    shutil.rmtree(mount / "four")
    volume.stop()
    for brick in volume.bricks:
        shutil.rmtree(brick / ".glusterfs/journal")
    volume.start()
    assert "DELETE four" in backup.update()


@timeout(120)
def test_the_commands_and_lines_of_glusterfind(box):
    volume, mount = start(box, "replica3")
    (mount / "d").mkdir()
    (mount / "d/a 100%").write_text("a")
    (mount / "d/b:").mkdir()
    (mount / "d/b:/c").write_text("c")
    os.link(mount / "d/b:/c", mount / "link")
    everything = ["NEW d", "NEW d/a%20100%25", "NEW d/b:", "NEW d/b:/c", "NEW link"]
    assert changes(volume) == everything
    assert changes(volume, "--full") == everything
    assert changes(volume, "--full", "--type", "d", "--tag-for-full-find", "", "--output-prefix", "/m") == [
        "/m/d", "/m/d/b:"]
    # The other replicas have the records that a killed brick has lost.
    time.sleep(2)
    since = str(int(time.time()))
    volume.kill_brick()
    (mount / "link").write_text("changed")
    volume.restart_brick()
    assert [line for line in changes(volume, "--field-separator", "|") if "link" in line or "/c" in line] == [
        "MODIFY|d/b:/c", "MODIFY|link"]
    shutil.rmtree(mount / "d/b:")
    assert changes(volume, "-N") == ["DELETE d/b:/c", "DELETE d/b:"]
    find(volume, "query", "vol", "/run/changes", "--since-time", since)
    assert volume.node.file("/run/changes").read_text() == "DELETE d/b:/c\nDELETE d/b:\nMODIFY link\n"

    (mount / "new\nline").touch()
    find(volume, "pre", "nightly", "vol", "/run/changes")
    for command, message in (("pre nightly vol /run/x", "--regenerate-outfile"),
                             ("pre nightly vol /run/x --regenerate-outfile --no-encode", "newline"),
                             ("create nightly vol", "already created"), ("post other vol", "not created"),
                             ("create ../x vol", "Invalid session"), ("create other none", "none"),
                             ("query vol /run/x --since-time 1000", "--full"), ("query vol /run/x", "--since-time"),
                             ("query vol /proc/x --full", "cannot write"), ("post nightly", "usage")):
        refused = find(volume, *command.split(), check=False)
        assert refused.returncode in (1, 2) and message in refused.stderr, refused
    assert not list(volume.node.file("/run").glob("x*"))
    assert find(volume, "list").stdout.splitlines()[2].split()[:2] == ["nightly", "vol"]
    assert metrics(volume.node)["ashlar_brick_journal_gaps_total"][of_brick(volume, 0)] == 1
    assert "all bricks write their change journals" in volume.node.gluster("doctor", check=False).stdout
    find(volume, "delete", "nightly", "vol")
    assert find(volume, "list").stdout == "No sessions found.\n"


def audit(volume, *words):
    report = json.loads(volume.node.gluster("volume", "audit", "vol", *words, "--json").stdout)
    return [(event["action"], event["path"], event["newPath"], event["uid"]) for event in report["volAudit"]["event"]]


def check_audit(box, form, options=()):
    volume, mount = start(box, form, options)
    os.chmod(mount.path, 0o777)
    files = [f"/old/tree/{directory}/{number}" for directory in "ab" for number in range(5)]

    def work():
        for path in files:
            os.makedirs(os.path.dirname(f"{mount.path}{path}"), exist_ok=True)
            os.close(os.open(f"{mount.path}{path}", os.O_CREAT | os.O_WRONLY))
        run(["rm", "-rf", f"{mount.path}/old/tree"])
        (mount / "old/0").touch()
        for number in range(8):
            old, new = f"{mount.path}/old/{number}", f"{mount.path}/old/{number + 1}"
            run(["mv", old, new]) if number % 2 else os.rename(old, new)

    as_user(1000, work)
    (mount / "old").rename(mount / "new\nline")
    expected = [("unlink", path, None, 1000) for path in files]
    expected += [("rmdir", f"/old/tree{name}", None, 1000) for name in ("", "/a", "/b")]
    assert sorted(audit(volume, "since", "1h", "path", "/old/tree", "user", "1000")) == sorted(expected)
    assert audit(volume)[len(expected):] == [
        *(("rename", f"/old/{number}", f"/old/{number + 1}", 1000) for number in range(8)),
        ("rename", "/old", "/new\nline", 0)]
    shown = volume.node.gluster("volume", "audit", "vol", "user", "root")
    assert "  rename  /old -> /new\\012line  uid 0  pid " in shown.stdout and "has no records" in shown.stderr, shown
    return volume


@timeout(120)
def test_the_audit_lists_each_path_once_on_replica_3(box):
    volume = check_audit(box, "replica3")
    for words in (("since", "soon"), ("path", "relative"), ("user", "no such"), ("since",)):
        assert volume.node.gluster("volume", "audit", "vol", *words, check=False).returncode == 1, words


@timeout(120)
def test_remove_brick_warns_that_the_audit_loses_the_records_of_a_set(box):
    volume, _ = box.mounted_volume(form=("replica", "2"), bricks=4, volume_options=[("changelog.changelog", "on")])

    def remove(*words):
        return volume.node.gluster("volume", "remove-brick", "vol", *words).stderr

    assert "audit" not in remove("replica", "1", volume.brick_name(1), volume.brick_name(3), "force")
    assert "save its output before the commit" in remove(volume.brick_name(2), "start")
    assert "volume audit vol" in remove(volume.brick_name(2), "force")


def test_the_audit_joins_renames_between_subvolumes_and_sees_logged_changes(box):
    check_audit(box, "distribute", [("performance.delegations", "write")])


@timeout(180)
def test_the_guides_work_as_printed(box):
    site = Site(box)
    for page in ("quick-start", "incremental-backups"):
        site.follow(f"docs/guide/{page}.md")


def test_paths_are_not_taken_from_a_replica_that_has_missed_a_rename(box):
    heals = ("self-heal-daemon", "entry-self-heal", "metadata-self-heal", "data-self-heal")
    volume, mount = start(box, "replica3", [(f"cluster.{heal}", "off") for heal in heals])
    backup, names = Backup(volume), "abcdefgh"
    for name in names:
        (mount / name).mkdir()
        (mount / name / "removed").touch()
        (mount / name / "changed").touch()
    lose_brick(volume, 0)
    for name in names:
        (mount / name).rename(mount / f"{name}-old")
        shutil.copytree(mount / f"{name}-old", mount / name)
    backup.update()
    for name in names:
        (mount / f"{name}-old/removed").unlink()
        (mount / f"{name}-old/changed").write_text("new")
    mount.unmount()
    volume.start("force")
    backup.update()
