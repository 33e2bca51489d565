"""Quota commands, and the usage that a walk of a mount finds."""

import errno
import json
import os
import stat
import uuid
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

from lib.shell import wait_for

MIB = 1 << 20


def quota(volume, *words, **options):
    return volume.node.gluster("volume", "quota", volume.name, *words, **options)


def rows(volume, verb, *names):
    """The rows of a list command, each as a dict of its XML elements."""
    document = ElementTree.fromstring(quota(volume, verb, *names, "--xml").stdout)
    return [{field.tag: field.text for field in row} for row in document.iter("limit")]


def used(volume, name, verb="list"):
    return int(rows(volume, verb, name)[0]["used_space"])


def listed(volume, path):
    """Bytes, files and directories below `path`, according to the list commands."""
    objects = rows(volume, "list-objects", path)[0]
    return used(volume, path), int(objects["file_count"]), int(objects["dir_count"])


def walked(folder, unit=512):
    """The same figures from a walk. A file counts once, with its blocks up to its length in whole `unit`s."""
    files, directories = {}, 0
    for parent, _, names in os.walk(folder):
        directories += 1
        for name in names:
            status = os.lstat(os.path.join(parent, name))
            length = -(-status.st_size // unit) * unit if stat.S_ISREG(status.st_mode) else 0
            files[status.st_ino] = min(length, status.st_blocks * 512)
    return sum(files.values()), len(files), directories


def allocate(path, size):
    """Gives the file space for its first `size` bytes, and creates it if necessary."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT)
    try:
        os.posix_fallocate(fd, 0, size)
    finally:
        os.close(fd)


def wait_until_counted(volume):
    wait_for("exact usage", lambda: not quota(volume, "list", "/").stderr)


def fill(path, bytes_max, block=b"x" * (256 << 10)):
    """Writes until EDQUOT, and returns the number of bytes that were acknowledged. Fails on any other outcome."""
    written = 0
    try:
        fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DSYNC)
        try:
            while written < bytes_max:
                written += os.write(fd, block)
        finally:
            os.close(fd)
    except OSError as error:
        assert error.errno == errno.EDQUOT, error
        return written
    raise AssertionError(f"{path} took {written} bytes without EDQUOT")


def fill_in_parallel(volume, mount, bytes_max):
    """Eight writers on two mounts fill the directory q. Returns the acknowledged bytes of each file."""
    mounts = (mount, volume.node.mount(volume.node, volume.name))
    with ThreadPoolExecutor(8) as threads:
        return list(threads.map(lambda number: fill(mounts[number % 2] / f"q/{number}", bytes_max), range(8)))


def enable_with_many_limits(volume, paths):
    """Gives each directory a limit of 1 TiB. It writes the configuration, which is faster than a command for each."""
    quota(volume, "enable")
    volume.node.kill_glusterd()
    file = volume.node.state / "vols" / volume.name / "quota.json"
    stored = json.loads(file.read_text())
    stored["fields"]["limits"] = [
        {"account": str(uuid.UUID(bytes=os.getxattr(volume.brick / path, "trusted.gfid"))), "hard": 1 << 40}
        for path in paths]
    file.write_text(json.dumps(stored))
    volume.node.start_glusterd()
    quota(volume, "recount")


def enable_with_user_limits(volume, count, name_bytes=40):
    """Gives the users from 10,000 on a limit each, in the same way. The volume's node must be in no pool."""
    quota(volume, "enable")
    volume.node.kill_glusterd()
    file = volume.node.state / "vols" / volume.name / "quota.json"
    stored = json.loads(file.read_text())
    stored["fields"]["limits"] = [{"account": f"user:{10_000 + number}", "hard": 1 << 40, "name": "u" * name_bytes}
                                  for number in range(count)]
    file.write_text(json.dumps(stored))
    volume.node.start_glusterd()
    wait_until_counted(volume)
