"""A volume admits only the pool, until an administrator names other hosts (docs/guide/security.md)."""

import errno
import json
import os
import re

from lib import snapshots, users
from lib.case import as_user, expect_errno, only_ashlar, quick
from lib.credentials import authorize, install, mount_with, refusal
from lib.gfapi_client import GfapiClient
from lib.pool import make_pool
from lib.shell import wait_for
from lib.volume import Volume

NOBODY = 65534


def closed_volume(box, **form):
    """Returns a volume with default options, and a host outside the pool."""
    box.keeps_default_access = True
    node = box.node()
    only_ashlar(node, "admits every host")
    return Volume.create(node, **form), box.node(glusterd=False)


def command_in(message):
    return re.search(r"'gluster (volume allow [^']*)'", message)[1].split()


def is_cut_off(mount):
    try:
        os.mkdir(mount / os.urandom(4).hex())
    except OSError:
        return True
    return False


@quick
def test_a_refusal_prints_the_command_that_admits_the_host(box):
    box.keeps_default_access = True
    nodes, client, other = make_pool(box, 2), box.node(glusterd=False), box.node(glusterd=False)
    only_ashlar(nodes[0], "admits every host")
    bricks = [f"{node.address}:{box.new_store(kind='dir')}/brick" for node in nodes]
    assert "'gluster volume allow vol ADDRESS'" in nodes[0].gluster("volume", "create", "vol", *bricks, "force").stderr
    nodes[0].gluster("volume", "start", "vol")
    mounts = [nodes[1].mount(nodes[0], "vol")]
    for number in range(8):
        (mounts[0] / f"file{number}").touch()

    for host, admin in ((client, nodes[0]), (other, nodes[1])):
        command = command_in(refusal(host.mount, nodes[0], "vol"))
        assert " ".join(command) in (nodes[0].logs / "glusterd.log").read_text()
        assert f"gluster {' '.join(command)}" in nodes[0].gluster("doctor", check=False).stdout
        assert admin.gluster(*command).stdout == "volume allow: success\n"
        mounts.append(host.mount(nodes[0], "vol"))
        assert len(os.listdir(mounts[-1].path)) == 8
    assert Volume(nodes[0], "vol", "-").get("auth.allow") == f"pool,{client.address},{other.address}"

    nodes[1].gluster("volume", "disallow", "vol", client.address)
    for node in nodes:
        wait_for("the end of its sessions", lambda node=node: f"{client.address}:" not in node.gluster(
            "volume", "status", "vol", "clients").stdout)
    mounts[1].abandon()
    assert command_in(refusal(client.mount, nodes[1], "vol"))
    assert not is_cut_off(mounts[2]) and not is_cut_off(mounts[0])


@quick
def test_the_commands_refuse_what_would_not_take_effect(box):
    volume, client = closed_volume(box, start=False, options=[("auth.reject", "10.1.1.1")])

    def edit(command, *entries):
        return volume.node.gluster("volume", command, volume.name, *entries)

    edit("allow", "10.0.0.0/24, 10.0.0.7", "/home(10.2.0.1", "10.2.0.2)", "10.0.0.7")
    listed = "pool,10.0.0.0/24,10.0.0.7,/home(10.2.0.1|10.2.0.2)"
    for words, expected in ((("allow", "10.0.1.1", "no;host"), "not an address"),
                            (("allow", "10.1.1.1"), "auth.reject"),
                            (("allow", "/a(!10.0.0.9)"), "every other host"), (("allow", "/a"), "every host"),
                            *((("allow", one), "10.0.0.0/24") for one in ("10.0.0.0/255.0.0.0", "10.0.0", "server*")),
                            (("allow", "!10.0.0.9"), "every other host"), (("allow", "/a(pool)"), "entry of its own"),
                            (("allow", ","), "auth.allow"), (("disallow", "10.0.0.7"), "10.0.0.0/24"),
                            (("disallow", "10.0.0.0/24", "10.9.9.9"), "has no entry 10.9.9.9"),
                            (("set", "auth.reject", "pool"), "entry of its own")):
        assert expected in refusal(edit, *words), words
        assert volume.get("auth.allow") == listed
    edit("disallow", "10.0.0.7", "10.0.0.0/24", "/home(10.2.0.1|10.2.0.2)")
    assert "cannot be empty" in refusal(edit, "disallow", "pool")
    assert volume.info()["auth.allow"] == "pool"


@quick
def test_a_user_needs_a_credential_or_the_administrators_word(box):
    volume, client = closed_volume(box, form=("replica", "3"), bricks=3)
    node = volume.node

    def status_on(host, uid):
        with GfapiClient(host, node, volume.name, uid) as program:
            return program.status

    found = [status_on(node, 0), status_on(node, NOBODY), status_on(client, 0)]
    assert found == ["ok", "EACCES", "EACCES"], found
    node.gluster("volume", "allow", volume.name, client.address)
    assert [status_on(client, 0), status_on(client, NOBODY)] == ["ok", "EACCES"]
    message = refusal(client.mount, node, volume.name, "xlator-option=*client*.client-bind-insecure=on")
    assert "gluster volume authorize vol" in message and "gluster volume set vol server.allow-insecure on" in message

    holder = box.node(glusterd=False)
    install(holder, authorize(volume, "holder"), volume.name, NOBODY)
    assert status_on(holder, NOBODY) == "ok"
    volume.set("server.allow-insecure", "on")
    wait_for("the user's admission", lambda: status_on(client, NOBODY) == "ok")
    volume.set("auth.allow", client.address)
    wait_for("a list without the keyword", lambda: status_on(holder, NOBODY) == "EACCES")


@quick
def test_connections_to_different_bricks_share_privileged_ports(box):
    volume, client = closed_volume(box, bricks=4)
    volume.node.gluster("volume", "allow", volume.name, client.address)
    client.run(["sh", "-c", "echo 1-1021 >/proc/sys/net/ipv4/ip_local_reserved_ports"])
    for _ in range(2):
        assert not is_cut_off(client.mount(volume.node, volume.name))
    assert len(client.run(["ss", "-Htn", "state", "established", "sport < :1024"]).stdout.splitlines()) == 8
    assert "port below 1024" in refusal(client.mount, volume.node, volume.name)


@quick
def test_other_hosts_see_only_the_volumes_that_admit_them(box):
    volume, client = closed_volume(box)
    Volume.create(volume.node, "shown", start=False, options=[("auth.allow", f"/dir({client.address})")])

    def remote(*words):
        return client.gluster(f"--remote-host={volume.node.address}", *words)

    assert remote("volume", "list").stdout == "shown\n"
    assert re.findall(r"Volume Name: (\w+)", remote("volume", "info").stdout) == ["shown"]
    assert command_in(refusal(remote, "volume", "info", volume.name))
    for words in (("volume", "status"), ("volume", "top", "shown", "open"), ("peer", "status"), ("snapshot", "list")):
        assert "as root on a node" in refusal(remote, *words), words


@quick
def test_a_reset_keeps_access_and_protection(box):
    kept = [("auth.allow", "10.0.0.1"), ("features.worm", "on"), ("server.root-squash", "on"),
            ("server.allow-insecure", "on")]
    volume, _ = closed_volume(box, start=False, options=[*kept, ("performance.io-thread-count", "32")])
    said = volume.node.gluster("volume", "reset", volume.name, "force").stderr
    info = volume.info()
    assert all(info[key] == value and key in said for key, value in kept) and "performance.io-thread-count" not in info
    for key, _ in kept:
        volume.reset(key)
    info = volume.info()
    assert (info["auth.allow"], info["server.allow-insecure"]) == ("pool", "off") and "features.worm" not in info


@quick
def test_a_detach_spares_the_mounts_that_only_the_keyword_admits(box):
    box.keeps_default_access = True
    first, second = make_pool(box, 2)
    only_ashlar(first, "admits every host")
    volume = Volume.create(first)
    mount = second.mount(first, volume.name)
    assert "gluster volume allow" in refusal(first.gluster, "peer", "detach", second.address)
    first.gluster("volume", "allow", volume.name, second.address)
    first.gluster("peer", "detach", second.address)
    assert not is_cut_off(mount)


@quick
def test_no_mount_option_defeats_a_protection(box):
    volume, client = closed_volume(box, form=("replica", "3"), bricks=3)
    volume.node.gluster("volume", "allow", volume.name, client.address)
    (volume.node.mount(volume.node, volume.name) / "file").write_text("kept")
    for option in ("features.worm", "features.read-only"):
        volume.set(option, "on")
        volume.node.gluster("volume", "allow", volume.name, client.address)  # waits for the bricks
        for pid in (-1, -6, -32):
            mount = client.mount(volume.node, volume.name, f"client-pid={pid}")
            expect_errno(errno.EROFS, os.truncate, mount / "file", 0)
            expect_errno(errno.EROFS, os.unlink, mount / "file")
            assert (mount / "file").read_text() == "kept"
            mount.unmount()
        volume.reset(option)


@quick
def test_a_snapshot_follows_the_list_and_refuses_changes(box):
    volume, client = closed_volume(box)
    node = volume.node
    (node.mount(node, volume.name) / "file").write_text("kept")
    snapshots.take(volume, "monday", activate=True)
    command = command_in(refusal(snapshots.mount_snapshot, volume, "monday", client))
    assert command[2] == volume.name
    node.gluster(*command)
    text = node.gluster("system::", "getspec", "/snaps/monday/vol").stdout
    volfile, point = box.scratch / "own.vol", box.new_mount_point()
    volfile.write_text(re.sub(r"(?m)^\s*option (username|password|read-only) .*\n", "", text))
    mount = [client.product.program("glusterfs"), "-f", volfile, point]
    wait_for("the mount", lambda: client.run(mount, check=False).returncode == 0)
    try:
        expect_errno(errno.EROFS, os.unlink, point / "file")
        assert (point / "file").read_text() == "kept"
    finally:
        client.run(["umount", point])
    snapshots.snapshot(node, "clone", "copy", "monday")
    assert Volume(node, "copy", "-").info()["auth.allow"] == f"pool,{client.address}"


@quick
def test_a_default_mount_honors_acls(box):
    volume, _ = closed_volume(box)
    mount = volume.node.mount(volume.node, volume.name)
    (mount / "review").mkdir()
    (mount / "review/notes").write_text("draft")
    os.setxattr(mount / "review", users.ACL_ACCESS, users.acl(7, 5, 5, 5, users={NOBODY: 0}))
    for each in (mount, volume.node.mount(volume.node, volume.name, "acl=off")):
        as_user(1000, (each / "review/notes").read_text)
        as_user(NOBODY, lambda each=each: expect_errno(errno.EACCES, (each / "review/notes").read_text))


@quick
def test_the_retention_of_single_files_excludes_shards(box):
    volume, _ = closed_volume(box, start=False, options=[("features.shard", "on")])
    assert "sharded or striped" in refusal(volume.set, "features.worm-file-level", "on")
    striped = Volume.create(volume.node, "striped", start=False, form=("stripe", "2"), bricks=2)
    assert "sharded or striped" in refusal(striped.set, "features.worm-file-level", "on")
    retaining = Volume.create(volume.node, "retaining", start=False, options=[("features.worm-file-level", "on")])
    assert "sharded or striped" in refusal(retaining.set, "features.shard", "on")


@quick
def test_a_brick_that_cannot_start_gives_its_reason(box):
    volume, _ = closed_volume(box, start=False)
    (volume.brick / ".glusterfs").mkdir(exist_ok=True)
    (volume.brick / ".glusterfs/indices").write_text("not a directory")
    assert "indices" in refusal(volume.start)


def test_an_intended_refusal_leaves_the_pool_healthy(box):
    volume, client = closed_volume(box)
    refusal(client.mount, volume.node, volume.name)
    assert client.address in volume.node.gluster("doctor", check=False).stdout
    assert "host-refused" not in volume.node.gluster("health", "--json", check=False).stdout


def test_a_credential_admits_its_holder_to_a_secured_pool(box):
    volume, client = closed_volume(box)
    volume.node.gluster("pool", "secure")
    assert not is_cut_off(mount_with(client, volume, authorize(volume, "client")))
    assert "also need a credential" in volume.node.gluster("volume", "allow", volume.name, client.address).stderr
    assert "credential" in refusal(client.mount, volume.node, volume.name)
    health = json.loads(volume.node.gluster("health", "--json", check=False).stdout)["health"]
    assert not [problem for problem in health["problems"] if problem["code"] == "host-refused"]
