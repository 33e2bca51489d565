"""Quota, bitrot detection, delegations, the recycle bin, geo-replication and snapshots work together.

ASHLAR_SECONDS is the time of random operations, and ASHLAR_SEED chooses them.
"""

import os
import random
import shutil
import time

from lib import recycle
from lib.case import timeout
from lib.disks import DiskVolume
from lib.georep import Session
from lib.quota import quota
from lib.random_ops import Comparison, Draw, Side
from lib.snapshots import mount_snapshot, snapshot, take

SECONDS = int(os.environ.get("ASHLAR_SECONDS", "60"))
SEED = int(os.environ.get("ASHLAR_SEED", "1"))
BRICKS, STEPS = 6, 150
FRESH = "entry-timeout=0,attribute-timeout=0"
OPTIONS = (*recycle.ON, ("changelog.changelog", "on"), ("performance.delegations", "read"))


class DrawWithKill:
    """Draws steps, and kills a brick before one of them, while files are open."""

    def __init__(self, draw, volume, rng):
        self.draw, self.volume = draw, volume
        self.steps_left, self.victim = rng.randrange(1, STEPS), rng.randrange(BRICKS)

    def next(self):
        self.steps_left -= 1
        if self.steps_left == 0:
            self.volume.kill_brick(index=self.victim)
        return self.draw.next()


def assert_tree(what, expected, folder):
    found = Side([folder]).tree()
    wrong = sorted(name for name in expected.keys() | found.keys() if expected.get(name) != found.get(name))
    assert not wrong, f"seed {SEED}: {what} differs from the model in {wrong[:5]}"


@timeout(SECONDS * 3 + 600)
def test_volume_snapshots_and_secondary_equal_the_model(box):
    primary = {"form": ("replica", "3"), "bricks": BRICKS, "options": OPTIONS}
    session = Session.between_new_sites(box, primary, {"form": ("disperse", "3"), "bricks": 3, "options": recycle.ON})
    volume, node = session.primary, session.primary.node
    node.gluster("volume", "bitrot", volume.name, "enable")
    quota(volume, "enable")
    mount = node.mount(node, volume.name, FRESH)
    (mount / "random").mkdir()
    quota(volume, "limit-usage", "/random", "100GB")
    (mount / "deleted").mkdir()
    (mount / "deleted/file").write_text("still wanted")
    shutil.rmtree(mount / "deleted")

    model = Side([box.local("model")])
    comparison, draw, rng = Comparison(model, Side([mount / "random"]), SEED), Draw(SEED), random.Random(SEED)
    taken, end, rounds = {}, time.monotonic() + SECONDS, 0
    while time.monotonic() < end or rounds < 2:
        rounds += 1
        comparison.run(DrawWithKill(draw, volume, rng), STEPS)
        volume.start("force")
        # The restarted brick has not been healed yet, so the snapshot must heal itself.
        os.sync()
        take(volume, f"s{rounds}")
        taken[f"s{rounds}"] = model.tree()
        if len(taken) > 3:
            dropped = rng.choice(sorted(taken))
            snapshot(node, "delete", dropped)
            del taken[dropped]
        volume.wait_for_bricks(mount, BRICKS)
        DiskVolume(node, volume.name, *volume.bricks).wait_until_healed(timeout_s=120)

    assert_tree("the volume", model.tree(), node.mount(node, volume.name) / "random")
    for name, expected in taken.items():
        snapshot(node, "activate", name)
        old = mount_snapshot(volume, name)
        assert_tree(f"snapshot {name}", expected, old / "random")
        old.unmount()
        snapshot(node, "deactivate", name)
    recycle.recycle(mount, "restore", mount / "deleted")
    assert (mount / "deleted/file").read_text() == "still wanted"
    session.assert_equal()
    assert_tree("the secondary", model.tree(), session.target / "random")
