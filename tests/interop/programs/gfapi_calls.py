"""Makes every libgfapi call that takes a path, a handle or a descriptor on every type of object.

    gfapi_calls.py VOLUME SERVER

Uses the libgfapi.so.0 that the loader finds. Each call gets a new object. Prints one line for each: its name, a
tab, what it returned, and the object's attributes afterwards.
"""

import ctypes as c
import errno
import os
import stat
import sys
import threading

api = c.CDLL("libgfapi.so.0", use_errno=True)
acl = c.CDLL("libacl.so.1")
acl.acl_from_text.restype = c.c_void_p
acl.acl_to_any_text.restype = c.c_char_p
P, L = c.c_void_p, c.c_long
POINTER_CALLS = """new open creat dup opendir readdir readdirplus realpath getcwd from_glfd object_copy h_lookupat
    h_creat h_creat_open h_mkdir h_mknod h_symlink h_open h_opendir h_create_from_handle h_acl_get
    xreaddirplus_get_stat xreaddirplus_get_object""".split()
ACCESS_ACL, DEFAULT_ACL = 0x8000, 0x4000
OWNER, STRANGER = 1000, 1001
TIMES = (L * 4)(1000, 0, 2000, 0)
CALLBACK = c.CFUNCTYPE(None, P, L, P, P, P)


class Stat(c.Structure):
    _fields_ = [("dev", L), ("ino", L), ("nlink", L), ("mode", c.c_uint), ("uid", c.c_uint), ("gid", c.c_uint),
                ("padding", c.c_uint), ("rdev", L), ("size", L), ("blksize", L), ("blocks", L), ("atime", L * 2),
                ("mtime", L * 2), ("rest", L * 5)]

    def __str__(self):
        size = "-" if stat.S_ISDIR(self.mode) else self.size
        mtime = self.mtime[0] if self.mtime[0] < 10_000 else "now"
        return f"[{self.mode:o} {self.uid}:{self.gid} links {self.nlink} size {size} dev {self.rdev:x} mtime {mtime}]"


class Failure(Exception):
    """The name of an errno."""


def call(name, *arguments):
    function = getattr(api, "glfs_" + name)
    function.restype = P if name in POINTER_CALLS else c.c_int
    c.set_errno(0)
    result = function(*(L(one) if isinstance(one, int) else one for one in arguments))
    if result is None or (name not in POINTER_CALLS and result < 0):
        raise Failure(errno.errorcode.get(c.get_errno(), "no errno"))
    return P(result) if name in POINTER_CALLS else result


def attempt(work, *arguments):
    try:
        result = work(*arguments)
    except Failure as failure:
        return str(failure)
    return "ok" if isinstance(result, P) else str(result)


def with_stat(name, *arguments, after=()):
    found = Stat()
    call(name, *arguments, c.byref(found), *after)
    return found


def with_text(name, *arguments, size=256, after=()):
    text = c.create_string_buffer(4096)
    length = call(name, *arguments, text, size, *after)
    return f"{length} {text.raw[:length] if size else ''}"


def xattr_names(name, *arguments):
    """Leaves out those that the translators keep for themselves."""
    names = c.create_string_buffer(4096)
    length = call(name, *arguments, names, 4096)
    return sorted(one for one in names.raw[:length].split(b"\0") if one.startswith((b"user.", b"trusted.test")))


def listing(fd, read):
    """`read` returns the address of the next struct dirent and what came with it, or None at the end."""
    found = []
    while entry := read(fd):
        name = c.string_at(entry[0] + 19)
        if name not in (b".", b".."):
            found.append((name, c.string_at(entry[0] + 18, 1)[0], str(entry[1])))
    return sorted(found)


def next_entry(name, with_attributes):
    def read(fd):
        found, entry, result = Stat(), c.create_string_buffer(512), P()
        attributes = [c.byref(found)] if with_attributes else []
        if name.endswith("_r"):
            call(name, fd, *attributes, entry, c.byref(result))
            KEPT.append(entry)
        else:
            try:
                result = call(name, fd, *attributes)
            except Failure as failure:
                if str(failure) not in ("no errno", "ENOENT"):
                    raise
        return result.value and (result.value, found if with_attributes else "")

    return read


def next_entry_with_handle(fd):
    extra, entry, result = P(), c.create_string_buffer(512), P()
    call("xreaddirplus_r", fd, 3, c.byref(extra), entry, c.byref(result))
    KEPT.append(entry)
    if not result.value or c.string_at(result.value + 19) in (b".", b".."):
        return result.value and (result.value, "")
    by_handle = with_stat("h_stat", FS, call("xreaddirplus_get_object", extra))
    return result.value, f"{Stat.from_address(call('xreaddirplus_get_stat', extra).value)} {by_handle}"


def asynchronous(name, *arguments):
    done, outcome = threading.Event(), []

    def end(_fd, result, _before, _after, _data):
        outcome.append("fails" if result < 0 else result)
        done.set()

    KEPT.append(CALLBACK(end))
    try:
        call(name + "_async", *arguments, KEPT[-1], None)
    except Failure:
        return "fails"  # whether at once or in the callback is not specified
    assert done.wait(30), f"{name} never called back"
    return outcome[0]


def acl_text(handle, kind):
    return acl.acl_to_any_text(call("h_acl_get", FS, handle, kind), None, ord(","), 8)  # numeric ids


def set_acl(handle, kind):
    call("h_acl_set", FS, handle, kind, P(acl.acl_from_text(b"u::rw-,u:77:r--,g::r--,m::r--,o::---")))
    return acl_text(handle, kind)


def mode_change():
    """A struct glfs_stat that sets the mode to 0600."""
    change = (c.c_uint * 40)()
    change[0], change[38] = 2, 0o600
    return change


def lock(name, fd, *more):
    return call(name, fd, 6, (c.c_short * 16)(1), *more)  # F_SETLK of a write lock on the whole file


def vector():
    KEPT.append(c.create_string_buffer(b"data"))
    return (L * 2)(c.addressof(KEPT[-1]), 4)


def from_handle(handle):
    identity = c.create_string_buffer(16)
    return with_stat("h_create_from_handle", FS, identity, call("h_extract_handle", handle, identity, 16))


def real_path(path):
    return c.string_at(call("realpath", FS, path, None)).rpartition(b"/")[2]


def change_directory(name, *arguments):
    call(name, *arguments)
    where = c.create_string_buffer(4096)
    call("getcwd", FS, where, 4096)
    call("chdir", FS, b"/")
    return where.value.rstrip(b"/").rpartition(b"/")[2]


# Each takes the path of the object.
BY_PATH = {
    "stat": lambda p: with_stat("stat", FS, p),
    "lstat": lambda p: with_stat("lstat", FS, p),
    "statvfs": lambda p: call("statvfs", FS, p, c.create_string_buffer(256)),
    **{f"access {mask}": lambda p, mask=mask: call("access", FS, p, mask) for mask in (0, 1, 2, 4)},
    **{f"open {flags:o}": lambda p, flags=flags: call("open", FS, p, flags)
       for flags in (os.O_RDONLY, os.O_RDWR, os.O_WRONLY | os.O_TRUNC, os.O_TRUNC, os.O_DIRECTORY, os.O_NOFOLLOW)},
    "creat": lambda p: call("creat", FS, p, os.O_RDWR, 0o600),
    "creat exclusive": lambda p: call("creat", FS, p, os.O_RDWR | os.O_EXCL, 0o600),
    "opendir": lambda p: call("opendir", FS, p),
    "truncate": lambda p: call("truncate", FS, p, 2),
    "chmod": lambda p: call("chmod", FS, p, 0o600),
    "chown": lambda p: call("chown", FS, p, 7, 8),
    "lchown": lambda p: call("lchown", FS, p, 7, 8),
    "utimens": lambda p: call("utimens", FS, p, TIMES),
    "lutimens": lambda p: call("lutimens", FS, p, TIMES),
    "setattr": lambda p: call("setattr", FS, p, mode_change(), 1),
    "setattr of the link": lambda p: call("setattr", FS, p, mode_change(), 0),
    "readlink": lambda p: with_text("readlink", FS, p),
    "readlink short": lambda p: with_text("readlink", FS, p, size=3),
    "realpath": real_path,
    "chdir": lambda p: change_directory("chdir", FS, p),
    "mkdir": lambda p: call("mkdir", FS, p, 0o700),
    "mknod": lambda p: call("mknod", FS, p, stat.S_IFIFO | 0o600, 0),
    "symlink": lambda p: call("symlink", FS, b"text", p),
    "unlink": lambda p: call("unlink", FS, p),
    "rmdir": lambda p: call("rmdir", FS, p),
    "link": lambda p: call("link", FS, p, p + b"2"),
    "link onto": lambda p: call("link", FS, p + b"-file", p),
    "rename": lambda p: call("rename", FS, p, p + b"2"),
    "rename a file onto": lambda p: call("rename", FS, p + b"-file", p),
    "rename a directory onto": lambda p: call("rename", FS, p + b"-directory", p),
    "stat below": lambda p: with_stat("stat", FS, p + b"/below"),
    "mkdir below": lambda p: call("mkdir", FS, p + b"/below", 0o700),
    **{f"{prefix}getxattr {name.decode()}": lambda p, prefix=prefix, name=name:
       with_text(prefix + "getxattr", FS, p, name)
       for prefix in ("", "l") for name in (b"user.test", b"trusted.test", b"user.absent", b"system.posix_acl_access")},
    **{f"{prefix}setxattr {name.decode()}": lambda p, prefix=prefix, name=name:
       call(prefix + "setxattr", FS, p, name, b"new", 3, 0)
       for prefix in ("", "l") for name in (b"user.test", b"trusted.test")},
    **{f"{prefix}removexattr {name.decode()}": lambda p, prefix=prefix, name=name:
       call(prefix + "removexattr", FS, p, name)
       for prefix in ("", "l") for name in (b"user.test", b"trusted.test")},
    "listxattr": lambda p: xattr_names("listxattr", FS, p),
    "llistxattr": lambda p: xattr_names("llistxattr", FS, p),
    **{f"parent {name}": lambda p, name=name:
       listing(call("opendir", FS, os.path.dirname(p)), next_entry(name, "plus" in name))
       for name in ("readdir", "readdir_r", "readdirplus", "readdirplus_r")},
    "parent xreaddirplus_r": lambda p: listing(call("opendir", FS, os.path.dirname(p)), next_entry_with_handle),
}

# Each takes the handle of the directory, in which the object is called "x".
BY_NAME = {
    "h_lookupat": lambda d: with_stat("h_lookupat", FS, d, b"x", after=[0]),
    "h_lookupat following": lambda d: with_stat("h_lookupat", FS, d, b"x", after=[1]),
    "h_creat": lambda d: with_stat("h_creat", FS, d, b"x", os.O_RDWR, 0o600),
    "h_creat_open": lambda d: with_stat("h_creat_open", FS, d, b"x", os.O_RDWR | os.O_EXCL, 0o600, after=[(P * 1)()]),
    "h_mkdir": lambda d: with_stat("h_mkdir", FS, d, b"x", 0o700),
    "h_mknod": lambda d: with_stat("h_mknod", FS, d, b"x", stat.S_IFIFO | 0o600, 0),
    "h_symlink": lambda d: with_stat("h_symlink", FS, d, b"x", b"text"),
    "h_unlink": lambda d: call("h_unlink", FS, d, b"x"),
    "h_rename": lambda d: call("h_rename", FS, d, b"x", d, b"x2"),
    "h_rename a file onto": lambda d: call("h_rename", FS, d, b"x-file", d, b"x"),
    "h_rename a directory onto": lambda d: call("h_rename", FS, d, b"x-directory", d, b"x"),
}

# Each takes the handle of the object, and that of its directory.
BY_HANDLE = {
    "h_stat": lambda h, _: with_stat("h_stat", FS, h),
    "h_getattrs": lambda h, _: with_stat("h_getattrs", FS, call("object_copy", h)),
    "h_create_from_handle": lambda h, _: from_handle(h),
    "h_statfs": lambda h, _: call("h_statfs", FS, h, c.create_string_buffer(256)),
    **{f"h_setattrs {what}": lambda h, _, valid=valid:
       call("h_setattrs", FS, h, c.byref(Stat(mode=0o600, uid=7, gid=8, mtime=(2000, 0))), valid)
       for what, valid in (("mode", 1), ("owner", 6), ("times", 0x30))},
    "h_truncate": lambda h, _: call("h_truncate", FS, h, 2),
    **{f"h_access {mask}": lambda h, _, mask=mask: call("h_access", FS, h, mask) for mask in (0, 1, 2, 4)},
    "h_readlink": lambda h, _: with_text("h_readlink", FS, h),
    "h_link": lambda h, d: call("h_link", FS, h, d, b"x2"),
    "h_open": lambda h, _: call("h_open", FS, h, os.O_RDWR),
    "h_opendir": lambda h, _: call("h_opendir", FS, h),
    "h_anonymous_read": lambda h, _: with_text("h_anonymous_read", FS, h, after=[0]),
    "h_anonymous_write": lambda h, _: call("h_anonymous_write", FS, h, b"data", 4, 7),
    "h_getxattrs names": lambda h, _: xattr_names("h_getxattrs", FS, h, None),
    **{f"h_getxattrs {name.decode()}": lambda h, _, name=name: with_text("h_getxattrs", FS, h, name)
       for name in (b"user.test", b"trusted.test", b"user.absent")},
    **{f"h_setxattrs {name.decode()}": lambda h, _, name=name: call("h_setxattrs", FS, h, name, b"new", 3, 0)
       for name in (b"user.test", b"trusted.test")},
    **{f"h_removexattrs {name.decode()}": lambda h, _, name=name: call("h_removexattrs", FS, h, name)
       for name in (b"user.test", b"trusted.test")},
    "h_acl_get": lambda h, _: acl_text(h, ACCESS_ACL),
    "h_acl_get default": lambda h, _: acl_text(h, DEFAULT_ACL),
    "h_acl_set": lambda h, _: set_acl(h, ACCESS_ACL),
    "h_acl_set default": lambda h, _: set_acl(h, DEFAULT_ACL),
    "h_lookupat below": lambda h, _: with_stat("h_lookupat", FS, h, b"below", after=[0]),
    "h_mkdir below": lambda h, _: with_stat("h_mkdir", FS, h, b"below", 0o700),
}

# Each takes an open descriptor. Only files and directories can be opened.
BY_DESCRIPTOR = {
    "fstat": lambda fd: with_stat("fstat", call("dup", fd)),
    "read": lambda fd: with_text("read", fd, after=[0]),
    "pread": lambda fd: with_text("pread", fd, after=[1, 0, None]),
    "readv": lambda fd: call("readv", fd, vector(), 1, 0),
    "preadv": lambda fd: call("preadv", fd, vector(), 1, 3, 0),
    "write": lambda fd: (call("write", fd, b"more data", 9, 0), call("fsync", fd, None, None)),
    "pwrite": lambda fd: (call("pwrite", fd, b"data", 4, 7, 0, None, None), call("fsync", fd, None, None)),
    "writev": lambda fd: (call("writev", fd, vector(), 1, 0), call("fsync", fd, None, None)),
    "pwritev": lambda fd: (call("pwritev", fd, vector(), 1, 7, 0), call("fsync", fd, None, None)),
    **{f"lseek {whence}": lambda fd, whence=whence: call("lseek", fd, 0, whence) for whence in (0, 1, 3, 4)},
    "fsync": lambda fd: call("fsync", fd, None, None),
    "fdatasync": lambda fd: call("fdatasync", fd, None, None),
    "ftruncate": lambda fd: call("ftruncate", fd, 2, None, None),
    "fallocate": lambda fd: call("fallocate", fd, 0, 0, 100),
    "discard": lambda fd: call("discard", fd, 0, 2),
    "zerofill": lambda fd: call("zerofill", fd, 0, 100),
    "fchmod": lambda fd: call("fchmod", fd, 0o600),
    "fchown": lambda fd: call("fchown", fd, 7, 8),
    "futimens": lambda fd: call("futimens", fd, TIMES),
    "fsetattr": lambda fd: call("fsetattr", fd, mode_change()),
    "fgetxattr": lambda fd: with_text("fgetxattr", fd, b"user.test"),
    "flistxattr": lambda fd: xattr_names("flistxattr", fd),
    "fsetxattr": lambda fd: call("fsetxattr", fd, b"user.test", b"new", 3, 0),
    "fremovexattr": lambda fd: call("fremovexattr", fd, b"user.test"),
    "fchdir": lambda fd: change_directory("fchdir", fd),
    "posix_lock": lambda fd: lock("posix_lock", fd),
    "file_lock": lambda fd: lock("file_lock", fd, 0),
    "pread_async": lambda fd: asynchronous("pread", fd, vector()[0], 4, 0, 0),
    "preadv_async": lambda fd: asynchronous("preadv", fd, vector(), 1, 0, 0),
    "fsync_async": lambda fd: asynchronous("fsync", fd),
    "fdatasync_async": lambda fd: asynchronous("fdatasync", fd),
    "ftruncate_async": lambda fd: asynchronous("ftruncate", fd, 2),
    "discard_async": lambda fd: asynchronous("discard", fd, 0, 2),
    "zerofill_async": lambda fd: asynchronous("zerofill", fd, 0, 100),
}


def make_file(path):
    fd = call("creat", FS, path, os.O_WRONLY, 0o644)
    call("write", fd, b"hello", 5, 0)
    call("fsync", fd, None, None)
    call("close", fd)


def make_node(kind, device=0):
    return lambda path: call("mknod", FS, path, kind | 0o644, device)


OBJECTS = {
    "file": make_file,
    "directory": lambda path: call("mkdir", FS, path, 0o755),
    "link to file": lambda path: call("symlink", FS, b"x-file", path),
    "link to directory": lambda path: call("symlink", FS, b"x-directory", path),
    "absolute link to file": lambda path: call("symlink", FS, path + b"-file", path),
    "dangling link": lambda path: call("symlink", FS, b"nowhere", path),
    "pipe": make_node(stat.S_IFIFO),
    "socket": make_node(stat.S_IFSOCK),
    # These numbers are reserved for local use, and lead to no device.
    "character device": make_node(stat.S_IFCHR, os.makedev(60, 1)),
    "block device": make_node(stat.S_IFBLK, os.makedev(60, 1)),
    "nothing": None,
}


def become(user):
    call("setfsuid", user)
    call("setfsgid", user)
    call("setfsgroups", 1, (c.c_uint * 1)(user))


def new_object(kind, name):
    """Returns the path of a new object of OWNER, in a directory that everyone may change."""
    become(0)
    directory = b"/%05d" % next(NUMBERS)
    call("mkdir", FS, directory, 0o777)
    path = directory + b"/x"
    made = []
    if "link to file" in kind or "onto" in name:
        made.append((make_file, path + b"-file"))
    if "link to directory" in kind or "directory onto" in name:
        made.append((OBJECTS["directory"], path + b"-directory"))
    if OBJECTS[kind]:
        made.append((OBJECTS[kind], path))
    for make, one in made:
        make(one)
        call("lchown", FS, one, OWNER, OWNER)
        if "xattr" in name:
            call("lsetxattr", FS, one, b"trusted.test", b"old", 3, 0)
            if make in (make_file, OBJECTS["directory"]):
                call("lsetxattr", FS, one, b"user.test", b"old", 3, 0)
    return path


def handle_of(path):
    return call("h_lookupat", FS, None, path, None, 0)


def trials():
    """Yields the call's name, the object's kind, how it is opened, the call, and what makes its arguments."""
    for kind, make in OBJECTS.items():
        for name, work in BY_PATH.items():
            yield name, kind, "", work, lambda path: [path]
        for name, work in BY_NAME.items():
            yield name, kind, "", work, lambda path: [handle_of(os.path.dirname(path))]
        for name, work in BY_HANDLE.items() if make else ():
            yield name, kind, "", work, lambda path: [handle_of(path), handle_of(os.path.dirname(path))]
    for name, work in BY_DESCRIPTOR.items():
        for how, flags in ((" open for reading", os.O_RDONLY), (" open for both", os.O_RDWR)):
            yield name, "file", how, work, lambda path, flags=flags: [call("open", FS, path, flags)]
        yield name, "directory", " open", work, lambda path: [call("opendir", FS, path)]


def main():
    call("set_volfile_server", FS, b"tcp", sys.argv[2].encode(), 24007)
    call("set_logging", FS, b"/dev/null", 0)
    call("init", FS)
    for user_name, user in (("root", 0), ("owner", OWNER), ("stranger", STRANGER)):
        for name, kind, how, work, arguments_of in trials():
            path = new_object(kind, name)
            arguments = arguments_of(path)
            become(user)
            print(f"{user_name}: {name}: {kind}{how}", end="\t", flush=True)
            outcome = attempt(work, *arguments)
            become(0)
            print(outcome, "then", *(attempt(with_stat, one, FS, path) for one in ("lstat", "stat")), flush=True)
    os._exit(0)  # GlusterFS's library takes ten seconds to end


KEPT = []  # memory that the library or a caller may still use
NUMBERS = iter(range(1_000_000))
FS = call("new", sys.argv[1].encode())
main()
