"""Works with every type of file through an NFS server, as an ordinary user. Needs libnfs.

    nfs_user.py SERVER EXPORT VERSION

The export has the directory "home", which belongs to USER, the directory "large" with LARGE entries, and the
directory "types". An assertion or an OSError says what is wrong.
"""

import ctypes as c
import errno
import os
import stat
import sys

USER, OTHER, LARGE = 1000, 1001, 1500
LIB = c.CDLL("libnfs.so.13")
LIB.nfs_init_context.restype = LIB.nfs_readdir.restype = c.c_void_p
LIB.nfs_get_error.restype = c.c_char_p


class Stat(c.Structure):
    _fields_ = [(name, c.c_uint64) for name in "dev ino mode nlink uid gid rdev size".split()]
    _fields_ += [("rest", c.c_uint64 * 16)]


class Entry(c.Structure):
    _fields_ = [("next", c.c_void_p), ("name", c.c_char_p), ("inode", c.c_uint64), ("type", c.c_uint32),
                ("mode", c.c_uint32)]


class Client:
    def __init__(self, user):
        server, export, version = sys.argv[1:]
        self.context = c.c_void_p(LIB.nfs_init_context())
        LIB.nfs_set_version(self.context, int(version))
        LIB.nfs4_set_client_name(self.context, f"user {user}".encode())
        LIB.nfs_set_dircache(self.context, 0)
        self("mount", server, export)
        LIB.nfs_set_uid(self.context, user)
        LIB.nfs_set_gid(self.context, user)

    def __call__(self, what, *arguments):
        arguments = [one.encode() if isinstance(one, str) else one for one in arguments]
        status = getattr(LIB, f"nfs_{what}")(self.context, *arguments)
        if status < 0:
            raise OSError(-status, f"{what}{arguments}: {LIB.nfs_get_error(self.context).decode()}")
        return status

    def lstat(self, path):
        found = Stat()
        self("lstat64", path, c.byref(found))
        return found

    def listing(self, path):
        """Returns the file type of each name."""
        directory, found = c.c_void_p(), {}
        self("opendir", path, c.byref(directory))
        while address := LIB.nfs_readdir(self.context, directory):
            entry = Entry.from_address(address)
            assert entry.name.decode() not in found, entry.name
            found[entry.name.decode()] = stat.S_IFMT(entry.mode)
        return {name: kind for name, kind in found.items() if name not in (".", "..")}

    def read(self, path):
        handle, data = c.c_void_p(), c.create_string_buffer(100)
        self("open", path, os.O_RDONLY, c.byref(handle))
        length = self("pread", handle, c.c_uint64(0), c.c_uint64(100), data)
        self("close", handle)
        return data.raw[:length]

    def create(self, path, data, mode):
        handle = c.c_void_p()
        self("open2", path, os.O_WRONLY | os.O_CREAT, mode, c.byref(handle))
        assert self("pwrite", handle, c.c_uint64(0), c.c_uint64(len(data)), data) == len(data)
        self("close", handle)

    def readlink(self, path):
        text = c.create_string_buffer(100)
        self("readlink", path, text, 100)
        return text.value.decode()


def is_denied(work, *arguments):
    try:
        work(*arguments)
    except OSError as error:
        return error.errno in (errno.EACCES, errno.EPERM)
    return False


def look_at_prepared_directories(user):
    kinds = {"file": stat.S_IFREG, "directory": stat.S_IFDIR, "pipe": stat.S_IFIFO, "socket": stat.S_IFSOCK,
             "character": stat.S_IFCHR, "block": stat.S_IFBLK, "granted": stat.S_IFREG, "private": stat.S_IFREG,
             **dict.fromkeys(("link", "dangling", "absolute", "loop"), stat.S_IFLNK)}
    assert user.listing("/types") == kinds, user.listing("/types")
    for name, kind in kinds.items():
        assert stat.S_IFMT(user.lstat(f"/types/{name}").mode) == kind, name
    assert user.readlink("/types/dangling") == "nowhere"
    assert user.read("/types/" + user.readlink("/types/link")) == b"content"
    assert is_denied(user.read, "/types/private")
    assert user.listing("/large").keys() == {f"entry-{number}" for number in range(LARGE)}


def make_and_remove(user, other):
    # With ACLs, Ganesha lets libnfs create files only in a new directory (docs/guide/nfs.md).
    user("mkdir", f"/home/kept{sys.argv[3]}")
    user.create(f"/home/kept{sys.argv[3]}/file", b"kept", 0o640)
    user("mkdir", "/home/directory")
    user.create("/home/directory/file", b"read-only", 0o644)
    user("chmod", "/home/directory/file", 0o444)
    user("link", "/home/directory/file", "/home/directory/hard")
    user("rename", "/home/directory/file", "/home/directory/renamed")
    user("symlink", "renamed", "/home/directory/link")
    user("rename", "/home/directory/link", "/home/directory/moved")
    found = user.lstat("/home/directory/hard")
    assert (stat.S_IMODE(found.mode), found.nlink, found.size) == (0o444, 2, 9), (found.mode, found.nlink, found.size)
    assert other.read("/home/directory/" + other.readlink("/home/directory/moved")) == b"read-only"
    assert is_denied(other, "unlink", "/home/directory/hard")
    assert is_denied(other.create, "/home/directory/another", b"", 0o644)
    assert user.listing("/home/directory").keys() == {"hard", "renamed", "moved"}
    for name in ("hard", "renamed", "moved"):
        user("unlink", f"/home/directory/{name}")
    user("rmdir", "/home/directory")


def main():
    user, other = Client(USER), Client(OTHER)
    look_at_prepared_directories(user)
    make_and_remove(user, other)
    if os.environ.get("HAS_ACLS"):
        assert user.read("/types/granted") == b"content"
    assert is_denied(other.read, "/types/granted")


main()
