"""A client of glfs_h_replace, which tests drive with the commands of programs/gfapi_replace.py."""

import subprocess
from pathlib import Path

from lib import gfapi
from lib.gfapi_client import as_uid

PROGRAM = Path(__file__).parents[1] / "e2e/programs/gfapi_replace.py"


class Replacer:
    def __init__(self, host, volume, uid=0):
        # The user may lack access to the source tree.
        words = [*as_uid(uid), *gfapi.PYTHON, "-c", PROGRAM.read_text(), volume.node.address, volume.name]
        self.process = host.start(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            self.process.kill()
        self.process.communicate(timeout=60)
        assert failure or self.process.returncode == 0

    def send(self, *words):
        print(*words, file=self.process.stdin, flush=True)

    def answer(self):
        return self.process.stdout.readline().strip()

    def ask(self, *words):
        self.send(*words)
        return self.answer()
