"""A pool of the previous release, with its features in use, is upgraded by the steps in docs/guide/upgrading.md.

The tests are rows of the table of feature pairs whose event is the upgrade. The previous release switches each feature
on and proves that it is active, and the new one has to pass the feature's check. Meanwhile the witness writes and syncs
through descriptors that it opened before, holds a lock and lists a directory, and none of its calls may fail.
"""

import signal

from lib import restarts
from lib.case import timeout
from lib.ok_to_stop import wait_until_ok
from lib.pairs.events import Event
from lib.pairs.run import run_row
from lib.pairs.table import QUICK_ROW, Row, largest_sets
from lib.pool import connected
from lib.shell import wait_for
from upgrade.previous import previous_release


class RollingUpgrade(Event):
    """Each half of the tree's changes is made while the pool has nodes of both releases."""

    node_count = 3
    stops_each_node = True
    refusals = ("self-heal", "older release")

    def __init__(self, release):
        self.release = release

    def second_host(self, site):
        """This client is upgraded before the servers."""
        return site.box.node(self.release, glusterd=False)

    def before_changes(self, site):
        self._upgrade(site, site.nodes[0])

    def halfway(self, site):
        self._upgrade(site, site.nodes[1])

    def after_changes(self, site):
        self._upgrade(site, site.nodes[2])
        self._install(site.client)
        restarts.restart(site.writer)
        site.heal()

    def _install(self, node):
        """Running processes keep their programs, as they do when packages are upgraded."""
        node.install(self.release)

    def _upgrade(self, site, node):
        self._install(node)
        node.kill_glusterd(signal.SIGTERM)
        node.start_glusterd()
        wait_until_ok(node, node)
        node.kill_glusterd(signal.SIGTERM)
        node.run([self.release.prefix / "libexec/ashlar/stop-bricks"], timeout_s=120)
        assert not node.pids("glusterfsd")
        node.start_glusterd()
        wait_for("the pool", lambda: all(connected(one) == 2 for one in site.nodes), poll_s=0.5)
        site.wait_for_reachable_bricks()


def _add_test(row):
    @timeout(900)
    def test(box):
        event = RollingUpgrade(box.ours)
        box.ours = previous_release()  # for all new nodes
        run_row(box, row, event)

    test.__name__ = "test_" + row.name().replace("_none_", "_")
    globals()[test.__name__] = test


_add_test(QUICK_ROW._replace(event="none"))
for _number, _features in enumerate(largest_sets()):
    _add_test(Row(("replica3", "2x3", "arbiter")[_number % 3], "unsharded", "none", "snaps")
              .adding(*_features))
