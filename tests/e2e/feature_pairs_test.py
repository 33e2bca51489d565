"""The table of feature pairs: one workload must give one result, whatever is switched on and whatever fails.

A row has a volume type, sharding, an event, a way of reading, and some features. Its test builds a tree, proves that
each feature is active, changes the tree during the event, reads it back, and compares it with a local directory that
has seen the same calls. A witness keeps descriptors, a lock and a listing going through the event. The deep suite has a
row for every pair of values. The values are defined in tests/lib/pairs.

ASHLAR_ROW adds a row of your choice, for example ASHLAR_ROW=disperse,sharded,brick-down,bin,quota,clones.
"""

import os

from lib.case import quick, timeout
from lib.pairs.run import run_row
from lib.pairs.table import QUICK_ROW, Row, table
from lib.sizes import sample


def _add_test(row):
    @timeout(400)
    def test(box):
        run_row(box, row)

    test.__name__ = "test_" + row.name()
    globals()[test.__name__] = quick(test) if row == QUICK_ROW else test


_chosen = [Row.parse(os.environ["ASHLAR_ROW"])] if "ASHLAR_ROW" in os.environ else []
for _row in (*sample(list(table()), "pairs"), QUICK_ROW, *_chosen):
    _add_test(_row)
