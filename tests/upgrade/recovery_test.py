"""Releases before 0.3.0 keep no index of recent changes, so a brick that one has served must be scanned."""

from lib.case import Inapplicable, timeout
from lib.recovery import check_scan_after
from upgrade.previous import previous_pool_version, previous_release


def release_without_index():
    if previous_pool_version() >= 5:
        raise Inapplicable("release 0.3.0 has the index of recent changes")
    return previous_release()


@timeout(240)
def test_replicas_that_the_previous_release_has_served_are_scanned(box):
    check_scan_after(box, release_without_index(), "replica3")


@timeout(240)
def test_fragments_that_the_previous_release_has_served_are_scanned(box):
    check_scan_after(box, release_without_index(), "disperse")
