"""Real programs as workloads: what to run on a folder of a mount, and how to see that it went well.

A workload has `run(folder)`, the argv of the application; `verify(folder)`, which raises on any
difference; `progress(folder)`, a number that grows while it works. All sources are local.
"""

import os
import random
import shutil
import subprocess
import sys
from pathlib import Path

from lib import trees
from lib.shell import run

_PROGRAMS = Path(__file__).resolve().parent.parent / "e2e" / "programs"


# Two mounts see each other's writes at once only without the client's own caches.
COHERENT = [
    (f"performance.{name}", "off")
    for name in ("quick-read", "io-cache", "stat-prefetch", "open-behind", "write-behind", "read-ahead")
]


def is_full():
    """True when the big sizes are asked for (ASHLAR_FULL=1): for a nightly run."""
    return os.environ.get("ASHLAR_FULL") == "1"


class Workload:
    def __init__(self, box, mounts):
        self.box = box
        self.mounts = mounts
        self.source = box.local(type(self).__name__)
        self.prepare()

    def prepare(self):
        """Makes what the application starts from, outside of the volume."""

    def give_to(self, uid):
        """Lets an ordinary user run and verify the workload."""
        run(["chown", "-hR", f"{uid}:{uid}", self.source])

    def progress(self, folder):
        """Number of files and folders below `folder` on the brick's side."""
        return sum(len(names) + len(dirs) for _, dirs, names in os.walk(folder))


class GitClone(Workload):
    """Clones a repository, then fetches all of it again as loose objects, and checks both."""

    files = 700

    def prepare(self):
        lines = []
        rng = random.Random(5)
        for commit in range(4):
            lines.append("commit refs/heads/main\ncommitter A <a@example.org> 1700000000 +0000")
            lines.append(f"data <<END\ncommit {commit}\nEND")
            for index in range(self.files if commit == 0 else 60):
                text = "\n".join(f"{rng.random()}" for _ in range(rng.randrange(1, 60)))
                lines.append(f"M 644 inline src/d{index % 23}/f{index}.txt\ndata <<END\n{text}\nEND")
        run(["git", "init", "-q", "--bare", "-b", "main", self.source])
        run(["git", "-C", self.source, "fast-import", "--quiet"], stdin="\n".join(lines) + "\n")

    def run(self, folder):
        clone, loose = folder / "clone", folder / "loose"
        return ["sh", "-ec", f"""
            git clone -q --no-local {self.source} {clone}
            git init -q -b main {loose}
            git -C {loose} -c fetch.unpackLimit=100000 fetch -q {self.source} main
            git -C {loose} reset -q --hard FETCH_HEAD"""]  # fmt: skip

    def verify(self, folder):
        for name in ("clone", "loose"):
            run(["git", "-C", folder / name, "fsck", "--full", "--strict"])
            assert run(["git", "-C", folder / name, "status", "--porcelain"]).stdout == ""
            head = run(["git", "-C", folder / name, "rev-parse", "HEAD"]).stdout
            assert head == run(["git", "-C", self.source, "rev-parse", "main"]).stdout
        objects = run(["git", "-C", folder / "loose", "count-objects"]).stdout
        assert int(objects.split()[0]) > self.files, objects


class Untar(Workload):
    """Unpacks an archive of many small files and compares every attribute."""

    def prepare(self):
        (self.source / "tree").mkdir()
        trees.make_tree(self.source / "tree", 20000 if is_full() else 2000)
        run(["tar", "-C", self.source / "tree", "--format=posix", "-cf", self.source / "a.tar", "."])

    def run(self, folder):
        return ["tar", "-C", str(folder), "-xpf", str(self.source / "a.tar")]

    def verify(self, folder):
        trees.assert_same(trees.manifest(self.source / "tree"), trees.manifest(folder))


class Rsync(Workload):
    """Copies hard links, ACLs, xattrs, symlinks, fifos and holes to the volume and back."""

    # XFS shows every ACL a second time as trusted.SGI_ACL_FILE; other file systems do not.
    _rsync = ("rsync", "-aHAXS", "--checksum", "--filter=-x trusted.SGI_ACL_*")

    def prepare(self):
        (self.source / "tree").mkdir()
        trees.make_rich_tree(self.source / "tree")

    def give_to(self, uid):
        (self.source / "tree" / "null").unlink()  # only root can copy a device
        # Users see no trusted.* attributes, and with a filter rsync would try to copy more than user.*.
        self._rsync = self._rsync[:-1]
        super().give_to(uid)

    def run(self, folder):
        return [*self._rsync, f"{self.source}/tree/", f"{folder}/copy/"]

    def verify(self, folder):
        copy = folder / "copy"
        todo = run([*self._rsync, "--delete", "-ni", f"{self.source}/tree/", f"{copy}/"]).stdout
        assert todo == "", f"a second rsync would still change:\n{todo}"
        back = self.source / "back"
        run([*self._rsync, f"{copy}/", f"{back}/"])
        trees.assert_same(trees.manifest(self.source / "tree"), trees.manifest(back))
        assert (copy / "sparse").stat().st_blocks < (copy / "sparse").stat().st_size // 1024


class Sqlite(Workload):
    """Concurrent transactions on one database; each acknowledged commit is noted outside."""

    def prepare(self):
        self.ledger = self.source / "ledger"
        self.ledger.touch()
        self.command = [sys.executable, str(_PROGRAMS / "sqlite_stress.py")]

    def give_to(self, uid):
        # This interpreter and the source tree may both be in root's home directory.
        self.command = [shutil.which("python3", path=os.defpath), shutil.copy(self.command[1], self.source)]
        super().give_to(uid)

    def run(self, folder):
        count = "200" if is_full() else "40"
        return [*self.command, str(folder / "db"), str(self.ledger), "4", count]

    def progress(self, folder):
        return len(self.ledger.read_text().split()) // 2

    def verify(self, folder):
        run([*self.command, "--check", folder / "db", self.ledger])


class Fio(Workload):
    """Random writes of mixed sizes that fio reads back and checks."""

    def _job(self, folder, *more):
        size = "128m" if is_full() else "24m"
        return ["fio", "--name=verify", f"--directory={folder}", "--rw=randwrite", "--numjobs=2",
                "--bsrange=4k-64k", f"--size={size}", "--ioengine=psync", "--verify=crc32c",
                "--verify_fatal=1", "--end_fsync=1", "--randseed=7", "--thread=0",
                f"--aux-path={self.source}", *more]  # fmt: skip

    def run(self, folder):
        return self._job(folder)

    def progress(self, folder):
        return sum(p.stat().st_blocks // 16 for p in folder.glob("verify*"))

    def verify(self, folder):
        run(self._job(folder, "--verify_only"))


class Make(Workload):
    """Builds a C program of 60 files with make -j4 and runs it."""

    modules = 60

    def prepare(self):
        names = [f"m{i}" for i in range(self.modules)]
        (self.source / "all.h").write_text("".join(f"long {n}(long);\n" for n in names))
        for index, name in enumerate(names):
            body = "\n".join(f"  x = x * {index + 3} + {k} + (x >> {k % 9});" for k in range(60))
            text = f'#include <stdio.h>\n#include "all.h"\nlong {name}(long x) {{\n{body}\n  return x;\n}}\n'
            (self.source / f"{name}.c").write_text(text)
        calls = "\n".join(f"  x = {n}(x);" for n in names)
        main = f'int main(void) {{\n  long x = 1;\n{calls}\n  printf("%ld\\n", x);\n}}\n'
        (self.source / "main.c").write_text(f'#include <stdio.h>\n#include "all.h"\n{main}')
        objects = " ".join(f"{n}.o" for n in [*names, "main"])
        makefile = f"CFLAGS = -O1 -g\nprogram: {objects}\n\tcc -o $@ $^\n{objects}: all.h\n"
        (self.source / "Makefile").write_text(makefile)

    def run(self, folder):
        return ["sh", "-ec", f"cp {self.source}/* {folder}/ && cd {folder} && make -s -j4"]

    def verify(self, folder):
        if not hasattr(self, "expected"):
            run(["make", "-s", "-j4"], cwd=self.source)
            self.expected = run([self.source / "program"]).stdout
        assert run([folder / "program"]).stdout == self.expected
        assert "up to date" in run(["make"], cwd=folder).stdout, "make sees wrong time stamps"


class Mmap(Workload):
    """Writes through a shared mapping on one mount and reads through another mount."""

    def prepare(self):
        self.program = self.box.compile("mmap_pattern.c")

    def run(self, folder):
        writes = [f"{self.program} write {folder}/map{i} 600 {i}" for i in range(12)]
        return ["sh", "-ec", "\n".join(writes)]

    def verify(self, folder):
        for mount in self.mounts:
            for index in range(12):
                path = mount.path / folder.relative_to(self.mounts[0].path) / f"map{index}"
                run([self.program, "verify", path, "600", str(index)])


class Locks(Workload):
    """Four processes on two mounts count under a lock."""

    kind, rounds = "fcntl", 60

    def prepare(self):
        self.program = self.box.compile("lock_counter.c")

    def run(self, folder):
        inside = folder.relative_to(self.mounts[0].path)
        paths = [mount.path / inside for mount in (self.mounts * 4)[:4]]
        starts = [f'{self.program} {p} {self.kind} {self.rounds} & pids="$pids $!"' for p in paths]
        # `wait` alone forgets the statuses; a failed counter must fail the workload.
        waits = "for pid in $pids; do wait $pid || status=1; done; exit $status"
        # A reader never asks for what lies behind the size it has cached: the block exists from the start.
        block = f"head -c 4096 /dev/zero > {folder}/count"
        return ["bash", "-ec", "\n".join([block, "status=0", *starts, waits])]

    def progress(self, folder):
        return int((folder / "count").read_text().strip("\0\n") or 0)

    def verify(self, folder):
        count = (folder / "count").read_text().strip("\0\n")
        assert int(count) == 4 * self.rounds, f"counted {count} under {self.kind} locks"


class Ledger(Workload):
    """Durable small files and a durable log, each noted outside once acknowledged."""

    def prepare(self):
        self.program = self.box.compile("ledger.c")
        self.ledger = self.source / "ledger"
        self.ledger.touch()

    def run(self, folder):
        return [str(self.program), str(folder), str(self.ledger), "200"]

    def verify(self, folder):
        run([self.program, "--check", folder, self.ledger])


ALL = (GitClone, Untar, Rsync, Sqlite, Fio, Make, Mmap, Locks, Ledger)


def start(argv, log):
    """Starts a workload's application with its output in the file `log`."""
    return subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
