"""Clients of both products on one volume, served by either: each reads what the other writes."""

from interop import pairs
from lib.case import timeout


def test_trees_on_our_volume(box):
    pairs.check_trees(pairs.Pair(box, box.ours))


def test_trees_on_their_volume(box):
    pairs.check_trees(pairs.Pair(box, box.theirs))


def test_changes_on_our_volume(box):
    pairs.check_changes(pairs.Pair(box, box.ours))


def test_changes_on_their_volume(box):
    pairs.check_changes(pairs.Pair(box, box.theirs))


def test_xattrs_and_acls_on_our_volume(box):
    pairs.check_xattrs_and_acls(pairs.Pair(box, box.ours))


def test_xattrs_and_acls_on_their_volume(box):
    pairs.check_xattrs_and_acls(pairs.Pair(box, box.theirs))


def _check_locks(pair):
    pairs.check_range_locks(pair)
    pairs.check_blocking_locks(pair)
    pairs.check_flock(pair)
    pairs.check_counting(pair)
    pairs.check_locks_of_a_dead_client(pair, pair.theirs, pair.ours)


def test_locks_on_our_volume(box):
    _check_locks(pairs.Pair(box, box.ours))


def test_locks_on_their_volume(box):
    _check_locks(pairs.Pair(box, box.theirs))


def test_their_volume_drops_locks_of_our_dead_client(box):
    pair = pairs.Pair(box, box.theirs)
    pairs.check_locks_of_a_dead_client(pair, pair.ours, pair.theirs)


@timeout(300)
def test_real_programs_on_our_volume(box):
    pairs.check_work(pairs.Pair(box, box.ours))


@timeout(600)
def test_real_programs_on_their_volume(box):
    pairs.check_work(pairs.Pair(box, box.theirs))
