"""GlusterFS's bricks accept the writes of several MiB that Ashlar's write-behind sends."""

from e2e import merged_writes_test as merged
from lib.volume import Volume


def test_on_their_replicas(box):
    merged.check_merged_writes(Volume.create(box.node(box.theirs), **merged.REPLICA), box.node(glusterd=False))


def test_on_their_fragments(box):
    merged.check_merged_writes(Volume.create(box.node(box.theirs), **merged.DISPERSE), box.node(glusterd=False))
