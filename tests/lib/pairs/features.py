"""The features of the table. A new feature gets a class here, and a name in FEATURES."""

import contextlib
import functools
import itertools
import json
import os
import runpy
import shutil
import subprocess
from pathlib import Path

from lib import (bitrot, classes, file_handles, georep, locations, provisioner, quota, recycle, restarts, s3,
                 s3_locks, s3_policies, s3_rules, s3_versions, snapshots, trees, volume_check)
from lib.clones import clone, clone_with_shared_extents
from lib.console import Console
from lib.credentials import authorize, install, refusal
from lib.disks import FORMS
from lib.pairs import workload
from lib.pairs.site import TREE, is_redundant
from lib.replace import Replacer
from lib.request_counts import counter
from lib.shell import wait_for
from lib.volume import Volume

_SOURCE = Path(__file__).resolve().parents[3] / "volfiles/feature_exclusions.py"
_EXCLUSIONS = list(runpy.run_path(str(_SOURCE))["exclusions"]())


def _is_switched_off(provided, causes):
    return any(pair.feature in provided and pair.cause in causes for pair in _EXCLUSIONS)


def switching_off(provided):
    """The names of the features here that switch off one of these features of volfiles/feature_exclusions.toml."""
    return [name for name, other in FEATURES.items()
            if _is_switched_off(provided, (*other.causes, *dict(other.options), *map("=".join, other.options)))]


class Feature:
    """The test calls the methods in their order here.

    options     are set before the volume starts
    needs       the names of the features that this one switches on
    provides    its names in volfiles/feature_exclusions.toml
    causes      the conditions of that table that it brings about, apart from its options
    needs_disk  whether the bricks must be on a LoopDisk
    """

    options = needs = provides = causes = ()
    needs_disk = False

    @classmethod
    @functools.cache
    def excludes(cls):
        """The names of the features that would take away its effect."""
        return switching_off(cls.provides)

    @classmethod
    @functools.cache
    def is_active_on(cls, volume_type, is_sharded):
        causes = ["striped"] * _is_striped(volume_type) + ["features.shard"] * is_sharded
        return not _is_switched_off(cls.provides, causes)

    def switch_on(self, site):
        """The volume has started, and is not mounted yet."""

    def prove(self, site):
        """Uses the feature, and fails unless it has an effect. The tree is built, and the event has not begun."""
        raise NotImplementedError

    def acting(self, site):
        """A context manager around each half of the changes, during which the feature does its work."""
        return contextlib.nullcontext()

    def check(self, site):
        """The tree has been changed and read, and a brick that is down is still down."""

    def wait_for_repairs(self, site):
        """Waits for the repairs that `heal info` does not show. All bricks are up."""


def _is_striped(volume_type):
    return "stripe" in volume_type


def _delete_new_file(site, name):
    (site.writer / name).write_text(name)
    workload.sync(site.writer / name)
    (site.writer / name).unlink()


class Quota(Feature):
    causes = ("features.quota",)

    def switch_on(self, site):
        quota.quota(site.volume, "enable")

    def prove(self, site):
        (site.writer / "limited").mkdir()
        quota.quota(site.volume, "limit-usage", "/limited", "1MB")
        quota.quota(site.volume, "limit-usage", f"/{TREE}", "1GB")
        quota.quota(site.volume, "limit-objects", f"/{TREE}", "1000")
        quota.fill(site.writer / "limited/early", 64 * workload.MIB)
        (site.writer / "limited/early").unlink()

    def check(self, site):
        files = [path.lstat() for path in site.model.rglob("*") if path.is_symlink() or not path.is_dir()]
        files = {status.st_ino: status for status in files}.values()
        directories = sum(1 for _ in os.walk(site.model))
        allocated = sum(status.st_blocks * 512 for status in files)
        seen = []

        def is_counted():
            seen[:] = quota.listed(site.volume, f"/{TREE}")
            # File systems, stripes and fragments round the allocated space differently.
            return seen[1:] == [len(files), directories] and 0.9 * allocated <= seen[0] <= 1.25 * allocated

        try:
            wait_for("the right usage", is_counted, timeout_s=60, poll_s=0.5)
        except AssertionError as error:
            raise AssertionError(f"{error}: {seen} instead of {[allocated, len(files), directories]}") from None
        quota.fill(site.writer / "limited/file", 64 * workload.MIB)


class SecuredPool(Feature):
    def switch_on(self, site):
        site.node.gluster("pool", "secure")
        install(site.client, authorize(site.volume, "client"), site.volume.name, workload.ANNA)  # she uses libgfapi

    def prove(self, site):
        assert "credential is missing" in refusal(site.mount, site.box.node(glusterd=False))


class Bitrot(Feature):
    causes = ("features.bitrot",)

    def switch_on(self, site):
        bitrot.enable(site.volume)

    def prove(self, site):
        bitrot.scrub(site.volume)
        assert bitrot.total(site.volume, "scrubbedFiles") > 10

    def check(self, site):
        bitrot.bitrot(site.volume, "scrub", "ondemand")

        def is_clean():
            nodes = bitrot.scrub_status(site.volume)
            activities = {brick["activity"] for node in nodes for brick in node["brick"]}
            return activities <= {"idle", "offline"} and not any(node["errorCount"] for node in nodes)

        wait_for("a scrub without errors", is_clean, timeout_s=90, poll_s=0.5)

    def wait_for_repairs(self, site):
        """A brick that is killed soon after a repair takes the block for bad again, until it is repaired once more."""
        wait_for("the repair of all blocks", lambda: not bitrot.total(site.volume, "errorCount"), poll_s=0.5)


class RecycleBin(Feature):
    options = recycle.ON

    def prove(self, site):
        _delete_new_file(site, "for-the-bin")
        assert "/for-the-bin" in recycle.listed(site.writer)

    def check(self, site):
        target = site.writer / "restored"
        target.mkdir()
        os.chown(target, workload.ANNA, workload.ANNA)
        # The file is listed below a gfid if another user has removed its directory.
        listed = recycle.listed(site.writer, "--all", uid=workload.ANNA)
        paths = [path for path in listed if path.endswith("/deleted")]
        if not paths and site.had_no_room:
            # The manual promises that a deletion succeeds on a full volume, and that the client logs the exception.
            assert "deleted but not kept" in site.first_writer.log()
            return
        (path,) = paths
        recycle.recycle(site.writer, "restore", "--to", target, f"{site.writer.path}{path}", uid=workload.ANNA)
        assert [path.read_bytes() for path in target.iterdir()] == [workload.DELETED_DATA]


class Trash(Feature):
    options = (("features.trash", "on"),)
    provides = ("trash",)

    def prove(self, site):
        _delete_new_file(site, "for-the-trash")
        assert [path.read_text() for path in (site.writer / ".trashcan").glob("for-the-trash*")] == ["for-the-trash"]

    def check(self, site):
        for path in (site.writer / ".trashcan" / TREE).rglob("*"):
            assert not path.is_file() or len(path.read_bytes()) == path.stat().st_size, path
        kept = list((site.writer / ".trashcan" / TREE).glob(workload.DELETED + "*"))
        assert kept and all(path.read_bytes() == workload.DELETED_DATA for path in kept), kept


class Snapshots(Feature):
    options = (("features.uss", "on"),)

    def prove(self, site):
        snapshots.take(site.volume, "built", activate=True)
        self.then = trees.manifest(site.model)
        wait_for("the snapshot in .snaps", (site.writer / TREE / ".snaps/built/anna/large").is_file)

    def check(self, site):
        mount = snapshots.mount_snapshot(site.volume, "built", site.client, "acl")
        site.assert_equals_model("the snapshot from before the event", mount / TREE, self.then)


class GeoReplication(Feature):
    def switch_on(self, site):
        node = site.box.node()
        site.equip_with_certificates(node)
        options = site.sharding + (recycle.ON if site.volume.get("features.recycle-days") != "0" else ())
        secondary = Volume.create(node, "copy", form=("replica", "3"), bricks=3, options=options)
        site.session = georep.Session(site.volume, secondary)
        site.session.set_up(workers=site.nodes)

    def prove(self, site):
        site.session.wait_until_synced()
        assert (site.session.target / TREE / "ben/log").read_bytes() == (site.model / "ben/log").read_bytes()

    def check(self, site):
        site.session.wait_until_synced()
        site.assert_equals_model("the secondary", site.session.target / TREE)


class ReadDelegations(Feature):
    """They are on by default. A row with this feature begins its event with the tree in the writer's cache."""

    provides = ("delegations",)

    def prove(self, site):
        before = counter(site.writer, "hits")

        def has_hits():
            for path in (site.writer / TREE).rglob("*"):
                path.lstat()
            return counter(site.writer, "hits") > before

        wait_for("hits in the cache of delegations", has_hits, poll_s=0.5)


class WriteDelegations(ReadDelegations):
    options = (("performance.delegations", "write"),)
    provides = ("delegations", "write-delegations")

    def prove(self, site):
        numbers, before = itertools.count(), counter(site.writer, "logged-changes")

        def logs_changes():
            workload.unpack(site.writer / f"unpacked{next(numbers)}")
            return counter(site.writer, "logged-changes") > before

        wait_for("changes under a write delegation", logs_changes, poll_s=0.5)
        workload.sync(site.writer.path)

    def check(self, site):
        assert site.had_no_room or counter(site.writer, "failed-changes") == 0


class S3Gateway(Feature):
    """The tree is also a bucket. Uploads go to another bucket, so that the tree stays equal to the model."""

    def prove(self, site):
        self.gateway, self.client = s3.with_bucket(site.volume, "objects", workload.ANNA)
        self.reader = self.gateway.client(self.gateway.add_key("root", 0, "read-only"))
        self.etag = self.client.put("/objects/before/the event", b"before").headers["ETag"]
        assert self.reader.get(f"/{TREE}/ben/log") == (site.model / "ben/log").read_bytes()

    def check(self, site):
        wait_for("the gateway", lambda: self.reader.request("GET", "/").status == 200, timeout_s=60)
        files = {str(path.relative_to(site.model)): path for path in site.model.rglob("*")
                 if path.is_file() and not path.is_symlink()}
        keys = sorted((key for key in files if key.encode(errors="replace").decode() == key), key=str.encode)
        empty = [f"{path.relative_to(site.model)}/" for path in site.model.rglob("*")
                 if path.is_dir() and not path.is_symlink() and not any(path.iterdir())]
        assert list(self.reader.listing(f"/{TREE}")) == sorted(keys + empty, key=str.encode)
        for key in keys:
            assert self.reader.get(f"/{TREE}/{key}") == files[key].read_bytes(), key
        assert self.client.listing("/objects") == {"before/the event": self.etag}
        data = os.urandom(5 * workload.MIB)
        self.client.put("/objects/before/the event", data)
        assert (site.writer / "objects/before/the event").read_bytes() == data


class S3Bucket(Feature):
    """A feature of the gateway, which uses a bucket and a key of its own."""

    needs = ("s3",)

    def create_bucket(self, site, name, headers=None):
        self.gateway, self.bucket = s3.Gateway(site.volume), f"/{name}"
        self.client = self.gateway.client(self.gateway.add_key(name, workload.ANNA, "create-buckets"))
        self.client.put(self.bucket, headers=headers)


class S3Policies(S3Bucket):
    def prove(self, site):
        self.create_bucket(site, "policies")
        self.guest = self.gateway.client(self.gateway.add_key("guest", 4000))
        allowed = s3_policies.statement("Allow", "guest", "PutObject GetObject", "policies/open/*")
        s3_policies.set_policy(self.client, self.bucket, allowed)
        self.guest.put("/policies/open/before", b"before")

    def check(self, site):
        assert self.guest.get("/policies/open/before") == b"before"
        self.guest.put("/policies/open/after", b"after")
        self.guest.expect(403, "PUT", "/policies/closed", b"after")
        self.guest.expect(403, "DELETE", "/policies/open/before")


class S3Versions(S3Bucket):
    def prove(self, site):
        self.create_bucket(site, "versioned")
        s3_versions.set_versioning(self.client, self.bucket)
        self.contents = [os.urandom(5 * workload.MIB), b"second"]
        self.ids = [s3_versions.put_version(self.client, "/versioned/a/key", data) for data in self.contents]
        self.marker = s3_versions.delete_version(self.client, "/versioned/a/key")

    def check(self, site):
        listed = s3_versions.versions(self.client, self.bucket)
        assert [version.id for version in listed] == [self.marker, *reversed(self.ids)]
        assert [s3_versions.get_version(self.client, "/versioned/a/key", name) for name in self.ids] == self.contents
        assert s3_versions.delete_versions(self.client, self.bucket, listed[:2]) == []
        assert (site.writer / "versioned/a/key").read_bytes() == self.contents[0]


class S3ObjectLock(S3Bucket):
    provides = ("s3-object-lock",)

    def prove(self, site):
        self.create_bucket(site, "locked", s3_locks.WITH_LOCK)
        self.data = os.urandom(5 * workload.MIB)
        self.old = s3_versions.put_version(self.client, "/locked/key", self.data, headers=s3_locks.locked())
        self.client.put("/locked/key", b"newer")

    def check(self, site):
        s3_versions.delete_version(self.client, "/locked/key", self.old, expected=403)
        assert s3_versions.get_version(self.client, "/locked/key", self.old) == self.data
        with contextlib.suppress(OSError):
            (site.writer / "locked/key").unlink()
        assert self.client.get("/locked/key") == b"newer"


class S3Lifecycle(S3Bucket):
    def prove(self, site):
        self.create_bucket(site, "rules")
        for key in ("early/key", "late/key", "stays"):
            self.client.put(f"/rules/{key}", b"data")
        self._expire("early/", ["late/key", "stays"])

    def check(self, site):
        self._expire("late/", ["stays"])

    def _expire(self, prefix, rest):
        s3_rules.set_rules(self.client, self.bucket, s3_rules.rule(f"<Prefix>{prefix}</Prefix>", s3_rules.PAST))
        wait_for("the rule to act", lambda: list(self.client.listing(self.bucket)) == rest, timeout_s=60)


class Provisioner(Feature):
    needs = ("quota",)

    def prove(self, site):
        for name in ("early", "late"):
            (site.writer / "claims" / name).mkdir(parents=True)
        self.token = provisioner.add(site.volume, "pairs", "/claims")
        self._limit(site, "early")

    def check(self, site):
        self._limit(site, "late")

    def _limit(self, site, name):
        with provisioner.Session(site.volume, self.token) as session:
            assert session.limit(f"/claims/{name}", workload.MIB)["op_ret"] == 0
        quota.fill(site.writer / "claims" / name / "file", 64 * workload.MIB)


class RelayedWrites(Feature):
    options = (("cluster.relay-writes", "always"),)

    @staticmethod
    def is_active_on(volume_type, is_sharded):
        return volume_type in ("replica3", "arbiter", "2x3", "striped-replica")

    def prove(self, site):
        assert counter(site.writer, "relayed_writes") > counter(site.writer, "relayed_writes_failed")


class ClientRestart(Feature):
    """Another process takes the writer's mount over while the tree is changed and the witness has its files open."""

    def prove(self, site):
        restarts.restart(site.writer)

    @contextlib.contextmanager
    def acting(self, site):
        old = site.writer.client_pid()
        process = site.client.start(["glusterfs", "--restart", site.writer.path], stderr=subprocess.PIPE, text=True)
        yield
        complaint = process.communicate(timeout=120)[1]
        assert process.returncode == 0 and site.writer.client_pid() != old, complaint


class Clones(Feature):
    """The tree gets a clone, which outlasts the changes of its source. Another clone is made after the event."""

    provides = ("shared-extents",)
    needs_disk = True

    def prove(self, site):
        source, target = site.writer / TREE / "anna/sparse", site.writer / TREE / "anna/clone"
        clone_with_shared_extents(site.volume, site.writer, source, target, uid=workload.ANNA)
        site.node.run(["cp", "--sparse=always", "--preserve", site.model / "anna/sparse", site.model / "anna/clone"])
        shutil.copystat(site.model / "anna/clone", target)

    def check(self, site):
        clone(site.writer, site.writer / TREE / "anna/sparse", site.writer / "late clone")
        assert (site.writer / "late clone").read_bytes() == (site.model / "anna/sparse").read_bytes()


class ConditionalReplace(Feature):
    def prove(self, site):
        (site.writer / "versions").mkdir()
        os.chown(site.writer / "versions", workload.ANNA, workload.ANNA)
        (site.writer / "versions/current").write_text("first")
        self._replace(site, "first", "second")

    def check(self, site):
        self._replace(site, "second", "third")

    @staticmethod
    def _replace(site, old, new):
        (site.writer / "versions/next").write_text(new)
        with Replacer(site.client, site.volume, workload.ANNA) as client:
            for name in ("current", "next"):
                assert client.ask("hold", name, f"versions/{name}") == "ok"
            assert client.ask("replace", "versions/next", "versions/current", "next") == "ESTALE"
            assert client.ask("replace", "versions/next", "versions/current", "-") == "EEXIST"
            assert (site.writer / "versions/current").read_text() == old
            assert client.ask("replace", "versions/next", "versions/current", "current") == "ok"
        wait_for("the new version", lambda: (site.writer / "versions/current").read_text() == new)
        assert os.listdir(site.writer / "versions") == ["current"]


class Locations(Feature):
    """What lies outside the lines of a file must be zeros."""

    def prove(self, site):
        assert locations.of(site.writer / TREE / "ben/log")

    def check(self, site):
        words = {one["name"]: "fragments" if "disperse" in one["geometry"] or "stripe" in site.type else "copies"
                 for one in classes.listed(site.volume)["class"]}
        hosts = {node.address for node in site.nodes}
        for path in (path for path in site.model.rglob("*") if path.is_file() and not path.is_symlink()):
            rest, end = bytearray(path.read_bytes()), 0
            mounted = site.writer / TREE / path.relative_to(site.model)
            word = words[classes.class_of(mounted)]
            for offset, length, kind, holders in locations.of(mounted):
                assert end <= offset < offset + length <= len(rest), path
                assert kind == word and holders and hosts.issuperset(holders), (path, kind, holders)
                end = offset + length
                rest[offset:end] = bytes(length)
            assert rest.count(0) == len(rest), path


class VolumeCheck(Feature):
    """The check must find nothing, and must refuse to repair while a brick is down."""

    def prove(self, site):
        volume_check.assert_clean(site.volume)

    @contextlib.contextmanager
    def acting(self, site):
        words = ["gluster", "--mode=script", "volume", "check", site.volume.name, "repair", "min-age", "0", "--json"]
        process = site.node.start(words, stdout=subprocess.PIPE, text=True)
        yield
        document = json.loads(process.communicate(timeout=120)[0])
        error = document["opErrstr"]
        assert not error or any(cause in error for cause in site.event.refusals), document
        self._assert_harmless(document.get("volCheck", {}))

    @staticmethod
    def _assert_harmless(report):
        """A new layout leaves linkto files behind, and a failed write leaves data beyond the end of its file."""
        assert all(one["kind"] in ("stale-linkto", "shard-size") for one in report.get("finding", ())), report

    def check(self, site):
        report = volume_check.check(site.volume, "repair")
        if all(map(site.volume.is_brick_up, range(len(site.volume.bricks)))):
            self._assert_harmless(report)
            assert not report["error"] or "self-heal" in report["error"], report
        else:
            assert report["status"] == 2 and report["error"], report


class StorageClasses(Feature):
    """A directory and the files of two rules belong to a class, which has another geometry on a redundant volume."""

    def switch_on(self, site):
        if is_redundant(site.type) and not _is_striped(site.type):
            site.class_type = "replica3" if site.type == "disperse" else "disperse"
            nodes = site.nodes if site.event.stops_each_node else ()
            classes.add_class(site.volume, "cold", 3, FORMS[site.class_type][0], site.store, nodes)
        else:
            site.class_type = site.type
            classes.add_class(site.volume, "cold", site.subvolume_size, store=site.store)

    def prove(self, site):
        classes.command(site.volume, "set", f"/{TREE}/ben", "cold")
        classes.command(site.volume, "rule", "add", "large", "cold", "path", f"/{TREE}", "larger-than", "4MB")
        classes.command(site.volume, "rule", "add", "odd", "cold", "path", f"/{TREE}", "name", "file*[13579]")
        assert classes.run(site.volume)["files"] > 10
        # The witness creates these files later, so they move while it lists them.
        classes.command(site.volume, "rule", "add", "listed", "cold", "name", "listed?[13579]-*")

    @staticmethod
    def _start(site):
        started = classes.command(site.volume, "start", check=False)
        assert started.returncode == 0 or any(cause in started.stderr for cause in site.event.refusals), started.stderr
        return started.returncode == 0

    @contextlib.contextmanager
    def acting(self, site):
        is_started = self._start(site)
        yield
        if is_started:
            classes.wait_for_run(site.volume)

    def check(self, site):
        (directory,) = classes.listed(site.volume)["directory"]
        assert directory == {"path": f"/{TREE}/ben", "isRemoved": False, "class": "cold"}
        if not self._start(site):
            assert not site.volume.is_brick_up()
            return
        classes.wait_for_run(site.volume)
        names = ("ben", "ben/log", "anna", "anna/large", "anna/private")
        found = [classes.class_of(site.writer / TREE / name) for name in names]
        assert found == ["cold", "cold", "default", "cold", "default"], found
        site.assert_equals_model("after a run", site.writer / TREE)


class WebConsole(Feature):
    def switch_on(self, site):
        self.console = Console.enabled(site.nodes[::-1])

    def prove(self, site):
        assert [volume["name"] for volume in self.console.get("health")["volumes"]] == [site.volume.name]

    def check(self, site):
        details = wait_for("the console", lambda: self.console.get(f"volumes/{site.volume.name}"))
        assert not any("error" in details[name] for name in ("snapshots", "geo_replication", "s3", "options")), details
        self.console.act("mute", code="brick-down", duration="1h", volume=site.volume.name)
        assert "brick-down" not in [problem["code"] for problem in self.console.get("health")["problems"]]
        self.console.act("unmute", code="brick-down", volume=site.volume.name)


class LastingHandles(Feature):
    """Each step has a new mount, which must ask the bricks for every handle."""

    def _gateway(self, site):
        return site.client.mount(site.node, site.volume.name, "nfs-export")

    def prove(self, site):
        mount = self._gateway(site)
        (mount / "exported/below").mkdir(parents=True)
        self._directory, self._files = file_handles.handle_of(mount / "exported/below"), {}
        for name in "abcdef":
            (mount / "exported" / name).write_text(name)
            workload.sync(mount / "exported" / name)
            self._files[name] = file_handles.handle_of(mount / "exported" / name)
        mount.unmount()
        self.check(site)

    def check(self, site):
        mount = self._gateway(site)
        for name, handle in self._files.items():
            assert file_handles.read(mount, handle) == name.encode()
        assert file_handles.path_of(mount, self._directory) == "exported/below"
        mount.unmount()


# The test calls the features in this order. A restart resets the counters that the earlier ones read.
FEATURES = {
    "quota": Quota,
    "bitrot": Bitrot,
    "bin": RecycleBin,
    "trash": Trash,
    "snapshots": Snapshots,
    "georep": GeoReplication,
    "read-delegations": ReadDelegations,
    "write-delegations": WriteDelegations,
    "s3": S3Gateway,
    "s3-policies": S3Policies,
    "s3-versions": S3Versions,
    "s3-object-lock": S3ObjectLock,
    "s3-lifecycle": S3Lifecycle,
    "provisioner": Provisioner,
    "relay": RelayedWrites,
    "restart": ClientRestart,
    "clones": Clones,
    "replace": ConditionalReplace,
    "locations": Locations,
    "check": VolumeCheck,
    "classes": StorageClasses,
    "console": WebConsole,
    "secured": SecuredPool,
    "handles": LastingHandles,
}
