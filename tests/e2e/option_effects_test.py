"""The options for logs and statedumps take effect, and volumes that carry an unbuilt option still serve."""

import os
import re
import shutil
import signal
import socket
from pathlib import Path

from lib.case import timeout
from lib.shell import wait_for
from lib.volume import Volume


def replica(box, **more):
    return Volume.create(box.node(), form=("replica", "3"), bricks=3, **more)


def brick_log(volume):
    return next((volume.node.logs / "bricks").glob("*.log")).read_text()


def test_statedumps_go_to_the_chosen_directory(box):
    volume, dumps = Volume.create(box.node()), box.new_store()
    node = volume.node
    refused = node.gluster("volume", "set", "vol", "server.statedump-path", dumps / "missing", check=False)
    assert "a directory that exists" in refused.stderr
    volume.set("server.statedump-path", str(dumps))
    wait_for("the new volfile", lambda: "new options are in force" in brick_log(volume))
    node.gluster("volume", "statedump", "vol")
    wait_for("a dump by command", lambda: list(dumps.glob("*.dump.*")))[0].unlink()
    os.kill(volume.brick_pid(), signal.SIGUSR1)
    wait_for("a dump by signal", lambda: list(dumps.glob("*.dump.*")))


def test_a_mount_keeps_its_log_level_and_dumps_without_a_run_directory(box):
    volume = Volume.create(box.node())
    mount = volume.node.mount(volume.node, "vol", "log-level=DEBUG")
    volume.set("network.ping-timeout", "41")
    wait_for("a debug line", lambda: "option ping-timeout is 41 now" in mount.log())
    pid, run = mount.client_pid(), volume.node.file("/run/gluster")
    shutil.rmtree(run)
    os.kill(pid, signal.SIGUSR1)
    wait_for("the dump", lambda: list(run.glob(f"*.{pid}.dump.*")))


def test_bricks_log_to_syslog_or_else_to_their_file(box):
    node, path = box.node(glusterd=False), Path("/run/syslog/socket")
    # The node gets a /dev of its own, so that the host's syslog sees nothing.
    node.run(["sh", "-ec", f"mkdir /run/dev; cp -a /dev/null /dev/urandom /dev/fd /run/dev; ln -s {path} /run/dev/log; "
                           "mount --bind /run/dev /dev"])
    node.start_glusterd()
    volume = Volume.create(node, options=[("diagnostics.brick-logger", "syslog")])
    volume.set("server.gid-timeout", "1")
    wait_for("a line in the file", lambda: "new options are in force" in brick_log(volume))
    volume.node.file(path).parent.mkdir(parents=True)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as syslog:
        syslog.bind(str(volume.node.file(path)))
        syslog.settimeout(30)

        def await_line():
            while not re.fullmatch(rb"<30>glusterfsd\[\d+\]: I .* new options are in force", syslog.recv(4096)):
                pass

        volume.set("server.gid-timeout", "2")
        await_line()
        lines_in_file = brick_log(volume).count("new options are in force")
        volume.set("server.gid-timeout", "3")
        await_line()
        assert brick_log(volume).count("new options are in force") == lines_in_file
        volume.node.gluster("volume", "set", "vol", "brick-logger", "gluster-log", "brick-sys-log-level", "info")
        await_line()
        wait_for("the same line in the file",
                 lambda: brick_log(volume).count("new options are in force") > lines_in_file)


def test_the_pool_sets_local_time_and_the_level_of_daemons(box):
    node = box.node()
    node.kill_glusterd(signal.SIGTERM)
    node.run(["env", "TZ=XXX-05:30", node.product.program("glusterd"), "-p", "/run/glusterd.pid", "--global-threading"])
    hook = node.state / "hooks/1/start/post/S10test"
    hook.parent.mkdir(parents=True, exist_ok=True)
    hook.symlink_to("/bin/true")
    node.gluster("volume", "set", "all", "cluster.localtime-logging", "enable")
    volume = Volume.create(node, form=("replica", "3"), bricks=3)
    assert " +0530] " in brick_log(volume)
    wait_for("the hook's line", lambda: re.search(r"\+0530\] I .* ran hook", (node.logs / "glusterd.log").read_text()))
    node.gluster("volume", "set", "all", "cluster.daemon-log-level", "debug")
    wait_for("a debug line", lambda: "] D [" in (node.logs / "glustershd.log").read_text())


def test_settings_that_depend_on_the_volume(box):
    volume = replica(box, start=False, options=[("cluster.granular-entry-heal", "off")])
    node = volume.node
    assert volume.get("cluster.granular-entry-heal") == "disable"
    volume.start()
    assert node.gluster("volume", "set", "vol", "cluster.granular-entry-heal", "on", check=False).returncode != 0
    assert "until cluster.quorum-count" in node.gluster("volume", "set", "vol", "cluster.quorum-type", "fixed").stderr
    (node.mount(node, "vol") / "file").write_text("data")
    assert "from 1 to 3" in node.gluster("volume", "set", "vol", "cluster.quorum-count", "4", check=False).stderr
    assert "is not dispersed" in node.gluster("volume", "set", "vol", "disperse.quorum-count", "2").stderr
    volume.kill_brick()
    volume.restart_brick()
    assert "not connected" not in node.gluster("volume", "heal", "vol", "info").stdout


def test_a_volume_that_carries_unbuilt_options_mounts(box):
    volume = replica(box, start=False)
    node = volume.node
    node.kill_glusterd(signal.SIGTERM)
    with open(node.state / "vols/vol/info", "a") as info:
        info.write("cluster.halo-enabled=yes\ndiagnostics.fop-sample-interval=1\n")
    node.start_glusterd()
    volume.start()
    (node.mount(node, "vol") / "file").write_text("data")
    assert volume.get("cluster.halo-enabled") == "yes"


@timeout(120)
def test_listing_a_directory_keeps_a_mount_near_its_lru_limit(box):
    volume = Volume.create(box.node())
    writer = volume.node.mount(volume.node, "vol")
    for number in range(1500):
        os.mknod(writer / f"f{number}")
    mount = volume.node.mount(volume.node, "vol", "lru-limit=100")
    volume.node.run(["ls", "-l", mount.path])

    def nodes():
        for old in volume.node.file("/run/gluster").glob("*.dump.*"):
            old.unlink()
        return int(re.search(r"^nodes=(\d+)", volume.statedump(mount.client_pid()), re.M)[1])

    wait_for("the kernel to drop inodes", lambda: nodes() <= 200, timeout_s=10)
    assert nodes() >= 30, "the mount has evicted far more than its limit requires"


def test_top_measures_a_large_block_with_a_small_buffer(box):
    volume = Volume.create(box.node())
    volume.node.gluster("volume", "top", "vol", "read-perf", "bs", str(150 << 20), "count", "1")
    peak_kib = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{volume.brick_pid()}/status").read_text())[1]
    assert int(peak_kib) < 100 << 10
