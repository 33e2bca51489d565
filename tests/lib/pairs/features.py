"""The features of the table. A new feature gets a class here, and a name in FEATURES."""

import os
import shutil

from lib import (bitrot, classes, georep, locations, provisioner, quota, recycle, restarts, s3, snapshots, trees,
                 volume_check)
from lib.clones import clone
from lib.console import Console
from lib.pairs import workload
from lib.pairs.site import TREE, is_redundant
from lib.replace import Replacer
from lib.shell import wait_for
from lib.volume import Volume


class Feature:
    """`options` are set before the volume starts. The test calls the methods in their order here."""

    options = ()

    def switch_on(self, site):
        """The volume has started, and is not mounted yet."""

    def use(self, site):
        """The tree is built, and the event has not begun."""

    def check(self, site):
        """The tree has been changed and read, and a brick that is down is still down."""


class Quota(Feature):
    def switch_on(self, site):
        quota.quota(site.volume, "enable")

    def use(self, site):
        (site.writer / "limited").mkdir()
        quota.quota(site.volume, "limit-usage", "/limited", "1MB")
        quota.quota(site.volume, "limit-usage", f"/{TREE}", "1GB")
        quota.quota(site.volume, "limit-objects", f"/{TREE}", "1000")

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


class Bitrot(Feature):
    def switch_on(self, site):
        bitrot.enable(site.volume)

    def check(self, site):
        bitrot.bitrot(site.volume, "scrub", "ondemand")

        def is_clean():
            nodes = bitrot.scrub_status(site.volume)
            activities = {brick["activity"] for node in nodes for brick in node["brick"]}
            return activities <= {"idle", "offline"} and not any(node["errorCount"] for node in nodes)

        wait_for("a scrub without errors", is_clean, timeout_s=90, poll_s=0.5)


class RecycleBin(Feature):
    options = recycle.ON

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

    def check(self, site):
        for path in (site.writer / ".trashcan" / TREE).rglob("*"):
            assert not path.is_file() or len(path.read_bytes()) == path.stat().st_size, path
        # A file that the recycle bin keeps does not reach the trash.
        if site.volume.get("features.recycle-days") == "0":
            kept = list((site.writer / ".trashcan" / TREE).glob(workload.DELETED + "*"))
            assert kept and all(path.read_bytes() == workload.DELETED_DATA for path in kept), kept


class Snapshots(Feature):
    options = (("features.uss", "on"),)

    def use(self, site):
        snapshots.take(site.volume, "built", activate=True)
        self.then = trees.manifest(site.model)

    def check(self, site):
        mount = snapshots.mount_snapshot(site.volume, "built", site.client, "acl")
        site.assert_equals_model("the snapshot from before the event", mount / TREE, self.then)


class GeoReplication(Feature):
    def switch_on(self, site):
        node = site.box.node()
        site.authority.equip(node)
        options = site.sharding + (recycle.ON if site.volume.get("features.recycle-days") != "0" else ())
        secondary = Volume.create(node, "copy", form=("replica", "3"), bricks=3, options=options)
        site.session = georep.Session(site.volume, secondary)
        site.session.set_up()

    def use(self, site):
        site.session.wait_until_synced()

    def check(self, site):
        site.session.wait_until_synced()
        site.assert_equals_model("the secondary", site.session.target / TREE)


class WriteDelegations(Feature):
    options = (("performance.delegations", "write"),)


class S3Gateway(Feature):
    """The tree is also a bucket. Uploads go to another bucket, so that the tree stays equal to the model."""

    def use(self, site):
        self.gateway, self.client = s3.with_bucket(site.volume, "objects", workload.ANNA)
        self.reader = self.gateway.client(self.gateway.add_key("root", 0, "read-only"))
        self.etag = self.client.put("/objects/before/the event", b"before").headers["ETag"]

    def check(self, site):
        self.gateway.wait_until_online()
        files = {str(path.relative_to(site.model)): path for path in site.model.rglob("*")
                 if path.is_file() and not path.is_symlink()}
        keys = sorted((key for key in files if key.encode(errors="replace").decode() == key), key=str.encode)
        assert list(self.reader.listing(f"/{TREE}")) == keys
        for key in keys:
            assert self.reader.get(f"/{TREE}/{key}") == files[key].read_bytes(), key
        assert self.client.listing("/objects") == {"before/the event": self.etag}
        data = os.urandom(5 * workload.MIB)
        self.client.put("/objects/before/the event", data)
        assert (site.writer / "objects/before/the event").read_bytes() == data


class Provisioner(Feature):
    def switch_on(self, site):
        if site.volume.get("features.quota") != "on":
            quota.quota(site.volume, "enable")

    def use(self, site):
        (site.writer / "claims/one").mkdir(parents=True)
        self.token = provisioner.add(site.volume, "pairs", "/claims")

    def check(self, site):
        with provisioner.Session(site.volume, self.token) as session:
            assert session.limit("/claims/one", workload.MIB)["op_ret"] == 0
        quota.fill(site.writer / "claims/one/file", 64 * workload.MIB)


class RelayedWrites(Feature):
    options = (("cluster.relay-writes", "always"),)


class ClientRestart(Feature):
    """Another process takes the writer's mount over, with a file open."""

    def use(self, site):
        with open(site.writer / "open during the restart", "w+b", buffering=0) as file:
            file.write(b"before ")
            restarts.restart(site.writer)
            file.write(b"after")
            assert os.pread(file.fileno(), 100, 0) == b"before after"

    def check(self, site):
        restarts.restart(site.writer)
        assert (site.writer / "open during the restart").read_bytes() == b"before after"


class Clones(Feature):
    """The tree gets a clone, which outlasts the changes of its source. Another clone is made after the event."""

    def use(self, site):
        source, target = site.writer / TREE / "anna/sparse", site.writer / TREE / "anna/clone"
        clone(site.writer, source, target, uid=workload.ANNA)
        site.node.run(["cp", "--sparse=always", "--preserve", site.model / "anna/sparse", site.model / "anna/clone"])
        shutil.copystat(site.model / "anna/clone", target)

    def check(self, site):
        clone(site.writer, site.writer / TREE / "anna/sparse", site.writer / "late clone")
        assert (site.writer / "late clone").read_bytes() == (site.model / "anna/sparse").read_bytes()


class ConditionalReplace(Feature):
    def use(self, site):
        (site.writer / "versions").mkdir()
        os.chown(site.writer / "versions", workload.ANNA, workload.ANNA)
        (site.writer / "versions/current").write_text("old")

    def check(self, site):
        (site.writer / "versions/next").write_text("new")
        with Replacer(site.client, site.volume, workload.ANNA) as client:
            for name in ("current", "next"):
                assert client.ask("hold", name, f"versions/{name}") == "ok"
            assert client.ask("replace", "versions/next", "versions/current", "next") == "ESTALE"
            assert client.ask("replace", "versions/next", "versions/current", "-") == "EEXIST"
            assert (site.writer / "versions/current").read_text() == "old"
            assert client.ask("replace", "versions/next", "versions/current", "current") == "ok"
        wait_for("the new version", lambda: (site.writer / "versions/current").read_text() == "new")
        assert os.listdir(site.writer / "versions") == ["current"]


class Locations(Feature):
    """What lies outside the lines of a file must be zeros."""

    def check(self, site):
        words = {one["name"]: "fragments" if "disperse" in one["geometry"] or "stripe" in site.type else "copies"
                 for one in classes.listed(site.volume)["class"]}
        for path in (path for path in site.model.rglob("*") if path.is_file() and not path.is_symlink()):
            rest, end = bytearray(path.read_bytes()), 0
            mounted = site.writer / TREE / path.relative_to(site.model)
            word = words[classes.class_of(mounted)]
            for offset, length, *holders in locations.of(mounted):
                assert end <= offset < offset + length <= len(rest) and holders == [word, [site.node.address]], path
                end = offset + length
                rest[offset:end] = bytes(length)
            assert rest.count(0) == len(rest), path


class VolumeCheck(Feature):
    """The check must find nothing, and must refuse to repair while a brick is down."""

    def use(self, site):
        volume_check.assert_clean(site.volume)

    def check(self, site):
        report = volume_check.check(site.volume, "repair")
        if all(map(site.volume.is_brick_up, range(len(site.volume.bricks)))):
            # A new layout leaves linkto files behind, and a failed write leaves data beyond the end of its file.
            unexpected = [one for one in report["finding"] if one["kind"] not in ("stale-linkto", "shard-size")]
            assert not unexpected and (not report["error"] or "self-heal" in report["error"]), report
        else:
            assert report["status"] == 2 and report["error"], report


class StorageClasses(Feature):
    """A directory and the files of two rules belong to a class, which has another geometry on a redundant volume."""

    def switch_on(self, site):
        geometry = ("replica", "3") if site.type == "disperse" else classes.DISPERSE3
        if is_redundant(site.type) and site.set_size == site.subvolume_size:
            classes.add_class(site.volume, "cold", 3, geometry, site.store)
        else:
            classes.add_class(site.volume, "cold", site.subvolume_size, store=site.store)

    def use(self, site):
        classes.command(site.volume, "set", f"/{TREE}/ben", "cold")
        classes.command(site.volume, "rule", "add", "large", "cold", "path", f"/{TREE}", "larger-than", "4MB")
        classes.command(site.volume, "rule", "add", "odd", "cold", "path", f"/{TREE}", "name", "file*[13579]")
        assert classes.run(site.volume)["files"] > 10

    def check(self, site):
        (directory,) = classes.listed(site.volume)["directory"]
        assert directory == {"path": f"/{TREE}/ben", "isRemoved": False, "class": "cold"}
        started = classes.command(site.volume, "start", check=False)
        if started.returncode != 0:
            assert "is down" in started.stderr and not site.volume.is_brick_up(), started.stderr
            return
        classes.wait_for_run(site.volume)
        names = ("ben", "ben/log", "anna", "anna/large", "anna/private")
        found = [classes.class_of(site.writer / TREE / name) for name in names]
        assert found == ["cold", "cold", "default", "cold", "default"], found
        site.assert_equals_model("after a run", site.writer / TREE)


class WebConsole(Feature):
    def switch_on(self, site):
        self.console = Console.enabled([site.node])

    def check(self, site):
        self.console.wait_until_online()
        details = self.console.get(f"volumes/{site.volume.name}")
        assert not any("error" in details[name] for name in ("snapshots", "geo_replication", "s3", "options")), details
        self.console.act("mute", code="brick-down", duration="1h", volume=site.volume.name)
        assert "brick-down" not in [problem["code"] for problem in self.console.get("health")["problems"]]
        self.console.act("unmute", code="brick-down", volume=site.volume.name)


FEATURES = {
    "defaults": (),
    "quota": (Quota,),
    "bitrot": (Bitrot,),
    "bin": (RecycleBin,),
    "trash": (Trash,),
    "snapshots": (Snapshots,),
    "georep": (GeoReplication,),
    "write-delegations": (WriteDelegations,),
    "s3": (S3Gateway,),
    "provisioner": (Provisioner,),
    "relay": (RelayedWrites,),
    "restart": (ClientRestart,),
    "clones": (Clones,),
    "replace": (ConditionalReplace,),
    "locations": (Locations,),
    "check": (VolumeCheck,),
    "classes": (StorageClasses,),
    "console": (WebConsole,),
}
FEATURES["all"] = tuple(feature for features in FEATURES.values() for feature in features)
