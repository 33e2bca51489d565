"""A secured pool admits only its nodes and the holders of credentials."""

import json
import os
import random
import textwrap
import threading
from concurrent.futures import ThreadPoolExecutor

from e2e.manual_test import QUICK_START, do
from e2e.pool_security_test import ask, client_with, dial
from e2e.replace_host_test import replace, wipe
from e2e.tls_test import ON, SECRET, overheard, write_secret
from lib import georep, restarts, s3, snapshots
from lib.case import timeout
from lib.certificates import Authority
from lib.credentials import authorize, grants, install, mount_with, refusal
from lib.gfapi_client import GfapiClient
from lib.manual import SERVERS, Site
from lib.pool import PoolVolume, connected, make_pool, probe
from lib.shell import run, wait_for
from lib.volume import Volume

GUIDE = "docs/guide/security.md"


def secured_volume(box, **form):
    """Returns a volume with the file `file`, and a host for clients."""
    node = box.node()
    node.gluster("pool", "secure")
    volume = Volume.create(node, **form)
    mount = node.mount(node, volume.name)
    (mount / "file").write_text("text")
    mount.unmount()
    return volume, box.node(glusterd=False)


def bricks_of(mount):
    """The descriptions of the mount's connections."""
    return "".join(path.read_text() for path in (mount / ".meta/graphs/active").glob("*-client-*/private"))


def mount_past_glusterd(client, volume, *words):
    """Mounts the first brick by its port, with the volume's password."""
    status = json.loads(volume.node.gluster("volume", "status", volume.name, "--json").stdout)
    port = status["volStatus"]["volumes"]["volume"][0]["node"][0]["port"]
    volfile = volume.node.state / f"vols/{volume.name}/trusted-{volume.name}.tcp-fuse.vol"
    client.run([client.product.program("glusterfs"), "-f", volfile, f"--volume-name={volume.name}-client-0",
                f"--xlator-option=*-client-0.remote-port={port}", *words, client.sandbox.new_mount_point()])


def record(number):
    return random.Random(number).randbytes(20_000)


def write_until(is_over, folder, written):
    """Creates files, and appends to one that stays open. Any error ends it."""
    folder.mkdir()
    with open(folder / "log", "wb", buffering=0) as log:
        while not is_over.wait(0.05):
            (folder / str(len(written))).write_bytes(record(len(written)))
            log.write(record(len(written)))
            os.fsync(log.fileno())
            written.append(True)


@timeout(600)
def test_the_guide_secures_a_pool_under_load(box):
    site = Site(box)
    for heading in ("2. Prepare a disk on each server", "3. Form the pool", "4. Create and start the volume"):
        site.follow(QUICK_START, heading)
    site.add_host("server4")  # only a second client
    hosts = {"client1": "server1", "server4": "server2", "server3": "localhost"}
    for host, server in hosts.items():
        do(site, host, f"mkdir /mnt/data && mount -t glusterfs {server}:/data /mnt/data")
    assert "note     access: the pool is not secured" in do(site, "server1", "gluster doctor")
    is_over, written = threading.Event(), {host: [] for host in hosts}
    with ThreadPoolExecutor() as threads:
        writers = [threads.submit(write_until, is_over, site.nodes[host].file(f"/mnt/data/{host}"), written[host])
                   for host in hosts]

        def let_all_write():
            goals = {host: len(written[host]) + 5 for host in hosts}
            wait_for("writes", lambda: any(writer.done() for writer in writers)
                     or all(len(written[host]) >= goals[host] for host in hosts), timeout_s=120)

        try:
            let_all_write()
            status, output = site.shell("server2", "gluster pool secure")
            assert status != 0 and "on client1" in output and "on server4" in output and "server3" not in output, output
            volume = Volume(site.nodes["server2"], "data", "/srv/disk1/data")
            install(site.nodes["server4"], authorize(volume, "second"), "data")
            do(site, "server4", "glusterfs --restart /mnt/data")
            let_all_write()
            site.follow(GUIDE, "Securing a pool")
            let_all_write()
        finally:
            is_over.set()
        for writer in writers:
            writer.result()
    for host in hosts:
        records = [record(number) for number in range(len(written[host]))]
        for server in SERVERS:
            folder = site.nodes[server].file(f"/srv/disk1/data/{host}")
            wait_for(f"the files of {host} on {server}", lambda: (folder / "log").read_bytes() == b"".join(records)
                     and all((folder / str(at)).read_bytes() == one for at, one in enumerate(records)))
    assert bricks_of(site.nodes["server3"].file("/mnt/data")).count("near-link = 1") == 1
    with overheard(box) as heard:
        for host in hosts:
            write_secret(site.nodes[host].file("/mnt/data"), f"secret-{host}")
            do(site, host, f"sync /mnt/data/secret-{host}")
    assert heard and SECRET not in b"".join(heard)
    site.follow(GUIDE, "Managing credentials")
    check_strangers_get_nothing(box, volume)


def check_strangers_get_nothing(box, volume):
    node, client = volume.node, box.node(glusterd=False)
    foreign, revoked = authorize(Volume.create(node, "other", start=False), "web"), authorize(volume, "old")
    node.gluster("volume", "revoke", volume.name, "old")
    assert "credential is missing" in refusal(client.mount, node, volume.name)
    assert "is for another volume" in refusal(mount_with, client, volume, foreign)
    assert "has been revoked" in refusal(mount_with, client, volume, revoked)
    host = "--xlator-option=*-client-0.remote-host=10.98.0.1"
    assert "credential is missing" in refusal(mount_past_glusterd, client, volume, host)
    for credential in (foreign, revoked):
        assert "has been revoked" in refusal(mount_past_glusterd, client, volume, host, f"--credential={credential}")
    for words in (("volume", "info"), ("system::", "getspec", volume.name), ("pool", "list")):
        assert "the pool is secured" in refusal(client.gluster, f"--remote-host={node.address}", *words)

    valid = authorize(volume, "valid")
    assert "only root on that server" in refusal(mount_with, node, volume, valid, f"volume-id=shd/{volume.name}")
    for operation in ("pool-invite", "pool-join", "pool-run", "pool-propose", "pool-state", "volume-info"):
        with dial(node, client_with(valid, valid)) as connection:
            reply = ask(connection, operation, {"op": "volume-info", "args": {}})
            assert reply is None or reply["op_ret"] != 0, reply
    as_client = client_with(valid, valid)
    as_client.set_alpn_protocols(["ashlar-credential"])
    with dial(node, as_client) as connection:
        connection.settimeout(90)
        assert ask(connection, "volume-info", {}) is None
    assert connected(node) == 2


@timeout(300)
def test_a_bad_credential_is_explained(box):
    volume, client = secured_volume(box)
    good, path = authorize(volume, "web").read_text(), box.scratch / "given.pem"
    assert f"{path} is missing" in refusal(mount_with, client, volume, path)
    assert "cannot be read" in refusal(mount_with, client, volume, box.scratch)
    certificates, begin, _ = good.partition("-----BEGIN PRIVATE")
    other_key = begin + authorize(volume, "other").read_text().partition(begin)[2]
    for text in ("", good[:-60], certificates, certificates + other_key,
                 good[:300] + good[300:340].swapcase() + good[340:]):
        path.write_text(text)
        assert f"{path} is damaged" in refusal(mount_with, client, volume, path)
    elsewhere = Volume.create(box.node(), start=False)
    assert "from another pool" in refusal(mount_with, client, volume, authorize(elsewhere, "web"))
    assert "credential is missing" in refusal(elsewhere.node.mount, volume.node, volume.name)
    path.write_text(good + "\n" * 70_000)
    assert "limit of 64 KiB" in refusal(mount_with, client, volume, path)
    os.mkfifo(pipe := box.scratch / "pipe.pem")
    assert "not a regular file" in refusal(mount_with, client, volume, pipe)
    windows = good.replace("\n", "\r\n")
    for saved in (windows.encode("utf-16"), ("\ufeff" + good).encode("utf-16-be"), good.encode("utf-8-sig"),
                  textwrap.indent(good, "    ").encode(), windows.encode()):
        path.write_bytes(saved)
        assert (mount_with(client, volume, path) / "file").read_text() == "text"

    with GfapiClient(client, volume.node, volume.name) as program:
        assert program.status == "EACCES"
    install(client, path, volume.name)
    with GfapiClient(client, volume.node, volume.name) as program:
        assert program.ask("create", "/by-library") == "ok"
    volume.set("auth.allow", "10.98.0.77")
    wait_for("the new rule",
             lambda: client.address not in volume.node.gluster("volume", "status", "vol", "clients").stdout)
    assert "auth.allow" in refusal(client.mount, volume.node, volume.name)


@timeout(300)
def test_commands_check_their_input(box):
    volume = Volume.create(box.node())
    gluster, client = volume.node.gluster, box.node(glusterd=False)
    for words, cause in (("authorize none web", "does not exist"), ("authorize vol a/b", "not a valid name"),
                         ("authorize vol read-only", "client's name"), ("authorize vol web readonly", "Usage"),
                         ("authorize vol web expires", "Usage"), ("authorize vol web expires 5", "not a valid expiry"),
                         ("authorize vol web expires 2001-01-01", "has passed"), ("revoke vol web", "no grant named"),
                         ("grants none", "does not exist")):
        assert cause in refusal(gluster, "volume", *words.split()), words
    assert grants(volume) == [] and not (volume.node.state / "pool/credential.pem").exists()
    for ending, cause in ((">/dev/full", "No space"), ("--json >/dev/full", "No space"), (">&-", "Bad file")):
        error = refusal(volume.node.run, ["sh", "-c", f"gluster volume authorize vol lost expires 1w {ending}"])
        assert cause in error and "credential is lost" in error, error
        volume.node.run(["sh", "-c", error.split("'")[1]])
        assert grants(volume) == []
    path = box.scratch / "web.pem"
    assert "pool secure" in volume.node.run(["sh", "-c", f"gluster volume authorize vol web > {path}"]).stderr
    assert path.stat().st_mode & 0o777 == 0o600
    assert grants(volume)[0]["key"] in path.read_text().splitlines()[0]
    made = json.loads(gluster("volume", "authorize", "vol", "app", "read-only", "--json").stdout)["volAuthorize"]
    assert "PRIVATE KEY" in made.pop("credential") and made == grants(volume)[1] and made["readOnly"]
    assert "volume audit" in refusal(gluster, "volume", "au")

    mount = client.mount(volume.node, volume.name)
    status = json.loads(gluster("pool", "secure", "status", "--json").stdout)["poolSecure"]
    assert not status["secured"] and [client.name in one for one in status["client"]] == [True]
    error = refusal(gluster, "pool", "secure")
    assert "mount from localhost" in error and "lose their locks" in error
    gluster("pool", "secure", "force")
    assert "not confirmed" in refusal(volume.node.run, ["sh", "-c", "gluster pool secure off </dev/null"])
    wait_for("the refusal", lambda: "credential is missing" in mount.log())
    assert "cannot enforce" in refusal(gluster, "system::", "export-classic", box.scratch / "export")
    assert "RDMA" in refusal(gluster, "volume", "create", "fast", "transport", "rdma",
                             volume.brick_name() + "2", "force")
    volume.node.kill_glusterd()
    volume.node.start_glusterd()
    assert "credential is missing" in refusal(client.mount, volume.node, volume.name)
    assert gluster("pool", "secure", "off").stdout == "pool secure off: success\n"
    volume.wait_for_bricks(mount, 1)
    mount.unmount()
    volume.stop()
    gluster("volume", "delete", "vol")
    assert "has been revoked" in refusal(mount_with, client, Volume.create(volume.node), path)
    install(volume.node, path, "vol")
    assert "has been revoked" in refusal(volume.node.mount, volume.node, "vol"), "it applies to root on a node too"


@timeout(300)
def test_a_pool_is_not_secured_during_a_rebalance(box):
    node = box.node()
    # The bricks delay each sync, so the rebalance lasts until it is stopped.
    volume = Volume.create(node, options=(
        ("cluster.rebal-throttle", "lazy"), ("debug.delay-gen", "posix"), ("delay-gen.enable", "fsync"),
        ("delay-gen.delay-percentage", "100"), ("delay-gen.delay-duration", "2000000")))
    mount = node.mount(node, "vol")
    for number in range(100):
        (mount / str(number)).write_text("text")
    mount.unmount()
    node.gluster("volume", "add-brick", "vol", volume.brick_name() + "2", "force")
    node.gluster("volume", "rebalance", "vol", "start", "force")
    for words in ((), ("force",)):
        assert "are being migrated" in refusal(node.gluster, "pool", "secure", *words)
    assert "is open" in node.gluster("pool", "secure", "status").stdout
    node.gluster("volume", "rebalance", "vol", "stop")
    wait_for("the end of the rebalance", lambda: node.gluster("pool", "secure", check=False).returncode == 0)


@timeout(300)
def test_rotation_revocation_and_expiry_end_connections(box):
    volume, client = secured_volume(box, options=(("server.dynamic-auth", "off"),))
    gluster = volume.node.gluster
    brief = authorize(volume, "guest", "expires", "40s")
    guest = mount_with(client, volume, brief)
    old, new = (mount_with(client, volume, authorize(volume, "web", "expires", time)) for time in ("3d", "90d"))
    keys = [grant["key"] for grant in grants(volume)]
    report = wait_for("the warning", lambda: (text := gluster("health", "--json", check=False).stdout)
                      and keys[1] in text and text, poll_s=1)
    assert "grant-expiring" in report and keys[2] not in report
    assert "'gluster volume authorize vol web expires 3d'" in report, report
    volume.set("debug.trace", "posix")  # the running brick cannot adopt the rest of its volfile
    assert gluster("volume", "revoke", "vol", "web", "key", keys[1]).stderr == ""
    wait_for("the reason", lambda: "has been revoked" in old.log())
    wait_for("the expiry", lambda: "has expired" in guest.log(), timeout_s=90)
    assert gluster("volume", "status", "vol", "clients").stdout.count(client.address) == 1
    assert "has expired" in refusal(mount_with, client, volume, brief)
    assert [(grant["name"], grant["expired"]) for grant in grants(volume)] == [("guest", True), ("web", False)]
    restarts.restart(new)
    (new / "still").write_text("works")


@timeout(400)
def test_nodes_join_return_and_leave(box):
    nodes, client = make_pool(box, 2), box.node(glusterd=False)
    nodes[0].gluster("pool", "secure")
    nodes.append(late := box.node())
    probe(nodes[0], late)
    wait_for("the pool", lambda: all(connected(node) == 2 for node in nodes))
    volume = PoolVolume.across(nodes, "replica", "3")
    volume.set("cluster.relay-writes", "always")  # by default, a client on a fast link does not relay
    credential = authorize(volume, "web")
    mount = mount_with(client, volume, credential, server=late)
    volume.wait_for_bricks(mount, 3)
    (mount / "file").write_bytes(data := os.urandom(16 << 20))
    assert (late.mount(nodes[0], volume.name) / "file").read_bytes() == data, "root on a node needs no credential"
    dump = volume.statedump(volume.brick_pid())
    assert "relayed-writes=0" not in dump and "relayed-writes-failed=0" in dump

    def connections_to_late():
        return client.run(["ss", "-Htn", "state", "established", "dst", late.address, "dport", "gt", "30000"]).stdout

    late.kill_glusterd()
    assert f"not yet in force on node {late.address}" in nodes[0].gluster("volume", "revoke", "vol", "web").stderr
    assert connections_to_late()
    late.start_glusterd()
    wait_for("the end of the session", lambda: not connections_to_late())
    assert "has been revoked" in refusal(mount_with, client, volume, credential, server=late)

    former = box.scratch / "former.pem"
    former.write_text((nodes[1].state / "pool/credential.pem").read_text())
    wipe(nodes[1], volume.bricks[1])
    nodes[1].start_glusterd()
    wait_for("the loss", lambda: connected(nodes[0]) == 1)
    replace(nodes[0], nodes[1])
    wait_for("the heal", lambda: (volume.bricks[1] / "file").read_bytes() == data, timeout_s=120, poll_s=1)
    assert "has been revoked" in refusal(mount_with, client, volume, former)
    assert "has been revoked" in refusal(mount_past_glusterd, client, volume, f"--credential={former}")


@timeout(300)
def test_a_detach_names_the_mounts_that_would_lose_access(box):
    server, leaving = make_pool(box, 2)
    server.gluster("pool", "secure")
    volume = Volume.create(server, options=(("features.uss", "on"),))
    snapshots.take(volume, "early", activate=True)
    own = mount_with(leaving, volume, authorize(volume, "web"))
    (own / "file").write_text("text")
    server.mount(server, "vol")
    for source in (server, leaving):
        mount = leaving.mount(source, "vol")
        said = refusal(server.gluster, "peer", "detach", leaving.address)
        assert "would lose access" in said and "volume vol" in said, said
        assert (mount / "file").read_text() == "text"
        mount.unmount()
    server.gluster("peer", "detach", leaving.address)
    (own / "file").write_text("still")

    probe(server, leaving)
    leaving.mount(server, "vol")
    server.gluster("peer", "detach", leaving.address, "force")


@timeout(200)
def test_a_client_has_credentials_for_equal_names_in_two_pools(box):
    (first, client), (second, _) = secured_volume(box), secured_volume(box)
    install(client, authorize(first, "web"), "vol")
    install(client, authorize(second, "web"), f"{second.node.address}.vol")
    for volume in (first, second):
        assert (client.mount(volume.node, "vol") / "file").read_text() == "text"
        with GfapiClient(client, volume.node, "vol") as program:
            assert program.status == "ok"


@timeout(200)
def test_glusterd_renews_the_certificate_of_its_node(box):
    volume, client = secured_volume(box)
    pool, authority = volume.node.state / "pool", box.scratch / "authority.pem"
    access = json.loads((pool / "settings.json").read_text())["access"]
    authority.write_text(access["authority_certificate"] + access["authority_key"])
    aged = run(["openssl", "x509", "-in", pool / "node.pem", "-CA", authority, "-days", "20"]).stdout
    (pool / "credential.pem").write_text(aged + access["authority_certificate"] + (pool / "node.key").read_text())
    credential = authorize(volume, "web")  # any change makes glusterd check at once
    lasts = ["openssl", "x509", "-in", pool / "credential.pem", "-checkend", str(300 * 86400)]
    wait_for("the renewal", lambda: run(lasts, check=False).returncode == 0)
    assert (mount_with(client, volume, credential) / "file").read_text() == "text"
    assert run(["openssl", "verify", "-CAfile", authority, "-purpose", "sslserver", credential], check=False).returncode


@timeout(600)
def test_the_services_of_the_pool_keep_working_and_show_no_key(box):
    nodes, client = make_pool(box, 2), box.node(glusterd=False)
    volume, gluster = PoolVolume.across(nodes), nodes[0].gluster
    for key, value in (("features.uss", "on"), ("diagnostics.brick-log-level", "DEBUG")):
        volume.set(key, value)
    gateway, bucket = s3.with_bucket(volume)
    names = [f"bucket/{number}" for number in range(12)]
    for name in names:
        bucket.put(f"/{name}", b"before")
    snapshots.take(volume, "early", activate=True)
    plain = snapshots.mount_snapshot(volume, "early", client)
    assert "a snapshot of volume vol" in refusal(gluster, "pool", "secure")
    plain.unmount()
    install(client, credential := authorize(volume, "web"), "vol")
    mount = client.mount(nodes[0], "vol", "log-level=TRACE")
    wait_for(".snaps", lambda: (mount / ".snaps/early" / names[0]).read_bytes() == b"before")
    gluster("pool", "secure")
    for name in names:
        bucket.put(f"/{name}", b"after")
    snapshots.take(volume, "late", activate=True)
    late = snapshots.mount_snapshot(volume, "late", client)
    assert {(late / name).read_bytes() for name in names} == {b"after"}
    assert {(mount / ".snaps/early" / name).read_bytes() for name in names} == {b"before"}
    assert "credential is missing" in refusal(snapshots.mount_snapshot, volume, "late", box.node(glusterd=False))
    leaving = ("volume", "remove-brick", "vol", f"{nodes[1].address}:{volume.bricks[1]}")
    gluster("volume", "check", "vol")
    gluster(*leaving, "start")
    wait_for("the migration", lambda: "completed" in gluster(*leaving, "status").stdout, timeout_s=120, poll_s=1)
    assert {(volume.bricks[0] / name).read_bytes() for name in names} == {b"after"}

    gluster("get-state", "glusterd", "odir", box.scratch, "file", "state", "detail")
    shown = [(box.scratch / "state").read_text(), volume.statedump(volume.brick_pid()), volume.statedump(gateway.pid()),
             gluster("health", "--json", check=False).stdout]
    with GfapiClient(client, nodes[0], "vol") as program:
        found = [program.ask("volfile-has", word) for word in ("remote-host", "PRIVATE", "password")]
        assert found == ["yes", "no", "no"]
    for path in ("health", "volumes/vol"):
        shown.append(nodes[0].run(["curl", "-sf", "--unix-socket", "/run/gluster/monitor.socket",
                                   f"http://localhost/api/{path}"]).stdout)
    shown += [path.read_text(errors="replace") for node in (*nodes, client) for path in node.logs.rglob("*.log")]
    pool = nodes[0].state / "pool"
    for secret in (credential.read_text(), (pool / "node.key").read_text(),
                   json.loads((pool / "settings.json").read_text())["access"]["authority_key"]):
        line = secret.partition("BEGIN PRIVATE KEY-----\n")[2].split()[1]
        assert all(line not in text and "PRIVATE KEY" not in text for text in shown)


@timeout(400)
def test_geo_replication_between_secured_pools(box):
    primary, secondary = (PoolVolume.across(make_pool(box, 2), name=name) for name in ("data", "copy"))
    for volume in (primary, secondary):
        volume.node.gluster("pool", "secure")
    session = georep.Session(primary, secondary)
    georep.gluster(secondary, "accept", "site-a")
    name = f"{secondary.node.address}.copy"
    assert f"{name}.pem is missing" in refusal(session.command, "create")
    install(primary.node, authorize(secondary, "other"), name)
    assert "does not accept" in refusal(session.command, "create")
    install(primary.node, authorize(secondary, "site-a"), name)
    session.command("create")
    session.command("start")
    for number in range(10):
        (session.source / str(number)).write_text("text")
    session.assert_equal()
    secondary.node.gluster("volume", "revoke", "copy", "site-a")
    session.wait_for("the fault", lambda status: status["status"] == "Faulty")
    georep.gluster(secondary, "promote")


@timeout(200)
def test_certificates_of_the_administrator_keep_working(box):
    authority, node, client = Authority(box), box.node(), box.node(glusterd=False)
    for one in (node, client):
        authority.equip(one)
    volume = Volume.create(node, options=ON)
    mount = client.mount(node, "vol")
    assert client.name in refusal(node.gluster, "pool", "secure"), "it asks glusterd without TLS"
    mount.unmount()
    for one in (node, client):
        (one.state / "secure-access").touch()
    (client.mount(node, "vol") / "file").write_text("text")
    node.gluster("pool", "secure")
    holder = mount_with(box.node(glusterd=False), volume, authorize(volume, "web"))
    for mount in (holder, client.mount(node, "vol"), node.mount(node, "vol")):
        assert (mount / "file").read_text() == "text"
