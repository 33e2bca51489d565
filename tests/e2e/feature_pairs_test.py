"""The table of feature pairs: one workload must give one result, whatever is switched on and whatever fails.

A row has a value for each dimension: volume type, sharding, feature, event, and way of reading. Its test builds a tree,
changes it during the event, reads it back, and compares it with a local directory that has seen the same calls. The
deep suite has a row for every pair of values. The values are defined in tests/lib/pairs.

ASHLAR_ROW adds a row of your choice, for example ASHLAR_ROW=disperse,sharded,quota,brick-down,bin.
"""

import os

from lib.case import quick, timeout
from lib.pairs import workload
from lib.pairs.covering import covering_rows
from lib.pairs.events import EVENTS
from lib.pairs.features import FEATURES
from lib.pairs.readers import READERS
from lib.pairs.site import TREE, TYPES, Site, is_redundant

DIMENSIONS = (TYPES, ("unsharded", "sharded"), FEATURES, EVENTS, READERS)
# Rows in which all features are on. The first one is in the quick suite.
GIVEN_ROWS = (
    ("disperse", "sharded", "all", "brick-down", "snaps"),
    ("replica3", "unsharded", "all", "corrupt-replica", "restored-snapshot"),
    ("arbiter", "sharded", "all", "rebalance", "bin"),
)


def is_permitted(volume_type, _sharding, _feature, event, _reader):
    return is_redundant(volume_type) or not EVENTS[event].needs_redundancy


def check_recovery(site):
    """After heal, the bricks that the event has affected must be able to stand in for another one."""
    site.volume.start("force")
    site.heal()
    site.volume.kill_brick(index=1)
    site.assert_equals_model("after heal, without the second brick", site.mount(site.client) / TREE)


def run_row(box, volume_type, sharding, feature_name, event_name, reader_name):
    event, reader = EVENTS[event_name](), READERS[reader_name]()
    wanted = (*FEATURES[feature_name], *event.needs, *reader.needs)
    features = [feature() for feature in FEATURES["all"] if feature in wanted]
    site = Site(box, volume_type, sharding == "sharded", event.first_store(box))
    site.set(*(option for feature in features for option in feature.options))
    site.volume.start()
    for feature in features:
        feature.switch_on(site)
    site.mount_writer()

    workload.build(site.model)
    workload.build(site.writer / TREE)
    for feature in features:
        feature.use(site)

    event.before_changes(site)
    workload.change(site.model)
    workload.change(site.writer / TREE, event.attempt)
    event.after_changes(site)
    reader.prepare(site)
    event.before_reading(site)

    site.assert_equals_model(reader_name, reader.tree(site))
    site.assert_equals_model("the writer's mount", site.writer / TREE)
    for feature in features:
        feature.check(site)
    if is_redundant(volume_type):
        check_recovery(site)


def _add_test(row):
    @timeout(400)
    def test(box):
        run_row(box, *row)

    test.__name__ = "test_" + "_".join(row)
    globals()[test.__name__] = quick(test) if row == GIVEN_ROWS[0] else test


_chosen = [tuple(os.environ["ASHLAR_ROW"].split(","))] if "ASHLAR_ROW" in os.environ else []
for _row in (*GIVEN_ROWS, *covering_rows(DIMENSIONS, is_permitted, GIVEN_ROWS), *_chosen):
    _add_test(_row)
