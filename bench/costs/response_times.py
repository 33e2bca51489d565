"""How long administrators and applications wait for an answer, above all while something has failed."""

import os
import signal
import socket
import time
from argparse import Namespace
from typing import Any

from contenders import cpu_s
from costs.experiment import Values, experiment, seconds_of, sized
from lib.browser import Browser
from lib.pool import PoolVolume, connected, kill_host, make_pool
from lib.pool_faults import MALFORMED_REQUESTS, FaultyPool, health, open_monitoring_port, shows
from lib.shell import wait_for
from lib.volume import Volume
from rows import Row


@experiment("gluster health", Row("slowest answer during a fault", "s", at_most=3))
def health_command(box: Any, options: Namespace) -> Values:
    pool, times = FaultyPool(box), []

    def timed_health(node: Any) -> Any:
        began = time.monotonic()
        report = health(node)[1]
        times.append(time.monotonic() - began)
        return report

    for cause in pool.faults[:sized(options, len(pool.faults), smoke=1)]:
        with cause() as fault:
            for node in fault.witnesses:
                wait_for(fault.text, lambda: shows(timed_health(node), fault), poll_s=0.5)
        pool.wait_until_well()
    for pid in (Volume(pool.nodes[1], "data", pool.paths[1]).brick_pid(), pool.nodes[2].glusterd_pid()):
        os.kill(pid, signal.SIGSTOP)
        timed_health(pool.first)
        os.kill(pid, signal.SIGCONT)
        pool.wait_until_well()
    yield max(times)


@experiment("dashboard", Row("loading 20 volumes", "s", at_most=2))
def dashboard(box: Any, options: Namespace) -> Values:
    nodes, volumes = make_pool(box, 3), sized(options, 20, smoke=1)
    open_monitoring_port(nodes[0], "127.0.0.1")
    wait_for("the majority", lambda: health(nodes[0])[0] == 0, poll_s=0.5)
    for number in range(volumes):
        PoolVolume.across(nodes, "replica", "3", name=f"volume-{number:02}")
    wait_for("a sound pool", lambda: health(nodes[0])[0] == 0, timeout_s=60, poll_s=1)
    token = (nodes[0].state / "dashboard.token").read_text().strip()
    with Browser(nodes[0]) as page:
        began = time.monotonic()
        page.open(f"http://admin:{token}@localhost:9713/")
        wait_for("all bricks", lambda: page.count(".brick.online") == 3 * volumes)
        yield time.monotonic() - began


@experiment("pool without a majority", Row("refusal of the second command", "s", at_most=2))
def refusal(box: Any, options: Namespace) -> Values:
    one, two = make_pool(box, 2)
    PoolVolume.across([one, two], "replica", "2")
    kill_host(two)
    wait_for("the loss", lambda: connected(one) == 0)

    def be_refused() -> None:
        assert one.gluster("volume", "set", "vol", "user.x", "1", check=False).returncode != 0

    be_refused()
    yield seconds_of(be_refused)


@experiment("glusterd after malformed requests", Row("use of a processor", "%", at_most=25))
def malformed_requests(box: Any, options: Namespace) -> Values:
    node, connections = box.node(), []
    for request in MALFORMED_REQUESTS:
        connections.append(socket.create_connection((node.address, 24007), 20))
        connections[-1].sendall(request)
    time.sleep(0.5)
    before = cpu_s(node.glusterd_pid())
    seconds = seconds_of(time.sleep, 2)
    yield 100 * (cpu_s(node.glusterd_pid()) - before) / seconds


@experiment("delegations", Row("unlink after the holder has died", "s", at_least=1, at_most=6))
def dead_holder(box: Any, options: Namespace) -> Values:
    volume, writer = box.mounted_volume(form=("replica", "3"), bricks=3)
    holder = volume.node.mount(volume.node, volume.name, "attribute-timeout=0,entry-timeout=0")
    (writer / "directory").mkdir()
    (writer / "directory/file").write_text("data")
    time.sleep(2)  # the writer releases its locks
    for _ in range(2):
        assert os.listdir(holder / "directory") == ["file"] and (holder / "directory/file").read_text() == "data"
    os.kill(holder.client_pid(), signal.SIGKILL)
    yield seconds_of((writer / "directory/file").unlink)


EXPERIMENTS = [health_command, dashboard, refusal, malformed_requests, dead_holder]
