"""A new glusterd manages brick processes that still run the previous release."""

from lib.case import timeout
from lib.pool_faults import health
from lib.quota import quota, used
from lib.shell import wait_for
from lib.volume import Volume
from upgrade.previous import previous_release


def statedumps(node):
    return list(node.file("/run/gluster").glob("*.dump.*"))


@timeout(240)
def test_old_bricks_get_no_request_that_they_mistake_for_a_statedump(box):
    node = box.node(previous_release())
    has_quota = any(node.product.installed().glob("lib/**/features/accounting.so"))
    volume = Volume.create(node, form=("replica", "3"), bricks=3)
    pids = [volume.brick_pid(index) for index in range(3)]
    node.kill_glusterd()
    node.install(box.ours)
    node.start_glusterd()
    wait_for("the old bricks", lambda: all(volume.is_brick_up(index) for index in range(3)))

    quota(volume, "enable")
    limit = quota(volume, "limit-usage", "/", "1GB", check=False)
    snapshot = node.gluster("snapshot", "create", "snap", volume.name, "no-timestamp", check=False)
    bitrot = node.gluster("volume", "bitrot", volume.name, "enable", check=False)
    bricks = health(node)[1]["volumes"][0]["sets"][0]["bricks"]
    assert statedumps(node) == []
    assert [brick["state"] for brick in bricks] == ["online"] * 3
    assert [volume.brick_pid(index) for index in range(3)] == pids
    # These three features were introduced together.
    for result in (limit, snapshot, bitrot):
        if has_quota:
            assert result.returncode == 0, result
        else:
            assert "runs an earlier release" in result.stdout + result.stderr, result

    node.gluster("volume", "statedump", volume.name)
    assert len(statedumps(node)) == 3

    volume.stop()
    volume.start()
    quota(volume, "limit-usage", "/", "2GB")
    (node.mount(node, volume.name) / "file").write_bytes(bytes(1 << 20))
    wait_for("the usage", lambda: used(volume, "/") >= 1 << 20, poll_s=0.5)
