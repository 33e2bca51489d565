"""The cost of operations on volumes with many bricks."""

import os

from lib.case import timeout
from lib.network import CountingClient
from lib.volume import Volume


@timeout(300)
def test_listing_a_small_directory_takes_fewer_round_trips_than_there_are_subvolumes(box):
    volume = Volume.create(box.node(), bricks=20)
    local, names = volume.node.mount(volume.node, volume.name), {f"file{number}" for number in range(30)}
    (local / "small").mkdir()
    for name in names:
        os.mknod(local / "small" / name)
    client = CountingClient(box)
    mount, listed = client.mount(volume), []
    os.stat(mount / "small")
    assert client.round_trips(lambda: listed.extend(os.listdir(mount / "small"))) <= 10
    assert sorted(listed) == sorted(names)
