"""The mount option idmap (docs/guide/mounting.md)."""

import os
import stat

from lib.case import Skipped
from lib.kinds import create, for_kinds
from lib.shell import has_linux, run

# Maps the directory as a container runtime does, and runs a script there as a user of the container.
IN_POD = """
import ctypes, os, subprocess, sys
libc = ctypes.CDLL(None, use_errno=True)
claim, user, script = sys.argv[1:]
pod = subprocess.Popen(["unshare", "--user", "sh", "-c", "echo; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
pod.stdout.readline()
for name in "uid_map", "gid_map":
    with open(f"/proc/{pod.pid}/{name}", "w") as file:
        file.write("0 100000 65536")
open_tree, mount_setattr, clone, idmap, empty_path = 428, 442, 1, 0x100000, 0x1000
tree = libc.syscall(open_tree, -100, claim.encode(), clone)
wanted = (ctypes.c_uint64 * 4)(idmap, 0, 0, os.open(f"/proc/{pod.pid}/ns/user", os.O_RDONLY))
if libc.syscall(mount_setattr, tree, b"", empty_path, wanted, ctypes.c_size_t(32)):
    sys.exit("cannot map: " + os.strerror(ctypes.get_errno()))
os.fchdir(tree)
sys.exit(subprocess.call(["nsenter", "-U", "-t", str(pod.pid), "-S", user, "-G", user, "sh", "-ec", script]))
"""


def in_pod(claim, uid, script, check=True):
    return run(["python3", "-c", IN_POD, claim, str(uid), script], check=check)


def as_user(uid, directory, script):
    return run(["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "sh", "-ec", script], cwd=directory,
               check=False)


def owner_and_mode(path):
    found = path.stat()
    return found.st_uid, found.st_gid, stat.S_IMODE(found.st_mode)


@for_kinds("replica3", "sharded-disperse")
def a_pod_in_a_user_namespace_has_the_permissions_of_its_mapped_users(box, kind):
    if not has_linux(6, 12):
        raise Skipped("ID-mapped FUSE mounts need Linux 6.12")
    node = box.node()
    volume = create(node, kind)
    plain = node.mount(node, volume.name, "attribute-timeout=0")
    claim = node.mount(node, volume.name, "idmap") / "claim"
    claim.mkdir()
    assert "cannot map" in in_pod(plain / "claim", 0, "true", check=False).stderr

    in_pod(claim, 0, "echo secret >private; chmod 600 private; mkdir home; chown 7:7 home; chmod 2750 home")
    in_pod(claim, 7, "cd home; head -c 5M /dev/zero >a; chmod 4755 a; echo more >>a; mv a b; ln b c; rm c; touch b")
    assert owner_and_mode(plain / "claim/private") == (0, 0, 0o600)
    assert owner_and_mode(plain / "claim/home") == (7, 7, 0o2750)
    assert owner_and_mode(plain / "claim/home/b") == (7, 7, 0o755)
    for script in "cat private", "chmod 644 private", "rm -f private", "touch new", "chown 0 home/b":
        assert in_pod(claim, 7, script, check=False).returncode != 0, script
    assert "denied" in in_pod(claim, 8, "ls home", check=False).stderr

    # Users of the host keep their permissions on the mount itself, and do not become root for the bricks.
    assert as_user(7, claim, "cat home/b >/dev/null; setfacl -m u:7:rw,u:8:- home/b").returncode == 0
    assert "denied" in as_user(8, claim, "cat private").stderr
    os.setxattr(claim / "home/b", "trusted.mark", b"1")
    assert "trusted.mark" not in as_user(7, claim, "getfattr -m - home/b").stdout

    node.run(["glusterfs", "--restart", claim.parent])
    assert in_pod(claim, 0, "cat private").stdout == "secret\n"
