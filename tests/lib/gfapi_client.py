"""A small program with libgfapi that a test drives line by line, as any user and with any volfile key."""

import subprocess

from lib import gfapi

PROGRAM = """
import ctypes, errno, fcntl, os, sys
from ctypes import c_size_t, c_void_p
lib = ctypes.CDLL("libgfapi.so.0", use_errno=True)
lib.glfs_new.restype = lib.glfs_creat.restype = lib.glfs_opendir.restype = lib.glfs_readdir.restype = c_void_p
lib.glfs_telldir.restype = ctypes.c_long
files = {}
def outcome(status):
    return "ok" if status >= 0 else errno.errorcode[ctypes.get_errno()]
fs = c_void_p(lib.glfs_new(sys.argv[2].encode()))
lib.glfs_set_volfile_server(fs, b"tcp", sys.argv[1].encode(), 24007)
lib.glfs_set_logging(fs, b"/dev/null", 0)
print(outcome(lib.glfs_init(fs)), flush=True)
for line in sys.stdin:
    verb, *words = line.encode().split()
    buffer = ctypes.create_string_buffer(1 << 16)
    if verb == b"mkdir":
        answer = outcome(lib.glfs_mkdir(fs, words[0], 0o755))
    elif verb == b"mkdir-in-child":
        child = os.fork()
        if child == 0:
            os._exit(lib.glfs_mkdir(fs, words[0], 0o755) != 0)
        answer = "failed" if os.waitpid(child, 0)[1] else "ok"
    elif verb == b"create":
        fd = lib.glfs_creat(fs, words[0], os.O_WRONLY | os.O_EXCL, 0o644)
        is_written = fd and lib.glfs_write(c_void_p(fd), b"x", c_size_t(1), 0) == 1
        answer = outcome(lib.glfs_close(c_void_p(fd)) if is_written else -1)
    elif verb == b"open":  # creates the file, and keeps it open for the four verbs below
        files[words[0]] = c_void_p(lib.glfs_creat(fs, words[0], os.O_RDWR, 0o644))
        answer = outcome(0 if files[words[0]] else -1)
    elif verb == b"write":
        answer = outcome(lib.glfs_write(files[words[0]], words[1], c_size_t(len(words[1])), 0))
    elif verb == b"fsync":
        answer = outcome(lib.glfs_fsync(files[words[0]], None, None))
    elif verb == b"lock":  # waits for a write lock on the whole file
        whole = ctypes.create_string_buffer(bytes(ctypes.c_short(fcntl.F_WRLCK)), 64)
        answer = outcome(lib.glfs_posix_lock(files[words[0]], fcntl.F_SETLKW, whole))
    elif verb == b"close":
        answer = outcome(lib.glfs_close(files.pop(words[0])))
    elif verb == b"exit":  # without closing its files
        print("ok", flush=True)
        sys.exit()
    elif verb == b"fini":
        answer = outcome(lib.glfs_fini(fs))
    elif verb == b"pid":
        answer = os.getpid()
    elif verb == b"truncate":
        answer = outcome(lib.glfs_truncate(fs, words[0], ctypes.c_long(0)))
    elif verb == b"grow":  # creates the file, and writes that many MiB of the letter g
        fd, block = c_void_p(lib.glfs_creat(fs, words[0], os.O_WRONLY, 0o644)), b"g" * (1 << 20)
        left, written = int(words[1]) << 20, 0
        while left and (written := lib.glfs_write(fd, block, c_size_t(min(left, len(block))), 0)) > 0:
            left -= written
        answer = outcome(-1 if written < 0 else lib.glfs_close(fd))
    elif verb == b"opendir":
        directory = c_void_p(lib.glfs_opendir(fs, words[0]))
        answer = outcome(0 if directory else -1)
    elif verb == b"fsyncdir":
        answer = outcome(lib.glfs_fsync(directory, None, None))
    elif verb == b"reopendir":  # continues the listing through a new descriptor, as NFS-Ganesha does
        position = ctypes.c_long(lib.glfs_telldir(directory))
        lib.glfs_closedir(directory)
        directory = c_void_p(lib.glfs_opendir(fs, words[0]))
        lib.glfs_seekdir(directory, position)
        answer = outcome(0 if directory else -1)
    elif verb == b"readdir":  # up to that many names, or the error
        names = []
        ctypes.set_errno(0)
        while len(names) < int(words[0]) and (entry := lib.glfs_readdir(directory)):
            names.append(ctypes.string_at(entry + 19).decode())
            ctypes.set_errno(0)
        answer = outcome(-1) if ctypes.get_errno() else " ".join(["ok", *names])
    elif verb == b"rmdir":
        answer = outcome(lib.glfs_rmdir(fs, words[0]))
    elif verb == b"volfile-has":
        lib.glfs_get_volfile(fs, buffer, c_size_t(len(buffer)))
        answer = "yes" if words[0] in buffer.value else "no"
    elif verb == b"unlink":
        answer = outcome(lib.glfs_unlink(fs, words[0]))
    elif verb == b"getxattr":
        answer = outcome(lib.glfs_getxattr(fs, *words, buffer, c_size_t(len(buffer))))
    elif verb == b"setxattr":
        answer = outcome(lib.glfs_setxattr(fs, *words, c_size_t(len(words[2])), 0))
    elif verb == b"has-password":
        lib.glfs_get_volfile(fs, buffer, c_size_t(len(buffer)))
        assert b"protocol/client" in buffer.value
        answer = "yes" if b"option password" in buffer.value else "no"
    print(answer, flush=True)
os._exit(0)
"""


def as_uid(uid):
    """The words before a command that make it run as that user."""
    return ["setpriv", "--reuid", str(uid), "--regid", str(uid), "--clear-groups"]


class GfapiClient:
    """Runs on `node`. `status` is "ok", or the name of the errno of glfs_init."""

    def __init__(self, node, server, key, uid=0):
        words = [*as_uid(uid), *gfapi.PYTHON, "-c", PROGRAM, server.address, key]
        self._process = node.start(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.status = self._answer()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.communicate(timeout=60)

    def ask(self, *words):
        print(*words, file=self._process.stdin, flush=True)
        return self._answer()

    def _answer(self):
        line = self._process.stdout.readline()
        assert line, "the program with libgfapi has ended"
        return line.strip()
