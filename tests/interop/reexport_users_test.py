"""Ordinary users work with every type of file through NFS-Ganesha and Samba, over libgfapi and over a mount."""

import os
import stat
import sys
from pathlib import Path

from lib.case import Skipped, timeout
from lib.reexport import Ganesha, Samba, gluster_fsal, gluster_vfs
from lib.shell import run

NFS_USER = Path(__file__).parent / "programs" / "nfs_user.py"
USER, LARGE = 1000, 1500
NOBODY = 65534  # Samba's guest


def volume_and_mount(box, options="acl"):
    return box.mounted_volume(options, (("features.cache-invalidation", "on"),), form=("replica", "3"), bricks=6)


def prepare(mount, user):
    """Makes the directories that the clients expect."""
    types = mount / "types"
    for directory in (types, types / "directory", mount / "large", mount / "home"):
        directory.mkdir()
    os.chown(mount / "home", user, user)
    for name, mode in (("file", 0o644), ("private", 0o600), ("granted", 0o600)):
        (types / name).write_bytes(b"content")
        os.chmod(types / name, mode)
    run(["setfacl", "-m", f"u:{user}:r", types / "granted"])
    # libnfs misreads the target of a link over NFS 4 if its length is a multiple of 4.
    links = {"link": "./file", "dangling": "nowhere", "absolute": "/types/file", "loop": "/types/loop"}
    for name, text in links.items():
        os.symlink(text, types / name)
    for name, kind in (("pipe", stat.S_IFIFO), ("socket", stat.S_IFSOCK)):
        os.mknod(types / name, kind | 0o644)
    for name, kind in (("character", stat.S_IFCHR), ("block", stat.S_IFBLK)):
        os.mknod(types / name, kind | 0o644, os.makedev(60, 1))  # reserved for local use: no device
    for number in range(LARGE):
        if number % 10:
            os.mknod(mount / "large" / f"entry-{number}", stat.S_IFREG | 0o644)
        else:
            os.symlink("nowhere", mount / "large" / f"entry-{number}")


def start_ganesha(box, volume, mount, fsal, has_acls):
    acls = f"Disable_ACL = {str(not has_acls).lower()};"
    if fsal == "VFS":
        return Ganesha(box, mount.node, mount.path, acls + " FSAL { Name = VFS; }")
    return Ganesha(box, mount.node, '"/"', f"{acls} {gluster_fsal(volume)}")


def start_samba(box, volume, mount, module, folder=""):
    if module == "glusterfs_fuse":
        return Samba(box, mount.node, mount / folder, "vfs objects = acl_xattr glusterfs_fuse")
    return Samba(box, mount.node, f"/{folder}", gluster_vfs(volume))


def work_through_ganesha(box, fsal, has_acls):
    volume, mount = volume_and_mount(box, "nfs-export")
    prepare(mount, USER)
    server = start_ganesha(box, volume, mount, fsal, has_acls)
    for version in (3, 4):
        settings = ["HAS_ACLS=1"] if has_acls and fsal == "GLUSTER" else []
        server.node.run(["env", *settings, sys.executable, NFS_USER, server.node.address, "/share", version])
        kept = mount / "home" / f"kept{version}" / "file"
        assert kept.read_bytes() == b"kept" and kept.stat().st_uid == USER
    server.stop()


def work_through_samba(box, module):
    volume, mount = volume_and_mount(box)
    top = mount / "shared"  # Samba 4.17 follows no symbolic link in a share whose path is "/"
    top.mkdir()
    prepare(top, NOBODY)
    server = start_samba(box, volume, mount, module, top.name)
    local = box.local("files")
    (local / "file").write_bytes(os.urandom(300_000))

    def succeeds(*commands):
        result = server.client(*commands, check=False)
        return result.returncode == 0 and "NT_STATUS" not in result.stdout

    listing = server.client("ls types/*").stdout
    assert all(f"  {name} " in listing for name in ("file", "directory", "link", "private", "granted")), listing
    assert server.client("timeout 300", "ls large/*").stdout.count("  entry-") >= LARGE - LARGE // 10
    for name in ("link", "granted"):
        assert succeeds(f"get types/{name} {local}/{name}") and (local / name).read_bytes() == b"content", name
    assert not succeeds(f"get types/private {local}/private")
    assert not succeeds(f"put {local}/file types/new")
    assert succeeds("cd home", "mkdir directory", f"put {local}/file directory/file", "setmode directory/file +r",
                    "hardlink directory/file directory/hard", "rename directory/file directory/renamed")
    made = top / "home" / "directory" / "renamed"
    assert made.read_bytes() == (local / "file").read_bytes()
    assert (made.stat().st_uid, made.stat().st_nlink) == (NOBODY, 2)
    assert succeeds("cd home", "setmode directory/hard -r", "del directory/hard", "del directory/renamed",
                    "rmdir directory")
    assert os.listdir(top / "home") == []
    server.stop()


def unpack_compare_and_remove(box, node, mount, arguments):
    """Mounts the export with the kernel's client, and works on a source tree there as an ordinary user."""
    kind = arguments[1]
    if run(["modprobe", kind], check=False).returncode != 0 and kind not in Path("/proc/filesystems").read_text():
        raise Skipped(f"this kernel has no {kind} client; a virtual machine with Debian's kernel has one")
    source = box.local(f"source-{len(os.listdir(box.scratch / 'mnt'))}")
    run(["cp", "-r", Path(__file__).parent.parent / "lib", source / "tree"])
    (source / "tree" / "below").mkdir()
    os.symlink("../case.py", source / "tree" / "below" / "link")
    os.symlink("nowhere", source / "tree" / "dangling")
    os.link(source / "tree" / "node.py", source / "tree" / "below" / "hard")
    os.chmod(source / "tree" / "shell.py", 0o444)
    run(["tar", "-C", source, "-cf", source / "tree.tar", "tree"])
    point = box.new_mount_point()
    node.run(["mount", *arguments, point], timeout_s=300)
    user = (mount / "home").stat().st_uid
    as_user = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]
    node.run([*as_user, "tar", "-C", point / "home", "-xf", source / "tree.tar"], timeout_s=1800)
    node.run([*as_user, "diff", "-r", "--no-dereference", source / "tree", point / "home" / "tree"], timeout_s=1800)
    assert (mount / "home" / "tree" / "case.py").stat().st_uid == user
    node.run([*as_user, "rm", "-rf", point / "home" / "tree"], timeout_s=1800)
    node.run(["umount", point], timeout_s=300)
    assert os.listdir(mount / "home") == []


def kernel_nfs(box, fsal):
    volume, mount = box.mounted_volume("nfs-export", form=("replica", "3"), bricks=3)
    (mount / "home").mkdir()
    os.chown(mount / "home", USER, USER)
    server = start_ganesha(box, volume, mount, fsal, True)
    for options in ("vers=3,nolock", "vers=4.1"):
        unpack_compare_and_remove(box, mount.node, mount, ["-t", "nfs", "-o", options, f"{mount.node.address}:/share"])
    server.stop()


def kernel_cifs(box, module):
    volume, mount = box.mounted_volume("acl", form=("replica", "3"), bricks=3)
    (mount / "home").mkdir()
    os.chown(mount / "home", NOBODY, NOBODY)
    server = start_samba(box, volume, mount, module)
    # Samba maps an unknown user to its guest. SMB 3 has no symbolic links of its own.
    options = f"username=unknown,password=none,mfsymlinks,uid={NOBODY},gid={NOBODY}"
    unpack_compare_and_remove(box, mount.node, mount, ["-t", "cifs", "-o", options, f"//{mount.node.address}/share"])
    server.stop()


def add_test(name, scenario, *arguments):
    seconds = 3600 if name.startswith("kernel") else 900  # These may need an emulated machine.
    globals()[f"test_{name}"] = test = timeout(seconds)(lambda box: scenario(box, *arguments))
    test.__name__ = f"test_{name}"


def add_tests():
    for fsal in ("GLUSTER", "VFS"):
        add_test(f"ganesha_{fsal.lower()}_with_acls", work_through_ganesha, fsal, True)
        add_test(f"ganesha_{fsal.lower()}_without_acls", work_through_ganesha, fsal, False)
        add_test(f"kernel_nfs_{fsal.lower()}", kernel_nfs, fsal)
    for module in ("glusterfs", "glusterfs_fuse"):
        add_test(f"samba_{module}", work_through_samba, module)
        add_test(f"kernel_cifs_{module}", kernel_cifs, module)


add_tests()
