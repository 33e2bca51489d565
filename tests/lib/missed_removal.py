"""A client that never hears of a remove-brick, and keeps creating files until after the commit."""

import errno
import os
import threading

from lib import rebalance
from lib.shell import wait_for
from lib.volume import Volume


class Writer(threading.Thread):
    """Creates files in new directories, and renames every other one. `acknowledged` has those that it has synced."""

    def __init__(self, mount):
        super().__init__(daemon=True)
        self.mount, self.acknowledged, self.errors, self.ending = mount, {}, [], threading.Event()

    def create(self, path, is_renamed):
        first = self.mount / (f"{path}-first" if is_renamed else path)
        first.parent.mkdir(exist_ok=True)
        with open(first, "wb", buffering=0) as file:
            file.write(path.encode())
            os.fsync(file.fileno())
        if is_renamed:
            first.rename(self.mount / path)

    def run(self):
        number = 0
        while not self.ending.wait(0.01):
            number += 1
            path = f"d{number // 8}/f{number}"
            try:
                self.create(path, number % 2 == 0)
                self.acknowledged[path] = path
            except OSError as error:
                self.errors.append(error.errno)

    def wait_for_attempts(self, count):
        goal = len(self.acknowledged) + len(self.errors) + count
        wait_for("more attempts of the writer", lambda: len(self.acknowledged) + len(self.errors) >= goal, timeout_s=90)


def check_missed_removal(box, product, replicas):
    """product: that of the client, which must not understand generations."""
    server = box.node()
    volume = Volume.create(server, form=("replica", str(replicas)) if replicas > 1 else (), bricks=2 * replicas)
    client = box.node(product, glusterd=False)
    writer = Writer(client.mount(server, volume.name))
    client.run(["iptables", "-A", "OUTPUT", "-p", "tcp", "--dport", "24007", "-j", "REJECT"])
    client.run(["iptables", "-A", "INPUT", "-p", "tcp", "--sport", "24007", "-j", "DROP"])
    words = ("remove-brick", volume.name, *map(volume.brick_name, range(replicas, 2 * replicas)))

    def migrate():
        server.gluster("volume", *words, "start")
        rebalance.wait_until_done(volume, *words)

    migrate()
    writer.start()
    try:
        wait_for("a file on the leaving brick", lambda: rebalance.data_files(volume.bricks[-1]))
        refusal = server.gluster("volume", *words, "commit", check=False)
        assert refusal.returncode != 0 and "remain" in refusal.stderr, refusal.stderr
        wait_for("the refusal of a new file", lambda: errno.EROFS in writer.errors)
        migrate()
        writer.wait_for_attempts(16)
        server.gluster("volume", *words, "commit")
        writer.wait_for_attempts(16)
    finally:
        writer.ending.set()
        writer.join()
    fresh = server.mount(server, volume.name)
    assert {path: (fresh / path).read_text() for path in writer.acknowledged} == writer.acknowledged
