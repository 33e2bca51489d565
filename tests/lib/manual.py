"""Runs the `console` blocks of a page of the manual on hosts that have the manual's names."""

import os
import re
import shlex
import time
from dataclasses import dataclass, field
from pathlib import Path

from lib.shell import run

ROOT = Path(__file__).resolve().parents[2]
SERVERS = ("server1", "server2", "server3")
_HOSTS = (*SERVERS, "client1", "server4")
USER = 1000  # the uid and gid of the ordinary user, whose prompt ends in $
_PROMPT = re.compile(r"(servers|server\d|client\d)([#$]) (.*)")
_TOKEN = re.compile(r"\b\w{6}(?:-\w{6}){3}\b")
_UUID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
# Ports, process ids, dates and times differ from run to run; small numbers must match.
_VARYING = re.compile(r"(?<=Y )\d+|\b\d{5}\b|\d{4}-\d\d-\d\d|\d+:\d\d:\d\d")
# The manual tells the reader to repeat these until they print what it shows.
_REPEATABLE = re.compile(r"gluster .*\b(status|info|list|doctor)\b")


@dataclass
class Step:
    """One command of a page. The host `servers` stands for each of SERVERS."""

    host: str
    command: str
    uid: int = 0
    output: list = field(default_factory=list)

    def is_refused(self):
        """Whether the page shows this command as an example of one that fails."""
        return any(": failed: " in line for line in self.output)


def steps(page, heading=None):
    """The commands of `page`, or of its section `heading` without the subsections."""
    found, section, fence = [], None, None
    for line in (ROOT / page).read_text().splitlines():
        line = line.strip()
        if line.startswith("```"):
            fence = line[3:] if fence is None else None
        elif fence is None and line.startswith("#"):
            section = line.lstrip("# ")
        elif fence == "console" and heading in (None, section):
            if prompt := _PROMPT.fullmatch(line):
                host, sign, command = prompt.groups()
                found.append(Step(host, command, USER if sign == "$" else 0))
            elif found[-1].command.endswith("\\"):
                found[-1].command += "\n" + line
            elif line:
                found[-1].output.append(line)
    assert found, f"{page} has no commands under {heading}"
    return found


def _normal(line):
    line = _UUID.sub("UUID", _TOKEN.sub("TOKEN", " ".join(line.split())))
    return _VARYING.sub("N", line)


def _matches(printed, output):
    """Whether `output` has the `printed` lines, in which `...` stands for any text."""
    if not printed:
        return True
    wanted = re.escape("\n".join(map(_normal, printed)))
    wanted = re.sub(r"(\\\n)?(\\\.){3}(\\\n)?", ".*", wanted)
    found = "\n".join(_normal(line) for line in output.splitlines() if line.strip())
    return re.fullmatch(wanted, found, re.DOTALL) is not None


class Site:
    """The hosts of the manual, each with its own /etc, /srv, /mnt and /root and an empty disk.

    Commands run as printed, with four exceptions: /dev/sdX is the host's newest loop device,
    `scp` from a server is a local copy, a
    token is the one that `gluster peer accept` printed last, and `firewall-cmd` is left out,
    because the hosts have no firewall. Questions are answered with y.
    """

    def __init__(self, box, product=None, hosts=_HOSTS[:4]):
        self.box, self.nodes = box, {}
        self._disks, self._token, self._open_disks = {}, "", []
        for name in hosts:
            self.add_host(name, product)

    def add_host(self, name, product=None):
        """Installs a host. Hosts must be added in the order of their addresses in /etc/hosts."""
        assert _HOSTS[len(self.nodes)] == name
        node = self.nodes[name] = self.box.node(product, glusterd=False)
        node.run(["hostname", name])
        for folder in ("/etc",) if node.private_usr else ("/etc", "/usr/sbin"):
            upper, work = (self.box.local(f"{name}{folder}.{part}") for part in ("upper", "work"))
            layers = f"lowerdir={folder},upperdir={upper},workdir={work}"
            node.run(["mount", "-t", "overlay", "-o", layers, "overlay", folder])
        for folder in ("/srv", "/mnt", "/root"):
            node.run(["mount", "--bind", self.box.local(name + folder), folder])
        lines = [f"10.98.0.{index} {host}\n" for index, host in enumerate(_HOSTS, 1)]
        node.file("/etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(lines))
        node.file("/etc/fstab").write_text("")
        if node.product.image and not node.product.is_packaged:
            node.run(["ln", "-sf", node.product.program("mount.glusterfs"), "/usr/sbin/"])
        if name.startswith("server"):
            self.insert_disk(name)
            node.start_glusterd()

    def insert_disk(self, name):
        """Makes /dev/sdX a new, empty disk on this host."""
        image = self.box.scratch / f"disk{len(self._open_disks)}.img"
        run(["truncate", "-s", "2G", image])
        device = self._disks[name] = run(["losetup", "-f", "--show", image]).stdout.strip()
        # Detaching a device that is open only marks it: the kernel frees it when the test ends.
        self._open_disks.append(os.open(device, os.O_RDONLY))
        run(["losetup", "-d", device])

    def shell(self, name, command, uid=0):
        """Runs a command line on a host, and returns its exit status and all of its output."""
        if "/dev/sdX" in command:
            command = command.replace("/dev/sdX", shlex.quote(self._disks[name]))
        command = re.sub(r"scp -p (server\d):", lambda host: f"cp -p {self.nodes[host[1]].file('/root')}/", command)
        script = f"exec 2>&1; cd {'/' if uid else '/root'}; " + _TOKEN.sub(self._token, command)
        as_user = ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups"] if uid else []
        result = self.nodes[name].run([*as_user, "bash", "-c", script], check=False, stdin="y\n")
        if "peer accept" in command:
            self._token = result.stdout.split()[-1]
        return result.returncode, result.stdout

    def follow(self, page, heading=None):
        """Runs the commands of a page. Each must end as the page shows, and print the same."""
        for step in steps(page, heading):
            if step.command.startswith("firewall-cmd "):
                continue
            for name in SERVERS if step.host == "servers" else (step.host,):
                self._run(page, name, step)

    def _run(self, page, name, step):
        deadline = time.monotonic() + (60 if _REPEATABLE.match(step.command) else 0)
        while True:
            status, output = self.shell(name, step.command, step.uid)
            if (status != 0) == step.is_refused() and _matches(step.output, output):
                return
            printed = "\n".join(step.output)
            assert time.monotonic() < deadline, (
                f"{page}: {name}# {step.command}\n"
                f"--- the page shows\n{printed}\n--- exit status {status}, output\n{output}"
            )
            time.sleep(0.5)
