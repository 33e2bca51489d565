"""Earlier releases keep no index of recent changes, so a brick that one has served must be scanned."""

from lib.case import timeout
from lib.recovery import check_scan_after
from upgrade.previous import previous_release


@timeout(240)
def test_replicas_that_the_previous_release_has_served_are_scanned(box):
    check_scan_after(box, previous_release(), "replica3")


@timeout(240)
def test_fragments_that_the_previous_release_has_served_are_scanned(box):
    check_scan_after(box, previous_release(), "disperse")
