"""The upgrade of a pool whose volumes rely on the open defaults of 0.5.0 and of GlusterFS."""

import contextlib
import json
import os
import re
import subprocess
import threading

from lib.gfapi_client import as_uid
from lib.ok_to_stop import obstacles
from lib.pool import PoolVolume, connected, probe
from lib.rolling import SteadyClient, healed, power_off, serve
from lib.shell import wait_for

NOBODY = 65534


def open_pool(box, release):
    box.keeps_default_access = True
    nodes = [box.node(release) for _ in range(3)]
    for other in nodes[1:]:
        probe(nodes[0], other)
    wait_for("the pool", lambda: all(connected(node) == 2 for node in nodes))
    volume = PoolVolume.across(nodes, "replica", "3")
    serve(nodes, [volume])
    return nodes, volume


def check_upgrade(box, node):
    """Runs what the packages run before they are unpacked."""
    script = (box.ours.installed() / "libexec/ashlar/check-upgrade").read_text()
    return node.run(["sh", "-s"], stdin=script, check=False)


@contextlib.contextmanager
def guest(host, volume):
    """A QEMU that does not run as root writes and reads its disk through libgfapi until the block ends."""
    mount = host.mount(volume.node, volume.name)
    with open(mount / "disk.raw", "wb") as disk:
        disk.truncate(1 << 20)
    os.chown(mount / "disk.raw", NOBODY, NOBODY)
    mount.unmount()
    qemu = host.start([*as_uid(NOBODY), "qemu-io", "-f", "raw",
                       f"gluster://{volume.node.address}/{volume.name}/disk.raw"],
                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    lines, is_over = [], threading.Event()

    def work():
        while not is_over.wait(0.2):
            for command in (f"write -P {len(lines) % 251} 0 64k", f"read -P {len(lines) % 251} 0 64k"):
                print(command, file=qemu.stdin, flush=True)
                while (line := qemu.stdout.readline()) and " ops; " not in line and "failed" not in line:
                    pass
                if " ops; " not in line:
                    return lines.append(f"{command}: {line}")
            lines.append("ok")

    worker = threading.Thread(target=work, daemon=True)
    worker.start()
    wait_for("the guest's first write", lambda: lines)
    yield
    count = len(lines)
    wait_for("a further write", lambda: len(lines) > count or not worker.is_alive(), timeout_s=60)
    is_over.set()
    worker.join()
    qemu.communicate(timeout=60)
    assert set(lines) == {"ok"}, lines[-1]


def upgrade_by_the_guide(box, release):
    """Returns the upgraded nodes, the volume and the refused host."""
    nodes, volume = open_pool(box, release)
    user, hypervisor, stranger = (box.node(one, glusterd=False) for one in (release, release, box.ours))
    client = SteadyClient(user, nodes, volume, pause_s=0.1)
    with guest(hypervisor, volume):
        refused = check_upgrade(box, nodes[1])
        commands = re.findall(r"(?m)^    (gluster .*)", refused.stderr)
        assert refused.returncode == 1 and len(commands) == 2 and "*" not in commands[0], refused
        for command in commands:
            nodes[0].run(["sh", "-c", command])
        for node in nodes:
            wait_for("the options", lambda node=node: check_upgrade(box, node).returncode == 0)
            power_off([node])
            node.become(box.ours)
            node.start_glusterd()
            wait_for("the heals", lambda node=node: healed(volume, node), timeout_s=180, poll_s=1)
            sockets = ["ss", "-Htn", "state", "established", "sport >= :49152"]
            wait_for("the clients", lambda node=node: node.run(sockets).stdout.count(f" {hypervisor.address}:") == 1,
                     timeout_s=60)
    assert client.finish() > 10
    return nodes, volume, stranger


def upgrade_without_the_step(box, release, is_glusterfs=False):
    """A node that has left GlusterFS has no peers yet, and a mount of GlusterFS ends when a brick refuses it."""
    nodes, volume = open_pool(box, release)
    user = box.node(release, glusterd=False)
    client = None if is_glusterfs else SteadyClient(user, nodes, volume, pause_s=0.1)
    if is_glusterfs:
        user.mount(nodes[0], volume.name)
    power_off([nodes[2]])
    nodes[2].become(box.ours)
    nodes[2].start_glusterd()
    command = f"gluster volume allow {volume.name} {user.address}"
    wait_for("the problem", lambda: command in nodes[2].gluster("health", check=False).stdout, timeout_s=60, poll_s=1)
    problems = json.loads(nodes[2].gluster("health", "--json", check=False).stdout)["health"]["problems"]
    remedy, = (one["remedy"] for one in problems if one["code"] == "host-refused")
    assert is_glusterfs or ("host-refused", volume.name) in obstacles(nodes[2], nodes[1])
    for words in re.findall(r"'(gluster volume (?:allow|set) [^']*)'", remedy):
        nodes[2].run(["sh", "-c", words])
    assert is_glusterfs or ("host-refused", volume.name) not in obstacles(nodes[2], nodes[1])
    if is_glusterfs:
        assert any("Shutting down" in log.read_text(errors="replace") for log in user.logs.glob("*.log"))
        client = SteadyClient(user, nodes, volume, pause_s=0.1)
    status = ["volume", "status", volume.name, f"{nodes[2].address}:{volume.bricks[2]}", "clients"]
    wait_for("the client", lambda: user.address in nodes[2].gluster(*status).stdout, timeout_s=60)
    assert client.finish() > 0
