"""Pods keep their open files while the node plugin, the mounter and its clients are replaced."""

import errno
import fcntl
import os
import signal
import threading
import time
from concurrent.futures import ProcessPoolExecutor

from lib.case import expect_errno, timeout
from lib.csi import Site, repeated
from lib.shell import is_alive, wait_for
from lib.volume import Volume


class PodFile:
    """A file that another process has open. If the test had it open, starting a mounter would wait for the client."""

    def __init__(self, path, flags=0):
        self._process = ProcessPoolExecutor(1)
        self._fd = self._process.submit(os.open, path, os.O_WRONLY | os.O_CREAT | flags).result()

    def call(self, function, *arguments):
        return self._process.submit(function, self._fd, *arguments).result()

    def close(self):
        self.call(os.close)
        self._process.shutdown()


class Appender:
    """Appends numbered lines through one descriptor, which also has a lock."""

    def __init__(self, path):
        self.file = PodFile(path, os.O_APPEND)
        self.file.call(fcntl.flock, fcntl.LOCK_EX)
        self.count, self.error, self._is_ending = 0, None, False
        self._thread = threading.Thread(target=self._append, daemon=True)
        self._thread.start()

    def _append(self):
        try:
            while not self._is_ending:
                self.file.call(os.write, b"%d\n" % self.count)
                self.count += 1
                time.sleep(0.01)
        except OSError as error:
            self.error = error

    def wait_for_progress(self):
        wanted = self.count + 5
        wait_for("more lines", lambda: self.error or self.count >= wanted, timeout_s=60)
        assert self.error is None, self.error

    def finish(self):
        self._is_ending = True
        self._thread.join()
        self.file.close()
        return [str(number) for number in range(self.count)]


def published(box):
    site = Site(Volume.create(box.node(), form=("replica", "3"), bricks=3))
    worker, claim = site.worker(), site.controller.create("claim")
    return site, worker, claim, worker.publish(claim)


def assert_locked(path):
    with open(path) as file:
        expect_errno(errno.EAGAIN, fcntl.flock, file, fcntl.LOCK_EX | fcntl.LOCK_NB)


@timeout(300)
def test_a_writer_loses_nothing_when_the_programs_are_replaced(box):
    site, worker, claim, target = published(box)
    appender = Appender(target / "log")
    worker.plugin.restart()
    appender.wait_for_progress()

    old, (old_client,) = worker.mounter, worker.clients()
    worker.mounter = worker.new_mounter()
    wait_for("the end of the previous client", lambda: not is_alive(old_client))
    assert old.stop(signal.SIGTERM) == 0 and len(worker.clients()) == 1
    appender.wait_for_progress()
    assert_locked(site.path(claim) / "log")

    for _ in range(2):
        assert worker.mounter.stop(signal.SIGTERM) == 0
        wait_for("the suspension", lambda: not worker.clients())
        worker.mounter = worker.new_mounter()
        appender.wait_for_progress()
        worker.plugin.restart()
    assert_locked(site.path(claim) / "log")
    assert appender.finish() == (site.path(claim) / "log").read_text().split()


def test_a_mounter_takes_its_clients_back_from_a_successor_that_fails(box):
    site, worker, claim, target = published(box)
    appender = Appender(target / "log")
    assert worker.new_mounter().stop(signal.SIGTERM) == 0
    appender.wait_for_progress()
    repeated(worker.publish, claim, "second")
    assert appender.finish() == (site.path(claim) / "log").read_text().split()


def test_a_crashed_client_is_replaced_with_or_without_its_mounter(box):
    site, worker, claim, target = published(box)
    file = PodFile(target / "file")
    for number in range(3):
        file.call(os.write, b"%d" % number)
        file.call(os.fsync)
        if number == 0:
            worker.plugin.stop()
            worker.kill_clients()
            os.statvfs(target)
            worker.plugin.start()
        elif number == 1:
            worker.mounter.stop()
            worker.kill_clients()
            assert worker.statistics(claim)["volume_condition"]["abnormal"]
            worker.mounter = worker.new_mounter()
    file.close()
    assert (site.path(claim) / "file").read_text() == "012"
    assert not worker.statistics(claim)["volume_condition"]["abnormal"]


def test_a_client_that_keeps_crashing_is_given_up(box):
    _, worker, claim, target = published(box)
    for _ in range(5):
        os.statvfs(target)
        worker.kill_clients()
    expect_errno((errno.ENOTCONN, errno.ECONNABORTED), os.statvfs, target)
    assert "keeps crashing" in worker.mounter.log.read_text()
    assert os.listdir(repeated(worker.publish, claim)) == []


def test_a_dead_mount_can_be_unpublished_and_published_again(box):
    _, worker, claim, target = published(box)
    worker.publish(claim, "second")
    with open(target / "file", "w") as file:
        file.write("kept")
        file.flush()
        os.fsync(file.fileno())
    worker.plugin.stop()
    worker.mounter.stop()
    worker.kill_clients()
    expect_errno((errno.ENOTCONN, errno.ECONNABORTED), os.statvfs, target)  # the second while the client is dying
    worker.mounter = worker.new_mounter()
    worker.plugin.start()
    assert "not connected" in worker.statistics(claim)["volume_condition"]["message"]
    worker.unpublish(claim, "second")
    assert not worker.target("second").exists()
    assert (worker.publish(claim) / "file").read_text() == "kept"
