"""A replicated volume with many files to heal, and `volume heal VOLUME progress`."""

import json

from lib.shell import wait_for
from lib.volume import Volume


def progress(volume):
    out = volume.node.gluster("volume", "heal", volume.name, "progress", "--json").stdout
    return json.loads(out)["healProgress"]["set"][0]


def write_files(mount, numbers, data):
    for number in numbers:
        with open(mount / str(number), "r+b") as file:
            file.write(data)


def volume_with_backlog(box, files, at_risk=0):
    """A volume whose third brick is behind on all files, and whose second on `at_risk` further ones."""
    options = [("cluster.quorum-type", "none"), ("cluster.self-heal-daemon", "off")]
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3, options=options)
    mount = volume.node.mount(volume.node, volume.name)
    for number in range(files + at_risk):
        (mount / str(number)).touch()
    volume.kill_brick(index=2)
    write_files(mount, range(files + at_risk), b"2" * 65536)
    if at_risk:
        volume.kill_brick(index=1)
        write_files(mount, range(files, files + at_risk), b"1" * 65536)
    volume.start("force")
    volume.wait_for_bricks(mount, 3)
    return volume, mount


def start_heal(volume):
    volume.set("cluster.self-heal-daemon", "on")
    wait_for("the launch", lambda: volume.node.gluster("volume", "heal", volume.name, check=False).returncode == 0)


def wait_until_half_healed(volume, files):
    """Returns the first progress report in which at most half of `files` are left."""

    def half_way():
        now = progress(volume)
        return now if now["files"] <= files // 2 else None

    return wait_for("half of the heal", half_way, timeout_s=600)
