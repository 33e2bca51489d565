"""Fills the bricks of one set with many files, much faster than a mount can."""

import os
import uuid

from lib.xxh64 import xxh64

ONE_DATA_CHANGE = (1).to_bytes(4, "big") + bytes(8)
_BACK_REFERENCE = "trusted.gfid2path."


def name_of(number, files_per_directory=1000):
    return f"d{number // files_per_directory}/f{number}"


def gfid_of(path):
    return uuid.UUID(bytes=os.getxattr(path, "trusted.gfid", follow_symlinks=False))


def fill(volume, files, data=b"old", files_per_directory=1000, bricks=None):
    """Gives the volume the files `name_of(0)` and so on, which hold `data`, and leaves it stopped.

    A mount creates the directories and one file, which is then copied on each brick. Returns the gfids of the copies.

    bricks  fills only these, and the caller completes the others
    """
    mount = volume.node.mount(volume.node, volume.name)
    for number in range(0, files, files_per_directory):
        (mount / name_of(number, files_per_directory)).parent.mkdir()
    (mount / "template").write_bytes(data)
    mount.unmount()
    volume.stop()
    gfids = [uuid.uuid4() for _ in range(files)]
    references = []
    for number in range(files):
        if number % files_per_directory == 0:
            parent = gfid_of((volume.brick / name_of(number, files_per_directory)).parent)
        value = f"{parent}/f{number}".encode()
        references.append((f"{_BACK_REFERENCE}{xxh64(value):016x}", value))
    for brick in bricks or volume.bricks:
        _copy_template(brick, gfids, references, files_per_directory)
    return gfids


def _copy_template(brick, gfids, references, files_per_directory):
    template = brick / "template"
    content = template.read_bytes()
    xattrs = [(key, os.getxattr(template, key)) for key in os.listxattr(template)
              if key != "trusted.gfid" and not key.startswith(_BACK_REFERENCE)]
    folders = set()
    for number, (gfid, reference) in enumerate(zip(gfids, references)):
        path, text = f"{brick}/{name_of(number, files_per_directory)}", str(gfid)
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644)
        os.write(descriptor, content)
        for key, value in (("trusted.gfid", gfid.bytes), reference, *xattrs):
            os.setxattr(descriptor, key, value)
        os.close(descriptor)
        folder = f"{brick}/.glusterfs/{text[:2]}/{text[2:4]}"
        if folder not in folders:
            os.makedirs(folder, mode=0o700, exist_ok=True)
            folders.add(folder)
        os.link(path, f"{folder}/{text}")


def handle_of(brick, gfid):
    text = str(gfid)
    return f"{brick}/.glusterfs/{text[:2]}/{text[2:4]}/{text}"


def blame_last_brick(volume, brick, gfids):
    """Records on a stopped brick of one set that the files need heal, as after writes that the last missed."""
    is_dispersed = "trusted.ec.config" in os.listxattr(handle_of(brick, gfids[0]))
    key = "trusted.ec.dirty" if is_dispersed else f"trusted.afr.{volume.name}-client-{len(volume.bricks) - 1}"
    value = (1).to_bytes(8, "big") + bytes(8) if is_dispersed else ONE_DATA_CHANGE
    index = brick / ".glusterfs/indices/xattrop"
    base = index / f"xattrop-{uuid.uuid4()}"
    base.touch()
    for gfid in gfids:
        os.setxattr(handle_of(brick, gfid), key, value)
        os.link(base, f"{index}/{gfid}")
