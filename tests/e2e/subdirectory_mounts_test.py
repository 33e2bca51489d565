"""A mount of a subdirectory uses new bricks, although no client of the whole volume creates its root there."""

import itertools
import os
import signal
import time

from lib import gfapi, rebalance
from lib.kinds import for_kinds
from lib.shell import wait_for
from lib.volume import Volume

PATH, USER = "tenants/one", 1001
FILES = {f"file{number}": str(number) for number in range(20)}
FORMS = {"single": {}, "replica": {"form": ("replica", "3"), "bricks": 3},
         "disperse": {"form": ("disperse", "3"), "bricks": 3}}

MKDIR_WITH_LIBGFAPI = """
import ctypes, sys
server, volume, path = (word.encode() for word in sys.argv[1:])
lib = ctypes.CDLL("libgfapi.so.0")
lib.glfs_new.restype = ctypes.c_void_p
fs = ctypes.c_void_p(lib.glfs_new(volume))
lib.glfs_set_volfile_server(fs, b"tcp", server, 24007)
lib.glfs_set_xlator_option(fs, b"*-client-*", b"subdir-mount", path)
sys.exit(lib.glfs_init(fs) or lib.glfs_mkdir(fs, b"/made", 0o755) or lib.glfs_fini(fs))
"""


def volume_and_tenant(box, kind, options=()):
    """The tenant is a host that may mount only PATH."""
    volume, tenant = Volume.create(box.node(), **FORMS[kind]), box.node(glusterd=False)
    whole = volume.node.mount(volume.node, volume.name)
    (whole / PATH).mkdir(parents=True)
    for name, text in FILES.items():
        (whole / PATH / name).write_text(text)
    os.chown(whole / PATH, USER, USER)
    whole.unmount()
    for option in (("auth.allow", f"/{PATH}({tenant.address})"), *options):
        volume.set(*option)
    return volume, tenant


def mount_on(tenant, volume):
    return tenant.mount(volume.node, f"{volume.name}/{PATH}")


def contents(directory):
    return {path.name: path.read_text() for path in directory.iterdir() if path.is_file()}


def assert_uses_all_bricks(volume, mount):
    wait_for("the directory on all bricks", lambda: all((brick / PATH).is_dir() for brick in volume.bricks))
    volume.wait_for_bricks(mount, len(volume.bricks))
    assert contents(mount.path) == FILES
    assert mount.path.stat().st_uid == USER
    (mount / "made").mkdir()
    wait_for("the new directory", lambda: all((brick / PATH / "made").is_dir() for brick in volume.bricks))


@for_kinds(*FORMS)
def a_mount_follows_add_brick_and_a_rebalance(box, kind):
    volume, tenant = volume_and_tenant(box, kind)
    mount = mount_on(tenant, volume)
    with open(mount / "file7") as held:
        rebalance.add_brick(volume, len(volume.bricks))
        assert contents(mount.path) == FILES
        assert_uses_all_bricks(volume, mount)
        volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
        report = rebalance.wait_until_done(volume, "rebalance", volume.name)
        assert (report["statusStr"], report["failures"]) == ("completed", "0") and int(report["files"]) > 0, report
        assert held.read() == "7" and contents(mount.path) == FILES


@for_kinds("replica", "disperse")
def a_mount_follows_replace_brick(box, kind):
    volume, tenant = volume_and_tenant(box, kind)
    volume.node.gluster("volume", "heal", volume.name, "disable")
    mount, old = mount_on(tenant, volume), volume.brick_name(0)
    volume.bricks[0] = volume.brick.with_name("replacement")
    volume.node.gluster("volume", "replace-brick", volume.name, old, volume.brick_name(0), "commit", "force")
    assert contents(mount.path) == FILES
    assert_uses_all_bricks(volume, mount)
    volume.node.gluster("volume", "heal", volume.name, "enable")
    wait_for("heal", lambda: set(os.listdir(volume.bricks[0] / PATH)) == {*FILES, "made"})


def test_a_mount_follows_a_higher_replica_count(box):
    volume, tenant = volume_and_tenant(box, "single")
    mount = mount_on(tenant, volume)
    volume.bricks += [volume.brick.with_name(name) for name in ("second", "third")]
    volume.node.gluster("volume", "add-brick", volume.name, "replica", "3", *map(volume.brick_name, (1, 2)), "force")
    assert contents(mount.path) == FILES
    assert_uses_all_bricks(volume, mount)
    wait_for("heal", lambda: all(contents(brick / PATH) == FILES for brick in volume.bricks))


def test_a_new_mount_after_add_brick_with_a_brick_down_and_root_squashed(box):
    volume, tenant = volume_and_tenant(box, "replica", [("server.root-squash", "on")])
    rebalance.add_brick(volume, 3)
    volume.kill_brick(signal.SIGTERM)
    assert not (volume.bricks[-1] / PATH).exists()
    assert contents(mount_on(tenant, volume).path) == FILES
    assert [(brick / PATH).stat().st_uid for brick in volume.bricks] == [USER] * 6


def test_libgfapi_after_add_brick(box):
    volume, tenant = volume_and_tenant(box, "single")
    rebalance.add_brick(volume)
    tenant.run([*gfapi.PYTHON, "-c", MKDIR_WITH_LIBGFAPI, volume.node.address, volume.name, f"/{PATH}"])
    assert all((brick / PATH / "made").is_dir() for brick in volume.bricks)


def test_a_paused_mount_keeps_the_changes_that_it_has_logged(box):
    volume, tenant = volume_and_tenant(box, "single", [("performance.delegations", "write")])
    mount = mount_on(tenant, volume)
    client = mount.client_pid()
    (mount / "logged").mkdir()
    for name, text in FILES.items():
        (mount / "logged" / name).write_text(text)
    os.kill(client, signal.SIGSTOP)
    try:
        rebalance.add_brick(volume)
        time.sleep(11)  # The new generation becomes overdue.
    finally:
        os.kill(client, signal.SIGCONT)
    assert_uses_all_bricks(volume, mount)
    assert contents(mount_on(tenant, volume) / "logged") == FILES


def test_a_busy_mount_yields_the_lock_on_its_root(box):
    volume, tenant = volume_and_tenant(box, "disperse")
    mount, whole = mount_on(tenant, volume), volume.node.mount(volume.node, volume.name)
    names = (mount / f"busy{number}" for number in itertools.count())
    next(names).mkdir()
    with volume.node.start(["mkdir", whole / PATH / "other"]) as other:
        wait_for("the other client", lambda: next(names).mkdir() or other.poll() is not None, poll_s=0)
    assert other.returncode == 0


def test_anonymous_inodes_stay_out_of_the_mounted_directory(box):
    volume, tenant = volume_and_tenant(box, "replica", [("cluster.self-heal-daemon", "off")])
    mount = mount_on(tenant, volume)
    (mount / "links").mkdir()
    volume.kill_brick(index=2)
    os.link(mount / "file0", mount / "links/file0")
    volume.start("force")
    volume.wait_for_bricks(mount, 3)
    (mount / "file1").rename(mount / "file0")  # the stale brick must keep the replaced file
    assert [path.parent for path in volume.bricks[2].rglob(".glusterfs-anonymous-*")] == [volume.bricks[2]]
