"""What Prometheus and watchdogs read from glusterd."""

import re
import socket

from lib.case import timeout
from lib.pool import make_pool
from lib.shell import wait_for
from lib.volume import Volume

_SAMPLE = re.compile(r'([a-z0-9_]+)(?:\{((?:[a-z_]+="(?:[^"\\\n]|\\["\\n])*",?)+)\})? (-?[0-9.]+(?:e[+-][0-9]+)?)')


def connect(node):
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(20)
    connection.connect(str(node.file("/run/gluster/monitor.socket")))
    return connection


def exchange(node, request):
    """Everything that is answered to the bytes."""
    with connect(node) as connection:
        connection.sendall(request)
        answer = b""
        while piece := connection.recv(65536):
            answer += piece
    return answer.decode()


def get(node, path):
    """Status and body."""
    head, _, body = exchange(node, f"GET {path} HTTP/1.1\r\nHost: x\r\n\r\n".encode()).partition("\r\n\r\n")
    assert f"Content-Length: {len(body.encode())}" in head, head
    return int(head.split()[1]), body


def metrics(node):
    """All samples, {name: {labels: value}}; fails on lines that Prometheus would refuse."""
    status, body = get(node, "/metrics")
    assert status == 200 and body.endswith("\n")
    found, family = {}, None
    for line in body.splitlines():
        if line.startswith("# TYPE "):
            family = line.split()[2]
            assert family not in found, f"{family} comes twice"
            found[family] = {}
        elif not line.startswith("# HELP "):
            parts = _SAMPLE.fullmatch(line)
            assert parts and parts[1] in (family, f"{family}_bucket", f"{family}_sum", f"{family}_count"), line
            found.setdefault(parts[1], {})[parts[2] or ""] = float(parts[3])
    return found


def of_brick(volume, index):
    return f'volume="{volume.name}",brick="{volume.brick_name(index)}"'


@timeout(180)
def test_metrics_follow_bricks_heals_and_traffic(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "3"), bricks=3)
    wait_for("health", lambda: get(node, "/healthz") == (200, "ok\n"))
    before = metrics(node)
    assert before["ashlar_volume_started"] == {'volume="vol",type="Replicate"': 1}
    assert list(before["ashlar_brick_up"].values()) == [1, 1, 1]
    assert all(value > 0 for value in before["ashlar_brick_free_bytes"].values())
    assert before["ashlar_brick_fops_total"] == {}, "nobody profiles"

    mount = node.mount(node, "vol")
    volume.kill_brick(index=1)
    for number in range(5):
        (mount / f"f{number}").write_text("x" * 1000)
    wait_for("the loss", lambda: metrics(node)["ashlar_brick_up"][of_brick(volume, 1)] == 0)
    status, body = get(node, "/healthz")
    assert status == 503 and body == f"brick {volume.brick_name(1)} of volume vol does not run\n", body
    pending = "ashlar_brick_heal_pending"
    wait_for("files to heal", lambda: metrics(node)[pending][of_brick(volume, 0)] >= 5)
    volume.restart_brick()
    wait_for("the heals", lambda: set(metrics(node)[pending].values()) == {0}, timeout_s=60)

    unprofiled, writes = metrics(node), of_brick(volume, 0) + ',kind="write"'
    assert unprofiled["ashlar_brick_io_bytes_total"][writes] >= 5000
    assert unprofiled["ashlar_brick_request_duration_seconds_bucket"][writes + ',le="+Inf"'] >= 5
    assert unprofiled["ashlar_brick_clients"][of_brick(volume, 0)] == 1

    def histogram_counts(path):
        return [line for line in get(node, path)[1].splitlines() if "_duration_seconds_count{" in line]

    assert any(line.endswith(" 0") for line in histogram_counts("/metrics"))
    compact = histogram_counts("/metrics/compact")
    assert any(writes in line for line in compact) and not any(line.endswith(" 0") for line in compact)

    node.gluster("volume", "profile", "vol", "start")

    def are_bytes_counted():
        (mount / "profiled").write_bytes(b"x" * 100_000)  # the bricks start to count just after the command
        return metrics(node)["ashlar_brick_written_bytes_total"].get(of_brick(volume, 2), 0) >= 100_000

    wait_for("the bytes", are_bytes_counted)
    assert any('fop="WRITE"' in labels for labels in metrics(node)["ashlar_brick_fops_total"])


def test_bad_requests_and_crowds_are_answered(box):
    node = box.node()
    assert exchange(node, b"POST /metrics HTTP/1.1\r\n\r\n").startswith("HTTP/1.1 405 ")
    assert exchange(node, b"\x16\x03\x01 nonsense\r\n\r\n").startswith("HTTP/1.1 400 ")
    assert exchange(node, b"GET /" + b"a" * 9000).startswith("HTTP/1.1 431 ")
    assert get(node, "/nothing")[0] == 404
    # Those that say nothing, or not all of it, are in nobody's way.
    crowd = [connect(node) for _ in range(200)]
    for one in crowd[::2]:
        try:
            one.sendall(b"GET /heal")
        except OSError:  # sent away already, as others came
            continue
    assert get(node, "/healthz") == (200, "ok\n")
    for one in crowd:
        one.close()
    assert node.gluster("volume", "list").returncode == 0


def test_a_port_is_open_when_asked_for(box):
    node, other = make_pool(box, 2)
    fetch = "import urllib.request as u; print(u.urlopen('http://%s:9713/metrics', timeout=5).read().decode())"
    closed = node.run(["python3", "-c", fetch % "127.0.0.1"], check=False)
    assert "refused" in closed.stderr, closed
    node.kill_glusterd()
    node.start_glusterd(["--xlator-option", "management.monitoring-port=9713"])
    wait_for(
        "the peer",
        lambda: f'ashlar_peer_connected{{peer="{other.address}"}} 1'
        in node.run(["python3", "-c", fetch % "127.0.0.1"]).stdout,
    )
    far = other.run(["python3", "-c", fetch % node.address], check=False)
    assert "refused" in far.stderr, "only this machine is served unless an address is given"
