"""What operators ask of self-heal: everything at once, what was done, split brains, the switches."""

import os
import threading
import time
from xml.etree import ElementTree

from lib import copies
from lib.case import only_ashlar, quick, timeout
from lib.shell import wait_for
from lib.volume import Volume

MOUNT_OPTIONS = "attribute-timeout=0,entry-timeout=0"
PAIR = [("cluster.quorum-type", "none"), ("cluster.self-heal-daemon", "off")]


def make(box, bricks, options=()):
    volume = Volume.create(
        box.node(), form=("replica", str(bricks)), bricks=bricks, options=options
    )
    return volume, volume.node.mount(volume.node, volume.name, MOUNT_OPTIONS)


def heal(volume, *words, check=True):
    return volume.node.gluster("volume", "heal", volume.name, *words, check=check)


def lose(volume, index, name):
    """Takes a file and its handle from a brick that is down: no index names it."""
    path = volume.bricks[index] / name
    gfid = os.getxattr(path, "trusted.gfid").hex()
    text = "-".join((gfid[:8], gfid[8:12], gfid[12:16], gfid[16:20], gfid[20:]))
    path.unlink()
    (volume.bricks[index] / ".glusterfs" / text[:2] / text[2:4] / text).unlink()


def is_text(path, text):
    return path.read_text() == text


@quick
def test_a_full_heal_finds_what_no_index_names(box):
    volume, mount = make(box, 3)
    (mount / "d").mkdir()
    (mount / "d" / "f").write_text("text")
    volume.kill_brick(index=1)
    lose(volume, 1, "d/f")
    volume.start("force")
    wait_for("all bricks", lambda: heal(volume, check=False).returncode == 0)
    told = heal(volume, "full").stdout
    assert told == (
        f"Launching heal operation to perform full self heal on volume {volume.name} has been "
        "successful \nUse heal info commands to check status.\n"
    ), told
    wait_for("the file", lambda: is_text(volume.bricks[1] / "d" / "f", "text"), timeout_s=20)
    wait_for(
        "the crawl in the statistics",
        lambda: "Type of crawl: FULL" in heal(volume, "statistics").stdout,
    )
    text = heal(volume, "statistics").stdout
    assert text.startswith(f"Gathering crawl statistics on volume {volume.name} has been successful \n")
    assert text.count("Crawl statistics for brick no ") == 3
    healed = [int(line.split(": ")[1]) for line in text.splitlines() if "entries healed" in line]
    # Where crawls get in each other's way, GlusterFS counts a failure for each.
    assert sum(healed) > 0 or not volume.node.product.is_ashlar, text


def test_a_launched_heal_fails_while_a_brick_is_down(box):
    volume, _ = make(box, 3)
    wait_for("all bricks", lambda: heal(volume, check=False).returncode == 0)
    volume.kill_brick(index=1)
    time.sleep(1)
    failed = heal(volume, check=False)
    assert failed.returncode == 1 and "has been unsuccessful:\n" in failed.stderr, failed


def test_statistics_count_what_waits(box):
    volume, mount = make(box, 3)
    volume.kill_brick(index=2)
    (mount / "f").write_text("text")
    assert not (volume.bricks[2] / "f").exists()

    def counts(*words):
        text = heal(volume, "statistics", "heal-count", *words).stdout
        return [line for line in text.splitlines() if line.startswith("Number of entries")]

    # The root and the file, once nothing is under way any more.
    wait_for("two entries", lambda: counts().count("Number of entries: 2") >= 1)
    assert counts("replica", "h:/b") == []


def split(volume, mount, contents):
    """Each of two bricks gets contents that the other one lacks: {name: (first, second)}."""
    for away in (0, 1):
        volume.kill_brick(index=away)
        time.sleep(1)
        for name, texts in contents.items():
            (mount / name).write_text(texts[away])
        time.sleep(2)
        volume.start("force")
        time.sleep(4)  # clients find it again


def expect(volume, words, code, text):
    """`volume heal V WORDS` ends with this code and these words."""
    told = heal(volume, *words, check=False)
    assert (told.returncode, told.stdout) == (code, text), (words, told)


def test_split_brains_are_ended_by_the_operator(box):
    volume, mount = make(box, 2, PAIR)
    contents = {"size": ("long text", "text"), "same": ("1234", "5678"), "brick": ("1234", "5678")}
    for name in [*contents, "sound"]:
        (mount / name).write_text("x")
    split(volume, mount, contents)
    listed = heal(volume, "info", "split-brain").stdout
    assert listed.count("Number of entries in split-brain: 3") == 2, listed
    by = "split-brain"
    expect(volume, (by, "bigger-file", "/size"), 0, "Healed /size.\n")
    assert (mount / "size").read_text() == "long text"
    failed = "Healing {} failed: {}.\nVolume heal failed.\n"
    expect(volume, (by, "bigger-file", "/same"), 1, failed.format("/same", "No bigger file"))
    expect(volume, (by, "latest-mtime", "/same"), 0, "Healed /same.\n")
    assert (mount / "same").read_text() == "5678", "written last"
    told = heal(volume, by, "source-brick", volume.brick_name(1)).stdout
    assert told.endswith("Status: Connected\nNumber of healed entries: 1\n\n"), told
    assert (mount / "brick").read_text() == "1234"
    sound = failed.format("/sound", "File not in split-brain")
    expect(volume, (by, "bigger-file", "/sound"), 1, sound)
    for words, code, text in (
        (("bigger-file", "sound"), 1, "<FILE> must be absolute path w.r.t. the volume, starting with '/'"),
        (("bigger-file", "/none"), 22, "Lookup failed on /none:No such file or directory."),
        (("source-brick", "h:/b", "/sound"), 1, '"h:/b"- No such brick available in the volume.'),
    ):
        expect(volume, (by, *words), code, f"{text}\nVolume heal failed.\n")
    assert heal(volume, "info", by).stdout.count("in split-brain: 0") == 2


def heals_when_switched_on(box, form, option):
    volume = Volume.create(box.node(), form=form, bricks=3, options=[(option, "off")])
    only_ashlar(volume, "may wait for its next periodic sweep")
    mount = volume.node.mount(volume.node, volume.name, MOUNT_OPTIONS)
    volume.kill_brick(index=1)
    (mount / "f").write_text("text")
    mount.unmount()
    volume.start("force")
    time.sleep(12)  # the daemon also sweeps 10 s after its start, and when the brick connects
    assert not (volume.bricks[1] / "f").exists()
    volume.set(option, "on")
    wait_for("a clean index", lambda: heal(volume, "info").stdout.count("entries: 0") == 3)
    assert (volume.bricks[1] / "f").exists()


@timeout(120)
def test_replicas_heal_when_the_daemon_is_switched_on(box):
    heals_when_switched_on(box, ("replica", "3"), "cluster.self-heal-daemon")


@timeout(120)
def test_fragments_heal_when_the_daemon_is_switched_on(box):
    heals_when_switched_on(box, ("disperse", "3", "redundancy", "1"), "cluster.disperse-self-heal-daemon")


def test_the_favorite_copy_wins_by_policy(box):
    volume, mount = make(box, 2, PAIR)
    (mount / "f").write_text("x")
    split(volume, mount, {"f": ("long text", "text")})
    volume.set("cluster.favorite-child-policy", "size")
    volume.set("cluster.self-heal-daemon", "on")
    heal(volume, check=False)
    wait_for("equal copies", lambda: all(is_text(b / "f", "long text") for b in volume.bricks))
    wait_for("a clean index", lambda: heal(volume, "info").stdout.count("entries: 0") == 2)
    refused = volume.node.gluster(
        "volume", "set", volume.name, "cluster.favorite-child-policy", "oldest", check=False
    )
    assert refused.returncode == 1 and "oldest" in refused.stderr


def test_granular_entry_heal_is_switched_while_nothing_waits(box):
    volume, mount = make(box, 3)
    done = "{} granular entry heal on volume " + volume.name + " has been successful \n"
    enable, disable = ("granular-entry-heal", "enable"), ("granular-entry-heal", "disable")
    expect(volume, disable, 0, done.format("Disable"))
    assert volume.get("cluster.granular-entry-heal") == "disable"
    volume.kill_brick(index=2)
    (mount / "f").write_text("text")
    down = (
        "One or more bricks could be down. Please execute the command again after bringing all bricks "
        "online and finishing any pending heals\nVolume heal failed.\n"
    )
    expect(volume, enable, 107, down)
    assert volume.get("cluster.granular-entry-heal") == "disable"
    volume.start("force")
    wait_for("the heal", lambda: heal(volume, "info").stdout.count("entries: 0") == 3)
    expect(volume, enable, 0, done.format("Enable"))
    assert volume.get("cluster.granular-entry-heal") == "enable"


def waits_for_heal(volume):
    """By brick, the paths that `heal info` names; None where it cannot tell."""
    bricks = ElementTree.fromstring(heal(volume, "info", "--xml").stdout).iter("brick")
    return [
        {file.text for file in brick.iter("file")} if brick.findtext("status") == "Connected" else None
        for brick in bricks
    ]


def change_everything(mount, mark):
    """Writes, creations, removals, renames, modes."""
    (mount / "written").write_text(f"{mark}: new text")
    (mount / f"new-{mark}").write_text(mark)
    (mount / "kept" / f"new-{mark}").mkdir()
    (mount / "kept" / f"new-{mark}" / "inner").write_text(mark)
    (mount / f"gone-{mark}").unlink()
    (mount / f"from-{mark}").rename(mount / "kept" / f"to-{mark}")
    (mount / "mode").chmod(0o600 if mark == "one" else 0o640)


def disturb(folder, ends):
    """The same in there until it ends; what fails for want of a quorum is not tried again."""
    number = 0
    while not ends.is_set():
        number += 1
        place, other = folder / f"f-{number % 20}", folder / "inner" / f"g-{number % 20}"
        for step in (
            lambda place=place, number=number: place.write_text(str(number) * 1000),
            lambda place=place: place.chmod(0o600),
            lambda place=place, other=other: place.rename(other),
            lambda other=other, number=number: number % 3 and other.unlink(),
        ):
            try:
                step()
            except OSError:
                time.sleep(0.01)


@timeout(180)
def test_a_brick_is_healed_while_another_one_is_dead(box):
    volume, mount = make(box, 3)
    (mount / "kept").mkdir()
    (mount / "work" / "inner").mkdir(parents=True)
    for name in ("written", "mode", "gone-one", "gone-two", "from-one", "from-two"):
        (mount / name).write_text("old text, longer than the new one")
    time.sleep(2)  # bricks write times up to a second later
    first, second, dead = volume.bricks
    hidden = dead.with_name("hidden")

    def second_returns():
        # The dead one finds no directory, and stays away.
        volume.node.gluster("volume", "start", volume.name, "force", check=False)
        wait_for("the brick's return", lambda: volume.is_brick_up(1))
        assert not volume.is_brick_up(2)

    def how_they_differ(within_s=30):
        """What differs after that time, as text."""
        deadline = time.monotonic() + within_s
        while (wrong := copies.differences([first, second], True, "work")) and time.monotonic() < deadline:
            time.sleep(0.5)
        return "\n".join(wrong[:10])

    volume.kill_brick(index=1)
    time.sleep(1)
    change_everything(mount, "one")
    time.sleep(2)
    volume.kill_brick(index=2)
    dead.rename(hidden)
    assert copies.differences([first, second])
    second_returns()
    assert not (wrong := how_they_differ()), wrong
    wait_for("no heal, as the dead one lacks nothing", lambda: waits_for_heal(volume) == [set(), set(), None])

    ends = threading.Event()
    work = threading.Thread(target=disturb, args=(mount / "work", ends))
    work.start()
    for _ in range(3):
        time.sleep(2)
        volume.kill_brick(index=1)
        time.sleep(0.5)
        second_returns()
        time.sleep(4)
    ends.set()
    work.join()
    assert not (wrong := how_they_differ()), wrong

    change_everything(mount, "two")
    lacking = {"/", "/kept", "/written", "/mode", "/new-two", "/kept/new-two", "/kept/new-two/inner"}

    def tell_what_it_lacks():
        listed = waits_for_heal(volume)
        named = [{path for path in paths if not path.startswith("/work")} for paths in listed[:2]]
        return listed[2] is None and named == [lacking, lacking]

    wait_for("what the dead brick lacks, and no more", tell_what_it_lacks, poll_s=0.5)

    hidden.rename(dead)
    volume.start("force")
    wait_for("the end of all heals", lambda: not any(copies.waiting(b) for b in volume.bricks), timeout_s=60)
    copies.assert_equal(volume.bricks, timeless="work")
    assert (mount / "written").read_text() == "two: new text"
