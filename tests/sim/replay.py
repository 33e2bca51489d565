#!/usr/bin/env python3
"""A seed must give the same history in every process: runs seeds twice in one, and in others with
another pid, another environment and bricks in another place, and compares the hashes.

    tests/sim/replay.py CLUSTER_SIM FIRST-LAST [OPTION...]
"""

import os
import sys

from campaign import brick_directory, histories


def hashes(program, seeds, times=1, **environment):
    command = [*program, "--seeds", seeds, "--times", str(times)]
    return [f"{one['volume']} {one['seed']} {one.get('hash')}" for one in histories(command, dict(os.environ, **environment))]


def main():
    simulator, seeds, *options = sys.argv[1:]
    program = [simulator, *options]
    twice = hashes(program, seeds, times=2)
    first, second = twice[0::2], twice[1::2]
    with brick_directory() as elsewhere:
        other = hashes(program, seeds, TMPDIR=elsewhere, ASHLAR_UNUSED="x" * 1000)
    differing = [a for a, b, c in zip(first, second, other) if not a == b == c]
    for line in differing:
        print(f"{line}: another history when run again")
    if len(first) != len(second) or len(first) != len(other) or not first:
        sys.exit(f"{len(first)}, {len(second)} and {len(other)} histories, which should be as many")
    print(f"{len(first)} histories, {len(differing)} differ")
    sys.exit(1 if differing else 0)


if __name__ == "__main__":
    main()
