"""Credentials for the clients of a sandbox."""

import itertools
import json
import os

from lib.shell import CommandFailed

DIRECTORY = "/etc/glusterfs/credentials"
_numbers = itertools.count()


def authorize(volume, name, *words):
    """Returns the path of a new credential, which every node sees."""
    path = volume.node.sandbox.scratch / f"{name}{next(_numbers)}.pem"
    path.write_text(volume.node.gluster("volume", "authorize", volume.name, name, *words).stdout)
    return path


def grants(volume):
    return json.loads(volume.node.gluster("volume", "grants", volume.name, "--json").stdout)["volGrants"]["grant"]


def install(node, credential, name, owner=0):
    """Copies a credential to NAME.pem in the default directory. The node gets an /etc of its own for that."""
    if os.stat(node.file("/etc")).st_dev == os.stat("/etc").st_dev:
        # The scratch directory may be on an overlay itself, which cannot hold an upper layer.
        layers = node.sandbox.local(f"{node.name}-etc")
        upper, work = layers / "upper", layers / "work"
        node.run(["mount", "-t", "tmpfs", "tmpfs", layers])
        node.run(["install", "-d", "-m", "755", upper, work])
        node.run(["mount", "-t", "overlay", "-o", f"lowerdir=/etc,upperdir={upper},workdir={work}", "overlay", "/etc"])
    node.run(["install", "-D", "-m", "600", "-o", str(owner), credential, f"{DIRECTORY}/{name}.pem"])


def mount_with(client, volume, credential, *options, server=None):
    return client.mount(server or volume.node, volume.name, ",".join([f"credential={credential}", *options]))


def refusal(call, *arguments, **options):
    """Returns what a command prints, which must fail."""
    try:
        call(*arguments, **options)
    except CommandFailed as failure:
        return failure.result.stdout + failure.result.stderr
    raise AssertionError(f"not refused: {arguments}")
