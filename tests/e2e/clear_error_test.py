"""Wrong starts of a client: each ends soon, not with 0, in words that name culprit and remedy.

The words are ours; GlusterFS says most of this in its log only.
"""

import os
import time

from lib.case import Skipped, timeout
from lib.shell import wait_for
from lib.volume import Volume

POSIX = "volume p\n  type storage/posix\n  option directory {brick}\nend-volume\n"
CLIENT = (
    "volume c\n  type protocol/client\n  option remote-host {host}\n"
    "  option remote-subvolume /b\n{more}end-volume\n"
)

# name: (text of the volfile, words that must be said)
VOLFILES = {
    "empty": ("", ['unexpected end of file, expected "volume"']),
    "garbage": ("\0\1 volume {{\n", ["x.vol:1:1", "NUL"]),
    "cut off": (POSIX[:40], ["x.vol", "unexpected end of file"]),
    "unknown type": (
        POSIX + "volume a\n  type no/such\n  subvolumes p\nend-volume\n",
        ['"no/such"', "is its package installed?"],
    ),
    "a type that is a path": (
        POSIX + "volume a\n  type ../../etc\n  subvolumes p\nend-volume\n",
        ['"../../etc" is no xlator type'],
    ),
    "unknown subvolume": (
        "volume a\n  type debug/io-stats\n  subvolumes ghost\nend-volume\n",
        ["x.vol:3", '"ghost"', "define it further up"],
    ),
    "one name twice": (POSIX + POSIX, ['"p" is already defined in line 1', "rename"]),
    "no brick directory": (
        "volume a\n  type storage/posix\n  option directory /no/such\nend-volume\n",
        ["/no/such", "make it, or mount its file system"],
    ),
    "no directory option": (
        "volume a\n  type storage/posix\n  option x y\nend-volume\n",
        ["option directory is not set", "name the brick directory"],
    ),
    "no boolean": (
        POSIX + "volume a\n  type debug/io-stats\n  option latency-measurement perhaps\n"
        "  subvolumes p\nend-volume\n",
        ["a: option latency-measurement", '"perhaps"', "expected a boolean"],
    ),
    "a port out of range": (
        CLIENT.format(host="h", more="  option remote-port 99999\n"),
        ["c: option remote-port", '"99999"', "a number from 0 to 65535"],
    ),
    "rdma": (
        CLIENT.format(host="127.0.0.1", more="  option transport-type rdma\n  option remote-port 1\n"),
        ["brick 127.0.0.1:/b is not connected", "use transport tcp"],
    ),
    "nothing below": (
        "volume a\n  type debug/io-stats\n  option log-level INFO\nend-volume\n",
        ["a:", "has no subvolume"],
    ),
    "a host without an address": (
        CLIENT.format(host="no.such.invalid", more=""),
        ["brick no.such.invalid:/b is not connected", "has no address"],
    ),
    "a brick that is not there": (
        CLIENT.format(host="127.0.0.1", more="  option remote-port 1\n"),
        ["brick 127.0.0.1:/b is not connected", "127.0.0.1:1", "Connection refused"],
    ),
}

# Words of the command line of glusterfs, and what must be said.
ARGUMENTS = [
    (["--volume-name=ghost"], ['"ghost"', "name one it defines"]),
    (["--xlator-option=ghost.x=y"], ["ghost.x", "no volume of that name"]),
    (["--xlator-option=p.brick-uid=x"], ["p: option brick-uid", '"x"', "expected an integer"]),
    (["--fuse-mountopts=colour=red"], ["colour=red", "mount.fuse3(8)"]),
    (["--subdir-mount=/ghost"], ["/ghost", "not in the volume"]),
    (["--oom-score-adj=x"], ["--oom-score-adj=x"]),
    (["-l", "/tmp"], ["/tmp", "directory"]),
    (["--worm"], ["--worm: worm mounts are not built yet"]),
    (["--volfile-server-transport=pigeon"], ["=pigeon: expected socket, tcp, unix or rdma"]),
]


class Client:
    """Starts glusterfs and mount.glusterfs in a node, on one mount point."""

    def __init__(self, box, node=None):
        if not box.ours.is_ashlar:
            raise Skipped("the words are ours")
        self.node = node or box.node(glusterd=False)
        self.point = box.new_mount_point()
        self.log = box.scratch / "client.log"

    def refuses(self, what, argv, needles):
        """A description of what is wrong with the answer, or nothing."""
        result = self.node.run(argv, check=False, timeout_s=20)
        said = result.stdout + result.stderr
        if os.path.ismount(self.point):
            self.node.run(["umount", "-l", self.point])
            return f"{what}: it is mounted"
        if result.returncode in (0, *range(126, 255)):
            return f"{what}: exit {result.returncode}: {said}"
        silent = [needle for needle in needles if needle not in said]
        return f"{what}: does not say {silent}: {said}" if silent else ""

    def glusterfs(self, what, words, needles, point=None):
        argv = [self.node.product.program("glusterfs"), "-l", self.log, *words, point or self.point]
        return self.refuses(what, argv, needles)

    def mount(self, what, spec, needles, options=""):
        argv = [self.node.product.program("mount.glusterfs"), spec, self.point]
        argv += ["-o", options] if options else []
        return self.refuses(what, argv, [*needles, f"Mounting glusterfs on {self.point} failed."])


def expect_none(complaints):
    complaints = list(filter(None, complaints))
    assert not complaints, "\n".join(complaints)


def test_volfiles(box):
    client = Client(box)
    brick = box.new_store() / "brick"
    brick.mkdir()
    path = box.scratch / "x.vol"

    def attempts():
        for name, (text, needles) in VOLFILES.items():
            path.write_text(text.replace("{brick}", str(brick)))
            yield client.glusterfs(name, ["-f", path], needles)
        yield client.glusterfs("no file", ["-f", "/no/x.vol"], ["cannot read volfile /no/x.vol"])

    expect_none(attempts())


def test_arguments_and_mount_points(box):
    client = Client(box)
    brick = box.new_store() / "brick"
    brick.mkdir()
    path = box.scratch / "x.vol"
    path.write_text(POSIX.format(brick=brick))
    name_a_directory = "name a directory that is there"

    def attempts():
        for words, needles in ARGUMENTS:
            yield client.glusterfs(words, ["-f", path, *words], needles)
        for point in ("/no/such/point", path):
            yield client.glusterfs(point, ["-f", path], [str(point), name_a_directory], point)
        timeout_soon = "attribute-timeout=soon"
        yield client.mount("a bad value", path, ["--" + timeout_soon], timeout_soon)
        client.node.run(["mount", "--bind", "/dev/null", "/dev/fuse"])
        yield client.mount("no fuse", path, [str(client.point), "is /dev/fuse there"])

    expect_none(attempts())


@timeout(180)
def test_servers_that_cannot_be_reached(box):
    client = Client(box)
    remedy = "is glusterd running there"
    expect_none(
        client.mount(host, f"{host}:v", [*needles, '"v"', remedy])
        for host, needles in (
            ("127.0.0.1", ["127.0.0.1:24007", "Connection refused"]),
            ("no.such.invalid", ["no.such.invalid has no address"]),
            ("10.98.0.250", ["10.98.0.250:24007", "No route to host"]),
            ("192.0.2.1", ["192.0.2.1:24007", "unreachable"]),
        )
    )


@timeout(180)
def test_volumes_that_cannot_be_mounted(box):
    node = box.node()
    client = Client(box, node)
    volume = Volume.create(node, start=False)
    spec = f"{node.address}:{volume.name}"
    not_connected = [f"brick {node.address}:{volume.brick} is not connected"]

    def attempts():
        ghost = f"{node.address}:ghost"
        yield client.mount("no such volume", ghost, ['"ghost"', "gluster volume list"])
        yield client.mount("a stopped volume", spec, [*not_connected, "gluster volume status"])
        volume.start()
        remedy = "make that directory first"
        yield client.mount("a missing directory", spec + "/ghost", ["subdirectory /ghost", remedy])
        node.gluster("volume", "set", volume.name, "auth.reject", "*")
        yield client.mount("a client that is not let in", spec, ["auth.allow and auth.reject"])
        node.gluster("volume", "reset", volume.name, "auth.reject")
        volume.kill_brick()
        yield client.mount("a killed brick", spec, not_connected)

    expect_none(attempts())


@timeout(240)
def test_a_mount_outlives_its_brick(box):
    """Calls wait for a lost brick, fail with ENOTCONN after a while, work when it is back."""
    volume, mount = box.mounted_volume()
    if not box.ours.is_ashlar:
        raise Skipped("GlusterFS fails such calls at once")
    (mount / "before").write_text("kept")
    volume.kill_brick()
    start = time.monotonic()
    result = mount.node.run(["ls", mount.path], check=False, timeout_s=60)
    assert time.monotonic() - start > 30, "the call did not wait for the brick"
    assert result.returncode != 0 and "Transport endpoint is not connected" in result.stderr, result
    # The second call does not wait again.
    assert mount.node.run(["ls", mount.path], check=False, timeout_s=10).returncode != 0
    volume.start("force")
    wait_for("the mount's recovery", lambda: (mount / "before").read_text() == "kept")
    (mount / "after").write_text("new")
    mount.unmount()
