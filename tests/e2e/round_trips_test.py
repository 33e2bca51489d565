"""Sequential round trips between a client and the bricks, counted by the link between them."""

import os
from concurrent.futures import ThreadPoolExecutor

from lib.network import CountingClient
from lib.volume import Volume


def test_the_link_counts_sequential_requests_and_not_parallel_ones(box):
    volume = Volume.create(box.node())
    client = CountingClient(box)
    mount = client.mount(volume)
    os.statvfs(mount.path)
    with ThreadPoolExecutor(20) as pool:
        sequential = client.round_trips(lambda: list(map(os.statvfs, [mount.path] * 20)))
        parallel = client.round_trips(lambda: list(pool.map(os.statvfs, [mount.path] * 20)))
    assert 20 <= sequential <= 22 and 1 <= parallel <= 3, (sequential, parallel)
