"""Two clients insert into one SQLite database with a rollback journal, while a brick and a client fail."""

import contextlib
import os
import signal
import sqlite3
import subprocess

from lib import kinds
from lib.kinds import for_kinds
from lib.shell import wait_for

# Appends the number of each committed row to a local file. Pauses let the other client have the lock.
WRITER = """
import itertools, random, sqlite3, sys, time
database, name, committed = sys.argv[1:]
connection = sqlite3.connect(database, isolation_level=None, timeout=120)
with open(committed, "w", buffering=1) as log:
    for number in itertools.count():
        connection.execute("BEGIN IMMEDIATE")
        connection.execute("INSERT INTO rows VALUES (?, ?, ?)", (name, number, random.randbytes(3000)))
        connection.execute("UPDATE total SET count = count + 1")
        connection.execute("COMMIT")
        print(number, file=log)
        time.sleep(random.uniform(0, 0.05))
"""


class Writer:
    def __init__(self, box, volume, name):
        self.name = name
        self.mount = volume.node.mount(volume.node, volume.name)
        self.log = box.scratch / f"{name}.committed"
        self.errors = box.scratch / f"{name}.errors"
        self.log.touch()
        self.node = volume.node
        self.process = None

    def start(self):
        with open(self.errors, "w") as errors:
            self.process = self.node.start(["/usr/bin/python3", "-c", WRITER, self.mount / "db", self.name, self.log],
                                           stdin=subprocess.DEVNULL, stderr=errors)

    def committed(self):
        return [int(line) for line in self.log.read_text().split("\n")[:-1]]

    def await_commits(self, count=20):
        goal = len(self.committed()) + count

        def has_reached_goal():
            assert self.process.poll() is None, self.errors.read_text()
            return len(self.committed()) >= goal

        wait_for(f"{count} more commits of {self.name}", has_reached_goal, timeout_s=90)

    def stop(self):
        self.process.kill()
        self.process.wait()


def check_database(mount, writers):
    with contextlib.closing(sqlite3.connect(mount / "db", timeout=60)) as connection:
        assert connection.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        rows = set(connection.execute("SELECT writer, number FROM rows"))
        assert connection.execute("SELECT count FROM total").fetchall() == [(len(rows),)]
    for writer in writers:
        lost = [number for number in writer.committed() if (writer.name, number) not in rows]
        assert not lost, f"{writer.name} has lost the rows {lost}"


@for_kinds("replica3", "disperse6")
def no_committed_row_is_lost(box, kind):
    volume = kinds.create(box.node(), kind)
    victim, survivor = writers = [Writer(box, volume, name) for name in ("victim", "survivor")]
    with contextlib.closing(sqlite3.connect(victim.mount / "db")) as connection:
        connection.executescript("""
            PRAGMA journal_mode = DELETE;
            CREATE TABLE rows (writer, number, filler, PRIMARY KEY (writer, number));
            CREATE TABLE total (count);
            INSERT INTO total VALUES (0);""")
    victim.start()
    victim.await_commits()  # alone, it gets delegations of the locks
    survivor.start()
    for writer in writers:
        writer.await_commits()
    volume.kill_brick(index=0)  # the first brick decides between rival requests
    for writer in writers:
        writer.await_commits()
    journal = victim.mount / "db-journal"
    wait_for("a transaction in progress", journal.exists, poll_s=0)
    os.kill(victim.mount.client_pid(), signal.SIGKILL)
    victim.stop()
    victim.mount.abandon()
    survivor.await_commits()
    volume.restart_brick()
    volume.wait_for_bricks(survivor.mount, len(volume.bricks))
    survivor.await_commits()
    survivor.stop()
    check_database(survivor.mount, writers)
    check_database(volume.node.mount(volume.node, volume.name), writers)
