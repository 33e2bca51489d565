"""The node plugin of the CSI driver: targets, their flags, sizes, groups and statistics."""

import errno
import fcntl
import os
import signal
import stat
from pathlib import Path

from e2e.idmap_test import IN_POD
from lib import csi, kinds, quota
from lib.case import Skipped, as_user, expect_errno, timeout
from lib.csi import MIB, Site, Worker, capability, refusal
from lib.shell import has_linux, run, wait_for
from lib.volume import Volume


def site_and_worker(box):
    site = Site(Volume.create(box.node()))
    return site, site.worker()


def mount_flags(target):
    """As another mount namespace than the plugin's has them."""
    return next(set(line.split()[5].split(",")) for line in Path("/proc/self/mountinfo").read_text().splitlines()
                if line.split()[4] == str(target))


@kinds.for_kinds("replica3", "disperse", "distribute", "sharded-replica3", "sharded-disperse", "sharded-distribute")
def the_size_of_a_claim_is_enforced_and_can_grow(box, kind):
    site = Site(kinds.create(box.node(), kind))
    claim = site.controller.create("claim", mib=8)
    first, second = site.worker(), site.worker()
    targets = [first.publish(claim), second.publish(claim)]
    for number, target in enumerate(targets):
        as_user(1000, lambda: (target / f"from{number}").write_text(str(number)))
    assert [(target / f"from{1 - number}").read_text() for number, target in enumerate(targets)] == ["1", "0"]

    def usage():
        reply = first.statistics(claim)
        assert not reply["volume_condition"]["abnormal"] and reply["usage"][0]["unit"] == 1
        return reply["usage"][0]

    assert usage()["total"] == 8 * MIB
    quota.quota(site.volume, "hard-timeout", "0")
    assert quota.fill(targets[0] / "large", 64 * MIB) < 24 * MIB
    assert site.controller.expand(claim, 64) == 64
    with open(targets[0] / "large", "wb") as file:
        file.write(os.urandom(24 * MIB))
        os.fsync(file.fileno())
    assert usage()["total"] == 64 * MIB
    wait_for("the usage", lambda: 24 * MIB <= usage()["used"] <= 26 * MIB and usage()["available"] >= 38 * MIB)


def test_targets_follow_the_rules_for_repetitions(box):
    site, worker = site_and_worker(box)
    claim, other = site.controller.create("claim"), site.controller.create("other")
    target = worker.publish(claim)
    (target / "file").write_text("kept")
    worker.plugin.restart()
    worker.publish(claim)
    for change in ({"readonly": True}, {"flags": ["noexec"]}, {"mode": csi.SINGLE_NODE_MULTI_WRITER}, {"group": 5}):
        refusal("ALREADY_EXISTS", worker.publish, claim, **change)
    refusal("ALREADY_EXISTS", worker.publish, other)
    assert (worker.publish(claim, "second pod") / "file").read_text() == "kept"
    for mode in (csi.SINGLE_NODE_WRITER, csi.SINGLE_NODE_READER, csi.SINGLE_POD_WRITER):
        worker.publish(other, "only", mode=mode)
        refusal("FAILED_PRECONDITION", worker.publish, other, "another", mode=mode)
        worker.unpublish(other, "only")

    worker.unpublish(other)
    assert os.path.ismount(target)
    for pod in ("pod", "pod", "second pod", "unknown"):
        worker.unpublish(claim, pod)
    assert os.listdir(target.parent) == [] and (site.path(claim) / "file").read_text() == "kept"

    target.mkdir()
    (target / "on the node").touch()
    worker.publish(claim)
    assert "not empty" in refusal("INTERNAL", worker.unpublish, claim)
    assert os.listdir(target) == ["on the node"]


def test_a_refused_publication_creates_nothing(box):
    site, worker = site_and_worker(box)
    (site.mount / "file").touch()
    (site.mount / "link").symlink_to("/etc")
    (site.mount / "inner").symlink_to("k8s")
    whole = {"volume_id": "main/vol", "target_path": str(worker.target("pod")), "volume_capability": capability()}
    for missing in whole:
        refusal("INVALID_ARGUMENT", worker.call, "NodePublishVolume", **{**whole, missing: None})
    block = {"block": {}, "access_mode": {"mode": csi.WRITER}}
    refusal("INVALID_ARGUMENT", worker.call, "NodePublishVolume", **{**whole, "volume_capability": block})
    for method in ("NodeUnpublishVolume", "NodeGetVolumeStats"):
        refusal("INVALID_ARGUMENT", worker.call, method)
        refusal("INVALID_ARGUMENT", worker.call, method, volume_id="main/vol")
    for option in ("log-file=/secret", "volume-id=secret", "subdir-mount=secret", "colour=secret"):
        message = refusal("INVALID_ARGUMENT", worker.publish, "fake", flags=[option])
        assert option.split("=")[0] in message and "secret" not in message
    refusal("INVALID_ARGUMENT", worker.publish, "main/vol", flags=["lru-limit=many"])
    refusal("INVALID_ARGUMENT", worker.publish, "main/vol", group="staff")
    for unknown in ("fake", "far/vol", "main/none", "main/vol/missing", "main/vol/file", "main/vol/link",
                    "main/vol/inner", "main/vol/../.."):
        refusal("NOT_FOUND", worker.publish, unknown)
    site.volume.node.kill_glusterd()
    assert site.volume.node.address in refusal("UNAVAILABLE", worker.publish, "main/second")
    worker.mounter.stop()
    assert "mounter" in refusal("UNAVAILABLE", worker.publish, "main/vol")
    assert not worker.target("pod").exists() and not (site.mount / "missing").exists()
    assert os.listdir(worker.host.file(f"{csi.STATE}/targets")) == [] and "secret" not in worker.plugin.log.read_text()


def test_flags_belong_to_the_target_and_options_to_the_client(box):
    site, worker = site_and_worker(box)
    claim = site.controller.create("claim")
    assert mount_flags(worker.publish(claim, "plain")) == {"rw", "nosuid", "nodev", "relatime"}
    assert mount_flags(worker.publish(claim, "flags", flags=["noexec,suid", "noatime"])) == {
        "rw", "nodev", "noexec", "noatime"}
    for pod, access in enumerate(({"readonly": True}, {"flags": ["ro"]}, {"mode": csi.READER, "flags": ["rw"]})):
        target = worker.publish(claim, f"reader{pod}", **access)
        expect_errno(errno.EROFS, (target / "file").touch)
        container = box.local(f"container{pod}")
        run(["mount", "--bind", target, container])
        run(["mount", "-i", "-o", "remount,bind,rw", "none", container])  # as crun does
        expect_errno(errno.EROFS, (container / "file").touch)
    (worker.target("plain") / "file").touch()
    assert len(worker.clients()) == 2
    assert os.listdir(worker.publish(claim, "own", flags=["process-name=database"])) == ["file"]
    assert len(worker.clients()) == 3 and "started, version" in worker.mounter.log.read_text().partition("ready")[2]


def test_a_target_can_be_mounted_again_after_its_names_were_revoked(box):
    """A container runtime binds the target at each start. That fails if the kernel has dropped the name of its root."""
    site, worker = site_and_worker(box)
    claim = site.controller.create("claim")
    target = worker.publish(claim)
    (site.path(claim) / "directory").mkdir()
    os.rename(site.path(claim) / "directory", site.path(claim) / "renamed")
    os.rmdir(site.path(claim) / "renamed")
    with open(target / "locked", "w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
    container = box.local("container")
    run(["mount", "--bind", target, container])
    assert os.listdir(container) == ["locked"]


def test_the_group_of_a_pod_is_applied_only_when_the_root_lacks_it(box):
    site, worker = site_and_worker(box)
    claim = site.controller.create("claim", parameters={"mode": "700"})
    root, outside = site.path(claim), box.local("outside")
    (root / "a/b").mkdir(mode=0o700, parents=True)
    (root / "a/b/file").touch(mode=0o600)
    (root / "link").symlink_to(outside)
    (site.mount / "static").mkdir()

    def group_and_mode(path):
        return path.lstat().st_gid, stat.S_IMODE(path.lstat().st_mode)

    worker.publish(claim, "reader", group=2000, readonly=True)
    worker.publish("main/vol/static", "static", group=2000)
    assert (group_and_mode(root), group_and_mode(site.mount / "static")) == ((0, 0o700), (0, 0o755))
    target = worker.publish(claim, group=2000)
    assert [group_and_mode(root / name) for name in (".", "a/b", "a/b/file", "link")] == [
        (2000, 0o2770), (2000, 0o2770), (2000, 0o660), (2000, 0o777)]
    assert outside.stat().st_gid == 0
    as_user(1000, lambda: (target / "a/b/file").write_text("by the pod"), groups=[2000])
    os.chown(root / "a/b/file", 0, 5)
    worker.publish(claim, "again", group=2000)
    assert (root / "a/b/file").stat().st_gid == 5


def test_statistics_report_limits_and_a_mount_that_does_not_answer(box):
    site, worker = site_and_worker(box)
    claim = site.controller.create("claim")
    worker.publish(claim)
    assert [usage["unit"] for usage in worker.statistics(claim)["usage"]] == [1]
    quota.quota(site.volume, "limit-objects", "/k8s/volumes/claim/data", "100")
    assert worker.statistics(claim)["usage"][1] == {"unit": 2, "total": 100, "used": 1, "available": 99}
    refusal("NOT_FOUND", worker.statistics, "fake")
    refusal("NOT_FOUND", worker.statistics, claim, "unknown")
    refusal("NOT_FOUND", worker.call, "NodeGetVolumeStats", volume_id=claim, volume_path="some/path")

    def waiting_threads():
        tasks = Path(f"/proc/{worker.plugin.process.pid}/task").iterdir()
        return sum("request_wait_answer" in (task / "wchan").read_text() for task in tasks)

    client, = worker.clients()
    os.kill(client, signal.SIGSTOP)
    counts = []
    for _ in range(2):
        assert "does not answer" in worker.statistics(claim)["volume_condition"]["message"]
        counts.append(waiting_threads())
    assert counts[0] == counts[1] > 0
    worker.unpublish(claim)
    os.kill(client, signal.SIGCONT)
    assert not worker.target("pod").exists()


@timeout(400)
def test_a_hundred_claims_share_one_client_which_ends_after_them(box):
    site, worker = site_and_worker(box)
    claims = [site.controller.create(f"pvc-{number}") for number in range(100)]
    for number, claim in enumerate(claims):
        (worker.publish(claim, f"pod{number}") / "name").write_text(claim)
    assert len(worker.clients()) == 1
    for number, claim in enumerate(claims):
        assert (site.path(claim) / "name").read_text() == claim
        worker.unpublish(claim, f"pod{number}")
    wait_for("the end of the unused client", lambda: not worker.clients(), timeout_s=120, poll_s=1)
    assert (worker.publish(claims[0]) / "name").read_text() == claims[0]


def test_a_volume_of_glusterfs_is_a_static_claim(box):
    volume, mount = box.mounted_volume(server=box.theirs)
    (mount / "old").mkdir()
    (mount / "old/file").write_text("from GlusterFS")
    worker = Worker(box, [volume.node])
    assert (worker.publish("main/vol") / "old/file").read_text() == "from GlusterFS"
    (worker.publish("main/vol/old", "part") / "new").write_text("from a pod")
    assert (mount / "old/new").read_text() == "from a pod"
    assert worker.statistics("main/vol")["usage"][0]["total"] > 0
    refusal("NOT_FOUND", worker.publish, "main/none", "other")


def test_a_claim_with_the_option_idmap_serves_a_pod_in_a_user_namespace(box):
    if not has_linux(6, 12):
        raise Skipped("ID-mapped FUSE mounts need Linux 6.12")
    site = Site(Volume.create(box.node()))
    claim, worker = site.controller.create("claim"), site.worker()
    worker.host.run(["python3", "-c", IN_POD, worker.publish(claim, flags=["idmap"]), "0", "touch file"])
    assert (site.path(claim) / "file").stat().st_uid == 0


def test_only_one_node_writes_to_a_claim_with_such_an_access_mode(box):
    site, first = site_and_worker(box)
    claim, second = site.controller.create("claim"), site.worker()
    (first.publish(claim, mode=csi.SINGLE_NODE_MULTI_WRITER) / "file").write_text("kept")
    first.publish(claim, "second pod", mode=csi.SINGLE_NODE_MULTI_WRITER)
    first.unpublish(claim)
    refusal("FAILED_PRECONDITION", second.publish, claim, mode=csi.SINGLE_NODE_MULTI_WRITER)
    second.publish(claim, "reader", readonly=True, mode=csi.SINGLE_NODE_MULTI_WRITER)
    first.unpublish(claim, "second pod")
    assert (second.publish(claim, mode=csi.SINGLE_NODE_MULTI_WRITER) / "file").read_text() == "kept"
