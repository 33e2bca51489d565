"""Random operations from one seed, done on a local folder and on mounts of a volume, every result compared.

The same seed makes the same operations. Names come from a small pool, so that operations meet: things exist,
are directories, are open, have other links. Files stay open over unlink and rename and are used on.
lib.random_draws has other mixes of operations: for several users, and for close-to-open order.
"""

import contextlib
import ctypes
import dataclasses
import errno
import os
import random
import stat

from lib import users

NAMES = ["a", "b", "c", "ä ö", "x" * 200]
XATTRS = ["user.one", "user.two"]
_LIBC = ctypes.CDLL(None, use_errno=True)
_AT_FDCWD, _NOREPLACE, _EXCHANGE = -100, 1, 2


class Difference(AssertionError):
    """The two sides answered differently; names the seed, the step and what each said."""


@dataclasses.dataclass
class Step:
    """One operation: the name of a method of Side, and its arguments."""

    operation: str
    arguments: tuple
    names: list = ()  # whose attributes and folders are compared afterwards
    user: users.User = users.ROOT
    umask: int = 0
    turn: int = None  # chooses the mount; by default they alternate

    def __str__(self):
        return f"{self.operation}{_shorten(self.arguments)} as {self.user}, umask {self.umask:o}"


def _renameat2(old, new, flags):
    if _LIBC.renameat2(_AT_FDCWD, os.fsencode(old), _AT_FDCWD, os.fsencode(new), flags) != 0:
        raise OSError(ctypes.get_errno(), "renameat2")


def _attempt(call, *arguments):
    """What the call returned, or the name of its errno."""
    try:
        return call(*arguments)
    except OSError as error:
        return errno.errorcode.get(error.errno, error.errno)


def _attributes(path):
    """What must be the same on both sides; a directory's links and size are the file system's own business."""
    status = os.lstat(path)
    shown = [stat.filemode(status.st_mode), status.st_uid, status.st_gid]
    if not stat.S_ISDIR(status.st_mode):
        shown += [status.st_nlink, status.st_size]
    return shown


class Side:
    """One place where the operations are done: a folder, seen through one or more mounts in turn."""

    def __init__(self, roots, acls=False):
        self.roots = [str(root) for root in roots]
        self.compared_xattrs = [*XATTRS, "trusted.one", *((users.ACL_ACCESS, users.ACL_DEFAULT) if acls else ())]
        self.turn = 0
        self.open = {}

    def path(self, inside):
        return os.path.join(self.roots[self.turn % len(self.roots)], inside)

    def perform(self, step):
        """Returns the result of the step, or the name of its errno."""
        umask = os.umask(step.umask)
        try:
            with step.user.acting():
                return _attempt(getattr(self, step.operation), *step.arguments)
        finally:
            os.umask(umask)

    def agree(self, step, found, expected):
        """True when this side's result of the step is as good as the local one."""
        return found == expected

    # Each operation takes names below the root and plain values, and returns something comparable.

    def mkdir(self, name, mode):
        os.mkdir(self.path(name), mode)

    def rmdir(self, name):
        os.rmdir(self.path(name))

    def unlink(self, name):
        os.unlink(self.path(name))

    def create(self, name, flags, mode):
        os.close(os.open(self.path(name), os.O_CREAT | flags, mode))

    def open_slot(self, name, slot, flags, mode=0o644):
        self.close_slot(slot)
        self.open[slot] = os.open(self.path(name), flags | os.O_CREAT | os.O_NOFOLLOW, mode)

    def close_slot(self, slot):
        if slot in self.open:
            os.close(self.open.pop(slot))

    def _held(self, slot):
        if slot not in self.open:
            raise OSError(errno.EBADF, "nothing open there")
        return self.open[slot]

    def pwrite(self, slot, offset, size, byte):
        return os.pwrite(self._held(slot), bytes([byte]) * size, offset)

    def pread(self, slot, offset, size):
        return os.pread(self._held(slot), size, offset)

    def ftruncate(self, slot, size):
        os.ftruncate(self._held(slot), size)

    def fstat(self, slot):
        status = os.fstat(self._held(slot))
        return status.st_size, status.st_nlink, status.st_mode

    def fchmod(self, slot, mode):
        os.fchmod(self._held(slot), mode)

    def fchown(self, slot, uid, gid):
        os.fchown(self._held(slot), uid, gid)

    def fsetxattr(self, slot, key, value):
        os.setxattr(self._held(slot), key, value)

    def fgetxattr(self, slot, key):
        return os.getxattr(self._held(slot), key)

    def fsync(self, slot):
        os.fsync(self._held(slot))

    def fallocate(self, slot, offset, size):
        os.posix_fallocate(self._held(slot), offset, size)

    def append(self, name, size, byte):
        with open(self.path(name), "ab", buffering=0) as file:
            return file.write(bytes([byte]) * size)

    def read(self, name):
        with open(self.path(name), "rb", buffering=0) as file:
            return file.read()

    @contextlib.contextmanager
    def _opened(self, name, flags):
        fd = os.open(self.path(name), flags, 0o666)
        try:
            yield fd
        finally:
            os.close(fd)

    def write_at(self, name, flags, offset, size, byte):
        with self._opened(name, os.O_WRONLY | os.O_CREAT | flags) as fd:
            return os.pwrite(fd, bytes([byte]) * size, offset)

    def size_when_open(self, name):
        with self._opened(name, os.O_RDONLY) as fd:
            return os.fstat(fd).st_size, os.lseek(fd, 0, os.SEEK_END)

    def resize(self, name, size):
        with self._opened(name, os.O_WRONLY) as fd:
            os.ftruncate(fd, size)

    def replace(self, name, size, byte):
        self.write_at(name + ".new", os.O_EXCL, 0, size, byte)
        self.rename(name + ".new", name)

    def truncate(self, name, size):
        os.truncate(self.path(name), size)

    def rename(self, old, new):
        try:
            os.rename(self.path(old), self.path(new))
        except FileExistsError as error:  # so says XFS of a folder that is not empty; POSIX allows both
            raise OSError(errno.ENOTEMPTY, "not empty") from error

    def rename_without_replacing(self, old, new):
        _renameat2(self.path(old), self.path(new), _NOREPLACE)

    def link(self, old, new):
        os.link(self.path(old), self.path(new), follow_symlinks=False)

    def symlink(self, target, name):
        os.symlink(target, self.path(name))

    def readlink(self, name):
        return os.readlink(self.path(name))

    def mkfifo(self, name, mode):
        os.mkfifo(self.path(name), mode)

    def mknod(self, name):
        """Makes a device that behaves as /dev/null."""
        os.mknod(self.path(name), stat.S_IFCHR | 0o666, os.makedev(1, 3))

    def chmod(self, name, mode):
        if not os.path.islink(self.path(name)):
            os.chmod(self.path(name), mode)

    def chown(self, name, uid, gid):
        os.chown(self.path(name), uid, gid, follow_symlinks=False)

    def utime(self, name, seconds):
        os.utime(self.path(name), (seconds, seconds + 1), follow_symlinks=False)
        status = os.lstat(self.path(name))
        return status.st_atime_ns, status.st_mtime_ns

    def touch(self, name):
        os.utime(self.path(name), follow_symlinks=False)

    def remove_acl(self, name, key):
        """File systems differ in whether the removal of an ACL that does not exist is an error."""
        try:
            self.removexattr(name, key)
        except OSError as error:
            if error.errno != errno.ENODATA:
                raise

    def setxattr(self, name, key, value, flags):
        os.setxattr(self.path(name), key, value, flags, follow_symlinks=False)

    def getxattr(self, name, key):
        return os.getxattr(self.path(name), key, follow_symlinks=False)

    def removexattr(self, name, key):
        os.removexattr(self.path(name), key, follow_symlinks=False)

    def xattrs(self, name):
        return sorted(k for k in os.listxattr(self.path(name), follow_symlinks=False) if k in self.compared_xattrs)

    def xattr_values(self, name):
        return {key: self.getxattr(name, key) for key in self.xattrs(name)}

    def attributes(self, name):
        return _attributes(self.path(name))

    def listing(self, name):
        return sorted(os.listdir(self.path(name)))

    def tree(self):
        """Every name with its attributes, contents and xattrs."""
        found = {}
        for folder, folders, files in os.walk(self.path("")):
            for name in folders + files:
                path = os.path.join(folder, name)
                inside = os.path.relpath(path, self.path(""))
                plain = os.path.isfile(path) and not os.path.islink(path)
                contents = _attempt(self.read, inside) if plain else None
                found[inside] = (_attributes(path), contents, self.xattr_values(inside))
        return found

    def trees(self):
        """Yields the tree as each of the mounts shows it."""
        for self.turn in range(len(self.roots)):
            yield self.tree()


class Draw:
    """Draws Steps, all of which root performs."""

    def __init__(self, seed):
        self.rng = random.Random(seed)

    def name(self):
        depth = self.rng.choice((1, 1, 2, 2, 3))
        return "/".join(self.rng.choice(NAMES) for _ in range(depth))

    def next(self):
        rng, name, other = self.rng, self.name(), self.name()
        slot, size = rng.randrange(4), rng.choice((0, 1, 100, 4096, 5000, 70000))
        offset, byte = rng.choice((0, 1, 4095, 4096, 100000)), rng.randrange(1, 256)
        mode = rng.choice((0o644, 0o600, 0o755, 0o4755, 0o2770, 0o1777, 0o000))
        flags = rng.choice((os.O_RDWR, os.O_RDWR, os.O_RDWR | os.O_TRUNC, os.O_RDWR | os.O_EXCL,
                            os.O_RDWR | os.O_APPEND))  # fmt: skip
        key, value = rng.choice(XATTRS), bytes([byte]) * rng.randrange(0, 40)
        drawn = [
            (6, "mkdir", (name, rng.choice((0o755, 0o700, 0o2775)))), (2, "rmdir", (name,)), (4, "unlink", (name,)),
            (5, "create", (name, flags, mode)), (5, "open_slot", (name, slot, flags)), (1, "close_slot", (slot,)),
            (6, "pwrite", (slot, offset, size, byte)), (4, "pread", (slot, offset, size)),
            (2, "ftruncate", (slot, size)), (2, "fstat", (slot,)), (1, "fsync", (slot,)),
            (1, "fallocate", (slot, offset, size + 1)), (4, "append", (name, size, byte)), (4, "read", (name,)),
            (2, "truncate", (name, size)), (7, "rename", (name, other)), (2, "rename_without_replacing", (name, other)),
            (4, "link", (name, other)), (2, "symlink", (other, name)), (1, "readlink", (name,)),
            (1, "mkfifo", (name, 0o644)), (2, "chmod", (name, mode)),
            (1, "chown", (name, rng.choice((-1, 0, 1000)), rng.choice((-1, 0, 1000)))),
            (2, "utime", (name, rng.randrange(1, 2**31))),
            (2, "setxattr", (name, key, value, rng.choice((0, 0, os.XATTR_CREATE, os.XATTR_REPLACE)))),
            (1, "getxattr", (name, key)), (1, "removexattr", (name, key)), (1, "xattrs", (name,)),
        ]  # fmt: skip
        weights = [weight for weight, _, _ in drawn]
        _, operation, arguments = rng.choices(drawn, weights)[0]
        return Step(operation, arguments, [a for a in (name, other) if a in arguments])


def _shorten(value):
    text = repr(value)
    return text if len(text) < 300 else f"{text[:300]}… ({len(text)} characters)"


class Comparison:
    """Performs the same steps on two Sides, which are empty at the start. Its methods raise Difference."""

    def __init__(self, expected, found, seed):
        self.expected, self.found, self.seed = expected, found, seed
        self.history = []

    def run(self, draw, steps):
        try:
            for number in range(steps):
                step = draw.next()
                self.found.turn = number if step.turn is None else step.turn
                self._step(step)
            self._trees()
        finally:
            for side in (self.expected, self.found):
                for slot in list(side.open):
                    side.close_slot(slot)

    def _same(self, what, step):
        ours, theirs = self.found.perform(step), self.expected.perform(step)
        if not self.found.agree(step, ours, theirs):
            last = "\n  ".join(self.history[-12:])
            raise Difference(f"seed {self.seed}, step {len(self.history)}: {what} is {_shorten(ours)} on the mount, "
                             f"{_shorten(theirs)} locally, after\n  {last}")  # fmt: skip

    def _step(self, step):
        self.history.append(str(step))
        opens = step.operation in ("read", "append", "open_slot", "create")
        if opens and _is_special(self.expected.path(step.arguments[0])):
            return
        self._same("the answer", step)
        for name in step.names:
            self._same(f"lstat {name!r}", Step("attributes", (name,)))
            self._same(f"the listing of the folder of {name!r}", Step("listing", (os.path.dirname(name),)))

    def _trees(self):
        theirs = self.expected.tree()
        for ours in self.found.trees():
            for name in sorted(ours.keys() | theirs.keys()):
                if ours.get(name) != theirs.get(name):
                    raise Difference(f"seed {self.seed}, at the end: {name!r} is {_shorten(ours.get(name))} on the "
                                     f"mount, {_shorten(theirs.get(name))} locally")  # fmt: skip


def compare(local, mounts, seed, steps):
    """Does `steps` operations in the folder `local` and, by turns, through the folders `mounts`.

    All are empty at the start, and each of `mounts` shows the same folder. Raises Difference.
    """
    Comparison(Side([local]), Side(mounts), seed).run(Draw(seed), steps)


def _is_special(path):
    """True for a FIFO, whose open would wait, and for a device, which the mount options may forbid. Follows links."""
    try:
        return stat.S_IFMT(os.stat(path).st_mode) in (stat.S_IFIFO, stat.S_IFCHR)
    except OSError:
        return False
