"""gluster volume provisioner: what a token permits, and what it does not."""

import errno
import json

from e2e.manual_test import quick_start
from lib import provisioner, quota, snapshots
from lib.case import quick
from lib.pool import PoolVolume, kill_host, make_pool
from lib.provisioner import Session
from lib.shell import wait_for
from lib.volume import Volume


def command(volume, *words, **options):
    return volume.node.gluster("volume", "provisioner", volume.name, *words, **options)


def limits(volume):
    return {row["path"]: int(row["hard_limit"]) for row in quota.rows(volume, "list")}


def provisioned(box):
    volume, mount = box.mounted_volume()
    for path in ("k8s/claim", "k8s-other/claim", "private/inner"):
        (mount / path).mkdir(parents=True)
    quota.quota(volume, "enable")
    return volume, mount, provisioner.add(volume, "k8s", "/k8s")


def take(session, name):
    begun = session.call("snapshot-create", name=name, description="", timestamp=False)
    if begun["op_ret"] == 0:
        uuid = begun["data"]["uuid"]
        wait_for("the snapshot", lambda: session.call("snapshot-progress", uuid=uuid)["data"]["is_done"])
    return begun


@quick
def test_a_token_sets_limits_only_below_its_directory(box):
    volume, mount, token = provisioned(box)
    (mount / "k8s/link").symlink_to("../private")
    (mount / "k8s/absolute").symlink_to(volume.brick / "private")
    with Session(volume, "0" * 64) as stranger:
        assert stranger.greeting["op_errno"] == errno.EACCES
    with Session(volume, token) as session:
        assert session.limit("/k8s/claim", quota.MIB)["op_ret"] == 0
        for path in ("/k8s", "/private", "/k8s-other/claim", "/k8s/../private", "/k8s/./claim", "k8s/claim"):
            assert session.limit(path, 1)["op_errno"] == errno.EPERM, path
        for path in ("/k8s/link", "/k8s/link/inner", "/k8s/absolute/inner"):
            assert session.limit(path, 1)["op_ret"] != 0, path
        assert session.limit("/k8s/claim", 1, kind="user")["op_errno"] == errno.EPERM
        assert session.limit("/k8s/claim", 1, action="disable")["op_errno"] == errno.EPERM
        assert session.call("volume-quota-list", kind="directory", names=[], objects=False)["op_errno"] == errno.EPERM
        assert session.call("volume-stop", force=True)["op_errno"] == errno.EPERM
        command(volume, "remove", "k8s")
        assert session.limit("/k8s/claim", 1)["op_errno"] == errno.EACCES
    assert limits(volume) == {"/k8s/claim": quota.MIB}
    assert "provisioner k8s: volume-quota" in (volume.node.logs / "cmd_history.log").read_text()
    assert not any(token in path.read_text(errors="replace") for path in volume.node.logs.rglob("*.log"))


def test_a_token_manages_only_its_own_snapshots(box):
    volume, _, token = provisioned(box)
    other = Volume.create(volume.node, "other")
    snapshots.take(volume, "monday")
    snapshots.take(other, "csi-k8s-9")
    with Session(volume, token) as session:
        assert take(session, "csi-k8s-1")["op_ret"] == 0
        assert session.call("snapshot-activate", name="csi-k8s-1", is_on=True, force=False)["op_ret"] == 0
        for name in ("", "monday", "csi-k8s-9", "csi-k8s2-1"):
            for operation in ("snapshot-delete", "snapshot-list", "snapshot-activate"):
                assert session.call(operation, name=name, is_on=True, force=True)["op_errno"] == errno.EPERM, name
        assert take(session, "tuesday")["op_errno"] == errno.EPERM
        assert session.call("snapshot-restore", name="csi-k8s-1")["op_errno"] == errno.EPERM
        assert session.call("snapshot-delete", name="csi-k8s-9", volname="other")["op_errno"] == errno.EPERM
        assert session.limit("/k8s/claim", 1, volname="other")["op_errno"] == errno.EPERM

        snapshots.snapshot(volume.node, "config", volume.name, "snap-max-hard-limit", "3")
        snapshots.snapshot(volume.node, "config", "auto-delete", "enable")
        assert "auto-delete" in take(session, "csi-k8s-2")["op_errstr"]
        assert session.call("snapshot-delete", name="csi-k8s-1")["op_ret"] == 0
    assert snapshots.names(volume.node) == ["monday", "csi-k8s-9"]
    with Session(other, token) as session:
        assert session.greeting["op_errno"] == errno.EACCES


def test_the_command_checks_its_words_and_shows_a_token_only_once(box):
    volume, mount, first = provisioned(box)
    (mount / "file").touch()
    for words, cause in ((("add", "my-k8s", "/k8s"), "not a valid name"), (("add", "a", "k8s"), "absolute path"),
                         (("add", "a", "/k8s/.."), "absolute path"), (("add", "a", "/missing"), "no directory"),
                         (("add", "a", "/file"), "no directory"), (("remove", "a"), "no provisioner named a")):
        refused = command(volume, *words, check=False)
        assert refused.returncode != 0 and cause in refused.stderr, (words, refused.stderr)
    second = json.loads(command(volume, "add", "k8s", "/private/", "--json").stdout)["volProvisioner"]["token"]
    assert command(volume, "list").stdout.split() == ["NAME", "DIRECTORY", "k8s", "/private"]
    listed = json.loads(command(volume, "list", "--json").stdout)["volProvisioners"]["provisioner"]
    assert listed == [{"name": "k8s", "directory": "/private"}]
    assert second not in volume.node.gluster("volume", "info").stdout
    volume.node.kill_glusterd()
    volume.node.start_glusterd()
    with Session(volume, first) as replaced, Session(volume, second) as current:
        assert (replaced.greeting["op_ret"], current.greeting["op_ret"]) == (-1, 0)

    mount.unmount()
    volume.stop()
    volume.node.gluster("volume", "delete", volume.name)
    with Session(Volume.create(volume.node), second) as session:
        assert session.greeting["op_errno"] == errno.EACCES


def test_every_node_with_a_majority_accepts_a_token(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    (nodes[2].mount(nodes[0], volume.name) / "claim").mkdir()
    quota.quota(volume, "enable")
    token = provisioner.add(volume, "k8s", "/")

    def sets_limit():
        with Session(volume, token, nodes[2]) as session:
            return session.greeting["op_ret"] == 0 and session.limit("/claim", quota.MIB)["op_ret"] == 0

    def is_refused():
        with Session(volume, token, nodes[2]) as session:
            return "majority" in session.greeting["op_errstr"]

    kill_host(nodes[0])
    wait_for("a limit through another node", sets_limit, poll_s=0.5)
    kill_host(nodes[1])
    wait_for("the refusal of a node that is cut off", is_refused, poll_s=0.5)


def test_the_guide_creates_a_token(box):
    quick_start(box).follow("docs/guide/kubernetes.md", "Create claims on demand")
