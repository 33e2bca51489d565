"""The ways in which a user gets the tree back."""

import shutil
from pathlib import Path

from lib import georep, gfapi, recycle, snapshots
from lib.pairs.site import TREE
from lib.shell import wait_for

COPY_OUT = Path(__file__).parents[2] / "e2e/programs/gfapi_copy_out.py"


class Reader:
    """`needs` are the features that this way of reading switches on."""

    needs = ()

    def prepare(self, site):
        """The tree has its final state."""

    def tree(self, site):
        """Returns a directory that must equal the model, and leaves the volume's tree equal to it too."""
        raise NotImplementedError


class DistantMount(Reader):
    def tree(self, site):
        return site.mount(site.client) / TREE


class NodeMount(Reader):
    """Such a mount uses shared memory, and reads the bricks' files directly."""

    def tree(self, site):
        return site.mount(site.node) / TREE


class ImmutableMount(Reader):
    def tree(self, site):
        return site.client.mount(site.node, site.volume.name, "ro,immutable") / TREE


class Libgfapi(Reader):
    def tree(self, site):
        copy = site.box.local("copy") / TREE
        site.client.run([*gfapi.PYTHON, COPY_OUT, site.node.address, site.volume.name, f"/{TREE}", copy])
        return copy


class SnapsDirectory(Reader):
    needs = ("snapshots",)

    def prepare(self, site):
        snapshots.take(site.volume, "changed")
        snapshots.snapshot(site.node, "activate", "changed", "force")

    def tree(self, site):
        tree = site.mount(site.node) / TREE / ".snaps/changed"
        wait_for("the snapshot in .snaps", tree.is_dir)
        return tree


class RestoredSnapshot(Reader):
    def prepare(self, site):
        snapshots.take(site.volume, "changed")

    def tree(self, site):
        shutil.rmtree(site.writer / TREE / "anna/new name")
        (site.writer / TREE / "anna/large").write_text("a mistake")
        (site.writer / TREE / "newer").mkdir()
        site.writer.unmount()
        site.volume.stop()
        snapshots.snapshot(site.node, "restore", "changed")
        site.node.gluster("volume", "start", site.volume.name)
        site.wait_for_reachable_bricks()
        if site.session:  # the restored volume has a new id
            georep.gluster(site.session.secondary, "accept", ",".join(node.name for node in site.nodes), "force")
        site.mount_writer()
        return site.writer / TREE


class Bin(Reader):
    needs = ("bin",)

    def tree(self, site):
        shutil.rmtree(site.writer / TREE)
        recycle.recycle(site.writer, "restore", site.writer / TREE)
        return site.mount(site.client) / TREE


class Secondary(Reader):
    needs = ("georep",)

    def tree(self, site):
        site.session.wait_until_synced()
        return site.session.target / TREE


READERS = {
    "distant-mount": DistantMount,
    "node-mount": NodeMount,
    "immutable-mount": ImmutableMount,
    "libgfapi": Libgfapi,
    "snaps": SnapsDirectory,
    "restored-snapshot": RestoredSnapshot,
    "bin": Bin,
    "secondary": Secondary,
}
