"""Clients of NFS and SMB that need no support from the kernel."""

import ctypes
import os


class NfsClient:
    """A connection of libnfs. With version 3 it reconnects by itself, and keeps its file handles."""

    def __init__(self, server, export, version):
        self._lib = lib = ctypes.CDLL("libnfs.so.13")
        lib.nfs_init_context.restype = ctypes.c_void_p
        lib.nfs_get_error.restype = ctypes.c_char_p
        lib.nfs_readdir.restype = ctypes.POINTER(ctypes.c_char_p)  # The name is the second member.
        self._context = ctypes.c_void_p(lib.nfs_init_context())
        self.call("set_version", version)
        lib.nfs_set_timeout(self._context, 600_000)
        self.call("mount", server, export)

    def call(self, name, *arguments):
        arguments = (one.encode() if isinstance(one, str) else one for one in arguments)
        result = getattr(self._lib, f"nfs_{name}")(self._context, *arguments)
        if result < 0:
            raise OSError(-result, f"{name}: {self._lib.nfs_get_error(self._context)}")
        return result

    def open(self, path, flags):
        self.call("open2", path, flags, 0o644, ctypes.byref(file := ctypes.c_void_p()))
        return file

    def create(self, path):
        """Writes to this file are stable: libnfs would not repeat others after a restart of the server."""
        self.call("create", path, os.O_RDWR | os.O_SYNC, 0o644, ctypes.byref(file := ctypes.c_void_p()))
        return file

    def write(self, file, offset, data):
        assert self.call("pwrite", file, ctypes.c_uint64(offset), ctypes.c_uint64(len(data)), data) == len(data)

    def read(self, file, offset, size):
        buffer = ctypes.create_string_buffer(size)
        count = self.call("pread", file, ctypes.c_uint64(offset), ctypes.c_uint64(size), buffer)
        return buffer.raw[:count]

    def close(self, file):
        self.call("close", file)

    def names_in(self, path):
        self.call("opendir", path, ctypes.byref(directory := ctypes.c_void_p()))
        names = set()
        while entry := self._lib.nfs_readdir(self._context, directory):
            names.add(entry[1].decode())
        self._lib.nfs_closedir(self._context, directory)
        return names
