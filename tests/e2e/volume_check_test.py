"""gluster volume check (docs/guide/volume-check.md)."""

import os
import pty
import re
import signal
import stat
import subprocess
import termios
import time
import uuid
from pathlib import Path

from lib import kinds, quota, rebalance, recycle, s3, trees
from lib.case import quick, timeout
from lib.disks import SHARDS, DiskVolume
from lib.pool_faults import health
from lib.shell import is_alive, wait_for
from lib.volume import Volume
from lib.volume_check import SIZES, Bricks, assert_clean, check, gfid_of, handle, listed

MIB = 1 << 20
SHARD = 4 * MIB
# The words of `volume create`, the number of bricks, and the translator of a subvolume.
TYPES = {
    "plain": ((), 2, "client"),
    "replicated": (("replica", "3"), 6, "replicate"),
    "arbiter": (("replica", "3", "arbiter", "1"), 6, "replicate"),
    "dispersed": (("disperse", "3", "redundancy", "1"), 6, "disperse"),
}


class Damaged:
    """A sharded volume with every kind of finding.

    findings  the kind and path of each; `for_purge` has those that only a purge removes
    files     the content that each path must have after a repair
    """

    def __init__(self, box, kind):
        form, count, subvolume_type = TYPES[kind]
        self.volume = DiskVolume.create(box.node(), form=form, bricks=count, options=SHARDS)
        self.bricks = Bricks(self.volume, subvolume_type)
        self.findings, self.for_purge, self.files = [], [], {}
        self.mount = self.volume.node.mount(self.volume.node, self.volume.name)
        (self.mount / "d").mkdir()
        # Each of these writes its files, waits at `yield` until the volume has stopped, and changes the bricks.
        plants = [self.orphans(), self.nameless(), self.handles(), self.linktos(), self.duplicates(), self.sizes()]
        plants += [self.partly_nameless()] if kind != "plain" else []
        for plant in plants:
            next(plant)
        self.mount.unmount()
        if kind != "plain":
            self.volume.wait_until_healed()
        self.volume.stop()
        for plant in plants:
            next(plant, None)
        self.volume.start()
        self.findings = sorted(self.findings + self.for_purge)

    def write(self, name, size):
        """Most of a large file is a hole, but every shard has data at both ends."""
        data = bytearray(size)
        with open(self.mount / name, "wb") as file:
            for start in range(0, size, SHARD):
                for offset in {start, max(start, min(start + SHARD, size) - 3000)}:
                    piece = os.urandom(min(3000, size - offset))
                    data[offset:offset + len(piece)] = piece
                    os.pwrite(file.fileno(), piece, offset)
        return bytes(data)

    def orphans(self):
        data = self.write("d/gone", 3 * SHARD + 5000)
        yield
        gfid = self.bricks.gfid("d/gone")
        self.bricks.remove(self.bricks.holders("d/gone"), "d/gone")
        self.bricks.empty(f".shard/{gfid}.2")
        self.findings += [("orphan-shard", f"/.shard/{gfid}.{index}") for index in (1, 2, 3)]
        self.files |= {f"lost+found/{gfid}.{index}": data[index * SHARD:][:SHARD] for index in (1, 3)}

    def nameless(self):
        data = self.write("d/nameless", SHARD + 5000)
        (self.mount / "d/empty").touch()
        (self.mount / "d/symlink").symlink_to("../d/no-handle")
        named, copy = (self.bricks.write_on(self.mount, side, f"d/rival{side}-", b"%d" % side) for side in (0, 1))
        yield
        gfid = self.bricks.gfid(named)
        self.bricks.rename(copy, "d/copy", gfid)
        self.bricks.remove(self.bricks.sets[1], "d/copy", keep_handle=True)
        self.for_purge.append(("nameless-file", f"<gfid:{gfid}>"))
        self.files |= {named: b"0", f"lost+found/{gfid}": b"1"}
        self.nameless_gfid = self.bricks.gfid("d/nameless")
        self.files[f"lost+found/{self.nameless_gfid}"] = data
        self.files[f"lost+found/{self.bricks.gfid('d/symlink')}"] = self.files["d/no-handle"]
        for name in ("d/nameless", "d/empty", "d/symlink"):
            self.findings.append(("nameless-file", f"<gfid:{self.bricks.gfid(name)}>"))
            self.bricks.remove(self.bricks.holders(name), name, keep_handle=True)

    def partly_nameless(self):
        self.files["d/one-name-lost"] = self.write("d/one-name-lost", 5000)
        self.write("d/deleted", 5000)
        yield
        self.findings.append(("nameless-file", f"<gfid:{self.bricks.gfid('d/one-name-lost')}>"))
        self.bricks.remove(self.bricks.holders("d/one-name-lost")[1:2], "d/one-name-lost", keep_handle=True)
        self.for_purge.append(("nameless-file", f"<gfid:{self.bricks.gfid('d/deleted')}>"))
        first, *others = self.bricks.holders("d/deleted")
        self.bricks.remove([first], "d/deleted", keep_handle=True)
        self.bricks.remove(others, "d/deleted")

    def handles(self):
        (self.mount / "outer/inner").mkdir(parents=True)
        deep = self.bricks.write_on(self.mount, 0, "outer/inner/file", b"deep")
        self.files |= {deep: b"deep", "d/no-handle": self.write("d/no-handle", SHARD + 5000)}
        # A lookup does not notice the missing handle of a file that has two names.
        os.link(self.mount / deep, self.mount / "outer/inner/link")
        yield
        for brick in self.bricks.holders("d/no-handle"):
            self.bricks.remove_handle([brick], "d/no-handle")
            self.findings.append(("missing-handle", "/d/no-handle"))
        brick = self.volume.brick
        for name in ("outer", deep):
            self.bricks.remove_handle([brick], name)
        self.findings += [("missing-handle", "/" + name) for name in ("outer", deep, "outer/inner/link")]
        dangling, without_file = str(uuid.uuid4()), str(uuid.uuid4())
        handle(brick, dangling).parent.mkdir(exist_ok=True)
        handle(brick, dangling).symlink_to(f"../../00/00/{uuid.UUID(int=1)}/d")
        (brick / ".glusterfs/undo").mkdir(exist_ok=True)
        (brick / ".glusterfs/undo" / without_file).write_bytes(bytes(100))
        self.findings += [("dangling-handle", f"<gfid:{dangling}>"), ("leftover", f"<gfid:{without_file}>")]

    def linktos(self):
        stale, missing, target = (
            self.bricks.write_behind_linkto(self.mount, f"d/{name}", b"data") for name in ("stale", "missing", "target")
        )
        partial = self.bricks.write_on(self.mount, 1, "d/partial", b"da")
        self.files |= {missing: b"data", target: b"data", "d/last-copy": self.write("d/last-copy", SHARD + 5000)}
        yield
        self.bricks.remove(self.bricks.sets[0], stale)
        self.bricks.remove(self.bricks.sets[1], missing)
        self.bricks.remove(self.bricks.sets[1], target)
        self.bricks.rename(partial, target, self.bricks.gfid(target))
        self.bricks.make_linkto(1, target, move=b"x")
        self.bricks.make_linkto(self.bricks.side("d/last-copy"), "d/last-copy", move=b"s 0644")
        self.findings += [("stale-linkto", "/" + stale), ("missing-linkto", "/" + missing), ("leftover", "/" + target),
                          ("stale-linkto", "/d/last-copy")]

    def duplicates(self):
        names = [(self.bricks.write_on(self.mount, 0, f"d/twice-{word}", b"visible"),
                  self.bricks.write_on(self.mount, 1, f"d/hidden-{word}", word.encode()))
                 for word in ("other", "same", "visible", "endangered")]
        yield
        for number, (name, hidden) in enumerate(names):
            is_same_file = number in (1, 2)
            gfid = self.bricks.gfid(name if is_same_file else hidden)
            self.bricks.rename(hidden, name, gfid if is_same_file else None)
            self.files[name] = b"visible"
            if number != 2:  # an identical copy needs no place
                self.files[f"lost+found/{gfid}"] = hidden.removeprefix("d/hidden-").rstrip("0123456789").encode()
            if number == 3:
                self.bricks.make_linkto(1, name)
            kind = "stale-linkto" if number == 3 else "duplicate-name"
            (self.for_purge if is_same_file else self.findings).append((kind, "/" + name))

    def sizes(self):
        for name in ("d/negative", "d/no-size", "d/no-blocks"):
            self.files[name] = self.write(name, SHARD + 5000)
        data, end = self.write("d/too-short", 2 * SHARD + 5000), SHARD + 1000
        small = self.write("d/small", 5000)
        yield
        self.bricks.set_sizes("d/negative", -5, 100)
        self.bricks.set_sizes("d/no-blocks", SHARD + 5000, -100)
        for brick in self.bricks.holders("d/no-size"):
            os.removexattr(brick / "d/no-size", SIZES)
        self.findings += [("shard-size", "/d/" + name) for name in ("negative", "no-size", "no-blocks")]
        self.bricks.set_sizes("d/too-short", end, 100)
        self.bricks.set_sizes("d/small", 100, 8)
        self.for_purge += [("shard-size", "/d/too-short"), ("shard-size", "/d/small")]
        saved = "lost+found/" + self.bricks.gfid("d/too-short")
        self.files |= {"d/too-short": data[:end], f"{saved}.1": bytes(1000) + data[end:2 * SHARD],
                       f"{saved}.2": data[2 * SHARD:], "d/small": small[:100],
                       f"lost+found/{self.bricks.gfid('d/small')}.0": bytes(100) + small[100:]}

    def assert_nothing_is_lost(self, allows_more=False):
        mount = self.volume.node.mount(self.volume.node, self.volume.name)
        for name, data in self.files.items():
            assert (found := (mount / name).read_bytes()) == data, (name, found[:20])
        kept = {"lost+found/" + name for name in os.listdir(mount / "lost+found")}
        assert allows_more or kept <= self.files.keys(), kept - self.files.keys()
        assert stat.S_IMODE((mount / "lost+found").stat().st_mode) == 0o700
        label = os.getxattr(mount / "lost+found" / self.nameless_gfid, "trusted.ashlar.found-as")
        assert label.startswith(b"nameless-file ") and label.endswith(b"/d/nameless"), label
        mount.unmount()


def assert_listed(report, expected, **having):
    found = listed(report, **having)
    surplus = [one for one in report["finding"] if (one["kind"], one["path"]) in set(found) - set(expected)]
    assert found == sorted(expected), f"{surplus=}, missing={set(expected) - set(found)}"


@kinds.for_kinds(*TYPES)
def every_kind_is_found_and_repaired(box, kind):
    damaged = Damaged(box, kind)
    volume = damaged.volume
    report = check(volume, status=1)
    assert_listed(report, damaged.findings)
    assert_listed(report, damaged.for_purge, remedy="purge")
    assert_listed(report, [("missing-handle", "/outer")], repaired=True)
    assert not (volume.brick / "lost+found").exists()

    assert_listed(check(volume, "repair", status=1), damaged.for_purge, repaired=False)
    if kind != "plain":
        volume.wait_until_healed()
    assert_listed(check(volume, "repair", status=1), damaged.for_purge)
    damaged.assert_nothing_is_lost()

    assert_listed(check(volume, "purge", status=0), damaged.for_purge, repaired=True)
    assert_clean(volume)
    damaged.assert_nothing_is_lost()


def test_the_size_of_a_hidden_copy_does_not_make_shards_look_like_excess(box):
    volume, mount = box.mounted_volume(volume_options=SHARDS, bricks=2)
    bricks, data = Bricks(volume, "client"), os.urandom(SHARD + 5000)
    name, stale = bricks.write_on(mount, 0, "file", data), bricks.write_on(mount, 1, "stale", b"newer and shorter")
    mount.unmount()
    volume.stop()
    bricks.rename(stale, name, bricks.gfid(name))
    volume.start()
    assert_listed(check(volume, "repair", status=1), [("duplicate-name", "/" + name)])
    assert_listed(check(volume, "purge", status=0), [("duplicate-name", "/" + name)])
    assert (volume.node.mount(volume.node, volume.name) / name).read_bytes() == data


def contents(volume):
    """The mode and size of the bricks' files, except those that a running brick changes by itself."""
    paths = (path for brick in volume.bricks for path in brick.rglob("*") if "indices" not in path.parts)
    files = ((path, path.lstat()) for path in paths if path.name not in ("health_check", "leases"))
    return {path: (status.st_mode, status.st_size) for path, status in files if stat.S_ISREG(status.st_mode)}


@timeout(300)
def test_repair_is_refused_with_a_brick_down_and_survives_being_killed(box):
    damaged = Damaged(box, "replicated")
    volume = damaged.volume
    volume.kill_brick(signal.SIGTERM, index=4)
    before = contents(volume)
    for mode in ("repair", "purge"):
        assert f"{volume.bricks[4]} is down" in check(volume, mode, status=2)["error"]
    assert contents(volume) == before
    report = check(volume, status=2)
    assert f"{volume.bricks[4]} is down" in report["problem"][0] and report["finding"], report
    volume.start("force")
    volume.wait_until_healed()

    # Each run is killed soon after it has completed a repair, so during one of the next ones.
    words = [volume.node.product.program("gluster"), "volume", "check", volume.name, "repair", "min-age", "0"]
    for moment in range(10):
        with volume.node.start(words, stdout=subprocess.PIPE) as process:
            assert any(re.search(rb"; (created|removed|linked|healed|moved|repaired|turned|emptied|the file has)", line)
                       for line in process.stdout)
            (program,) = map(int, Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split())
            time.sleep(moment * 0.002)
            os.kill(program, signal.SIGKILL)
        assert process.returncode == 2
        volume.node.gluster("volume", "heal", volume.name)
        volume.wait_until_healed()
    check(volume, "purge", status=0)
    assert_clean(volume)
    damaged.assert_nothing_is_lost(allows_more=True)


def test_killing_the_command_ends_the_check_although_its_caller_ignores_sigterm(box):
    volume = Volume.create(box.node())
    os.kill(brick := volume.brick_pid(), signal.SIGSTOP)  # the check waits for it
    words = ["env", "--ignore-signal=TERM", volume.node.product.program("gluster"), "volume", "check", volume.name]
    with volume.node.start(words) as process:
        program = int(wait_for("the check", Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text))
        wait_for("its threads", lambda: len(os.listdir(f"/proc/{program}/task")) > 1)
        process.kill()
    try:
        wait_for("the end of the check", lambda: not is_alive(program), timeout_s=3)
    finally:
        os.kill(brick, signal.SIGCONT)
    assert check(volume)["complete"]


@kinds.for_kinds("sharded-2x3", "sharded-disperse", "sharded-striped-replica")
def ordinary_use_causes_no_finding(box, kind):
    volume = kinds.create(box.node(), kind, (*recycle.ON, ("features.trash", "on")))
    quota.quota(volume, "enable")
    mount = volume.node.mount(volume.node, volume.name, "acl")
    (mount / "tree").mkdir()
    trees.make_rich_tree(mount / "tree", files=20)
    for name in ("sparse", "deleted", "open", "truncated"):
        with open(mount / name, "wb") as file:
            os.pwrite(file.fileno(), b"data", 2 * SHARD + 1)
    os.truncate(mount / "sparse", 100 * SHARD)
    os.truncate(mount / "truncated", SHARD + 1)
    (mount / "deleted").unlink()
    for number in range(8):
        os.link(mount / "sparse", mount / f"link{number}")
        (mount / "new").write_text("renamed")
        os.rename(mount / "new", mount / f"renamed{number}")
    _, client = s3.with_bucket(volume)
    client.put_part("/bucket/object", client.create_upload("/bucket/object"), 1, b"part")
    assert_clean(volume)

    # Without the bin, a deleted file goes to the trash; without both, it stays only while it is open.
    mount.unmount()
    volume.set("features.recycle-days", "0")
    mount = volume.node.mount(volume.node, volume.name)
    (mount / "truncated").unlink()
    volume.set("features.trash", "off")
    with open(mount / "open", "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), b"more", 3 * SHARD)
        (mount / "open").unlink()
        report = check(volume, "purge", status=0)
        assert report["finding"] == [], report
        assert os.pread(file.fileno(), 4, 2 * SHARD + 1) + os.pread(file.fileno(), 4, 3 * SHARD) == b"datamore"


def test_repair_removes_the_nameless_linkto_file_of_a_sharded_file(box):
    volume = DiskVolume.create(box.node(), bricks=2, options=SHARDS)
    bricks, mount, data = Bricks(volume, "client"), volume.node.mount(volume.node, volume.name), os.urandom(5 * MIB)
    name = bricks.write_behind_linkto(mount, "file", data)
    mount.unmount()
    volume.stop()
    # A file that has migrated leaves its size xattr on the linkto file.
    os.setxattr(bricks.sets[1][0] / name, SIZES, os.getxattr(bricks.sets[0][0] / name, SIZES))
    bricks.remove(bricks.sets[1], name, keep_handle=True)
    volume.start()
    report = check(volume, "repair", status=0)
    assert any("linkto file without a name" in one["condition"] for one in report["finding"]), report
    assert_clean(volume)
    assert (volume.node.mount(volume.node, volume.name) / name).read_bytes() == data


def with_nameless_file(box, options=()):
    volume, mount = box.mounted_volume(volume_options=options)
    (mount / "file").write_text("text")
    mount.unmount()
    gfid = gfid_of(volume.brick / "file")
    (volume.brick / "file").unlink()
    return volume, gfid


def test_health_reports_what_a_repair_has_put_into_lost_and_found(box):
    volume, gfid = with_nameless_file(box)
    node = volume.node
    (volume.brick / "lost+found").mkdir(0o700)  # as mkfs.ext4 does
    assert "lost+found" not in node.gluster("doctor", check=False).stdout
    time.sleep(1.1)  # a younger object without a gfid counts as being created
    node.gluster("volume", "check", "vol", "repair", "min-age", "0")
    wait_for("the report", lambda: "files-set-aside" in str(health(node)[1]), poll_s=1)
    assert "trusted.ashlar.found-as lost+found/*" in str(health(node)[1])
    assert "lost+found" in node.gluster("doctor", check=False).stdout
    (volume.brick / "lost+found/#12").write_text("from e2fsck")
    mount = node.mount(node, "vol")
    (mount / "lost+found" / gfid).rename(mount / "restored")
    wait_for("its end", lambda: "lost+found" not in str(health(node)[1]), poll_s=1)


@quick
def test_a_nameless_file_is_reported_and_linked_into_lost_and_found(box):
    volume, gfid = with_nameless_file(box)
    run = volume.node.gluster
    assert "Ignored 1 object that changed within min-age" in run("volume", "check", "vol").stdout
    found = run("volume", "check", "vol", "min-age", "0", check=False)
    assert found.returncode == 1 and found.stderr == "", found
    assert found.stdout.splitlines() == [
        f"nameless-file    <gfid:{gfid}>  4B  vol-client-0 has the file, but no name leads to it; it was /file",
        "Checked 0 objects: 1 finding, 4B. Run 'gluster volume check vol repair'.",
    ]
    assert "Repaired 1." in run("volume", "check", "vol", "repair", "min-age", "0").stdout
    assert (volume.node.mount(volume.node, "vol") / "lost+found" / gfid).read_text() == "text"
    assert_clean(volume)


def test_the_command_refuses_what_is_unsafe_or_wrong(box):
    volume, gfid = with_nameless_file(box)
    run = volume.node.gluster
    for words, complaint in (((), "Usage"), (("vol", "fix"), "Usage"), (("vol", "min-age"), "Usage"),
                             (("vol", "min-age", "soon"), "soon is no age"), (("other",), "does not exist"),
                             (("vol", "--xml"), "use --json")):
        refused = run("volume", "check", *words, check=False)
        assert refused.returncode == 2 and complaint in refused.stderr, refused
    declined = run("volume", "check", "vol", "purge", "min-age", "0", options=(), stdin="n\n", check=False)
    assert declined.returncode == 2 and "nameless" not in declined.stdout, declined

    for option in ("features.read-only", "features.worm"):
        volume.set(option, "on")
        wait_for("the option", lambda: check(volume)["readOnly"])
        assert not check(volume, "purge", status=1)["finding"][0]["repaired"]
        volume.set(option, "off")
        wait_for("the option", lambda: not check(volume)["readOnly"])

    mount = volume.node.mount(volume.node, "vol")
    (mount / "lost+found").touch()
    assert "must be a directory" in check(volume, "repair", status=2)["error"]
    (mount / "lost+found").unlink()
    assert handle(volume.brick, gfid).read_text() == "text"

    terminal, device = pty.openpty()
    words = [volume.node.product.program("gluster"), "volume", "check", "vol", "min-age", "0"]
    with volume.node.start(words, stdout=subprocess.DEVNULL, stderr=device) as process:
        assert process.wait() == 1 and b"Scanning bricks: " in os.read(terminal, 4096)
    # While a check waits to print its progress to a stopped terminal, it holds its lock.
    termios.tcflow(device, termios.TCOOFF)
    with volume.node.start(words, stdout=subprocess.DEVNULL, stderr=device) as process:
        wait_for("the refusal", lambda: "another check" in check(volume)["error"])
        termios.tcflow(device, termios.TCOON)
    os.close(terminal)
    os.close(device)

    rebalance.add_brick(volume)
    run("volume", "remove-brick", "vol", volume.brick_name(1), "start")
    assert "remove-brick" in check(volume, "repair", status=2)["error"]
    assert "remove-brick" in check(volume, status=2)["problem"][0]
    volume.stop()
    assert "not started" in check(volume, status=2)["error"]


def test_a_file_that_was_created_on_a_brick_is_adopted_and_a_retained_one_is_left_alone(box):
    volume, gfid = with_nameless_file(box, (("features.worm-file-level", "on"),))
    (volume.brick / "copied").mkdir()
    (volume.brick / "copied/inner").write_text("inner")
    time.sleep(1.1)  # a younger object without a gfid counts as being created
    report = check(volume, "purge", status=1)
    assert_listed(report, [("missing-handle", "/copied"), ("missing-handle", "/copied/inner")], repaired=True)
    assert_listed(report, [("nameless-file", f"<gfid:{gfid}>")], remedy="manual", repaired=False)
    assert handle(volume.brick, gfid_of(volume.brick / "copied/inner")).read_text() == "inner"


def test_only_a_purge_removes_the_pieces_of_striped_files_that_are_gone(box):
    volume = Volume.create(box.node(), form=("stripe", "2"), bricks=2)
    mount = volume.node.mount(volume.node, volume.name)
    data = os.urandom(MIB)
    for name in ("gone", "parked", "renamed"):
        (mount / name).write_bytes(data)
    mount.unmount()
    volume.stop()
    first, second = volume.bricks
    parked = ".glusterfs-stripe-piece-" + gfid_of(first / "parked")
    os.rename(second / "parked", second / parked)
    os.rename(second / "renamed", second / "old-name")
    for name in ("gone", "parked"):
        Bricks(volume, "stripe").remove([first], name)
    volume.start()
    expected = [("leftover", "/gone"), ("leftover", "/" + parked)]
    assert_listed(check(volume, "repair", status=1), expected, repaired=False)
    assert_listed(check(volume, "purge", status=0), expected, repaired=True)
    assert not (second / "gone").exists() and not (second / parked).exists()
    assert_clean(volume)
    assert (volume.node.mount(volume.node, volume.name) / "renamed").read_bytes() == data
