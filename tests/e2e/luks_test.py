"""The guide's procedures for bricks on LUKS. They need a kernel with device-mapper."""

import os
import uuid
from pathlib import Path

from lib.case import Skipped, timeout
from lib.encryption import GUIDE, QUICK_START, do, has_secret, write_secret
from lib.manual import SERVERS, Site
from lib.shell import run, wait_for


class LuksSite(Site):
    """The hosts share one kernel, so each needs a name of its own for the mapping."""

    def __init__(self, box):
        self.mappings = {name: f"test_{uuid.uuid4().hex}" for name in (*SERVERS, "client1")}
        super().__init__(box)

    def shell(self, name, command, uid=0):
        command = command.replace("disk1_crypt", self.mappings[name])
        if command.startswith("cryptdisks_"):
            command += " && dmsetup mknodes"  # the hosts have no udev
        return super().shell(name, command, uid)

    def close_mappings(self):
        """The kernel removes each of them when its file system is unmounted at the end of the test."""
        for mapping in self.mappings.values():
            if os.path.exists(f"/dev/mapper/{mapping}"):
                run(["cryptsetup", "close", "--deferred", mapping])


@timeout(1200)
def test_bricks_on_luks(box):
    run(["modprobe", "dm-crypt"], check=False)  # it may be built in
    if "device-mapper" not in Path("/proc/misc").read_text():
        raise Skipped("this kernel has no device-mapper")
    site = LuksSite(box)
    try:
        site.follow(GUIDE, "Prepare an encrypted disk")
        for heading in ("3. Form the pool", "4. Create and start the volume", "5. Mount the volume"):
            site.follow(QUICK_START, heading)
        site.follow(GUIDE, "Require encryption")
        write_secret(site, "/mnt/data", "256K")
        assert has_secret(site.nodes["server2"].file("/srv/disk1/data"))
        site.follow(GUIDE, "Change a key")

        site.follow(GUIDE, "Lock a disk")
        assert not has_secret(do(site, "server2", "echo /dev/sdX").strip())
        do(site, "client1", "echo missed > /mnt/data/while-locked")
        assert "is still offline" in do(site, "server1", "gluster volume start data force")
        assert do(site, "server2", "ls -A /srv/disk1") == ""
        site.follow(GUIDE, "Unlock a disk")
        wait_for("the heal", lambda: site.shell("server2", "cat /srv/disk1/data/while-locked") == (0, "missed\n"),
                 timeout_s=200, poll_s=1)
    finally:
        site.close_mappings()
