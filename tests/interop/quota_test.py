"""GlusterFS's clients obey the limits of Ashlar's bricks, and limits survive a take-over and the way back."""

import errno
import os
import shutil

from interop.take_over_test import power_off, replace_state
from lib.case import Skipped, expect_errno, timeout
from lib.disks import FORMS, SHARDS
from lib.quota import MIB, allocate, fill, listed, quota, rows, used
from lib.shell import wait_for
from lib.volume import Volume


def check_their_client(box, form, options=()):
    words, count = FORMS[form]
    volume, mount = box.mounted_volume(volume_options=options, client=box.theirs, form=words, bricks=count)
    (mount / "q").mkdir()
    quota(volume, "enable")
    quota(volume, "limit-usage", "/q", "10MB")
    assert fill(mount / "q/file", 20 * MIB) == 10 * MIB
    assert listed(volume, "/q") == (10 * MIB, 1, 1)
    status = os.statvfs(mount / "q")
    assert status.f_blocks * status.f_frsize == 10 * MIB, status
    (mount / "q/file").unlink()
    assert used(volume, "/q") == 0


def test_their_client_gets_edquot_on_a_dispersed_volume(box):
    check_their_client(box, "disperse")


def test_their_client_gets_edquot_on_a_sharded_file(box):
    check_their_client(box, "distribute", SHARDS)


def limits(volume):
    return sorted((verb, row["path"], row["hard_limit"], row["soft_limit_percent"])
                  for verb in ("list", "list-objects") for row in rows(volume, verb))


@timeout(400)
def test_limits_survive_the_take_over_and_the_way_back(box):
    node = box.node(box.theirs)
    volume = Volume.create(node, bricks=2)
    mount = node.mount(node, volume.name)
    (mount / "it's here").mkdir()
    (mount / "it's here/old").write_bytes(b"x" * 3 * MIB)
    mount.unmount()
    quota(volume, "enable")
    quota(volume, "limit-usage", "/it's here", "10MB", "70")
    quota(volume, "limit-objects", "/it's here", "500")
    quota(volume, "limit-objects", "/", "1000")
    before = limits(volume)
    power_off([node])

    node.become(box.ours)
    node.start_glusterd()
    wait_for("the bricks", lambda: volume.is_brick_up(0) and volume.is_brick_up(1))
    assert limits(volume) == before and used(volume, "/it's here") == 3 * MIB
    mount = node.mount(node, volume.name)
    wait_for("the limits", lambda: os.statvfs(mount / "it's here").f_bavail * 4096 == 7 * MIB)
    expect_errno(errno.EDQUOT, allocate, mount / "it's here/old", 11 * MIB)
    (mount / "it's here/new").write_bytes(b"x" * 2 * MIB)
    mount.unmount()
    quota(volume, "limit-user", "1000", "1GB")
    export = box.local("export")
    assert "vols/vol/restore-quota.sh" in node.gluster("system", "export-classic", export).stdout
    power_off([node])

    replace_state(node, export)
    node.become(box.theirs)
    node.start_glusterd()
    wait_for("the bricks", lambda: volume.is_brick_up(0) and volume.is_brick_up(1))
    assert "no limits for a user" in node.run(["/var/lib/glusterd/vols/vol/restore-quota.sh"], timeout_s=120).stderr
    assert limits(volume) == before
    wait_for("GlusterFS's usage", lambda: used(volume, "/it's here") == 5 * MIB, poll_s=1)


@timeout(240)
def test_ansible_sets_a_quota_once(box):
    if not shutil.which("ansible"):
        raise Skipped("Ansible is not installed")
    volume, mount = box.mounted_volume()
    (mount / "team").mkdir()
    arguments = f"state=present name=vol host={volume.node.address} directory=/team quota=20.0MB"
    path = f"PATH={os.path.dirname(volume.node.product.program('gluster'))}:/usr/bin:/bin"
    command = ["env", "LC_ALL=C.UTF-8", path, "ansible", "localhost",
               "-m", "gluster.gluster.gluster_volume", "-a", arguments]
    for outcome in ("CHANGED", "SUCCESS"):
        assert f"localhost | {outcome}" in volume.node.run(command, timeout_s=100).stdout
    assert rows(volume, "list")[0]["hard_limit"] == str(20 * MIB)
