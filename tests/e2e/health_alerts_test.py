"""Health, metrics and alerts state the full extent of a problem, and monitoring never takes a node down."""

import json
import os
import re
import subprocess
import time

from e2e.alerts_test import SHIPPED
from e2e.failure_events_test import restart_with
from e2e.monitoring_test import get, metrics
from lib.browser import Browser
from lib.case import timeout
from lib.console import Console
from lib.disks import DiskVolume
from lib.manual import ROOT
from lib.pool import PoolVolume, make_pool
from lib.pool_faults import health
from lib.shell import run, wait_for
from lib.volume import Volume

_STATUS = "import http.client as h, sys; c = h.HTTPConnection(sys.argv[1], 9713); " \
    "c.request('GET', sys.argv[2], headers={'Host': 'localhost'}); print(c.getresponse().status)"
_HOLD_PORT = "import socket, sys; s = socket.create_server(('127.0.0.1', 9713)); print(flush=True); sys.stdin.read()"


def status_at(node, address, path):
    return node.run(["python3", "-c", _STATUS, address, path], check=False).stdout.strip()


def problems(node, topic):
    return [one for one in health(node)[1]["problems"] if one["topic"] == topic]


@timeout(180)
def test_bricks_start_while_monitoring_addresses_are_unavailable(box):
    node = box.node()
    volume = Volume.create(node)
    volume.kill_brick()
    late = "10.213.0.77"
    with node.start(["python3", "-c", _HOLD_PORT], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        other.stdout.readline()
        restart_with(node, monitoring_port=9713, monitoring_address=f"127.0.0.1,{late},{node.address}")
        wait_for("the brick", volume.is_brick_up)
        assert status_at(node, node.address, "/metrics") == "200"
        listed = wait_for("the warnings", lambda: problems(node, "monitoring"))
        assert [one["severity"] for one in listed] == ["warning"] * 2
        assert all(any(f"{address}:9713" in one["text"] for one in listed) for address in (late, "127.0.0.1")), listed
    node.run(["ip", "address", "add", f"{late}/32", "dev", "lo"])
    wait_for("the end of the warnings", lambda: not problems(node, "monitoring"), poll_s=0.5)
    assert [status_at(node, address, "/") for address in ("127.0.0.1", late, node.address)] == ["401"] * 3


@timeout(240)
def test_a_full_volume_is_critical(box):
    node = box.node()
    Volume.create(node, name="other")
    Volume.create(node, store=box.new_store(size_mib=320, kind="xfs"))
    mount = node.mount(node, "vol")
    filled = node.run(["dd", "if=/dev/zero", f"of={mount / 'large'}", "bs=1M", "conv=fsync"], check=False)
    assert "No space left" in filled.stderr

    def states():
        return {one["name"]: one["state"] for one in health(node)[1]["volumes"]}
    wait_for("the state", lambda: states()["vol"] == "critical", poll_s=0.5)
    assert health(node)[0] == 2 and states()["other"] != "critical"
    wait_for("doctor's finding", lambda: {"critical", "degraded"} == {
        one["severity"] for one in problems(node, "space") if one["volume"] == "vol"}, poll_s=0.5)
    status, body = get(node, "/healthz")
    assert status == 503 and "of volume vol is full" in body
    assert metrics(node)["ashlar_pool_problems"]['severity="critical",topic="space",volume="vol"'] == 1
    (mount / "large").unlink()
    wait_for("the repair", lambda: states()["vol"] == "healthy" and get(node, "/healthz")[0] == 200,
             timeout_s=90, poll_s=0.5)


@timeout(240)
def test_a_full_ext4_brick_refuses_new_files_and_is_critical(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "single", "ext4")
    mount = node.mount(node, volume.name)
    disk = volume.disks[0].path

    def state():
        return health(node)[1]["volumes"][0]["state"]

    def echo():
        return node.run(["bash", "-c", 'echo hello > "$(mktemp -p "$0")"', mount.path], check=False)

    # The blocks that ext4 reserves for root remain usable.
    with open(disk / "ballast", "wb") as ballast:
        space = os.statvfs(disk)
        os.posix_fallocate(ballast.fileno(), 0, space.f_bavail * space.f_frsize + (1 << 20))
    assert os.statvfs(disk).f_bavail == 0
    time.sleep(6)  # for the brick's next check of its reserve
    written = echo()
    assert written.returncode == 0, written
    assert state() != "critical"

    filled = node.run(["dd", "if=/dev/zero", f"of={mount / 'large'}", "bs=1M", "conv=fsync"], check=False)
    assert "No space left" in filled.stderr
    wait_for("the refusal of a new file", lambda: "mktemp: failed to create" in echo().stderr, poll_s=0.5)
    wait_for("the state", lambda: state() == "critical", poll_s=0.5)
    wait_for("doctor's finding", lambda: any("so the brick refuses writes" in one["text"]
                                             for one in problems(node, "space")), poll_s=0.5)
    (disk / "ballast").unlink()
    wait_for("the repair", lambda: state() != "critical" and echo().returncode == 0, timeout_s=90, poll_s=0.5)


def test_every_problem_raises_an_alert(box):
    def series(name, value, /, **labels):
        selector = ",".join(f'{key}="{text}"' for key, text in labels.items())
        return {"series": f"{name}{{{selector}}}", "values": f"{value}x70"}

    def firing(name, /, **labels):
        return {"labels": series("ALERTS", 1, alertname=name, alertstate="firing", **labels)["series"], "value": 1}
    test = {
        "interval": "1m",
        "input_series": [
            series("ashlar_pool_problems", 1, severity="critical", topic="space", volume="a"),
            series("ashlar_pool_problems", 0, severity="degraded"),
            series("ashlar_pool_problems", 2, severity="warning", topic="certificates"),
            series("ashlar_pool_problems", 1, severity="warning", topic="spares", volume="b"),
            series("ashlar_brick_inodes", 1000, brick="low"), series("ashlar_brick_free_inodes", 65, brick="low"),
            series("ashlar_brick_inodes", 0, brick="btrfs"), series("ashlar_brick_free_inodes", 0, brick="btrfs"),
            series("ashlar_quota_used_objects", 9, name="/d"), series("ashlar_quota_soft_limit_objects", 8, name="/d"),
        ],
        "promql_expr_test": [{"expr": "ALERTS", "eval_time": "65m", "exp_samples": [
            firing("AshlarVolumeFull", severity="critical", volume="a"),
            firing("AshlarPoolDegraded", severity="warning", topic="space", volume="a"),
            firing("AshlarPoolWarning", severity="warning", topic="certificates"),
            firing("AshlarPoolWarning", severity="warning", topic="spares", volume="b"),
            firing("AshlarBrickInodesLow", severity="warning", brick="low"),
            firing("AshlarQuotaObjectsSoftLimit", severity="warning", name="/d"),
        ]}],
    }
    file = box.local("promtool") / "test.json"
    file.write_text(json.dumps({"rule_files": [str(SHIPPED / "alerts.yml")], "tests": [test]}))
    run(["promtool", "test", "rules", file])


@timeout(240)
def test_lost_server_quorum_is_not_also_listed_as_a_quota_error(box):
    nodes = make_pool(box, 2)
    PoolVolume.across(nodes, "replica", "2")
    node = nodes[0]
    node.gluster("volume", "quota", "vol", "enable")
    node.gluster("volume", "set", "vol", "cluster.server-quorum-type", "server")
    nodes[1].kill_glusterd()

    def checked_report():
        report = health(node)[1]
        is_held = any("waits for server quorum" in one["text"] for one in report["problems"])
        return is_held and any(one["is_checked"] for one in report["nodes"]) and report
    wait_for("the held brick", checked_report, timeout_s=60, poll_s=0.5)
    wait_for("the end of the brick", lambda: not node.pids("glusterfsd"))
    assert "quota" not in node.gluster("doctor", check=False).stdout
    listed = wait_for("the report", checked_report, poll_s=0.5)["problems"]
    assert [one for one in listed if one["topic"] == "quota"] == []
    (page,) = re.findall(r"\S+\.md", " ".join(one["remedy"] for one in listed))
    assert page.startswith("/") and node.run(["test", "-f", page], check=False).returncode == 0, page


@timeout(180)
def test_the_console_describes_events_and_follows_the_color_scheme(box):
    node = box.node()
    console = Console.enabled([node])
    Volume.create(node)
    with Browser(node) as page:
        console.log_in(page)
        wait_for("the event", lambda: "Volume vol was started" in page.text("#events"), timeout_s=60)
        assert page.evaluate("String(new Date().getFullYear())") in page.text("#events")
        for scheme, color in (("dark", "#6ba0ff"), ("light", "#2f6fed")):
            page.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
            wait_for(f"the {scheme} chart", lambda color=color: page.evaluate(
                "window.Chart?.getChart('iops')?.data.datasets[0].borderColor") == color)


def test_the_console_has_a_sentence_for_each_event_of_a_command(box):
    table = (ROOT / "glusterd/notifications/command_events.cc").read_text()
    sentences = set(re.findall(r"^  ([A-Z_]+): ", (ROOT / "glusterd/console/web/events.js").read_text(), re.M))
    events = set(re.findall(r'"([A-Z]+_[A-Z_]+)"', table))
    assert "VOLUME_START" in events and events - sentences == set()
