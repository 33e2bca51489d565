"""A real pod keeps its open file while Kubernetes replaces the pods of the driver."""

import os
import signal

from kubernetes.chart_test import (Provisioner, bind_claim, driver_pids, install, new_cluster, output_of, pool_values,
                                   start_script)
from lib import provisioner, quota
from lib.case import timeout
from lib.shell import is_alive, wait_for
from lib.volume import Volume

APPEND = "exec 3>>/data/log; n=0; while [ ! -e /data/stop ]; do echo $n >&3 || exit 1; n=$((n + 1)); sleep 0.2; done"


def end_container(cluster, mounter, action):
    """Without cgroups, the clients of a mounter outlive its container. This kills them as a cluster would."""
    namespace = os.readlink(f"/proc/{mounter}/ns/mnt")
    action()
    wait_for("the end of the mounter", lambda: not is_alive(mounter), timeout_s=300)
    for pid in cluster.host.pids("glusterfs"):
        try:
            if os.readlink(f"/proc/{pid}/ns/mnt") == namespace:
                os.kill(pid, signal.SIGKILL)
        except (FileNotFoundError, ProcessLookupError):
            continue  # it has ended by itself


def delete_pod_of(cluster, component):
    cluster.kubectl("delete", "pod", "--wait=false", "-l", f"app.kubernetes.io/component={component}")


def wait_for_replacement(cluster, component, old):
    def is_replaced():
        pods = cluster.get("pods", "-l", f"app.kubernetes.io/component={component}")["items"]
        is_ready = len(pods) == 1 and any(one["ready"] for one in pods[0]["status"].get("containerStatuses", []))
        pids = driver_pids(component)
        return is_ready and len(pids) == 1 and pids != [old] and os.path.exists(f"/proc/{pids[0]}/root/tmp/ready")

    wait_for(f"a new {component}", is_replaced, timeout_s=300, poll_s=2)


@timeout(1500)
def test_a_pod_keeps_writing_while_the_driver_is_replaced(box):
    cluster = new_cluster(box)
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    mount = volume.node.mount(volume.node, volume.name, "attribute-timeout=0")
    (mount / "k8s").mkdir()
    quota.quota(volume, "enable")
    (box.scratch / "token").write_text(provisioner.add(volume, "k8s", "/k8s") + "\n")
    install(cluster, pool_values(volume.node.address, volume.name, "/k8s", box.scratch / "token"))
    bind_claim(cluster, "claim", Provisioner(box).create("claim", parameters={"mode": "700"}))
    start_script(cluster, "writer", "claim", APPEND, fsGroup=2000)
    log = mount / "k8s/volumes/claim/data/log"

    def wait_for_lines():
        size = wait_for("the first line", lambda: log.stat().st_size, timeout_s=60)
        wait_for("more lines", lambda: log.stat().st_size > size + 20, timeout_s=60, poll_s=0.5)

    wait_for_lines()
    plugin, = driver_pids("node")
    delete_pod_of(cluster, "node")
    wait_for_replacement(cluster, "node", plugin)
    wait_for_lines()
    for action in (lambda: cluster.kubectl("rollout", "restart", "daemonset/ashlar-mounter"),
                   lambda: delete_pod_of(cluster, "mounter")):
        mounter, = driver_pids("mounter")
        end_container(cluster, mounter, action)
        wait_for_replacement(cluster, "mounter", mounter)
        wait_for_lines()
    (log.parent / "stop").touch()
    assert output_of(cluster, "writer") == ""
    lines = log.read_text().split()
    assert lines == [str(number) for number in range(len(lines))] and log.stat().st_gid == 2000

    start_script(cluster, "victim", "claim", "sleep 1000", fsGroup=2000)
    (plugin,), (mounter,) = driver_pids("node"), driver_pids("mounter")
    os.kill(plugin, signal.SIGKILL)
    end_container(cluster, mounter, lambda: os.kill(mounter, signal.SIGKILL))
    assert "not connected" in cluster.kubectl("exec", "victim", "--", "ls", "/data/missing", check=False).stderr
    cluster.kubectl("delete", "pod", "victim", "--timeout=300s")
    start_script(cluster, "reader", "claim", "tail -n 1 /data/log", fsGroup=2000)
    assert output_of(cluster, "reader").strip() == lines[-1]
    cluster.check_kernel_settings()
