"""Bricks have predictable ports, and a client names those that it cannot reach."""

import os
import re
import signal
import subprocess
from contextlib import contextmanager
from xml.etree import ElementTree

from lib.case import quick, timeout
from lib.credentials import refusal
from lib.gfapi import PYTHON
from lib.kinds import create, for_kinds
from lib.pool import PoolVolume, make_pool
from lib.shell import wait_for
from lib.volume import Volume

FIRST = 49152
LISTENER = "import socket, sys; s = socket.create_server(('', int(sys.argv[1]))); print(flush=True); sys.stdin.read()"
GFAPI_INIT = """
import ctypes, os, sys
lib = ctypes.CDLL("libgfapi.so.0")
lib.glfs_new.restype = ctypes.c_void_p
fs = ctypes.c_void_p(lib.glfs_new(b"vol"))
lib.glfs_set_volfile_server(fs, b"tcp", sys.argv[1].encode(), 24007)
lib.glfs_set_logging(fs, sys.argv[2].encode(), 7)
os._exit(lib.glfs_init(fs) == 0)
"""


def ports(volume, node=None):
    status = (node or volume.node).gluster("volume", "status", volume.name, "--xml").stdout
    return [int(port) if (port := one.findtext("port")).isdigit() else None
            for one in ElementTree.fromstring(status).iter("node") if one.findtext("path", "").startswith("/")]


@contextmanager
def occupied(node, port):
    program = node.start(["python3", "-c", LISTENER, str(port)], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    try:
        assert program.stdout.readline(), f"port {port} is not free"
        yield
    finally:
        program.communicate()


def restart_glusterd_with(node, **options):
    volfile = node.state.parent / "glusterd.vol"
    lines = "".join(f"  option {key.replace('_', '-')} {value}\n" for key, value in options.items())
    volfile.write_text(f"volume management\n  type mgmt/glusterd\n{lines}end-volume\n")
    node.kill_glusterd()
    node.start_glusterd(["-f", volfile])


@quick
def test_a_brick_gets_the_lowest_free_port_and_keeps_it(box):
    node = box.node()
    first, second = Volume.create(node, "first", bricks=2), Volume.create(node, "second")
    assert (ports(first), ports(second)) == ([FIRST, FIRST + 1], [FIRST + 2])
    first.stop()
    assert ports(Volume.create(node, "third")) == [FIRST + 3], "a stopped brick keeps its port"
    node.gluster("volume", "delete", "first")
    second.kill_brick()
    second.restart_brick()
    assert ports(second) == [FIRST + 2]
    assert ports(Volume.create(node, "fourth")) == [FIRST]


@timeout(180)
def test_a_brick_borrows_a_port_while_another_program_has_its_own(box):
    node = box.node()
    volume, stopped = Volume.create(node), Volume.create(node, "stopped")
    stopped.stop()
    mount = box.node(glusterd=False).mount(node, "vol")
    (mount / "file").write_text("text")
    volume.stop()
    with occupied(node, FIRST):
        volume.start()
        assert ports(volume) == [FIRST + 2]
        assert f"another process uses port {FIRST}" in (node.logs / "glusterd.log").read_text()
        wait_for("the mount", lambda: (mount / "file").write_text("again"))
        node.kill_glusterd()
        node.start_glusterd()
        assert wait_for("the brick", lambda: ports(volume)[0]) == FIRST + 2
    volume.stop()
    node.kill_glusterd()
    node.start_glusterd()
    for one in (stopped, volume):
        one.start()
    assert (ports(volume), ports(stopped)) == ([FIRST], [FIRST + 1])
    wait_for("the mount", lambda: (mount / "file").read_text() == "again")


@timeout(180)
def test_bricks_move_into_a_new_range_which_stopped_ones_do_not_exhaust(box):
    node = box.node()
    volume = Volume.create(node, bricks=2)
    restart_glusterd_with(node, base_port=50000, max_port=50001)
    wait_for("the running bricks", lambda: ports(volume) == [FIRST, FIRST + 1])
    volume.stop()
    volume.start()
    assert ports(volume) == [50000, 50001]
    other = Volume.create(node, "other", start=False)
    assert "no free port" in refusal(other.start)
    volume.stop()
    other.start()
    assert ports(other) == [50000]


@timeout(180)
def test_ports_survive_a_new_host_name_and_other_processes_follow_them(box):
    nodes = make_pool(box, 2)
    deleted = PoolVolume.across(nodes, name="deleted")
    volume = PoolVolume.across(nodes)
    deleted.stop()
    nodes[0].gluster("volume", "delete", "deleted")
    alias = nodes[1].address.replace(".0.", ".")
    nodes[0].gluster("peer", "probe", alias)
    nodes[0].gluster("peer", "rename", nodes[1].address, alias)
    wait_for("the bricks", lambda: all(ports(volume)))
    assert ports(volume) == [FIRST + 1] * 2
    volume.set("features.uss", "on")
    nodes[0].gluster("snapshot", "create", "snap", "vol", "no-timestamp")
    nodes[0].gluster("snapshot", "activate", "snap")

    def listening():
        lines = nodes[0].run(["ss", "-Hltn"]).stdout.splitlines()
        return sorted(int(line.split()[3].rpartition(":")[2]) for line in lines)

    wait_for("the brick, its snapshot and the snapshot daemon",
             lambda: listening() == [24007, FIRST, FIRST + 1, FIRST + 2])


@for_kinds("single", "replica3", "disperse")
def clients_name_the_bricks_behind_a_firewall(box, kind):
    volume, client = create(box.node(), kind), box.node(glusterd=False)
    action, reason = ("DROP", "no answer|timed out") if kind != "replica3" else ("REJECT", "refused")
    volume.node.run(["iptables", "-A", "INPUT", "-i", "eth0", "-p", "tcp", "--dport", f"{FIRST}:60999", "-j", action])
    log = box.scratch / "gfapi.log"
    program = client.start([*PYTHON, "-c", GFAPI_INIT, volume.node.address, log])
    said = refusal(client.mount, volume.node, "vol")
    assert program.wait(120) == 0, "glfs_init must fail"
    for text in (said, log.read_text()):
        for index, port in enumerate(ports(volume)):
            found = re.search(rf"brick {re.escape(volume.brick_name(index))} is not connected: [^\n\\]*", text)
            assert found, text
            line = found.group()
            assert f"{volume.node.address}:{port}" in line and re.search(reason, line), line


@timeout(180)
def test_a_mount_on_a_server_names_the_bricks_of_the_others(box):
    nodes = make_pool(box, 3)
    for node in nodes:
        node.run(["iptables", "-A", "INPUT", "-i", "eth0", "-p", "tcp", "--dport", str(FIRST), "-j", "REJECT"])
    PoolVolume.across(nodes, "replica", "3")
    said = refusal(nodes[0].mount, nodes[0], "vol")
    print(said)
    assert [f"{node.address}:{FIRST}" in said for node in nodes] == [False, True, True] and "refused" in said, said


@timeout(180)
def test_a_mount_names_a_brick_that_hangs_and_one_that_is_down(box):
    volume = create(box.node(), "replica3")
    volume.kill_brick(index=0)
    os.kill(pid := volume.brick_pid(1), signal.SIGSTOP)
    try:
        said = refusal(box.node(glusterd=False).mount, volume.node, "vol")
    finally:
        os.kill(pid, signal.SIGCONT)
    assert "probably not running" in said and f"{volume.node.address}:{FIRST + 1}" in said, said
    assert volume.brick_name(2) not in said
