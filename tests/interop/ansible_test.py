"""GlusterFS's quick start and Ansible's modules work after the manual's one preparatory step."""

import json
import re

from lib.case import Skipped, timeout
from lib.manual import Site, steps
from lib.shell import run

HOSTS = ["server1", "server2", "server3"]


def prepared_site(box):
    site = Site(box)
    consent, = (step for step in steps("docs/guide/pools.md", "Adding a node") if "accept server1" in step.command)
    for host in HOSTS[1:]:
        do(site, host, consent.command)
    return site


def do(site, host, command):
    status, output = site.shell(host, command)
    assert status == 0, f"{host}# {command}\n{output}"
    return output


def play(site, *tasks):
    """Runs the tasks, pairs of module and arguments, on server1. Returns how many changed something."""
    listed = [{f"gluster.gluster.{module}": arguments} for module, arguments in tasks]
    book = [{"hosts": "localhost", "gather_facts": False, "tasks": listed}]
    site.nodes["server1"].file("/root/book.json").write_text(json.dumps(book))
    output = do(site, "server1", "LC_ALL=C.UTF-8 ansible-playbook book.json")
    return int(re.search(r"changed=(\d+)", output)[1])


@timeout(120)
def test_the_quick_start_of_glusterfs(box):
    site = prepared_site(box)
    for host in HOSTS[1:]:
        do(site, "server1", f"gluster peer probe {host}")
    do(site, "server2", "gluster peer probe server1")
    assert "already in peer list" in do(site, "server3", "gluster peer probe SERVER2")
    do(site, "server1", "gluster volume create gv0 replica 3 server{1,2,3}:/srv/gv0 force && gluster volume start gv0")
    do(site, "client1", "mount -t glusterfs server1:/gv0 /mnt && echo hello > /mnt/copy-test")
    assert do(site, "server3", "cat /srv/gv0/copy-test") == "hello\n"
    do(site, "server2", "gluster volume status gv0 Server3:/srv/gv0/")


@timeout(400)
def test_gluster_peer_and_gluster_volume(box):
    if "gluster.gluster" not in run(["ansible-galaxy", "collection", "list"], env={"LC_ALL": "C.UTF-8"}).stdout:
        raise Skipped("this release of Ansible does not include the collection gluster.gluster")
    site = prepared_site(box)
    volume = {"name": "data", "bricks": "/srv/data", "cluster": HOSTS, "replicas": 3, "force": True, "host": "server1"}
    setup = (
        ("gluster_peer", {"state": "present", "nodes": HOSTS[1:]}),
        ("gluster_volume", {"state": "present", "options": {"network.ping-timeout": "20"}, **volume}),
    )
    assert play(site, *setup) == 2
    assert play(site, *setup) == 0
    shown = do(site, "server3", "gluster volume info data")
    assert "Status: Started" in shown and "network.ping-timeout: 20" in shown, shown
    assert 3 == play(
        site,
        ("gluster_volume", {"state": "stopped", "name": "data"}),
        ("gluster_volume", {"state": "absent", "name": "data"}),
        ("gluster_peer", {"state": "absent", "nodes": HOSTS[1:]}),
    )
    assert "Number of Peers: 0" in do(site, "server1", "gluster peer status")
