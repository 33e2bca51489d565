"""Thousands of random operations, each compared with what a local file system answers.

ASHLAR_SEEDS=FIRST-LAST chooses the seeds; without it one runs.
"""

import dataclasses
import os
import shutil

from lib import random_ops, users, workloads
from lib.case import quick, timeout
from lib.random_draws import CloseToOpenDraw, UsersDraw
from lib.random_ops import Comparison, Side

STEPS = 1500
STEPS_OF_USERS = 400
FRESH = "entry-timeout=0,attribute-timeout=0"

TWO_BY_THREE = {"form": ("replica", "3"), "bricks": 6}
FOUR_PLUS_TWO = {"form": ("disperse", "6", "redundancy", "2"), "bricks": 6}
SHARDED = (("features.shard", "on"), ("features.shard-block-size", "4MB"))


def seeds():
    first, _, last = os.environ.get("ASHLAR_SEEDS", "1").partition("-")
    return range(int(first), int(last or first) + 1)


def compare(box, mounts):
    for seed in seeds():
        for mount in mounts[:1]:
            (mount / f"seed{seed}").mkdir()
        random_ops.compare(
            box.local(f"seed{seed}"), [mount / f"seed{seed}" for mount in mounts], seed, STEPS
        )


@quick
@timeout(3600)
def test_one_brick_answers_as_a_local_file_system(box):
    _, mount = box.mounted_volume()
    compare(box, [mount])


@timeout(3600)
def test_two_clients_of_a_replicated_volume_see_one_file_system(box):
    volume, first = box.mounted_volume(
        FRESH, workloads.COHERENT, form=("replica", "3"), bricks=3
    )
    compare(box, [first, volume.node.mount(volume.node, volume.name, FRESH)])


@timeout(3600)
def test_two_clients_of_a_distributed_volume_see_one_file_system(box):
    volume, first = box.mounted_volume(FRESH, workloads.COHERENT, bricks=3)
    compare(box, [first, volume.node.mount(volume.node, volume.name, FRESH)])


# --- Several users ----------------------------------------------------------------------------------


def folders_for_users(box, *mounts):
    """Yields, for each seed: the seed, a local folder, and a folder of the volume as each of `mounts` shows it."""
    for seed in seeds():
        local, inside = box.local(f"seed{seed}"), [mount / f"seed{seed}" for mount in mounts]
        inside[0].mkdir()
        for folder in (local, inside[0]):
            folder.chmod(0o777)
        yield seed, local, inside
        for folder in (local, inside[0]):
            shutil.rmtree(folder)


def compare_as_users(box, acls=True, volume_options=(), **form):
    _, mount = box.mounted_volume("acl" if acls else "", volume_options, **form)
    for seed, local, inside in folders_for_users(box, mount):
        comparison = Comparison(Side([local], acls), Side(inside, acls), seed)
        comparison.run(UsersDraw(seed, local, acls), STEPS_OF_USERS)


@timeout(3600)
def test_users_on_one_brick(box):
    compare_as_users(box)


@timeout(3600)
def test_users_on_a_mount_without_acls(box):
    compare_as_users(box, acls=False, bricks=3)


@quick
@timeout(3600)
def test_users_on_two_by_three(box):
    compare_as_users(box, **TWO_BY_THREE)


@timeout(3600)
def test_users_on_four_plus_two(box):
    compare_as_users(box, **FOUR_PLUS_TWO)


@timeout(3600)
def test_users_on_a_sharded_volume(box):
    compare_as_users(box, volume_options=SHARDED, bricks=2)


@timeout(3600)
def test_users_on_a_striped_volume(box):
    compare_as_users(box, form=("stripe", "2"), bricks=4)


class CheckedByBricksAlone(Side):
    """The bricks make all decisions, as they do for libgfapi.

    Users have capabilities with which the kernel allows everything, and the bricks disregard these because the volume
    has root-squash. The first root is a mount for root, with no-root-squash; the second is for the users.
    """

    BYPASS = (users.CAP_CHOWN, users.CAP_DAC_OVERRIDE, users.CAP_DAC_READ_SEARCH, users.CAP_FOWNER, users.CAP_MKNOD)

    def perform(self, step):
        self.turn = 0 if step.user == users.ROOT else 1
        return super().perform(dataclasses.replace(step, user=step.user.having(*self.BYPASS)))

    def agree(self, step, found, expected):
        # Where a request has two faults, the kernel now reports the one that is no matter of permissions.
        other_faults = ("ENOENT", "EEXIST", "EISDIR", "ENOTDIR", "ENOTEMPTY", "EINVAL", "ELOOP", "EOPNOTSUPP")
        if step.operation == "link":
            other_faults += ("EPERM",)  # the source is a directory
        return found == expected or (expected in ("EACCES", "EPERM") and found in other_faults)

    def trees(self):
        self.turn = 0
        yield self.tree()


def compare_decisions_of_bricks(box, volume_options=(), **form):
    options = (("server.root-squash", "on"), *volume_options)
    volume, for_root = box.mounted_volume(f"acl,no-root-squash,{FRESH}", options, **form)
    for_users = volume.node.mount(volume.node, volume.name, f"acl,gid-timeout=0,{FRESH}")
    for seed, local, inside in folders_for_users(box, for_root, for_users):
        comparison = Comparison(Side([local], acls=True), CheckedByBricksAlone(inside, acls=True), seed)
        comparison.run(UsersDraw(seed, local, capabilities=False), STEPS_OF_USERS)


@timeout(3600)
def test_bricks_alone_decide_on_a_distributed_volume(box):
    compare_decisions_of_bricks(box, bricks=3)


@timeout(3600)
def test_bricks_alone_decide_on_two_by_three(box):
    compare_decisions_of_bricks(box, **TWO_BY_THREE)


@timeout(3600)
def test_bricks_alone_decide_on_four_plus_two(box):
    compare_decisions_of_bricks(box, **FOUR_PLUS_TWO)


@timeout(3600)
def test_bricks_alone_decide_on_a_sharded_volume(box):
    compare_decisions_of_bricks(box, SHARDED, bricks=2)


@timeout(3600)
def test_bricks_alone_decide_on_a_striped_volume(box):
    compare_decisions_of_bricks(box, form=("stripe", "2"), bricks=4)


# --- Close-to-open order, with all caches at their defaults --------------------------------------


class SeenByOpen(Side):
    def tree(self):
        """Listings and stat may be cached, so this compares only what opening each name shows."""
        return {name: self.perform(random_ops.Step("read", (name,))) for name in random_ops.NAMES}


def compare_close_to_open(box, volume_options=(), **form):
    volume, first = box.mounted_volume("", volume_options, **form)
    second = volume.node.mount(volume.node, volume.name)
    for seed, local, inside in folders_for_users(box, first, second):
        Comparison(SeenByOpen([local]), SeenByOpen(inside), seed).run(CloseToOpenDraw(seed), STEPS_OF_USERS)


@quick
@timeout(3600)
def test_close_to_open_on_one_brick(box):
    compare_close_to_open(box)


@timeout(3600)
def test_close_to_open_on_two_by_three(box):
    compare_close_to_open(box, **TWO_BY_THREE)


@timeout(3600)
def test_close_to_open_on_four_plus_two(box):
    compare_close_to_open(box, **FOUR_PLUS_TWO)


@timeout(3600)
def test_close_to_open_on_a_sharded_volume(box):
    compare_close_to_open(box, SHARDED, bricks=2)
