"""A distributed volume of GlusterFS 10.3, written and read by its own client and by an Ashlar graph over its bricks."""

import os
import stat
import subprocess
import time

from lib.case import timeout
from lib.mount import Mount
from lib.shell import wait_for

_FILES, _DIRECTORIES, _BELOW = 100, 4, 25


def _leaf(index, node, brick):
    return f"""volume v-client-{index}
    type protocol/client
    option remote-host {node.address}
    option remote-subvolume {brick}
    option transport-type tcp
end-volume
"""


def _volfile(node, bricks):
    leaves = "".join(_leaf(i, node, brick) for i, brick in enumerate(bricks))
    names = " ".join(f"v-client-{i}" for i in range(len(bricks)))
    return f"""{leaves}
volume v-dht
    type cluster/distribute
    subvolumes {names}
end-volume
volume v-utime
    type features/utime
    subvolumes v-dht
end-volume
volume v
    type debug/io-stats
    subvolumes v-utime
end-volume
"""


def _mount_by_hand(box, node, volfile):
    path = box.scratch / "by-hand.vol"
    path.write_text(volfile)
    point = box.new_mount_point("by-hand")
    node.run([node.product.program("glusterfs"), "-f", path, str(point)])
    wait_for("the mount", lambda: os.path.ismount(point))
    mount = Mount(node, point)
    box.mounts.append(mount)
    return mount


def _populate(root, tag):
    for i in range(_FILES):
        (root / f"{tag}{i}").write_text(f"{tag}{i}")
    for d in range(_DIRECTORIES):
        (root / f"{tag}dir{d}").mkdir()
        for i in range(_BELOW):
            (root / f"{tag}dir{d}" / f"n{i}").write_text(f"{d}/{i}")
    for i in range(0, _FILES, 5):
        os.rename(root / f"{tag}{i}", root / f"{tag}r{i}")
    for i in range(1, _FILES, 10):
        os.link(root / f"{tag}{i}", root / f"{tag}l{i}")
    os.rename(root / f"{tag}dir3", root / f"{tag}moved")
    os.setxattr(root / f"{tag}dir0", "user.k", tag.encode())
    os.chmod(root / f"{tag}dir1", 0o700)
    os.symlink("target", root / f"{tag}symlink")


def _check(root, tag):
    files = {f"{tag}r{i}" if i % 5 == 0 else f"{tag}{i}": f"{tag}{i}" for i in range(_FILES)}
    files.update({f"{tag}l{i}": f"{tag}{i}" for i in range(1, _FILES, 10)})
    directories = [f"{tag}dir0", f"{tag}dir1", f"{tag}dir2", f"{tag}moved"]
    listed = sorted(name for name in os.listdir(root) if name.startswith(tag))
    assert listed == sorted([*files, *directories, f"{tag}symlink"]), listed
    for name, text in files.items():
        assert (root / name).read_text() == text, name
    for d, name in enumerate(directories):
        assert sorted(os.listdir(root / name)) == sorted(f"n{i}" for i in range(_BELOW)), name
        for i in range(_BELOW):
            assert (root / name / f"n{i}").read_text() == f"{d}/{i}"
    assert os.getxattr(root / f"{tag}dir0", "user.k") == tag.encode()
    assert os.stat(root / f"{tag}dir1").st_mode & 0o777 == 0o700
    assert os.readlink(root / f"{tag}symlink") == "target"


def _remove(root, tag):
    for name in [name for name in os.listdir(root) if name.startswith(tag)]:
        path = root / name
        if path.is_dir() and not path.is_symlink():
            for below in os.listdir(path):
                os.unlink(path / below)
            os.rmdir(path)
        else:
            os.unlink(path)


def _their_volume(box):
    """(bricks, their mount, our mount)"""
    server = box.node(box.theirs)
    bricks = [box.new_store() / "brick" for _ in range(3)]
    names = [f"{server.address}:{brick}" for brick in bricks]
    server.gluster("volume", "create", "v", *names, "force")
    server.gluster("volume", "start", "v")
    time.sleep(2)
    theirs = server.mount(server, "v")
    ours = _mount_by_hand(box, box.node(box.ours, glusterd=False), _volfile(server, bricks))
    return bricks, theirs, ours


@timeout(180)
def test_names_of_a_distributed_volume(box):
    bricks, theirs, ours = _their_volume(box)
    _populate(theirs.path, "theirs")
    _check(ours.path, "theirs")
    _populate(ours.path, "ours")
    _check(ours.path, "ours")
    _check(theirs.path, "ours")
    _remove(ours.path, "theirs")
    _remove(theirs.path, "ours")
    assert os.listdir(ours.path) == os.listdir(theirs.path) == []
    for brick in bricks:
        assert os.listdir(brick) == [".glusterfs"], f"left on {brick}"


@timeout(180)
def test_linkto_files_are_their_owners_who_may_not_write_the_directory(box):
    bricks, theirs, ours = _their_volume(box)
    renamer, owner = 1000, 2000
    home = ours.path / "home"
    home.mkdir(mode=0o700)
    os.chown(home, renamer, renamer)
    for i in range(20):
        (home / f"old{i}").write_text(str(i))
        os.chown(home / f"old{i}", owner, owner)
        subprocess.run(["mv", f"old{i}", f"new{i}"], cwd=home, user=renamer, group=renamer, check=True)
    assert [(theirs.path / "home" / f"new{i}").read_text() for i in range(20)] == [str(i) for i in range(20)]
    found = [path.stat() for brick in bricks for path in (brick / "home").iterdir()]
    assert {(one.st_uid, one.st_gid) for one in found if stat.S_IMODE(one.st_mode) == stat.S_ISVTX} == {(owner, owner)}
