"""The earlier release that an upgrade test starts from. tools/test runs the tests once for each release."""

import os

from lib import product
from lib.case import Inapplicable, Skipped

CURRENT_POOL_VERSION = 7


def previous_release():
    image = os.environ.get("ASHLAR_PREVIOUS_IMAGE")
    if not image:
        raise Skipped("ASHLAR_PREVIOUS_IMAGE is not set; run tools/test --deep upgrade")
    return product.make("ashlar", image)


def previous_pool_version():
    """The releases with the pool versions 1 and 2 are both called 0.1.0, but only the second has webhooks.

    Release 0.2.0 has the pool version 4, and is the first with the S3 gateway. Release 0.3.0 has the version 5,
    and is the first with thin arbiters. Release 0.4.0 has the version 6, and is the first with name records.
    """
    installed = previous_release().installed()
    if any(installed.glob("lib/**/features/name-records.so")):
        return 6
    if any(installed.glob("lib/**/features/thin-arbiter.so")):
        return 5
    if any(installed.glob("lib/**/protocol/s3.so")):
        return 4
    return 2 if (installed / "sbin" / "gluster-eventsapi").exists() else 1


def previous_version():
    return {6: "0.4.0", 5: "0.3.0", 4: "0.2.0"}.get(previous_pool_version(), "0.1.0")


def has_older_pool_version():
    """Only then does a mixed pool refuse commands, and an upgraded pool refuse a node of the previous release."""
    return previous_pool_version() < CURRENT_POOL_VERSION


def only_before_0_2(feature):
    """Ends a test of what happens while the previous release lacks the feature, if that release has it."""
    if previous_pool_version() >= 4:
        raise Inapplicable(f"release 0.2.0 has {feature}")


def only_from_0_3():
    if previous_pool_version() < 5:
        raise Inapplicable("this test prepares its state with the options and files of release 0.3.0")


def only_from_0_4():
    if previous_pool_version() < 6:
        raise Inapplicable("releases before 0.4.0 can return garbage after all bricks have lost power")


def try_rename(node):
    """Renames a node to the short form of its address, which leads to it too."""
    listed = node.gluster("pool", "list").stdout.splitlines()[1:]
    address = next(words[1] for words in map(str.split, listed) if words[1] != "localhost" and words[2] == "Connected")
    alias = address.replace(".0.", ".")
    node.gluster("peer", "probe", alias)
    return node.gluster("peer", "rename", alias, address, check=False)


def try_key_import(node, volume_name):
    """Imports a new S3 key with characters that a generated one lacks."""
    name = f"imported-{os.urandom(4).hex()}"
    return node.gluster("volume", "s3", volume_name, "key", "add", name, "uid", "1", "gid", "1", "import",
                        stdin=f"{name}\nan old secret\n", check=False)


def try_newer_command(node, volume_name):
    """Runs a command that needs the pool version after that of the previous release, or else the current one."""
    if previous_pool_version() == 1:
        return node.gluster("volume", "reset", volume_name, "storage.linux-aio", check=False)
    if previous_pool_version() >= 6:
        return try_key_import(node, volume_name)
    if previous_pool_version() == 5:
        return try_rename(node)
    if previous_pool_version() == 4:
        stored = node.gluster("volume", "set", volume_name, "user.owner", "anna", check=False)
        return stored if stored.returncode else node.gluster("volume", "reset", volume_name, "user.owner", check=False)
    return node.gluster("volume", "set", volume_name, "user.owner", os.fsdecode(b"Ren\xe9"), check=False)
