"""Volumes over RDMA: everyday programs, a network that loses packets, a link that is cut, a brick that is killed.

Needs two RDMA devices that reach each other, real ones or software (docs/guide/rdma.md): it uses the machine's own network, so
give it a machine of its own.
"""

import errno
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

from lib import rdma, workloads
from lib.case import expect_errno, timeout
from lib.shell import run, wait_for
from lib.volume import Volume

RDMA = True
# Client and brick are on one machine: without this, reads would go past the network.
_FAR = "xlator-option=*-client-*.ashlar.near-reads=off"


def _mounted(box, transport="rdma", options="", volume_options=()):
    node = box.node()
    volume = Volume.create(node, form=("transport", transport), options=volume_options)
    mount = node.mount(node, volume.name, ",".join(filter(None, [_FAR, options])))
    return volume, mount


def _peers(volume, mount):
    """What the client's statedump says it is connected to."""
    dump = volume.statedump(mount.client_pid())
    return [line for line in dump.splitlines() if line.startswith("peer=")]


def _work(box, kind, volume_options=()):
    volume, mount = _mounted(box, volume_options=volume_options)
    folder = mount / "work"
    folder.mkdir()
    workload = kind(box, [mount])
    run(workload.run(folder), timeout_s=1500)
    mount.drop_caches()
    workload.verify(folder)


@timeout(600)
def test_a_file_goes_there_and_back(box):
    volume, mount = _mounted(box)
    data = os.urandom(5_000_001)
    (mount / "big").write_bytes(data)
    (mount / "small").write_text("small\n")
    mount.drop_caches()
    assert (mount / "big").read_bytes() == data
    assert (mount / "small").read_text() == "small\n"
    assert (volume.brick / "big").read_bytes() == data
    status = volume.node.gluster("volume", "status", volume.name, "--xml").stdout
    ports = next(ElementTree.fromstring(status).iter("ports"))
    assert ports.findtext("tcp") == "N/A" and int(ports.findtext("rdma")) > 0, status


@timeout(600)
def test_a_volume_with_both_transports(box):
    volume, by_tcp = _mounted(box, "tcp,rdma")
    by_rdma = volume.node.mount(volume.node, volume.name, f"transport=rdma,{_FAR}")
    (by_tcp / "file").write_text("over tcp")
    assert (by_rdma / "file").read_text() == "over tcp"
    port = volume.node.gluster("system::", "portmap", "brick2port", f"{volume.brick}.rdma").stdout.split()[-1]
    assert any(peer.endswith(f":{port}") for peer in _peers(volume, by_rdma)), _peers(volume, by_rdma)
    assert not any(peer.endswith(f":{port}") for peer in _peers(volume, by_tcp)), _peers(volume, by_tcp)


@timeout(1800)
def test_git_clone_and_fsck(box):
    _work(box, workloads.GitClone)


@timeout(1800)
def test_untar_and_compare(box):
    _work(box, workloads.Untar)


@timeout(1800)
def test_sqlite_stress(box):
    _work(box, workloads.Sqlite)


@timeout(1800)
def test_fio_with_verify(box):
    _work(box, workloads.Fio)


@timeout(1800)
def test_fio_while_packets_are_lost(box):
    interface = rdma.links()[0].interface
    run(["tc", "qdisc", "add", "dev", interface, "root", "netem", "loss", "1%"])
    try:
        _work(box, workloads.Fio, (("client.tcp-user-timeout", "1"), ("server.tcp-user-timeout", "1")))
    finally:
        run(["tc", "qdisc", "del", "dev", interface, "root"])


@timeout(900)
def test_a_killed_brick_comes_back(box):
    volume, mount = _mounted(box)
    (mount / "before").write_text("before")
    log = (box.scratch / "copy.log").open("w")
    copy = workloads.start(
        ["sh", "-ec", f"for i in $(seq 120); do head -c 70000 /dev/zero | tr '\\0' x > {mount.path}/f$i; done"], log
    )
    wait_for("some files", lambda: (mount / "f20").exists(), timeout_s=120)
    volume.kill_brick()
    killed = time.monotonic()
    volume.restart_brick()
    assert (mount / "before").read_text() == "before"
    print(f"went on {time.monotonic() - killed:.1f} s after the brick was killed")
    assert copy.wait(600) == 0, (box.scratch / "copy.log").read_text()
    mount.drop_caches()
    for number in range(1, 121):
        assert (mount / f"f{number}").read_bytes() == b"x" * 70000, number


@timeout(900)
def test_a_cut_link_is_noticed_and_comes_back(box):
    """Without redundancy, a call waits for the ping timeout and then fails."""
    volume, mount = _mounted(box)
    (mount / "before").write_text("before")
    interface = rdma.links()[0].interface
    run(["tc", "qdisc", "add", "dev", interface, "root", "netem", "loss", "100%"])
    try:
        expect_errno(errno.ENOTCONN, (mount / "during").write_text, "during")
        wait_for("a word of the lost brick", lambda: "disconnected from" in mount.log(), timeout_s=90)
    finally:
        run(["tc", "qdisc", "del", "dev", interface, "root"])
    wait_for("the reconnect", lambda: mount.log().count("connected to ") >= 2, timeout_s=120)
    (mount / "after").write_text("after")
    mount.drop_caches()
    assert [(mount / name).read_text() for name in ("before", "after")] == ["before", "after"]


def _copy_through_an_outage(box, form, bricks):
    node = box.node()
    volume = Volume.create(node, form=(*form, "transport", "rdma"), bricks=bricks)
    mount = node.mount(node, volume.name, _FAR)
    volume.wait_for_bricks(mount, bricks)
    data = os.urandom(4 << 20)
    interface = rdma.links()[0].interface
    # The copy gets its second half only during the outage, so it cannot have ended before.
    copy = subprocess.Popen(["dd", f"of={mount / 'file'}", "bs=128k", "iflag=fullblock", "conv=fsync"],
                            stdin=subprocess.PIPE, stderr=subprocess.PIPE)
    copy.stdin.write(data[:2 << 20])
    run(["tc", "qdisc", "add", "dev", interface, "root", "netem", "loss", "100%"])
    with ThreadPoolExecutor() as threads:
        try:
            rest = threads.submit(copy.communicate, data[2 << 20:], 300)
            time.sleep(10)
            has_waited = not rest.done()
        finally:
            run(["tc", "qdisc", "del", "dev", interface, "root"])
        errors = rest.result()[1]
    assert copy.returncode == 0, errors
    assert has_waited, "the outage must concern the copy"
    assert "retry counter" not in mount.log(), mount.log()
    mount.drop_caches()
    assert (mount / "file").read_bytes() == data


@timeout(900)
def test_a_copy_to_replica_3_survives_ten_seconds_without_packets(box):
    _copy_through_an_outage(box, ("replica", "3"), 3)


@timeout(900)
def test_a_copy_to_4_plus_2_survives_ten_seconds_without_packets(box):
    _copy_through_an_outage(box, ("disperse", "6", "redundancy", "2"), 6)


@timeout(900)
def test_copies_heal_over_rdma(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "3", "transport", "rdma"), bricks=3)
    mount = node.mount(node, volume.name, _FAR)
    data = os.urandom(3_000_001)
    volume.kill_brick(index=1)
    (mount / "file").write_bytes(data)
    assert not (volume.bricks[1] / "file").exists()
    volume.start("force")
    wait_for("the missing copy", lambda: (volume.bricks[1] / "file").read_bytes() == data, timeout_s=300)
    mount.drop_caches()
    assert (mount / "file").read_bytes() == data
