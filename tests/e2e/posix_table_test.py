"""A mount answers thousands of questions as the brick's own file system does (tests/posix).

What differs stands in docs/reference/posix.md, with its reason. `tests/posix/products.py` prints all of it.
"""

import compare
from lib.case import Skipped, timeout


def _differences(box, **part):
    if not box.ours.is_ashlar:
        raise Skipped("docs/reference/posix.md explains the differences of Ashlar; see tests/posix/products.py")
    # XFS answers one row otherwise than other file systems; docs/reference/posix.md names it.
    expected = compare.answers_of(box.new_store(kind="dir"), **part)
    _, mount = box.mounted_volume("acl", store=box.new_store(kind="dir"))
    found = compare.answers_of(mount.path, **part)
    assert len(found) > 1000, f"only {len(found)} rows"
    return compare.differences(expected, found)


def test_quick_rows(box):
    unexplained, _ = compare.sort_out(_differences(box, quick=True))
    assert not unexplained, "\n".join(compare.describe(unexplained))


@timeout(900)
def test_every_row(box):
    unexplained, stale = compare.sort_out(_differences(box))
    assert not unexplained, "\n".join(compare.describe(unexplained))
    assert not stale, f"docs/reference/posix.md explains what does not differ: {stale}"
