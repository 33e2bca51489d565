"""Runs one row of the table."""

import contextlib

from lib import crashes
from lib.pairs import workload
from lib.pairs.events import EVENTS
from lib.pairs.features import FEATURES
from lib.pairs.readers import READERS
from lib.pairs.site import TREE, Site, is_redundant
from lib.pairs.witness import Witness


def check_recovery(site, features):
    """After heal, every set of every class must survive the loss of as many bricks as its redundancy."""
    site.event.before_recovery(site)
    for mount in [mount for mount in site.box.mounts if mount.node in (site.client, site.node)]:
        mount.unmount()
    sets = list(site.sets())
    if any(len(positions) > 1 for geometry, _ in sets for positions in geometry.losses):
        site.set(("cluster.quorum-type", "none"))  # so that a single replica can be read
    for turn in range(max(len(geometry.losses) for geometry, _ in sets)):
        site.volume.start("force")
        site.heal()
        for feature in features:
            feature.wait_for_repairs(site)
        lost = [first + position for geometry, first in sets
                for position in geometry.losses[turn % len(geometry.losses)]]
        for index in lost:
            site.volume.kill_brick(index=index)
        what, mount = f"after heal, without the bricks {lost}", site.mount(site.client)
        site.assert_equals_model(what, mount / TREE)
        site.witness.check_files(what, mount)
        mount.unmount()


def change_tree(site, features, changes):
    workload.change(site.model, changes)
    with contextlib.ExitStack() as stack:
        for feature in features:
            stack.enter_context(feature.acting(site))
        workload.change(site.writer / TREE, changes, site.event.attempt)


def run_row(box, row, event=None):
    """`event` replaces that of the row."""
    event, reader = event or EVENTS[row.event](), READERS[row.reader]()
    features = [feature() for name, feature in FEATURES.items() if name in row.features]
    needs_disk = any(one.needs_disk for one in (event, *features))
    site = Site(box, row.volume_type, row.sharding == "sharded", event, needs_disk)
    site.set(*(option for one in (event, *features) for option in one.options))
    site.volume.start()
    for feature in features:
        feature.switch_on(site)
    site.mount_writer()

    workload.build(site.model)
    workload.build(site.writer / TREE)
    for feature in features:
        feature.prove(site)

    second = site.mount(event.second_host(site))
    site.witness = Witness(site.writer, second, event.write_errors, event.listing_errors)
    event.before_changes(site)
    change_tree(site, features, workload.HALVES[0])
    event.halfway(site)
    change_tree(site, features, workload.HALVES[1])
    event.after_changes(site)
    site.witness.end()
    site.witness.check_files("the second client", second)
    second.unmount()

    reader.prepare(site)
    event.before_reading(site)
    site.assert_equals_model(row.reader, reader.tree(site))
    site.assert_equals_model("the writer's mount", site.writer / TREE)
    for feature in features:
        feature.check(site)
    if is_redundant(row.volume_type):
        check_recovery(site, features)
    assert not crashes.of_daemons(box.scratch)
