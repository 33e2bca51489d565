"""Clients that remove and rename the same name at the same time."""

import contextlib
import os
import threading
from concurrent.futures import ThreadPoolExecutor

from lib import kinds
from lib.kinds import for_kinds

FRESH = "attribute-timeout=0,entry-timeout=0"
ROUNDS = 150


def two_mounts(box, kind):
    volume = kinds.create(box.node(), kind)
    return volume, *(volume.node.mount(volume.node, volume.name, FRESH) for _ in range(2))


def succeeds(call, *arguments):
    with contextlib.suppress(FileNotFoundError):
        call(*arguments)
        return True
    return False


def assert_no_deadlock(volume):
    for log in (volume.node.logs / "bricks").glob("*.log"):
        assert "did not release their locks" not in log.read_text(), log.name


@for_kinds("distribute", "2x3", "2xdisperse")
def an_unlink_and_a_rename_onto_its_name_do_not_wait_for_each_other(box, kind):
    volume, first, second = two_mounts(box, kind)
    is_over = threading.Event()

    def remove():
        while not is_over.is_set():
            succeeds(os.unlink, second / "x")

    with ThreadPoolExecutor() as pool:
        remover = pool.submit(remove)
        try:
            for number in range(ROUNDS):
                (first / f"t{number % 4}").touch()
                os.rename(first / f"t{number % 4}", first / "x")
                assert_no_deadlock(volume)
        finally:
            is_over.set()
        remover.result()
    succeeds(os.unlink, first / "x")
    assert os.listdir(second.path) == []


@for_kinds("distribute", "2x3", "2xdisperse")
def either_the_rename_or_the_unlink_of_a_file_succeeds(box, kind):
    volume, first, second = two_mounts(box, kind)
    with ThreadPoolExecutor() as pool:
        for number in range(ROUNDS):
            old, new = f"job{number}", f"taken{number}"
            (second / old).touch()
            rename = pool.submit(succeeds, os.rename, first / old, first / new)
            for _ in range(number % 12):  # lets the rename get to different steps
                os.stat(second / "")
            is_removed = succeeds(os.unlink, second / old)
            assert rename.result() != is_removed, old
            assert (first / new).exists() != is_removed and not (first / old).exists(), old
            assert_no_deadlock(volume)
