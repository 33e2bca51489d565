"""The brick is killed -9 in the middle of each workload and comes back.

The application either waits and goes on, or gets an error that the client documents for a lost
brick; then the same work succeeds once the brick is back. What was acknowledged as durable is there
in both cases.
"""

import time

from lib import workloads
from lib.case import quick, timeout
from lib.shell import wait_for
from lib.volume import Volume

# What applications print for ENOTCONN, EIO, ESTALE, EBADFD and ETIMEDOUT.
DOCUMENTED = (
    "Transport endpoint is not connected", "Input/output error", "Stale file handle",
    "File descriptor in bad state", "Connection timed out", "disk I/O error",
    "unable to open database file", "Bus error", "Software caused connection abort",
)  # fmt: skip


def run_to_the_end(box, argv):
    """Runs a workload undisturbed; returns (status, output)."""
    path = box.scratch / "output"
    with open(path, "w") as log:
        status = workloads.start(argv, log).wait()
    return status, path.read_text(errors="replace")


def crash(box, kind, mounts=1, threshold=20):
    node = box.node()
    volume = Volume.create(node, options=workloads.COHERENT if mounts > 1 else ())
    mounted = [node.mount(node, volume.name, "acl") for _ in range(mounts)]
    folder = mounted[0] / "work"
    folder.mkdir()
    workload = kind(box, mounted)
    output = box.scratch / "crash-output"
    with open(output, "w") as log:
        application = workloads.start(workload.run(folder), log)
        on_brick = volume.brick / "work"

        def is_in_the_middle():
            assert application.poll() is None, "the workload ended before the crash: make it longer"
            try:
                return workload.progress(on_brick) >= threshold
            except ValueError:
                return False  # a counter that is just being written

        wait_for("the workload's progress", is_in_the_middle, poll_s=0.005)
        volume.kill_brick()
        time.sleep(1)
        volume.restart_brick()
        status = application.wait(timeout=200)
    for mount in mounted:
        wait_for("the mount's recovery", lambda: mount.is_ready("work"), timeout_s=60)
    if status != 0:
        text = output.read_text(errors="replace")
        print(f"the application ended with {status}: {text[-400:]}")
        assert any(error in text for error in DOCUMENTED), f"undocumented error:\n{text[-2000:]}"
        _assert_durable(workload, folder)
        if not isinstance(workload, workloads.Sqlite):  # a database goes on with what it has
            folder = mounted[0] / "again"  # a new name: other mounts may remember the old folder
            folder.mkdir()
        status, text = run_to_the_end(box, workload.run(folder))
        assert status == 0, f"the same work fails after the brick's return:\n{text[-2000:]}"
    workload.verify(folder)


def _assert_durable(workload, folder):
    """After an error, what was acknowledged before it must be there."""
    if isinstance(workload, (workloads.Sqlite, workloads.Ledger)):
        workload.verify(folder)


@timeout(300)
def test_git_survives_a_killed_brick(box):
    crash(box, workloads.GitClone, threshold=100)


@timeout(300)
def test_tar_survives_a_killed_brick(box):
    crash(box, workloads.Untar, threshold=100)


@timeout(300)
def test_rsync_survives_a_killed_brick(box):
    crash(box, workloads.Rsync, threshold=15)


@timeout(300)
def test_sqlite_survives_a_killed_brick(box):
    crash(box, workloads.Sqlite, threshold=10)


@timeout(300)
def test_fio_survives_a_killed_brick(box):
    crash(box, workloads.Fio, threshold=50)


@timeout(300)
def test_make_survives_a_killed_brick(box):
    crash(box, workloads.Make, threshold=70)


@timeout(300)
def test_mmap_survives_a_killed_brick(box):
    crash(box, workloads.Mmap, mounts=2, threshold=3)


@timeout(300)
def test_locks_survive_a_killed_brick(box):
    crash(box, workloads.Locks, mounts=2, threshold=10)


@quick
@timeout(300)
def test_fsynced_files_survive_a_killed_brick(box):
    crash(box, workloads.Ledger, threshold=20)
