"""Disk images at work."""

import contextlib
import multiprocessing
import os
import random
import signal
import traceback


class Machine:
    """A process that writes to a disk image as a virtual machine does, and compares what it reads."""

    block = 64 << 10

    def __init__(self, path, size, seed, grows):
        self.end, self.result = multiprocessing.Event(), multiprocessing.Queue()
        self.process = multiprocessing.Process(target=self._run, args=(path, size, random.Random(seed), grows))
        self.process.start()

    def _run(self, *arguments):
        try:
            self.result.put(self._work(*arguments))
        except BaseException:
            self.result.put(traceback.format_exc())

    def content(self, number, version):
        return (b"%08d %08d " % (number, version)) * (self.block // 18) + bytes(self.block % 18)

    def _work(self, path, size, rng, grows):
        versions, steps = {}, 0
        fd = os.open(path, os.O_RDWR | os.O_CREAT)
        os.ftruncate(fd, 0 if grows else size)
        blocks = size // self.block
        while not self.end.is_set():
            steps += 1
            number = steps % blocks if grows else rng.randrange(blocks)
            versions[number] = steps
            data = self.content(number, steps)
            assert os.pwrite(fd, data, number * self.block) == len(data)
            if steps % 50 == 0:
                os.fsync(fd)
            self._check(fd, rng.choice(list(versions)), versions)
        for number in versions:
            self._check(fd, number, versions)
        os.close(fd)
        with open(path, "rb") as file:
            for number in range(max(versions) + 1):
                expected = self.content(number, versions[number]) if number in versions else bytes(self.block)
                assert file.read(self.block) == expected, f"block {number} after {steps} steps"
        return steps

    def _check(self, fd, number, versions):
        seen = os.pread(fd, self.block, number * self.block)
        assert seen == self.content(number, versions[number]), f"block {number}: {seen[:18]} {len(seen)}"

    @contextlib.contextmanager
    def still(self):
        os.kill(self.process.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.process.pid, signal.SIGCONT)

    def finish(self):
        self.end.set()
        outcome = self.result.get(timeout=100)
        self.process.join()
        assert isinstance(outcome, int), outcome
        assert outcome > 100, "a machine that did next to nothing proves nothing"
