"""The switch that runs the end-to-end tests on bricks whose xattrs have the user form.

With ASHLAR_XATTR_FORM=user, every glusterd starts with the default capabilities of a container, and each
`volume create` must report the user form. Tests that need symbolic links or special files then fail.
"""

import os

_CAPABILITIES = ("chown", "dac_override", "fowner", "fsetid", "kill", "setgid", "setuid", "setpcap", "net_bind_service",
                 "net_raw", "sys_chroot", "mknod", "audit_write", "setfcap")
NOTE = "the bricks use user.* xattrs"
_PREFIX = "user.t."


def as_in_container(without=()):
    """The start of a command line that keeps only Docker's default capabilities."""
    kept = "".join(f",+{name}" for name in _CAPABILITIES if name not in without)
    return ["setpriv", "--bounding-set", f"-all{kept}", "--inh-caps", "-all"]


def is_user():
    return os.environ.get("ASHLAR_XATTR_FORM") == "user"


def switch_to_user():
    """Applies to the rest of this test, which has a process of its own."""
    os.environ["ASHLAR_XATTR_FORM"] = "user"


def stored(name):
    """The name under which a brick stores an xattr."""
    return _PREFIX + name.removeprefix("trusted.") if is_user() and name.startswith("trusted.") else name


def listed(path):
    """The names of the xattrs of an object on a brick, as translators see them."""
    names = os.listxattr(path, follow_symlinks=False)
    return ["trusted." + name.removeprefix(_PREFIX) if is_user() and name.startswith(_PREFIX) else name
            for name in names]


def get(path, name):
    return os.getxattr(path, stored(name), follow_symlinks=False)
