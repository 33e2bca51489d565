"""What delegations save applications, while all bricks are up and while one is down."""

import os
import time
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from costs.experiment import Values, experiment, sized
from counts import call_counter
from lib import network
from lib.shell import run
from lib.volume import Volume
from rows import FILE_BYTES, Row

_BRICKS = 6
_SETTLE_S = 2  # delayed unlocks and releases follow the work
_HEADERS, _INCLUDE_DIRECTORIES = 40, 24
_TRACKED_FILES, _FILES_PER_DIRECTORY, _CHANGED_FILES = 76, 4, 20


def _two_sets(box: Any) -> tuple[Any, Any]:
    """Returns a volume of two replica sets, and a mount on the bricks' host."""
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=_BRICKS)
    return volume, volume.node.mount(volume.node, volume.name)


def _read_all(folder: Path, expected: dict[str, bytes]) -> None:
    assert {path.name: path.read_bytes() for path in folder.iterdir()} == expected
    time.sleep(_SETTLE_S)


@experiment("caching, second read of small files on 2 x 3",
            Row("all bricks up", "requests", at_most=100), Row("one brick down", "requests", at_most=100))
def second_read(box: Any, options: Namespace) -> Values:
    """Every third file is written again before each row, so that it blames the brick that is down."""
    volume, writer = _two_sets(box)
    client = network.remote_node(box, options.round_trip_us or 0)
    contents = {f"file{number}": os.urandom(FILE_BYTES) for number in range(sized(options, 500, smoke=100))}
    (writer / "files").mkdir()
    for name, content in contents.items():
        (writer / "files" / name).write_bytes(content)
    with call_counter(client) as calls:
        reader = client.mount(volume.node, volume.name)
        for bricks in (_BRICKS, _BRICKS - 1):
            if bricks < _BRICKS:
                volume.kill_brick()
            for mount in (writer, reader):
                volume.wait_for_bricks(mount, bricks)
            for name in list(contents)[::3]:
                contents[name] = os.urandom(FILE_BYTES)
                (writer / "files" / name).write_bytes(contents[name])
            time.sleep(2 * _SETTLE_S)  # a recall makes the reader leave the directory alone for a while
            _read_all(reader / "files", contents)
            before = calls()
            _read_all(reader / "files", contents)
            yield calls() - before


@experiment("caching, files of 110 KB read again by four threads on 2 x 3",
            Row("all bricks up", "round trips", at_most=0.3), Row("one brick down", "round trips", at_most=0.3))
def data_set(box: Any, options: Namespace) -> Values:
    """The round trips for each file that one thread reads."""
    threads = 4
    volume, writer = _two_sets(box)
    client, content = network.CountingClient(box), os.urandom(110_000)
    names = [f"class{number % 8}/file{number}" for number in range(sized(options, 320, smoke=80))]
    for name in names:
        (writer / name).parent.mkdir(exist_ok=True)
        (writer / name).write_bytes(content)
    mount = client.mount(volume)

    def read_all() -> None:
        with ThreadPoolExecutor(threads) as pool:
            assert all(pool.map(lambda name: (mount / name).read_bytes() == content, names))

    for bricks in (_BRICKS, _BRICKS - 1):
        if bricks < _BRICKS:
            volume.kill_brick()
        volume.wait_for_bricks(mount, bricks)
        time.sleep(_SETTLE_S)
        read_all()
        time.sleep(_SETTLE_S)
        yield client.round_trips(read_all) * threads / len(names)


def _write_sources(top: Path, count: int) -> None:
    """Every second include directory is missing, and each source includes all headers."""
    for number in range(_HEADERS):
        folder = top / f"include{2 * number % _INCLUDE_DIRECTORIES}"
        folder.mkdir(exist_ok=True)
        (folder / f"header{number}.h").write_text(f"int function{number}(void);\n")
    for name in ("sources", "objects"):
        (top / name).mkdir()
    includes = "".join(f"#include <header{number}.h>\n" for number in range(_HEADERS))
    for number in range(count):
        (top / f"sources/{number}.c").write_text(f"{includes}int main(void) {{ return {number}; }}\n")


@experiment("caching, gcc on 2 x 3", Row("all bricks up", "round trips", at_most=48),
            Row("one brick down", "round trips", at_most=80), Row("one brick down, relative", "x", at_most=2))
def compiler(box: Any, options: Namespace) -> Values:
    """The round trips for each source file, on a new mount."""
    volume, writer = _two_sets(box)
    client, sources = network.CountingClient(box), sized(options, 20, smoke=8)
    _write_sources(writer.path, sources)

    def round_trips(bricks: int) -> float:
        time.sleep(_SETTLE_S)
        mount = client.mount(volume)
        volume.wait_for_bricks(mount, bricks)
        flags = [f"-I{mount.path}/include{number}" for number in range(_INCLUDE_DIRECTORIES)]

        def compile_all() -> None:
            for number in range(sources):
                run(["gcc", *flags, "-c", mount / f"sources/{number}.c", "-o", mount / f"objects/{bricks}-{number}.o"])

        count: int = client.round_trips(compile_all)
        mount.unmount()
        return count / sources

    healthy = round_trips(_BRICKS)
    yield healthy
    volume.kill_brick()
    degraded = round_trips(_BRICKS - 1)
    yield degraded
    yield degraded / healthy


def _git(top: Path, *words: str) -> None:
    run(["git", "-C", top, "-c", "user.name=bench", "-c", "user.email=bench@example.com", *words])


@experiment("caching, git on replica 3", Row("status, for each file", "round trips", at_most=1.2),
            Row("checkout, for each changed file", "round trips", at_most=12))
def git(box: Any, options: Namespace) -> Values:
    """Each command runs on a new mount."""
    volume, writer = box.mounted_volume(form=("replica", "3"), bricks=3)
    client, top = network.CountingClient(box), writer / "repository"
    paths = [top / f"directory{number // _FILES_PER_DIRECTORY}/file{number}" for number in range(_TRACKED_FILES)]
    top.mkdir()
    _git(top, "init")
    for branch, changed in (("old", paths), ("new", paths[::_TRACKED_FILES // _CHANGED_FILES][:_CHANGED_FILES])):
        _git(top, "checkout", "-b", branch)
        for path in changed:
            path.parent.mkdir(exist_ok=True)
            path.write_text(f"{branch} {path.name}\n")
        _git(top, "add", ".")
        _git(top, "commit", "-m", branch)
    time.sleep(_SETTLE_S)
    _git(top, "status")  # git reads a file again if it is as young as the index
    for words, files in ((("status",), _TRACKED_FILES), (("checkout", "old"), _CHANGED_FILES)):
        time.sleep(_SETTLE_S)
        mount = client.mount(volume)
        yield client.round_trips(lambda: _git(mount / "repository", *words)) / files
        mount.unmount()


EXPERIMENTS = [second_read, data_set, compiler, git]
