"""The kernel's NFS client keeps its open files, directories and locks on an exported mount."""

import contextlib
import errno
import fcntl
import itertools
import os
import shutil
from pathlib import Path

from lib.case import Skipped, alone, as_user, expect_errno, timeout
from lib.manual import ROOT
from lib.reexport import Ganesha
from lib.shell import run, wait_for

USER, GROUP = 1000, 2000


def require(file_system):
    if run(["modprobe", file_system], check=False).returncode != 0 \
            and f"\t{file_system}\n" not in Path("/proc/filesystems").read_text():
        raise Skipped(f"this kernel lacks {file_system}; a virtual machine with Debian's kernel has it")


@contextlib.contextmanager
def nfs_mount(box, source, options):
    point = box.new_mount_point()
    run(["mount", "-t", "nfs", "-o", f"{options},actimeo=1,softerr", source, point], timeout_s=300)
    try:
        yield point
    finally:
        run(["umount", "-l", point])


@contextlib.contextmanager
def without_leases():
    setting = Path("/proc/sys/fs/leases-enable")
    before = setting.read_text()
    setting.write_text("0")
    try:
        yield
    finally:
        setting.write_text(before)


class KernelServer:
    """Exports /srv/data of a node with the line that docs/guide/nfs.md shows."""

    def __init__(self, volume):
        require("nfsd")
        if not shutil.which("rpc.nfsd"):
            raise Skipped("nfs-kernel-server is not installed: tools/install-deps --deep")
        self._volume, self._node = volume, volume.node
        line, = (one for one in (ROOT / "docs/guide/nfs.md").read_text().splitlines() if "(rw,fsid=" in one)
        self._node.file("/run/exports").write_text(line.replace("10.0.0.", "10.98.0.") + "\n")
        self._shell("mount --bind /run/exports /etc/exports; mount -t tmpfs tmpfs /var/lib/nfs",
                    "mount -t tmpfs tmpfs /srv; mkdir -p /srv/data /run/rpcbind /var/lib/nfs/nfsdcld /run/rpc_pipefs",
                    "mount --bind /dev/null /etc/nfs.conf",  # Debian's ignores the groups that a client sends.
                    "touch /var/lib/nfs/etab /var/lib/nfs/rmtab; mount -t nfsd nfsd /proc/fs/nfsd",
                    "mount -t rpc_pipefs none /run/rpc_pipefs; rpcbind; nfsdcld -p /run/rpc_pipefs",
                    # The root of version 4 must be exportable too, which the machine's own may not be.
                    "echo '/srv *(ro,fsid=0,no_subtree_check)' >>/etc/exports; rpc.mountd")

    def _shell(self, *lines):
        self._node.run(["sh", "-ec", "\n".join(lines)], timeout_s=300)

    def start(self):
        helper = self._node.product.program("mount.glusterfs")
        self._shell(f"{helper} {self._node.address}:/{self._volume.name} /srv/data -o nfs-export",
                    "exportfs -r; rpc.nfsd --grace-time 30 --lease-time 20 4")

    def stop(self):
        self._shell("rpc.nfsd 0; exportfs -au; exportfs -f")
        wait_for("the unmount", lambda: self._node.run(["umount", "/srv/data"], check=False).returncode == 0)


class OpenWork:
    """A file and a directory that stay open, so that the client cannot replace their handles by new lookups."""

    def __init__(self, stack, folder):
        (folder / "a/b").mkdir(parents=True)
        self.directory = os.open(folder / "a/b", os.O_RDONLY)
        stack.callback(os.close, self.directory)
        self.file = os.open(folder / "a/b/file", os.O_RDWR | os.O_CREAT)
        stack.callback(os.close, self.file)
        self.content = b""

    def write(self, data):
        os.pwrite(self.file, data, len(self.content))
        self.content += data

    def go_on(self, step):
        self.write(step.encode() * 1000)
        os.fsync(self.file)
        os.posix_fadvise(self.file, 0, 0, os.POSIX_FADV_DONTNEED)
        found = os.pread(self.file, 1 << 20, 0)
        at = len(os.path.commonprefix([found, self.content]))
        assert found == self.content, (os.readlink(f"/proc/self/fd/{self.file}"), step, at, found[at:at + 40])
        os.mkdir(step, dir_fd=self.directory)
        assert step in os.listdir(self.directory)


def expect_locked(path):
    with open(path, "r+b") as file:
        expect_errno((errno.EAGAIN, errno.EACCES), fcntl.lockf, file, fcntl.LOCK_EX | fcntl.LOCK_NB)


def check_changes_of_another_client(work, through_nfs, direct):
    os.rename(direct / "a/b/file", direct / "renamed")
    os.rename(direct / "a/b", direct / "moved")
    work.content += b"from a mount"
    (direct / "renamed").write_bytes(work.content)
    wait_for("the new size", lambda: os.fstat(work.file).st_size == len(work.content))
    # A client that has a file open for writing keeps its pages, and would write the old end back.
    os.posix_fadvise(work.file, 0, 0, os.POSIX_FADV_DONTNEED)
    work.go_on("changed")
    assert (direct / "renamed").read_bytes() == work.content and (direct / "moved/changed").is_dir()
    for content in (b"a long first version", b"second"):
        (direct / "shared").write_bytes(content)
        wait_for("the new content", lambda content=content: (through_nfs / "shared").read_bytes() == content)
    os.chown(direct / "shared", 0, GROUP)
    os.chmod(direct / "shared", 0o640)
    wait_for("the new mode", lambda: (through_nfs / "shared").stat().st_mode & 0o777 == 0o640)
    as_user(USER, (through_nfs / "shared").read_bytes, groups=(GROUP,))
    as_user(USER, lambda: expect_errno(errno.EACCES, (through_nfs / "shared").read_bytes))


@alone
@timeout(1200)
def test_the_kernels_server_exports_a_mount(box):
    require("nfs")
    volume, other = box.mounted_volume(form=("replica", "3"), bricks=3)
    os.chmod(other.path, 0o777)
    server = KernelServer(volume)
    with without_leases(), contextlib.ExitStack() as stack:
        server.start()
        stack.callback(volume.node.run, ["rpc.nfsd", "0"])
        points = {name: stack.enter_context(nfs_mount(box, f"{volume.node.address}:{path}", options))
                  for name, path, options in (("3", "/srv/data", "vers=3,nolock"), ("4", "/data", "vers=4.2"))}
        works = {name: OpenWork(stack, point / name) for name, point in points.items()}
        fcntl.lockf(works["4"].file, fcntl.LOCK_EX)
        for name, work in works.items():
            work.go_on("first")
            other.drop_caches()
            work.go_on("dropped")
            check_changes_of_another_client(work, points[name] / name, other / name)
        server.stop()
        server.start()
        for name, work in works.items():
            work.go_on("remounted")
            assert (other / name / "renamed").read_bytes() == work.content
        expect_locked(other / "4/renamed")


class FailoverGanesha(Ganesha):
    text = (ROOT / "examples/failover/ganesha/ganesha.conf").read_text().replace("{", "{{").replace("}", "}}") \
        .replace("/srv/data", "{folder}").replace("10.0.0.", "10.98.0.").replace('Volume = "data"', 'Volume = "vol"')


def test_the_failover_example_honors_acls(box):
    volume, mount = box.mounted_volume()
    run(["mkdir", "-m", "777", mount / "share", mount / "cluster"])
    (mount / "share/file").write_text("text")
    run(["setfacl", "-m", f"u:{USER}:-", mount / "share/file"])
    server = FailoverGanesha(box, volume.node, mount.path)
    try:
        for version, (user, expected) in itertools.product((3, 4), ((USER + 1, "text"), (USER, ""))):
            url = f"nfs://{volume.node.address}/data/file?version={version}&uid={user}&gid={user}"
            assert volume.node.run(["nfs-cat", url], check=False).stdout == expected, url
    finally:
        server.stop()


@timeout(1200)
def test_version_4_keeps_its_lock_when_ganesha_moves_to_another_server(box):
    require("nfs")
    volume, other = box.mounted_volume()
    node = volume.node
    run(["mkdir", "-m", "777", other / "share", other / "cluster"])
    first, second = (node.mount(node, volume.name) for _ in range(2))
    server = FailoverGanesha(box, node, first.path)
    with contextlib.ExitStack() as stack:
        stack.callback(lambda: print(server.log()))
        work = OpenWork(stack, stack.enter_context(nfs_mount(box, f"{node.address}:/data", "vers=4.2")))
        fcntl.lockf(work.file, fcntl.LOCK_EX)
        work.go_on("first")
        node.run(["hostname", "successor"])
        first.abandon()
        server.stop()
        server = FailoverGanesha(box, node, second.path)
        work.go_on("moved")
        assert (other / "share/a/b/file").read_bytes() == work.content
        expect_locked(other / "share/a/b/file")
    server.stop()
