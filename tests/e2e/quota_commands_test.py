"""The commands of quota print what GlusterFS prints, and its limits reach metrics, doctor and the logs."""

import errno
import json
import os
import re
import shlex
import signal
from pathlib import Path

from e2e.monitoring_test import metrics
from lib.case import as_user, expect_errno, timeout
from lib.manual import Site
from lib.pool import PoolVolume, make_pool
from lib.quota import MIB, allocate, fill, quota, rows, used
from lib.shell import wait_for
from lib.volume import Volume

SAMPLES = Path(__file__).resolve().parents[1] / "data/glusterfs-10.3/cli/quota"


def replay(node, *names):
    for name in names:
        head, _, expected = (SAMPLES / name).read_text().partition("\n")
        command, status = re.fullmatch(r"\$ gluster (.*)   \[node=\w+ exit=(\d+)\]", head).groups()
        done = node.gluster(*shlex.split(command), check=False, options=())
        printed = done.stdout + ("--- stderr\n" + done.stderr if done.stderr else "")
        assert (printed, done.returncode) == (expected, int(status)), f"{name}: {done.returncode}\n{printed}"


def make_recorded_tree(mount):
    for name in ("q", "q/sub", "dir1", "dir2", "dir3"):
        (mount / name).mkdir()
    sizes = {"q/data": 3 * MIB + 1, "dir1/data": 344064, "data": 5 * MIB}
    sizes |= {f"q/sub/{number}": 0 for number in range(8)} | {f"dir2/{number}": 0 for number in range(6)}
    for name, size in sizes.items():
        (mount / name).write_bytes(bytes(size))


def test_the_output_equals_that_of_glusterfs(box):
    node = box.node()
    volume = Volume.create(node, "rep3", start=False, form=("replica", "3"), bricks=3)
    replay(node, "notstarted.txt", "novol-enable.txt", "novol-list.txt", "novol-list.xml")
    volume.start()
    make_recorded_tree(node.mount(node, volume.name))
    replay(node, "list-disabled.txt", "list-disabled.xml", "limit-disabled.txt", "disable-disabled.xml",
           "inode-enable-noquota.txt", "enable.txt", "enable-already.txt", "enable-already.xml", "inode-enable.txt",
           "list-nolimits.txt", "list-nolimits.xml", "list-objects-nolimits.txt", "badword.txt",
           "limit-err-zero.txt", "limit-err-size.txt", "limit-err-neg.txt", "limit-err-noabs.txt",
           "limit-err-percent.txt", "limit-err-nodir.txt", "limit-err-nodir.xml", "limit-objects-err.txt",
           "limit-usage.txt", "limit-usage-xml.xml", "limit-usage-soft.txt", "limit-objects.txt",
           "limit-objects-soft.txt", "list.txt", "list.xml", "list-2paths.txt", "list-path-nolimit.txt",
           "list-path-nolimit.xml", "list-path-missing.txt", "list-path-missing.xml", "list-relpath.txt",
           "list-objects.txt", "list-objects.xml", "default-soft-limit-err.txt", "default-soft-limit-pct.txt",
           "list-after-dsl.txt", "alert-time-err.txt", "alert-time.txt", "soft-timeout-err.txt", "soft-timeout.txt",
           "hard-timeout.txt")
    row = json.loads(quota(volume, "list", "/q", "--json").stdout)["volQuota"]["limit"][0]
    assert (row["hard_limit"], row["used_space"], row["sl_exceeded"]) == (10 * MIB, 3 * MIB + 512, "No"), row
    assert "Not a directory" in quota(volume, "limit-usage", "/data", "1MB", check=False).stderr
    refused = node.gluster("volume", "set", "rep3", "storage.gfid2path", "off", check=False)
    assert "disable quota first" in refused.stderr
    node.kill_glusterd()
    node.start_glusterd()
    replay(node, "list-after-dsl.txt", "remove.txt", "remove-again.txt", "remove-missing.txt", "remove-objects.txt",
           "disable-xml.xml", "list-disabled.txt", "enable.txt", "list-nolimits.txt")


def test_json_reports_a_missing_path_and_keeps_warnings(box):
    volume, mount = box.mounted_volume(bricks=2)
    (mount / "team").mkdir()
    quota(volume, "enable")
    done = quota(volume, "list", "/missing", "/team", "--json", check=False)
    document = json.loads(done.stdout)
    assert (done.returncode, document["opRet"], document["opErrno"]) == (2, -1, errno.ENOENT), done
    assert document["opErrstr"] == "/missing: No such file or directory"
    assert [row["path"] for row in document["volQuota"]["limit"]] == ["/team"]
    volume.kill_brick(index=1)
    assert "leaves out the subvolume" in quota(volume, "list", "/team", "--json").stderr


def test_user_and_group_limits_hold_across_directories(box):
    volume, mount = box.mounted_volume()
    for name in ("a", "b"):
        (mount / name).mkdir()
        (mount / name).chmod(0o777)
    quota(volume, "enable")
    quota(volume, "limit-user", "daemon", "2MB")
    quota(volume, "limit-group-objects", "2000", "2")
    assert "no user named nosuch" in quota(volume, "limit-user", "nosuch", "1MB", check=False).stderr
    assert "Usage:" in quota(volume, "limit-user", "daemon", check=False).stderr

    def as_daemon():
        (mount / "a/first").write_bytes(bytes(MIB))
        assert fill(mount / "b/second", 4 * MIB) == MIB

    def as_member():
        (mount / "a/one").touch()
        (mount / "b/two").mkdir()
        expect_errno(errno.EDQUOT, (mount / "b/three").touch)
        expect_errno(errno.EEXIST, (mount / "b/two").mkdir)

    as_user(1, as_daemon)
    as_user(2000, as_member)
    [row] = rows(volume, "list-users")
    assert (row["user"], row["uid"], row["hl_exceeded"]) == ("daemon", "1", "Yes")
    os.chown(mount / "a/first", 3000, 3000)
    assert [used(volume, name, "list-users") for name in ("daemon", "3000")] == [MIB, MIB]
    assert used(volume, "3000", "list-groups") == MIB
    quota(volume, "remove-group-objects", "2000")
    as_user(2000, (mount / "b/three").touch)
    assert "has no such limit" in quota(volume, "remove-group", "2000", check=False).stderr


def test_a_soft_limit_shows_in_the_log_the_metrics_and_doctor(box):
    volume, mount = box.mounted_volume()
    for name in ("team", "gone"):
        (mount / name).mkdir()
    quota(volume, "enable")
    quota(volume, "limit-usage", "/team", "4MB", "50")
    quota(volume, "limit-usage", "/gone", "4MB")
    (mount / "gone").rmdir()
    (mount / "team/file").write_bytes(bytes(3 * MIB))
    expect_errno(errno.EDQUOT, allocate, mount / "team/file", 5 * MIB)
    log = next((volume.node.logs / "bricks").iterdir())
    wait_for("the warning", lambda: re.search("Usage crossed soft limit.* by /team", log.read_text()))
    wait_for("the metrics", lambda: list(metrics(volume.node)["ashlar_quota_used_bytes"].values()) == [3 * MIB])
    assert list(metrics(volume.node)["ashlar_quota_refusals_total"].values()) == [1]
    assert "directory /team on volume vol is over its soft limit" in volume.node.gluster("doctor", check=False).stdout
    (mount / "team").rename(mount / "renamed")
    quota(volume, "recount")
    assert [row["path"] for row in rows(volume, "list")] == ["/renamed"]
    assert "/gone" not in (volume.node.state / "vols/vol/quota.json").read_text()


@timeout(240)
def test_limits_hold_across_a_pool_whose_first_node_fails(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes)
    mount = nodes[1].mount(nodes[1], volume.name)
    quota(volume, "enable")
    for number in range(30):
        (mount / f"file{number}").write_bytes(bytes(MIB))
    quota(volume, "limit-usage", "/", "40MB")
    status = os.statvfs(mount.path)
    assert status.f_bavail * status.f_frsize == 10 * MIB, status
    survivor = next(name for name in os.listdir(volume.bricks[1]) if name.startswith("file"))
    for pid in (nodes[0].glusterd_pid(), volume.brick_pid(0)):
        os.kill(pid, signal.SIGKILL)
    volume.node = nodes[2]
    wait_for("a new limit", lambda: quota(volume, "limit-usage", "/", "45MB", check=False).returncode == 0)
    assert "leaves out the subvolume" in quota(volume, "list").stderr
    expect_errno(errno.EDQUOT, allocate, mount / survivor, 16 * MIB + 1)
    allocate(mount / survivor, 16 * MIB)
    wait_for("the next supervisor", lambda: "ashlar_quota_exact" in metrics(nodes[1]))


@timeout(240)
def test_the_guide(box):
    site = Site(box)
    site.follow("docs/guide/quick-start.md")
    site.follow("docs/guide/quota.md")


def test_a_reset_of_options_keeps_the_limit_in_df(box):
    volume, mount = box.mounted_volume()
    (mount / "team").mkdir()
    quota(volume, "enable")
    quota(volume, "limit-usage", "/team", "100MB")
    for words in ((), ("force",), ("features.quota-deem-statfs",)):
        volume.node.gluster("volume", "reset", volume.name, *words)
        assert volume.get("features.quota-deem-statfs") == "on", words
    wait_for("the limit in df", lambda: (size := os.statvfs(mount / "team")).f_blocks * size.f_frsize == 100 * MIB)
    quota(volume, "disable")
    volume.node.gluster("volume", "reset", volume.name)
    assert "features.quota-deem-statfs" not in volume.info()
