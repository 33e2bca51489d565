"""What is reserved for root on the nodes of a pool, and what the auth options promise about other hosts."""

import errno
import fcntl
import os
import signal
import stat

from lib.case import as_user, expect_errno, only_ashlar, quick
from lib.gfapi_client import GfapiClient, as_uid
from lib.pool import PoolVolume, make_pool
from lib.shell import CommandFailed, wait_for
from lib.volume import Volume

NOBODY = 65534
REPLICA = {"form": ("replica", "3"), "bricks": 3}
CLEAR_LOCKS = "glusterfs.clrlk.tposix.kall"

# One ONC RPC call without credentials; prints op_ret and op_errno of the reply.
CALL = """
import socket, struct, sys
where, program, version, procedure, arguments = sys.argv[1], *map(int, sys.argv[2:5]), bytes.fromhex(sys.argv[5])
peer = socket.socket(socket.AF_UNIX if where.startswith("/") else socket.AF_INET)
peer.connect(where if where.startswith("/") else (where, 24007))
call = struct.pack(">10I", 1, 0, 2, program, version, procedure, 0, 0, 0, 0) + arguments
peer.sendall(struct.pack(">I", 0x80000000 | len(call)) + call)
print(*struct.unpack(">2i", peer.makefile("rb").read(36)[28:]))
"""
PORTMAP, SIGN_IN, SIGN_OUT = (34123456, 1), 4, 5
BRICK_OPERATIONS, TERMINATE = (4867634, 2), 1


def xdr_text(text):
    data = str(text).encode()
    return len(data).to_bytes(4, "big") + data + bytes(-len(data) % 4)


def errno_of_call(node, uid, where, program, procedure, arguments):
    words = [*as_uid(uid), "/usr/bin/python3", "-c", CALL, where, *program, procedure, arguments.hex()]
    status, number = map(int, node.run(words).stdout.split())
    return number if status < 0 else 0


def password_of(volume):
    lines = (volume.node.state / "vols" / volume.name / "info").read_text().splitlines()
    return dict(line.split("=", 1) for line in lines)["password"]


def keys_with_credentials(volume):
    brick = f"{volume.name}.{volume.node.address}.{str(volume.brick).strip('/').replace('/', '-')}"
    kinds = ("shd", "rebalance", "gfproxyd", "gfproxy-client")
    return [brick, f"{volume.name}.gfproxyd", *(f"{kind}/{volume.name}" for kind in kinds)]


def can_mount(client, volume, directory=""):
    try:
        client.mount(volume.node, volume.name + directory).unmount()
    except CommandFailed as failure:
        assert "does not admit the host" in failure.result.stderr, failure
        return False
    return True


@quick
def test_sockets_dumps_and_files_with_the_password_are_private(box):
    node = box.node()
    only_ashlar(node, "has control sockets of mode 755")
    volume = Volume.create(node, **REPLICA)
    wait_for("the heal daemon", lambda: volume.processes().get("Self-heal Daemon"))
    mount = node.mount(node, volume.name)
    volume.statedump(volume.brick_pid())
    volume.statedump(mount.client_pid())
    os.setxattr(mount.path, "trusted.io-stats-dump", b"io.dump.1")
    node.gluster("get-state", "glusterd", "file", "state.dump.1")
    run = node.file("/run")
    sockets, dumps = [run / "glusterd.socket", *run.glob("gluster/*.socket")], list(run.glob("gluster/*.dump.*"))
    assert (len(sockets), len(dumps)) == (6, 4), (sockets, dumps)
    password = password_of(volume).encode()
    files = [path for top in (node.state, node.logs, run) for path in top.rglob("*") if path.is_file()]
    for path in [*sockets, *dumps, *(path for path in files if password in path.read_bytes())]:
        assert stat.S_IMODE(path.stat().st_mode) == 0o600, path


@quick
def test_gluster_tells_an_ordinary_user_to_run_it_as_root(box):
    node = box.node()
    only_ashlar(node, "names no cause")
    gluster = [*as_uid(NOBODY), node.product.program("gluster"), "volume", "list"]
    text, as_json = (node.run([*gluster, *option], check=False) for option in ([], ["--json"]))
    assert text.stdout == "Connection failed. Please check if gluster daemon is operational.\n"
    assert str(errno.ENOTCONN) in as_json.stdout
    for done in text, as_json:
        assert done.returncode == 1 and "no permission" in done.stderr and "as root" in done.stderr, done


@quick
def test_sockets_that_were_opened_up_still_obey_root_only(box):
    node = box.node()
    only_ashlar(node, "does not check who uses a control socket")
    volume = Volume.create(node)
    (control,) = (path for path in node.file("/run/gluster").glob("*.socket") if path.name != "monitor.socket")
    control.chmod(0o666)
    node.file("/run/glusterd.socket").chmod(0o666)
    request = xdr_text(volume.brick) + bytes(12)
    where = f"/run/gluster/{control.name}"
    assert errno_of_call(node, NOBODY, where, BRICK_OPERATIONS, TERMINATE, request) == errno.EPERM
    gluster = [*as_uid(NOBODY), node.product.program("gluster"), "--mode=script"]
    assert volume.name in node.run([*gluster, "volume", "list"]).stdout
    assert node.run([*gluster, "volume", "stop", volume.name], check=False).returncode != 0
    fetched = node.run([*gluster, "system::", "getspec", volume.name], check=False)
    assert fetched.returncode != 0 and password_of(volume) not in fetched.stdout
    assert volume.is_brick_up()


@quick
def test_dumps_follow_no_links(box):
    node = box.node()
    only_ashlar(node, "follows them")
    volume = Volume.create(node)
    mount = node.mount(node, volume.name)
    precious = box.scratch / "precious"
    precious.write_text("kept")
    node.file("/run/gluster/link").symlink_to(precious)
    expect_errno(errno.EEXIST, os.setxattr, mount.path, "trusted.io-stats-dump", b"link")
    assert "not a regular file" in node.gluster("get-state", "glusterd", "file", "link", check=False).stderr
    assert precious.read_text() == "kept"


@quick
def test_only_root_on_the_node_registers_ports(box):
    node, stranger = box.node(), box.node(glusterd=False)
    only_ashlar(node, "takes ports from any user")
    volume = Volume.create(node)

    def port():
        return node.gluster("system::", "portmap", "brick2port", volume.brick).stdout

    before = port()
    sign_in = xdr_text(volume.brick) + (4444).to_bytes(4, "big") + bytes(4)
    for client, uid in ((node, NOBODY), (stranger, 0)):
        for procedure in (SIGN_IN, SIGN_OUT):
            assert errno_of_call(client, uid, node.address, PORTMAP, procedure, sign_in) == errno.EPERM
    assert port() == before
    assert errno_of_call(node, 0, node.address, PORTMAP, SIGN_IN, xdr_text("/other") + sign_in[-8:]) == 0


@quick
def test_only_root_on_the_node_gets_credentials(box):
    node, stranger = box.node(), box.node(glusterd=False)
    only_ashlar(node, "sends them to any host")
    volume = Volume.create(node, form=("replica", "2"), bricks=4, options=[("auth.allow", "10.98.0.77")])
    password = password_of(volume)
    for key in [volume.name, f"{volume.name}.no.such-brick", *keys_with_credentials(volume)]:
        assert password in node.gluster("system::", "getspec", key).stdout, key
        asked = stranger.gluster(f"--remote-host={node.address}", "system::", "getspec", key, check=False)
        assert asked.returncode != 0 and password not in asked.stdout + asked.stderr, key
    point = box.new_mount_point()
    assert not can_mount(stranger, volume)
    node.gluster("volume", "allow", volume.name, stranger.address)
    for key in keys_with_credentials(volume):
        words = [stranger.product.program("glusterfs"), "-s", node.address, "--volfile-id", key, point]
        assert "only root on that server" in stranger.run(words, check=False).stderr, key
    for key in (volume.name, f"rebalance/{volume.name}"):
        with GfapiClient(node, node, key, NOBODY) as client:
            assert client.status != "ok", key
    with GfapiClient(node, node, volume.name) as client:
        assert (client.status, client.ask("has-password")) == ("ok", "yes")


@quick
def test_a_user_with_libgfapi_works_but_gives_no_commands(box):
    node = box.node()
    only_ashlar(node, "obeys any user")
    replicated = Volume.create(node, **REPLICA)
    dispersed = Volume.create(node, "dispersed", form=("disperse", "3"), bricks=3)
    for volume in (replicated, dispersed):
        volume.set("server.allow-insecure", "on")
        node.mount(node, volume.name).path.chmod(0o777)
        with GfapiClient(node, node, volume.name, NOBODY) as client:
            assert (client.status, client.ask("has-password"), client.ask("mkdir", "/d")) == ("ok", "no", "ok")
            assert client.ask("setxattr", "/d", "trusted.io-stats-dump", "dump") == "EPERM"
            assert client.ask("getxattr", "/d", CLEAR_LOCKS) == "EPERM"
            if volume is dispersed:
                assert client.ask("getxattr", "/d", "trusted.ec.heal") == "EPERM"
                continue
            assert client.ask("getxattr", "/d", "glusterfs.heal-sbrain") == "EPERM"
            assert client.ask("getxattr", "/d", "replica.split-brain-status") == "ok"
            for command, value in (("choice", "none"), ("choice-timeout", "1"), ("heal-finalize", "vol-client-0")):
                assert client.ask("setxattr", "/d", f"replica.split-brain-{command}", value) == "EPERM"


@quick
def test_only_root_on_a_node_clears_locks(box):
    node, stranger = box.node(), box.node(glusterd=False)
    only_ashlar(node, "lets any reader clear locks")
    volume = Volume.create(node, **REPLICA)
    local, remote = node.mount(node, volume.name), stranger.mount(node, volume.name)
    with open(local / "db", "w") as holder, open(remote / "db", "w") as rival:
        os.chmod(local / "db", 0o666)
        for clear in (
            lambda: os.getxattr(local / "db", CLEAR_LOCKS),
            lambda: node.gluster("volume", "clear-locks", volume.name, "/db", "kind", "all", "posix"),
        ):
            fcntl.flock(holder, fcntl.LOCK_EX)
            as_user(NOBODY, lambda: expect_errno(errno.EPERM, os.getxattr, holder.fileno(), CLEAR_LOCKS))
            expect_errno(errno.EPERM, os.getxattr, remote / "db", CLEAR_LOCKS)
            expect_errno(errno.EAGAIN, fcntl.flock, rival, fcntl.LOCK_EX | fcntl.LOCK_NB)
            clear()
            fcntl.flock(rival, fcntl.LOCK_EX | fcntl.LOCK_NB)
            fcntl.flock(rival, fcntl.LOCK_UN)


@quick
def test_lists_with_blanks_mean_what_was_typed(box):
    node, stranger = box.node(), box.node(glusterd=False)
    only_ashlar(node, "joins the addresses into one")
    volume = Volume.create(node)
    (node.mount(node, volume.name) / "my files").mkdir()
    me = stranger.address
    for allow, reject, directory, is_admitted in (
        ("*", f"10.98.0.99 {me}", "", False),
        (f"10.98.0.99 {me}", "10.98.0.99, 10.98.0.98", "", True),
        (f"/(10.98.0.99) /my files (10.98.0.99 {me})", "10.98.0.99", "", False),
        (f"/(10.98.0.99) /my files (10.98.0.99 {me})", "10.98.0.99", "/my files", True),
        ("*", f"/my files(10.98.0.99, {me})", "//my files/", False),
    ):
        node.gluster("volume", "set", volume.name, "auth.allow", allow, "auth.reject", reject)
        wait_for(f"allow {allow}, reject {reject}", lambda: can_mount(stranger, volume, directory) == is_admitted)


@quick
def test_names_and_strangers_forge_no_log_lines(box):
    node, stranger = box.node(), box.node(glusterd=False)
    only_ashlar(node, "logs names as they are")
    volume = Volume.create(node, options=[("auth.reject", stranger.address)])
    forged = "x\n[2030-01-01 00:00:00] E forged\r\x1b[2J"
    program = stranger.product.program("glusterfs")
    for key in (volume.name, f"{volume.name}.{forged}"):
        words = ["-s", node.address, "--volfile-id", key, f"--subdir-mount=/{forged}", box.new_mount_point()]
        assert stranger.run([program, *words], check=False).returncode != 0
    volume.reset("auth.reject")

    def names_the_directory():
        return "does not exist" in stranger.run([program, *words], check=False).stderr

    wait_for("the brick's complaint about the directory", names_the_directory)
    stranger.gluster(f"--remote-host={node.address}", "volume", "get", volume.name, forged, check=False)
    assert any(b"E forged" in path.read_bytes() for path in node.logs.rglob("*.log")), "the stranger's text is logged"
    node.gluster("volume", "set", volume.name, forged, "on", check=False)
    logs = {path.name: path.read_bytes() for path in node.logs.rglob("*.log")}
    assert len([name for name, text in logs.items() if b"E forged" in text]) >= 2, logs.keys()
    for name, text in logs.items():
        assert not any(mark in text for mark in (b"\n[2030", b"\r", b"\x1b")), name


def test_a_pool_heals_although_auth_allow_names_none_of_its_nodes(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    nodes[0].gluster("volume", "set", volume.name, "auth.allow", "10.98.0.77")
    mount = nodes[1].mount(nodes[1], volume.name)
    (brick,) = nodes[2].pids("glusterfsd")
    os.kill(brick, signal.SIGKILL)
    (mount / "file").write_text("healed")
    nodes[0].gluster("volume", "start", volume.name, "force")
    wait_for("the heal", lambda: (volume.bricks[2] / "file").read_text() == "healed", timeout_s=90)
