"""The workloads of `tools/bench --disks`. Each one uses the files that the earlier ones have left."""

import os
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from lib.shell import run
from slow_disks import USUAL_READ_AHEAD_KIB

LIMIT_S = 600
_DIRECTORIES = 10


@dataclass(frozen=True)
class Step:
    """`work` gets a directory on the volume. `needs` is the state in which the volume must be before."""

    name: str
    operations: int
    work: Callable[[Path], object]
    needs: Literal["nothing", "empty caches", "old files", "a brick down"] = "nothing"
    read_ahead_kib: int = USUAL_READ_AHEAD_KIB  # of the disks; it takes effect with "empty caches"


def _file(top: Path, number: int) -> Path:
    return top / f"tree/d{number % _DIRECTORIES}/f{number}"


def _deliver_mail(top: Path, number: int) -> None:
    fd = os.open(top / f"mail/tmp/{number}.x", os.O_WRONLY | os.O_CREAT)
    os.write(fd, bytes(4000))
    os.fsync(fd)
    os.close(fd)
    os.rename(top / f"mail/tmp/{number}.x", top / f"mail/new/{number}")


def _write_image(image: Path, size_mib: int, writes: int) -> None:
    fd = os.open(image, os.O_WRONLY)
    for number in range(writes):
        os.pwrite(fd, bytes(4096), number * 7919 % (size_mib * 256) * 4096)
        os.fdatasync(fd)
    os.close(fd)


def _overwrite(top: Path, number: int) -> None:
    fd = os.open(_file(top, number), os.O_WRONLY)
    os.pwrite(fd, b"x" * 100, 5000)
    os.close(fd)


def _append(top: Path, number: int) -> None:
    fd = os.open(_file(top, number), os.O_WRONLY | os.O_APPEND)
    os.write(fd, b"x" * 100)
    os.close(fd)


def _save_by_rename(top: Path, number: int) -> None:
    temporary = _file(top, number).with_suffix(".tmp")
    temporary.write_bytes(b"x" * 4000)
    temporary.rename(_file(top, number))


def _rename(top: Path, number: int) -> None:
    _file(top, number).rename(_file(top, number).with_suffix(".old"))


def _each(numbers: range, action: Callable[[Path, int], None]) -> Callable[[Path], None]:
    def work(top: Path) -> None:
        for number in numbers:
            action(top, number)

    return work


def make_steps(source: Path, files: int, image_mib: int) -> list[Step]:
    """Writes a tree of `files` files into the local directory `source`, and returns the steps in their order."""
    for number in range(files):
        _file(source, number).parent.mkdir(parents=True, exist_ok=True)
        _file(source, number).write_bytes(os.urandom(12_000))
    run(["tar", "-cf", "tree.tar", "tree"], cwd=source)

    def shell(script: str) -> Callable[[Path], object]:
        argv = ["bash", "-eo", "pipefail", "-c", f"exec >/dev/null; {script}", "bash", source]
        return lambda top: run(argv, cwd=top, timeout_s=LIMIT_S)

    def sqlite(database: str, commits: int, *first: str) -> Callable[[Path], object]:
        statements = [*first, "CREATE TABLE t(n)"]
        statements += [f"INSERT INTO t VALUES({number})" for number in range(commits - len(statements))]
        return lambda top: run(["sqlite3", database, *statements], cwd=top, timeout_s=LIMIT_S)

    half = files // 2
    return [
        Step("`tar -x`", files, shell('tar -xf "$1/tree.tar"; sync .')),
        Step("Write a stream, 1 MiB", image_mib, shell(f"dd if=/dev/zero of=image bs=1M count={image_mib} conv=fsync")),
        Step("`rsync` of new files", files, shell('rsync -a "$1/tree/" mirror; sync .')),
        Step("SQLite commit", files // 10, sqlite("plain.db", files // 10)),
        Step("SQLite commit, WAL", half, sqlite("wal.db", half, "PRAGMA journal_mode=wal")),
        Step("Deliver mail", files // 5, _each(range(files // 5), _deliver_mail)),
        Step("Flushed image write", files, lambda top: _write_image(top / "image", image_mib, files)),
        Step("`ls -lR`, cold", files, shell("ls -lR tree"), "empty caches"),
        Step("Read all files, cold", files, shell("tar -c tree | cat"), "empty caches"),
        Step("Read one file, cold", 10, shell("for n in {0..9}; do cat tree/d$n/f$n; done"), "empty caches"),
        Step("Read a stream, 1 MiB, long read-ahead", image_mib, shell("cat image"), "empty caches", 2560),
        Step("Read a stream, 1 MiB", image_mib, shell("cat image"), "empty caches"),
        Step("Overwrite", half, _each(range(half), _overwrite), "old files"),
        Step("Append", half, _each(range(half, files), _append)),
        Step("Save by rename", half, _each(range(half), _save_by_rename)),
        Step("Rename", half, _each(range(half), _rename)),
        Step("`chmod -R`", files, shell("chmod -R g+w tree; sync .")),
        Step("`rm -r`", files, shell("rm -r tree; sync .")),
        Step("`tar -x`, brick down", files, shell('tar -C down -xf "$1/tree.tar"; sync .'), "a brick down"),
        Step("`rm -r`, brick down", files, shell("rm -r mirror; sync .")),
    ]
