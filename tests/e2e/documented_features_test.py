"""glusterd refuses the commands and options that the manual's tables call not built, and accepts the option groups."""

import csv
import re
import tomllib
from pathlib import Path

from lib.case import timeout

ROOT = Path(__file__).resolve().parents[2]

# Arguments that pass the CLI's syntax check, by the leading words of a command.
ARGUMENTS = {
    "system:: copy": "file /", "system:: execute": "x", "system:: mount": "label x", "system:: umount": "/x",
}


def node_with_volume(box):
    node, store = box.node(), box.new_store()
    node.gluster("volume", "create", "v", "replica", "3", *(f"{node.address}:{store}/b{i}" for i in range(3)), "force")
    return node


def options():
    lines = (ROOT / "volfiles/volume_options.tsv").read_text().splitlines()
    return csv.DictReader((line for line in lines if line[0] != "#"), delimiter="\t", quoting=csv.QUOTE_NONE)


def test_commands_that_are_not_built_are_refused(box):
    node = node_with_volume(box)
    sections = tomllib.loads((ROOT / "cli/commands.toml").read_text())["section"]
    unbuilt = [command for section in sections for command in section["command"] if not command.get("built", True)]
    assert {re.match(r"\S+( [a-z-]+)?", command["syntax"])[0] for command in unbuilt} == set(ARGUMENTS)
    for command, arguments in ARGUMENTS.items():
        words = command.split() + arguments.split()
        done = node.gluster(*words, check=False)
        # `system:: umount` prints no reason, as in GlusterFS.
        reason = "umount failed" if command == "system:: umount" else "not supported by this version"
        assert done.returncode != 0 and reason in done.stderr, (words, done.stdout, done.stderr)


@timeout(180)
def test_switches_are_refused_exactly_where_the_table_says(box):
    node = node_with_volume(box)
    wrong = {}
    for option in options():
        is_switch = option["type"] == "boolean" and option["only"] in ("-", "replicate")
        if not is_switch and option["effect"] != "refused":
            continue
        key, volume = option["key"], "all" if option["scope"] == "all" else "v"
        value = {"integer": "2", "enum": option["limits"].split(",")[0]}.get(option["type"], "on")
        value = "off" if key in ("nfs.disable", "storage.require-encryption") else value
        done = node.gluster("volume", "set", volume, key, value, check=False)
        if (done.returncode != 0) != (option["effect"] == "refused"):
            wrong[key] = done.stdout + done.stderr
        if done.returncode == 0:
            node.gluster("volume", "reset", volume, key, "force")
    assert not wrong, wrong


def test_installed_groups_set_the_options_of_the_table(box):
    node = node_with_volume(box)
    for name, group in tomllib.loads((ROOT / "volfiles/option_groups.toml").read_text()).items():
        node.gluster("volume", "set", "v", "group", name)
        shown = node.gluster("volume", "info", "v").stdout.splitlines()
        for key, value, _reason in group["settings"]:
            assert f"{key}: {value}" in shown, (name, key, shown)
        node.gluster("volume", "reset", "v")
