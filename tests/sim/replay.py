#!/usr/bin/env python3
"""A seed must give the same history in every process: runs seeds twice in one, and in others with
another pid, another environment and bricks in another place, and compares the hashes.

    tests/sim/replay.py CLUSTER_SIM FIRST-LAST [KIND...]     # without KIND: all kinds of volumes
"""

import os
import subprocess
import sys
import tempfile


def hashes(program, kind, seeds, times=1, **environment):
    run = subprocess.run([program, "--volume", kind, "--seeds", seeds, "--hashes", "--times", str(times)],
                         env=dict(os.environ, **environment), capture_output=True, text=True)
    if run.returncode == 77:
        print(run.stdout.strip())
        sys.exit(77)
    return [line for line in run.stdout.splitlines() if len(line.split()) == 3 and
            len(line.split()[2]) == 16]


def main():
    program, seeds, *kinds = sys.argv[1:]
    kinds = kinds or ["*"]
    twice = [line for kind in kinds for line in hashes(program, kind, seeds, times=2)]
    first, second = twice[0::2], twice[1::2]
    with tempfile.TemporaryDirectory(dir="/dev/shm" if os.path.isdir("/dev/shm") else None) as elsewhere:
        other = [line for kind in kinds
                 for line in hashes(program, kind, seeds, TMPDIR=elsewhere, ASHLAR_UNUSED="x" * 1000)]
    differing = [a for a, b, c in zip(first, second, other) if not a == b == c]
    for line in differing:
        print(f"{line}: another history when run again")
    if len(first) != len(second) or len(first) != len(other) or not first:
        sys.exit(f"{len(first)}, {len(second)} and {len(other)} histories, which should be as many")
    print(f"{len(first)} histories, {len(differing)} differ")
    sys.exit(1 if differing else 0)


if __name__ == "__main__":
    main()
