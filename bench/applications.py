"""The workloads of the application rows. Each one runs an ordinary program and fails if its result is wrong."""

import fcntl
import functools
import json
import os
import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any, Protocol

from lib import tree_workloads
from lib.postgres import Postgres
from lib.shell import run

_LIMIT_S = 1800
_KERNEL_CACHE_S = 1.1
_BLOCK_BYTES = 4096


class Trial(Protocol):
    """One run of a workload. Both kinds of mount are new, and yield the workload's directory."""

    def client(self) -> AbstractContextManager[Path]:
        """A mount on the host that is measured."""

    def witness(self) -> AbstractContextManager[Path]:
        """A mount on the servers' host, which shows what the servers have stored."""

    def measure(self, operations: int, work: Callable[[], float | None], threads: int = 1) -> None:
        """Calls `work`. It may return its duration in seconds, to leave out the start of a program."""


def _shell(folder: Path, script: str, *arguments: object) -> None:
    run(["sh", "-ec", script, "sh", *arguments], cwd=folder, timeout_s=_LIMIT_S)


def _assert_same_files(expected: Path, found: Path) -> None:
    run(["diff", "-rq", "--no-dereference", "--exclude=.git", expected, found], timeout_s=_LIMIT_S)


class Workload:
    """An instance belongs to one contender. Workloads with the same `directory` share their files.

    original  a local directory with the files that the workload begins with
    """

    name = ""
    unit = ""
    directory = ""
    needs_shards = False

    def __init__(self, box: Any, scale: float) -> None:
        self.box, self._scale = box, scale
        self.original: Path = box.scratch / "applications" / self.directory
        if not self.original.exists():
            self.original.mkdir(parents=True)
            self.create()

    def scaled(self, count: int) -> int:
        return max(1, round(count * self._scale))

    def create(self) -> None:
        """Fills `original`."""

    def install(self, top: Path) -> None:
        """Makes the workload's directory on the volume, once for all rounds."""
        run(["cp", "-a", self.original, top], timeout_s=_LIMIT_S)

    def run(self, trial: Trial) -> None:
        """Measures once, and leaves the directory ready for the next round."""
        raise NotImplementedError


# -- reading many files ---------------------------------------------------------------------------


class Compiler(Workload):
    """Every second include directory is missing. Each source includes 40 headers of its own and three of libc."""

    name, unit, directory = "gcc -c", "files/s", "compiler"
    _INCLUDE_DIRECTORIES = 24

    def create(self) -> None:
        headers = [f"header{number}.h" for number in range(self.scaled(40))]
        for number, header in enumerate(headers):
            folder = self.original / f"include{2 * number % self._INCLUDE_DIRECTORIES}"
            folder.mkdir(exist_ok=True)
            (folder / header).write_text(f"enum {{ value{number} = {number} }};\n")
        includes = "".join(f"#include <{header}>\n" for header in ["stdio.h", "stdlib.h", "string.h", *headers])
        total = " + ".join(f"value{number}" for number in range(len(headers)))
        for name in ("sources", "expected"):
            (self.original / name).mkdir()
        for number in range(self.scaled(10)):
            (self.original / f"sources/{number}.c").write_text(f"{includes}int sum{number}() {{ return {total}; }}\n")
        self._compile(self.original, "expected")

    def _compile(self, top: Path, output: str) -> None:
        flags = [f"-Iinclude{number}" for number in range(self._INCLUDE_DIRECTORIES)]
        for number in range(self.scaled(10)):
            run(["gcc", *flags, "-c", f"sources/{number}.c", "-o", f"{output}/{number}.o"], cwd=top, timeout_s=_LIMIT_S)
        run(["sync", top / output])

    def run(self, trial: Trial) -> None:
        with trial.client() as top:
            (top / "objects").mkdir()
            trial.measure(self.scaled(10), lambda: self._compile(top, "objects"))
        with trial.witness() as top:
            _assert_same_files(self.original / "expected", top / "objects")
            _shell(top, "rm -r objects")


class DataSet(Workload):
    """Four threads read 320 files of 110 KB for the second time."""

    name, unit, directory = "data set, second pass", "files/s", "data-set"
    _THREADS = 4

    def create(self) -> None:
        for number in range(self.scaled(320)):
            path = self.original / f"class{number % 8}/file{number}"
            path.parent.mkdir(exist_ok=True)
            path.write_bytes(os.urandom(110_000))

    def run(self, trial: Trial) -> None:
        contents = {path.relative_to(self.original): path.read_bytes() for path in sorted(self.original.glob("*/*"))}
        with trial.client() as top, ThreadPoolExecutor(self._THREADS) as pool:
            def read_all() -> None:
                assert all(pool.map(lambda name: (top / name).read_bytes() == contents[name], contents)), "wrong data"

            read_all()
            time.sleep(_KERNEL_CACHE_S)  # or only fast contenders would still have the kernel's caches
            trial.measure(len(contents), read_all, self._THREADS)


class SharedRecords(Workload):
    """Two mounts with two threads each read different records of one file, in random order."""

    name, unit, directory = "records of one file, two clients", "records/s", "records"
    _RECORD_BYTES = 16 << 10

    def create(self) -> None:
        (self.original / "file").write_bytes(os.urandom(self.scaled(2000) * self._RECORD_BYTES))

    def run(self, trial: Trial) -> None:
        content, size = (self.original / "file").read_bytes(), self._RECORD_BYTES
        offsets = random.Random(1).sample(range(0, len(content), size), 4 * self.scaled(100))

        def read(top: Path, own_offsets: list[int]) -> bool:
            with open(top / "file", "rb", buffering=0) as file:
                return all(os.pread(file.fileno(), size, at) == content[at:at + size] for at in own_offsets)

        with trial.client() as first, trial.client() as second, ThreadPoolExecutor(4) as pool:
            def read_all() -> None:
                assert all(pool.map(read, [first, second] * 2, [offsets[start::4] for start in range(4)])), "wrong data"

            trial.measure(len(offsets), read_all, threads=4)


# -- trees ----------------------------------------------------------------------------------------


class Rsync(Workload):
    """Copies a local tree, which is shaped like that of the rows `tree:`, to the volume."""

    name, unit, directory = "rsync -a of new files", "entries/s", "rsync"

    def create(self) -> None:
        tree_workloads.Tree(self.original, self.scaled(200))

    def install(self, top: Path) -> None:
        top.mkdir()

    def run(self, trial: Trial) -> None:
        tree = self.original / "tree"
        with trial.client() as top:
            trial.measure(self.scaled(200), lambda: _shell(top, 'rsync -a "$1/" tree; sync .', tree))
        with trial.witness() as top:
            _assert_same_files(tree, top / "tree")
            _shell(top, "rm -r tree")


def _git(top: Path, *words: object) -> str:
    """The user's own settings must not change the work."""
    isolated = {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}
    argv = ["git", "-c", "user.name=bench", "-c", "user.email=bench@localhost", *words]
    output: str = run(argv, cwd=top, env=isolated, timeout_s=_LIMIT_S).stdout
    return output


class _Repository(Workload):
    """A repository of 76 files, four in each directory. The branches `old` and `new` differ in 20 of them."""

    unit = "files/s"

    def contents(self, branch: str) -> dict[str, str]:
        changed = range(0, 3 * self.scaled(20), 3)
        return {f"directory{number // 4}/file{number}": f"{branch if number in changed else 'same'} {number}\n" * 200
                for number in range(self.scaled(76))}

    def create(self) -> None:
        _git(self.original, "init")
        for branch in ("old", "new"):
            _git(self.original, "checkout", "-b", branch)
            for name, content in self.contents(branch).items():
                (self.original / name).parent.mkdir(exist_ok=True)
                (self.original / name).write_text(content)
            _git(self.original, "add", ".")
            _git(self.original, "commit", "-m", branch)
        _git(self.original, "gc")

    def install(self, top: Path) -> None:
        super().install(top)
        self.refresh_index(top)

    @staticmethod
    def refresh_index(top: Path) -> None:
        time.sleep(1.1)  # git reads a file again if it was changed in the same second as the index
        changes = _git(top, "status", "--porcelain")
        assert not changes, f"git sees changes: {changes[:300]}"


class GitClone(_Repository):
    """The origin is on the local disk."""

    name, directory = "git clone", "clone"

    def install(self, top: Path) -> None:
        top.mkdir()

    def run(self, trial: Trial) -> None:
        with trial.client() as top:
            def clone() -> None:
                _git(top, "clone", f"file://{self.original}", "copy")
                run(["sync", top])

            trial.measure(self.scaled(76), clone)
        with trial.witness() as top:
            _assert_same_files(self.original, top / "copy")
            _git(top / "copy", "fsck")
            _shell(top, "rm -rf copy")


class GitStatus(_Repository):
    """One file is untracked, and git must find it."""

    name, directory = "git status", "status"

    def install(self, top: Path) -> None:
        super().install(top)
        (top / "directory1/notes").write_text("untracked\n")

    def run(self, trial: Trial) -> None:
        with trial.client() as top:
            def status() -> None:
                changes = _git(top, "status", "--porcelain")
                assert changes == "?? directory1/notes\n", f"git sees: {changes[:300]}"

            trial.measure(self.scaled(76), status)


class GitCheckout(_Repository):
    """Each round changes to the other branch."""

    name, directory = "git checkout", "checkout"
    _branch = "new"

    def run(self, trial: Trial) -> None:
        self._branch = "old" if self._branch == "new" else "new"
        with trial.client() as top:
            def checkout() -> None:
                _git(top, "checkout", self._branch)
                run(["sync", top])

            trial.measure(self.scaled(20), checkout)
        with trial.witness() as top:
            for name, content in self.contents(self._branch).items():
                assert (top / name).read_text() == content, f"{name} is not that of the branch {self._branch}"
            self.refresh_index(top)


class Sessions(Workload):
    """Updates each of 20 files in turn under an flock, as PHP does with the sessions of its users."""

    name, unit, directory = "session file", "updates/s", "sessions"
    _passes = 0

    def create(self) -> None:
        for number in range(self.scaled(20)):
            (self.original / str(number)).write_bytes(b"%500d" % 0)

    def run(self, trial: Trial) -> None:
        names, passes = sorted(os.listdir(self.original)), 5
        with trial.client() as top:
            def update_all() -> None:
                for name in names * passes:
                    fd = os.open(top / name, os.O_RDWR | os.O_CREAT)
                    fcntl.flock(fd, fcntl.LOCK_EX)
                    os.pwrite(fd, b"%500d" % (int(os.read(fd, _BLOCK_BYTES)) + 1), 0)
                    os.close(fd)

            trial.measure(len(names) * passes, update_all)
        self._passes += passes
        with trial.witness() as top:
            found = {int((top / name).read_bytes()) for name in names}
        assert found == {self._passes}, f"the sessions have counted {found} updates"


class Append(Workload):
    """Opens an existing file for each line, as `echo LINE >> FILE` does."""

    name, unit, directory = "open, append a line, close", "lines/s", "append"

    def create(self) -> None:
        (self.original / "log").write_bytes(b"first\n")

    def run(self, trial: Trial) -> None:
        lines = [f"{number:79}\n".encode() for number in range(self.scaled(200))]
        with trial.client() as top:
            def append() -> None:
                for line in lines:
                    descriptor = os.open(top / "log", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
                    os.write(descriptor, line)
                    os.close(descriptor)

            trial.measure(len(lines), append)
        with trial.witness() as top:
            assert (top / "log").read_bytes() == b"".join([b"first\n", *lines]), "the log has wrong lines"
            (top / "log").write_bytes(b"first\n")


# -- databases ------------------------------------------------------------------------------------


def _sql(top: Path, *statements: str) -> list[str]:
    lines: list[str] = run(["sqlite3", "-bail", "-init", os.devnull, "database"], stdin=";\n".join([*statements, ""]),
                           cwd=top, timeout_s=_LIMIT_S).stdout.splitlines()
    return lines


class _Sqlite(Workload):
    """One sqlite3 process with default settings works on a table of 10,000 rows. Each statement is a transaction."""

    ROWS = 10_000
    journal_mode = "delete"

    @staticmethod
    def value(key: int) -> str:
        return f"{key:0100}"

    def insert(self, key: int) -> str:
        return f"INSERT INTO items VALUES ({key}, '{self.value(key)}')"

    def create(self) -> None:
        _sql(self.original, f"PRAGMA journal_mode = {self.journal_mode}", "BEGIN",
             "CREATE TABLE items (key INTEGER PRIMARY KEY, value TEXT)", *map(self.insert, range(self.ROWS)), "COMMIT")


class SqliteInsert(_Sqlite):
    name, unit, directory = "SQLite INSERT, rollback journal", "commits/s", "sqlite-journal"
    commits = 100

    def run(self, trial: Trial) -> None:
        keys = range(self.ROWS, self.ROWS + self.scaled(self.commits))
        with trial.client() as top:
            def insert_all() -> None:
                _sql(top, *map(self.insert, keys))

            trial.measure(len(keys), insert_all)
        with trial.witness() as top:
            found = _sql(top, "PRAGMA journal_mode", "PRAGMA integrity_check",
                         f"SELECT value FROM items WHERE key >= {self.ROWS} ORDER BY key")
            assert found == [self.journal_mode, "ok", *map(self.value, keys)], f"the database has: {found}"
            _shell(top, 'rm database; cp "$1" .', self.original / "database")


class SqliteWalInsert(SqliteInsert):
    name, directory = "SQLite INSERT, WAL", "sqlite-wal"
    journal_mode, commits = "wal", 200


class SqliteSelect(_Sqlite):
    name, unit, directory = "SQLite SELECT", "queries/s", "sqlite-select"

    def run(self, trial: Trial) -> None:
        keys = random.Random(1).sample(range(self.ROWS), self.scaled(200))
        with trial.client() as top:
            def select_all() -> None:
                found = _sql(top, *(f"SELECT value FROM items WHERE key = {key}" for key in keys))
                assert found == list(map(self.value, keys)), f"the queries returned: {found}"

            trial.measure(len(keys), select_all)


@functools.cache
def _postgres(box: Any) -> Any:
    box.scratch.chmod(0o711)  # the server does not run as root
    return Postgres(box)


class Pgbench(Workload):
    """pgbench's default transaction at scale 1, on a server that has just started."""

    name, unit, directory = "pgbench, one client", "commits/s", "postgres"
    _BALANCES = ("SELECT count(*), sum(delta) = ALL (ARRAY[(SELECT sum(abalance) FROM pgbench_accounts), "
                 "(SELECT sum(tbalance) FROM pgbench_tellers), (SELECT sum(bbalance) FROM pgbench_branches)]) "
                 "FROM pgbench_history")
    _committed = 0

    def create(self) -> None:
        server = _postgres(self.box)
        server.initdb(self.original / "data")
        server.start(self.original / "data")
        server.pgbench("--initialize")
        server.stop()

    def run(self, trial: Trial) -> None:
        server, transactions = _postgres(self.box), self.scaled(100)

        def pgbench() -> None:
            done = server.pgbench("--no-vacuum", f"--transactions={transactions}", f"--random-seed={self._committed}")
            assert done == transactions, f"pgbench has finished {done} transactions"

        with trial.client() as top:
            server.start(top / "data")
            server.query("SELECT 1")  # the first connection rebuilds the server's cache of the catalogs
            trial.measure(transactions, pgbench)
            server.stop()
        self._committed += transactions
        with trial.witness() as top:
            server.start(top / "data")
            found = server.query(self._BALANCES)
            server.stop()
        assert found == f"{self._committed}|t", f"transactions, and whether the balances agree: {found}"


# -- disk images ----------------------------------------------------------------------------------


class ImageWrite(Workload):
    """fio makes direct, durable writes of 4 KiB at random places of an image of 256 MiB."""

    name, unit, directory = "image write + fdatasync", "writes/s", "image"
    needs_shards = True
    file, durability = "full", "--fdatasync=1"
    engine, depth = "psync", 1

    def size_mib(self) -> int:
        return self.scaled(256)

    def create(self) -> None:
        (self.original / "full").write_bytes(os.urandom(1 << 20) * self.size_mib())

    def run(self, trial: Trial) -> None:
        writes, pattern = self.scaled(400), os.urandom(8)
        log = self.box.scratch / "fio.log"
        log.unlink(missing_ok=True)
        with trial.client() as top:
            def write() -> float:
                argv = ["fio", "--name=image", f"--filename={self.file}", "--allow_file_create=0", "--rw=randwrite",
                        "--bs=4k", "--direct=1", f"--ioengine={self.engine}", f"--iodepth={self.depth}",
                        self.durability, "--end_fsync=1",
                        f"--number_ios={writes}", f"--buffer_pattern=0x{pattern.hex()}", f"--write_iolog={log}",
                        "--output-format=json"]
                text = run(argv, cwd=top, timeout_s=_LIMIT_S).stdout
                return float(json.loads(text[text.index("{"):])["jobs"][0]["write"]["runtime"]) / 1000

            trial.measure(writes, write, self.depth)
        offsets = {int(line.split()[-2]) for line in log.read_text().splitlines() if " write " in line}
        assert len(offsets) == writes, f"fio has written {len(offsets)} blocks"
        with trial.witness() as top:
            with open(top / self.file, "rb", buffering=0) as image:
                for offset in offsets:
                    found = os.pread(image.fileno(), _BLOCK_BYTES, offset)
                    assert found == pattern * (_BLOCK_BYTES // len(pattern)), f"wrong data at {offset}"
            self.reset(top)

    def reset(self, top: Path) -> None:
        """The next round overwrites the same blocks with another pattern."""


class ImageDsyncWrite(ImageWrite):
    name, durability = "image write with O_DSYNC", "--sync=dsync"


class ImageConcurrentWrite(ImageDsyncWrite):
    name = "image write with O_DSYNC, depth 8"
    engine, depth = "libaio", 8


class ImageHoleWrite(ImageWrite):
    name, directory, file = "image write into a hole + fdatasync", "sparse-image", "sparse"

    def create(self) -> None:
        """The image is made on the volume."""

    def install(self, top: Path) -> None:
        top.mkdir()
        self.reset(top)

    def reset(self, top: Path) -> None:
        _shell(top, 'rm -f "$1"; truncate -s "$2" "$1"', self.file, f"{self.size_mib()}M")


WORKLOADS: list[type[Workload]] = [
    Compiler, DataSet, GitClone, GitStatus, GitCheckout, Rsync, SqliteInsert, SqliteWalInsert, SqliteSelect, Pgbench,
    ImageWrite, ImageDsyncWrite, ImageConcurrentWrite, ImageHoleWrite, SharedRecords, Append, Sessions,
]
