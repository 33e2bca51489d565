"""The file handles of the kernel, as an NFS server uses them."""

import contextlib
import ctypes
import os

_LIBC = ctypes.CDLL(None, use_errno=True)
_AT_FDCWD, _MS_REMOUNT, _BYTES_MAX = -100, 32, 128


def _checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def handle_of(path):
    """Returns the bytes of a struct file_handle."""
    handle = ctypes.create_string_buffer(bytes(ctypes.c_uint(_BYTES_MAX)), 8 + _BYTES_MAX)
    _checked(_LIBC.name_to_handle_at(_AT_FDCWD, bytes(path), handle, ctypes.byref(ctypes.c_int()), 0))
    return handle.raw


@contextlib.contextmanager
def opened(mount, handle, flags=os.O_RDONLY):
    with contextlib.ExitStack() as stack:
        stack.callback(os.close, root := os.open(mount.path, os.O_RDONLY))
        stack.callback(os.close, fd := _checked(_LIBC.open_by_handle_at(root, handle, flags)))
        yield fd


def read(mount, handle):
    with opened(mount, handle) as fd, open(fd, "rb", closefd=False) as file:
        return file.read()


def stat(mount, handle):
    with opened(mount, handle, os.O_PATH) as fd:
        return os.fstat(fd)


def path_of(mount, handle):
    """The path of a directory within the mount. The kernel finds it through the parents."""
    with opened(mount, handle) as fd:
        return os.path.relpath(os.readlink(f"/proc/self/fd/{fd}"), mount.path)


def forget_inodes(mount):
    """Makes the kernel drop the unused inodes of this mount only."""
    _checked(_LIBC.mount(None, bytes(mount.path), None, _MS_REMOUNT, None))
