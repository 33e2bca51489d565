"""Further sources of operations for lib.random_ops: several users, and close-to-open order."""

import os
import stat

from lib import users
from lib.random_ops import NAMES, XATTRS, Draw, Step
from lib.users import ROOT, User

STAFF, GUESTS = 6001, 6002
# The last two users have one uid: the mount must notice that the groups of a process have changed.
USERS = (User(5001, (STAFF,)), User(5002, (STAFF, GUESTS)), User(5003, (*range(5600, 5900), GUESTS)), User(5003))
UIDS = (5001, 5002, 5003)
GIDS = (5001, 5002, STAFF, GUESTS)
CAPABILITIES = (users.CAP_CHOWN, users.CAP_DAC_OVERRIDE, users.CAP_DAC_READ_SEARCH, users.CAP_FOWNER,
                users.CAP_FSETID, users.CAP_MKNOD)  # fmt: skip
ON_DESCRIPTORS = ("open_slot", "pwrite", "pread", "ftruncate", "fstat", "fallocate", "fchmod", "fchown", "fsetxattr",
                  "fgetxattr")  # fmt: skip


class UsersDraw(Draw):
    """Operations of several users with random modes, owners, groups and ACLs.

    It draws most names from those that exist in `local`, so that permissions decide the outcome.

    acls          whether ACLs are set and read
    capabilities  whether users sometimes have capabilities
    """

    def __init__(self, seed, local, acls=True, capabilities=True):
        super().__init__(seed)
        self.local, self.acls, self.capabilities = str(local), acls, capabilities

    def _existing(self):
        found = []
        for folder, folders, files in os.walk(self.local):
            found += [os.path.relpath(os.path.join(folder, name), self.local) for name in folders + files]
        return sorted(found)

    def _status(self, name):
        try:
            return os.lstat(os.path.join(self.local, name))
        except OSError:
            return None

    def _is_folder(self, name):
        status = self._status(name)
        return status is not None and stat.S_ISDIR(status.st_mode)

    def _has_set_id(self, name):
        status = self._status(name)
        return status is not None and status.st_mode & 0o6000 != 0

    def _new_name(self, existing):
        folders = [name for name in existing if name.count("/") < 2 and self._is_folder(name)]
        return os.path.join(self.rng.choice(["", *folders]), self.rng.choice(NAMES))

    def _user(self, operation, name):
        rng, status = self.rng, self._status(name)
        # Root may have a mount of its own, so it shares no descriptors with the users.
        if rng.random() < 0.08 and operation not in ON_DESCRIPTORS:
            return ROOT
        owners = [user for user in USERS if status and user.uid == status.st_uid]
        user = rng.choice(owners if owners and rng.random() < 0.4 else USERS)
        if self.capabilities and rng.random() < 0.15:
            return user.having(*rng.sample(CAPABILITIES, rng.choice((1, 1, 3))))
        return user

    def _rights(self):
        return self.rng.choice((7, 7, 7, 6, 5, 4, 3, 2, 1, 0))

    def _mode(self, is_folder):
        rng = self.rng
        special = rng.choice((0, 0, 0, 0o1000, 0o2000, 0o3000) if is_folder else (0, 0, 0, 0o2000, 0o4000, 0o6000))
        usual = (0o777, 0o777, 0o775, 0o755, 0o733) if is_folder else (0o666, 0o644, 0o444, 0o000, 0o222)
        if rng.random() < 0.6:
            return special | rng.choice(usual)
        return special | self._rights() << 6 | self._rights() << 3 | self._rights()

    def _acl(self):
        named = [{one: self._rights() for one in self.rng.sample(ids, self.rng.randrange(3))} for ids in (UIDS, GIDS)]
        return users.acl(*(self._rights() for _ in range(4)), *named)

    def _operations(self, old, new, target):
        """Returns (weight, operation, arguments) for an existing name, a free one, and one that is either."""
        rng = self.rng
        slot, size, byte = rng.randrange(4), rng.choice((0, 1, 5000, 70000)), rng.randrange(1, 256)
        offset = rng.choice((0, 1, 4096, 100000, 100000, 4200000))
        mode, key = self._mode(self._is_folder(old)), rng.choice((*XATTRS, "trusted.one"))
        flags = rng.choice((os.O_RDONLY, os.O_WRONLY, os.O_RDWR, os.O_WRONLY | os.O_TRUNC, os.O_WRONLY | os.O_APPEND))
        uid, gid = rng.choice(((rng.choice(UIDS), -1), (-1, rng.choice(GIDS)), (rng.choice(UIDS), rng.choice(GIDS))))
        drawn = [
            (6, "mkdir", (new, self._mode(True))), (2, "rmdir", (old,)), (3, "unlink", (old,)),
            (6, "create", (target, flags, self._mode(False))), (5, "open_slot", (target, slot, flags, mode & ~0o1000)),
            (5, "pwrite", (slot, offset, size, byte)), (2, "pread", (slot, offset, size)),
            (2, "ftruncate", (slot, size)), (1, "fstat", (slot,)), (1, "fallocate", (slot, offset, size + 1)),
            (2, "fchmod", (slot, self._mode(False))), (1, "fchown", (slot, uid, gid)),
            (1, "fsetxattr", (slot, key, b"open")), (1, "fgetxattr", (slot, key)),
            (3, "append", (target, size, byte)), (4, "read", (old,)), (3, "truncate", (old, size)),
            (9, "rename", (old, target)), (2, "rename_without_replacing", (old, new)), (4, "link", (old, new)),
            (1, "symlink", (rng.choice(NAMES), new)), (1, "mkfifo", (new, self._mode(False))), (1, "mknod", (new,)),
            (6, "chmod", (old, mode)), (5, "chown", (old, uid, gid)), (2, "utime", (old, rng.randrange(1, 10**9))),
            (2, "touch", (old,)), (3, "setxattr", (old, key, bytes([byte]), 0)), (2, "getxattr", (old, key)),
            (1, "removexattr", (old, key)), (1, "xattrs", (old,)), (2, "listing", (old,)), (2, "attributes", (old,)),
        ]  # fmt: skip
        if self.acls:
            kind = rng.choice((users.ACL_ACCESS, users.ACL_ACCESS, users.ACL_DEFAULT))
            drawn += [(7, "setxattr", (old, kind, self._acl(), 0)), (1, "getxattr", (old, kind))]
            if not self._has_set_id(old):  # tmpfs may clear set-group-ID with the ACL; ext4 and XFS do not
                drawn += [(1, "remove_acl", (old, kind))]
        return drawn

    def next(self):
        existing = self._existing()
        new = self._new_name(existing)
        old = self.rng.choice(existing or [new])
        target = self.rng.choice((new, self.rng.choice(existing or [new])))
        drawn = self._operations(old, new, target)
        _, operation, arguments = self.rng.choices(drawn, [weight for weight, _, _ in drawn])[0]
        names = [name for name in dict.fromkeys((old, new, target)) if name in arguments]
        user = self._user(operation, old)
        may_clear_set_id = operation == "fchown" or (operation == "chown" and self._has_set_id(old))
        if may_clear_set_id and users.CAP_CHOWN in user.capabilities:
            user = user.having(users.CAP_FOWNER)  # a local file system demands both, a mount only one
        return Step(operation, arguments, names, user, umask=self.rng.choice((0, 0, 0o002, 0o022, 0o077)))


class CloseToOpenDraw(Draw):
    """Operations that open a file, use it and close it, each on a random mount and as a random user.

    Close-to-open consistency promises that each of them sees all earlier ones, whatever the mounts have cached.
    """

    def next(self):
        rng = self.rng
        name, byte = rng.choice(NAMES), rng.randrange(1, 256)
        size, offset = rng.choice((0, 1, 100, 100, 4096, 70000)), rng.choice((0, 1, 4095, 100000))
        drawn = [
            (8, "read", (name,)), (2, "size_when_open", (name,)), (4, "append", (name, size, byte)),
            (3, "write_at", (name, 0, offset, size, byte)), (3, "write_at", (name, os.O_TRUNC, 0, size, byte)),
            (1, "resize", (name, size)), (1, "replace", (name, size, byte)), (1, "unlink", (name,)),
        ]  # fmt: skip
        _, operation, arguments = rng.choices(drawn, [weight for weight, _, _ in drawn])[0]
        return Step(operation, arguments, user=rng.choice(USERS), turn=rng.randrange(2))
