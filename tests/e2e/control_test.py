"""What an operator does with a volume in use: options, access rules, sub-directories, statedumps."""

import errno
import os
import re
import threading
import time

from lib.case import expect_errno, only_ashlar, quick
from lib.shell import CommandFailed, run, wait_for
from lib.volume import Volume


def raises_errno(call, number):
    """True when the call fails with this number; other errors pass through."""
    try:
        call()
        return False
    except OSError as error:
        if error.errno != number:
            raise
        return True


def test_volume_set_changes_a_mounted_client(box):
    """error-gen on the client is a new graph; an open file must survive both switches."""
    volume, mount = box.mounted_volume()
    keeper = open(mount / "open-across", "w+b")
    keeper.write(b"before")
    keeper.flush()
    volume.set("debug.error-fops", "mkdir")
    volume.set("debug.error-failure", "100")
    volume.set("debug.error-number", "ENOSPC")
    volume.set("debug.error-gen", "client")
    names = (mount / f"d{index}" for index in range(1000))
    wait_for("errors on the mount", lambda: raises_errno(lambda: next(names).mkdir(), errno.ENOSPC))
    keeper.write(b" during")
    keeper.flush()
    volume.reset("debug.error-gen")
    wait_for("no more errors", lambda: not raises_errno(lambda: next(names).mkdir(), errno.ENOSPC))
    keeper.write(b" after")
    keeper.close()
    assert (mount / "open-across").read_bytes() == b"before during after"


def test_a_change_that_meets_no_brick_comes_into_force_with_it(box):
    volume, mount = box.mounted_volume()
    only_ashlar(volume, "keeps the old graph")
    volume.kill_brick()
    for key, value in (("error-fops", "mkdir"), ("error-failure", "100"), ("error-number", "ENOSPC")):
        volume.set(f"debug.{key}", value)
    volume.set("debug.error-gen", "client")
    time.sleep(1)  # the client has the volfile, and nobody to use it with
    volume.restart_brick()
    names = (mount / f"d{index}" for index in range(1000))
    wait_for("errors on the mount", lambda: raises_errno(lambda: next(names).mkdir(), errno.ENOSPC))


def test_volume_set_changes_a_running_brick(box):
    volume, mount = box.mounted_volume()
    pid = volume.brick_pid()
    (mount / "f").touch()
    volume.set("storage.max-hardlinks", "3")
    names = (mount / f"l{index}" for index in range(1000))

    def link_fails():
        return raises_errno(lambda: os.link(mount / "f", next(names)), errno.EMLINK)

    wait_for("the limit on the brick", link_fails)
    volume.reset("storage.max-hardlinks")
    wait_for("no more limit", lambda: not link_fails())
    assert volume.brick_pid() == pid, "the brick was restarted instead of reconfigured"


def test_volume_set_changes_the_log_level_of_a_client(box):
    volume, mount = box.mounted_volume()
    assert "] D [" not in mount.log()
    volume.set("diagnostics.client-log-level", "DEBUG")

    def debug_lines():
        os.stat(mount.path)
        return "] D [" in mount.log()

    wait_for("debug lines in the client's log", debug_lines)


def test_set_options_are_shown(box):
    volume = Volume.create(box.node())
    assert volume.get("network.ping-timeout") == "42"
    volume.set("network.ping-timeout", "20")
    volume.set("user.note", "anything")
    assert volume.get("network.ping-timeout") == "20"
    info = volume.info()
    assert info["network.ping-timeout"] == "20" and info["user.note"] == "anything"
    volume.reset("network.ping-timeout")
    assert volume.get("network.ping-timeout") == "42"
    assert "network.ping-timeout" not in volume.info()


def test_auth_rules_admit_and_refuse(box):
    node = box.node()
    stranger = box.node(glusterd=False)
    volume = Volume.create(node)
    stranger.mount(node, volume.name).unmount()
    volume.set("auth.allow", node.address)
    node.mount(node, volume.name).unmount()
    assert not can_use(stranger, node, volume)
    volume.set("auth.allow", "10.98.0.*")
    assert can_use(stranger, node, volume)
    volume.set("auth.reject", stranger.address)
    assert not can_use(stranger, node, volume)


def can_use(client, server, volume):
    """True when the client can mount the volume and list it."""
    try:
        mount = client.mount(server, volume.name)
    except (CommandFailed, AssertionError):
        return False
    try:
        os.listdir(mount.path)
        return True
    except OSError:
        return False
    finally:
        mount.abandon()


def test_a_barrier_holds_answers_back(box):
    """For snapshots of the bricks' disks: the change is made, and whoever made it hears of it later."""
    volume, mount = box.mounted_volume()
    (mount / "file").write_text("x")
    volume.node.gluster("volume", "barrier", volume.name, "enable")
    removal = threading.Thread(target=os.unlink, args=(mount / "file",), daemon=True)
    removal.start()
    wait_for("the removal on the brick", lambda: not (volume.brick / "file").exists())
    time.sleep(1)
    assert removal.is_alive(), "the answer came through the barrier"
    volume.node.gluster("volume", "barrier", volume.name, "disable")
    removal.join(20)
    assert not removal.is_alive()


def test_written_once_read_many(box):
    volume, mount = box.mounted_volume(volume_options=[("features.worm", "on")])
    (mount / "file").write_text("for ever")
    for change in (os.unlink, lambda name: os.rename(name, mount / "other"), lambda name: open(name, "a").close()):
        expect_errno(errno.EROFS, change, mount / "file")
    assert (mount / "file").read_text() == "for ever"


def test_what_is_deleted_lies_in_the_trash(box):
    """On a replicated volume, whose copies must agree on the names there."""
    volume, mount = box.mounted_volume(volume_options=[("features.trash", "on")], form=("replica", "3"), bricks=3)
    (mount / "folder").mkdir(0o750)
    for text in ("first", "second"):
        (mount / "folder" / "file").write_text(text)
        (mount / "folder" / "file").unlink()
    (mount / "folder" / "cut").write_text("long")
    os.truncate(mount / "folder" / "cut", 1)
    (mount / "large").write_bytes(bytes(6 << 20))
    (mount / "large").unlink()
    kept = mount / ".trashcan" / "folder"
    names = sorted(os.listdir(kept))
    assert sorted((kept / name).read_text() for name in names) == ["first", "long", "second"], names
    assert kept.stat().st_mode & 0o777 == 0o750
    assert os.listdir(mount / ".trashcan") == ["folder"], "a file above the limit is deleted at once"
    assert len({tuple(sorted(os.listdir(brick / ".trashcan" / "folder"))) for brick in volume.bricks}) == 1
    (kept / names[0]).unlink()
    assert sorted(os.listdir(kept)) == names[1:], "deleted from the trash, it is gone"
    expect_errno(errno.EPERM, os.rename, mount / ".trashcan", mount / "other")
    refused = volume.node.gluster("volume", "set", volume.name, "features.trash-dir", "a/b", check=False)
    assert refused.returncode != 0 and "a plain name" in refused.stderr, refused


def test_the_trash_does_not_expose_the_files_of_a_private_directory(box):
    _, mount = box.mounted_volume("acl", [("features.trash", "on")])
    (mount / "dir").mkdir()
    for name, mode in (("public", 0o755), ("private", 0o700)):
        (mount / "dir").chmod(mode)
        (mount / "dir" / name).write_text(name)
        os.truncate(mount / "dir" / name, 1)
        (mount / "dir" / name).unlink()
    kept = sorted((mount / ".trashcan/dir").iterdir())
    assert [path.stat().st_mode & 0o777 for path in kept] == [0o600, 0o600, 0o644, 0o644], kept
    (mount / "shared").mkdir(0o700)
    run(["setfacl", "-m", "u:1000:rwx", mount / "shared"])
    (mount / "shared/file").touch()
    (mount / "shared/file").unlink()
    assert "user:1000:rwx" in run(["getfacl", "-n", mount / ".trashcan/shared"]).stdout
    assert [path.stat().st_mode & 0o777 for path in (mount / ".trashcan/shared").iterdir()] == [0o644]


def test_the_trash_of_a_distributed_volume_is_whole(box):
    _, mount = box.mounted_volume(volume_options=[("features.trash", "on")], bricks=3)
    (mount / "a" / "b").mkdir(parents=True)
    for number in range(20):
        (mount / "a" / "b" / f"file{number}").write_text(str(number))
    run(["rm", "-r", mount / "a"])
    kept = mount / ".trashcan" / "a" / "b"
    assert sorted(int((kept / name).read_text()) for name in os.listdir(kept)) == list(range(20))
    run(["rm", "-r", mount / ".trashcan" / "a"])
    assert os.listdir(mount / ".trashcan") == []


def test_a_subdirectory_mounts_as_root(box):
    volume, mount = box.mounted_volume()
    (mount / "sub" / "deep").mkdir(parents=True)
    (mount / "outside").touch()
    node = volume.node
    sub = node.mount(node, f"{volume.name}/sub")
    assert os.listdir(sub.path) == ["deep"]
    (sub / "deep" / "f").write_text("through sub")
    assert (mount / "sub" / "deep" / "f").read_text() == "through sub"
    assert os.stat(sub / "..").st_ino != os.stat(mount.path).st_ino
    assert not can_use(node, node, SubVolume(volume, "missing"))
    stranger = box.node(glusterd=False)  # a node's own clients are trusted whatever the rules say
    volume.set("auth.allow", f"/(10.98.0.77),/sub({stranger.address})")
    assert can_use(stranger, node, SubVolume(volume, "sub"))
    assert not can_use(stranger, node, volume)


class SubVolume:
    def __init__(self, volume, path):
        self.name = f"{volume.name}/{path}"


def test_read_only_mount_refuses_writes(box):
    volume, mount = box.mounted_volume()
    (mount / "f").write_text("text")
    frozen = volume.node.mount(volume.node, volume.name, "ro")
    assert (frozen / "f").read_text() == "text"
    expect_errno(errno.EROFS, open, frozen / "f", "w")
    expect_errno(errno.EROFS, os.mkdir, frozen / "d")


def test_clients_dump_their_state(box):
    volume, mount = box.mounted_volume()
    keeper = open(mount / "f", "w")
    keeper.write("x")
    keeper.flush()
    text = volume.statedump(mount.client_pid())
    assert re.search(rf"^\[xlator\.protocol\.client\.{volume.name}-client-0\.priv\]", text, re.MULTILINE)
    assert "connected=1" in text
    keeper.close()


def test_an_operator_has_a_client_dump_its_state(box):
    volume, mount = box.mounted_volume()
    only_ashlar(volume, "asks gfapi clients only")

    def ask(pid):
        client = f"{volume.node.address}:{pid}"
        volume.node.gluster("volume", "statedump", volume.name, "client", client)

    text = volume.statedump(mount.client_pid(), ask=ask)
    assert f"{volume.name}-client-0" in text


def test_bricks_dump_their_state(box):
    volume, mount = box.mounted_volume()
    keeper = open(mount / "f", "w")
    keeper.write("x")
    keeper.flush()
    os.fsync(keeper.fileno())
    gfid = os.getxattr(mount / "f", "glusterfs.gfid.string").rstrip(b"\0").decode()
    text = volume.statedump(volume.brick_pid())
    assert f"gfid={gfid}" in text, "the open file is not in the brick's inode list"
    keeper.close()


def test_two_volumes_live_on_one_node(box):
    node = box.node()
    volumes = [Volume.create(node, name) for name in ("one", "two")]
    mounts = [node.mount(node, volume.name) for volume in volumes]
    for volume, mount in zip(volumes, mounts):
        (mount / "name").write_text(volume.name)
    assert [(m / "name").read_text() for m in mounts] == ["one", "two"]
    volumes[0].stop()
    assert (mounts[1] / "name").read_text() == "two"


@quick
def test_a_node_comes_back_as_it_was(box):
    """glusterd and the brick both end; a new glusterd starts the brick by itself."""
    volume, mount = box.mounted_volume()
    (mount / "f").write_text("text")
    volume.set("network.ping-timeout", "20")
    volume.node.kill_glusterd()
    volume.kill_brick()
    volume.node.start_glusterd()
    wait_for("the brick's return", volume.is_brick_up)
    wait_for("the mount's recovery", lambda: os.path.exists(mount / "f"))
    assert (mount / "f").read_text() == "text"
    assert volume.get("network.ping-timeout") == "20"


def test_a_stopped_volume_stays_stopped(box):
    volume, mount = box.mounted_volume()
    mount.unmount()
    volume.stop()
    volume.node.kill_glusterd()
    volume.node.start_glusterd()
    assert volume.info()["Status"] == "Stopped"
    assert volume.node.pids("glusterfsd") == []
