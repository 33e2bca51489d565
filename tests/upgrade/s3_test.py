"""The S3 gateway in a pool that still has a node of the previous release, and after that node's upgrade."""

from lib import s3
from lib.case import Inapplicable, timeout
from lib.pool import PoolVolume, connected, kill_host, probe
from lib.s3_policies import POLICY, policy, statement
from lib.shell import wait_for
from upgrade.previous import only_before_0_2, previous_pool_version, previous_release


@timeout(180)
def test_s3_is_refused_until_the_last_node_is_upgraded(box):
    only_before_0_2("the S3 gateway")
    old, new = nodes = [box.node(previous_release()), box.node()]
    probe(old, new)
    wait_for("the pool", lambda: all(connected(node) == 1 for node in nodes))
    volume = PoolVolume.across([new, old])
    mount = old.mount(old, "vol")
    (mount / "bucket").mkdir()
    for number in range(10):
        (mount / f"bucket/{number}").write_text(f"file {number}")
    mount.unmount()
    for words in ("s3 vol enable", "s3 vol key add anna uid 1 gid 1", "set vol s3.domain example.org"):
        refusal = new.gluster("volume", *words.split(), check=False).stderr
        assert "until all nodes are upgraded" in refusal and old.address in refusal, words
    assert s3.Gateway(volume).status() == []

    kill_host(old)
    wait_for("the node's end", lambda: not any(map(old.pids, ("glusterd", "glusterfsd", "glusterfs"))))
    old.become(box.ours)
    old.start_glusterd()
    wait_for("the bricks", lambda: volume.online() == 2)
    gateway = s3.Gateway(volume)
    wait_for("the new pool version", lambda: gateway.command("enable", check=False).returncode == 0, poll_s=0.5)
    gateway.wait_until_online()
    client = gateway.client(gateway.add_key("root", 0), old)
    assert [client.get(f"/bucket/{key}").decode() for key in client.listing("/bucket")] == [
        f"file {number}" for number in range(10)]


@timeout(180)
def test_a_policy_is_refused_until_the_last_node_is_upgraded(box):
    if previous_pool_version() < 4:
        raise Inapplicable("releases before 0.2.0 have no gateway")
    old, new = nodes = [box.node(previous_release()), box.node()]
    probe(old, new)
    wait_for("the pool", lambda: all(connected(node) == 1 for node in nodes))
    gateway = s3.Gateway.enabled(PoolVolume.across([new, old]))
    key = gateway.add_key("anna", 1000, "create-buckets")
    client, denial = gateway.client(key, new), policy(statement("Deny", "*", "GetObject", "bucket/*"))
    client.put("/bucket")
    client.put("/bucket/key", b"data")
    client.expect(501, "PUT", "/bucket", denial, query=POLICY)

    # Only glusterd restarts, so it has to replace the old gateway itself.
    old_gateway = gateway.pid(old)
    old.kill_glusterd()
    old.install(box.ours)
    old.start_glusterd()
    wait_for("the policy", lambda: client.request("PUT", "/bucket", denial, query=POLICY).status == 204, poll_s=0.5)
    wait_for("a new gateway", lambda: gateway.pid(old) not in (None, old_gateway))
    gateway.wait_until_online()
    gateway.client(key, old).expect(403, "GET", "/bucket/key")
