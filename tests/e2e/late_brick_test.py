"""Clients wait for bricks that are starting: after add-brick, and when they mount at boot."""

import itertools
import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

from lib.gfapi_client import GfapiClient
from lib.pool import PoolVolume, kill_host, make_pool
from lib.shell import wait_for
from lib.volume import Volume


def delay_brick_starts(box, node):
    """Puts a script that first sleeps in place of this node's glusterfsd."""
    installed = node.product.prefix / "sbin"
    copy = shutil.copytree(node.product.installed() / "sbin", box.new_store(kind="dir") / "sbin", symlinks=True)
    script = copy / "glusterfsd"
    script.unlink()
    script.write_text(f'#!/bin/bash\nsleep 2\nexec -a "$0" {installed}/glusterfs "$@"\n')
    script.chmod(0o755)
    node.run(["mount", "--bind", copy, installed])


def work_during_add_brick(box, volume, *form, count=1):
    """Creates and removes files and directories until the client uses the new bricks."""
    node = volume.node
    store = box.new_store()
    bricks = [f"{node.address}:{store}/late{number}" for number in range(count)]
    delay_brick_starts(box, node)
    command = [node.product.program("gluster"), "--mode=script", "volume", "add-brick", volume.name, *form, *bricks]
    with GfapiClient(node, node, volume.name) as client:
        assert client.status == "ok"
        with node.start([*command, "force"], stdout=subprocess.DEVNULL) as adding:
            for number in itertools.count():
                status = adding.poll()
                assert status in (None, 0), "add-brick has failed"
                is_last = status == 0 and client.ask("volfile-has", f"{store}/late0") == "yes"
                name = f"/directory-{number}"
                for words in (
                    ("create", f"/file-{number}"),
                    ("mkdir", name),
                    ("create", f"{name}/file"),
                    ("unlink", f"{name}/file"),
                    ("rmdir", name),
                ):
                    assert client.ask(*words) == "ok", words
                if is_last:
                    break
    mount = node.mount(node, volume.name)
    for index in range(number + 1):
        assert (mount / f"file-{index}").read_text() == "x"


def test_a_libgfapi_program_gets_no_error_while_a_subvolume_is_added(box):
    work_during_add_brick(box, Volume.create(box.node(), bricks=2))


def test_a_libgfapi_program_gets_no_error_while_replicas_are_added(box):
    work_during_add_brick(box, Volume.create(box.node()), "replica", "3", count=2)


def shut_down(nodes):
    for node in nodes:
        kill_host(node)
    wait_for("the end of all processes", lambda: not any(n.pids("glusterd") + n.pids("glusterfsd") for n in nodes))


def test_a_mount_at_boot_waits_for_the_bricks_of_its_node(box):
    node = box.node()
    Volume.create(node, bricks=3)
    mount = node.mount(node, "vol")
    names = {f"file-{number}" for number in range(20)}
    for name in names:
        (mount / name).touch()
    mount.unmount()
    shut_down([node])
    delay_brick_starts(box, node)
    node.run([node.product.program("glusterd"), "-p", "/run/glusterd.pid"])
    assert set(os.listdir(node.mount(node, "vol").path)) == names


def test_clients_at_boot_wait_for_a_node_that_starts_later(box):
    first, late = nodes = make_pool(box, 2)
    PoolVolume.across([late])
    shut_down(nodes)
    first.start_glusterd()
    with ThreadPoolExecutor() as threads:
        program = threads.submit(GfapiClient, first, first, "vol")
        mounting = threads.submit(first.mount, first, "vol", name="boot")
        wait_for("the first attempt",
                 lambda: any("cannot reach" in log.read_text() for log in first.logs.glob("*boot*")))
        late.start_glusterd()
        with program.result() as client:
            assert client.status == "ok" and client.ask("create", "/file") == "ok"
        assert (mounting.result() / "file").read_text() == "x"
