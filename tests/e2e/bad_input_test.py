"""Bad input gets a clear answer: a status that is not 0, words that name the culprit, no crash."""

import os
import subprocess

from lib.case import quick
from lib.shell import CommandFailed, wait_for
from lib.volume import Volume


def check_table(node, table):
    """Each row: gluster words, and words that the answer must contain (any case)."""
    wrong = []
    for words, needles in table:
        result = node.gluster(*words, check=False)
        text = (result.stdout + result.stderr).lower()
        if result.returncode == 0:
            wrong.append(f"{words}: exit 0: {text}")
        elif result.returncode < 0:
            wrong.append(f"{words}: died of signal {-result.returncode}")
        elif not all(needle.lower() in text for needle in needles):
            wrong.append(f"{words}: does not name {needles}: {text}")
    assert not wrong, "\n".join(wrong)
    assert node.gluster("volume", "list").returncode == 0, "glusterd no longer answers"


def test_words_of_the_command_line(box):
    check_table(
        box.node(),
        [
            (["nonsense"], ["nonsense"]),
            (["volume", "nonsense"], ["nonsense"]),
            (["volume"], ["unrecognized command"]),
            (["volume", "create"], ["usage"]),
            (["volume", "start"], ["usage"]),
            (["volume", "set", "v"], ["usage"]),
            (["--nonsense", "volume", "list"], ["nonsense"]),
            (["--timeout=never", "volume", "list"], ["timeout"]),
        ],
    )


@quick
def test_volume_names_and_bricks(box):
    node = box.node()
    store = box.new_store()
    brick = f"{node.address}:{store}/b"
    occupied = Volume.create(node, "taken")
    (store / "file").write_text("not a directory")
    check_table(
        node,
        [
            (["volume", "create", "a/b", brick], []),
            (["volume", "create", "-x", brick], []),
            (["volume", "create", "x" * 300, brick], []),
            (["volume", "create", "v", "no-colon"], ["no-colon"]),
            (["volume", "create", "v", f"{node.address}:relative/path"], ["relative/path"]),
            (["volume", "create", "v", f"{node.address}:"], []),
            (["volume", "create", "v", f"10.98.0.250:{store}/b"], ["10.98.0.250"]),
            (["volume", "create", "v", f"no.such.host.invalid:{store}/b"], ["no.such.host.invalid"]),
            (["volume", "create", "v", f"{node.address}:{store}/file/b", "force"], ["file"]),
            (["volume", "create", "v", f"{node.address}:{store}/file", "force"], ["file"]),
            (["volume", "create", "v", f"{node.address}:{store}/no/such/parent"], ["parent"]),
            (["volume", "create", "v", brick, brick, "force"], []),
            (["volume", "create", "taken", brick, "force"], ["taken", "exist"]),
            (["volume", "create", "v", occupied.brick_name(), "force"], ["brick"]),
            (["volume", "create", "v", f"{occupied.brick_name()}/below", "force"], []),
            (["volume", "create", "v", "replica", "x", brick], ["replica"]),
        ],
    )


def test_volumes_that_are_not_there_or_not_so(box):
    node = box.node()
    volume = Volume.create(node)
    check_table(
        node,
        [
            (["volume", "start", "ghost"], ["ghost"]),
            (["volume", "stop", "ghost"], ["ghost"]),
            (["volume", "delete", "ghost"], ["ghost"]),
            (["volume", "info", "ghost"], ["ghost"]),
            (["volume", "status", "ghost"], ["ghost"]),
            (["volume", "set", "ghost", "network.ping-timeout", "10"], ["ghost"]),
            (["volume", "start", volume.name], ["already started"]),
            (["volume", "delete", volume.name], [volume.name]),
        ],
    )
    volume.stop()
    check_table(node, [(["volume", "stop", volume.name], ["not"]), (["volume", "status", volume.name], ["not started"])])


@quick
def test_options(box):
    node = box.node()
    volume = Volume.create(node)
    name = volume.name
    check_table(
        node,
        [
            (["volume", "set", name, "no.such-option", "1"], ["no.such-option"]),
            (["volume", "set", name, "network.ping-timeout", "often"], ["often"]),
            (["volume", "set", name, "network.ping-timeout", "-1"], ["ping-timeout"]),
            (["volume", "set", name, "network.ping-timeout", "1000000"], ["ping-timeout"]),
            (["volume", "set", name, "performance.io-thread-count", "0"], ["thread-count"]),
            (["volume", "set", name, "diagnostics.client-log-level", "LOUD"], ["LOUD"]),
            (["volume", "set", name, "features.ctime", "perhaps"], ["perhaps"]),
            (["volume", "set", name, "network.ping-timeout"], ["usage"]),
            (["volume", "set", name, "auth.allow", "not an address!"], ["auth"]),
            (["volume", "get", name, "no.such-option"], ["option"]),
            (["volume", "reset", name, "no.such-option"], ["no.such-option"]),
        ],
    )
    assert "network.ping-timeout" not in volume.info(), "a refused value was stored"


def test_mounts_fail_with_a_status(box):
    node = box.node()
    volume = Volume.create(node, start=False)

    def must_fail(what, *arguments):
        try:
            node.mount(*arguments)
        except CommandFailed as failure:
            assert failure.result.returncode > 0, f"{what}: died of a signal"
            return
        raise AssertionError(f"{what} was mounted")

    must_fail("a volume that is not there", node, "ghost")
    must_fail("a stopped volume", node, volume.name)
    volume.start()
    must_fail("an unknown option", node, volume.name, "no-such-option=1")
    if node.product.is_ashlar:  # GlusterFS 10.3 takes it for 0
        must_fail("a bad value", node, volume.name, "attribute-timeout=soon")
    silent = box.node(glusterd=False)
    must_fail("a server without glusterd", silent, volume.name)


def test_a_brick_without_its_volume_id_does_not_start(box):
    node = box.node()
    volume = Volume.create(node, start=False)
    volume_id = os.getxattr(volume.brick, "trusted.glusterfs.volume-id")
    os.removexattr(volume.brick, "trusted.glusterfs.volume-id")
    check_table(node, [(["volume", "start", volume.name], ["volume-id"])])
    os.setxattr(volume.brick, "trusted.glusterfs.volume-id", os.urandom(16))
    check_table(node, [(["volume", "start", volume.name], ["volume"])])
    os.setxattr(volume.brick, "trusted.glusterfs.volume-id", volume_id)
    volume.start()


def test_a_missing_brick_directory_does_not_start(box):
    node = box.node()
    volume = Volume.create(node, start=False)
    hidden = volume.brick.with_name("hidden")
    volume.brick.rename(hidden)
    check_table(node, [(["volume", "start", volume.name], [str(volume.brick)])])
    hidden.rename(volume.brick)
    volume.start()


def test_start_force_names_the_bricks_that_stay_offline(box):
    volume = Volume.create(box.node(), bricks=2)
    volume.kill_brick(index=0)
    assert volume.node.gluster("volume", "start", volume.name, "force").stderr == ""
    volume.kill_brick(index=1)
    volume.bricks[1].rename(volume.bricks[1].with_name("hidden"))
    warning = volume.node.gluster("volume", "start", volume.name, "force").stderr
    assert warning == f"Warning: brick {volume.brick_name(1)} is still offline; 'gluster health' shows why\n"


def run_daemon(node, *words):
    """Runs a daemon that must give up; returns (status, all it said and logged)."""
    log = node.sandbox.scratch / "daemon.log"
    log.write_text("")
    argv = [node.product.program("glusterfsd"), "-N", "-l", str(log), *words]
    try:
        result = node.run(argv, check=False, timeout_s=20)
        return result.returncode, result.stdout + result.stderr + log.read_text()
    except subprocess.TimeoutExpired:
        return None, log.read_text()


def test_broken_volfiles_are_refused(box):
    node = box.node(glusterd=False)
    texts = {
        "empty": "",
        "unknown-type": "volume a\n  type no/such-translator\nend-volume\n",
        "unknown-child": "volume a\n  type debug/io-stats\n  subvolumes ghost\nend-volume\n",
        "no-end": "volume a\n  type debug/io-stats\n",
        "garbage": "\0\1\2 volume \xff {{{{\n" * 50,
        "no-directory": "volume a\n  type storage/posix\n  option directory /no/such/dir\nend-volume\n",
    }
    for name, text in texts.items():
        path = box.scratch / f"{name}.vol"
        path.write_text(text, encoding="latin-1")
        status, output = run_daemon(node, "-f", str(path))
        assert status, f"{name}: status {status}, must be an error"
        assert status > 0 and status < 128, f"{name}: died of a signal ({status}):\n{output[-2000:]}"
        assert output.strip(), f"{name}: not a word about it"
    status, output = run_daemon(node, "-f", "/no/such.vol")
    assert status and "/no/such.vol" in output, output[-1000:]


def test_garbage_on_the_ports_harms_nobody(box):
    node = box.node()
    volume = Volume.create(node)
    mount = node.mount(node, volume.name)
    status = node.gluster("volume", "status", volume.name, "--xml").stdout
    port = status.split("<port>")[1].split("<")[0]
    # Record marks of absurd length, of no length, and of a length that never comes.
    script = (
        "import os,socket,sys\n"
        "for data in (b'\\xff'*64, b'\\x80\\0\\0\\0'*100, b'\\x80\\0\\0\\x40half', os.urandom(5000), b'GET / HTTP/1.0\\r\\n\\r\\n'):\n"
        "    s = socket.create_connection((sys.argv[1], int(sys.argv[2])), 5)\n"
        "    s.settimeout(1)\n"
        "    try:\n"
        "        s.sendall(data); s.recv(100)\n"
        "    except OSError:\n"
        "        pass\n"
        "    s.close()\n"
    )
    pids = volume.brick_pid(), node.glusterd_pid()
    for target in (port, "24007"):
        node.run(["python3", "-c", script, node.address, target])
    (mount / "f").write_text("alive")
    assert (mount / "f").read_text() == "alive"
    assert (volume.brick_pid(), node.glusterd_pid()) == pids
    wait_for("glusterd", lambda: node.gluster("volume", "list").returncode == 0)
