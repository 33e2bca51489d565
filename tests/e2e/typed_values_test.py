"""Sizes, durations and times as people type them, and questions before data is deleted (docs/reference/values.md)."""

import json
import os
import pty
import subprocess
import time

from lib.case import timeout
from lib.pool import make_pool
from lib.quota import quota
from lib.recycle import ON, command, listed, recycle
from lib.shell import wait_for
from lib.volume import Volume


def refusal(node, *words):
    done = node.gluster(*words, check=False)
    assert done.returncode != 0, done
    return done.stderr


def on_terminal(node, argv, answer):
    """Runs the command with a terminal as its input. Returns its exit status and all that it printed."""
    ours, theirs = pty.openpty()
    try:
        os.write(ours, f"{answer}\n".encode())
        process = node.start(argv, stdin=theirs, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        printed = process.communicate(timeout=60)[0]
        return process.returncode, printed
    finally:
        os.close(ours)
        os.close(theirs)


def delete(mount, *names):
    for name in names:
        (mount / name).write_text("contents")
        (mount / name).unlink()


def test_purge_refuses_unclear_times_and_asks_on_a_terminal(box):
    volume, mount = box.mounted_volume(volume_options=ON)
    delete(mount, "a", "b")
    for option, text in (("--since", "26-12-29"), ("--since", "29-12-26"), ("--since", "1M"),
                         ("--until", "2099-02-30"), ("--until", "2099010110"), ("--until", "20990101")):
        refused = recycle(mount, "purge", option, text, mount.path, check=False)
        assert refused.returncode == 2 and text in refused.stderr, refused
    for words in (("--since", "1h"), ("--since", "2000-01-01T10:15", "--until", "today")):
        assert listed(mount, *words) == ["/a", "/b"], words

    status, printed = on_terminal(mount.node, command("purge", mount.path), "n")
    assert status == 1 and "2 files and 0 directories" in printed, printed
    lower = ["gluster", "volume", "set", volume.name, "features.recycle-days"]
    for days in ("0", "6"):
        assert on_terminal(mount.node, [*lower, days], "n")[0] == 1
    assert volume.get("features.recycle-days") == "7" and listed(mount) == ["/a", "/b"]

    assert on_terminal(mount.node, command("purge", mount / "a"), "y")[0] == 0
    assert listed(mount) == ["/b"]
    recycle(mount, "purge", mount.path)
    assert listed(mount) == []
    assert on_terminal(mount.node, [*lower, "6"], "y")[0] == 0 and volume.get("features.recycle-days") == "6"
    mount.node.run([*lower, "0"])
    assert volume.get("features.recycle-days") == "0"


def test_a_pattern_never_loses_a_blank(box):
    volume, mount = box.mounted_volume(volume_options=[*ON, ("features.recycle-exclude", "*.o, *[[:blank:]]copy*")])
    for patterns in ("* copy*", "*.o *.tmp"):
        assert "comma" in refusal(volume.node, "volume", "set", volume.name, "features.recycle-exclude", patterns)
    delete(mount, "a.o", "a copy.txt", "copyright.txt")
    assert listed(mount) == ["/copyright.txt"]


@timeout(240)
def test_all_commands_accept_the_same_notations(box):
    volume, mount = box.mounted_volume("attribute-timeout=2s,gid-timeout=5min", [("changelog.changelog", "on")])
    node, name = volume.node, volume.name
    quota(volume, "enable")
    quota(volume, "limit-usage", "/", "1.5 GiB", "70 %")
    assert "1.5GB     70%" in quota(volume, "list").stdout
    assert "such as 500MB" in refusal(node, "volume", "quota", name, "limit-usage", "/", "1,5GB")
    quota(volume, "alert-time", "2 Hours")
    assert volume.get("features.alert-time") == "2h"
    volume.set("storage.health-check-interval", "1min")
    assert volume.get("storage.health-check-interval") == "60"
    assert "such as 90s" in refusal(node, "volume", "set", name, "cluster.spare-after", "1 month")

    node.gluster("volume", "qos", name, "set", "user", "root", "iops", "-", "bandwidth", "50.0MB/s")
    rules = json.loads(node.gluster("volume", "qos", name, "list", "--json").stdout)["volQos"]["rule"]
    assert rules == [{"who": "uid 0", "weight": 1, "iops": 0, "bandwidth": 50 << 20}], rules
    node.gluster("volume", "qos", name, "remove", "uid", "root")
    assert "no user named" in refusal(node, "volume", "qos", name, "set", "user", "no such", "weight", "2")

    delete(mount, "gone")
    printed = wait_for("the record", lambda: node.gluster("volume", "audit", name).stdout)
    day, clock = printed.split()[:2]
    for words in (("since", day, "until", day), ("since", f"{day} {clock}"), ("since", day, clock, "user", "root"),
                  ("until", f"{day}T{clock[:5]}"), ("since", "1W"), ("since", "10min")):
        assert node.gluster("volume", "audit", name, *words).stdout == printed, words
    assert "four-digit year" in refusal(node, "volume", "audit", name, "since", day[2:])
    (mount / "new").write_text("contents")
    time.sleep(1)  # a query covers whole seconds
    node.run(["glusterfind", "query", name, "/run/changes", "--since-time", f"{day} {clock}"])
    assert "NEW new" in node.file("/run/changes").read_text()

    node.gluster("volume", "bitrot", name, "enable")
    node.gluster("--timeout=5min", "volume", "bitrot", name, "signing-time", "3min")
    assert volume.get("features.expiry-time") == "180"
    node.gluster("volume", "top", name, "write-perf", "bs", "4KiB", "count", "1")
    node.gluster("snapshot", "config", "snap-max-soft-limit", "80%")
    assert "snap-max-soft-limit : 80%" in node.gluster("snapshot", "config").stdout
    for typed, shown in (("1w", "7d"), ("90MIN", "90m")):
        node.gluster("snapshot", "schedule", name, "every", typed, "keep", "last", "2")
        assert f"every {shown} keep" in node.gluster("snapshot", "schedule").stdout


def test_a_chunk_size_is_stored_as_earlier_clients_read_it(box):
    volume = Volume.create(box.node(), form=("stripe", "2"), bricks=2, start=False)
    volume.set("cluster.stripe-block-size", "*.img:1 MiB, *:128k")
    assert volume.get("cluster.stripe-block-size") == "*.img:1MB,*:128k"


def test_labels_that_differ_only_in_case_are_refused(box):
    first, second = make_pool(box, 2)
    first.gluster("peer", "label", first.address, "rack=r1")
    first.gluster("peer", "label", first.address, "rack=R1", "zone=a")
    assert "give rack=R1" in refusal(first, "peer", "label", second.address, "rack=r1")
    assert "give zone=a" in refusal(first, "peer", "label", second.address, "zone=A")
    first.gluster("peer", "label", second.address, "rack=R1", "zone=r1")


def test_an_option_of_the_user_can_be_reset(box):
    volume = Volume.create(box.node(), options=[("user.owner", "anna"), ("user.team", "storage")])
    volume.reset("user.owner")
    assert "user.owner" not in volume.info() and volume.info()["user.team"] == "storage"
    assert "does not exist" in volume.node.gluster("volume", "reset", volume.name, "user.owner", check=False).stderr
