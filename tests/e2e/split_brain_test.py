"""Split brains through a mount and the command line, and the attributes that different replicas give."""

import errno
import os

from lib.case import expect_errno, timeout
from lib.shell import wait_for
from lib.volume import Volume

MOUNT_OPTIONS = "attribute-timeout=0,entry-timeout=0"
NO_QUORUM = [("cluster.quorum-type", "none"), ("cluster.self-heal-daemon", "off")]
OLDER, NEWER = "older, but longer", "newest"


def attach(volume):
    return volume.node.mount(volume.node, volume.name, MOUNT_OPTIONS).path


def make(box, form, options):
    volume = Volume.create(box.node(), form=form, bricks=int(form[1]), options=options)
    return volume, attach(volume)


def heal(volume, *words):
    return volume.node.gluster("volume", "heal", volume.name, *words, check=False).stdout


def restart(volume, mount):
    """Starts the bricks that are down, and waits until the mount and heal info reach them."""
    volume.start("force")
    places = "trusted.glusterfs.pathinfo"
    wait_for("the mount", lambda: os.getxattr(mount, places).count(b"<POSIX") == len(volume.bricks))
    wait_for("heal info", lambda: heal(volume, "info").count("Status: Connected") == len(volume.bricks), poll_s=0.3)


def split(volume, mount, names, of_one_size=()):
    """Writes OLDER to these files on the first brick alone, and then NEWER on the others."""
    for down, text in ((range(1, len(volume.bricks)), OLDER), ([0], NEWER)):
        for index in down:
            volume.kill_brick(index=index)
        for name in names:
            with open(mount / name, "w") as file:
                file.write(text[:len(NEWER)] if name in of_one_size else text)
                file.flush()
                os.fsync(file.fileno())
        restart(volume, mount)


def test_doctor_says_how_to_resolve_a_split_brain(box):
    volume, mount = make(box, ("replica", "2"), NO_QUORUM)
    (mount / "file").write_text("base")
    split(volume, mount, ["file"])

    def report():
        return " ".join(volume.node.gluster("doctor", check=False, timeout_s=100).stdout.split())

    wait_for("the pending heals", lambda: f"heal {volume.name} info" in report())
    advice = report()
    assert f"gluster volume heal {volume.name} info split-brain" in advice, advice
    assert "docs/guide/heal-and-split-brain.md" in advice and "by themselves" not in advice, advice


def check_commands(box, form):
    volume, mount = make(box, form, NO_QUORUM)
    commands = {
        "time": (("latest-mtime",), NEWER),
        "size": (("bigger-file",), OLDER),
        "brick": (("source-brick", volume.brick_name(1)), NEWER),
    }
    for folder in ("data", "names"):
        (mount / folder).mkdir()
    for name in commands:
        (mount / "data" / name).write_text("base")
    paths = [f"{folder}/{name}" for folder in ("data", "names") for name in commands]
    split(volume, mount, paths)

    listed = heal(volume, "info", "split-brain").splitlines()
    assert {"/names", "/data/time", "/data/size", "/data/brick"} <= {line.strip() for line in listed}, listed
    assert "/names - Is in split-brain" in heal(volume, "info")
    assert sorted(os.listdir(mount / "names")) == sorted(commands)
    (mount / "names" / "new").write_text("new")
    for path in paths:
        expect_errno(errno.EIO, os.open, mount / path, os.O_WRONLY | os.O_APPEND)

    for path in paths:
        words, text = commands[os.path.basename(path)]
        told = heal(volume, "split-brain", *words, f"/{path}")
        assert "failed" not in told, told
        assert [(place / path).read_text() for place in (mount, *volume.bricks[:2])] == [text] * 3, path
    assert heal(volume, "info", "split-brain").count("in split-brain: 0") == len(volume.bricks)


@timeout(240)
def test_commands_end_split_brains_of_two_copies(box):
    check_commands(box, ("replica", "2"))


@timeout(240)
def test_commands_end_split_brains_of_three_copies(box):
    check_commands(box, ("replica", "3"))


@timeout(240)
def test_commands_end_split_brains_beside_an_arbiter(box):
    check_commands(box, ("replica", "3", "arbiter", "1"))


def test_source_brick_without_a_file_resolves_gfid_split_brains_too(box):
    volume, mount = make(box, ("replica", "2"), NO_QUORUM)
    (mount / "folder").mkdir()
    (mount / "data").write_text("base")
    paths = ["data", "name", "folder/one", "folder/two"]
    split(volume, mount, paths, of_one_size=["folder/one"])
    (mount / "sound").touch()
    source = ("source-brick", volume.brick_name(1))
    for words, text in ((("bigger-file", "/folder/one"), "sizes"), ((*source, "/sound"), "not in split-brain")):
        done = volume.node.gluster("volume", "heal", volume.name, "split-brain", *words, check=False)
        assert done.returncode == 1 and text in done.stdout + done.stderr, done
    heal(volume, "split-brain", *source)
    for path in paths:
        assert [(place / path).read_text() for place in (*volume.bricks, mount)] == [NEWER] * 3, path
    assert heal(volume, "info", "split-brain").count("in split-brain: 0") == 2


def test_a_mount_alone_heals_the_root(box):
    options = [(f"cluster.{kind}-self-heal", "on") for kind in ("data", "metadata", "entry")]
    volume, mount = make(box, ("replica", "2"), [*NO_QUORUM, *options])
    volume.kill_brick(index=0)
    (mount / "file").write_text("new")
    restart(volume, mount)
    wait_for("heal", lambda: (mount / "file").stat() and heal(volume, "info").count("entries: 0") == 2, poll_s=0.5,
             expects_eio=True)


def test_a_mount_alone_applies_the_majority_policy(box):
    volume, mount = make(box, ("replica", "3"), [*NO_QUORUM, ("cluster.favorite-child-policy", "majority")])
    (mount / "data").write_text("base")
    split(volume, mount, ["data", "name"])
    assert [(mount / name).read_text() for name in ("data", "name")] == [NEWER] * 2


def attributes(root):
    found = {}
    for path in [root, *root.rglob("*")]:
        stat = path.lstat()
        name = str(path.relative_to(root))
        size = None if path.is_dir() else stat.st_size  # a directory's size depends on its history on that brick
        found[name] = (stat.st_mtime_ns, stat.st_ctime_ns, size, stat.st_nlink, stat.st_mode)
    return found


def make_objects(folder):
    folder.mkdir()
    (folder / "directory").mkdir()
    os.mkfifo(folder / "pipe")
    (folder / "link").symlink_to("target")
    for name in ("written", "large", "chmod", "dated", "linked", "renamed", "unlinked"):
        (folder / name).write_bytes(b"x" * (300000 if name == "large" else 10))
    os.link(folder / "unlinked", folder / "remaining")


def change_objects(folder):
    for name in ("written", "large"):
        with open(folder / name, "ab") as file:
            file.write(b"more")
    for name in ("chmod", "directory", "pipe"):
        os.chmod(folder / name, 0o700)
    os.chown(folder / "link", 7, 7, follow_symlinks=False)
    os.utime(folder / "dated", (1000, 1000))
    os.link(folder / "linked", folder / "second")
    os.rename(folder / "renamed", folder / "new name")
    os.unlink(folder / "unlinked")


@timeout(240)
def test_every_replica_gives_the_same_attributes_after_a_kill_and_heal(box):
    volume, mount = make(box, ("replica", "3"), [])
    for name in ("changed before", "changed meanwhile"):
        make_objects(mount / name)
    change_objects(mount / "changed before")
    volume.kill_brick(index=0)
    change_objects(mount / "changed meanwhile")
    make_objects(mount / "made meanwhile")
    wanted = attributes(attach(volume))
    restart(volume, mount)
    wait_for("heal", lambda: heal(volume) and heal(volume, "info").count("entries: 0") == 3, timeout_s=90, poll_s=1)
    for index in range(3):
        volume.set("cluster.read-subvolume-index", str(index))
        found = attributes(attach(volume))
        differences = {name: (found.get(name), wanted[name]) for name in wanted if found.get(name) != wanted[name]}
        assert not differences, (index, differences)
