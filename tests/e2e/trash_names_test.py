"""Files of one path that different subvolumes move to the trash within one second all stay accessible."""

import os
import time

from lib import rebalance
from lib.kinds import create, for_kinds

KINDS = ("distribute", "2x3", "2xdisperse")


def files_in(directory):
    return [path for path in directory.iterdir() if path.is_file()]


def delete_on_both_subvolumes(volume, mount, name, contents):
    """Returns false if the second has changed between the deletions."""
    first, last = volume.bricks[0], volume.bricks[-1]
    sources = {}
    for number in range(100):
        source = f"{name}/source-{number}"
        (mount / source).touch()
        sources[(first / source).exists()] = mount / source
        if len(sources) == 2:
            break
    for source, content in zip(sources.values(), contents, strict=True):
        source.write_bytes(content)
    time.sleep(1 - time.time() % 1)
    for source in sources.values():
        source.rename(mount / name / "file")
        (mount / name / "file").unlink()
    kept = [{path.name for path in files_in(brick / ".trashcan" / name)} for brick in (first, last)]
    return kept[0] == kept[1]


def with_shared_names(box, kind):
    """Returns a volume, and for some directories of its trash the contents of two files that share a name."""
    node = box.node()
    volume = create(node, kind, [("features.trash", "on")])
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, len(volume.bricks))
    expected = {}
    for contents in ([b"one", b"two"], [b"", b"two"], [b"one", b""]):
        for attempt in range(20):
            name = f"directory-{len(expected)}-{attempt}"
            (mount / name).mkdir()
            if delete_on_both_subvolumes(volume, mount, name, contents):
                expected[name] = sorted(contents)
                break
    assert len(expected) == 3
    mount.unmount()
    return node, volume, expected


def contents_below(directory, names):
    return {name: sorted(path.read_bytes() for path in files_in(directory / name)) for name in names}


@for_kinds(*KINDS, is_slow=True)
def a_listing_shows_both_files(box, kind):
    node, volume, expected = with_shared_names(box, kind)
    assert contents_below(node.mount(node, volume.name) / ".trashcan", expected) == expected


@for_kinds(*KINDS, is_slow=True)
def a_restored_directory_has_both_files(box, kind):
    node, volume, expected = with_shared_names(box, kind)
    mount = node.mount(node, volume.name)
    (mount / "restored").mkdir()
    for name in expected:
        os.rename(mount / ".trashcan" / name, mount / "restored" / name)
    assert contents_below(node.mount(node, volume.name) / "restored", expected) == expected


@for_kinds(*KINDS, is_slow=True)
def the_removal_of_a_subvolume_keeps_both_files_in_the_trash(box, kind):
    node, volume, expected = with_shared_names(box, kind)
    removal = ("remove-brick", volume.name, *map(volume.brick_name, range(len(volume.bricks) // 2)))
    node.gluster("volume", *removal, "start")
    status = rebalance.wait_until_done(volume, *removal)
    assert (status["statusStr"], status["failures"]) == ("completed", "0")
    node.gluster("volume", *removal, "commit")
    assert contents_below(node.mount(node, volume.name) / ".trashcan", expected) == expected
