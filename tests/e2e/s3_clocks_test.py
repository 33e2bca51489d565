"""One node or mount with a wrong clock cannot make the gateway delete anything early."""

import os
import time

from e2e.s3_lifecycle_test import has_passed
from lib import s3
from lib.case import timeout
from lib.clocks import DAY, NodeClock
from lib.pool import PoolVolume, connected, make_pool
from lib.s3_locks import WITH_LOCK, locked, set_default
from lib.s3_policies import set_policy, statement
from lib.s3_rules import PAST, after_days, rule, set_rules
from lib.s3_versions import delete_version, put_version
from lib.s3_wire import entries, refused, upload_form
from lib.shell import wait_for, wait_for_daemon


def pool_with_gateways(box, count, *form):
    """Returns the volume, the clock of its first node, a Client of that node, and a Client of the second node."""
    nodes = make_pool(box, count)
    clock = NodeClock(nodes[0])
    wait_for_daemon("the pool", lambda: all(connected(node) == count - 1 for node in nodes))
    volume = PoolVolume.across(nodes, *form)
    gateway, client = s3.with_bucket(volume)
    client.put("/locked", headers=WITH_LOCK)
    return volume, clock, client, gateway.client(client.key, nodes[1])


def check_slow_clock_dates_nothing(box, count, *form):
    _, clock, client, other = pool_with_gateways(box, count, *form)
    set_default(client, "/locked", "<Mode>COMPLIANCE</Mode><Days>30</Days>")
    kept = put_version(client, "/locked/a", b"data")
    set_policy(client, "/locked", statement("Allow", "*", "PutObject", "locked/form"))
    with clock.wrong_by(-40 * DAY, client):
        visitor = s3.Client(client.host, client.port, None)
        refused(visitor, 503, "ServiceUnavailable", "POST", "/locked", **upload_form("form", "data"))
        for method, path in ("PUT", "/locked/b"), ("PUT", "/bucket/b"), ("DELETE", "/locked/a"):
            assert b"clock" in refused(client, 503, "ServiceUnavailable", method, path).body
        assert client.get("/locked/a") == b"data"
    with clock.wrong_by(-600):
        client.put("/bucket/b")
    delete_version(other, "/locked/b", put_version(client, "/locked/b"), 403)
    delete_version(other, "/locked/a", kept, 403)


@timeout(120)
def test_a_gateway_whose_clock_is_behind_dates_nothing_on_replica_3(box):
    check_slow_clock_dates_nothing(box, 3, "replica", "3")


@timeout(120)
def test_a_gateway_whose_clock_is_behind_dates_nothing_on_two_nodes(box):
    check_slow_clock_dates_nothing(box, 2)


@timeout(120)
def test_one_node_whose_clock_is_ahead_does_not_stop_the_other_gateways(box):
    _, clock, _, other = pool_with_gateways(box, 3, "replica", "3")
    with clock.wrong_by(40 * DAY):
        other.put("/bucket/a")


@timeout(120)
def test_a_node_whose_clock_is_ahead_deletes_nothing_from_its_own_brick(box):
    _, clock, client, other = pool_with_gateways(box, 2)
    ids = [put_version(other, f"/locked/{number}", headers=locked()) for number in range(12)]
    for number in range(12):
        other.put(f"/bucket/{number}")
    with clock.wrong_by(40 * DAY, client):
        for number, version in enumerate(ids):
            delete_version(client, f"/locked/{number}", version, 403)
        set_rules(client, "/bucket", rule("", after_days(30)))
        time.sleep(2)
    assert len(other.listing("/bucket")) == 12


@timeout(120)
def test_a_new_file_from_a_mount_whose_clock_is_behind_does_not_expire(box):
    volume, _, client, _ = pool_with_gateways(box, 3, "replica", "3")
    host = box.node()
    clock = NodeClock(host)
    with clock.wrong_by(-40 * DAY):
        mount = clock.mount(volume)
        for name in ("new", "dated"):
            (mount / "bucket" / name).write_text("data")
        os.utime(mount / "bucket/new", 2 * (time.time() - 40 * DAY,))  # as a client of GlusterFS dates it
        mount.unmount()
    set_rules(client, "/bucket", rule("", after_days(30)), rule("<Prefix>dated</Prefix>", PAST))
    wait_for("the pass", lambda: has_passed(volume.bricks[0] / "bucket"), timeout_s=30)
    assert list(client.listing("/bucket")) == ["new"]


@timeout(120)
def test_a_listing_with_a_clock_that_is_ahead_leaves_running_uploads_alone(box):
    volume, clock, client, other = pool_with_gateways(box, 2, "replica", "2")
    slow = other.begin("PUT", "/bucket/slow", s3.MIB)
    wait_for("the temporary file", lambda: all(entries(brick / "bucket") for brick in volume.bricks))
    with clock.wrong_by(2 * DAY, client):
        client.listing("/bucket")
    slow.send(bytes(s3.MIB))
    assert s3.finish(slow).status == 200
