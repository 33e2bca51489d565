"""GlusterFS keeps no index of recent changes, so a brick that it has served must be scanned."""

from lib.case import timeout
from lib.recovery import check_scan_after


@timeout(240)
def test_replicas_that_they_have_served_are_scanned(box):
    check_scan_after(box, box.theirs, "replica3")


@timeout(240)
def test_fragments_that_they_have_served_are_scanned(box):
    check_scan_after(box, box.theirs, "disperse")
