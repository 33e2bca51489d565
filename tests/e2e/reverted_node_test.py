"""A server whose glusterd state has gone back in time catches up with the pool."""

import shutil
import signal

from lib.case import timeout
from lib.pool import make_pool
from lib.shell import run, wait_for
from lib.volume import Volume


@timeout(120)
def test_a_reverted_node_learns_the_changes_again(box):
    nodes, snapshot = make_pool(box, 3), box.local("snapshot")
    volume, state = Volume.create(nodes[1]), nodes[0].file("/var/lib/glusterd")

    def has_change():
        return "read-only: on" in nodes[0].gluster("volume", "info", "vol", check=False).stdout

    nodes[0].kill_glusterd(signal.SIGTERM)
    run(["cp", "-a", f"{state}/.", snapshot])
    nodes[0].start_glusterd()
    volume.set("features.read-only", "on")
    wait_for("the change", has_change)
    nodes[0].kill_glusterd(signal.SIGTERM)
    for entry in state.iterdir():
        shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
    run(["cp", "-a", f"{snapshot}/.", state])
    nodes[0].start_glusterd()
    wait_for("the change after the revert", has_change)
