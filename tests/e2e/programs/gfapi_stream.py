"""Streams a file through libgfapi: SERVER VOLUME (write | append | read) NAME CALL_BYTES LOCAL_FILE.

Prints an empty line when the file is open, and waits for one before it begins. Prints another when it has closed it.
"""

import ctypes
import os
import sys
from ctypes import c_long, c_size_t, c_void_p
from pathlib import Path

server, volume, verb, name, call_bytes, local = sys.argv[1:]
size, content = int(call_bytes), Path(local).read_bytes()
lib = ctypes.CDLL("libgfapi.so.0")
lib.glfs_new.restype = lib.glfs_open.restype = c_void_p
fs = c_void_p(lib.glfs_new(volume.encode()))
lib.glfs_set_volfile_server(fs, b"tcp", server.encode(), 24007)
assert lib.glfs_init(fs) == 0
flags = {"write": os.O_WRONLY, "append": os.O_WRONLY | os.O_APPEND, "read": os.O_RDONLY}[verb]
file = c_void_p(lib.glfs_open(fs, name.encode(), flags))
assert file
input("\n")
buffer = ctypes.create_string_buffer(size)
for offset in range(0, len(content), size):
    part = content[offset:offset + size]
    if verb == "read":
        assert lib.glfs_read(file, buffer, c_size_t(size), 0) == len(part) and buffer.raw.startswith(part), offset
    else:
        assert lib.glfs_write(file, part, c_size_t(len(part)), 0) == len(part), offset
assert lib.glfs_lseek(file, c_long(0), os.SEEK_CUR) == lib.glfs_lseek(file, c_long(0), os.SEEK_END)
assert lib.glfs_close(file) == 0
print(flush=True)
lib.glfs_fini(fs)
