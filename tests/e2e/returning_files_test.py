"""A file stays open while it migrates off a subvolume, changes, and migrates back as a new inode."""

import os

from lib import classes, rebalance
from lib.case import quick, timeout
from lib.volume import Volume

DISPERSE = ("disperse", "3", "redundancy", "1")


class Logs:
    """Files that are each open twice, and what they should contain."""

    def __init__(self, directory, count):
        self.directory, self.text = directory, b""
        self.names = [f"a{number}" for number in range(count)]
        self.writers = [os.open(directory / name, os.O_WRONLY | os.O_CREAT) for name in self.names]
        self.readers = []

    def open_readers(self):
        self.readers = [os.open(self.directory / name, os.O_RDONLY | os.O_DIRECT) for name in self.names]

    def add(self, word, fds=None):
        line = word.encode()
        for fd in fds or self.writers:
            assert os.pwrite(fd, line, len(self.text)) == len(line)
            os.fsync(fd)
        self.text += line

    def rename(self, prefix):
        new = [prefix + name[1:] for name in self.names]
        for before, after in zip(self.names, new):
            os.rename(self.directory / before, self.directory / after)
        self.names = new

    def check_readers(self):
        for fd in self.readers:
            assert os.pread(fd, 1 << 20, 0) == self.text

    def close(self):
        for fd in self.writers + self.readers:
            os.close(fd)


def places(volume):
    return {str(path).split("/")[-1][1:]: index
            for index, brick in enumerate(volume.bricks) for path in rebalance.data_files(brick)}


def go_and_return(box, form, bricks, is_idle_meanwhile, has_checksums=False):
    volume = Volume.create(box.node(), form=form, bricks=bricks)
    if has_checksums:
        volume.node.gluster("volume", "bitrot", "vol", "enable")
    mount, other = (volume.node.mount(volume.node, "vol") for _ in range(2))
    logs = Logs(mount.path, 8)
    logs.add("one")
    logs.open_readers()

    def migrate(prefix):
        logs.rename(prefix)
        volume.node.gluster("volume", "rebalance", "vol", "start", "force")
        rebalance.wait_until_done(volume, "rebalance", "vol")
        return places(volume)

    home = places(volume)
    assert migrate("b") != home, "no file has migrated"
    elsewhere = [os.open(other / name, os.O_WRONLY) for name in logs.names if is_idle_meanwhile]
    logs.add("two", elsewhere)
    logs.add("more", elsewhere)  # the first write may have reached the old inode too
    for fd in elsewhere:
        os.close(fd)
    assert migrate("a") == home
    if is_idle_meanwhile:
        logs.check_readers()
    logs.add("three")
    logs.check_readers()
    logs.close()
    fresh = volume.node.mount(volume.node, "vol")
    for name in logs.names:
        assert (fresh / name).read_bytes() == logs.text, name


@quick
def test_a_descriptor_in_use_on_dispersed_subvolumes(box):
    go_and_return(box, DISPERSE, 6, False)


def test_an_idle_descriptor_on_dispersed_subvolumes(box):
    go_and_return(box, DISPERSE, 6, True)


def test_an_idle_descriptor_on_replicas_with_checksums(box):
    go_and_return(box, ("replica", "2"), 4, True, has_checksums=True)


def test_an_idle_descriptor_on_plain_bricks(box):
    go_and_return(box, (), 2, True)


@timeout(180)
def test_an_open_log_returns_to_a_dispersed_class(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    classes.add_class(volume, "cold", 3, DISPERSE)
    classes.command(volume, "rule", "add", "aged", "cold", "older-than", "30d")
    mount = volume.node.mount(volume.node, "vol")
    logs = Logs(mount.path, 1)
    for word, wanted in (("one", "cold"), ("two", "default"), ("three", "cold")):
        logs.add(word)
        logs.add("more")
        if wanted == "cold":
            os.utime(mount / "a0", (1e9, 1e9))
        classes.run(volume)
        assert list(classes.classes_on_bricks(volume).values()) == [wanted]
    logs.add("four")
    logs.close()
    assert (volume.node.mount(volume.node, "vol") / "a0").read_bytes() == logs.text
