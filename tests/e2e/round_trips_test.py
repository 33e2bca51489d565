"""Sequential round trips between a client and the bricks, counted by the link between them."""

import os
from concurrent.futures import ThreadPoolExecutor

from lib import tree_workloads as steps
from lib.case import only_ashlar
from lib.network import CountingClient
from lib.shell import run
from lib.volume import Volume


def test_the_link_counts_sequential_requests_and_not_parallel_ones(box):
    volume = Volume.create(box.node())
    client = CountingClient(box)
    mount = client.mount(volume)
    os.statvfs(mount.path)
    with ThreadPoolExecutor(20) as pool:
        sequential = client.round_trips(lambda: list(map(os.statvfs, [mount.path] * 20)))
        parallel = client.round_trips(lambda: list(pool.map(os.statvfs, [mount.path] * 20)))
    assert 20 <= sequential <= 22 and 1 <= parallel <= 3, (sequential, parallel)


def test_everyday_work_stays_within_its_round_trips(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    only_ashlar(volume, "needs many more round trips")
    client = CountingClient(box)
    # A fixed cost for each level of a tree needs a large tree to spread over.
    small, large = steps.Tree(box.local("small"), 32), steps.Tree(box.local("large"), 200)
    counts = {}

    def measure(mode, tree, per_entry):
        """Runs the steps on a new mount. Each has a limit for its round trips per entry."""
        if mode != volume.get("performance.delegations"):
            volume.set("performance.delegations", mode)
        mount = client.mount(volume)
        directory = mount / f"{mode}-{tree.entries}"
        directory.mkdir(exist_ok=True)
        for step, limit in per_entry.items():
            counts[mode, step.name] = client.round_trips(lambda: tree.run(step, directory)), limit * tree.entries
        mount.unmount()

    renewals = 5 / large.entries  # of the lease; one operation per directory would already take 13
    measure("read", small, {steps.UNTAR: 3.5, steps.CHMOD: 1.5, steps.REMOVE: 2})
    local = volume.node.mount(volume.node, volume.name)
    (local / f"read-{large.entries}").mkdir()
    large.run(steps.UNTAR, local / f"read-{large.entries}")
    local.unmount()
    measure("read", large, {steps.LIST: 0.15})
    measure("read", large, {steps.READ: 0.3, steps.READ_AGAIN: renewals, steps.RSYNC: renewals})
    stream_mib = 48
    for name, words in (("write", ["if=/dev/zero", "of=stream"]), ("read", ["if=stream", "of=/dev/null"])):
        mount = client.mount(volume)
        dd = ["dd", "bs=128k", f"count={8 * stream_mib}", *words]
        counts["stream", name] = client.round_trips(lambda: run(dd, cwd=mount.path)), stream_mib / 1.5
        mount.unmount()
    copy = steps.Step("rsync, new files", 'rsync -a "$1/" tree && sync .')
    measure("write", large, {steps.UNTAR: 0.3, steps.CHMOD: 0.3, steps.REMOVE: 0.3, copy: 0.5})
    print(counts)
    assert all(count <= limit for count, limit in counts.values()), f"(round trips, limit): {counts}"
