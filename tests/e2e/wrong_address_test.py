"""Two servers get each other's address, and their bricks have the same path (docs/internals/generations.md)."""

import os

from lib.case import quick, timeout
from lib.pool import make_pool
from lib.shell import wait_for


def resolve(node, servers):
    """Makes server0, server1 and so on lead to these nodes."""
    hosts = node.sandbox.scratch / node.name / "hosts"
    hosts.write_text("127.0.0.1 localhost\n" + "".join(f"{one.address} server{i}\n" for i, one in enumerate(servers)))
    node.run(["mount", "--bind", hosts, "/etc/hosts"])


def content_of(path):
    try:
        return path.read_bytes()
    except OSError:
        return None


def check_confused_client(box, product):
    nodes = make_pool(box, 3)
    for node in nodes:
        resolve(node, nodes * 2)
        node.run(["mkdir", "/run/disk"])
        node.run(["mount", "--bind", box.new_store(kind="dir"), "/run/disk"])
    bricks = [f"server{i}:/run/disk/brick{i // 3}" for i in range(6)]
    nodes[0].gluster("volume", "create", "vol", "disperse", "6", "redundancy", "2", *bricks, "force")
    nodes[0].gluster("volume", "start", "vol")
    data = os.urandom(100_000)
    right = nodes[0].mount(nodes[0], "vol")
    for number in range(10):
        (right / f"old{number}").write_bytes(data)
    client = box.node(product, glusterd=False)
    resolve(client, [nodes[0], nodes[2], nodes[1], *nodes])
    confused = client.mount(nodes[0], "vol")
    assert [content_of(confused / f"old{number}") == data for number in range(10)] == [True] * 10
    (confused / "new").write_bytes(data)
    assert (right / "new").read_bytes() == data
    logs = "".join(path.read_text() for path in client.logs.glob("*.log"))
    assert "the address of brick vol-client-1@" in logs and "leads to brick vol-client-2@" in logs
    wait_for("the report", lambda: "leads to brick vol-client-" in nodes[0].gluster("health", check=False).stdout)


@quick
@timeout(120)
def test_a_client_that_confuses_two_servers_reads_and_writes_no_garbage(box):
    check_confused_client(box, box.ours)
