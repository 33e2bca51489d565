"""What glusterd spends as the configuration, the pool and the number of volumes grow."""

import re
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from costs.experiment import Values
from lib import snapshots
from lib.pool import PoolVolume, make_pool
from lib.quota import enable_with_user_limits, quota
from lib.traffic import opened_connections, sent_bytes
from lib.volume import Volume
from scale.frame import Cost, at_two_sizes
from scale.memory import Needs, processes

_IDLE_S = 10
# Takes ports all over the range from 32,768 to 49,151, as earlier connections do, until its input ends.
_TAKE_PORTS = """
import resource, socket, sys
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
taken = [socket.create_server(("", 32768 + number * 10007 % 16384)) for number in range(int(sys.argv[1]))]
print("ready", flush=True)
sys.stdin.read()
"""


def _cpu_ms_of(node: Any, work: Callable[[int], object], rounds: int) -> float:
    """Returns the median CPU time of the node's glusterd for one round."""

    def used_ns() -> int:
        threads = Path(f"/proc/{node.glusterd_pid()}/task").glob("*/schedstat")
        return sum(int(thread.read_text().split()[0]) for thread in threads)

    samples = []
    for number in range(rounds):
        before = used_ns()
        work(number)
        samples.append((used_ns() - before) / 1e6)
    return sorted(samples)[rounds // 2]


@at_two_sizes("quota limits", Cost("CPU time of one more limit", "ms", growth_at_most=2), usual=1000, smoke=100,
              needs=Needs(largest=100_000, memory_kib=4))
def limits(box: Any, count: int) -> Values:
    volume = Volume.create(box.node())
    enable_with_user_limits(volume, count)
    yield _cpu_ms_of(volume.node, lambda number: quota(volume, "limit-usage", "/", f"{number + 1}GB"), 21)


@at_two_sizes("snapshots with many limits", Cost("CPU time of one more snapshot", "ms", growth_at_most=2),
              usual=80, smoke=10, needs=Needs(largest=250, memory_kib=2048))
def many_snapshots(box: Any, count: int) -> Values:
    volume = Volume.create(box.node())
    enable_with_user_limits(volume, 1000)
    for number in range(count - 1):
        snapshots.take(volume, f"old{number}")
    yield _cpu_ms_of(volume.node, lambda number: snapshots.take(volume, f"new{number}"), 5)


@at_two_sizes("nodes", Cost("connections that an idle pool with quota opens", "connections", at_most=0),
              Cost("traffic of an idle pool, for each node", "kB/s"),
              Cost("traffic that quota adds, for each brick", "kB/s", at_most=1),
              Cost("connections of one health, for each node", "connections", at_most=5), usual=30, smoke=10,
              needs=processes(3, largest=200))
def many_nodes(box: Any, count: int) -> Values:
    nodes = make_pool(box, count)
    volume = PoolVolume.across(nodes)

    def idle() -> tuple[int, float]:
        time.sleep(3)
        connections, sent = opened_connections(*nodes), sent_bytes(*nodes)
        time.sleep(_IDLE_S)
        return opened_connections(*nodes) - connections, (sent_bytes(*nodes) - sent) / _IDLE_S / count / 1000

    _, without_quota = idle()
    quota(volume, "enable")
    quota(volume, "limit-usage", "/", "1GB")
    opened, with_quota = idle()
    yield from (opened, without_quota, with_quota - without_quota)
    before = opened_connections(*nodes)
    nodes[0].gluster("health", check=False)
    yield (opened_connections(*nodes) - before) / count


@at_two_sizes("volumes", Cost("CPU time of a change of one volume", "ms", growth_at_most=3),
              Cost("metrics of an idle brick", "kB"), Cost("compact metrics of an idle brick", "kB", at_most=2),
              usual=100, smoke=10, needs=processes(1, largest=1000))
def many_volumes(box: Any, count: int) -> Values:
    node, store = box.node(), box.new_store()
    first = Volume.create(node, store=store)

    def scrape_bytes(path: str) -> int:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(node.file("/run/gluster/monitor.socket")))
            connection.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
            return len(connection.makefile("rb").read())

    with_one = {path: scrape_bytes(path) for path in ("/metrics", "/metrics/compact")}
    for number in range(count):
        (store / str(number)).mkdir()
        Volume.create(node, f"other{number}", store / str(number))
    yield _cpu_ms_of(node, lambda number: first.set("user.number", str(number)), 11)
    time.sleep(2)  # a scrape may reuse the facts of the previous one
    for path, before in with_one.items():
        yield (scrape_bytes(path) - before) / count / 1000


@at_two_sizes("ports in use", Cost("calls of bind for one connection", "calls", at_most=2), usual=5000, smoke=100,
              needs=Needs(largest=16_000, memory_kib=4))
def ports(box: Any, count: int) -> Values:
    volume = Volume.create(box.node())
    client = box.node(glusterd=False)
    trace, rounds = box.scratch / f"binds-{count}", 20
    taking = [sys.executable, "-c", _TAKE_PORTS, count]
    with client.start(taking, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline() == b"ready\n"
        calls = connections = 0
        for _ in range(rounds):
            client.run(["strace", "-f", "-e", "trace=bind,connect", "-o", trace, client.product.program("glusterfs"),
                        "-N", "-s", volume.node.address, "--volfile-id", "missing", "-l", "/dev/null"], check=False)
            calls += len(re.findall(r"bind\(.*AF_INET", trace.read_text()))
            connections += len(re.findall(r"connect\(.*htons\(24007\)", trace.read_text()))
    yield calls / connections


EXPERIMENTS = [limits, many_snapshots, many_nodes, many_volumes, ports]
