"""Names that are not UTF-8, or that contain control characters, in commands and their output."""

import json
import os
import subprocess
from xml.etree import ElementTree

from e2e.split_brain_test import NEWER, NO_QUORUM, make, split
from lib import bitrot
from lib.case import timeout
from lib.pool import make_pool
from lib.recycle import ON, command
from lib.shell import wait_for

# Python passes the surrogate U+DCXX to the system as the byte XX.
NAME, TWIN, FORGERY = "M\udcfcller", "M\udcf6ller", "x\n\x1b[2J"


def output(node, *argv):
    process = node.start(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    out, err = process.communicate(timeout=120)
    assert process.returncode == 0, (argv, out, err)
    return os.fsdecode(out)


def text(node, *words):
    return output(node, "gluster", "--mode=script", *words)


def json_strings(node, *words):
    def strings(value):
        if isinstance(value, (dict, list)):
            return [one for part in (value.values() if isinstance(value, dict) else value) for one in strings(part)]
        return [value] if isinstance(value, str) else []

    return strings(json.loads(node.gluster("--json", *words, check=False).stdout))


def xml_strings(node, *words):
    def unescaped(string):
        parts = (bytes([ord(one) % 256]) if ord(one) >> 8 == 0x10FC else one.encode() for one in string)
        return os.fsdecode(b"".join(parts))

    return [unescaped(one) for one in ElementTree.fromstring(text(node, "--xml", *words).encode()).itertext()]


def assert_shown(name, node, *words):
    assert name in text(node, *words), words
    for strings in (json_strings(node, *words), xml_strings(node, *words)):
        assert any(name in one for one in strings), (words, strings)


@timeout(300)
def test_bricks_limits_and_descriptions_reach_all_nodes_and_survive_a_restart(box):
    nodes = first, second = make_pool(box, 2)
    store = box.new_store(kind="dir")
    old, kept, new = (f"{second.address}:{store}/{name}" for name in (NAME, f"{NAME}2", TWIN))
    first.gluster("volume", "create", "vol", old, "force")
    first.gluster("volume", "start", "vol")
    first.gluster("volume", "add-brick", "vol", "replica", "2", kept, "force")
    first.gluster("volume", "replace-brick", "vol", kept, new, "commit", "force")
    assert {NAME, TWIN} <= set(os.listdir(store)) and len(os.listdir(store)) == 3
    mount = first.mount(first, "vol")
    first.gluster("volume", "quota", "vol", "enable")
    for name in (NAME, TWIN, FORGERY):
        (mount / name).mkdir()
        first.gluster("volume", "quota", "vol", "limit-usage", f"/{name}", "10MB")
    wait_for("the heal", lambda: text(first, "volume", "heal", "vol", "info").count("entries: 0") == 2, timeout_s=90)
    first.gluster("snapshot", "create", "snap", "vol", "no-timestamp", "description", NAME + FORGERY)
    for node in nodes:
        node.kill_glusterd()
        node.start_glusterd()
    for node in nodes:
        wait_for("the bricks", lambda: node.gluster("volume", "quota", "vol", "list", check=False).returncode == 0)
        assert_shown(new, node, "volume", "info")
        assert_shown(old, node, "volume", "heal", "vol", "info")  # the first node forwards this
        assert_shown(TWIN, node, "volume", "status", "vol", new, "detail")
        for words in (("volume", "quota", "vol", "list"), ("snapshot", "info")):
            assert_shown(NAME, node, *words)
            assert "x\\012\\033[2J" in text(node, *words) and "\x1b" not in text(node, *words)
            assert any(FORGERY in one for one in json_strings(node, *words))
        node.gluster("get-state", "glusterd", "odir", "/run", "file", NAME)
        assert os.fsencode(new) in node.file(f"/run/{NAME}").read_bytes()
    assert any(TWIN in one for one in json_strings(first, "health"))
    first.gluster("volume", "quota", "vol", "remove", f"/{NAME}")
    paths = json_strings(first, "volume", "quota", "vol", "list")
    assert f"/{TWIN}" in paths and f"/{NAME}" not in paths
    first.gluster("volume", "remove-brick", "vol", "replica", "1", new, "force")
    assert TWIN not in text(first, "volume", "info")


@timeout(240)
def test_a_split_brain_is_listed_and_resolved(box):
    volume, mount = make(box, ("replica", "2"), NO_QUORUM)
    node = volume.node
    (mount / NAME).write_text("first")
    split(volume, mount, [NAME])
    assert_shown(f"/{NAME}", node, "volume", "heal", "vol", "info", "split-brain")
    healed = text(node, "volume", "heal", "vol", "split-brain", "source-brick", volume.brick_name(1), f"/{NAME}")
    assert NAME in healed and (mount / NAME).read_text() == NEWER
    assert_shown(f"/{NAME}", node, "volume", "top", "vol", "write")
    node.gluster("volume", "clear-locks", "vol", f"/{NAME}", "kind", "all", "posix")


@timeout(240)
def test_deleted_and_corrupted_files_are_reported(box):
    volume, mount = box.mounted_volume(volume_options=[*ON, ("changelog.changelog", "on")])
    node = volume.node
    for name in (NAME, TWIN):
        (mount / name).write_text("contents")
    node.gluster("snapshot", "create", "before", "vol", "no-timestamp")
    for name in (NAME, TWIN):
        (mount / name).unlink()
    node.gluster("snapshot", "create", "after", "vol", "no-timestamp")
    for snapshot in ("before", "after"):
        node.gluster("snapshot", "activate", snapshot)
    for words in (("volume", "audit", "vol"), ("snapshot", "diff", "before", "after")):
        assert {f"/{NAME}", f"/{TWIN}"} <= set(json_strings(node, *words)) and NAME in text(node, *words)
    assert TWIN not in text(node, "volume", "audit", "vol", "path", f"/{NAME}")
    assert NAME in output(node, *command("list", mount.path))
    output(node, *command("restore", mount / NAME))

    bitrot.enable(volume)
    bitrot.flip(volume.brick / NAME, 0)
    bitrot.scrub(volume)
    assert_shown(f"/{NAME}", node, "volume", "bitrot", "vol", "scrub", "status")
    bitrot.bitrot(volume, "accept", f"/{NAME}")
    assert (mount / NAME).read_text().endswith("ontents")
