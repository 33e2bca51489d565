"""A pause, an outage or a slow link costs no error, no lock and no file while it is shorter than the ping timeout."""

import contextlib
import fcntl
import os
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from lib import lagging, network, rebalance
from lib.case import timeout
from lib.disks import LoopDisk
from lib.gfapi_client import GfapiClient
from lib.kinds import create, for_kinds
from lib.shell import has_linux, unshare_descriptors, wait_for

DISCONNECT = "disconnected from"


def volume_and_client(box, kind, options=()):
    return create(box.node(), kind, options), network.remote_node(box, 0)


def limit_uplink(node, rate):
    node.run(["tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "16k", "latency", "100ms"])


@timeout(180)
def test_a_write_may_take_longer_than_the_ping_timeout_on_a_slow_link(box):
    volume, client = volume_and_client(box, "replica3", [("network.ping-timeout", "6")])
    mount, data = client.mount(volume.node, volume.name), os.urandom(1 << 20)
    limit_uplink(client, "1mbit")
    with ThreadPoolExecutor(1) as thread:
        copy = thread.submit(lagging.write_synced, mount / "file", data)
        time.sleep(3)
        volume.node.gluster("volume", "heal", volume.name)
        copy.result()
    assert DISCONNECT not in mount.log()
    assert [(brick / "file").read_bytes() for brick in volume.bricks] == [data] * 3


@timeout(180)
def test_a_busy_and_an_idle_client_keep_their_connections_through_an_outage(box):
    volume, client = volume_and_client(box, "replica3")
    busy, idle = (client.mount(volume.node, volume.name) for _ in range(2))
    with ThreadPoolExecutor(1, initializer=unshare_descriptors) as thread:
        time.sleep(19)  # just short of client.keepalive-time
        with lagging.cut_off(client):
            written = thread.submit(lagging.write_synced, busy / "file", b"data")
            time.sleep(32 if has_linux(6, 15) else 23)
        written.result()
    assert (idle / "file").read_bytes() == b"data"
    assert DISCONNECT not in busy.log() + idle.log()


@timeout(180)
def test_a_library_client_that_exits_waits_for_its_acknowledged_writes(box):
    volume, client = volume_and_client(box, "replica3")
    data = "x" * 200_000
    with GfapiClient(client, volume.node, volume.name) as program:
        assert [program.ask(request) for request in ("open f", "write f a", "fsync f")] == ["ok"] * 3
        limit_uplink(client, "160kbit")
        assert program.ask("write", "f", data) == "ok"
        assert program.ask("exit") == "ok"
    assert (volume.node.mount(volume.node, volume.name) / "f").read_text() == "a" + data


def change_bricks(volume, command):
    old = [f"{volume.node.address}:{brick}" for brick in volume.bricks]
    words = [f"{brick}-new" for brick in old] if command == "add" else [old[0], f"{old[0]}-other", "commit"]
    volume.node.gluster("volume", f"{command}-brick", volume.name, *words, "force")


@for_kinds("paused-add", "paused-replace", "slow-add-replace")
def a_client_keeps_its_lock_and_its_deleted_file_while_the_bricks_change(box, kind):
    delay, *commands = kind.split("-")
    volume, client = volume_and_client(box, "replica3")
    mount, other = (node.mount(volume.node, volume.name) for node in (client, volume.node))
    # The commands' processes would close their copies of the descriptors, and wait for the paused client.
    with ThreadPoolExecutor(1, initializer=unshare_descriptors) as holder, ThreadPoolExecutor(1) as rival:
        def held(call, *arguments):
            return holder.submit(call, *arguments).result()

        locked, deleted = (held(os.open, mount / name, os.O_RDWR | os.O_CREAT) for name in ("locked", "deleted"))
        held(os.write, deleted, b"before")
        held(os.fsync, deleted)
        os.unlink(mount / "deleted")
        held(fcntl.flock, locked, fcntl.LOCK_EX)
        with open(other / "locked", "rb") as wanted:
            waiting = rival.submit(fcntl.flock, wanted, fcntl.LOCK_EX)
            try:
                time.sleep(3)
                if delay == "slow":
                    limit_uplink(client, "1mbit")
                    held(os.write, locked, bytes(900_000))
                with lagging.suspended(mount.client_pid()) if delay == "paused" else contextlib.nullcontext():
                    for command in commands:
                        change_bricks(volume, command)
                        time.sleep(3)
                    time.sleep(12)
                wait_for("the new volfile", lambda: re.search("switched to graph|options are in force", mount.log()))
                for fd in (locked, deleted):
                    held(os.write, fd, b", after")
                    held(os.fsync, fd)
                assert held(os.pread, deleted, 100, 0) == b"before, after"
                assert not waiting.done()
            finally:
                held(os.close, locked)
                held(os.close, deleted)
            waiting.result()


@for_kinds("replica3", "sharded-replica3", "disperse")
def a_rebalance_waits_for_a_client_whose_writes_are_delayed(box, kind):
    volume, client = volume_and_client(box, kind)
    mount, other = (node.mount(volume.node, volume.name) for node in (client, volume.node))
    names = [f"log{number}" for number in range(12)]

    def append(name, opened, is_cut_off):
        with open(mount / name, "ab", buffering=0) as file:
            file.write(b"before")
            os.fsync(file.fileno())
            opened.wait(60)
            is_cut_off.wait(60)
            file.write(b", during")
            os.fsync(file.fileno())

    for name in names:
        lagging.write_synced(other / name, b"")
    opened, is_cut_off = threading.Barrier(len(names) + 1), threading.Event()
    with ThreadPoolExecutor(len(names), initializer=unshare_descriptors) as threads:
        appends = [threads.submit(append, name, opened, is_cut_off) for name in names]
        opened.wait(60)
        time.sleep(3)  # the client releases its eager locks
        with lagging.cut_off(client):
            is_cut_off.set()
            change_bricks(volume, "add")
            volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
            time.sleep(4)
        for one in appends:
            one.result()
    rebalance.wait_until_done(volume, "rebalance", volume.name)
    assert len(rebalance.data_files(volume.bricks[0])) < len(names), "no file has migrated"
    assert [(other / name).read_bytes() for name in names] == [b"before, during"] * len(names)


@timeout(180)
def test_a_lock_request_keeps_waiting_through_two_graph_switches_in_a_row(box):
    disk, node = LoopDisk(box, "ext4"), box.node()
    node.gluster("volume", "create", "vol", *(f"{node.address}:{disk.path}/{name}" for name in "ab"), "force")
    node.gluster("volume", "start", "vol")
    mount, other = (node.mount(node, "vol") for _ in range(2))

    def lock():
        with open(mount / "locked", "rb") as wanted:
            fcntl.flock(wanted, fcntl.LOCK_EX)

    def delay_the_switch():
        with open(mount / "file", "wb", buffering=0) as file:
            os.fsync(file.fileno())
            time.sleep(2)
            file.write(b"data")
            time.sleep(6)

    with ThreadPoolExecutor(2, initializer=unshare_descriptors) as threads, open(other / "locked", "wb") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        try:
            waiting, written = threads.submit(lock), threads.submit(delay_the_switch)
            time.sleep(1)
            with lagging.frozen(disk.path):
                time.sleep(2)
                node.gluster("volume", "set", "vol", "performance.quick-read", "off")
                time.sleep(1)
                node.gluster("volume", "add-brick", "vol", f"{node.address}:{box.new_store()}/c", "force")
                time.sleep(12)
            written.result()
            wait_for("the second switch", lambda: waiting.done() or "switched to graph 2" in mount.log())
            assert not waiting.done(), waiting.exception()
        finally:
            fcntl.flock(held, fcntl.LOCK_UN)
        waiting.result()


def test_a_library_client_keeps_waiting_for_a_lock_through_a_graph_switch(box):
    volume, client = volume_and_client(box, "single")
    with (GfapiClient(client, volume.node, volume.name) as holder,
          GfapiClient(client, volume.node, volume.name) as waiter, ThreadPoolExecutor(1) as thread):
        assert [holder.ask("open f"), waiter.ask("open f"), holder.ask("lock f")] == ["ok"] * 3
        waiting = thread.submit(waiter.ask, "lock f")
        try:
            change_bricks(volume, "add")
            wait_for("the new volfile", lambda: holder.ask("volfile-has client-1") == "yes")
            time.sleep(2)
            assert not waiting.done(), waiting.result()
        finally:
            holder.ask("close f")
        assert waiting.result() == "ok"


@timeout(180)
def test_the_open_of_a_growing_file_succeeds_when_each_request_takes_seconds(box):
    volume, client = volume_and_client(box, "single")
    mount = client.mount(volume.node, volume.name, "entry-timeout=600,attribute-timeout=600")
    other = volume.node.mount(volume.node, volume.name)
    with ThreadPoolExecutor(1) as thread, open(other / "log", "ab", buffering=0) as log:
        (mount / "log").stat()
        network._slow_down(client, "delay", 7_000_000)
        opened = thread.submit(os.open, mount / "log", os.O_WRONLY | os.O_APPEND)
        while not opened.done():
            log.write(b"line\n")
            os.fsync(log.fileno())
            time.sleep(0.2)
        os.close(opened.result())
