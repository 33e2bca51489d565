"""gluster health shows the faults of the whole pool on every node and clears them."""

import json
import os
import signal
import subprocess

from lib.case import timeout
from lib.pool import PoolVolume, make_pool
from lib.pool_faults import SHOW_WITHIN_S, FaultyPool, health, shows
from lib.shell import wait_for
from lib.volume import Volume


def checked_health(node):
    status, report = health(node)
    assert status == {"healthy": 0, "warning": 0, "degraded": 1, "critical": 2}[report["verdict"]]
    return report


def problems(node):
    return " | ".join(one["text"] for one in checked_health(node)["problems"])


@timeout(400)
def test_each_fault_shows_on_the_other_nodes_and_clears(box):
    pool = FaultyPool(box)
    for cause in pool.faults:
        with cause() as fault:
            wait_for(fault.text, lambda: shows(checked_health(pool.first), fault),
                     timeout_s=SHOW_WITHIN_S, poll_s=0.5)
            for node in fault.witnesses[1:]:
                wait_for(f"{fault.text} on {node.name}", lambda: shows(checked_health(node), fault), timeout_s=3)
            assert "gluster health" in pool.first.gluster("doctor", check=False).stdout or fault.verdict == "critical"
        pool.wait_until_well()


@timeout(180)
def test_stopped_processes_and_the_findings_of_doctor_show(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    wait_for("a sound pool", lambda: health(nodes[0])[0] == 0, poll_s=0.5)
    brick = Volume(nodes[1], "vol", volume.bricks[1]).brick_pid()
    for pid, text in ((brick, "runs but does not respond"), (nodes[2].glusterd_pid(), f"node {nodes[2].address} ")):
        os.kill(pid, signal.SIGSTOP)
        try:
            assert text in problems(nodes[0])
        finally:
            os.kill(pid, signal.SIGCONT)
        wait_for("a sound pool", lambda: health(nodes[0])[0] == 0, poll_s=0.5)

    key = nodes[2].state / "pool" / "node.key"
    key.chmod(0o644)
    wait_for("doctor's finding", lambda: "others than root can read" in problems(nodes[0]), poll_s=0.5)
    assert f"on {nodes[2].address}: others than root" in nodes[0].gluster("health", check=False).stdout
    key.chmod(0o600)
    wait_for("its end", lambda: "others than root can read" not in problems(nodes[0]), poll_s=0.5)


def test_the_advice_works_on_another_node(box):
    first, second = make_pool(box, 2)
    first.gluster("peer", "maintenance", second.address, "on")
    wait_for("the warning", lambda: "in maintenance" in problems(first), poll_s=0.5)
    (remedy,) = (one["remedy"] for one in health(first)[1]["problems"] if "in maintenance" in one["text"])
    first.gluster(*remedy.split("'")[1].split()[1:])
    wait_for("its end", lambda: "in maintenance" not in problems(first), poll_s=0.5)
    refused = first.run(["setpriv", "--reuid=1000", first.product.program("gluster"), "health"], check=False)
    assert refused.returncode == 3 and "run it as root" in refused.stderr, refused


def test_watch_outlasts_glusterd(box):
    node = box.node()
    with node.start([node.product.program("gluster"), "health", "--watch", "--json"], stdout=subprocess.PIPE) as watch:
        try:
            assert json.loads(watch.stdout.readline())["health"]["has_majority"]
            node.kill_glusterd()
            wait_for("the failure", lambda: json.loads(watch.stdout.readline())["opRet"] == -1)
            assert node.gluster("health", check=False).returncode == 3
            node.start_glusterd()
            wait_for("the next report", lambda: json.loads(watch.stdout.readline())["opRet"] == 0)
        finally:
            watch.kill()
