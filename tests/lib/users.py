"""Acting as another user within the test's process, which is much cheaper than a fork."""

import contextlib
import ctypes
import dataclasses
import os
import struct

CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_DAC_READ_SEARCH, CAP_FOWNER, CAP_FSETID = range(5)
CAP_SYS_ADMIN, CAP_MKNOD = 21, 27

ACL_ACCESS, ACL_DEFAULT = "system.posix_acl_access", "system.posix_acl_default"

_LIBC = ctypes.CDLL(None, use_errno=True)
_CAPABILITY_VERSION_3 = 0x20080522


def _set_effective_capabilities(capabilities):
    header = (ctypes.c_uint32 * 2)(_CAPABILITY_VERSION_3, 0)
    sets = (ctypes.c_uint32 * 6)()  # effective, permitted and inheritable, for the low and the high 32
    if _LIBC.capget(header, sets) == 0:
        sets[0], sets[3] = sum(1 << capability for capability in set(capabilities)), 0
        if _LIBC.capset(header, sets) == 0:
            return
    raise RuntimeError(f"cannot set capabilities: {os.strerror(ctypes.get_errno())}")


@dataclasses.dataclass(frozen=True)
class User:
    """An identity. The primary group has the number of the uid."""

    uid: int
    groups: tuple = ()
    capabilities: tuple = ()

    def __str__(self):
        groups = self.groups if len(self.groups) < 5 else f"{len(self.groups)} groups"
        return f"uid {self.uid}, groups {groups}, capabilities {self.capabilities}"

    def having(self, *capabilities):
        return dataclasses.replace(self, capabilities=self.capabilities + capabilities)

    @contextlib.contextmanager
    def acting(self):
        """Gives the whole process this effective identity for the duration of the block."""
        if self.uid == 0:
            yield
            return
        groups = os.getgroups()
        try:
            os.setgroups(self.groups)
            os.setegid(self.uid)
            os.seteuid(self.uid)
            if self.capabilities:
                _set_effective_capabilities(self.capabilities)
            yield
        finally:
            os.seteuid(0)
            os.setegid(0)
            os.setgroups(groups)


ROOT = User(0)


def acl(owner, group, other, mask, users=(), groups=()):
    """Returns an ACL as the value of ACL_ACCESS or ACL_DEFAULT. `users` and `groups` map ids to rights."""
    undefined = 0xFFFFFFFF
    entries = [(0x01, owner, undefined)]
    entries += [(0x02, rights, uid) for uid, rights in sorted(dict(users).items())]
    entries += [(0x04, group, undefined)]
    entries += [(0x08, rights, gid) for gid, rights in sorted(dict(groups).items())]
    entries += [(0x10, mask, undefined), (0x20, other, undefined)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)
