"""The rows of `tools/bench --s3`: the S3 gateway beside MinIO and SeaweedFS."""

import argparse
import contextlib
import dataclasses
import os
import resource
import statistics
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import report
from contenders import resident_mib
from lib.s3 import MIB
from lib.shell import run
from rows import FILE_BYTES, Row, Sample
from s3_servers import BUCKET, PEERS, Ashlar, Server

Values = Iterator[tuple[Any, float]]  # a Row and its value

SMALL_PUT, SMALL_GET = Row("small PUT", "requests/s"), Row("small GET", "requests/s")
LARGE_PUT, LARGE_GET = Row("large PUT", "MiB/s"), Row("large GET", "MiB/s")
MULTIPART, COMPLETION = Row("multipart upload", "MiB/s"), Row("CompleteMultipartUpload", "ms")
FIRST_PAGE, NEXT_PAGE = Row("listing: first page", "ms"), Row("listing: further page", "ms")
BUSY_PAGE = Row("listing: further page while files are added", "ms")
STALLED_MEMORY, STALLED_WAIT = Row("stalled transfers: memory", "MiB"), Row("stalled transfers: a new GET", "ms")

_CONNECTIONS, _PART_MIB, _PARTS_AT_ONCE = 16, 8, 4
_REQUESTS_PER_S_MAX = 20_000  # a faster server would be sent the same key twice


@dataclasses.dataclass(frozen=True)
class Sizes:
    small_s: int  # the duration of each row with small objects
    large_mib: int
    multipart_mib: int
    listed_files: int
    stalled_transfers: int


SIZES = {
    "full": Sizes(small_s=5, large_mib=128, multipart_mib=1024, listed_files=1_000_000, stalled_transfers=1000),
    "quick": Sizes(small_s=2, large_mib=128, multipart_mib=256, listed_files=50_000, stalled_transfers=1000),
    "smoke": Sizes(small_s=1, large_mib=16, multipart_mib=16, listed_files=100, stalled_transfers=10),
}


def _load(client: Any, method: str, keys: list[str], seconds: int, scratch: Path) -> tuple[int, float]:
    """Sends requests for the keys in turn. Returns how many were answered, and their rate."""
    paths = scratch / "paths"
    paths.write_text("".join(client.presign(method, key) + "\n" for key in keys))
    output = run(["wrk", "-t1", f"-c{_CONNECTIONS}", f"-d{seconds}s", "--timeout", "60s", "-s",
                  Path(__file__).with_name("s3_requests.lua"), client.url, "--", method, paths, FILE_BYTES]).stdout
    count, duration_us, errors = map(int, output.splitlines()[-1].split())
    assert count > 0 and errors == 0, f"{method} at {client.url}:\n{output}"
    return count, count / duration_us * 1e6


def small_objects(server: Server, sizes: Sizes, prefix: str, scratch: Path) -> Values:
    keys = [f"{prefix}/small/{number}" for number in range(sizes.small_s * _REQUESTS_PER_S_MAX)]
    count, rate = _load(server.client, "PUT", keys, sizes.small_s, scratch)
    assert count < len(keys), "raise _REQUESTS_PER_S_MAX"
    yield SMALL_PUT, rate
    # wrk abandons its last requests, so only the listing tells which objects exist.
    stored = [f"{BUCKET}/{key}" for key in server.client.listing(BUCKET, f"{prefix[len(BUCKET) + 1:]}/small/")]
    assert len(stored) >= count
    yield SMALL_GET, _load(server.client, "GET", stored, sizes.small_s, scratch)[1]


def large_object(server: Server, sizes: Sizes, prefix: str, scratch: Path) -> Values:
    client, key, source = server.client, f"{prefix}/large", scratch / "large"
    source.write_bytes(os.urandom(sizes.large_mib * MIB))
    for row, method, words in ((LARGE_PUT, "PUT", ("--upload-file", source)), (LARGE_GET, "GET", ())):
        output = run(["curl", "--silent", "--show-error", "--fail", "--noproxy", "*", "--output", "/dev/null",
                      "--write-out", "%{time_total}", *words, client.url + client.presign(method, key)]).stdout
        yield row, sizes.large_mib / float(output)
    assert client.get(key) == source.read_bytes()
    client.delete(key)


def multipart_upload(server: Server, sizes: Sizes, prefix: str, _scratch: Path) -> Values:
    client, key, part = server.client, f"{prefix}/multipart", os.urandom(_PART_MIB * MIB)
    start = time.monotonic()
    upload = client.create_upload(key)
    with ThreadPoolExecutor(_PARTS_AT_ONCE) as threads:
        sent = [threads.submit(client.put_part, key, upload, number + 1, part)
                for number in range(sizes.multipart_mib // _PART_MIB)]
    etags = [future.result() for future in sent]
    uploaded = time.monotonic()
    client.complete_upload(key, upload, etags)
    completed = time.monotonic()
    yield MULTIPART, sizes.multipart_mib / (completed - start)
    yield COMPLETION, 1000 * (completed - uploaded)
    assert int(client.head(key)["Content-Length"]) == sizes.multipart_mib * MIB
    client.delete(key)


def large_listing(server: Ashlar, sizes: Sizes) -> Values:
    """The files come through a mount, which is faster than uploading them."""
    node = server.volume.node
    mount = node.mount(node, server.volume.name)
    folder = mount / BUCKET[1:] / "listed"
    folder.mkdir()

    def create_share(first: int) -> None:
        for number in range(first, sizes.listed_files, _CONNECTIONS):
            os.mknod(folder / f"{number:08}", 0o644)

    with ThreadPoolExecutor(_CONNECTIONS) as threads:
        list(threads.map(create_share, range(_CONNECTIONS)))
    page_keys = min(1000, sizes.listed_files // 20)
    query = {"list-type": "2", "prefix": "listed/", "max-keys": str(page_keys)}

    def page_ms() -> float:
        start = time.monotonic()
        page = server.client.expect(200, "GET", BUCKET, query=query)
        taken_s = time.monotonic() - start
        assert len(page.texts("Key")) == page_keys
        query["continuation-token"] = page.texts("NextContinuationToken")[0]
        return 1000 * taken_s

    yield FIRST_PAGE, page_ms()
    yield NEXT_PAGE, statistics.median(page_ms() for _ in range(9))
    is_over = threading.Event()

    def keep_adding() -> None:
        while not is_over.wait(0.01):
            os.mknod(folder / f"added-{time.monotonic_ns()}", 0o644)

    with ThreadPoolExecutor(1) as threads:
        adding = threads.submit(keep_adding)
        try:
            busy_ms = statistics.median(page_ms() for _ in range(9))
        finally:
            is_over.set()
        adding.result()
    yield BUSY_PAGE, busy_ms
    mount.unmount()


def stalled_transfers(server: Ashlar, sizes: Sizes) -> Values:
    """Half of the clients stop in the middle of an upload, and the others never read their download."""
    client, key, block = server.client, f"{BUCKET}/stalled", bytes(MIB)
    client.put(key, bytes(sizes.large_mib * MIB))
    _, descriptors_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors_max, descriptors_max))
    with contextlib.ExitStack() as connections:
        uploads = []
        for number in range(sizes.stalled_transfers // 2):
            uploads.append(client.begin("PUT", f"{key}-{number}", 64 * MIB))
            connections.callback(uploads[-1].close)
            connections.callback(client.begin("GET", key).close)
            uploads[-1].sock.setblocking(False)
        peak_mib = 0.0
        for _ in range(5):
            for upload in uploads:
                with contextlib.suppress(BlockingIOError):  # the gateway has no memory for this upload yet
                    upload.sock.send(block)
            time.sleep(1)
            peak_mib = max(peak_mib, resident_mib(server.gateway.pid()))
        connection = client.begin("GET", key, headers={"Range": f"bytes=0-{MIB - 1}"})
        connection.sock.settimeout(900)
        connections.callback(connection.close)
        start = time.monotonic()
        assert connection.getresponse().read() == block
        yield STALLED_WAIT, 1000 * (time.monotonic() - start)
        yield STALLED_MEMORY, max(peak_mib, resident_mib(server.gateway.pid()))


_COMPARED = {"small": small_objects, "large": large_object, "multipart": multipart_upload}
_OWN = {"stalled": stalled_transfers, "listing": large_listing}
GROUPS = [*_COMPARED, *_OWN]


def _table(results: Any, names: list[str]) -> str:
    lines = [f"{'row':<44} {'unit':<10}" + "".join(f"{name:>11}" for name in names)]
    for row in dict.fromkeys(row for row, _ in results.samples):
        medians = (results.median(row, name) for name in names)
        cells = ("-" if median is None else f"{median:.0f}" for median in medians)
        lines.append(f"{row.name:<44} {row.unit:<10}" + "".join(f"{cell:>11}" for cell in cells))
    return "\n".join(lines)


def measure(box: Any, options: argparse.Namespace) -> None:
    """Measures all rows, and prints their medians. The servers take turns."""
    sizes = SIZES[options.size]
    options.sizes = sizes = dataclasses.replace(sizes, listed_files=options.listed_files or sizes.listed_files)
    options.round_trip_us = None
    wanted = options.rows.split(",") if options.rows else GROUPS
    store, scratch = box.new_store(size_mib=65536, kind="xfs"), box.local("s3")
    ours, results = Ashlar(box, store, options.volume), report.Results()
    servers: list[Server] = [ours]
    for peer in PEERS:
        if peer.find_program():
            servers.append(peer(box, store))
        else:
            print(f"{peer.name} is left out: put {peer.program} into PATH, or its path into {peer.variable}")

    def record(server: Server, values: Values) -> None:
        for row, value in values:
            results.add(row, server.name, Sample(value, {}, {}))

    try:
        for server in servers:
            list(small_objects(server, SIZES["smoke"], f"{BUCKET}/warm-up", scratch))
        for number in range(options.rounds):
            shift = number % len(servers)
            for group in (_COMPARED[name] for name in wanted if name in _COMPARED):
                for server in servers[shift:] + servers[:shift]:
                    print(f"round {number + 1}/{options.rounds}: {group.__name__} {server.name}", flush=True)
                    record(server, group(server, sizes, f"{BUCKET}/round{number}", scratch))
        for own_group in (_OWN[name] for name in wanted if name in _OWN):
            print(f"once: {own_group.__name__}", flush=True)
            record(ours, own_group(ours, sizes))
    finally:
        print(f"\nvolume: {options.volume}; {sizes}\n\n{_table(results, [server.name for server in servers])}")
        report.write_json(options.json, results, options)
        print(f"all samples are in {options.json}")
