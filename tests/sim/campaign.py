#!/usr/bin/env python3
"""Runs drawn histories of the cluster simulator at idle priority, and reports what they found.

    tests/sim/campaign.py BUILD                       until it is stopped
    tests/sim/campaign.py BUILD --histories 20000     until the commit has that many
    tests/sim/campaign.py BUILD --with race           only configurations with this text; + stands for disk faults
    tests/sim/campaign.py --report [--marks]          the results of each commit, and the rate of failures
    tests/sim/campaign.py --label SEED FAMILY SEVERITY    records the diagnosis of a failure

The campaign runs a copy of the build and gives each layout the same CPU time. It appends each history to a record
outside the tree, and continues from that record when it is started again. With --follow BRANCH it builds that branch in
a clone of its own, and starts on the new commit whenever the branch has moved.
"""

import argparse
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from collections import Counter, defaultdict
from pathlib import Path

import rate

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = "tests/sim/cluster_sim"
FIRST_SEED, SEEDS_AT_A_TIME = 10_000, 10
FAULT, DOUBT = "a fault occurs", "a change is in doubt"
RARE_IN_100_000 = 10
EMPTY_BATCHES_MAX = 20  # in a row; the layout then has no configuration with the text of --with


def git(*words, tree=ROOT):
    return subprocess.run(["git", "-C", tree, *words], check=True, capture_output=True, text=True).stdout.strip()


def commit_of(build):
    """The commit of the build's sources. Uncommitted changes give it a suffix that depends on them."""
    tree = json.loads((build / "meson-info/meson-info.json").read_text())["directories"]["source"]
    commit = git("rev-parse", "--short=10", "HEAD", tree=tree)
    if changes := git("diff", "HEAD", tree=tree):
        digest = subprocess.run(["git", "hash-object", "--stdin"], input=changes, capture_output=True,
                                text=True, check=True)
        return f"{commit}+{digest.stdout[:6]}"
    return commit


def fault_of(problem):
    """The first line of a problem without its numbers, names and gfids, which identifies a fault approximately."""
    text = re.split(r", which (?:it )?cannot", problem.splitlines()[0])[0]
    text = re.sub(r"\b(k\d+\w*|race|still|\.shard|\.recycle-bin)(/[^\s:,]*)?", "PATH", text)
    return re.sub(r"((\b[0-9a-f]*\d[0-9a-f]*\b|\d+)[.,/ -]*)+", "N ", text)[:110].strip()


def brick_directory():
    """A temporary directory where the simulator would put its bricks. Before Linux 6.6, tmpfs has no user.* xattrs."""
    bases = [os.environ["TMPDIR"]] if "TMPDIR" in os.environ else ["/dev/shm", "/tmp"]
    for base in bases:
        try:
            with tempfile.TemporaryDirectory(prefix="ashlar-", dir=base) as probe:
                os.setxattr(probe, "user.ashlar.probe", b"1")
            return tempfile.TemporaryDirectory(prefix="ashlar-", dir=base)
        except OSError as error:
            cause = error.strerror
    sys.exit(f"bricks need user.* xattrs, which cannot be set in {' or '.join(bases)}: {cause}; "
             "set TMPDIR to a directory that has them")


def histories(command, environment=None, is_idle=False):
    """Runs `cluster_sim --records`, and yields a dictionary for each history. A crash is the problem of the last."""
    with tempfile.TemporaryFile("w+", errors="replace") as errors, \
            subprocess.Popen([*command, "--records"], stdout=subprocess.PIPE, stderr=errors, text=True,
                             env=environment, start_new_session=is_idle) as process:
        # With automatic groups, the kernel compares the priorities of sessions first.
        if is_idle and (group := Path(f"/proc/{process.pid}/autogroup")).exists():
            group.write_text("19")
        begun = None
        for line in process.stdout:
            if not line.startswith("{"):
                continue
            if begun is None:
                begun = json.loads(line)
            else:
                yield begun | json.loads(line)
                begun = None
        status = process.wait()
        errors.seek(0)
        last_words = " ".join(errors.read().strip().splitlines()[-1:])
        if status in (2, 77):
            raise RuntimeError(last_words or "the simulator needs root, and a file system with trusted.* xattrs")
        if begun and -status not in (signal.SIGINT, signal.SIGTERM):
            too_long = status == -signal.SIGPROF
            yield begun | {"cpu_s": 60 if too_long else 0, "marks": {}, "parts": [],
                           "problem": "it takes over a minute" if too_long else f"it ends with {status}: {last_words}"}


def read_record(path):
    """The histories in the order of the record. A line that was cut short is left out."""
    return [json.loads(line) for line in (path.read_text().splitlines() if path.exists() else [])
            if line.startswith("{") and line.endswith("}}") and line.count('"commit"') == 1]


def by_commit(each):
    commits = defaultdict(list)
    for history in each:
        commits[history["commit"]].append(history)
    return commits


def layout_of(history):
    return re.split("[+,]", history["volume"])[0]


def with_text(each, text):
    return [history for history in each if text in history["volume"]]


def copy_build(build, copy):
    """Copies the simulator and what it loads, and returns the environment in which to run the copy."""
    libraries = [path.relative_to(build) for part in ("core", "rpc", "volfiles", "xlators")
                 for path in (build / part).rglob("*.so")]
    for path in [Path(PROGRAM), *libraries]:
        (copy / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(build / path, copy / path)
    return dict(os.environ, ASHLAR_XLATOR_PATH=f"{copy}/xlators:{copy}/xlators/pass-through",
                LD_LIBRARY_PATH=":".join(str(copy / part) for part in ("core", "rpc", "volfiles")))


class Campaign:
    """The histories of one commit."""

    def __init__(self, build, record, wanted, is_outdated, text):
        self.build, self.record, self.wanted, self.is_outdated = build, record, wanted, is_outdated
        self.commit = commit_of(build)
        commits = by_commit(read_record(record))
        self.text = text
        earlier = with_text(commits[self.commit], text)
        self.count = len(earlier)
        self.cpu_s, self.empty_batches = Counter(), Counter()
        for history in earlier:
            self.cpu_s[layout_of(history)] += history["cpu_s"]
        # Each commit gets seeds that no earlier one has had.
        self.next_seed = max([FIRST_SEED, *(one["seed"] + 1 for each in commits.values() for one in each)])
        self.lock = threading.Lock()
        self.errors = []

    def is_over(self):
        return bool(self.errors) or (self.wanted is not None and self.count >= self.wanted) or self.is_outdated()

    def add(self, history):
        with self.lock, self.record.open("a") as file:
            self.count += 1
            self.empty_batches[layout_of(history)] = 0
            self.cpu_s[layout_of(history)] += history["cpu_s"]
            kept = {key: history[key] for key in ("volume", "seed", "cpu_s", "problem", "marks")}
            file.write(json.dumps({"commit": self.commit} | kept) + "\n")
        if history["problem"]:
            first_line = history["problem"].splitlines()[0]
            print(f"--volume {history['volume']} --seeds {history['seed']}: {first_line}", flush=True)

    def work(self, program, layouts, environment):
        try:
            while not self.is_over():
                with self.lock:
                    usable = [name for name in layouts if self.empty_batches[name] < EMPTY_BATCHES_MAX]
                    if not usable:
                        raise RuntimeError(f"no configuration contains {self.text!r}; see tests/sim/shape.cc")
                    layout = min(usable, key=lambda name: self.cpu_s[name])
                    self.empty_batches[layout] += 1
                    first, self.next_seed = self.next_seed, self.next_seed + SEEDS_AT_A_TIME
                last = first + SEEDS_AT_A_TIME - 1
                command = [program, "--layout", layout, "--with", self.text, "--seeds", f"{first}-{last}"]
                for history in histories(command, environment, is_idle=True):
                    self.add(history)
        except (OSError, RuntimeError) as error:
            self.errors.append(error)

    def run(self, processes):
        with tempfile.TemporaryDirectory(prefix="ashlar-campaign-") as copy, brick_directory() as bricks:
            environment = copy_build(self.build, Path(copy)) | {"TMPDIR": bricks}
            program = Path(copy, PROGRAM)
            layouts = subprocess.run([program, "--layouts"], env=environment, check=True, capture_output=True,
                                     text=True).stdout.split()
            threads = [threading.Thread(target=self.work, args=(program, layouts, environment))
                       for _ in range(processes)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        if self.errors:
            sys.exit(f"campaign: {self.errors[0]}")


def print_marks(each):
    """Lists the marks in the sources that few histories have reached."""
    calls = git("grep", "-h", "-A1", r"\breached(", "--", "*.cc", "*.h")
    hits = Counter(mark for history in each for mark in history["marks"])
    for mark in sorted(set(re.findall(r'\breached\(\s*"([^"]+)"', calls)), key=lambda name: (hits[name], name)):
        is_rare = hits[mark] * 100_000 < RARE_IN_100_000 * len(each)
        print(f"  {'rare' if is_rare else '    '} {hits[mark]:7} {mark}")


def report(commits, with_marks):
    """Prints a line for each commit, and the faults of the last."""
    for commit, each in commits.items():
        with_faults = [history for history in each if FAULT in history["marks"]]
        in_doubt = sum(DOUBT in history["marks"] for history in with_faults) / max(len(with_faults), 1)
        faults = defaultdict(list)
        for history in each:
            if history["problem"]:
                faults[fault_of(history["problem"])].append(history)
        print(f"{commit}: {len(each)} histories, {sum(map(len, faults.values()))} failed, "
              f"{len(faults)} distinct faults; "
              f"{sum(history['cpu_s'] for history in each) / max(len(each), 1):.2f} CPU seconds each; "
              f"{in_doubt:.0%} of those with faults have a change in doubt")
    for fault, failed in sorted(faults.items(), key=lambda item: -len(item[1])) if commits else []:
        simplest = min(failed, key=lambda history: (history["volume"].count(","), history["cpu_s"]))
        print(f"{len(failed):5} {fault}\n      --volume {simplest['volume']} --seeds {simplest['seed']}")
    if commits and with_marks:
        print_marks(each)


def build_branch(branch, clone):
    """Returns a build of the branch, and a function that says whether the branch has moved since."""
    commit = git("rev-parse", branch)
    if not clone.exists():
        git("clone", "--quiet", "--no-checkout", ROOT, clone)
    git("fetch", "--quiet", ROOT, branch, tree=clone)
    git("checkout", "--quiet", "--detach", commit, tree=clone)
    subprocess.run([clone / "tools/build", "--tests", "--no-install", "--quick"], check=True)
    return clone / "build", lambda: git("rev-parse", branch) != commit


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    what = parser.add_mutually_exclusive_group(required=True)
    what.add_argument("build", nargs="?", type=Path, help="a build directory with the tests")
    what.add_argument("--follow", metavar="BRANCH", help="build and test each new commit of this branch")
    what.add_argument("--report", action="store_true", help="only print the results")
    what.add_argument("--label", nargs=3, metavar=("SEED", "FAMILY", "SEVERITY"),
                      help="correct the label of a failure; tests/sim/failures.py has the words")
    parser.add_argument("--histories", type=int, help="end when the commit has this many")
    parser.add_argument("--with", dest="text", default="", help="run and count only configurations with this text")
    parser.add_argument("--marks", action="store_true", help="also list how many histories have reached each mark")
    parser.add_argument("--processes", type=int, default=len(os.sched_getaffinity(0)))
    parser.add_argument("--record", type=Path, default=Path("/var/tmp/ashlar-campaign/record.jsonl"))
    options = parser.parse_args()
    if options.label:
        try:
            rate.add_label(options.record, read_record(options.record), *options.label)
        except ValueError as error:
            sys.exit(f"campaign: {error}")
        return 0
    if options.report:
        if not options.record.is_file():
            sys.exit(f"campaign: there is no record {options.record}; run a campaign first, or give --record")
        recorded = with_text(read_record(options.record), options.text)
        report(by_commit(recorded), options.marks)
        print(rate.describe(recorded, rate.read_labels(options.record)))
        return 0
    if options.build and not (options.build / PROGRAM).exists():
        sys.exit(f"campaign: {options.build} has no {PROGRAM}; run tools/build --tests")
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    options.record.parent.mkdir(parents=True, exist_ok=True)
    stop = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stop.set())
    while True:
        build, has_moved = (build_branch(options.follow, options.record.parent / "clone") if options.follow
                            else (options.build.resolve(), lambda: False))
        campaign = Campaign(build, options.record, options.histories, lambda: stop.is_set() or has_moved(),
                            options.text)
        campaign.run(options.processes)
        if stop.is_set() or not has_moved():
            break
    recorded = with_text(read_record(options.record), options.text)
    each = by_commit(recorded)[campaign.commit]
    report({campaign.commit: each}, options.marks)
    print(rate.describe(recorded, rate.read_labels(options.record)))
    failed = sum(bool(history["problem"]) for history in each)
    print(f"{'FAIL' if failed or not each else 'PASS'} {len(each)} simulated histories, {failed} failed")
    return 1 if failed or not each else 0


if __name__ == "__main__":
    sys.exit(main())
