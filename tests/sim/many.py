#!/usr/bin/env python3
"""Runs many histories of simulated clusters, of every kind of volume in turn, on all processors.

    tests/sim/many.py BUILD-DIRECTORY HISTORIES [FIRST-SEED [VOLUME]]

Prints how to run each failure again, and at last PASS or FAIL. The default for the first seed is
beyond those of the other suites. VOLUME selects kinds of volumes by name or by a shell pattern;
'*+*' selects all kinds with disk faults.
"""

import os
import re
import subprocess
import sys
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path

SEEDS_AT_A_TIME = 5
FIRST_SEED = 10_000
REPORTED_AFTER = 600


def run(program, first, volume):
    """(histories, failures, what was printed) of some seeds, each on every kind of volume or on one."""
    seeds = f"{first}-{first + SEEDS_AT_A_TIME - 1}"
    command = [program, "--seeds", seeds] + (["--volume", volume] if volume else [])
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    counts = re.search(r"^(\d+) histories, (\d+) failed$", done.stdout, re.M)
    if not counts:
        return 0, 1, f"seeds {seeds} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
    return int(counts[1]), int(counts[2]), done.stdout


def main(build, wanted, first=FIRST_SEED, volume=None):
    program = Path(build).resolve() / "tests/sim/cluster_sim"
    os.environ["ASHLAR_XLATOR_PATH"] = str(Path(build).resolve() / "xlators")  # of a copy of a build, its own
    wanted, first = int(wanted), int(first)
    ran = failed = 0
    processes = os.cpu_count()
    starts = count(first, SEEDS_AT_A_TIME)
    with ThreadPoolExecutor(processes) as pool:
        batches = deque(pool.submit(run, program, next(starts), volume) for _ in range(2 * processes))
        while batches:
            histories, failures, text = batches.popleft().result()
            ran, failed, first = ran + histories, failed + failures, first + SEEDS_AT_A_TIME
            if failures:
                print(text, flush=True)
            if ran // REPORTED_AFTER != (ran - histories) // REPORTED_AFTER:
                print(f"{ran} histories, {failed} failed, up to seed {first - 1}", flush=True)
            if ran and ran + histories * len(batches) < wanted:
                batches.append(pool.submit(run, program, next(starts), volume))
    print(f"{'FAIL' if failed or not ran else 'PASS'} {ran} simulated histories, {failed} failed; the next seed is {first}")
    return 0 if ran and not failed else 1


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4, 5):
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
