"""What administrators' scripts use: .meta, statedumps, gf_attach, volume top, clear-locks and special xattrs."""

import errno
import fcntl
import json
import os
import signal
import stat
import struct
import uuid
from pathlib import Path

from lib.case import as_user, expect_errno
from lib.gfapi_client import GfapiClient
from lib.pool import PoolVolume, make_pool
from lib.shell import is_alive, wait_for

ROOT_GFID = "00000000-0000-0000-0000-000000000001"


def values(path):
    return dict(line.split(" = ", 1) for line in path.read_text().splitlines() if " = " in line)


def readable_texts(top):
    files = (Path(folder, name) for folder, _, names in os.walk(top) for name in names)
    return {str(path.relative_to(top)): path.read_text() for path in files if os.access(path, os.R_OK)}


def test_meta_shows_the_graph_and_no_credentials(box):
    volume, mount = box.mounted_volume(form=("replica", "3"), bricks=3)
    meta, active = mount / ".meta", mount / ".meta/graphs/active"
    assert ".meta" not in os.listdir(mount.path)
    assert json.loads((meta / "version").read_text()) == {"Package Version": "10.3"}
    assert str(mount.path) in json.loads((meta / "cmdline").read_text())["Cmdlinestr"]
    assert json.loads((meta / "frames").read_text())["Call_Count"] >= 1
    assert (meta / "root/options/mountpoint").read_text() == f"{mount.path}\n"
    assert (active / "top/type").read_text() == "debug/io-stats\n"
    assert (active / "vol-replicate-0/subvolumes/1/options/remote-subvolume").read_text() == f"{volume.bricks[1]}\n"
    state = values(active / "vol-replicate-0/private")
    assert (state["up"], state["child_up[2]"], state["quorum-type"]) == ("1", "1", "auto"), state
    assert (active / "vol-replicate-0/private").read_text().count("child_up[2]") == 1
    dump = volume.statedump(mount.client_pid())
    for section in ("cluster/replicate", "xlator.cluster.replicate"):
        assert f"[{section}.vol-replicate-0]\nchild_count=3\nchild_up[0]=1\npending_key[0]=" in dump

    info = (volume.node.state / "vols/vol/info").read_text().splitlines()
    secrets = [line.split("=")[1] for line in info if line.startswith(("username=", "password="))]
    texts = readable_texts(meta)
    assert len(secrets) == 2 and len(texts) > 50
    assert not [name for name, text in texts.items() if any(secret in text for secret in secrets)]

    def as_somebody():
        assert set(readable_texts(meta)) == set(texts) - {"cmdline"}
        expect_errno(errno.EACCES, (meta / "logging/loglevel").write_text, "9")

    as_user(1000, as_somebody)
    (meta / "logging/loglevel").write_text("DEBUG\n")
    expect_errno(errno.EINVAL, (meta / "logging/loglevel").write_text, "loud")
    assert (meta / "logging/loglevel").read_text() == "8\n"
    expect_errno(errno.EACCES, (meta / "version").write_text, "11")
    for change in (lambda: os.mkdir(meta / "x"), lambda: os.unlink(meta / "version"), lambda: os.chmod(meta, 0o777)):
        expect_errno(errno.EPERM, change)

    assert (active / "vol-write-behind").is_dir()
    volume.set("performance.write-behind", "off")
    wait_for("a new graph", lambda: sorted(os.listdir(meta / "graphs")) == ["0", "1", "active"])
    assert os.readlink(active) == "1" and not (active / "vol-write-behind").exists()


def test_an_object_named_meta_hides_the_virtual_directory(box):
    volume, mount = box.mounted_volume()
    with GfapiClient(volume.node, volume.node, volume.name) as client:
        assert client.ask("mkdir", "/.meta") == "ok"
    assert os.listdir(mount / ".meta") == []


def test_gf_attach_stops_bricks_and_meta_and_statedumps_show_it(box):
    volume, mount = box.mounted_volume(form=("disperse", "3"), bricks=3)
    node, private = volume.node, ".meta/graphs/active/vol-disperse-0/private"
    volume.wait_for_bricks(mount, 3)

    def detach(index, brick):
        words = Path(f"/proc/{volume.brick_pid(index)}/cmdline").read_text().split("\0")
        return node.run(["gf_attach", "-d", words[words.index("-S") + 1], brick], check=False)

    wrong = detach(0, volume.bricks[1])
    assert wrong.returncode == 1 and f"serves the brick {volume.brick}" in wrong.stderr, wrong
    for words in (["-d", "/run/missing.socket", "/brick"], ["/run/missing.socket", "volfile"]):
        assert node.run(["gf_attach", *words], check=False).returncode == 1
    pid = volume.brick_pid(0)
    done = detach(0, volume.brick)
    assert (done.returncode, done.stdout) == (0, "OK\n"), done
    wait_for("the brick's end", lambda: not is_alive(pid))
    wait_for("the mask", lambda: values(mount / private)["childs_up_mask"] == "110")

    for number in range(5):
        (mount / str(number)).touch()
    dump = volume.statedump(mount.client_pid())
    section = dump.split("[cluster/disperse.vol-disperse-0]\n")[1].split("\n\n")[0].splitlines()
    assert {"up=1", "childs_up=2", "childs_up_mask=110", "fragment_size=512"} <= set(section), section
    assert "[xlator.cluster.disperse.vol-disperse-0]\nnodes=3\nredundancy=1\nfragments=2\n" in dump
    assert "[xlator.mount.fuse.itable]\nlru_limit=65536\nactive_size=1\nlru_size=5\n" in dump
    elsewhere = box.local("dumps")
    node.file("/run/gluster/glusterdump.options").write_text(f"all=yes\npath={elsewhere}\n")
    os.kill(mount.client_pid(), signal.SIGUSR1)
    wait_for("the redirected dump", lambda: list(elsewhere.glob("glusterdump.*.dump.*")))

    # Without bricks the kernel cannot check the root of the mount, so the path starts below it.
    meta = os.open(mount / ".meta", os.O_RDONLY)
    for index in (1, 2):
        volume.kill_brick(index=index)
    path = Path(f"/proc/self/fd/{meta}", private.removeprefix(".meta/"))
    wait_for("the mask", lambda: (values(path)["up"], values(path)["childs_up_mask"]) == ("0", "000"))
    os.close(meta)


def test_top_and_clear_locks_on_a_distributed_volume(box):
    volume, mount = box.mounted_volume(bricks=2)
    (mount / "folder").mkdir()
    with open(mount / "folder/file", "wb", buffering=0) as file:
        for _ in range(3):
            file.write(b"x")
            os.fsync(file.fileno())
        os.listdir(mount / "folder")
        for what, name in (("open", "/folder/file"), ("opendir", "/folder"), ("readdir", "/folder")):
            assert name in volume.node.gluster("volume", "top", volume.name, what).stdout.split(), what
        lines = volume.node.gluster("volume", "top", volume.name, "write").stdout.splitlines()
        assert ["3", "/folder/file"] in map(str.split, lines), lines

        def clear(path):
            return volume.node.gluster("volume", "clear-locks", volume.name, path, "kind", "all", "posix", check=False)

        fcntl.flock(file, fcntl.LOCK_EX)
        with open(mount / "folder/file", "wb") as other:
            expect_errno(errno.EAGAIN, fcntl.flock, other, fcntl.LOCK_EX | fcntl.LOCK_NB)
            assert "granted locks=1" in clear("/folder/file").stdout
            fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
        missing = clear("/folder/missing")
        assert missing.returncode != 0 and "No such file" in missing.stdout + missing.stderr, missing


def test_clear_locks_on_a_volume_of_several_hosts(box):
    nodes = make_pool(box, 2)
    volume = PoolVolume.across(nodes)
    mount = nodes[0].mount(nodes[0], volume.name)
    with open(mount / "file", "wb") as file:
        for node in nodes:
            words = ("volume", "clear-locks", volume.name)
            fcntl.flock(file, fcntl.LOCK_EX)
            assert "granted locks=1" in node.gluster(*words, "/file", "kind", "all", "posix").stdout
            missing = node.gluster(*words, "/missing", "kind", "all", "posix", check=False)
            assert "No such file" in missing.stdout + missing.stderr, missing


def new_file(gfid, kind, name, rest):
    return struct.pack("!II37sI", 1000, 1001, gfid.encode(), kind) + name + b"\0" + rest


def test_objects_are_created_with_a_given_gfid(box):
    _, mount = box.mounted_volume("aux-gfid-mount", form=("replica", "2"), bricks=4)
    root, key = mount / ".gfid" / ROOT_GFID, "glusterfs.gfid.newfile"
    objects = {
        b"file": (stat.S_IFREG | 0o640, struct.pack("!III", 0o666, 0, 0o026)),
        b"folder": (stat.S_IFDIR | 0o755, struct.pack("!II", 0o777, 0o022)),
        b"link": (stat.S_IFLNK | 0o777, b"file\0"),
    }
    for name, (mode, rest) in objects.items():
        gfid, path = str(uuid.uuid4()), mount / name.decode()
        os.setxattr(root, key, new_file(gfid, mode, name, rest), follow_symlinks=False)
        found = path.lstat()
        assert (found.st_mode, found.st_uid, found.st_gid) == (mode, 1000, 1001), found
        assert os.getxattr(path, "glusterfs.gfid.string", follow_symlinks=False).decode() == gfid
        expect_errno(errno.EEXIST, os.setxattr, root, key, new_file(gfid, mode, b"second", rest))
    good = new_file(str(uuid.uuid4()), stat.S_IFLNK, b"other", b"file\0")
    for bad in (b"", good[:-1], good + b"x", good.replace(b"other", b"../up"), good.replace(b"-", b"_")):
        expect_errno(errno.EINVAL, os.setxattr, root, key, bad)
    os.chmod(mount.path, 0o777)
    as_user(1000, lambda: expect_errno(errno.EPERM, os.setxattr, mount.path, key, good))
    assert sorted(os.listdir(root)) == sorted(os.listdir(mount.path)) == ["file", "folder", "link"]


def test_protected_xattrs_are_refused(box):
    volume, mount = box.mounted_volume()
    names = "gfid glusterfs.volume-id bit-rot.signature glusterfs.set-signature glusterfs.get-signature"
    with GfapiClient(volume.node, volume.node, volume.name) as client:
        for name in (f"trusted.{name}" for name in names.split()):
            expect_errno(errno.EPERM, os.setxattr, mount.path, name, b"x" * 16)
            expect_errno(errno.EPERM, os.removexattr, mount.path, name)
            assert client.ask("setxattr", "/", name, "x" * 16) == "EPERM"
