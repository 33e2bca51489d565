"""Programs that work on a volume while it gets more copies, or another brick in the place of one: no call fails,
whatever they had open before."""

import os
import subprocess
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from e2e.last_copy_test import heal
from lib.kinds import create, for_kinds
from lib.shell import wait_for

AFTERWARDS_S = 3
TEXT = "x" * 1000


class Work:
    """What is done again and again: through open files, open directories, and by path."""

    def __init__(self, mount):
        self.mount = mount
        self.failures = Counter()
        self.rounds = 0
        for number in range(30):
            (mount / f"a{number}/b/c").mkdir(parents=True)
            (mount / f"a{number}/b/c/f").write_text(TEXT)
        self.files = [os.open(self.path(n) / "f", os.O_RDWR | os.O_APPEND) for n in range(10)]
        self.directories = [os.open(self.path(n), os.O_RDONLY) for n in range(10, 20)]

    def path(self, number):
        return self.mount / f"a{number}/b/c"

    def attempt(self, call, *arguments):
        try:
            return call(*arguments)
        except OSError as error:
            self.failures[f"{call.__name__}: {error.strerror}"] += 1
            return None

    def make(self, name, directory=None):
        os.close(os.open(name, os.O_CREAT | os.O_EXCL | os.O_WRONLY, dir_fd=directory))

    def once(self):
        self.rounds += 1
        fresh = self.mount / f"new{self.rounds}"
        self.attempt(os.mkdir, fresh)
        self.attempt(self.make, fresh / "f")
        self.attempt(os.rename, fresh / "f", fresh / "g")
        for file in self.files:
            self.attempt(os.write, file, b"y")
            self.attempt(os.pread, file, 10, 0)
        for directory in self.directories:
            self.attempt(os.listdir, directory)
            self.attempt(self.make, f"n{self.rounds}", directory)
        for number in range(20, 30):
            assert self.attempt((self.path(number) / "f").read_text) in (TEXT, None)
            self.attempt(self.make, self.path(number) / f"n{self.rounds}")

    def end(self):
        for handle in self.files + self.directories:
            self.attempt(os.close, handle)
        assert not self.failures, f"in {self.rounds} rounds: {dict(self.failures)}"
        for number in range(10):
            assert (self.path(number) / "f").read_text() == TEXT + "y" * self.rounds
        for number in range(10, 30):
            assert len(os.listdir(self.path(number))) == 1 + self.rounds


def work_through(box, form, bricks, change):
    """`change` gives the words of the command, for the volume and the names of new bricks."""
    volume, mount = box.mounted_volume(form=form, bricks=bricks)
    new = [f"{volume.node.address}:{volume.brick.parent}/new{number}" for number in range(4)]
    action, *words = change(volume, new)
    work = Work(mount)
    work.once()
    with ThreadPoolExecutor(1) as beside:
        command = beside.submit(volume.node.gluster, "volume", action, volume.name, *words, "force")
        while not command.done():
            work.once()
        command.result()
    end = time.monotonic() + AFTERWARDS_S
    while time.monotonic() < end:
        work.once()
    work.end()


def test_one_copy_becomes_three(box):
    work_through(box, (), 1, lambda _, new: ("add-brick", "replica", "3", *new[:2]))


def test_one_copy_becomes_two(box):
    work_through(box, (), 1, lambda _, new: ("add-brick", "replica", "2", new[0]))


def test_distributed_copies_become_three(box):
    work_through(box, (), 2, lambda _, new: ("add-brick", "replica", "3", *new))


def test_two_copies_become_three(box):
    work_through(box, ("replica", "2"), 2, lambda _, new: ("add-brick", "replica", "3", new[0]))


def test_two_copies_get_an_arbiter(box):
    work_through(
        box, ("replica", "2"), 2, lambda _, new: ("add-brick", "replica", "3", "arbiter", "1", new[0])
    )


def test_a_brick_is_replaced(box):
    work_through(
        box, ("replica", "3"), 3, lambda volume, new: ("replace-brick", volume.brick_name(2), new[0], "commit")
    )


def test_one_of_two_bricks_is_replaced(box):
    work_through(
        box, ("replica", "2"), 2, lambda volume, new: ("replace-brick", volume.brick_name(1), new[0], "commit")
    )


def test_cached_names_can_be_changed_before_heal_has_copied_them(box):
    """The kernel sends no lookup, so each change meets a name that only the first brick has."""
    volume, mount = box.mounted_volume("entry-timeout=600,attribute-timeout=600", form=("replica", "2"), bricks=2,
                                       volume_options=[("cluster.self-heal-daemon", "off")])
    volume.node.gluster("volume", "remove-brick", volume.name, "replica", "1", volume.brick_name(1), "force")
    changes = {
        "rename": (lambda d: os.rename(d / "f", d / "g"), "e g old sub"),
        "replace": (lambda d: os.rename(d / "f", d / "old"), "e old sub"),
        "move": (lambda d: os.rename(d / "f", d / "sub/f"), "e old sub"),
        "rename-dir": (lambda d: os.rename(d / "sub", d / "g"), "e f g old"),
        "replace-dir": (lambda d: os.rename(d / "sub", d / "e"), "e f old"),
        "link": (lambda d: os.link(d / "f", d / "g"), "e f g old sub"),
        "unlink": (lambda d: os.unlink(d / "f"), "e old sub"),
        "rmdir": (lambda d: os.rmdir(d / "e"), "f old sub"),
    }
    for name in changes:
        for directory in ("e", "sub"):
            (mount / name / directory).mkdir(parents=True)
        for file in ("f", "old"):
            (mount / name / file).write_text(file)
    new = [f"{volume.node.address}:{volume.brick.parent}/new{number}" for number in range(2)]
    volume.node.gluster("volume", "add-brick", volume.name, "replica", "3", *new, "force")
    time.sleep(AFTERWARDS_S)
    assert not (volume.brick.parent / "new0/rmdir/e").exists()
    failures = {}
    for name, (change, _) in changes.items():
        try:
            change(mount / name)
        except OSError as error:
            failures[name] = error.strerror
    assert not failures, failures
    for name, (_, expected) in changes.items():
        assert sorted(os.listdir(mount / name)) == expected.split(), name
    assert (mount / "replace/old").read_text() == (mount / "move/sub/f").read_text() == "f"


@for_kinds("single", "replica2")
def new_replicas_get_changes_that_arrive_after_heal(box, kind):
    volume, client = create(box.node(), kind), box.node(glusterd=False)
    check_changes_after_heal(volume, client, client.mount(volume.node, "vol"))


def check_changes_after_heal(volume, client, mount):
    """Delays the client's requests until heal has filled the new replicas."""
    (mount / "file").write_text("old")
    (mount / "other").write_text("old")
    new = [volume.brick.with_name(f"new{number}") for number in range(3 - len(volume.bricks))]
    delay = ["INPUT", "-s", client.address, "-j", "DROP"]
    script = 'exec 3<>file 4<other; echo; read go; printf new >&3; chmod 600 /dev/fd/4; sync file'
    writer = subprocess.Popen(["sh", "-c", script], cwd=mount.path, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    writer.stdout.readline()
    time.sleep(2)  # the locks of the first writes end
    volume.node.run(["iptables", "-A", *delay])
    writer.stdin.close()
    names = [f"{volume.node.address}:{path}" for path in new]
    volume.node.gluster("volume", "add-brick", "vol", "replica", "3", *names, "force")
    wait_for("the first heal", lambda: (new[0] / "file").exists() and (new[0] / "file").read_text() == "old")
    volume.node.run(["iptables", "-D", *delay])
    assert writer.wait(60) == 0
    volume.bricks = [*volume.bricks, *new]
    volume.node.gluster("volume", "heal", "vol")
    heal(volume)
    found = [((path / "file").read_text(), (path / "other").stat().st_mode & 0o777) for path in volume.bricks]
    assert found == [("new", 0o600)] * 3, found
