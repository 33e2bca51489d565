"""Servers whose names lead to public addresses that are on none of their interfaces."""

from e2e.doctor_test import texts
from lib.case import timeout
from lib.credentials import refusal
from lib.pool import connected
from lib.rebalance import wait_until_done
from lib.shell import run, wait_for
from lib.volume import Volume


def translated_nodes(box, count):
    """The sandbox is the router. It does not send a node's packets back to that node."""
    nodes = [box.node(glusterd=False) for _ in range(count)]
    hosts = box.scratch / "hosts"
    hosts.write_text("127.0.0.1 localhost\n10.97.0.9 stranger\n"
                     + "".join(f"10.97.0.{node.index} public{node.index}\n" for node in nodes))
    run(["sysctl", "-qw", "net.ipv4.ip_forward=1",
         *(f"net.ipv4.conf.{one}.send_redirects=0" for one in ("all", "br0"))])
    for node in nodes:
        public = f"10.97.0.{node.index}"
        node.run(["mount", "--bind", hosts, "/etc/hosts"])
        node.run(["ip", "route", "add", "10.97.0.0/24", "via", "10.98.0.254"])
        node.run(["ip", "route", "add", "unreachable", public])
        run(["iptables", "-t", "nat", "-A", "PREROUTING", "-d", public, "-j", "DNAT", "--to", node.address])
        run(["iptables", "-t", "nat", "-A", "POSTROUTING", "-s", node.address, "-j", "SNAT", "--to", public])
        node.start_glusterd()
    return nodes


@timeout(300)
def test_a_pool_uses_its_public_names(box):
    first, second = nodes = translated_nodes(box, 2)
    store = box.new_store(kind="dir")
    said = refusal(first.gluster, "volume", "create", "vol", f"public1:{store}/a", "force")
    assert "resolves to 10.97.0.1, which is neither this node nor a peer" in said, "a node in no pool has no name"
    first.gluster("peer", "probe", "public2", "token", second.gluster("peer", "accept").stdout.split()[-1])
    wait_for("the pool", lambda: all(connected(node) == 1 for node in nodes))
    assert "not needed" in first.gluster("peer", "probe", "public1").stdout
    assert "public1 leads to 10.97.0.1" in texts(first, "names", "note") and not texts(first, "names")

    first.gluster("volume", "create", "vol", "replica", "2", f"public1:{store}/a", f"public2:{store}/b", "force")
    first.gluster("volume", "start", "vol")
    for words in (("add-brick", "vol", f"stranger:{store}/c", f"public2:{store}/d"),
                  ("replace-brick", "vol", f"public1:{store}/a", f"stranger:{store}/c", "commit")):
        assert "stranger resolves to 10.97.0.9" in refusal(first.gluster, "volume", *words, "force")
    mount = first.mount(first, "vol")
    names = [str(number) for number in range(12)]
    for name in names:
        (mount / name).write_text(name)
    assert all((store / brick / name).read_text() == name for brick in "ab" for name in names)

    second.gluster("volume", "replace-brick", "vol", f"public2:{store}/b", f"10.97.0.2:{store}/c", "commit", "force")
    wait_for("self-heal", lambda: all((store / "c" / name).read_text() == name for name in names), timeout_s=120)
    first.gluster("volume", "add-brick", "vol", f"public1:{store}/d", f"public2:{store}/e", "force")
    first.gluster("volume", "rebalance", "vol", "start", "force")
    assert wait_until_done(Volume(first, "vol", store / "a"), "rebalance", "vol")["failures"] == "0"
    assert [(mount / name).read_text() for name in names] == names
    assert not texts(first, "ports") and not texts(first, "names")
