"""The writes of several MiB that write-behind makes of smaller ones arrive intact on every kind of volume."""

import os
import random
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

from lib.certificates import Authority
from lib.volume import Volume

RECORD_BYTES, RECORDS = 100_003, 70
REPLICA = {"form": ("replica", "3"), "bricks": 3}
DISPERSE = {"form": ("disperse", "3", "redundancy", "1"), "bricks": 3}
SHARDS = (("features.shard", "on"), ("features.shard-block-size", "4MB"))


def _write_while_bricks_pause(volume, files, records):
    """Each descriptor writes its list of records. They queue up and merge, because no brick answers."""
    bricks = [volume.brick_pid(index) for index in range(len(volume.bricks))]
    for pid in bricks:
        os.kill(pid, signal.SIGSTOP)
    threading.Timer(1, lambda: [os.kill(pid, signal.SIGCONT) for pid in bricks]).start()

    def write(file, own):
        for record in own:
            assert os.write(file, record) == len(record)
        os.close(file)

    with ThreadPoolExecutor() as pool:
        list(pool.map(write, files, records))


def check_merged_writes(volume, client):
    """Two mounts append to one file at once; then one of them overwrites it from an odd offset."""
    mounts = [client.mount(volume.node, volume.name) for _ in range(2)]
    records = [[random.randbytes(RECORD_BYTES) for _ in range(RECORDS)] for _ in mounts]
    files = [os.open(mount / "f", os.O_WRONLY | os.O_APPEND | os.O_CREAT) for mount in mounts]
    _write_while_bricks_pause(volume, files, records)
    content = (mounts[0] / "f").read_bytes()
    found = [content[at:at + RECORD_BYTES] for at in range(0, len(content), RECORD_BYTES)]
    assert len(found) == 2 * RECORDS
    for own in records:
        is_whole_and_in_order = [record for record in found if record in own] == own
        assert is_whole_and_in_order

    file = os.open(mounts[0] / "f", os.O_WRONLY)
    os.lseek(file, 777, os.SEEK_SET)
    _write_while_bricks_pause(volume, [file], records[:1])
    expected = content[:777] + b"".join(records[0]) + content[777 + RECORDS * RECORD_BYTES:]
    is_intact = (mounts[1] / "f").read_bytes() == expected
    assert is_intact


def _check_locally(box, **form):
    volume = Volume.create(box.node(), **form)
    check_merged_writes(volume, volume.node)


def test_through_the_local_transport(box):
    _check_locally(box, **REPLICA)


def test_across_shards(box):
    _check_locally(box, options=SHARDS)


def test_on_disperse(box):
    _check_locally(box, **DISPERSE)


def test_on_stripe(box):
    _check_locally(box, form=("stripe", "2"), bricks=2)


def test_with_tls(box):
    authority, server, client = Authority(box), box.node(), box.node(glusterd=False)
    for node in (server, client):
        authority.equip(node)
    check_merged_writes(Volume.create(server, options=(("client.ssl", "on"), ("server.ssl", "on"))), client)
