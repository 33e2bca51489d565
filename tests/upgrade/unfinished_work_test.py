"""Each node is upgraded under load, with pending heals and interrupted renames. GlusterFS then takes the volume."""

import contextlib
import os
import random
import re
import time
from concurrent.futures import ThreadPoolExecutor

from e2e.atomic_renames_test import Client, Program, interrupt_renames, is_healed, ports_of, write_synced
from interop.take_over_test import all_connected, hand_to_glusterfs
from lib import copies
from lib.case import timeout
from lib.disks import FORMS, SHARDS
from lib.ok_to_stop import wait_until_ok
from lib.pool import PoolVolume, probe
from lib.pool_faults import health
from lib.rename_link import OPTIONS
from lib.rolling import SteadyClient, power_off, serve
from lib.shell import wait_for
from lib.volume import Volume
from upgrade.previous import previous_release

PROGRAMS = 12
CACHE_S = 1.1


class Upgrade:
    def __init__(self, box, threads, form, options):
        self.box, self.threads = box, threads
        self.nodes = [box.node(previous_release()) for _ in range(3)]
        for other in self.nodes[1:]:
            probe(self.nodes[0], other)
        words, self.brick_count = FORMS[form]
        self.volume = PoolVolume.across(self.nodes * (self.brick_count // 3), *words)
        for option in (*OPTIONS, *options):
            self.volume.set(*option)
        for feature in ("quota", "bitrot"):
            self.command(feature, "enable")
        serve(self.nodes, [self.volume])
        self.ports = ports_of(self.volume)
        self.programs, self.large = [], bytearray(random.randbytes(5 << 20))

    def command(self, name, *words):
        self.volume.node.gluster("volume", name, self.volume.name, *words)

    def client(self, release, seed):
        return contextlib.closing(Client(self.volume, self.ports, seed, self.box.node(release, glusterd=False)))

    def new_programs(self, mount, count):
        programs = [Program(len(self.programs) + number, mount) for number in range(count)]
        self.programs += programs
        for one in programs:
            if one.saves:
                one.files[one.tag] = "the first version"
                write_synced(mount / one.tag / one.tag, one.files[one.tag])
            one.prepare(mount, 0)
        return programs

    def interrupt(self, programs, victim, other):
        time.sleep(CACHE_S)
        victim.withhold(0.4)
        assert interrupt_renames(self.threads, programs, victim, other, victim.restart)

    def overwrite(self, mount):
        with open(mount / "large", "r+b", buffering=0) as file:
            for offset in (1000, (4 << 20) - 1000):
                data = self.large[offset:offset + 5000] = random.randbytes(5000)
                os.pwrite(file.fileno(), data, offset)
                os.fsync(file.fileno())

    def upgrade_node(self, node, old, new):
        self.volume.wait_for_bricks(old.mount, self.brick_count)
        interrupted = self.new_programs(old.mount, PROGRAMS)
        missed = self.new_programs(old.mount, 4)
        self.command("heal", "disable")
        self.interrupt(interrupted, old, new)
        power_off([node])
        for one in missed:
            assert one.rename(old.mount) and one.observe(old.mount, True)
        self.overwrite(old.mount)
        assert any(map(copies.waiting, self.volume.bricks))

        node.become(self.box.ours)
        node.start_glusterd()
        wait_for("the pool", lambda: all_connected(self.nodes), poll_s=0.5)
        serve(self.nodes, [self.volume])
        self.ports[:] = ports_of(self.volume)
        self.command("heal", "enable")
        for client in (old, new):
            self.volume.wait_for_bricks(client.mount, self.brick_count)
        following = self.nodes[(self.nodes.index(node) + 1) % 3]
        wait_until_ok(node, following)
        for one in interrupted:
            assert one.read(new.mount) == one.files, (one.read(new.mount), one.files)
        wait_until_ok(node, following)

    def why_not_atomic(self):
        return "".join(one["names_not_atomic"] or "" for one in health(self.nodes[0])[1]["volumes"][0]["sets"])

    def rollbacks(self):
        bricks = [Volume(node, self.volume.name, path) for node, path in zip(self.volume.nodes, self.volume.bricks)]
        dumps = "".join(brick.statedump(brick.brick_pid()) for brick in bricks)
        return sum(map(int, re.findall(r"^rollbacks=(\d+)", dumps, re.M)))

    def check_files(self, mount):
        for one in self.programs:
            assert one.read(mount) == one.files, (one.read(mount), one.files)
        assert (mount / "large").read_bytes() == self.large

    def hand_to_glusterfs(self):
        wait_for("heal", lambda: is_healed(self.volume), timeout_s=180, poll_s=1)
        hand_to_glusterfs(self.box, self.nodes, [self.volume])


def run_upgrade(box, form, options=()):
    with ThreadPoolExecutor(PROGRAMS) as threads, contextlib.ExitStack() as stack:
        pool = Upgrade(box, threads, form, options)
        new = stack.enter_context(pool.client(box.ours, 10))
        with pool.client(previous_release(), 0) as old:
            (old.mount / "large").write_bytes(pool.large)
            load = [SteadyClient(client.node, pool.nodes, pool.volume, pause_s=0.3) for client in (old, new)]
            for node in pool.nodes:
                pool.upgrade_node(node, old, new)
                assert not pool.why_not_atomic()
            pool.check_files(old.mount)
            assert all(client.finish() > 10 for client in load)

        # The victim has been mounted since all bricks ran the previous release.
        other = stack.enter_context(pool.client(box.ours, 20))
        before = pool.rollbacks()
        pool.interrupt(pool.new_programs(new.mount, PROGRAMS), new, other)
        assert pool.rollbacks() > before
        pool.overwrite(other.mount)
        pool.check_files(other.mount)

    pool.hand_to_glusterfs()
    mount = pool.nodes[0].mount(pool.nodes[0], pool.volume.name)
    pool.check_files(mount)
    pool.overwrite(mount)
    mount.unmount()
    wait_for("heal", lambda: is_healed(pool.volume), timeout_s=180, poll_s=1)
    power_off([pool.nodes[1]])
    pool.check_files(pool.nodes[0].mount(pool.nodes[0], pool.volume.name))


@timeout(900)
def test_distributed_replicas(box):
    run_upgrade(box, "2x3")


@timeout(900)
def test_shards_with_an_arbiter(box):
    run_upgrade(box, "arbiter", SHARDS)


@timeout(900)
def test_fragments(box):
    run_upgrade(box, "disperse")
