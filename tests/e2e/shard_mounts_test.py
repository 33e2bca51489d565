"""Sharded files through subdirectory mounts, and while a brick is down."""

import os
import random
from concurrent.futures import ThreadPoolExecutor

from lib import kinds
from lib.kinds import for_kinds
from lib.shell import wait_for

MIB = 1 << 20
FRESH = "attribute-timeout=0,entry-timeout=0"


def data(seed):
    return random.Random(seed).randbytes(9 * MIB)


def mount(volume, directory=""):
    return volume.node.mount(volume.node, f"{volume.name}/{directory}".rstrip("/"), FRESH)


def with_subdirectories(box, kind):
    volume = kinds.create(box.node(), kind)
    whole = mount(volume)
    for name in "ab":
        (whole / name).mkdir()
    return volume, whole


@for_kinds("sharded-single", "sharded-2x3", "sharded-2xdisperse")
def all_mounts_share_the_shards(box, kind):
    volume, whole = with_subdirectories(box, kind)
    a, b = mount(volume, "a"), mount(volume, "b")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda one, seed: (one / "first").write_bytes(data(seed)), (a, b), (1, 2)))
    (whole / "a" / "second").write_bytes(data(3))
    (b / "removed").write_bytes(data(4))
    (b / "removed").unlink()
    for brick in volume.bricks:
        assert (brick / ".shard").is_dir() and not list(brick.glob("[ab]/.shard"))
    assert (whole / "a" / "first").read_bytes() == data(1) and (whole / "b" / "first").read_bytes() == data(2)
    assert (mount(volume, "a") / "second").read_bytes() == data(3)
    assert sorted(os.listdir(a.path)) == ["first", "second"]
    wait_for("the removal of the shards", lambda: len({
        shard.name for brick in volume.bricks for shard in brick.glob(".shard/*-*")}) == 6)


@for_kinds("sharded-distribute")
def appends_through_different_mounts_do_not_overwrite_each_other(box, kind):
    volume, whole = with_subdirectories(box, kind)
    (whole / "a" / "log").touch()

    def append(path, letter):
        with open(path, "ab", buffering=0) as log:
            for _ in range(200):
                log.write(letter * 10)

    with ThreadPoolExecutor() as pool:
        list(pool.map(append, (whole / "a" / "log", mount(volume, "a") / "log"), (b"x", b"y")))
    assert sorted((whole / "a" / "log").read_bytes()) == sorted(b"xy" * 2000)


@for_kinds("sharded-2x3", "sharded-arbiter", "sharded-2xdisperse")
def a_sparse_file_can_be_truncated_while_a_brick_is_down(box, kind):
    volume = kinds.create(box.node(), kind)
    mounts = [mount(volume), mount(volume)]
    for number in range(12):
        with open(mounts[0] / f"sparse{number}", "wb", buffering=0) as file:
            for offset in (0, 5, 13, 30, 41):
                os.pwrite(file.fileno(), b"x" * 200, offset * MIB)
    volume.kill_brick()
    for one in mounts:
        volume.wait_for_bricks(one, len(volume.bricks) - 1)
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda number: os.truncate(mounts[number % 2] / f"sparse{number}", 100), range(12)))
    for number in range(12):
        os.truncate(mounts[0] / f"sparse{number}", 42 * MIB)
    assert (mounts[1] / "sparse0").read_bytes() == b"x" * 100 + bytes(42 * MIB - 100)
    assert not list(volume.bricks[1].glob(".shard/*-*"))
