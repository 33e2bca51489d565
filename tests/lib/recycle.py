"""Running gluster-recycle."""

from lib.gfapi_client import as_uid

BIN = ".recycle-bin"
ON = (("features.recycle-days", "7"), ("features.recycle-min-free", "0"))


def command(*words, uid=0):
    return [*as_uid(uid), "gluster-recycle", *words]


def recycle(mount, *words, uid=0, check=True):
    return mount.node.run(command(*words, uid=uid), check=check, timeout_s=900)  # a tree can be large


def listed(mount, *words, uid=0):
    """The paths that `list` prints for the whole mount, from its root."""
    lines = recycle(mount, "list", *words, mount.path, uid=uid).stdout.splitlines()[1:]
    return [line.split(str(mount.path), 1)[1] for line in lines]
