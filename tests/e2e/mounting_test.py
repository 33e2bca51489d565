"""Every option of mount.glusterfs does what docs/guide/mounting.md says, or is refused in words."""

import os
import re
from pathlib import Path

from lib.case import as_user, timeout
from lib.shell import CommandFailed, run
from lib.volume import Volume

_CAPABILITY = bytes.fromhex("0100000200040000" + "00" * 12)  # cap_net_bind_service
_PAGE = Path(__file__).resolve().parents[2] / "docs" / "guide" / "mounting.md"


def _flags(mount):
    """Options of the mount as the kernel has them, where it was mounted."""
    for line in mount.node.run(["cat", "/proc/self/mounts"]).stdout.splitlines():
        _, point, _, flags, *_ = line.split()
        if point == str(mount.path):
            return flags.split(",")
    raise AssertionError(f"{mount.path} is not in the mount table")


def _connection(mount, name):
    """A setting of the kernel's FUSE connection."""
    minor = os.minor(os.stat(mount.path).st_dev)
    run(["mount", "-t", "fusectl", "none", "/sys/fs/fuse/connections"], check=False)
    return int(Path(f"/sys/fs/fuse/connections/{minor}/{name}").read_text())


def _state(mount, key):
    """A value out of the client's statedump."""
    volume = Volume(mount.node, "vol", "/none")
    text = volume.statedump(mount.client_pid())
    section = text.partition("[xlator.mount.fuse.priv]")[2]
    return re.search(rf"^{re.escape(key)}=(.*)$", section, re.M)[1]


def _accepts(call, *arguments):
    try:
        call(*arguments)
        return True
    except OSError:
        return False


def _set_acl(mount):
    run(["setfacl", "-m", "u:5555:rwx", mount / "file"])
    return "user:5555:rwx" in run(["getfacl", "-cn", mount / "file"]).stdout


def _command_line(mount):
    return Path(f"/proc/{mount.client_pid()}/cmdline").read_text().split("\0")


def _gfid_name(mount):
    gfid = os.getxattr(mount / "file", "glusterfs.gfid.string").rstrip(b"\0").decode()
    return mount.path / ".gfid" / gfid


# Option: what is true of a mount that has it, and of none that lacks it unless the option names a default.
EFFECTS = {
    "ro": lambda m: "ro" in _flags(m) and not _accepts(os.mkdir, m / "x"),
    "acl": _set_acl,
    "selinux": lambda m: _accepts(os.setxattr, m / "file", "security.capability", _CAPABILITY),
    "capability": lambda m: _accepts(os.setxattr, m / "file", "security.capability", _CAPABILITY),
    "aux-gfid-mount": lambda m: _gfid_name(m).read_text() == "text",
    "enable-ino32": lambda m: (m / "file").stat().st_ino < 1 << 32,
    "resolve-gids": lambda m: "--resolve-gids" in _command_line(m),
    "log-file=/var/log/glusterfs/own.log": lambda m: "started" in (m.node.logs / "own.log").read_text(),
    "log-level=error": lambda m: "started" not in m.log(),
    "server-port=24007": lambda m: (m / "file").exists(),
    "volume-id=/vol": lambda m: (m / "file").exists(),
    "subdir-mount=folder": lambda m: (m / "below").exists(),
    "transport=tcp": lambda m: (m / "file").exists(),
    "process-name=mine": lambda m: "fuse.mine" in _command_line(m),
    "backup-volfile-servers=10.98.0.99": lambda m: "--volfile-server=10.98.0.99" in _command_line(m),
    "backupvolfile-server=10.98.0.99": lambda m: "--volfile-server=10.98.0.99" in _command_line(m),
    "attribute-timeout=7": lambda m: float(_state(m, "attribute_timeout")) == 7,
    "entry-timeout=7": lambda m: float(_state(m, "entry_timeout")) == 7,
    "negative-timeout=7": lambda m: float(_state(m, "negative_timeout")) == 7,
    "lru-limit=777": lambda m: _state(m, "lru-limit") == "777",
    "invalidate-limit=77": lambda m: _state(m, "invalidate-limit") == "77",
    "use-readdirp=no": lambda m: _state(m, "use_readdirp") == "0",
    "background-qlen=33": lambda m: _connection(m, "max_background") == 33,
    "congestion-threshold=22": lambda m: _connection(m, "congestion_threshold") == 22,
    "oom-score-adj=123": lambda m: Path(f"/proc/{m.client_pid()}/oom_score_adj").read_text() == "123\n",
    "xlator-option=vol-client-0.ping-timeout=77": lambda m: "--xlator-option=vol-client-0.ping-timeout=77"
    in _command_line(m),
    "sync": lambda m: "sync" in _flags(m),
    "dirsync": lambda m: "dirsync" in _flags(m),
    "fuse-mountopts=nodev": lambda m: "nodev" in _flags(m),
    **{flag: (lambda m, flag=flag: flag in _flags(m)) for flag in ("noatime", "nodiratime", "nodev", "noexec", "nosuid")},
}  # fmt: skip

# These change how the kernel or the client works, not what can be seen: the mount is there and its file is read.
ACCEPTED = """gid-timeout=5 direct-io-mode=enable direct-io-mode=auto fopen-keep-cache fopen-keep-cache=no
    auto-invalidation=no kernel-writeback-cache=yes attr-times-granularity=1000 fuse-flush-handle-interrupt=yes
    client-pid=-3 no-root-squash root-squash=no volume-name=vol halo-max-latency=5 halo-max-replicas=2 halo-min-replicas=1
    atime diratime relatime strictatime dev exec suid auto_unmount rw defaults auto noauto _netdev
    x-systemd.automount comment=text nobootwait user nouser users owner group
    fetch-attempts=3 volfile-check=1 reader-thread-count=2 global-threading event-history=no io-engine=libaio
    localtime-logging fuse-dev-eperm-ratelimit-ns=5 immutable=no immutable=yes,ro supervise""".split()
WARNED = "async mand nomand silent loud iversion noiversion nofail lazytime nolazytime mem-accounting".split()
REFUSED = {"worm": "worm", "thin-client": "gfproxy", "dump-fuse=/x": "FUSE traces", "no-such-option": "Invalid option",
           "immutable": "must be read-only",
           "attribute-timeout=soon": "seconds", "lru-limit=-1": "a number", "log-level": "Invalid option"}  # fmt: skip


def _volume(box):
    node = box.node()
    volume = Volume.create(node)
    mount = node.mount(node, volume.name)
    (mount / "file").write_text("text")
    (mount / "folder").mkdir()
    (mount / "folder" / "below").touch()
    (mount / "file").chmod(0o644)
    as_user(5555, lambda: (mount / "file").read_text())
    return node, mount


@timeout(300)
def test_options_have_their_effect(box):
    node, plain = _volume(box)
    wrong = []
    for option, effect in EFFECTS.items():
        mount = node.mount(node, "vol", option)
        try:
            if not effect(mount):
                wrong.append(f"{option}: no effect")
        except (OSError, AssertionError, TypeError) as problem:
            wrong.append(f"{option}: {problem!r}")
        mount.unmount()
    for option in ("ro", "sync", "dirsync", "capability", "aux-gfid-mount", "enable-ino32", "noatime", "nodev"):
        if _holds(EFFECTS[option], plain):
            wrong.append(f"{option}: the same without it")
    assert not wrong, "\n".join(wrong)


def _holds(effect, mount):
    try:
        return effect(mount)
    except (OSError, AssertionError):
        return False


@timeout(300)
def test_options_that_change_nothing_visible_are_accepted(box):
    node, _ = _volume(box)
    for options in (*ACCEPTED, *WARNED, ",".join(WARNED)):
        mount = node.mount(node, "vol", options)
        assert (mount / "file").read_text() == "text", options
        mount.unmount()


def test_others_are_refused_in_words(box):
    node, _ = _volume(box)
    for option, words in REFUSED.items():
        try:
            node.mount(node, "vol", option)
        except CommandFailed as failure:
            assert words in failure.result.stderr, f"{option}: {failure}"
        else:
            raise AssertionError(f"{option} was accepted")


def test_the_page_lists_them_all(box):
    """docs/guide/mounting.md, this file and the helper know the same options."""
    listed = set(re.findall(r"`([a-z_0-9-]+)", "\n".join(re.findall(r"^\|(.*?)\|", _PAGE.read_text(), re.M))))
    tried = {re.split("[=.]", option)[0] for option in (*EFFECTS, *ACCEPTED, *WARNED, "worm", "thin-client", "dump-fuse=/x")}
    tried = {"x-" if option.startswith("x-") else option for option in tried}
    tried.add("nfs-export")  # by file_handles_test.py
    tried.add("credential")  # by credentials_test.py
    tried.add("idmap")  # by idmap_test.py, because it needs a recent kernel
    assert listed == tried, f"only in the page: {listed - tried}; not in the page: {tried - listed}"
