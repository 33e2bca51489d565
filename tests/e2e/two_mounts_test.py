"""Two machines work on one volume at once, with default options: no error, no difference."""

import os
import subprocess
import sys
import threading
import time
from pathlib import Path

from lib import workloads
from lib.case import quick, timeout
from lib.postgres import Postgres
from lib.shell import run, wait_for
from lib.volume import Volume


def _two_mounts(box):
    node = box.node()
    volume = Volume.create(node)
    return [node.mount(node, volume.name, "acl") for _ in range(2)]


def _side_by_side(box, *kinds):
    """Each workload runs through one mount, all at once; what it left is verified through the other."""
    mounts = _two_mounts(box)
    running = []
    for number, kind in enumerate(kinds):
        here = mounts[number % 2]
        folder = here / kind.__name__
        folder.mkdir()
        workload = kind(box, [here])
        log = open(workload.source.with_suffix(".log"), "w+")
        running.append((kind, workload, workloads.start(workload.run(folder), log), log))
    for kind, _, process, log in running:
        status = process.wait()
        log.seek(0)
        assert status == 0, f"{kind.__name__} ended with {status}:\n{log.read()[-2000:]}"
        log.close()
    for number, (kind, workload, _, _) in enumerate(running):
        workload.verify(mounts[1 - number % 2] / kind.__name__)


@timeout(600)
def test_programs_side_by_side(box):
    _side_by_side(box, workloads.GitClone, workloads.Untar, workloads.Rsync, workloads.Make)


@timeout(600)
def test_fio_and_sqlite_side_by_side(box):
    _side_by_side(box, workloads.Fio, workloads.Sqlite)


@timeout(300)
def test_one_sqlite_database_through_both(box):
    """Whoever gets the lock sees what the other one has committed."""
    mounts = _two_mounts(box)
    workload = workloads.Sqlite(box, mounts)
    (mounts[0] / "db").mkdir()
    run(workload.run(mounts[0] / "db")[:-1] + ["1"])
    writers = [workloads.start(workload.run(mount / "db"), None) for mount in mounts]
    assert [writer.wait() for writer in writers] == [0, 0]
    for mount in mounts:
        workload.verify(mount / "db")


@timeout(300)
def test_locks_and_mappings_through_both(box):
    mounts = _two_mounts(box)
    for kind in ("fcntl", "ofd", "flock"):
        workload = workloads.Locks(box, mounts) if kind == "fcntl" else workload
        workload.kind = kind
        (mounts[0] / kind).mkdir()
        run(workload.run(mounts[0] / kind))
        workload.verify(mounts[1] / kind)
    workload = workloads.Mmap(box, mounts)
    (mounts[0] / "mapped").mkdir()
    run(workload.run(mounts[0] / "mapped"))
    workload.verify(mounts[0] / "mapped")


_APPEND = """
import fcntl, os, sys
for number in range(int(sys.argv[3])):
    with open(sys.argv[1], "r+b", buffering=0) as file:  # no O_APPEND: the end is where the lock's holder finds it
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0, os.SEEK_END)
        file.write(f"{sys.argv[2]}-{number}\\n".encode())
"""


@quick
def test_lines_written_under_a_lock_are_all_there(box):
    mounts = _two_mounts(box)
    (mounts[0] / "log").touch()
    writers = [subprocess.Popen([sys.executable, "-c", _APPEND, mounts[n % 2] / "log", str(n), "60"]) for n in range(4)]
    assert [writer.wait() for writer in writers] == [0] * 4
    expected = {f"{n}-{number}" for n in range(4) for number in range(60)}
    for mount in mounts:
        lines = (mount / "log").read_text().splitlines()
        assert len(lines) == 240 and set(lines) == expected, f"{len(lines)} lines, {len(expected - set(lines))} lost"


def test_saving_by_rename_is_seen_whole(box):
    """Editors write a new file and rename it over the old one; readers elsewhere see one or the other."""
    mounts = _two_mounts(box)
    writer, reader = (mount / "note" for mount in mounts)
    versions, stop, seen, wrong = 150, threading.Event(), [], []

    def save(number):
        temporary = writer.with_suffix(".tmp")
        with open(temporary, "w") as file:
            file.write(f"{number}\n" * (number + 1))
            file.flush()
            os.fsync(file.fileno())
        os.rename(temporary, writer)

    def read():
        while not stop.is_set():
            try:
                lines = reader.read_text().splitlines()
            except OSError as error:
                wrong.append(error)
                continue
            if not lines or len(lines) != int(lines[0]) + 1 or len(set(lines)) != 1:
                wrong.append(lines[:3])
            else:
                seen.append(int(lines[0]))

    save(0)
    thread = threading.Thread(target=read)
    thread.start()
    for number in range(1, versions):
        save(number)
    wait_for("the last version", lambda: seen and seen[-1] == versions - 1, timeout_s=10)
    stop.set()
    thread.join()
    assert not wrong, wrong[:5]
    assert seen == sorted(seen), "an older version came back"


def test_tail_follows_what_the_other_mount_appends(box):
    mounts = _two_mounts(box)
    (mounts[0] / "log").write_text("")
    output = box.local("tail") / "output"
    with open(output, "wb") as out:
        tail = subprocess.Popen(["tail", "-n", "+1", "-s", "0.1", "-f", mounts[1] / "log"], stdout=out)
    lines = [f"line {number}" for number in range(60)]
    with open(mounts[0] / "log", "a", buffering=1) as log:
        for line in lines:
            log.write(line + "\n")
            time.sleep(0.02)  # the pace of a log, so that the follower is between the lines
    wait_for("the last line", lambda: lines[-1] in output.read_text(), timeout_s=20)
    tail.kill()
    tail.wait()
    assert output.read_text().splitlines() == lines


@timeout(600)
def test_postgresql_dies_and_recovers_on_the_other_mount(box):
    mounts = _two_mounts(box)
    server = Postgres(box)
    server.initdb(mounts[0] / "data")
    server.start(mounts[0] / "data")
    server.pgbench("-i", "-q", "-s", "2")
    done = server.pgbench("-n", "-c", "4", "-T", "5")
    assert done > 0
    killer = threading.Timer(3, server.kill)
    killer.start()
    done += server.pgbench("-n", "-c", "4", "-T", "60", check=False)
    killer.join()
    server.start(mounts[1] / "data")
    assert int(server.query("SELECT count(*) FROM pgbench_history")) >= done, "acknowledged commits are lost"
    sums = {server.query(f"SELECT sum({column}) FROM pgbench_{table}") for table, column in
            (("accounts", "abalance"), ("tellers", "tbalance"), ("branches", "bbalance"), ("history", "delta"))}  # fmt: skip
    assert len(sums) == 1, f"balances differ: {sums}"
    server.query("CREATE EXTENSION amcheck; SELECT bt_index_check(oid) FROM pg_class WHERE relam = 403")
    server.stop()


def _share_a_folder(box, form, bricks, seconds=4, dies=None):
    """Nobody sees an error that a local file system would not give, and the bricks have the same."""
    node = box.node()
    volume = Volume.create(node, form=form, bricks=bricks)
    mounts = [node.mount(node, volume.name) for _ in range(2)]
    (mounts[0] / "out").mkdir()
    program = Path(__file__).parent / "programs" / "shared_folder.py"
    jobs = [
        subprocess.Popen([sys.executable, program, mount / "out", str(seconds), str(number)], stdout=subprocess.PIPE, text=True, stderr=subprocess.STDOUT)
        for number, mount in enumerate(mounts * 2)
    ]
    if dies is not None:
        time.sleep(seconds / 3)
        volume.kill_brick(index=dies)
    said = [job.communicate(timeout=seconds + 30)[0] for job in jobs]
    assert [job.returncode for job in jobs] == [0] * len(jobs), said
    lines = "".join(said).splitlines()
    finished = {line for line in lines if line.startswith("part-")}
    surprises = [line for line in lines if line not in finished]
    # What was under way when the brick died may fail.
    assert len(surprises) <= (0 if dies is None else 3), "\n".join(surprises)
    assert len(finished) > 20, finished
    time.sleep(1.1)  # the kernel believes names for a second
    for mount in mounts:
        names = {name for name in os.listdir(mount / "out") if name != "_temporary"}
        assert finished <= names, finished - names
        assert len(names - finished) <= len(surprises), names - finished
        assert all((mount / "out" / name).read_text() == name for name in sorted(names)[:50])


def test_a_folder_that_several_make_and_remove(box):
    _share_a_folder(box, ("replica", "3"), 3)


def test_a_folder_that_several_make_and_remove_while_a_brick_dies(box):
    _share_a_folder(box, ("replica", "3", "arbiter", "1"), 3, seconds=8, dies=0)


def test_a_folder_on_dispersed_bricks_while_one_dies(box):
    _share_a_folder(box, ("disperse", "3", "redundancy", "1"), 3, seconds=8, dies=0)


def test_a_folder_on_dispersed_bricks_that_several_make_and_remove(box):
    _share_a_folder(box, ("disperse", "3", "redundancy", "1"), 3)


def test_a_folder_on_groups_that_several_make_and_remove(box):
    _share_a_folder(box, ("replica", "2"), 4)


def test_a_folder_on_plain_bricks_that_several_make_and_remove(box):
    _share_a_folder(box, (), 3)
