"""XFS file systems on imitated disks, which keep their data in RAM and have the delays of real ones."""

import os
import subprocess
from pathlib import Path
from typing import Any, NamedTuple

from lib.shell import run, wait_for

_DISK_BYTES = 4 << 30
# The kernel's default for a disk. A loop device keeps the value of its earlier use, so each mount sets it.
USUAL_READ_AHEAD_KIB = 128


class Model(NamedTuple):
    seek_us: int
    flush_us: int
    mb_per_s: int


# The SSD has no power-loss protection, so its flushes take time.
MODELS = {"hdd": Model(8000, 8000, 200), "ssd": Model(100, 1000, 500)}


def _device_of(path: Path) -> Path:
    device = path.stat().st_dev
    return Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}")


def requests_of_disk(path: Path) -> tuple[int, int]:
    """The kernel's counts of completed reads and flushes on the device that holds `path`."""
    columns = (_device_of(path) / "stat").read_text().split()
    return int(columns[0]), int(columns[15])


class SlowDisk:
    """A loop device on a file that slow_disk.c serves. `path` is its mount point. It ends with the sandbox."""

    def __init__(self, box: Any, server: Path, model: Model) -> None:
        self.path: Path = box.new_store(kind="dir")
        memory = box.new_store(kind="dir")
        run(["mount", "-t", "tmpfs", "tmpfs", memory])
        image, self._file = memory / "image", memory / "disk"
        with open(image, "wb") as file:
            file.truncate(_DISK_BYTES)
        run(["mkfs.xfs", "-q", image])
        self._file.touch()
        self._server = subprocess.Popen([server, image, self._file, *map(str, model)], stdout=subprocess.PIPE)
        assert self._server.stdout and self._server.stdout.readline(), "the imitated disk did not start"

    def mount(self, read_ahead_kib: int = USUAL_READ_AHEAD_KIB) -> None:
        run(["mount", "-t", "xfs", "-o", "loop,noatime", self._file, self.path])
        (_device_of(self.path) / "queue/read_ahead_kb").write_text(str(read_ahead_kib))

    def remount(self, read_ahead_kib: int) -> None:
        """Empties the kernel's caches of this file system."""
        wait_for(f"the unmounting of {self.path}", lambda: run(["umount", self.path], check=False).returncode == 0)
        self.mount(read_ahead_kib)

    def requests(self) -> tuple[int, int]:
        return requests_of_disk(self.path)


def make(box: Any, model: Model, count: int) -> list[SlowDisk]:
    """Call this once for a sandbox, because a disk's server keeps all earlier mounts in use."""
    flags = run(["pkg-config", "--cflags", "--libs", "fuse3"]).stdout.split()
    server = box.compile(Path(__file__).resolve().with_name("slow_disk.c"), *flags)
    disks = [SlowDisk(box, server, model) for _ in range(count)]
    for disk in disks:
        disk.mount()
    return disks
