"""One directory with very many entries, through a mount and through S3."""

import os
import statistics
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from costs.experiment import Values, seconds_of
from lib.s3 import with_bucket
from scale import volumes
from scale.frame import Cost, at_two_sizes, peak_mib

_THREADS = 8


@at_two_sizes("large directory", Cost("creation of a file in a mount", "us", growth_at_most=2),
              Cost("listing in a mount, for each entry", "us", growth_at_most=2),
              Cost("memory of the mount after the listing", "MiB"),
              Cost("S3 listing, for each key", "us", growth_at_most=2),
              Cost("S3 listing of one key after a PUT", "ms", growth_at_most=2),
              Cost("memory of the gateway", "MiB"), Cost("memory of the brick", "MiB"), usual=1_000_000, smoke=2000,
              needs=volumes.needs_of("single"))
def large_directory(box: Any, entries: int) -> Values:
    """The brick is filled directly, and a mount creates the last files."""
    created = min(entries // 2, 5000)
    volume, _ = volumes.filled_volume(box, "single", entries - created, files_per_directory=entries)
    volume.start()
    gateway, client = with_bucket(volume)
    mount = volume.node.mount(volume.node, volume.name)
    os.chown(mount / "d0", (mount / "bucket").stat().st_uid, -1)
    os.rename(mount / "d0", mount / "bucket")

    def create_share(first: int) -> None:
        for number in range(first, created, _THREADS):
            os.mknod(mount / f"bucket/{number:08}", 0o644)

    with ThreadPoolExecutor(_THREADS) as threads:
        yield 1e6 * seconds_of(lambda: list(threads.map(create_share, range(_THREADS)))) / created
    mount.unmount()

    reader = volume.node.mount(volume.node, volume.name)
    names: list[str] = []
    yield 1e6 * seconds_of(lambda: names.extend(os.listdir(reader / "bucket"))) / entries
    assert len(names) == entries
    yield peak_mib(reader.client_pid())
    reader.unmount()

    keys: list[str] = []
    yield 1e6 * seconds_of(lambda: keys.extend(client.listing("/bucket"))) / entries
    assert len(keys) == entries

    def list_new_key(number: int) -> float:
        key = f"new{number}"
        client.put(f"/bucket/{key}")
        query = {"list-type": "2", "prefix": key, "max-keys": "1"}
        listed: list[str] = []
        taken_s = seconds_of(lambda: listed.extend(client.expect(200, "GET", "/bucket", query=query).texts("Key")))
        assert listed == [key]
        return 1000 * taken_s

    yield statistics.median(list_new_key(number) for number in range(7))
    yield peak_mib(gateway.pid())
    yield peak_mib(volume.brick_pid())
    volume.stop()


EXPERIMENTS = [large_directory]
