"""tools/demo chooses a form that the machine allows, runs to its end, and leaves nothing behind.

The demo verifies the data itself. Each test has its own mounts, network and processes (lib/isolate.py).
"""

import contextlib
import os
import re
import select
import shutil
import signal
import socket
import stat
import subprocess
from pathlib import Path

from lib.case import timeout
from lib.shell import run, wait_for

ROOT_OF_TREE = Path(__file__).resolve().parents[2]
CAPABILITIES = ("chown dac_override fowner fsetid kill setgid setuid setpcap net_bind_service net_raw sys_chroot mknod "
                "audit_write setfcap").split()
ROOT = []
CONTAINER = ["setpriv", "--bounding-set", ",+".join(["-all", *CAPABILITIES]), "--inh-caps", "-all"]
UID = 5001
USER = ["setpriv", f"--reuid={UID}", f"--regid={UID}", "--clear-groups"]
USUAL_DIRECTORIES = ("/run", "/var/lib", "/var/log")
USUAL_PORTS = (24007, 49152, 9000)


class Machine:
    """A host with a copy of the tools, empty system directories, and other servers on Ashlar's usual ports."""

    def __init__(self, box, has_fuse):
        box.scratch.chmod(0o755)
        self.tree, self.home, self.image = box.local("tree"), box.local("home"), []
        os.chown(self.home, UID, UID)
        for directory in ("tools", "core", "docs", "rpc"):  # the demo commits the last three to a repository
            shutil.copytree(ROOT_OF_TREE / directory, self.tree / directory)
        self.replace("tools/install-deps", "")
        if box.ours.is_packaged:
            run(["mount", "-t", "overlay", "-o", f"lowerdir={box.ours.installed()}:/usr", "overlay", "/usr"])
            self.replace("bin/dpkg-query", "echo installed 0.5.0")
        else:
            self.image = ["--image", box.local("image")]
            run(["mount", "--bind", box.ours.image, self.image[1]])
        for directory in USUAL_DIRECTORIES:
            run(["mount", "-n", "-t", "tmpfs", "-o", "mode=755", "tmpfs", directory])
        os.mknod("/run/fuse", stat.S_IFCHR if has_fuse else stat.S_IFREG, os.stat("/dev/fuse").st_rdev)
        os.chmod("/run/fuse", 0o666)
        run(["mount", "-n", "--bind", "/run/fuse", "/dev/fuse"])
        os.mkdir("/var/lib/other")
        self.servers = [socket.create_server(("", port)) for port in USUAL_PORTS]
        self.before = self.state()

    def replace(self, name, code):
        path = self.tree / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"#!/bin/sh\n{code}\n")
        path.chmod(0o755)

    def state(self):
        files = run(["find", *USUAL_DIRECTORIES, self.tree, self.home, "!", "-path", "/run/mount*"]).stdout
        return (sorted(line for line in files.splitlines() if not line.startswith(f"{self.tree}/bin")),
                Path("/proc/self/mounts").read_text().splitlines(), run(["ps", "-e", "-o", "comm="]).stdout.split())

    def assert_untouched(self):
        wait_for("the end of the demo's processes", lambda: self.state()[2] == self.before[2])
        for now, before in zip(self.state()[:2], self.before):
            assert now == before, set(now) ^ set(before)
        assert select.select(self.servers, [], [], 0)[0] == [], "the demo has connected to another server"


class Demo:
    def __init__(self, machine, who, name="demo"):
        self.machine, self.dir = machine, machine.home / name
        # The sandbox ignores SIGTERM, and a shell cannot trap a signal that is ignored when it starts.
        self.prefix = [*who, "env", "--default-signal=TERM", "-C", machine.home, f"HOME={machine.home}",
                       f"PATH={machine.tree}/bin:{os.environ['PATH']}"]
        self.argv = [*self.prefix, machine.tree / "tools/demo", "--dir", self.dir, *machine.image]

    def run(self, *words):
        return run([*self.argv, *words], timeout_s=800).stdout

    def refusal(self, *words):
        result = run([*self.argv, *words], check=False)
        assert result.returncode == 1, result
        return result.stderr

    def enter(self, *argv):
        return run([*self.prefix, self.dir / "enter", *argv]).stdout

    @contextlib.contextmanager
    def until_interrupted(self, pattern, *words):
        """Yields the match of the first line with the pattern, and then ends the command with a signal."""
        with subprocess.Popen([*self.argv, *words], stdout=subprocess.PIPE, text=True) as process:
            try:
                found = next(filter(None, (re.search(pattern, line) for line in process.stdout)), None)
                assert found, f"the demo has ended without printing {pattern}"
                yield found
            finally:
                process.send_signal(signal.SIGTERM)
                process.communicate(timeout=60)

    def check_story(self, form, reason, *words):
        output = self.run(*words)
        story = f"(?s)The demo {form}.*{reason}.*killed brick b2.*b2 has caught up.*repaired it.*== Done"
        assert re.search(story, output), output
        assert "Status: Started" in self.enter("gluster", "volume", "info", "demo")
        assert "already running" in self.refusal()
        return output

    def check_console(self):
        with self.until_interrupted(r"https://\S+/", "--console") as url:
            page = ["curl", "--silent", "--insecure", "--noproxy", "*", url.group()]
            wait_for("the console", lambda: "<html" in run(page, check=False).stdout)
        wait_for("the console's end", lambda: run(page, check=False).returncode != 0)

    def stop(self):
        assert "stopped the demo" in self.run("--stop")
        self.machine.assert_untouched()


def listeners():
    return {line.split()[3] for line in run(["ss", "-Hltn"]).stdout.splitlines()}


@timeout(900)
def test_root_gets_a_mount_on_the_host(box):
    machine = Machine(box, has_fuse=True)
    demo = Demo(machine, ROOT)
    demo.check_story("mounts a volume on this host", "all privileges")
    (demo.dir / "mnt/link").symlink_to("large")
    assert "belongs to the user root" in Demo(machine, USER).refusal("--stop")
    demo.check_console()
    demo.stop()


@timeout(900)
def test_a_container_gets_s3_beside_another_demo(box):
    machine = Machine(box, has_fuse=False)
    demo, others = Demo(machine, CONTAINER), listeners()
    output = demo.check_story("uses a volume through S3", "CAP_SYS_ADMIN")
    own = listeners() - others
    assert len(own) == 5 and all(address.startswith("127.0.0.2:") for address in own), own
    second = Demo(machine, CONTAINER, "demo2")
    with second.until_interrupted("uploading 1000 objects"):
        both = listeners() - others
        assert len(both) in (9, 10) and own < both, (own, both)  # the demo is about to kill a brick
    assert not second.dir.exists(), list(second.dir.iterdir())
    wait_for("the second demo's ports to close", lambda: listeners() - others == own)
    assert run(re.search("Download an object: *(.*)", output)[1].split()).stdout.startswith("20001\n")
    demo.check_console()
    demo.stop()


@timeout(900)
def test_a_container_gets_a_distributed_volume(box):
    demo = Demo(Machine(box, has_fuse=False), CONTAINER)
    assert "all files have moved off the removed brick" in demo.run("--type", "distribute")
    demo.stop()


@timeout(900)
def test_an_ordinary_user_gets_a_mount_in_a_user_namespace(box):
    machine = Machine(box, has_fuse=True)
    demo = Demo(machine, USER)
    with demo.until_interrupted("unpacking an archive"):
        pass
    machine.assert_untouched()
    demo.check_story("mounts a volume in a user namespace", "not root")
    assert "large" in demo.enter("ls", demo.dir / "mnt").split() and os.listdir(demo.dir / "mnt") == []
    assert demo.enter("ls", "/var/lib").split() == ["glusterd", "other"]
    demo.check_console()
    demo.stop()


@timeout(900)
def test_an_ordinary_user_without_namespaces_gets_s3(box):
    machine = Machine(box, has_fuse=True)
    machine.replace("bin/unshare", "echo 'unshare failed: Operation not permitted' >&2; exit 1")
    demo = Demo(machine, USER)
    assert re.search("as root.*\n.*user namespace.*\n.*the types replicate", demo.refusal("--type", "distribute"))
    machine.assert_untouched()
    demo.check_story("uses a volume through S3", "cannot create a user namespace")
    brick_pid = next(demo.dir.glob("run/vols/demo/*-b1.pid")).read_text().strip()
    assert re.search(r"CapEff:\s*0+\n", Path(f"/proc/{brick_pid}/status").read_text())
    assert run(["grep", "-r", "Permission denied", demo.dir / "log"], check=False).stdout == ""
    stored = run(["find", demo.dir / "brick", *f"! -type l ( ! -perm -600 -o ! -uid {UID} )".split()])
    assert stored.stdout == "", "the brick could not read the blame of these objects"
    demo.stop()


@timeout(900)
def test_an_ordinary_user_without_fuse_gets_s3(box):
    demo = Demo(Machine(box, has_fuse=False), USER)
    assert "at most 78" in Demo(demo.machine, USER, "d" * 78).refusal()
    demo.check_story("uses a volume through S3", "/dev/fuse is missing", "--type", "disperse")
    demo.stop()
