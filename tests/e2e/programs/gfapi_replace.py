"""Calls glfs_h_replace. It reads commands from its input, and prints "ok" or the name of an errno for each.

    gfapi_replace.py SERVER VOLUME

    hold KEY PATH             keeps a handle of the file
    replace OLD NEW KEY       expects that file, or a free name if KEY is "-"
    count PATH CLIENT TARGET  increments this client's number in a counter until it is TARGET

A counter has one number for each client, both in its data and in the xattr user.count.
"""

import ctypes
import errno
import itertools
import os
import sys
from ctypes import c_size_t, c_ssize_t, c_void_p

lib = ctypes.CDLL("libgfapi.so.0", use_errno=True)
for function in (lib.glfs_new, lib.glfs_creat, lib.glfs_h_open, lib.glfs_h_lookupat):
    function.restype = c_void_p
for function in (lib.glfs_read, lib.glfs_write, lib.glfs_fgetxattr):
    function.restype = c_ssize_t
buffer = ctypes.create_string_buffer(4096)
GONE = (errno.ENOENT, errno.ESTALE)


def call(function, *arguments):
    result = function(*arguments)
    if result is None or result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), function.__name__)
    return c_void_p(result) if function.restype is c_void_p else result


def look_up(fs, path):
    return call(lib.glfs_h_lookupat, fs, None, path, None, 0)


def replace(fs, old, new, expected):
    call(lib.glfs_h_replace, fs, None, old, None, new, expected)


def read_counter(fs, handle):
    """Returns None if another client has replaced the file."""
    fd = None
    try:
        fd = call(lib.glfs_h_open, fs, handle, os.O_RDONLY)
        data = ctypes.string_at(buffer, call(lib.glfs_read, fd, buffer, c_size_t(len(buffer)), 0))
        xattr = ctypes.string_at(buffer, call(lib.glfs_fgetxattr, fd, b"user.count", buffer, c_size_t(len(buffer))))
    except OSError as error:
        if error.errno in GONE:
            return None
        raise
    finally:
        if fd:
            lib.glfs_close(fd)  # nothing was written, so it has nothing to report
    assert data == xattr, (data, xattr)
    return [int(number) for number in data.split()]


def write_counter(fs, path, numbers):
    text = " ".join(map(str, numbers)).encode()
    fd = call(lib.glfs_creat, fs, path, os.O_WRONLY | os.O_EXCL, 0o644)
    assert call(lib.glfs_write, fd, text, c_size_t(len(text)), 0) == len(text)
    call(lib.glfs_fsetxattr, fd, b"user.count", text, c_size_t(len(text)), 0)
    call(lib.glfs_fsync, fd, None, None)
    call(lib.glfs_close, fd)


def count(fs, path, client, target):
    """Fails if an acknowledged increment is missing, or if a refused one has taken effect."""
    possible = {0}
    for attempt in itertools.count():
        handle = look_up(fs, path)
        if (numbers := read_counter(fs, handle)) is not None:
            assert numbers[client] in possible, f"client {client} finds {numbers} instead of one of {possible}"
            if numbers[client] == target:
                lib.glfs_h_close(handle)
                return
            possible = {number for number in possible if number >= numbers[client]}
            numbers[client] += 1
            temporary = b"%s.%d.%d" % (path, client, attempt)
            write_counter(fs, temporary, numbers)
            try:
                replace(fs, temporary, path, handle)
                possible = {numbers[client]}
            except OSError as error:
                if error.errno == errno.ESTALE:
                    call(lib.glfs_unlink, fs, temporary)
                elif error.errno == errno.ENOTCONN:
                    possible.add(numbers[client])
                else:
                    raise
        lib.glfs_h_close(handle)


def main():
    server, volume = map(os.fsencode, sys.argv[1:])
    fs = call(lib.glfs_new, volume)
    call(lib.glfs_set_volfile_server, fs, b"tcp", server, 24007)
    call(lib.glfs_set_logging, fs, b"/dev/stderr", 4)
    call(lib.glfs_init, fs)
    handles, opened = {b"-": None}, []
    for line in sys.stdin.buffer:
        command, *words = line.split()
        try:
            if command == b"hold":
                handles[words[0]] = look_up(fs, words[1])
                opened.append(handles[words[0]])
            elif command == b"replace":
                replace(fs, words[0], words[1], handles[words[2]])
            else:
                count(fs, words[0], int(words[1]), int(words[2]))
            print("ok", flush=True)
        except OSError as error:
            print(errno.errorcode[error.errno], *([error.filename] if command == b"count" else []), flush=True)
    for handle in opened:
        lib.glfs_h_close(handle)
    call(lib.glfs_fini, fs)


if __name__ == "__main__":
    main()
