"""Processes start and serve while their log directory accepts no file."""

from typing import Any

from lib.shell import wait_for

_LOGS = "/var/log/glusterfs"


def test_a_volume_serves_without_logs_and_health_reports_it(box: Any) -> None:
    volume, mount = box.mounted_volume(form=("replica", "3"), bricks=3)
    node = volume.node
    (mount / "file").write_text("data")
    mount.unmount()
    volume.stop()
    node.run(["mount", "-t", "tmpfs", "-o", "nr_inodes=1", "tmpfs", _LOGS])
    volume.start()
    assert (node.mount(node, volume.name) / "file").read_text() == "data"
    assert f"{_LOGS} has 0 inodes left" in node.gluster("health", check=False).stdout

    node.run(["mount", "-o", "remount,nr_inodes=1000,ro", _LOGS])
    wait_for("the report", lambda: "accepts no new file" in node.gluster("health", check=False).stdout)

    def has_brick_logs() -> bool:
        node.mount(node, volume.name).unmount()  # each brick logs its clients
        return len(list(node.file(f"{_LOGS}/bricks").glob("*.log"))) == 3

    node.run(["mount", "-o", "remount,rw", _LOGS])
    wait_for("the bricks' logs", has_brick_logs, poll_s=0.5)
    assert node.file(f"{_LOGS}/bricks").stat().st_mode & 0o777 == 0o755
