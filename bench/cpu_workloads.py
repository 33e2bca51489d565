"""The workloads of `tools/bench --cpu`: the access patterns of IO500 on several mounts, and fio on one.

A worker is a process with a mount of its own. Whatever it reads, examines or removes, another worker has created.
"""

import functools
import os
import random
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from lib.shell import run

WORKERS = 4
LIMIT_S = 600
_MIB = 1 << 20
_RECORD_BYTES, _SMALL_FILE_BYTES = 47_008, 3_901  # the sizes of IO500
_IMAGE_MIB = 32

Work = Callable[[Path, int], None]  # gets the worker's mount and its number


class Step(NamedTuple):
    """A step without operations only prepares the following ones, and is not measured."""

    name: str
    operations: int
    work: Work
    workers: int = WORKERS


@functools.cache
def _noise() -> memoryview:
    return memoryview(random.Random(0).randbytes(2 * _MIB))


def _content(worker: int, number: int, size: int) -> memoryview:
    begin = (number * WORKERS + worker) * 64 % _MIB
    return _noise()[begin:begin + size]


def _records(name: str, count: int, size: int, is_shared: bool) -> Iterator[Step]:
    """Each worker writes `count` records, either to a file of its own or between those of the others."""

    def path_of(mount: Path, worker: int) -> Path:
        return mount / (name if is_shared else f"{name}.{worker}")

    def offset_of(worker: int, number: int) -> int:
        return (number * WORKERS + worker if is_shared else number) * size

    def create(mount: Path, _: int) -> None:
        for worker in range(WORKERS):
            path_of(mount, worker).write_bytes(b"")

    def write(mount: Path, worker: int) -> None:
        with open(path_of(mount, worker), "r+b", buffering=0) as file:
            for number in range(count):
                assert os.pwrite(file.fileno(), _content(worker, number, size), offset_of(worker, number)) == size
            os.fsync(file.fileno())

    def read(mount: Path, worker: int) -> None:
        writer, found = (worker + 1) % WORKERS, bytearray(size)
        with open(path_of(mount, writer), "rb", buffering=0) as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            for number in range(count):
                assert os.preadv(file.fileno(), [found], offset_of(writer, number)) == size
                is_right = found.startswith(_content(writer, number, size))
                assert is_right, f"record {number} of worker {writer} is wrong"

    yield Step(name, 0, create, workers=1)
    if not is_shared:  # the first streams of a process pay for the first use of its buffers
        yield from (Step(name, 0, write), Step(name, 0, read), Step(name, 0, create, workers=1))
    yield Step(f"{name}-write", WORKERS * count, write)
    yield Step(f"{name}-read", WORKERS * count, read)


def _names(name: str, count: int, is_shared: bool, actions: dict[str, Callable[[Path, memoryview], object]],
           size: int = 0) -> Iterator[Step]:
    """Each action runs on all names, and gets the content that belongs to the name."""

    def folder_of(mount: Path, worker: int) -> Path:
        return mount / (name if is_shared else f"{name}.{worker}")

    def work(shift: int, action: Callable[[Path, memoryview], object], mount: Path, worker: int) -> None:
        owner = (worker + shift) % WORKERS
        for number in range(count):
            action(folder_of(mount, owner) / f"entry.{owner}.{number}", _content(owner, number, size))

    yield Step(name, 0, lambda mount, worker: folder_of(mount, worker).mkdir(exist_ok=True))
    for shift, (word, action) in enumerate(actions.items()):
        yield Step(f"{name}-{word}", WORKERS * count, functools.partial(work, shift, action))


def _create(path: Path, content: memoryview) -> None:
    fd = os.open(path, os.O_WRONLY | os.O_CREAT)
    assert not content or os.write(fd, content) == len(content)
    os.close(fd)


def _stat(path: Path, content: memoryview) -> None:
    assert path.stat().st_size == len(content), f"{path} has a wrong size"


def _read(path: Path, content: memoryview) -> None:
    fd = os.open(path, os.O_RDONLY)
    assert os.read(fd, len(content)) == content, f"{path} has wrong content"
    os.close(fd)


def _delete(path: Path, _: memoryview) -> None:
    path.unlink()


def _fio(count: int) -> Iterator[Step]:
    def fill(mount: Path, _: int) -> None:
        with open(mount / "image", "wb", buffering=0) as image:
            for number in range(_IMAGE_MIB):
                image.write(_content(0, number, _MIB))
            os.fsync(image.fileno())

    def access(pattern: str, mount: Path, _: int) -> None:
        run(["fio", "--name=cpu", f"--filename={mount}/image", f"--size={_IMAGE_MIB}m", f"--io_size={4 * count}k",
             f"--rw={pattern}", "--bs=4k", "--direct=1", "--ioengine=libaio", "--iodepth=32", "--end_fsync=1"],
            timeout_s=LIMIT_S)

    yield Step("fio", 0, fill, workers=1)
    for pattern in ("randread", "randwrite"):
        yield Step(f"fio-{pattern}", count, functools.partial(access, pattern), workers=1)


def make_steps(is_smoke: bool) -> dict[str, list[Step]]:
    """The steps of each workload, in their order."""
    _noise()  # the workers inherit it
    mib, records, files, directories, blocks = (2, 8, 8, 4, 100) if is_smoke else (32, 100, 100, 50, 3000)
    workloads = {
        "ior-easy": _records("ior-easy", mib, _MIB, is_shared=False),
        "ior-hard": _records("ior-hard", records, _RECORD_BYTES, is_shared=True),
        "mdtest-easy": _names("mdtest-easy", files, False, {"create": _create, "stat": _stat, "delete": _delete}),
        "mdtest-hard": _names("mdtest-hard", files, True,
                              {"create": _create, "stat": _stat, "read": _read, "delete": _delete}, _SMALL_FILE_BYTES),
        "mdtest-dirs": _names("mdtest-dirs", directories, False,
                              {"mkdir": lambda path, _: path.mkdir(), "rmdir": lambda path, _: path.rmdir()}),
        "fio": _fio(blocks),
    }
    return {name: list(steps) for name, steps in workloads.items()}
