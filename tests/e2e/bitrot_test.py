"""Silent corruption on a brick is detected, never served, and repaired (docs/guide/bitrot.md)."""

import errno
import os
import random
import re
import signal
import time

from e2e.monitoring_test import metrics, of_brick
from e2e.near_reads_test import near_reads
from lib import rebalance
from lib.bitrot import BLOCK, bitrot, enable, flip, read_direct, scrub, scrub_status, total, wait_until_idle
from lib.case import expect_errno, only_ashlar, timeout
from lib.disks import FORMS, SHARDS
from lib.pool import PoolVolume, make_pool
from lib.shell import run, wait_for
from lib.volume import Volume

MIB = 1 << 20


def start(box, form, options=()):
    words, bricks = FORMS[form]
    volume, mount = box.mounted_volume(form=words, bricks=bricks, volume_options=options)
    only_ashlar(volume, "signs whole files and repairs nothing")
    enable(volume)
    return volume, mount


def write(path, size):
    data = random.randbytes(size)
    path.write_bytes(data)
    return data


def fresh_mount(volume):
    return volume.node.mount(volume.node, volume.name)


def pending_heals(volume):
    out = volume.node.gluster("volume", "heal", volume.name, "info").stdout
    return sum(map(int, re.findall(r"Number of entries: (\d+)", out)))


def wait_until_repaired(volume, copies):
    wait_for("the repair", lambda: total(volume, "errorCount") == 0 and pending_heals(volume) == 0, poll_s=1)
    for path, data in copies.items():
        assert path.read_bytes() == data, path


def check_repair(box, form, options=()):
    volume, mount = start(box, form, options)
    files = {name: write(mount / name, size) for name, size in (("small", 100), ("large", 100 * MIB))}
    times = {name: (mount / name).stat().st_mtime_ns for name in files}
    mount.unmount()
    # Each brick but the last that the redundancy can spare, so that readers meet the damage.
    bricks = volume.bricks[:1] if form == "arbiter" else volume.bricks[:2]
    damaged = [brick / name for brick in bricks for name in files]
    damaged += [next(path for path in brick.glob(".shard/*.3")) for brick in bricks if options]
    copies = {path: path.read_bytes() for path in damaged}
    for path, data in copies.items():
        flip(path, len(data) - 1)
    mount = fresh_mount(volume)
    for name, data in files.items():
        assert (mount / name).read_bytes() == data
    scrub(volume)
    wait_until_repaired(volume, copies)
    assert total(volume, "repairedBlocks") == len(copies)
    mount = fresh_mount(volume)
    assert times == {name: (mount / name).stat().st_mtime_ns for name in files}
    run(["rm", "-rf", *(mount / name for name in files)])
    wait_for("the removal of checksum files", lambda: not list(volume.brick.glob(".glusterfs/checksums/*/*")))


def test_replicas_repair_each_other(box):
    check_repair(box, "replica3")


def test_the_other_replica_repairs_one_beside_an_arbiter(box):
    check_repair(box, "arbiter")


def test_fragments_are_rebuilt(box):
    check_repair(box, "disperse6")


def test_shards_are_repaired(box):
    check_repair(box, "replica3", SHARDS)


def test_every_brick_of_a_pool_has_another_bad_block(box):
    nodes = make_pool(box, 3)
    for form in (("replica", "3"), ("disperse", "3", "redundancy", "1")):
        volume = PoolVolume.across(nodes, *form, name=form[0])
        only_ashlar(volume, "repairs nothing")
        enable(volume)
        data = write(fresh_mount(volume) / "f", MIB)
        copies = {brick / "f": (brick / "f").read_bytes() for brick in volume.bricks}
        for number, path in enumerate(copies):
            flip(path, (20 + 2 * number) * BLOCK)
        scrub(volume)
        wait_until_repaired(volume, copies)
        assert [node["repairedBlocks"] for node in scrub_status(volume)] == [1, 1, 1]
        assert (fresh_mount(volume) / "f").read_bytes() == data


def test_without_redundancy_only_the_bad_block_fails(box):
    volume, mount = start(box, "single")
    (mount / "d").mkdir()
    large, small = write(mount / "d/large", 64 * BLOCK), write(mount / "small", 100)
    mount = fresh_mount(volume)
    fd = os.open(mount / "d/large", os.O_RDONLY | os.O_DIRECT)
    for _ in range(5):
        assert b"".join(read_direct(fd, at) for at in range(0, len(large), BLOCK)) == large
    flip(volume.brick / "d/large", 30 * BLOCK + 5)
    flip(volume.brick / "small", 5)
    expect_errno(errno.EIO, read_direct, fd, 30 * BLOCK)
    assert read_direct(fd, 31 * BLOCK) == large[31 * BLOCK:32 * BLOCK]
    assert near_reads(volume, mount) > 0
    os.close(fd)
    expect_errno(errno.EIO, (mount / "small").read_bytes)
    report = bitrot(volume, "scrub", "status").stdout
    assert "Error count: 2\n" in report and f" ==> BRICK: {volume.brick}\n path: /d/large\n" in report, report
    assert metrics(volume.node)["ashlar_brick_corrupted_files"] == {of_brick(volume, 0): 2}
    doctor = volume.node.gluster("doctor", check=False)
    assert doctor.returncode != 0 and "2 corrupted files" in doctor.stdout, doctor

    volume.kill_brick(signal.SIGTERM)
    volume.restart_brick()
    assert total(volume, "errorCount") == 2
    assert "no brick lists /d" in bitrot(volume, "accept", "/d", check=False).stderr
    bitrot(volume, "accept", "/small")
    assert (fresh_mount(volume) / "small").read_bytes() == small[:5] + bytes([small[5] ^ 1]) + small[6:]
    (mount / "d/large").unlink()
    wait_for("an empty list", lambda: total(volume, "errorCount") == 0)


def test_heal_does_not_copy_a_bad_block(box):
    volume, mount = start(box, "replica2")
    old = write(mount / "f", 4 * MIB)
    volume.kill_brick(signal.SIGTERM, index=1)
    with open(mount / "f", "r+b") as file:
        for offset in (0, 2 * MIB):  # the stale replica cannot supply a block that has changed
            os.pwrite(file.fileno(), b"new", offset)
    flip(volume.brick / "f", 2 * MIB)
    volume.restart_brick()
    behind = volume.bricks[1] / "f"
    wait_for("the heal of the rest", lambda: behind.read_bytes()[:3] == b"new", poll_s=0.5)
    wait_for("the report", lambda: total(volume, "errorCount") == 1, poll_s=0.5)
    time.sleep(7)  # the self-heal daemon tries to repair it
    assert behind.read_bytes() == b"new" + old[3:]
    assert pending_heals(volume) > 0


def test_rebalance_does_not_move_a_damaged_file(box):
    volume, mount = start(box, "distribute")
    for number in range(20):
        write(mount / f"f{number}", 100_000)
    damaged, *others = volume.brick.glob("f*")
    flip(damaged, 50_000)
    words = ("remove-brick", volume.name, volume.brick_name(0))
    volume.node.gluster("volume", *words, "start")
    assert int(rebalance.wait_until_done(volume, *words)["failures"]) > 0
    assert list(rebalance.data_files(volume.brick)) == [damaged.name]
    assert set(rebalance.data_files(volume.bricks[1])) >= {path.name for path in others}
    expect_errno(errno.EIO, (fresh_mount(volume) / damaged.name).read_bytes)


@timeout(180)
def test_a_scrub_pauses_and_continues_after_a_restart(box):
    volume, mount = start(box, "single")
    for number in range(300):
        (mount / f"f{number}").write_bytes(bytes([number % 255 + 1]) * MIB)
    bitrot(volume, "scrub-throttle", "lazy")
    bitrot(volume, "scrub", "ondemand")
    wait_for("progress", lambda: total(volume, "scrubbedFiles") > 0)
    bitrot(volume, "scrub", "pause")
    time.sleep(1)
    done = total(volume, "scrubbedFiles")
    assert done < 300 and re.search(r"scrubbing, \d+% done, time left", bitrot(volume, "scrub", "status").stdout)
    volume.stop()
    volume.start()
    time.sleep(1)
    assert total(volume, "scrubbedFiles") == done
    bitrot(volume, "scrub", "resume")
    wait_until_idle(volume)
    assert total(volume, "scrubbedFiles") == 300 and scrub_status(volume)[0]["lastScrubTime"]


def test_the_status_names_the_bricks_that_it_leaves_out(box):
    volume, _ = start(box, "replica3")
    assert bitrot(volume, "scrub", "status").stderr == ""
    volume.kill_brick(index=1)
    warning = f"Warning: the figures leave out brick {volume.bricks[1]} on localhost, which is offline\n"
    for form in ((), ("--xml",), ("--json",)):
        assert bitrot(volume, "scrub", "status", *form).stderr == warning
    report = bitrot(volume, "scrub", "status").stdout
    assert f"\nBrick {volume.bricks[1]}: offline, not included in the figures above\n" in report, report
    assert [brick["activity"] for brick in scrub_status(volume)[0]["brick"]] == ["idle", "offline", "idle"]


def test_the_commands_answer_as_in_glusterfs(box):
    volume = Volume.create(box.node(), start=False)

    def refused(words, reason):
        assert bitrot(volume, *words.split(), check=False).stderr == f"Bitrot command failed : {reason}\n"

    def done(words, text):
        assert bitrot(volume, *words.split()).stdout == f"volume bitrot: {text}\n"

    refused("enable", "Volume is stopped, start volume before executing bit rot command.")
    volume.start()
    assert volume.processes() == {str(volume.brick): True}
    done("disable", "success bitrot disabled for volume vol")
    refused("scrub status", "Bitrot is not enabled on volume vol")
    for _ in range(2):
        done("enable", "success bitrot enabled for volume vol")
    assert volume.processes() == {str(volume.brick): True, "Bitrot Daemon": True, "Scrubber Daemon": True}
    assert volume.processes("bitd") == {"Bitrot Daemon": True}
    done("scrub-frequency hourly", "scrub-frequency is set to hourly successfully for volume vol")
    done("scrub-throttle normal", "scrub-throttle is set to normal successfully for volume vol")
    done("signing-time 5", "success")
    done("signer-threads 2", "success")
    assert "should not be less than 1" in bitrot(volume, "signing-time", "0", check=False).stderr
    refused("scrub resume", "Scrub is already resumed for volume vol")
    done("scrub pause", "scrubber paused for volume vol")
    refused("scrub pause", "Scrub is already paused for volume vol")
    refused("scrub ondemand", "Scrubber is in Pause/Inactive/Running state")
    report = bitrot(volume, "scrub", "status").stdout
    assert report.startswith("\nVolume name : vol\n\nState of scrub: pause (Idle)\n\nScrub impact: normal\n\n")
    assert f"\n\n\n{'=' * 57}\n\nNode: localhost\n\nNumber of Scrubbed files: 0\n\n" in report
    done("scrub resume", "scrubber resumed for volume vol")
    done("scrub ondemand", "scrubber started ondemand for volume vol")
    info = volume.info()
    assert (info["features.bitrot"], info["features.scrub"], info["features.scrub-freq"]) == ("on", "Active", "hourly")
    done("disable", "success bitrot disabled for volume vol")
    refused("disable", "Bitrot is not enabled on volume vol")
    wait_for("the removal of the checksums", lambda: not (volume.brick / ".glusterfs/checksums").exists())


def test_a_kill_costs_only_changed_files_their_checksums(box):
    volume = Volume.create(box.node())
    only_ashlar(volume, "has no block checksums")
    bitrot(volume, "disable")
    mount = volume.node.mount(volume.node, volume.name)
    for name, blocks in (("small", 1), ("large", 40), ("changed", 40)):
        (mount / name).write_bytes(os.urandom(blocks * BLOCK))
    enable(volume)
    with open(mount / "changed", "r+b") as file:
        file.write(b"new")
    mount.unmount()
    for name, block in (("small", 0), ("large", 30), ("changed", 30)):
        flip(volume.brick / name, block * BLOCK)
    for _ in range(2):
        volume.kill_brick()
        volume.restart_brick()
        wait_until_idle(volume)
    scrub(volume)
    assert total(volume, "errorCount") == 2


def test_a_scrub_that_has_just_begun_survives_a_kill(box):
    volume = Volume.create(box.node())
    only_ashlar(volume, "has no block checksums")
    (volume.node.mount(volume.node, volume.name) / "file").write_text("data")
    enable(volume)
    # With this throttle, the listing of the handles alone outlasts the kill.
    bitrot(volume, "scrub-throttle", "lazy")
    bitrot(volume, "scrub", "ondemand")
    volume.kill_brick()
    volume.restart_brick()
    wait_until_idle(volume)
    assert total(volume, "scrubbedFiles") == 1
