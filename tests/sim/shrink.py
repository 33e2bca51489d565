#!/usr/bin/env python3
"""Makes a failed history of the cluster simulator smaller, and prints the command that replays the result.

    tests/sim/shrink.py BUILD --volume NAME --seeds SEED [--schedules N]

It removes features, workers, faults and bursts for as long as the history fails with the same message, apart from its
numbers. A removal changes how the rest interleaves, so each is tried with several schedules.
"""

import argparse
import shlex
import sys
from pathlib import Path

from campaign import PROGRAM, fault_of, histories


class Shrinker:
    def __init__(self, program, volume, seed, schedules):
        self.program, self.seed, self.schedules = program, seed, schedules
        self.volume, self.skipped, self.schedule = volume, [], 0
        self.history, = histories(self.command(volume, [], 0))
        if not self.history["problem"]:
            sys.exit("shrink: this history does not fail; is the build the one with which it did?")
        self.fault = fault_of(self.history["problem"])

    def command(self, volume, skipped, schedule):
        return [self.program, "--volume", volume, "--seeds", self.seed, "--schedule", str(schedule),
                *(["--skip", ",".join(skipped)] if skipped else [])]

    def accept(self, volume, skipped):
        """Adopts this smaller history if it fails in the same way."""
        for schedule in range(self.schedule, self.schedule + self.schedules):
            try:
                history, = histories(self.command(volume, skipped, schedule))
            except RuntimeError:  # another feature needs the one that was removed
                return False
            if history["problem"] and fault_of(history["problem"]) == self.fault:
                self.volume, self.skipped, self.schedule, self.history = volume, skipped, schedule, history
                return True
        return False

    def remove_features(self):
        for feature in reversed(self.volume.split(",")[1:]):
            self.accept(",".join(word for word in self.volume.split(",") if word != feature), self.skipped)

    def remove_parts(self, *kinds):
        """Tries all parts of these kinds at once, then halves of them, and so on."""
        left = [[part for part in self.history["parts"] if part.startswith(kinds)]]
        while left:
            parts = [part for part in left.pop() if part in self.history["parts"]]
            if parts and not self.accept(self.volume, self.skipped + parts) and len(parts) > 1:
                left += [parts[:len(parts) // 2], parts[len(parts) // 2:]]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--volume", required=True)
    parser.add_argument("--seeds", required=True, metavar="SEED")
    parser.add_argument("--schedules", type=int, default=20, help="that each removal is tried with; 1 is fastest")
    options = parser.parse_args()
    shrinker = Shrinker(str(options.build / PROGRAM), options.volume, options.seeds, options.schedules)
    shrinker.remove_features()
    for kinds in (("fault", "aimed"), ("worker",), ("burst", "race")):
        shrinker.remove_parts(*kinds)
    print(shrinker.history["problem"])
    print("what is left:", " ".join(shrinker.history["parts"]))
    print(shlex.join(shrinker.command(shrinker.volume, shrinker.skipped, shrinker.schedule)), "--trace")


if __name__ == "__main__":
    main()
