"""Checksums keep a network that damages messages from damaging files (docs/internals/wire-protocol.md)."""

import random
import re
import subprocess
import sys
from pathlib import Path

from lib.case import only_ashlar
from lib.mount import Mount
from lib.volume import Volume

MIB = 1 << 20
PROXY_PORT = 24100
VOLFILE = """volume leaf
  type protocol/client
  option remote-host 127.0.0.1
  option remote-port {port}
  option remote-subvolume {brick}
  option ashlar.near-links off
  option ashlar.near-reads off
end-volume
"""


def test_data_arrives_intact_through_a_proxy_that_flips_bits(box):
    node = box.node()
    volume = Volume.create(node)
    only_ashlar(volume, "has no checksums on the wire")
    port = re.search(r"<tcp>(\d+)", node.gluster("volume", "status", volume.name, "--xml").stdout)[1]
    program = Path(__file__).parent / "programs/flipping_proxy.py"
    proxy = node.start([sys.executable, program, str(PROXY_PORT), port, str(10 * MIB)], stdout=subprocess.PIPE)
    try:
        assert proxy.stdout.readline().strip()
        volfile, mount = box.local("volfile") / "proxy.vol", Mount(node, box.new_mount_point())
        volfile.write_text(VOLFILE.format(port=PROXY_PORT, brick=volume.brick))
        node.run([node.product.program("glusterfs"), "--volfile", volfile, "--direct-io-mode=yes", mount.path])
        box.mounts.append(mount)
        data = random.randbytes(100 * MIB)
        (mount / "f").write_bytes(data)
        assert (volume.brick / "f").read_bytes() == data
        assert (mount / "f").read_bytes() == data
        mount.unmount()
    finally:
        proxy.kill()
    flips = str(proxy.communicate()[0])
    assert flips.count("request") >= 10 and flips.count("reply") >= 10


def test_they_are_on_by_default_except_on_a_local_link(box):
    node = box.node()
    volume = Volume.create(node)
    only_ashlar(volume, "has no checksums on the wire")

    def has_checksums():
        pid = node.mount(node, volume.name).client_pid()
        return re.search(r"^checksums=(\d)", volume.statedump(pid), re.M)[1] == "1"

    assert not has_checksums()
    volume.set("client.near-links", "off")
    assert has_checksums()
    volume.set("network.checksums", "off")
    assert not has_checksums()
