"""A client learns of every change of the bricks, whichever server it was mounted from, or else it gets errors."""

import contextlib
import errno
import fcntl
import os
import pathlib
import signal
import subprocess

from lib import rebalance
from lib.case import expect_errno, timeout
from lib.gfapi_client import GfapiClient
from lib.pool import connected, kill_host, make_pool
from lib.rolling import healed
from lib.shell import wait_for
from lib.volume import Volume

UNCACHED = "attribute-timeout=0,entry-timeout=0"
NAMES = sorted(f"f{number}" for number in range(40))


def fill(mount):
    (mount / "d").mkdir()
    for name in NAMES:
        (mount / "d" / name).write_text(name)


def grow(volume, count=1):
    """Adds bricks and rebalances, so that some files are only on the new ones."""
    rebalance.add_brick(volume, count)
    volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
    rebalance.wait_until_done(volume, "rebalance", volume.name)
    assert rebalance.data_files(volume.bricks[-1]), "no file has migrated"


def check_complete(mount):
    assert sorted(os.listdir(mount / "d")) == NAMES
    for name in NAMES:
        assert (mount / "d" / name).read_text() == name


@contextlib.contextmanager
def without_glusterd(client, server, target="DROP"):
    """The client's connections to the server's glusterd hang, while those to its bricks work."""
    rule = ["OUTPUT", "-p", "tcp", "-d", server.address, "--dport", "24007", "-j", target]
    client.run(["iptables", "-A", *rule])
    yield
    client.run(["iptables", "-D", *rule])


@timeout(180)
def test_clients_follow_the_volume_after_their_server_is_lost(box):
    holder, _, lost = make_pool(box, 3)
    volume = Volume.create(holder, bricks=2)
    client = box.node(glusterd=False)
    mount = client.mount(lost, "vol", UNCACHED)
    fill(mount)
    with GfapiClient(client, lost, "vol") as program:
        kill_host(lost)
        wait_for("the loss of the peer", lambda: connected(holder) == 1)
        volume.set("network.ping-timeout", "31")
        option = mount / ".meta/graphs/active/vol-client-0/options/ping-timeout"
        wait_for("the new option", lambda: option.read_text().strip() == "31")
        grow(volume)
        check_complete(mount)
        assert {program.ask("create", f"/d/{name}") for name in NAMES} == {"EEXIST"}


@timeout(180)
def test_a_mount_on_a_node_keeps_its_credentials_with_the_volfile_of_another_node(box):
    holder, _, own = make_pool(box, 3)
    volume = Volume.create(holder, bricks=2, options=[("auth.allow", holder.address)])
    mount = own.mount(own, "vol", UNCACHED)
    fill(mount)
    own.kill_glusterd()
    wait_for("the loss of the peer", lambda: connected(holder) == 1)
    grow(volume)
    check_complete(mount)


@timeout(180)
def test_a_brick_tells_a_client_whose_server_hangs(box):
    holder, silent = make_pool(box, 2)
    volume = Volume.create(holder, form=("replica", "2"), bricks=2)
    client = box.node(glusterd=False)
    mount = client.mount(silent, "vol", UNCACHED)
    fill(mount)
    with without_glusterd(client, silent), open(mount / "log", "w") as log:
        fcntl.lockf(log, fcntl.LOCK_EX)
        grow(volume, 2)
        check_complete(mount)
        log.write("line")
        log.flush()
        os.fsync(log.fileno())
    assert "has not sent the new volfile" in mount.log()


@timeout(180)
def test_a_client_that_reaches_no_glusterd_gets_errors_and_then_recovers(box):
    server = box.node()
    volume = Volume.create(server, form=("replica", "2"), bricks=2)
    client = box.node(glusterd=False)
    mount = client.mount(server, "vol", UNCACHED)
    fill(mount)
    with open(mount / "log", "wb", buffering=0) as log:
        with without_glusterd(client, server, "REJECT"):
            grow(volume, 2)
            expect_errno(errno.ENOTCONN, os.listdir, mount / "d")
            expect_errno(errno.ENOTCONN, (mount / "d" / NAMES[0]).write_text, "a second file")
            assert "does not have the new volfile" in mount.log()
        wait_for("the new volfile", lambda: mount.is_ready("d"), timeout_s=90)
        check_complete(mount)
        log.write(b"line")
        os.fsync(log.fileno())
    assert (mount / "log").read_text() == "line"


@timeout(180)
def test_a_new_replica_misses_no_write_of_a_client_that_has_not_heard_of_it(box):
    server = box.node()
    volume = Volume.create(server, form=("replica", "2"), bricks=2)
    client = box.node(glusterd=False)
    mount = client.mount(server, "vol")
    new = box.new_store() / "third"
    fd = os.open(mount / "file", os.O_WRONLY | os.O_CREAT | os.O_SYNC)
    os.write(fd, b"old")
    with without_glusterd(client, server, "REJECT"):
        server.gluster("volume", "add-brick", "vol", "replica", "3", f"{server.address}:{new}", "force")
        volume.bricks = [*volume.bricks, new]
        wait_for("the heal", lambda: (new / "file").exists() and healed(volume), poll_s=0.5)
        expect_errno(errno.ENOTCONN, os.pwrite, fd, b"new", 0)
    with contextlib.suppress(OSError):  # it may report the failed write again
        os.close(fd)
    assert {(brick / "file").read_text() for brick in volume.bricks} == {"old"}


def buffer_write(writer, data):
    """Has dd write `data`. The test holds no descriptor itself, because its child processes would flush that."""
    info = pathlib.Path(f"/proc/{writer.pid}/fdinfo/1")
    before = info.read_text().split()[1]
    writer.stdin.write(data)
    wait_for("the write", lambda: info.read_text().split()[1] != before, timeout_s=90)


def lose_bricks_with_buffered_writes(box, form, count):
    server = box.node()
    volume = Volume.create(server, form=form, bricks=count)
    client = box.node(glusterd=False)
    mount = client.mount(server, "vol")
    removal = ("remove-brick", "vol", *(volume.brick_name(index) for index in range(count)))
    with contextlib.ExitStack() as stack:
        writers = {}
        for name, words in (("synced", ["conv=fsync"]), ("closed", [])):
            command = ["dd", f"of={mount / name}", "bs=3", *words]
            writers[name] = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, bufsize=0))
            writers[name].stdin.write(b"old")
            wait_for("the file", lambda name=name: (mount / name).exists() and (mount / name).read_text() == "old")
        with without_glusterd(client, server, "REJECT"):
            rebalance.add_brick(volume, count)
            server.gluster("volume", *removal, "start")
            rebalance.wait_until_done(volume, *removal)
            server.gluster("volume", *removal, "commit")
            for writer in writers.values():
                buffer_write(writer, b"new")
        wait_for("the graph switch", lambda: "switched to graph" in mount.log(), timeout_s=90)
        assert "have not reached the bricks after" not in mount.log(), "the switch has waited for the removed bricks"
    assert "acknowledged bytes at offset 3 could not be written" in mount.log()
    for name, writer in writers.items():
        assert writer.returncode != 0, f"the loss of a write to '{name}' was not reported"
        assert (mount / name).read_text() == "old"


@timeout(180)
def test_writes_for_removed_replicas_fail_without_stalling_the_graph_switch(box):
    lose_bricks_with_buffered_writes(box, ("replica", "2"), 2)


@timeout(180)
def test_writes_for_a_removed_single_brick_fail_without_stalling_the_graph_switch(box):
    lose_bricks_with_buffered_writes(box, (), 1)


@timeout(180)
def test_a_library_client_learns_once_of_writes_that_a_graph_switch_has_lost(box):
    server = box.node()
    volume = Volume.create(server)
    client = box.node(glusterd=False)
    removal = ("remove-brick", "vol", volume.brick_name())
    with GfapiClient(client, server, "vol") as program:
        for name in ("synced", "closed", "idle"):
            for words in (("open", name), ("write", name, "old"), ("fsync", name)):
                assert program.ask(*words) == "ok"
        with without_glusterd(client, server, "REJECT"):
            rebalance.add_brick(volume)
            server.gluster("volume", *removal, "start")
            rebalance.wait_until_done(volume, *removal)
            server.gluster("volume", *removal, "commit")
            for name in ("synced", "closed"):
                assert program.ask("write", name, "new") == "ok"
        wait_for("the graph switch", lambda: program.ask("volfile-has", "vol-client-0") == "no", timeout_s=90)
        assert [program.ask(verb, "synced") for verb in ("fsync", "fsync", "close")] == ["EIO", "ok", "ok"]
        assert program.ask("close", "closed") == "EIO"
        assert program.ask("close", "idle") == "ok"
    assert {(volume.bricks[-1] / name).read_text() for name in ("synced", "closed", "idle")} == {"old"}


@timeout(180)
def test_a_request_that_waited_for_a_suspended_client_gets_no_wrong_answer(box):
    server = box.node()
    volume = Volume.create(server, form=("replica", "2"), bricks=2)
    filler = server.mount(server, "vol")
    fill(filler)
    filler.unmount()  # a suspended client that holds locks would stop the rebalance
    mount = box.node(glusterd=False).mount(server, "vol", UNCACHED)
    witness = box.node(glusterd=False)
    cut_off = witness.mount(server, "vol", UNCACHED)
    pid = mount.client_pid()
    os.kill(pid, signal.SIGSTOP)
    with subprocess.Popen(["ls", mount / "d"], stdout=subprocess.PIPE, text=True) as listing:
        try:
            with without_glusterd(witness, server, "REJECT"):
                grow(volume, 2)
                wait_for("the end of the grace period", lambda: not cut_off.is_ready("d"), timeout_s=90)
        finally:
            os.kill(pid, signal.SIGCONT)
        names = sorted(listing.communicate()[0].split())
    assert listing.returncode != 0 or names == NAMES, names
    check_complete(mount)


@timeout(180)
def test_a_mount_from_a_node_with_an_old_configuration_gets_the_current_one(box):
    holder, second, behind = make_pool(box, 3)
    volume = Volume.create(holder, bricks=2)
    fill(holder.mount(holder, "vol"))
    for node in (holder, second):
        behind.run(["iptables", "-A", "INPUT", "-s", node.address, "-j", "REJECT"])
        node.run(["iptables", "-A", "INPUT", "-s", behind.address, "-j", "REJECT"])
    wait_for("the loss of the peer", lambda: connected(holder) == 1, timeout_s=90)
    grow(volume)
    assert str(volume.bricks[-1]) not in behind.gluster("volume", "info").stdout
    check_complete(box.node(glusterd=False).mount(behind, "vol"))


def test_any_node_can_ask_a_library_client_for_a_statedump(box):
    nodes = make_pool(box, 2)
    Volume.create(nodes[0])
    client = box.node(glusterd=False)
    with GfapiClient(client, nodes[0], "vol") as program:
        pid = program.ask("pid")
        for node in nodes:
            node.gluster("volume", "statedump", "vol", "client", f"{client.address}:{pid}")
            (dump,) = wait_for("the dump", lambda: list(client.file("/run/gluster").glob(f"*.{pid}.dump.*")))
            wait_for("the end of the dump", lambda dump=dump: "open-files" in dump.read_text())
            dump.unlink()
