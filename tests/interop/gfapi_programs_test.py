"""Programs of Debian, as they are, on our libgfapi; each also while a brick is killed."""

import contextlib
import os
import re
import subprocess
import time
from pathlib import Path

from lib import gfapi
from lib.case import timeout
from lib.product import MULTIARCH
from lib.shell import run, wait_for
from lib.volume import Volume

LIBRARIES = Path("/usr/lib") / MULTIARCH
DEBIANS = LIBRARIES / "libgfapi.so.0"
QEMU_BLOCK = LIBRARIES / "qemu/block-gluster.so"
SAMBA_MODULE = LIBRARIES / "samba/vfs/glusterfs.so"
GANESHA_MODULE = LIBRARIES / "ganesha/libfsalgluster.so"
TGT_MODULE = "/usr/lib/tgt/backing-store/bs_glfs.so"
UWSGI_MODULE = "/usr/lib/uwsgi/plugins/glusterfs_plugin.so"
LIBVIRT = LIBRARIES / "libvirt"
LIBVIRT_MODULE = LIBVIRT / "storage-backend/libvirt_storage_backend_gluster.so"


def _replica_3(box):
    node = box.node()
    return Volume.create(node, form=("replica", "3"), bricks=3)


class BrickOutage:
    """A brick is killed while the block runs, and comes back at its end."""

    def __init__(self, volume, after_s=1.0):
        self.volume, self.after_s = volume, after_s

    def __enter__(self):
        time.sleep(self.after_s)
        self.volume.kill_brick(index=1)

    def __exit__(self, *_):
        self.volume.restart_brick()


@contextlib.contextmanager
def serving(node, words, *logs, **options):
    """A daemon that runs while the block does; when that fails, the ends of the logs are printed."""
    server = node.start(words, **options)
    try:
        yield server
    except BaseException:
        for log in logs:
            print(log.read_text(errors="replace")[-6000:] if log.exists() else f"no {log}")
        raise
    finally:
        server.kill()
        server.wait()


# -- The interface ----------------------------------------------------------------------------------


def _symbols(library):
    lines = run(["nm", "-D", "--with-symbol-versions", "--defined-only", library]).stdout.splitlines()
    # Only some linkers add an absolute symbol for the name of each version.
    return {line.split()[2] for line in lines if line.split()[1] != "A"}


def test_every_symbol_has_debians_versions(box):
    ours = box.ours.installed() / f"lib/{MULTIARCH}/libgfapi.so.0"
    missing = _symbols(DEBIANS) - _symbols(ours)
    assert not missing, f"not exported: {sorted(missing)}"
    extra = {name for name in _symbols(ours) - _symbols(DEBIANS) if "GFAPI_11" not in name}
    extra -= {"glfs_h_replace@@ASHLAR_0.2"}
    assert not extra, f"exported beyond Debian's: {sorted(extra)}"
    report = run(["abidiff", "--no-added-syms", DEBIANS, ours], check=False)
    incompatible = 8  # a bit of abidiff's exit status
    assert not report.returncode & incompatible, report.stdout


# -- QEMU -------------------------------------------------------------------------------------------


def test_qemu(box):
    volume = _replica_3(box)
    node = volume.node
    gfapi.check_library(node, QEMU_BLOCK)
    mount = node.mount(node, volume.name)
    url = f"gluster://{node.address}/{volume.name}"
    disk = box.local("disks") / "source.raw"
    with open(disk, "wb") as file:
        for start in (1, 77, 290):
            file.seek(start << 20)
            file.write(os.urandom(3 << 20))
        file.truncate(300 << 20)

    def qemu(*words):
        result = node.run(words)
        lines = (result.stdout + result.stderr).splitlines()  # with the library's log
        text = "\n".join(line for line in lines if not line.startswith(("[20", "No errors were found")))
        assert not re.search("error|failed", text, re.I), text
        return result.stdout

    # Thin disks that were made on the mount, in every way that QEMU caches.
    for cache in ("none", "writeback"):
        name = f"thin-{cache}.qcow2"
        qemu("qemu-img", "create", "-f", "qcow2", mount / name, "1G")
        steps = ["read 0 64k", "write -P 7 1M 64k", "read -P 7 1M 64k", "read -P 0 512M 64k", "write -z 8M 1M",
                 "discard 1M 64k", "flush"]  # fmt: skip
        qemu("qemu-io", "-f", "qcow2", "-t", cache, *(w for s in steps for w in ("-c", s)), f"{url}/{name}")
        qemu("qemu-img", "check", "-f", "qcow2", f"{url}/{name}")
        qemu("qemu-img", "check", "-f", "qcow2", mount / name)
    session = node.start(["qemu-io", "-f", "qcow2", f"{url}/thin-none.qcow2"], text=True,
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)  # fmt: skip
    session.stdin.write("write -P 5 2M 1M\n")
    session.stdin.flush()
    wait_for("the first write", lambda: "wrote" in session.stdout.readline())
    with BrickOutage(volume, after_s=0):
        out = session.communicate("write -P 6 3M 1M\nread -P 5 2M 1M\nread -P 6 3M 1M\nflush\nquit\n", timeout=60)[0]
        assert out.count("read 1048576/1048576") == 2 and "failed" not in out, out
        qemu("qemu-img", "convert", "-f", "raw", "-O", "qcow2", disk, f"{url}/full.qcow2")
    qemu("qemu-img", "check", "-f", "qcow2", mount / "thin-none.qcow2")
    for mode in ("falloc", "full"):
        qemu("qemu-img", "create", "-f", "raw", "-o", f"preallocation={mode}", f"{url}/{mode}.raw", "16M")
        assert (mount / f"{mode}.raw").stat().st_blocks * 512 >= 16 << 20
    qemu("qemu-img", "convert", "-f", "raw", "-O", "raw", disk, f"{url}/full.raw")
    qemu("qemu-img", "compare", "-f", "raw", "-F", "qcow2", disk, mount / "full.qcow2")
    run(["cmp", disk, mount / "full.raw"])


# -- fio --------------------------------------------------------------------------------------------


@timeout(300)
def test_fio(box):
    volume = _replica_3(box)
    node = volume.node
    gfapi.check_library(node, "/usr/bin/fio")
    for engine, depth in (("gfapi", 1), ("gfapi_async", 16)):
        words = ["fio", "--name", engine, f"--ioengine={engine}", f"--iodepth={depth}", f"--volume={volume.name}",
                 f"--brick={node.address}", f"--filename={engine}", "--rw=randrw", "--bs=4k", "--size=64m",
                 "--verify=crc32c", "--verify_fatal=1", "--io_size=96m"]  # fmt: skip
        child = node.start(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        with BrickOutage(volume):
            out = child.communicate(timeout=250)[0]
        assert child.returncode == 0 and "err= 0" in out, out


# -- Samba ------------------------------------------------------------------------------------------

SMB_CONF = """
[global]
  security = user
  map to guest = Bad User
  guest account = root
  load printers = no
  disable spoolss = yes
  pid directory = {run}
  lock directory = {run}
  state directory = {run}
  cache directory = {run}
  private dir = {run}
  ncalrpc dir = {run}/ncalrpc
  log file = {run}/log.%m
  server multi channel support = no
[share]
  guest ok = yes
  read only = no
"""
SHARE_BY_LIBRARY = """
  path = /
  vfs objects = acl_xattr glusterfs
  kernel share modes = no
  glusterfs:volume = {volume}
  glusterfs:volfile_server = {server}
  glusterfs:logfile = {run}/gfapi.log
"""
SHARE_OF_MOUNT = """
  path = {mount}
  vfs objects = acl_xattr glusterfs_fuse
"""


@timeout(240)
def test_samba(box):
    volume = _replica_3(box)
    gfapi.check_library(volume.node, SAMBA_MODULE)
    _share(box, volume, SHARE_BY_LIBRARY)


@timeout(240)
def test_samba_on_a_mount(box):
    volume = _replica_3(box)
    _share(box, volume, SHARE_OF_MOUNT, mount=volume.node.mount(volume.node, volume.name, "acl").path)


def _share(box, volume, share, **places):
    """Works on the volume through Samba, and looks at it from a mount of its own."""
    node = volume.node
    mount = node.mount(node, volume.name)
    state = box.local("samba")
    config = state / "smb.conf"
    config.write_text((SMB_CONF + share).format(run=state, volume=volume.name, server=node.address, **places))
    content = os.urandom(20 << 20)
    (state / "file").write_bytes(content)

    client = ["smbclient", "-s", config, f"//{node.address}/share", "-N"]

    def smb(*commands, check=True):
        result = node.run([*client, "-c", "; ".join(commands)], check=check, timeout_s=60)
        assert not check or "NT_STATUS" not in result.stdout, result.stdout
        return result.stdout

    words = ["smbd", "--foreground", "--no-process-group", "-s", config, "--debug-stdout"]
    with serving(node, words, state / "out", state / "gfapi.log",
                 stdout=open(state / "out", "w"), stderr=subprocess.STDOUT):  # fmt: skip
        wait_for("smbd", lambda: "blocks" in smb("ls", check=False), timeout_s=60)
        smb("mkdir Folder", f"put {state}/file Folder/File", "rename Folder/File Folder/Moved")
        assert "Moved" in smb("cd folder", "ls moved")  # without regard to case
        smb(f"get Folder/Moved {state}/back")
        assert (state / "back").read_bytes() == content
        assert (mount / "Folder/Moved").read_bytes() == content
        session = node.start(client, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT)  # fmt: skip
        session.stdin.write(f"put {state}/file second\n")
        session.stdin.flush()
        wait_for("the first file", lambda: (mount / "second").exists())
        with BrickOutage(volume, after_s=0):
            out = session.communicate(f"get second {state}/again\nput {state}/file third\nquit\n", timeout=60)[0]
            assert "NT_STATUS" not in out, out
        assert (state / "again").read_bytes() == (mount / "third").read_bytes() == content
        smb("del Folder/Moved", "rmdir Folder")
        # The kernel believes names for a second.
        wait_for("the folder to go", lambda: not (mount / "Folder").exists(), timeout_s=2)


# -- NFS-Ganesha ------------------------------------------------------------------------------------

GANESHA_CONF = """
NFS_CORE_PARAM {{ Protocols = 3, 4; MNT_Port = 20048; Enable_NLM = false; Enable_RQUOTA = false; mount_path_pseudo = true; }}
NFSv4 {{ Graceless = true; RecoveryBackend = fs; Minor_Versions = 0, 1; }}
EXPORT {{
  Export_Id = 1; Path = "/"; Pseudo = "/export"; Access_Type = RW; Squash = No_Root_Squash; SecType = sys;
  Protocols = 3, 4; Transports = TCP;
  FSAL {{ Name = GLUSTER; Hostname = "{server}"; Volume = "{volume}"; glfs_log = "{log}/gfapi.log"; }}
}}
LOG {{ Default_Log_Level = EVENT; }}
"""


@timeout(240)
def test_ganesha(box):
    volume = _replica_3(box)
    node = volume.node
    gfapi.check_library(node, GANESHA_MODULE)
    mount = node.mount(node, volume.name)
    state = box.local("ganesha")
    config = state / "ganesha.conf"
    config.write_text(GANESHA_CONF.format(server=node.address, volume=volume.name, log=state))
    node.run(["mkdir", "-p", "/run/ganesha", "/run/rpcbind"])
    node.run(["rpcbind"])
    url = f"nfs://{node.address}/export"
    content = os.urandom(8 << 20)
    (state / "file").write_bytes(content)

    def nfs(program, path, *words, version=4):
        ports = "&nfsport=2049&mountport=20048" if version == 3 else ""
        return node.run([program, *words, f"{url}{path}?version={version}{ports}"], timeout_s=60)

    words = ["ganesha.nfsd", "-F", "-f", config, "-L", state / "log", "-p", "/run/ganesha.pid"]
    with serving(node, words, state / "log", state / "gfapi.log") as server:
        wait_for("the export", lambda: node.run(["nfs-ls", f"{url}?version=4"], check=False).returncode == 0,
                 timeout_s=60)  # fmt: skip
        assert gfapi.library_in_use(server.pid).startswith(str(node.product.prefix))
        (mount / "seen").write_text("from the mount")
        assert nfs("nfs-cat", "/seen").stdout == "from the mount"
        # This client cannot write by version 4.
        nfs("nfs-cp", "/copied", state / "file", version=3)
        assert (mount / "copied").read_bytes() == content
        with BrickOutage(volume, after_s=0):
            nfs("nfs-cp", "/second", state / "file", version=3)
            assert "second" in nfs("nfs-ls", "").stdout
        assert (mount / "second").read_bytes() == content


# -- tgt: a disk for iSCSI --------------------------------------------------------------------------


@timeout(240)
def test_tgt(box):
    volume = _replica_3(box)
    node = volume.node
    gfapi.check_library(node, TGT_MODULE)
    mount = node.mount(node, volume.name)
    state = box.local("tgt")
    source, size = state / "source.raw", 48 << 20
    source.write_bytes(os.urandom(size))
    with open(mount / "disk", "wb") as disk:
        disk.truncate(size)
    node.run(["mkdir", "-p", "/run/tgtd"])
    name = "iqn.2026-12.example:disk"

    def tgtadm(operation, mode, *words, check=True):
        argv = ["tgtadm", "--lld", "iscsi", "--op", operation, "--mode", mode, *words]
        return node.run(argv, check=check, timeout_s=60)

    with serving(node, ["tgtd", "-f", "--iscsi", f"portal={node.address}:3260"], state / "gfapi.log") as server:
        wait_for("tgtd", lambda: tgtadm("show", "target", check=False).returncode == 0)
        tgtadm("new", "target", "--tid", "1", "-T", name)
        tgtadm("new", "logicalunit", "--tid", "1", "--lun", "1", "--bstype", "glfs",
               f"--backing-store={volume.name}@{node.address}:disk",
               f"--bsopts=logfile={state}/gfapi.log;loglevel=5")  # fmt: skip
        tgtadm("bind", "target", "--tid", "1", "-I", "ALL")
        assert gfapi.library_in_use(server.pid).startswith(str(node.product.prefix))
        url = f"iscsi://{node.address}/{name}/1"
        with BrickOutage(volume, after_s=0):
            node.run(["qemu-img", "convert", "-n", "-f", "raw", "-O", "raw", source, url], timeout_s=120)
        node.run(["qemu-img", "compare", "-f", "raw", "-F", "raw", source, url], timeout_s=120)
        run(["cmp", source, mount / "disk"])


# -- uWSGI: files of a volume by HTTP ---------------------------------------------------------------


@timeout(240)
def test_uwsgi(box):
    volume = _replica_3(box)
    node = volume.node
    gfapi.check_library(node, UWSGI_MODULE)
    mount = node.mount(node, volume.name)
    state = box.local("uwsgi")
    content = os.urandom(3 << 20)
    (mount / "page").write_bytes(content)
    url = f"http://{node.address}:8080"
    words = ["uwsgi-core", "--plugin", UWSGI_MODULE, "--http-socket", url.removeprefix("http://"),
             "--http-socket-modifier1", "27", "--glusterfs-mount",
             f"mountpoint=/,server={node.address}:24007,volume={volume.name}"]  # fmt: skip

    def fetch(name):
        target = state / "fetched"
        target.unlink(missing_ok=True)
        program = "import sys, urllib.request; urllib.request.urlretrieve(*sys.argv[1:])"
        done = node.run(["python3", "-c", program, f"{url}/{name}", target], check=False, timeout_s=60)
        return target.read_bytes() if done.returncode == 0 else done.stderr

    with serving(node, words, state / "out", stdout=open(state / "out", "w"), stderr=subprocess.STDOUT):
        wait_for("the page", lambda: fetch("page") == content, timeout_s=60)
        with BrickOutage(volume, after_s=0):
            (mount / "second").write_bytes(content[::-1])
            assert fetch("second") == content[::-1]
            assert fetch("page") == content
        assert "404" in fetch("missing")


# -- libvirt: a storage pool ------------------------------------------------------------------------

POOL = """
<pool type='gluster'><name>images</name>
  <source><host name='{server}'/><name>{volume}</name><dir path='/'/></source>
</pool>
"""


@timeout(240)
def test_libvirt(box):
    volume = _replica_3(box)
    node = volume.node
    gfapi.check_library(node, LIBVIRT_MODULE)
    mount = node.mount(node, volume.name)
    state = box.local("libvirt")
    (state / "pool.xml").write_text(POOL.format(server=node.address, volume=volume.name))
    (state / "libvirtd.conf").write_text('auth_unix_rw = "none"\nauth_unix_ro = "none"\n')
    node.run(["qemu-img", "create", "-f", "qcow2", mount / "first.qcow2", "5G"])

    def virsh(*words, check=True):
        return node.run(["virsh", "-c", "storage:///system", *words], check=check, timeout_s=60)

    # Its other parts want users, buses and devices that are not here.
    drivers = state / "drivers"
    drivers.mkdir()
    (drivers / "libvirt_driver_storage.so").symlink_to(LIBVIRT / "connection-driver/libvirt_driver_storage.so")
    with serving(node, ["env", f"LIBVIRT_DRIVER_DIR={drivers}", "libvirtd", "-f", state / "libvirtd.conf"], state / "out",
                 stdout=open(state / "out", "w"), stderr=subprocess.STDOUT) as server:  # fmt: skip
        wait_for("libvirtd", lambda: virsh("pool-list", check=False).returncode == 0, timeout_s=60)
        virsh("pool-create", state / "pool.xml")
        assert gfapi.library_in_use(server.pid).startswith(str(node.product.prefix))
        described = virsh("vol-dumpxml", "first.qcow2", "--pool", "images").stdout
        assert "<format type='qcow2'/>" in described and f">{5 << 30}</capacity>" in described, described
        with BrickOutage(volume, after_s=0):
            node.run(["qemu-img", "create", "-f", "raw", mount / "second.raw", "1G"])
            virsh("pool-refresh", "images")
            assert "second.raw" in virsh("vol-list", "images").stdout
        virsh("vol-delete", "second.raw", "--pool", "images")
        assert not (mount / "second.raw").exists()


# -- Python, without a binding ----------------------------------------------------------------------

PYTHON_PROGRAM = r"""
import ctypes, os, sys, time
api = ctypes.CDLL("libgfapi.so.0", use_errno=True)
for name in ("glfs_new", "glfs_creat"):
    getattr(api, name).restype = ctypes.c_void_p
api.glfs_write.restype = ctypes.c_ssize_t
volume, server, seconds = sys.argv[1:]
fs = ctypes.c_void_p(api.glfs_new(volume.encode()))
api.glfs_set_volfile_server(fs, b"tcp", server.encode(), 0)
assert api.glfs_init(fs) == 0, os.strerror(ctypes.get_errno())
fd = ctypes.c_void_p(api.glfs_creat(fs, b"/lines", os.O_RDWR, 0o644))
end, count = time.monotonic() + float(seconds), 0
while time.monotonic() < end:
    line = b"%d\n" % count
    assert api.glfs_write(fd, line, ctypes.c_size_t(len(line)), 0) == len(line), os.strerror(ctypes.get_errno())
    count += 1
assert api.glfs_close(fd) == 0 and api.glfs_fini(fs) == 0
print(count)
"""


def test_python(box):
    volume = _replica_3(box)
    node = volume.node
    mount = node.mount(node, volume.name)
    words = ["python3", "-c", PYTHON_PROGRAM, volume.name, node.address, "3"]
    child = node.start(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    with BrickOutage(volume):
        out = child.communicate(timeout=60)[0]
    assert child.returncode == 0, out
    assert (mount / "lines").read_text() == "".join(f"{number}\n" for number in range(int(out)))
