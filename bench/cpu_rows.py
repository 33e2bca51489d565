"""Runs the workloads of `tools/bench --cpu` on one form of volume, and counts CPU time, requests and flushes."""

import multiprocessing
import os
import re
import time
from argparse import Namespace
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import contenders
from cost_tables import CpuSample
from cpu_workloads import LIMIT_S, WORKERS, Step, make_steps
from lib.certificates import Authority
from lib.credentials import authorize
from lib.volume import Volume
from slow_disks import requests_of_disk

VOLUMES = ("replica-3", "disperse-4+2")
SAMPLE, FIGURES = CpuSample, ("cpu_us", "bricks_us", "rpcs", "flushes")

_AFTERMATH_S = 1.3  # the figures include the work that a product postpones for this long
_START_S = 2


class _Contender:
    """A volume with a file system for each brick, and a mount for each worker."""

    def __init__(self, box: Any, options: Namespace, name: str, has_tls: bool) -> None:
        kind, settings = contenders.parse_name(name)
        product = contenders.managed_products(box, options)[kind]
        self._name = name
        # GlusterFS can show another mount's file with its earlier size for a second.
        self.pause_s = 0 if options.size == "smoke" and kind != "gluster" else _AFTERMATH_S
        words, bricks = contenders.FORMS[options.volume]
        server = box.node(product)
        client = contenders.client_node(box, product, options.round_trip_us) or server
        self._disks: list[Path] = [box.new_store(kind="xfs") for _ in range(bricks)]
        self.volume = Volume(server, "bench", *(disk / "brick" for disk in self._disks))
        server.gluster("volume", "create", "bench", *words, *map(self.volume.brick_name, range(bricks)), "force")
        mount_options = ""
        if kind != "gluster":  # a client on another machine cannot read the bricks' files
            settings = [["client.near-reads", "off"], *settings]
        if has_tls and kind == "gluster":
            authority = Authority(box, f"authority{server.index}")
            for node in {server, client}:
                authority.equip(node)
            settings += [["client.ssl", "on"], ["server.ssl", "on"]]
        elif has_tls:
            server.gluster("pool", "secure")
            mount_options = f"credential={authorize(self.volume, 'bench')}"
        for key, value in settings:
            contenders.set_option(self.volume, key, value)
        self.volume.start()
        self.mounts = [client.mount(server, "bench", mount_options) for _ in range(WORKERS)]
        self._clients = [mount.client_pid() for mount in self.mounts]
        self._bricks = [self.volume.brick_pid(index) for index in range(bricks)]
        time.sleep(_START_S)

    def run(self, step: Step) -> None:
        context = multiprocessing.get_context("fork")
        workers = [context.Process(target=step.work, args=(self.mounts[number].path, number), daemon=True)
                   for number in range(step.workers)]
        for worker in workers:
            worker.start()
        for worker in workers:
            worker.join(LIMIT_S)
        assert all(worker.exitcode == 0 for worker in workers), f"a worker of {step.name} has failed on {self._name}"

    def rpcs(self) -> int:
        """Reading this costs the clients some CPU time."""
        files = (file for mount in self.mounts for file in mount.path.glob(".meta/graphs/active/*-client-*/private"))
        return sum(int(count) for file in files
                   for count in re.findall(r"^(?:requests-sent|msgs_sent) ?= ?(\d+)", file.read_text(), re.MULTILINE))

    def counters(self) -> tuple[float, float, float]:
        """The CPU microseconds of the clients and of the bricks, and the flushes of all disks."""
        clients_us, bricks_us = (1e6 * sum(map(contenders.cpu_s, pids)) for pids in (self._clients, self._bricks))
        return clients_us, bricks_us, sum(requests_of_disk(disk)[1] for disk in self._disks)

    def stop(self) -> None:
        for mount in self.mounts:
            mount.unmount()
        self.volume.stop()


def measure(box: Any, options: Namespace) -> Iterator[CpuSample]:
    """Everything runs on one processor, so that the time of a process that polls for work stays small."""
    os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])
    workloads = make_steps(is_smoke=options.size == "smoke")
    steps = [step for name in options.rows.split(",") if name for step in workloads[name]]
    steps = steps or [step for workload in workloads.values() for step in workload]
    for has_tls in (False, True):
        for name in options.contenders:
            rival = _Contender(box, options, name, has_tls)
            for step in steps:
                rpcs, before = rival.rpcs(), rival.counters()
                rival.run(step)
                time.sleep(rival.pause_s)
                totals = [*(now - then for now, then in zip(rival.counters(), before)), rival.rpcs() - rpcs]
                if step.operations > 0:
                    figures = [total / step.operations for total in totals]
                    sample = CpuSample(options.volume + (", TLS" if has_tls else ""), step.name, name, *figures)
                    print(f"{step.name:20}{sample.cpu_us:8.0f} us{sample.rpcs:8.2f} RPCs  {name}", flush=True)
                    yield sample
            rival.stop()
