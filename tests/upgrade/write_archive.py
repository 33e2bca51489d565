#!/usr/bin/env python3
"""Lets a release store a pool with unfinished work, and packs it into tests/data/releases. Run it as root.

    tests/upgrade/write_archive.py IMAGE VERSION COMMIT

IMAGE is an install image of that release, such as tools/build-previous prints. tests/e2e/stored_data_test.py opens the
archive. Each folder in the root of a volume is one case, for which the archive lists the states that are right.
"""

import argparse
import contextlib
import itertools
import os
import re
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
sys.path[0] = str(Path(__file__).resolve().parent.parent)

from e2e.atomic_renames_test import Client, ports_of  # noqa: E402
from e2e.power_loss_test import sync_directory, write, write_back  # noqa: E402
from lib import archives, copies, isolate, product  # noqa: E402
from lib.archives import digest, state_of  # noqa: E402
from lib.disks import FORMS, SHARDS  # noqa: E402
from lib.pool import kill_host, probe  # noqa: E402
from lib.rename_link import OPTIONS  # noqa: E402
from lib.rolling import PROGRAMS, power_off, serve  # noqa: E402
from lib.sandbox import Sandbox  # noqa: E402
from lib.shell import is_alive, run, wait_for  # noqa: E402
from lib.volume import Volume  # noqa: E402

SHARD = 4 << 20
# Release 0.4.0 trusts a checkpoint only for writes that are some seconds older.
AGE_S = 8
# An append at this size begins a new stripe, and needs no undo log.
ALIGNED_BYTES = 10_240


def content(name, size=9001):
    """Text that compresses well, and differs in each file and in each of its blocks."""
    return b"".join(f"{name} at {offset}".encode().ljust(512, b".") for offset in range(0, size, 512))[:size]


def having(**files):
    return {name: {"content": digest(data)} for name, data in files.items()}


def write_large(path):
    """Returns the content, which has a hole and three shards."""
    data = bytearray(2 * SHARD + 2000)
    for offset in (0, SHARD - 1000, 2 * SHARD):
        data[offset:offset + 2000] = part = content(f"{path.name} {offset}", 2000)
        write(path, part, at=offset)
    return bytes(data)


def write_tree(top):
    (top / "a/b").mkdir(parents=True)
    for name in ("a/b/deep", "a/linked", "with space", "üñï-☃", "new\nline", "temporary"):
        write(top / name, content(name))
    write(top / "empty", b"")
    write_large(top / "large")
    os.link(top / "a/linked", top / "link")
    for number in range(4):  # some of these names belong to another subvolume than their file
        os.rename(top / (f"renamed{number - 1}" if number else "temporary"), top / f"renamed{number}")
        os.link(top / f"renamed{number}", top / f"a/name{number}")
    (top / "symlink").symlink_to("a/b")
    os.mkfifo(top / "fifo", 0o640)
    os.chown(top / "with space", 1234, 2345)
    (top / "empty").chmod(0o6755)
    os.setxattr(top / "link", "user.binary", bytes(range(256)))
    run(["setfacl", "-m", "u:1234:rwx,d:g:2345:rx", top / "a"])


class Writer(archives.Site):
    def __init__(self, box, release, version):
        super().__init__(box, release)
        self.version = tuple(map(int, version.split(".")))

    def command(self, *words):
        self.nodes[0].gluster("volume", *words)

    def if_supported(self, *words):
        """For a feature that the first releases lack."""
        if self.version >= (0, 3):
            self.command(*words)
        elif (done := self.nodes[0].gluster("volume", *words, check=False)).returncode != 0:
            print(f"without volume {' '.join(words)}: {done.stderr.strip()}")

    def create(self, name, form, options=(), bricks=None):
        """The self-heal daemon is off, so that the work stays unfinished."""
        words, count = FORMS[form]
        self.notes["bricks"][name] = bricks or count
        volume = self.volume(name)
        names = [f"{node.address}:{brick}" for node, brick in zip(volume.nodes, volume.bricks)]
        self.command("create", name, *words, *names, "force")
        for option in options:
            volume.set(*option)
        if self.version < (0, 3):  # a close must bring the file's data to the bricks
            volume.set("performance.flush-behind", "off")
        for option in (*OPTIONS, ("cluster.brick-restart", "off")):
            self.if_supported("set", name, *option)
        self.command("start", name)
        if {"replica", "disperse"} & set(words):
            self.command("heal", name, "disable")
        serve(self.nodes[:1], [volume])
        return volume

    @staticmethod
    def wait_for_bricks(volume, mount, count):
        """The first release has no .meta."""
        def connected():
            return len(re.findall(r"^connected ?= ?1$", volume.statedump(mount.client_pid()), re.MULTILINE))

        wait_for(f"{count} connected bricks", lambda: connected() == count, poll_s=0.2)

    def mount(self, volume, bricks_down=0):
        mount = self.nodes[0].mount(self.nodes[0], volume.name, "acl")
        self.wait_for_bricks(volume, mount, len(volume.bricks) - bricks_down)
        return mount

    def expect(self, volume, folder, *states):
        self.notes["states"].setdefault(volume.name, {})[folder] = states

    def stop_bricks(self, volumes):
        """A brick that stops in this way has all its data on its disk."""
        pids = [Volume(node, volume.name, brick).brick_pid() for volume in volumes
                for node, brick, seen in zip(volume.nodes, volume.bricks, volume.seen) if seen.exists()]
        for pid in pids:
            os.kill(pid, signal.SIGTERM)
        wait_for("the end of the bricks", lambda: not any(map(is_alive, pids)), timeout_s=60)

    # -- Pending heals and interrupted renames ------------------------------------------------------------------------

    def fill(self, volume):
        mount = self.mount(volume)
        write_tree(mount / "tree")
        (mount / "missed/removed-directory").mkdir(parents=True)
        for name in ("overwritten", "truncated", "removed", "renamed", "chmod", "removed-directory/file"):
            write(mount / "missed" / name, content(name))
        write_large(mount / "missed/large")
        mount.unmount()

    def change_without_a_node(self, volume):
        mount = self.mount(volume, bricks_down=volume.nodes.count(self.nodes[2]))
        folder = mount / "missed"
        write(folder / "overwritten", content("the change", 1000), at=700)
        write(folder / "large", content("the change", 1000), at=SHARD - 500)
        os.truncate(folder / "truncated", 1234)
        for name in ("removed", "removed-directory/file"):
            (folder / name).unlink()
        (folder / "removed-directory").rmdir()
        (folder / "new").mkdir()
        write(folder / "new/file", content("new"))
        (folder / "renamed").rename(folder / "new/name")
        (folder / "chmod").chmod(0o600)
        os.setxattr(folder / "chmod", "user.note", b"missed")
        mount.unmount()

    def record(self, volume, bricks_down=0):
        mount = self.mount(volume, bricks_down)
        for folder in ("tree", "missed"):
            self.expect(volume, folder, state_of(mount / folder))
        mount.unmount()

    def interrupt_rename(self, volume, folder, withheld_from, replaces):
        """The client dies while these bricks wait for its RENAME request."""
        with ThreadPoolExecutor(1) as thread, contextlib.closing(Client(volume, ports_of(volume), 0)) as client:
            self.wait_for_bricks(volume, client.mount, len(volume.bricks))
            top = client.mount / folder
            top.mkdir()
            source, target = self.names_on_two_subvolumes(volume, top) if volume.name == "spread" else ("a", "b")
            files = {source: content("new"), **({target: content("old")} if replaces else {})}
            for name, data in files.items():
                write(top / name, data, sync=os.fsync)
            states = [having(**files), having(**{target: files[source]})]
            # Sets have stored a record of a rename since 0.4.0, and distribute has since 0.3.0. Without one, an
            # interrupted rename can leave both names, as the manuals of those releases say.
            if self.version < ((0, 3) if volume.name == "spread" else (0, 4)):
                states.append(having(**{source: files[source], target: files[source]}))
            self.expect(volume, folder, *states)
            for index in withheld_from:
                client.links[index].share_withheld = 1
            thread.submit(os.rename, top / source, top / target)
            wait_for(f"the request for {volume.name}/{folder}", lambda: any(link.withheld for link in client.links))
            time.sleep(0.5)  # for the other bricks

    @staticmethod
    def names_on_two_subvolumes(volume, top):
        names = {}
        for name in map(str, range(100)):
            (top / name).touch()
            names.setdefault([(brick / top.name / name).exists() for brick in volume.seen].index(True), name)
            (top / name).unlink()
            if {0, 1} <= names.keys():
                return names[0], names[1]
        raise AssertionError(f"no name belongs to one of the first two subvolumes: {names}")

    def write_shards_in_subdirectories(self):
        """Early releases gave a mount of a subdirectory a directory of shards of its own."""
        volumes = [self.create(name, "distribute", SHARDS) for name in ("shards-below", "shards-hidden")]
        for volume in volumes:
            whole = self.mount(volume)
            (whole / "a").mkdir()
            if volume.name == "shards-hidden":
                data = write_large(whole / "a/file")
            part = self.nodes[0].mount(self.nodes[0], f"{volume.name}/a")
            if volume.name == "shards-hidden":
                write_large(part / "removed")
                (part / "removed").unlink()
            else:
                data = write_large(part / "file")
            self.expect(volume, "a", having(file=data))
            for mount in (part, whole):
                mount.unmount()
        return volumes

    def write_unfinished_work(self):
        redundant = [self.create("copies", "replica3"), self.create("coded", "disperse"),
                     self.create("arbitrated", "arbiter"), self.create("sharded", "2x3", SHARDS)]
        others = [self.create("spread", "distribute", bricks=3), self.create("striped", "stripe")]
        for volume in redundant[:2]:
            for feature in ("quota", "bitrot"):
                self.if_supported(feature, volume.name, "enable")
        for volume in redundant + others:
            self.fill(volume)
        for volume in redundant[:2]:
            self.if_supported("quota", volume.name, "limit-usage", "/tree", "50MB")
        for volume in others:
            self.record(volume)
        others += self.write_shards_in_subdirectories()

        power_off(self.nodes[2:])
        for volume in redundant:
            self.change_without_a_node(volume)
            self.record(volume, bricks_down=volume.nodes.count(self.nodes[2]))
        self.nodes[2].start_glusterd()
        self.wait_for_pool()
        serve(self.nodes[:1], redundant + others)

        for volume in redundant[:2]:
            for number, (withheld_from, replaces) in enumerate(itertools.product(([0], [1, 2]), (False, True))):
                self.interrupt_rename(volume, f"rename{number}", withheld_from, replaces)
        # The subvolume of the new name gets a RENAME request only if it has a file of that name. Before 0.4.0, it
        # always got one, and the other subvolume got none.
        cases = (([0], False), ([0], True), ([1], True)) if self.version >= (0, 4) else (([1], False), ([1], True))
        for number, (withheld_from, replaces) in enumerate(cases):
            self.interrupt_rename(others[0], f"rename{number}", withheld_from, replaces)
        self.stop_bricks(redundant + others)
        for volume in redundant:
            assert any(map(copies.waiting, volume.seen)), f"{volume.name} needs no heal"

    # -- Power losses -------------------------------------------------------------------------------------------------

    def write_files(self, volume, prefix, bricks_down=0):
        """Writes a synced file, one with an unsynced append, and one that is never synced. Returns their folders."""
        first, more = content(prefix, ALIGNED_BYTES), content(f"{prefix} and more", ALIGNED_BYTES)
        cases = {"synced": [content(prefix)], "appended": [first, first + more], "unsynced": [b"", content(prefix)]}
        if volume.info()["Type"] == "Disperse" and self.version < (0, 4):  # it can leave fragments that do not fit
            cases = {"synced": cases["synced"]}
        mount = self.mount(volume, bricks_down)
        for kind, contents in cases.items():
            folder = mount / f"{prefix}-{kind}"
            folder.mkdir()
            write(folder / "file", contents[0], sync=os.fsync)
            for directory in (folder, mount.path):
                sync_directory(directory)
            states = [having(file=data) for data in contents]
            if kind == "appended" and volume.name == "spread-cut":  # ext4 can keep a size that fills the last block
                states.append(having(file=first + bytes(-len(first) % 4096)))
            self.expect(volume, folder.name, *states)
        for kind, contents in cases.items():
            if tail := contents[-1][len(contents[0]):]:
                write(mount / f"{prefix}-{kind}/file", tail, at=len(contents[0]))
        # A release that makes an unmount durable would leave nothing to lose.
        mount.abandon()
        return [f"{prefix}-{kind}" for kind in cases]

    def write_checkpointed_files(self, volumes):
        folders = {volume: self.write_files(volume, "old") for volume in volumes}
        time.sleep(AGE_S)
        self.stop_bricks(volumes)
        for disk in self.disks:
            disk.sync()
        for volume in volumes:
            for folder in folders[volume]:
                self.expect(volume, folder, self.notes["states"][volume.name][folder][:2][-1])
            self.command("start", volume.name, "force")
        serve(self.nodes[:1], volumes)

    def start_overwrite(self, volume):
        """Leaves a client stopped in a change that only the undo logs can take back."""
        mount, before = self.mount(volume), content("overwritten")
        (mount / "overwritten").mkdir()
        write(mount / "overwritten/file", before, sync=os.fsync)
        for directory in (mount / "overwritten", mount.path):
            sync_directory(directory)
        fragments = {brick / "overwritten/file": (brick / "overwritten/file").read_bytes() for brick in volume.seen}
        # A child of this process would close its copy of an open file, which flushes the file.
        script = "import os, sys, time; os.pwrite(os.open(sys.argv[1], os.O_RDWR), bytes(100), 100); time.sleep(600)"
        self.nodes[0].start(["python3", "-c", script, mount / "overwritten/file"])
        wait_for("the overwrite", lambda: all(path.read_bytes() != old for path, old in fragments.items()))
        os.kill(mount.client_pid(), signal.SIGSTOP)
        assert all(any((brick / ".glusterfs/undo").iterdir()) for brick in volume.seen)
        self.expect(volume, "overwritten", having(file=before), having(file=before[:100] + bytes(100) + before[200:]))

    def lose_power(self, volumes):
        """All disks keep the marks of the unsynced writes, but only the first keeps all their data."""
        for node in self.nodes:
            for program in PROGRAMS:
                node.signal_all(program, signal.SIGSTOP)
        for volume in volumes:
            run(["sync", *volume.seen[0].glob("*/file")])
            if volume.name.startswith("coded"):
                # The fragments will have their full length, so that only their marks reveal the loss.
                for fragment in (path for brick in volume.seen[1:] for path in brick.glob("*/file")):
                    write_back(fragment, offset=max(fragment.stat().st_size - 1, 0))
        for disk in self.disks:
            disk.commit_journal()
            disk.cut_power()
        for node in self.nodes:
            kill_host(node)
        for mount in list(self.box.mounts):
            mount.abandon()
        self.unmount_disks()

    def write_degraded_volume(self):
        """One brick does not return from a power loss, so that the others stay unverified."""
        volume = self.create("coded-degraded", "disperse")
        self.write_checkpointed_files([volume])
        self.write_files(volume, "first")
        self.lose_power([volume])
        self.disks[2].mount()
        run(["rm", "-r", volume.seen[2]])
        self.disks[2].unmount()
        self.power_on()
        self.wait_for_pool()
        wait_for("two bricks", lambda: volume.online() == 2, timeout_s=60)
        return volume

    def write(self):
        self.power_on()
        for other in self.nodes[1:]:
            probe(self.nodes[0], other)
        self.wait_for_pool()
        degraded = [self.write_degraded_volume()] if self.version >= (0, 4) else []
        self.write_unfinished_work()

        held = (("disperse.eager-lock-timeout", "60"), ("performance.write-behind", "off"))
        volumes = [self.create("copies-cut", "replica3"), self.create("spread-cut", "distribute"),
                   self.create("coded-cut", "disperse", held)]
        self.notes["definitions"] = self.nodes[0].gluster("volume", "info").stdout
        self.write_checkpointed_files(volumes)
        for volume in volumes + degraded:
            self.write_files(volume, "recent", bricks_down=degraded.count(volume))
        if self.version >= (0, 3):
            self.start_overwrite(volumes[-1])
        self.lose_power(volumes + degraded)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("image", type=Path)
    parser.add_argument("version")
    parser.add_argument("commit")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.inside:
        return isolate.run_again("ashlar-archive-", "/var/tmp")
    release = product.make("ashlar", options.image)
    archive = archives.DIRECTORY / f"{options.version}-{options.commit}.tar.xz"
    with Sandbox(options.inside, release, None, "dir") as box:
        box.keeps_default_access = True
        writer = Writer(box, release, options.version)
        writer.write()
        writer.pack(archive)
    print(f"{archive}: {archive.stat().st_size // 1000} kB")
    return 0


if __name__ == "__main__":
    sys.exit(main())
