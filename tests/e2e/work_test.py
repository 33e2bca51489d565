"""Real programs do real work on a mounted volume: no error, no difference."""

import os

from lib import workloads
from lib.case import as_user, timeout
from lib.shell import run
from lib.volume import Volume

USER = 5001


def work(box, kind, mounts=1):
    """Runs the workload on one volume mounted `mounts` times, and verifies it."""
    node = box.node()
    volume = Volume.create(node, options=workloads.COHERENT if mounts > 1 else ())
    mounted = [node.mount(node, volume.name, "acl") for _ in range(mounts)]
    folder = mounted[0] / "work"
    folder.mkdir()
    workload = kind(box, mounted)
    run(workload.run(folder), timeout_s=1200)
    workload.verify(folder)
    # Once more from what is really on the brick, not in the client's caches.
    for mount in mounted:
        mount.unmount()
    workload.mounts = [node.mount(node, volume.name, "acl") for _ in range(mounts)]
    workload.verify(workload.mounts[0] / "work")


@timeout(300)
def test_git_clone_and_fsck(box):
    work(box, workloads.GitClone)


@timeout(1200 if workloads.is_full() else 300)
def test_untar_and_compare(box):
    work(box, workloads.Untar)


@timeout(300)
def test_rsync_both_ways(box):
    work(box, workloads.Rsync)


@timeout(300)
def test_sqlite_stress(box):
    work(box, workloads.Sqlite)


@timeout(300)
def test_fio_with_verify(box):
    work(box, workloads.Fio)


@timeout(300)
def test_build_with_make_j4(box):
    work(box, workloads.Make)


def test_mmap_on_two_mounts(box):
    work(box, workloads.Mmap, mounts=2)


def test_fcntl_locks_on_two_mounts(box):
    work(box, workloads.Locks, mounts=2)


def test_ofd_locks_on_two_mounts(box):
    class OfdLocks(workloads.Locks):
        kind = "ofd"

    work(box, OfdLocks, mounts=2)


def test_flock_locks_on_two_mounts(box):
    class FlockLocks(workloads.Locks):
        kind = "flock"

    work(box, FlockLocks, mounts=2)


# --- The same programs, run by an ordinary user ---------------------------------------------------


def work_as_user(box, kind):
    """Runs, verifies and removes the workload as USER, on a distributed-replicated volume."""
    volume, mount = box.mounted_volume("acl", form=("replica", "3"), bricks=6)
    workload = kind(box, [mount])
    workload.give_to(USER)
    os.chown(mount.path, USER, USER)

    def at_home(action):
        os.chdir(workload.source)
        os.environ["HOME"] = str(workload.source)
        action()

    def run_and_verify():
        (mount / "work").mkdir()
        run(workload.run(mount / "work"), timeout_s=1200)
        workload.verify(mount / "work")

    def verify_and_remove():
        workload.verify(mount / "work")
        run(["rm", "-rf", mount / "work"], timeout_s=600)
        assert os.listdir(mount.path) == []

    as_user(USER, lambda: at_home(run_and_verify))
    # A new mount reads from the bricks what the first may have had in its caches.
    mount.unmount()
    mount = volume.node.mount(volume.node, volume.name, "acl")
    workload.mounts = [mount]
    as_user(USER, lambda: at_home(verify_and_remove))


@timeout(600)
def test_git_as_a_user(box):
    work_as_user(box, workloads.GitClone)


@timeout(2400 if workloads.is_full() else 600)
def test_untar_as_a_user(box):
    work_as_user(box, workloads.Untar)


@timeout(600)
def test_rsync_as_a_user(box):
    work_as_user(box, workloads.Rsync)


@timeout(600)
def test_sqlite_as_a_user(box):
    work_as_user(box, workloads.Sqlite)


@timeout(600)
def test_fio_as_a_user(box):
    work_as_user(box, workloads.Fio)


@timeout(600)
def test_make_as_a_user(box):
    work_as_user(box, workloads.Make)


@timeout(600)
def test_mmap_as_a_user(box):
    work_as_user(box, workloads.Mmap)


@timeout(600)
def test_locks_as_a_user(box):
    work_as_user(box, workloads.Locks)
