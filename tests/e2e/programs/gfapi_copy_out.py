"""Copies a tree out of a volume with libgfapi, with its owners, modes, times, hard links, ACLs and xattrs.

    gfapi_copy_out.py SERVER VOLUME PATH TARGET
"""

import ctypes
import os
import stat
import sys
from ctypes import c_int, c_long, c_size_t, c_ssize_t, c_uint, c_ulong, c_void_p

NAME_OFFSET = 19  # of d_name in struct dirent
lib = ctypes.CDLL("libgfapi.so.0", use_errno=True)
for function in (lib.glfs_new, lib.glfs_open, lib.glfs_opendir, lib.glfs_readdir):
    function.restype = c_void_p
for function in (lib.glfs_read, lib.glfs_readlink, lib.glfs_llistxattr, lib.glfs_lgetxattr):
    function.restype = c_ssize_t
buffer = ctypes.create_string_buffer(1 << 20)


class Stat(ctypes.Structure):
    """struct stat of x86-64."""

    _fields_ = [("dev", c_ulong), ("ino", c_ulong), ("nlink", c_ulong), ("mode", c_uint), ("uid", c_uint),
                ("gid", c_uint), ("padding", c_int), ("rdev", c_ulong), ("size", c_long), ("blksize", c_long),
                ("blocks", c_long), ("atime", c_long * 2), ("mtime", c_long * 2), ("rest", c_long * 5)]


def checked(result, path):
    if result is None or result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), path)
    return result


def fetch(function, path, *arguments, flags=()):
    """Calls a function that fills a buffer, and returns the bytes."""
    size = checked(function(*arguments, buffer, c_size_t(len(buffer)), *flags), path)
    return ctypes.string_at(buffer, size)


def names_in(fs, path):
    directory, names = c_void_p(checked(lib.glfs_opendir(fs, path), path)), []
    while entry := lib.glfs_readdir(directory):
        names.append(ctypes.string_at(entry + NAME_OFFSET))
    checked(lib.glfs_closedir(directory), path)
    return [name for name in names if name not in (b".", b"..")]


def copy_data(fs, path, target, size):
    fd = c_void_p(checked(lib.glfs_open(fs, path, os.O_RDONLY), path))
    with open(target, "xb") as file:
        while data := fetch(lib.glfs_read, path, fd, flags=(0,)):
            file.write(data)
        assert file.tell() == size, f"{path} has {file.tell()} bytes, but its size is {size}"
    checked(lib.glfs_close(fd), path)


def copy(fs, path, target, copies):
    status = Stat()
    checked(lib.glfs_lstat(fs, path, ctypes.byref(status)), path)
    if status.ino in copies:
        os.link(copies[status.ino], target)
        return
    copies[status.ino] = target
    if stat.S_ISDIR(status.mode):
        os.mkdir(target)
        for name in names_in(fs, path):
            copy(fs, path + b"/" + name, target + b"/" + name, copies)
    elif stat.S_ISREG(status.mode):
        copy_data(fs, path, target, status.size)
    elif stat.S_ISLNK(status.mode):
        os.symlink(fetch(lib.glfs_readlink, path, fs, path), target)
    else:
        os.mknod(target, status.mode, status.rdev)
    os.lchown(target, status.uid, status.gid)
    if not stat.S_ISLNK(status.mode):
        for name in fetch(lib.glfs_llistxattr, path, fs, path).split(b"\0"):
            if name.startswith((b"user.", b"system.posix_acl")):
                os.setxattr(target, name, fetch(lib.glfs_lgetxattr, path, fs, path, name))
        os.chmod(target, stat.S_IMODE(status.mode))
    mtime_ns = status.mtime[0] * 10**9 + status.mtime[1]
    os.utime(target, ns=(mtime_ns, mtime_ns), follow_symlinks=False)


def main():
    server, volume, path, target = map(os.fsencode, sys.argv[1:])
    fs = c_void_p(checked(lib.glfs_new(volume), volume))
    checked(lib.glfs_set_volfile_server(fs, b"tcp", server, 24007), server)
    checked(lib.glfs_set_logging(fs, b"/dev/stderr", 4), volume)
    checked(lib.glfs_init(fs), volume)
    copy(fs, path, target, {})
    checked(lib.glfs_fini(fs), volume)


if __name__ == "__main__":
    main()
