"""Clients keep their graph until a newly added brick has started."""

import itertools
import shutil
import subprocess

from lib.gfapi_client import GfapiClient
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
