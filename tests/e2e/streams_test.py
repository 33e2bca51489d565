"""Sequential, queued and appending I/O of a remote client does not wait for each round trip."""

import os
import random
import subprocess
from pathlib import Path

from lib.case import only_ashlar, timeout
from lib.network import CountingClient
from lib.shell import run
from lib.volume import Volume

STREAM_MIB = 48
STREAM_ROUND_TRIPS_MAX = STREAM_MIB / 1.5
REPLICA = {"form": ("replica", "3"), "bricks": 3}
DISPERSE = {"form": ("disperse", "6", "redundancy", "2"), "bricks": 6}


def _remote(box, **form):
    volume = Volume.create(box.node(), **form)
    only_ashlar(volume, "waits for each round trip")
    client = CountingClient(box)
    return volume, client, client.mount(volume)


def _local_file(box, name, size):
    path = box.local(name) / name
    path.write_bytes(random.Random(size).randbytes(size))
    return path


def _expect(counts, limit):
    print(counts)
    assert all(0 < count <= limit for count in counts.values()), f"more than {limit} round trips: {counts}"


def _check_streams(box, form):
    volume, client, mount = _remote(box, **form)
    source = _local_file(box, "source", STREAM_MIB << 20)
    copy = source.with_name("copy")

    def dd(*words):
        return client.round_trips(lambda: run(["dd", "bs=128k", *words]))

    counts = {
        "write": dd(f"if={source}", f"of={mount / 'f'}", "conv=fsync"),
        "overwrite": dd(f"if={source}", f"of={mount / 'f'}", "conv=fsync,notrunc"),
        "read": dd(f"if={client.mount(volume) / 'f'}", f"of={copy}"),
    }
    assert copy.read_bytes() == source.read_bytes()
    (mount / "g").touch()
    for verb in ("write", "read"):
        counts[f"libgfapi {verb}"] = _through_library(client, volume, verb, "g", 128 << 10, source)
    _expect(counts, STREAM_ROUND_TRIPS_MAX)


def _through_library(client, volume, *words):
    program = Path(__file__).parent / "programs" / "gfapi_stream.py"
    argv = ["/usr/bin/python3", program, volume.node.address, volume.name, *words]
    with client.node.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        assert process.stdout.readline()
        count = client.round_trips(lambda: process.stdin.write(b"\n") and process.stdout.readline())
    assert process.returncode == 0
    return count


@timeout(240)
def test_streams_fill_the_link_on_replica_3(box):
    _check_streams(box, REPLICA)


@timeout(240)
def test_streams_fill_the_link_on_disperse(box):
    _check_streams(box, DISPERSE)


def test_queued_direct_io_runs_in_parallel(box):
    _, client, mount = _remote(box, options=[("performance.strict-o-direct", "on")], **REPLICA)
    (mount / "f").write_bytes(bytes(4 << 20))

    def fio(engine, mode):
        words = [f"--filename={mount / 'f'}", f"--ioengine={engine}", f"--rw={mode}", "--io_size=640k"]
        return client.round_trips(lambda: run(["fio", "--name=f", "--direct=1", "--bs=4k", "--iodepth=16", *words]))

    counts = {(engine, mode): fio(engine, mode) for engine in ("libaio", "io_uring")
              for mode in ("randread", "randwrite")}
    _expect(counts, 160 / 16 + 15)


def test_tiny_appends_are_batched(box):
    volume, client, mount = _remote(box, **REPLICA)
    lines = [b"line %d\n" % number for number in range(2000)]

    def append(descriptors):
        files = [os.open(mount / "log", os.O_WRONLY | os.O_APPEND | os.O_CREAT) for _ in range(descriptors)]
        for number, line in enumerate(lines):
            os.write(files[number % descriptors], line)
        for file in files:
            os.close(file)

    more = _local_file(box, "more", 100_000)
    counts = {descriptors: client.round_trips(lambda: append(descriptors)) for descriptors in (1, 3)}
    counts["libgfapi"] = _through_library(client, volume, "append", "log", 50, more)
    for brick in volume.bricks:
        assert (brick / "log").read_bytes() == b"".join(lines * 2) + more.read_bytes()
    _expect(counts, 20)


def test_an_open_or_a_lock_discards_what_was_read_ahead(box):
    volume, client, mount = _remote(box)
    writer = volume.node.mount(volume.node, volume.name)
    for make_visible in (lambda: open(mount / "f").close(), lambda: os.lockf(lock.fileno(), os.F_LOCK, 0)):
        (writer / "f").write_bytes(b"o" * (4 << 20))
        with open(mount / "f", "rb", buffering=0) as reader, open(mount / "lock", "w") as lock:
            assert reader.read(1 << 20) == b"o" * (1 << 20)
            with open(writer / "f", "r+b") as file:
                file.write(b"n" * (4 << 20))
            make_visible()
            assert set(reader.read(3 << 20)) == set(b"n")


def test_dd_writes_a_short_last_block_without_o_direct(box):
    source = box.local("source") / "data"
    source.write_bytes(os.urandom(1_100_000))
    volume = Volume.create(box.node(), store=box.new_store(512, kind="xfs"), **REPLICA)
    copy = volume.node.mount(volume.node, volume.name) / "copy"
    run(["dd", f"if={source}", f"of={copy}", "bs=1M", "oflag=direct", "conv=fsync"])
    assert copy.read_bytes() == source.read_bytes()
