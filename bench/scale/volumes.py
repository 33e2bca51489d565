"""Volumes of one set whose bricks hold many files, and their self-heal daemon."""

import os
import re
from pathlib import Path
from typing import Any

from lib import prefill
from lib.disks import FORMS, SHARDS, DiskVolume
from lib.request_counts import fresh_statedump
from lib.shell import is_alive, run, wait_for
from scale.memory import Needs, files_on

KINDS = ("replica3", "disperse", "sharded-replica3")
_DISK_MIB = 32768


def needs_of(kind: str, data_kib: int = 0) -> Needs:
    """What filled_volume() needs for each file."""
    return files_on(FORMS[kind.removeprefix("sharded-")][1], data_kib)


def filled_volume(box: Any, kind: str, files: int, data: bytes = b"", files_per_directory: int = 1000,
                  file_system: str = "xfs") -> tuple[Any, list[Any]]:
    """Returns a stopped volume with a disk for each brick, and the gfids of its files."""
    options = SHARDS if kind.startswith("sharded-") else ()
    volume = DiskVolume.on_disks(box.node(), kind.removeprefix("sharded-"), file_system, options, size_mib=_DISK_MIB)
    volume.kind = kind
    gfids = prefill.fill(volume, files, data, files_per_directory)
    volume.sync()
    return volume, gfids


def cloned_replicas(box: Any, files: int) -> Any:
    """Returns a stopped replica 3 volume with empty files. Copying the first disk is faster than filling the others."""
    volume = DiskVolume.on_disks(box.node(), "replica3", "xfs", size_mib=_DISK_MIB)
    volume.kind = "replica3"
    prefill.fill(volume, files, b"", bricks=[volume.brick])
    for disk in volume.disks:
        disk.unmount()
    for disk in volume.disks[1:]:
        run(["cp", "--sparse=always", volume.disks[0].image, disk.image], timeout_s=600)
        run(["xfs_admin", "-U", "generate", disk.image])
    for disk in volume.disks:
        disk.mount()
    return volume


def switch_heal(volume: Any, state: str) -> None:
    volume.set("cluster.disperse-self-heal-daemon" if "disperse" in volume.kind else "cluster.self-heal-daemon", state)


def daemon_pid(volume: Any) -> int:
    path = volume.node.file(f"/run/gluster/shd/{volume.name}/{volume.name}-shd.pid")
    return int(wait_for("the self-heal daemon", lambda: is_alive(int(path.read_text() or 0)) and path.read_text()))


def daemon_requests(volume: Any) -> int:
    """Returns the number of requests that the self-heal daemon has sent since it started."""
    return sum(map(int, re.findall(r"^requests-sent=(\d+)$", fresh_statedump(volume, daemon_pid(volume)), re.M)))


def brick_pids(volume: Any, count: int | None = None) -> list[int]:
    return [volume.brick_pid(index) for index in range(count or len(volume.bricks))]


def has_pending_heals(brick: Path) -> bool:
    with os.scandir(brick / ".glusterfs/indices/xattrop") as entries:
        return any(not entry.name.startswith("xattrop-") for entry in entries)


def replace_last_brick(volume: Any) -> Path:
    """Returns the directory of the new brick, which is on the disk of the old one."""
    old_name = volume.brick_name(-1)
    volume.bricks[-1] = volume.bricks[-1].with_name("replacement")
    volume.node.gluster("volume", "replace-brick", volume.name, old_name, volume.brick_name(-1), "commit", "force")
    return Path(volume.bricks[-1])


def count_files(brick: Path) -> tuple[int, int]:
    """Returns how many of the files of filled_volume() have their name on the brick, and how many their data too."""
    sizes = [entry.stat().st_size for folder in brick.glob("d*") for entry in os.scandir(folder)]
    return len(sizes), sum(size > 0 for size in sizes)
