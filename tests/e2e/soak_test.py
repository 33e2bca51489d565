"""A pool with many features on loses no data and leaks nothing while it is used, damaged and grown for a long time.

Sharding, quota and the trash take away delegations, and bitrot detection takes away shared extents, so there are two
configurations. ASHLAR_SOAK_SECONDS is the duration of the workload in each, and ASHLAR_SEED chooses its operations.
"""

import itertools
import os
import random
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lib import bitrot, classes, crashes, rebalance, recycle, restarts, volume_check
from lib.case import timeout
from lib.certificates import Authority
from lib.clones import clone, clone_with_shared_extents
from lib.console import Console
from lib.disks import SHARDS
from lib.georep import Session
from lib.pool import PoolVolume, make_pool
from lib.pool_faults import health
from lib.quota import quota, used
from lib.request_counts import counter
from lib.s3 import Gateway
from lib.shell import wait_for
from lib.sizes import size
from lib.snapshots import snapshot, take
from lib.volume import Volume

SECONDS = int(os.environ.get("ASHLAR_SOAK_SECONDS", size(1800, release=300)))
SEED = int(os.environ.get("ASHLAR_SEED", "1"))
FRESH = "entry-timeout=0,attribute-timeout=0"
OPTIONS = (("changelog.changelog", "on"), ("features.uss", "on"), ("cluster.relay-writes", "always"),
           ("cluster.heal-timeout", "120"))
NAMES = 40
CHANGES = ("write", "write", "append", "rename", "clone", "remove", "list")


class Sharded:
    """The configuration with sharding, quota, the trash and bitrot detection.

    layout  the options that the secondary needs too
    """

    layout = (*SHARDS, *recycle.ON)
    options = (("features.trash", "on"),)
    store_kind = "auto"

    def switch_on(self, volume):
        quota(volume, "enable")
        quota(volume, "limit-usage", "/", "100GB")
        bitrot.enable(volume)

    def assert_active(self, site):
        """Nothing is changing the volume."""
        Files(site.mounts[0]).write("image", random.randbytes(5 << 20))
        assert any(any((brick / ".shard").glob("*.*")) for brick in site.volume.bricks)
        assert used(site.volume, "/") > 0
        bitrot.scrub(site.volume)
        assert bitrot.total(site.volume, "scrubbedFiles") > 0 and bitrot.total(site.volume, "errorCount") == 0


class Delegated:
    """The configuration with read and write delegations, and with clones that share their extents."""

    layout = recycle.ON
    options = (("performance.delegations", "write"),)
    store_kind = "xfs"

    def switch_on(self, volume):
        pass

    def assert_active(self, site):
        # This client is never restarted, but its counters begin anew when the volume grows.
        mount = site.mounts[1]
        counts = {name: counter(mount, name) for name in ("hits", "logged-changes", "failed-changes")}
        print(counts)
        assert counts["hits"] > 0 and counts["logged-changes"] > 0 and counts["failed-changes"] == 0, counts
        # A smaller clone could be on another subvolume than its source.
        Files(mount).write("image", random.randbytes(16 << 20))
        clone_with_shared_extents(site.volume, mount, mount / "image", mount / "clone")
        assert (site.mounts[0] / "clone").read_bytes() == (mount / "image").read_bytes()


class Files:
    """Reaches the files of one directory through a mount."""

    def __init__(self, folder):
        self.folder = folder

    def write(self, name, data):
        with open(self.folder / name, "wb") as file:
            file.write(data)
            file.flush()
            os.fsync(file.fileno())

    def read(self, name):
        return (self.folder / name).read_bytes()

    def remove(self, name):
        (self.folder / name).unlink()

    def names(self):
        return sorted(os.listdir(self.folder))


class Objects:
    """Reaches the same files through S3."""

    def __init__(self, client, bucket):
        self.client, self.bucket = client, bucket

    def write(self, name, data):
        self.client.put(f"/{self.bucket}/{name}", data)

    def read(self, name):
        return self.client.get(f"/{self.bucket}/{name}")

    def remove(self, name):
        self.client.delete(f"/{self.bucket}/{name}")

    def names(self):
        return sorted(self.client.listing(f"/{self.bucket}"))


class Workload:
    """Changes a bucket through one access after another, and checks each change through any of them.

    No operation may fail, because every set of bricks keeps its quorum.
    """

    def __init__(self, bucket, mounts, client):
        self.bucket, self.mounts, self.model, self.steps = bucket, mounts, {}, 0
        self.rng = random.Random(f"{SEED} {bucket}")
        client.put(f"/{bucket}")
        self.folders = [mount / bucket for mount in mounts]
        self.accesses = [*map(Files, self.folders), Objects(client, bucket)]

    def unpack(self):
        """Fills and reads a new directory through one mount, and then checks and removes it through the other.

        The bucket itself is used by all clients in turn, so its delegations are soon recalled.
        """
        own, other = (mount / f"{self.bucket}-{self.steps}" for mount in self.rng.sample(self.mounts, 2))
        files = {f"part{number}": self.rng.randbytes(self.rng.randrange(4096)) for number in range(10)}
        own.mkdir()
        for name, data in files.items():
            (own / name).write_bytes(data)
        for folder in (own, other):
            assert {path.name: path.read_bytes() for path in folder.iterdir()} == files, f"seed {SEED}: {folder}"
        shutil.rmtree(other)

    def step(self):
        rng, model = self.rng, self.model
        name, other = (f"file{number}" for number in rng.sample(range(NAMES), 2))
        change = rng.choice(CHANGES) if name in model else "write"
        if change == "write":
            model[name] = rng.randbytes(rng.randrange(6 << 20 if rng.random() < 0.02 else 32 << 10))
            rng.choice(self.accesses).write(name, model[name])
        elif change == "append":
            more = rng.randbytes(rng.randrange(8 << 10))
            with open(rng.choice(self.folders) / name, "ab") as file:
                file.write(more)
            model[name] += more
        elif change == "rename":
            folder = rng.choice(self.folders)
            (folder / name).rename(folder / other)
            model[other] = model.pop(name)
            name = other
        elif change == "clone" and other not in model:
            mount = rng.choice(self.mounts)
            clone(mount, mount / self.bucket / name, mount / self.bucket / other)
            model[other] = model[name]
            name = other
        elif change == "remove":
            rng.choice(self.accesses).remove(name)
            del model[name]
        self.steps += 1
        reader = rng.choice(self.accesses)
        where = f"seed {SEED}, step {self.steps}: {change} {self.bucket}/{name}, seen through {vars(reader)}"
        if change in ("remove", "list"):
            assert reader.names() == sorted(model), where
        else:
            assert reader.read(name) == model[name], where

    def run(self, stop):
        while not stop.wait(0.05):
            self.step()
            if self.steps % 20 == 0:
                self.unpack()

    def assert_intact(self, what, access):
        assert access.names() == sorted(self.model), f"seed {SEED}: {what}"
        wrong = [name for name, data in self.model.items() if access.read(name) != data]
        assert not wrong, f"seed {SEED}: {what} has wrong data in {wrong}"


def measure(hosts, stop):
    """Returns, for each process, its anonymous memory in MiB and its descriptors, every two seconds."""
    samples = {}
    while not stop.wait(2):
        for host, program in itertools.product(hosts, ("glusterd", "glusterfsd", "glusterfs")):
            for pid in host.pids(program):
                try:
                    fields = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
                    sample = int(fields["RssAnon"].split()[0]) / 1024, len(os.listdir(f"/proc/{pid}/fd"))
                    command = Path(f"/proc/{pid}/cmdline").read_text().replace("\0", " ")[:150]
                except (OSError, KeyError):
                    continue  # it has ended meanwhile
                samples.setdefault((host.name, pid, command), []).append(sample)
    return samples


def assert_steady(samples, least_count):
    """A process keeps growing if even the lowest value of its last third is well above all of its first third."""
    longest = max(map(len, samples.values()))
    lasting = {process: values for process, values in samples.items() if len(values) >= max(6, longest // 2)}
    assert len(lasting) >= least_count, f"only {len(lasting)} processes have lived long enough to be judged"
    growing = []
    for process, values in lasting.items():
        third = len(values) // 3
        for index, (unit, slack) in enumerate((("MiB", 8), ("descriptors", 8))):
            early, late = max(one[index] for one in values[:third]), min(one[index] for one in values[-third:])
            print(f"{early:4.0f} -> {late:4.0f} {unit:11} {process}")
            if late > 1.2 * early + slack:
                growing.append(f"{process}: from {early:.0f} to {late:.0f} {unit}")
    assert not growing, "\n".join(growing)


class Site:
    """Three hosts with a replica 3 volume, two clients, and a secondary site.

    The processes of the last host and the second client are never killed or restarted, so that each kind of process
    has one instance in which a leak can add up.
    """

    def __init__(self, box, configuration):
        self.store_kind = configuration.store_kind
        self.nodes = make_pool(box, 3)
        self.spared, remote, authority = self.nodes[-1], box.node(), Authority(box)
        for node in (*self.nodes, remote):
            authority.equip(node)
        self.volume = volume = PoolVolume.across(self.nodes, "replica", "3", name="data", kind=self.store_kind)
        self.hosts_of_bricks = list(self.nodes)
        options = (*OPTIONS, *configuration.layout, *configuration.options)
        self.spared.gluster("volume", "set", "data", *itertools.chain(*options))
        configuration.switch_on(volume)
        self.console = Console.enabled(self.nodes)
        gateway = Gateway.enabled(volume)
        self.client = gateway.client(gateway.add_key("root", 0, "create-buckets"), self.spared)
        self.session = Session(volume, Volume.create(remote, "copy", options=configuration.layout))
        self.session.set_up(workers=self.nodes)
        self.mounts = [box.node(glusterd=False).mount(node, "data", options)
                       for node, options in zip(self.nodes, (FRESH, f"{FRESH},supervise"))]
        self.hosts = [*self.nodes, remote, *(mount.node for mount in self.mounts)]
        self.kills, self.has_classes, self.moved_files = 0, False, 0

    def wait_until_whole(self):
        def is_whole():
            report = health(self.spared)[1]
            (volume,) = report["volumes"]
            return report["has_majority"] and volume["bricks_online"] == volume["bricks"] and not volume["heal_files"]
        for mount in self.mounts:
            self.volume.wait_for_bricks(mount, len(self.volume.bricks))
        # A gateway that has not reconnected yet makes new files that need heal, so one good report is not enough.
        wait_for("a whole volume", lambda: is_whole() and not time.sleep(3) and is_whole(), timeout_s=300, poll_s=1,
                 failure=self.failure_with_state)

    def failure_with_state(self, text):
        commands = (("health",), ("volume", "heal", "data", "info"))
        return AssertionError("\n".join([text, *(self.spared.gluster(*one, check=False).stdout for one in commands)]))

    def grow(self, *form):
        paths = [node.sandbox.new_store(kind=self.store_kind) / "brick" for node in self.nodes]
        self.spared.gluster("volume", "add-brick", "data", *form,
                            *(f"{node.address}:{path}" for node, path in zip(self.nodes, paths)), "force")
        self.volume.bricks += paths
        self.hosts_of_bricks += self.nodes

        def final_report():
            report = rebalance.report(self.volume, "rebalance", "data")
            return report["statusStr"] != "in progress" and report
        self.spared.gluster("volume", "rebalance", "data", "start")
        report = wait_for("the rebalance", final_report, timeout_s=600, poll_s=1)
        assert (report["statusStr"], report["failures"]) == ("completed", "0"), report
        self.wait_until_whole()

    def add_dispersed_class(self):
        self.grow("class", "cold", *classes.DISPERSE3)
        classes.command(self.volume, "rule", "add", "odd", "cold", "name", "file*[13579]")
        self.has_classes = True

    def kill_next(self):
        """Kills a brick and a glusterd in turn, on the first two hosts in turn."""
        turn, is_glusterd = divmod(self.kills, 2)
        self.kills += 1
        node = self.nodes[turn % 2]
        if is_glusterd:
            node.kill_glusterd()
            time.sleep(3)
            node.start_glusterd()
        else:
            paths = [path for host, path in zip(self.hosts_of_bricks, self.volume.bricks) if host is node]
            Volume(node, "data", paths[turn // 2 % len(paths)]).kill_brick()
            time.sleep(3)
            self.console.act("start-bricks", via=self.spared, volume="data")
        self.wait_until_whole()

    def use_features(self):
        """Also frees the space of the recycle bin, the trash and the snapshot, so that a long run fits on the disk."""
        self.console.get("volumes/data", self.spared)
        self.console.get("history", self.spared)
        take(self.volume, f"after-kill-{self.kills}")
        snapshot(self.spared, "delete", f"after-kill-{self.kills}")
        for path in (self.mounts[0] / ".trashcan").glob("*/file*"):
            path.unlink()
        recycle.recycle(self.mounts[0], "purge", "--yes", self.mounts[0].path)
        restarts.restart(self.mounts[0])
        if self.has_classes:
            self.moved_files += classes.run(self.volume)["files"]


def soak(box, configuration):
    site = Site(box, configuration)
    workloads = [Workload(bucket, site.mounts, site.client) for bucket in ("first", "second")]
    stop, began = threading.Event(), time.monotonic()
    with ThreadPoolExecutor() as threads:
        running = [threads.submit(workload.run, stop) for workload in workloads]

        def disturb(share):
            """Lasts until this share of the duration is over, and at least for one kill of each kind."""
            kills = site.kills + 2
            while site.kills < kills or time.monotonic() < began + share * SECONDS:
                site.kill_next()
                if site.kills % 2 == 0:
                    site.use_features()
                for failed in (one for one in running if one.done()):
                    failed.result()

        try:
            # New bricks need memory and descriptors, so the measurement begins after the last growth.
            disturb(0.1)
            site.grow()
            disturb(0.3)
            site.add_dispersed_class()
            measured = threads.submit(measure, site.hosts, stop)
            disturb(1)
        finally:
            stop.set()
        for one in running:
            one.result()
    print(f"{sum(workload.steps for workload in workloads)} steps, {site.kills} kills, {site.moved_files} files moved")
    assert site.moved_files > 0

    site.wait_until_whole()
    site.session.wait_until_synced(timeout_s=300)
    fresh = site.spared.mount(site.spared, "data")
    for workload in workloads:
        assert workload.steps > NAMES
        for access in workload.accesses:
            workload.assert_intact(vars(access), access)
        workload.assert_intact("a new mount", Files(fresh / workload.bucket))
        workload.assert_intact("the secondary", Files(site.session.target / workload.bucket))
    assert_steady(measured.result(), least_count=10)
    configuration.assert_active(site)
    volume_check.assert_clean(site.volume)
    assert not crashes.of_daemons(box.scratch) + crashes.of_supervised_clients(box.scratch)


@timeout(2 * SECONDS + 1500)
def test_nothing_is_lost_and_nothing_keeps_growing_with_shards_quota_and_checksums(box):
    soak(box, Sharded())


@timeout(2 * SECONDS + 1500)
def test_nothing_is_lost_and_nothing_keeps_growing_with_delegations_and_shared_extents(box):
    soak(box, Delegated())
