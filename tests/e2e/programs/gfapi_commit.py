"""Writes, closes and syncs a file as NFS-Ganesha does, and prints whether each of two syncs has succeeded.

    gfapi_commit.py SERVER VOLUME PATH
"""

import ctypes
import os
import sys
from ctypes import c_size_t, c_void_p

lib = ctypes.CDLL("libgfapi.so.0")
for function in (lib.glfs_new, lib.glfs_h_open, lib.glfs_h_lookupat):
    function.restype = c_void_p
server, volume, path = map(os.fsencode, sys.argv[1:])
fs = c_void_p(lib.glfs_new(volume))
lib.glfs_set_volfile_server(fs, b"tcp", server, 24007)
assert lib.glfs_init(fs) == 0
handle = c_void_p(lib.glfs_h_lookupat(fs, None, path, None, 0))
writer = c_void_p(lib.glfs_h_open(fs, handle, os.O_WRONLY))
assert lib.glfs_write(writer, bytes(65536), c_size_t(65536), 0) == 65536
lib.glfs_close(writer)
committer = c_void_p(lib.glfs_h_open(fs, handle, os.O_WRONLY))
print(*(lib.glfs_fsync(committer, None, None) == 0 for _ in range(2)))
lib.glfs_close(committer)
lib.glfs_h_close(handle)
lib.glfs_fini(fs)
