"""Write-only descriptors bypass the page cache, and the same mount's readers still see each write at once."""

import mmap
import os
import threading

from lib.request_counts import RequestCounts
from lib.volume import Volume


def test_an_unaligned_write_is_one_request(box):
    volume = Volume.create(box.node())
    mount = volume.node.mount(volume.node, volume.name)
    fd = os.open(mount / "file", os.O_WRONLY | os.O_CREAT)
    os.write(fd, b"x")
    with RequestCounts(volume, mount) as counts:
        for _ in range(100):
            os.write(fd, bytes(10_000))
    os.close(fd)
    assert 100 <= counts.fuse <= 105, counts.fuse
    assert (mount / "file").read_bytes() == b"x" + bytes(1_000_000)


def test_readers_and_mappings_that_arrive_later_see_each_write(box):
    volume = Volume.create(box.node())
    # The kernel must not notice the writes by their times.
    mount = volume.node.mount(volume.node, volume.name, "auto-invalidation=no")
    writer = os.open(mount / "file", os.O_WRONLY | os.O_CREAT)
    os.write(writer, bytes(5000))
    with open(mount / "file", "rb") as reader, mmap.mmap(reader.fileno(), 5000, prot=mmap.PROT_READ) as mapping:
        for number in range(200):
            data = b"%08d" % number
            os.pwrite(writer, data, 4092)
            assert mapping[4092:4100] == data
            assert os.pread(reader.fileno(), 8, 4092) == data
        os.pwrite(writer, b"end", 5000)
        assert os.pread(reader.fileno(), 10, 4999) == b"\0end"
    os.close(writer)


def test_a_mapping_and_a_writer_share_a_page_without_losing_a_change(box):
    volume = Volume.create(box.node())
    mount = volume.node.mount(volume.node, volume.name)
    writer = os.open(mount / "file", os.O_WRONLY | os.O_CREAT)
    os.write(writer, bytes(4096))
    with open(mount / "file", "r+b") as file, mmap.mmap(file.fileno(), 4096) as mapping:

        def store():
            for offset in range(2048, 4096, 4):
                mapping[offset:offset + 4] = b"mmmm"
                os.sched_yield()

        thread = threading.Thread(target=store)
        thread.start()
        for offset in range(0, 2048, 4):
            os.pwrite(writer, b"wwww", offset)
        thread.join()
        mapping.flush()
    os.close(writer)
    other = volume.node.mount(volume.node, volume.name, name="other")
    assert (other / "file").read_bytes() == b"w" * 2048 + b"m" * 2048
