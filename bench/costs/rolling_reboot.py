"""What programs notice while a script that relies only on `peer ok-to-stop` reboots one server after another."""

import fcntl
import http.client
import itertools
import os
import random
import shutil
import signal
import time
import uuid
from argparse import Namespace
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event
from typing import Any, TypeVar

from costs.experiment import Values, experiment, seconds_of, sized
from lib import network, s3
from lib.disks import LoopDisk
from lib.ok_to_stop import wait_until_ok
from lib.pool import PoolVolume, kill_host, probe, set_link
from lib.shell import unshare_descriptors
from rows import Row

T = TypeVar("T")
_BLOCK, _BLOCKS, _HELD_FILES, _PAUSE_S = 4096, 64, 4, 0.05
_CONNECT_TIMEOUT_S, _REPLY_TIMEOUT_S, _RETRY_FOR_S = 1, 2, 120


def _content(step: int) -> bytes:
    return random.Random(step).randbytes(_BLOCK)


class _Server:
    """A node with its own boot id, whose brick is on a disk that can lose power. glusterd's files lose nothing."""

    def __init__(self, box: Any):
        self.node, self.disk = network.remote_node(box, 0), LoopDisk(box, "xfs")
        self.node.start_glusterd()

    def shut_down(self) -> None:
        self.node.kill_glusterd(signal.SIGTERM)
        self.node.run([self.node.product.prefix / "libexec/ashlar/stop-bricks"])
        set_link(self.node, False)
        self.disk.unmount()

    def lose_power(self) -> None:
        set_link(self.node, False)
        self.disk.cut_power()
        kill_host(self.node)
        self.disk.unmount()

    def boot(self) -> None:
        (self.node.sandbox.scratch / self.node.name / "boot_id").write_text(f"{uuid.uuid4()}\n")
        shutil.rmtree(self.node.file("/run/gluster"))
        self.disk.mount()
        set_link(self.node, True)
        self.node.start_glusterd()


class _Workload:
    """Counts what goes wrong. `steps` are those whose data was acknowledged."""

    def __init__(self) -> None:
        self.failed = self.wrong = 0
        self.longest_s = 0.0
        self.steps: list[int] = []

    def call(self, function: Callable[..., T], *arguments: Any) -> T:
        began = time.monotonic()
        try:
            return function(*arguments)
        finally:
            self.longest_s = max(self.longest_s, time.monotonic() - began)

    def compare(self, what: object, found: bytes, step: int) -> None:
        if found != _content(step):
            self.wrong += 1
            print(f"{what} does not have the data of step {step}", flush=True)

    def repeat(self, one_step: Callable[[int], None], is_over: Event) -> None:
        for step in itertools.takewhile(lambda _: not is_over.wait(_PAUSE_S), itertools.count()):
            try:
                one_step(step)
                self.steps.append(step)
            except OSError as error:
                self.failed += 1
                print(f"step {step} of {type(self).__name__} failed: {error}", flush=True)


class _Files(_Workload):
    """Overwrites files that stay open and locked, and creates others, which a second mount reads."""

    def run(self, writer: Path, reader: Path, is_over: Event) -> None:
        unshare_descriptors()
        held = [os.open(writer / f"held{number}", os.O_RDWR | os.O_CREAT) for number in range(_HELD_FILES)]
        for fd in held:
            fcntl.lockf(fd, fcntl.LOCK_EX)

        def one_step(step: int) -> None:
            number, offset = self._place(step)
            self._store(held[number], offset, step)
            self.compare(f"held{number}", self.call(os.pread, held[number], _BLOCK, offset), step)
            fd = self.call(os.open, writer / f"new{step}", os.O_WRONLY | os.O_CREAT | os.O_EXCL)
            try:
                self._store(fd, 0, step)
            finally:
                self.call(os.close, fd)
            for known in (step, random.choice(self.steps or [step])):
                self.compare(f"new{known}", self.call((reader / f"new{known}").read_bytes), known)

        self.repeat(one_step, is_over)
        for fd in held:
            os.close(fd)

    def verify(self, root: Path) -> None:
        for step in self.steps:
            self.compare(f"new{step}", (root / f"new{step}").read_bytes(), step)
        for (number, offset), step in {self._place(step): step for step in self.steps}.items():
            self.compare(f"held{number}", (root / f"held{number}").read_bytes()[offset:offset + _BLOCK], step)

    @staticmethod
    def _place(step: int) -> tuple[int, int]:
        return step % _HELD_FILES, step // _HELD_FILES % _BLOCKS * _BLOCK

    def _store(self, fd: int, offset: int, step: int) -> None:
        self.call(os.pwrite, fd, _content(step), offset)
        self.call(os.fsync, fd)


class _Objects(_Workload):
    """Stores and reads objects. After a timeout, a lost connection or a status 5xx it turns to the next gateway."""

    def __init__(self, clients: list[Any]):
        super().__init__()
        for client in clients:
            client.connect = lambda client=client: self._connect(client)
        self._clients = itertools.cycle(clients)
        self._client = next(self._clients)
        self.retries = 0

    def run(self, is_over: Event) -> None:
        def one_step(step: int) -> None:
            self.call(self._request, "PUT", step, _content(step))
            for known in (step, random.choice(self.steps or [step])):
                self.compare(f"object {known}", self.call(self._request, "GET", known), known)

        self.repeat(one_step, is_over)

    def verify(self, root: Path) -> None:
        for step in self.steps:
            self.compare(f"object {step}", (root / "bucket" / str(step)).read_bytes(), step)

    @staticmethod
    def _connect(client: Any) -> http.client.HTTPConnection:
        connection = http.client.HTTPConnection(client.host, client.port, timeout=_CONNECT_TIMEOUT_S)
        connection.connect()
        connection.sock.settimeout(_REPLY_TIMEOUT_S)
        return connection

    def _request(self, method: str, step: int, body: bytes = b"") -> bytes:
        until = time.monotonic() + _RETRY_FOR_S
        while time.monotonic() < until:
            try:
                reply = self._client.request(method, f"/bucket/{step}", body)
            except (OSError, http.client.HTTPException):
                reply = None
            if reply and reply.status == 200:
                return bytes(reply.body)
            if reply and reply.status < 500:
                raise OSError(f"{method} of object {step}: status {reply.status}")
            self._client = next(self._clients)
            self.retries += 1
            time.sleep(_PAUSE_S)
        raise TimeoutError(f"{method} of object {step}: no gateway has served it")


def _make_volume(servers: list[_Server]) -> Any:
    nodes = [server.node for server in servers]
    for other in nodes[1:]:
        probe(nodes[0], other)
    volume = PoolVolume(nodes[0], "vol", *(server.disk.path / "brick" for server in servers))
    volume.nodes = nodes
    names = [f"{node.address}:{brick}" for node, brick in zip(nodes, volume.bricks)]
    nodes[0].gluster("volume", "create", volume.name, "replica", "3", *names, "force")
    nodes[0].gluster("volume", "start", volume.name)
    return volume


def _reboot_in_turn(box: Any, options: Namespace, stop: Callable[[_Server], None]) -> Values:
    servers = [_Server(box) for _ in range(3)]
    volume = _make_volume(servers)
    gateway, first_client = s3.with_bucket(volume)
    for server in servers:
        server.disk.sync()
    user = network.remote_node(box, options.round_trip_us or 0)
    backups = "backup-volfile-servers=" + ":".join(node.address for node in volume.nodes[1:])
    writer, reader = (user.mount(volume.node, volume.name, backups).path for _ in range(2))
    files, objects = _Files(), _Objects([gateway.client(first_client.key, node) for node in volume.nodes])
    is_over, waits_s = Event(), []
    with ThreadPoolExecutor(2) as pool:
        loops = pool.submit(files.run, writer, reader, is_over), pool.submit(objects.run, is_over)
        try:
            time.sleep(sized(options, 3, smoke=1))
            for server in servers:
                waits_s.append(seconds_of(wait_until_ok, server.node, server.node))
                stop(server)
                time.sleep(sized(options, 12, smoke=1))  # longer than a call may take
                server.boot()
            waits_s.append(seconds_of(wait_until_ok, volume.node, volume.node))
        finally:
            is_over.set()
    for loop in loops:
        loop.result()
    assert files.steps and objects.steps and objects.retries >= len(servers), "the workloads missed the reboots"
    fresh = user.mount(volume.node, volume.name).path
    files.verify(fresh)
    objects.verify(fresh)
    yield from (files.failed + objects.failed, files.wrong + objects.wrong, files.longest_s, objects.longest_s)
    yield max(waits_s)


_ROWS = (Row("failed calls", "calls", at_most=0), Row("reads of wrong data", "calls", at_most=0),
         Row("longest call on a mount", "s", at_most=8), Row("longest S3 call, with retries", "s", at_most=8),
         Row("longest wait for ok-to-stop", "s"))


@experiment("rolling reboot", *_ROWS)
def clean_reboots(box: Any, options: Namespace) -> Values:
    return _reboot_in_turn(box, options, _Server.shut_down)


@experiment("rolling reboot by power cuts", *_ROWS)
def power_cuts(box: Any, options: Namespace) -> Values:
    return _reboot_in_turn(box, options, _Server.lose_power)


EXPERIMENTS = [clean_reboots, power_cuts]
