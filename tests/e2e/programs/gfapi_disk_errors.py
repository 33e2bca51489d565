"""Reads or writes one file through libgfapi and prints the outcome: "ok", or the name of the errno.

usage: gfapi_disk_errors.py HOST VOLUME read PATH     reads to the end of the file
       gfapi_disk_errors.py HOST VOLUME async PATH    reads 2 MiB in one call, as qemu-img does
       gfapi_disk_errors.py HOST VOLUME write PATH    writes 1 MiB and calls fsync
"""

import ctypes
import errno
import os
import queue
import sys
from ctypes import c_size_t, c_void_p

host, volume, action, path = map(os.fsencode, sys.argv[1:])
api = ctypes.CDLL("libgfapi.so.0", use_errno=True)
api.glfs_new.restype = api.glfs_open.restype = c_void_p
api.glfs_read.restype = api.glfs_write.restype = ctypes.c_ssize_t

fs = c_void_p(api.glfs_new(volume))
assert api.glfs_set_volfile_server(fs, b"tcp", host, 24007) == 0 and api.glfs_init(fs) == 0
fd = c_void_p(api.glfs_open(fs, path, os.O_RDWR))
assert fd, os.strerror(ctypes.get_errno())
if action == b"read":
    buffer = ctypes.create_string_buffer(48 << 10)
    while (result := api.glfs_read(fd, buffer, c_size_t(len(buffer)), 0)) == len(buffer):
        pass
elif action == b"async":
    done, buffer = queue.Queue(), ctypes.create_string_buffer(2 << 20)
    signature = ctypes.CFUNCTYPE(None, c_void_p, ctypes.c_ssize_t, c_void_p, c_void_p, c_void_p, use_errno=True)
    callback = signature(lambda _, count, *rest: done.put((count, ctypes.get_errno())))
    vector = (c_size_t * 2)(ctypes.addressof(buffer), len(buffer))
    assert api.glfs_preadv_async(fd, vector, 1, ctypes.c_long(0), 0, callback, None) == 0
    result, number = done.get()
    ctypes.set_errno(number)
else:
    result = api.glfs_write(fd, os.urandom(1 << 20), c_size_t(1 << 20), 0)
    if result >= 0:
        result = api.glfs_fsync(fd, None, None)
print("ok" if result >= 0 else errno.errorcode[ctypes.get_errno()], flush=True)
os._exit(0)
