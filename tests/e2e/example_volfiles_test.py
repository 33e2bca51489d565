"""The volfiles in volfiles/examples mount without glusterd, and store a file on as many bricks as they say."""

import os
import re
from pathlib import Path

from lib.case import timeout
from lib.mount import Mount

EXAMPLES = Path(__file__).resolve().parents[2] / "volfiles/examples"
SIZE = 1 << 20

# The size of one file on each brick that has it, in descending order.
STORED = {
    "distribute": [SIZE],
    "replicate": [SIZE] * 3,
    "arbiter": [SIZE, SIZE, 0],
    "disperse": [SIZE // 2] * 3,
    "stripe": [SIZE // 2] * 2,
    "distributed-replicate": [SIZE] * 3,
    "distributed-disperse": [SIZE // 2] * 3,
    "striped-replicate": [SIZE // 2] * 6,
}


def start_brick(node, example, directory, port):
    """Runs the brick that `example` needs on `node`. Only its directory and port are changed."""
    name = "arbiter-brick.vol" if (example, node.name) == ("arbiter", "node3") else "brick.vol"
    directory.mkdir()
    volfile = directory.with_suffix(".vol")
    volfile.write_text((EXAMPLES / name).read_text().replace("/srv/brick", str(directory)).replace("49152", port))
    node.run([node.product.program("glusterfsd"), "--volfile", volfile])


def mount_example(box, example, store, port):
    """Starts the bricks of `example` and mounts it. Returns the mount and the bricks' directories."""
    text = (EXAMPLES / f"{example}.vol").read_text().replace("49152", port)
    bricks = []
    for node in box.nodes:
        text, uses = re.subn(f"remote-host {node.name}$", f"remote-host {node.address}", text, flags=re.M)
        if uses:
            bricks.append(store / f"{example}-{node.name}")
            start_brick(node, example, bricks[-1], port)
    volfile, point, client = store / f"{example}.vol", box.new_mount_point(), box.nodes[0]
    volfile.write_text(text)
    client.run([client.product.program("glusterfs"), "--volfile", volfile, point])
    box.mounts.append(Mount(client, point))
    return box.mounts[-1], bricks


@timeout(180)
def test_every_example_mounts_and_stores_a_file(box):
    # thin_arbiter_test.py runs the volfile of the thin arbiter.
    assert {path.stem for path in EXAMPLES.iterdir()} == {*STORED, "brick", "arbiter-brick", "thin-arbiter"}
    for _ in range(6):
        box.node(glusterd=False)
    store, content = box.new_store(), os.urandom(SIZE)
    for port, (example, expected) in enumerate(STORED.items(), 49152):
        mount, bricks = mount_example(box, example, store, str(port))
        (mount / "file").write_bytes(content)
        with open(mount / "file", "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            assert file.read() == content, example
        mount.unmount()
        sizes = [(brick / "file").stat().st_size for brick in bricks if (brick / "file").exists()]
        assert sorted(sizes, reverse=True) == expected, (example, sizes)
