"""Processes that work on a mounted volume until they are told to end, and look at whatever they did."""

import multiprocessing
import os
import random
import time
import traceback

from lib import trees


class Client:
    """Calls `step` again and again, then `conclude`; what they raise fails the test in `finish`."""

    def __init__(self):
        self.end = multiprocessing.Event()
        self.result = multiprocessing.Queue()
        self.process = multiprocessing.Process(target=self._run)
        self.process.start()

    def _run(self):
        steps = 0
        try:
            while not self.end.is_set():
                steps += 1
                self.step()
            self.conclude()
            self.result.put(steps)
        except BaseException:
            self.result.put(f"step {steps}: {traceback.format_exc()}")

    def step(self):
        raise NotImplementedError

    def conclude(self):
        """A last look, when nobody disturbs any more."""

    def has_failed(self):
        return not self.process.is_alive() and not self.end.is_set()

    def finish(self):
        self.end.set()
        outcome = self.result.get(timeout=60)
        self.process.join()
        assert isinstance(outcome, int), outcome
        assert outcome > 10, "a client that did next to nothing proves nothing"


class Worker(Client):
    """Changes files of its own in a new folder. Names of one file share their content.

    only_writes  it neither renames, links, removes nor shortens files
    chmods       it changes their modes
    """

    def __init__(self, folder, seed, only_writes=False, chmods=True):
        folder.mkdir()
        self.folder, self.rng, self.known = folder, random.Random(seed), {}
        self.changes = [self.overwrite, self.overwrite, self.append]
        if chmods:
            self.changes.append(self.set_mode)
        if not only_writes:
            self.changes += [self.rename, self.link, self.remove, self.cut]
        super().__init__()

    def step(self):
        name = self._any_name()
        change = self.rng.choice(self.changes) if name in self.known else self.create
        change(name)
        for touched in {name, self.other} & self.known.keys():
            found = (self.folder / touched).read_bytes()
            assert found == self.known[touched], (
                f"{touched} after {change.__name__} of {name}, {self.other}: {self._difference(touched, found)}")

    def _difference(self, name, found):
        """Tells a stale read from lost or repeated data."""
        wanted = self.known[name]
        same = len(os.path.commonprefix([found, bytes(wanted)]))
        time.sleep(2)  # for the client's caches to expire
        later = "right" if (self.folder / name).read_bytes() == wanted else "still wrong"
        return f"{len(found)} bytes instead of {len(wanted)}, equal up to {same}; {later} two seconds later"

    def _any_name(self):
        self.other = None
        return f"f{self.rng.randrange(60)}"

    def create(self, name):
        self.known[name] = bytearray(self.rng.randbytes(self.rng.randrange(20000)))
        (self.folder / name).write_bytes(self.known[name])

    def overwrite(self, name):
        content, data = self.known[name], self.rng.randbytes(self.rng.randrange(1, 9000))
        at = self.rng.randrange(len(content) + 1)
        with open(self.folder / name, "r+b") as file:
            file.seek(at)
            file.write(data)
        content[at : at + len(data)] = data

    def append(self, name):
        data = self.rng.randbytes(self.rng.randrange(1, 3000))
        with open(self.folder / name, "ab") as file:
            file.write(data)
        self.known[name] += data

    def set_mode(self, name):
        (self.folder / name).chmod(self.rng.choice((0o600, 0o644)))

    def rename(self, name):
        other = self._any_name()
        os.rename(self.folder / name, self.folder / other)
        if self.known.get(other) is not self.known[name]:  # of two names of one file both stay
            self.known[other] = self.known.pop(name)
        self.other = other

    def link(self, name):
        other = self._any_name()
        if other in self.known:
            return
        os.link(self.folder / name, self.folder / other)
        self.known[other], self.other = self.known[name], other

    def remove(self, name):
        os.unlink(self.folder / name)
        del self.known[name]

    def cut(self, name):
        size = self.rng.randrange(len(self.known[name]) + 1)
        os.truncate(self.folder / name, size)
        del self.known[name][size:]

    def conclude(self):
        found = sorted(os.listdir(self.folder))
        assert found == sorted(self.known), f"{set(found) ^ set(self.known)}"
        for name, content in self.known.items():
            assert (self.folder / name).read_bytes() == content, name
            names = sum(other is content for other in self.known.values())
            assert os.stat(self.folder / name).st_nlink == names, f"{name} has {names} names"


class Reader(Client):
    """Looks at files that nobody changes, here and there, and compares them with their manifest."""

    def __init__(self, root, expected, seed):
        self.root, self.expected, self.rng = root, expected, random.Random(seed)
        self.names = sorted(expected)
        super().__init__()

    def step(self):
        name = self.rng.choice(self.names)
        expected = {key: value for key, value in self.expected[name].items() if key != "links"}
        found = trees.describe(self.root / name)
        assert found == expected, f"{name}: expected {expected}, found {found}"
