"""Rows of the table of feature pairs in which each set loses its third brick and then gets a new one."""

import errno
import subprocess

from lib.case import timeout
from lib.pairs.events import Event
from lib.pairs.run import run_row
from lib.pairs.table import Row

ROWS = (
    "replica3,unsharded,none,bin,bitrot,handles,read-delegations,relay,replace,restart,secured,write-delegations",
    "2x3,sharded,none,snaps,check,quota,s3",
    "arbiter,unsharded,none,secondary,clones,locations,trash",
)


class ReplicaCountChange(Event):
    """The writer's requests are delayed while the count rises, so that some arrive through its previous graph."""

    refusals = ("self-heal",)
    listing_errors = (errno.ESTALE,)  # when the bricks change

    def before_changes(self, site):
        volume = site.volume
        leaving = map(volume.brick_name, range(2, len(volume.bricks), 3))
        site.node.gluster("volume", "remove-brick", volume.name, "replica", "2", *leaving, "force")
        del volume.bricks[2::3]

    def halfway(self, site):
        volume = site.volume
        thirds = range(2, len(volume.bricks) // 2 * 3, 3)
        for index in thirds:
            volume.bricks.insert(index, site.store / f"new{index + 1}")
        counts = ("replica", "3", *(("arbiter", "1") if site.type == "arbiter" else ()))
        delay = ("INPUT", "-s", site.client.address, "-j", "DROP")
        # The writer is a process of its own, because each program that this one starts would flush the descriptor.
        script = "exec 3>late; sync late; echo; read go; printf text >&3; sync /dev/fd/3"
        with subprocess.Popen(["sh", "-ec", script], cwd=site.writer.path, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, bufsize=0) as writer:
            writer.stdout.readline()
            site.node.run(["iptables", "-A", *delay])
            writer.stdin.write(b"\n")
            site.node.gluster("volume", "add-brick", volume.name, *counts, *map(volume.brick_name, thirds), "force")
            site.node.run(["iptables", "-D", *delay])
        assert writer.returncode == 0

    def after_changes(self, site):
        logs = [path.read_text(errors="replace") for path in site.node.logs.glob("bricks/*.log")]
        assert any("does not know the new replicas" in log for log in logs), "no change has arrived late"
        site.heal()


def _add_test(row):
    @timeout(400)
    def test(box):
        run_row(box, row, ReplicaCountChange())

    test.__name__ = "test_" + row.name().replace("_none_", "_")
    globals()[test.__name__] = test


for _text in ROWS:
    _add_test(Row.parse(_text))
