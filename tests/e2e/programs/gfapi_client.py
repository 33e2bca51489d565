"""A libgfapi client that a test drives: gfapi_client.py HOST VOLUME.

Each line of input is a tuple of a function's name and its arguments. Each line of output is a tuple of an
errno (0 for success) and the function's result.
"""

import ast
import ctypes
import os
import struct
import sys

LIBRARY = ctypes.CDLL("libgfapi.so.0", use_errno=True)
POINTERS = {"new", "open", "creat", "opendir", "readdir", "h_lookupat", "h_open"}


def call(name, *arguments):
    function = getattr(LIBRARY, f"glfs_{name}")
    function.restype = ctypes.c_void_p if name in POINTERS else ctypes.c_int
    ctypes.set_errno(0)
    result = function(*(word.encode() if isinstance(word, str) else word for word in arguments))
    if result == -1 or (result is None and ctypes.get_errno() != 0):
        raise OSError(ctypes.get_errno(), name)
    return ctypes.c_void_p(result) if name in POINTERS else result


def read_and_close(file):
    parts, buffer = [], ctypes.create_string_buffer(1 << 20)
    while count := call("read", file, buffer, ctypes.c_size_t(len(buffer)), 0):
        parts.append(buffer.raw[:count])
    call("close", file)
    return b"".join(parts)


def read(path):
    return read_and_close(call("open", VOLUME, path, os.O_RDONLY))


def read_by_handle(path):
    """The path is looked up only the first time."""
    if path not in HANDLES:
        HANDLES[path] = call("h_lookupat", VOLUME, None, path, None, 0)
    return read_and_close(call("h_open", VOLUME, HANDLES[path], os.O_RDONLY))


def write(path, data, flags):
    file = call("creat", VOLUME, path, os.O_WRONLY | flags, 0o644)
    assert call("write", file, data, ctypes.c_size_t(len(data)), 0) == len(data)
    call("close", file)


def inode_numbers(path):
    directory, numbers = call("opendir", VOLUME, path), {}
    while (entry := call("readdir", directory)).value:
        numbers[ctypes.string_at(entry.value + 19).decode()] = ctypes.c_uint64.from_address(entry.value).value
    call("closedir", directory)
    return numbers


def links_after_rmdir(path):
    directory, stat = call("opendir", VOLUME, path), ctypes.create_string_buffer(256)
    call("rmdir", VOLUME, path)
    call("fstat", directory, stat)
    call("closedir", directory)
    return struct.unpack_from("16xQ" if os.uname().machine == "x86_64" else "20xI", stat)[0]


HANDLES = {}
VOLUME = call("new", sys.argv[2])
call("set_volfile_server", VOLUME, "tcp", sys.argv[1], 24007)
call("init", VOLUME)
for line in sys.stdin:
    name, *words = ast.literal_eval(line)
    try:
        print((0, globals()[name](*words)), flush=True)
    except OSError as error:
        print((error.errno, error.strerror), flush=True)
for handle in HANDLES.values():
    call("h_close", handle)
call("fini", VOLUME)
