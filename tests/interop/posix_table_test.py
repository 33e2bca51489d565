"""Ashlar and GlusterFS together answer the POSIX table no worse than GlusterFS alone."""

import compare
from lib.case import timeout


def _different_rows(box, expected, server, client):
    # With GlusterFS's open-behind, a stat right after a close sometimes fails with EBADFD, on its own bricks too.
    options = [("performance.open-behind", "off")] if client is box.theirs else []
    _, mount = box.mounted_volume("acl", options, server=server, client=client)
    return {row for row, *_ in compare.differences(expected, compare.answers_of(mount.path, quick=True))}


@timeout(900)
def test_pairs_differ_no_more_than_glusterfs(box):
    expected = compare.answers_of(box.new_store(), quick=True)
    alone = _different_rows(box, expected, box.theirs, box.theirs)
    assert alone, "GlusterFS 10.3 is known to differ: was it GlusterFS?"
    for server, client in ((box.ours, box.theirs), (box.theirs, box.ours)):
        more = _different_rows(box, expected, server, client) - alone
        assert not more, f"{client.name} on {server.name}:\n" + "\n".join(sorted(more))
