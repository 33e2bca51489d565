"""A command that makes one feature switch another off says so (docs/reference/feature-exclusions.md)."""

import json
import runpy
from pathlib import Path

from lib.case import only_ashlar, timeout
from lib.volume import Volume

SOURCE = runpy.run_path(str(Path(__file__).resolve().parents[2] / "volfiles/feature_exclusions.py"))
WRITE = ("performance.delegations", "write")
NOT_RESUMED = "performance.delegations is write, which switches off the resumption of a supervised mount after a crash."
# A value other than the default, for the options that "on" does not change.
CHANGED = {
    "features.ctime": "off", "ctime.noatime": "off", "client.send-gids": "off", "cluster.eager-lock": "off",
    "performance.write-behind": "off",
    "locks.mandatory-locking": "file", "debug.error-gen": "posix", "features.recycle-days": "7",
    "storage.create-mask": "0755", "storage.create-directory-mask": "0755",
    "storage.force-create-mode": "0600", "storage.force-directory-mode": "0700",
}


def new_volume(node, name="vol", **arguments):
    volume = Volume.create(node, name, **arguments)
    only_ashlar(volume, "prints no notes")
    return volume


def notes(volume, verb, *words):
    done = volume.node.gluster("volume", verb, volume.name, *words)
    assert "switches off" not in done.stdout, done
    return [line.removeprefix("Note: ") for line in done.stderr.splitlines() if "switches off" in line]


@timeout(240)
def test_every_option_of_the_table_prints_its_note(box):
    volume = new_volume(box.node(), form=("replica", "3"), bricks=3, start=False, options=(WRITE,))
    checked = 0
    ending_delegations = {one.cause.partition("=")[0] for one in SOURCE["exclusions"]() if one.feature == "delegations"}
    for feature, cause, needs in SOURCE["exclusions"]():
        key, _, values = cause.partition("=")
        if cause in SOURCE["PROPERTIES"] or {"s3", "features.quota", "features.bitrot=on"} & {key, *needs}:
            continue
        value = values.split("|")[0] or CHANGED.get(key, "on")
        needed = [need for need in needs if need in ("features.trash", "features.recycle-days")]
        settings = [word for need in needed for word in (need, CHANGED.get(need, "on"))]
        (note,) = (one for one in notes(volume, "set", *settings, key, value) if one.startswith(f"{key} is {value}, "))
        assert SOURCE["FEATURES"][feature]["title"] in note, (feature, note)
        # Write delegations come back with the delegations, and so does what they switch off.
        returning = [NOT_RESUMED] if key in ending_delegations else []
        assert notes(volume, "reset", key, "force") == returning, key
        for one in needed:
            assert notes(volume, "reset", one, "force") == []
        checked += 1
    assert checked > 40


def test_the_note_appears_in_either_order_and_only_once(box):
    volume = new_volume(box.node(), start=False)
    note = "features.trash is on, which switches off write delegations."
    assert notes(volume, "set", "features.trash", "on") == []
    assert notes(volume, "set", *WRITE) == [note, NOT_RESUMED]
    assert notes(volume, "set", "network.ping-timeout", "30") == []
    assert notes(volume, "set", "features.trash", "off") == []
    done = volume.node.gluster("volume", "set", "vol", "trash", "on")
    assert (done.stdout, done.stderr) == ("volume set: success\n", f"Note: {note}\n")
    for form in ("--xml", "--json"):
        done = volume.node.gluster("volume", "set", "vol", *WRITE, form)
        assert "switches off" not in done.stdout and done.stderr == "", done
    assert json.loads(done.stdout)["opRet"] == 0
    refused = volume.node.gluster("volume", "set", "vol", "features.shard", "on", "no.such-option", "on", check=False)
    assert refused.returncode != 0 and "switches off" not in refused.stderr, refused

    assert notes(volume, "set", "performance.delegations", "off", "server.root-squash", "on") == []
    note = "server.root-squash is on, which switches off delegations."
    assert notes(volume, "reset", "performance.delegations") == [note]
    assert notes(volume, "set", "performance.delegations", "read") == [note]


def test_a_setting_that_switches_nothing_off_has_no_note(box):
    volume = new_volume(box.node(), start=False)
    for setting in (("debug.error-gen", "client"), ("features.shard", "disable"), ("cluster.eager-lock", "off")):
        assert notes(volume, "set", *setting) == [], setting
    assert notes(volume, "set", "locks.mandatory-locking", "file") == [
        "locks.mandatory-locking is file, which switches off delegations."]


def test_other_commands_print_notes(box):
    volume = new_volume(box.node(), options=(WRITE, ("features.uss", "on")))
    assert notes(volume, "quota", "enable") == ["features.quota is on, which switches off write delegations."]
    assert notes(volume, "bitrot", "enable") == []
    assert notes(volume, "profile", "start")[0] == (
        "diagnostics.count-fop-hits is on, which switches off short-circuit reads.")
    assert notes(volume, "s3", "enable") == [
        "The S3 gateway is enabled, which switches off write delegations within the gateway and previous versions "
        "within the gateway."]
    assert any("uploads through the S3 gateway" in note for note in notes(volume, "set", "features.worm", "on"))


def test_groups_and_volume_types_print_notes(box):
    node, store = box.node(), box.new_store()
    volume = new_volume(node, form=("replica", "3"), bricks=3, start=False)
    assert "features.shard is on, which switches off combined requests for new files and pipelined " \
           "writes." in notes(volume, "set", "group", "virt")
    striped = Volume(node, "striped", store / "stripe0", store / "stripe1")
    (note,) = notes(striped, "create", "stripe", "2", striped.brick_name(0), striped.brick_name(1), "force")
    assert note.startswith("The volume is striped, which switches off delegations, "), note
    assert notes(striped, "set", *WRITE) == ["The volume is striped, which switches off delegations."]
    dispersed = new_volume(node, "dispersed", form=("disperse", "3", "redundancy", "1"), bricks=3, start=False)
    assert notes(dispersed, "set", "features.trash", "on") == [
        "The volume is dispersed, which switches off the trash for truncated files."]
    dispersed.start()
    notes(dispersed, "bitrot", "enable")
    assert notes(dispersed, "heal", "disable") == [
        "cluster.disperse-self-heal-daemon is off, which switches off the automatic repair of corrupt blocks."]
