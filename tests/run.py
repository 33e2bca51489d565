#!/usr/bin/env python3
"""Runs the end-to-end and interoperability tests: tests/{e2e,interop,rdma}/*_test.py, functions test_*.

    tests/run.py e2e --product ashlar --image build/stage    # all of one folder
    tests/run.py e2e/locks_test.py                           # one file
    tests/run.py e2e interop -k statedump                    # tests whose name contains a word
    tests/run.py --product gluster10 e2e                     # the same tests against GlusterFS 10.3

Each test gets namespaces of its own (lib/isolate.py) and a Sandbox as its argument. A module with
SHARED = True runs as a whole in one sandbox; its tests get (volume, mount, an own directory in the
mount); PAIR = (server, client) chooses products for these. A module with RDMA = True is skipped but on a
machine with RDMA devices, whose own network it uses (lib/rdma.py). The last line is "N passed, N failed",
with ", N skipped" when there are such. With --quick a skip counts as a failure unless lib/skips.py lists it.
--jobs N runs N sandboxes at a time; tests marked @alone run afterwards. A daemon that crashes fails its
test, unless the module has CRASHES = True.

With --retry, a test runs once more, alone, if it has only timed out in lib.shell.wait_for_daemon and no
process has crashed. If it passes then, it counts as passed and its name is printed as unsteady. Any other
failure is final, because it may be wrong data that a second run would not show.
"""

import argparse
import atexit
import functools
import importlib.util
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from multiprocessing.pool import ThreadPool
from pathlib import Path

TESTS = Path(__file__).resolve().parent
sys.path[:0] = [str(TESTS), str(TESTS / "posix")]
sys.dont_write_bytecode = sys.pycache_prefix is None  # no compiled modules in the source tree

from lib import crashes, isolate, needs, product, rdma, skips  # noqa: E402
from lib.case import Skipped, timeout_of  # noqa: E402
from lib.sandbox import Sandbox  # noqa: E402
from lib.shell import DaemonTimeout  # noqa: E402

_SETUP_GRACE_S = 60  # what a sandbox may take to come up and to be taken down


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("what", nargs="*", default=["e2e", "interop"], help="folders or files")
    parser.add_argument("-k", dest="word", default="", help="only tests with this in file:name")
    parser.add_argument("--product", default="ashlar", choices=["ashlar", "gluster10"])
    parser.add_argument("--image", help="directory that holds Ashlar's install prefix (DESTDIR)")
    parser.add_argument("--prefix", default="/usr/local", help="Ashlar's install prefix")
    parser.add_argument("--bricks", default="auto", choices=["auto", "xfs", "dir"])
    parser.add_argument("--logs", default="", help="where logs of failed tests go")
    parser.add_argument("--summary", help="also write the counts to this JSON file")
    parser.add_argument("--quick", action="store_true", help="only tests marked @quick")
    parser.add_argument("--retry", action="store_true", help="run a test once more if a daemon was too slow")
    parser.add_argument("--jobs", type=int, default=1, help="how many sandboxes run at a time")
    parser.add_argument("--show-output", action="store_true", help="also print the output of tests that pass")
    parser.add_argument("--list", action="store_true", help="only list the tests")
    parser.add_argument("--inside", nargs=3, help=argparse.SUPPRESS)  # scratch, module, test
    needs.add_option(parser)
    options = parser.parse_args()
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    return options


@functools.cache
def load(path):
    spec = importlib.util.spec_from_file_location(path.stem, path)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def tests_of(module, quick=False):
    names = [name for name in vars(module) if name.startswith("test_")]
    return [n for n in names if not quick or getattr(vars(module)[n], "is_quick", False)]


class Alarm(Exception):
    """The test's time is up."""


def _attempt(test, arguments):
    """Runs one test function under its time limit; returns its record for the runner."""

    def ring(_signum, _frame):
        raise Alarm(f"still running after {timeout_of(test)} s")

    start = time.monotonic()
    record = {"name": test.__name__, "outcome": "passed", "text": ""}
    signal.signal(signal.SIGALRM, ring)
    signal.alarm(timeout_of(test))
    try:
        test(*arguments)
    except Skipped as reason:
        record.update(outcome="skipped", text=str(reason))
    except Exception as error:
        # A timeout during the cleanup after another failure has that failure as its context.
        may_retry = isinstance(error, DaemonTimeout) and error.__context__ is None
        record.update(outcome="failed", text=traceback.format_exc(), may_retry=may_retry)
    finally:
        signal.alarm(0)
    record["seconds"] = time.monotonic() - start
    return record


def _shared_volume(box, module):
    """The volume of a SHARED module; PAIR names its server and client ("ours", "theirs")."""
    server, client = getattr(module, "PAIR", ("ours", None))
    return box.mounted_volume(
        getattr(module, "MOUNT_OPTIONS", ""),
        server=getattr(box, server),
        client=getattr(box, client) if client else None,
    )


def run_inside(options):
    """Entered in the namespaces: runs one test, or the chosen tests of a SHARED module."""
    scratch, path, names = options.inside
    module = load(Path(path))
    ours = product.make(options.product, options.image, options.prefix)
    address = rdma.links()[-1].address if getattr(module, "RDMA", False) else None
    with Sandbox(scratch, ours, product.make("gluster10"), options.bricks, address) as box:
        with open(Path(scratch) / "results", "a", buffering=1) as results:
            arguments = [box]
            if getattr(module, "SHARED", False):
                volume, mount = _shared_volume(box, module)
            for name in names.split(","):
                if getattr(module, "SHARED", False):
                    folder = mount / name
                    folder.mkdir()
                    arguments = [volume, mount, folder]
                results.write(json.dumps(_attempt(getattr(module, name), arguments)) + "\n")


def _keep_logs(options, scratch, label):
    """Copies what the daemons of a failed test left in the scratch directory."""
    if not options.logs:
        return
    target = Path(options.logs) / label.replace("/", "-")
    shutil.rmtree(target, ignore_errors=True)
    for node in Path(scratch).glob("node*"):
        for part in ("log", "lib"):
            if (node / part).is_dir():
                shutil.copytree(node / part, target / node.name / part, symlinks=True,
                                ignore=lambda d, ns: [n for n in ns if (Path(d) / n).is_socket()])  # fmt: skip
    print(f"     logs are in {target}")


def _end_sandbox(child):
    child.kill()
    child.wait()


def run_isolated(options, path, names):
    """Runs tests of one module in one sandbox; returns their records."""
    scratch = tempfile.mkdtemp(prefix="ashlar-test-", dir=os.environ.get("TMPDIR"))
    atexit.register(shutil.rmtree, scratch, ignore_errors=True)  # in case of a skip or an interruption
    os.chmod(scratch, 0o755)  # ordinary users must get through to the mounts
    cache = ["-X", f"pycache_prefix={sys.pycache_prefix}"] if sys.pycache_prefix else []
    argv = [sys.executable, *cache, __file__, "--product", options.product, "--bricks", options.bricks]
    argv += ["--prefix", options.prefix] + (["--image", options.image] if options.image else [])
    argv += ["--inside", scratch, str(path), ",".join(names)]
    module = load(path)
    needs_rdma = getattr(module, "RDMA", False)
    limit_s = _SETUP_GRACE_S + sum(timeout_of(getattr(module, name)) for name in names)
    label = f"{path.parent.name}/{path.stem}"
    if needs_rdma and len(rdma.links()) < 2:
        text = "no two RDMA devices with addresses; a virtual machine can have them (docs/guide/rdma.md)"
        return [{"name": name, "label": f"{label}:{name}", "outcome": "skipped", "seconds": 0, "text": text} for name in names]
    with open(Path(scratch) / "output", "w+") as output:
        child = subprocess.Popen(
            # setpriv instead of isolate.die_with_parent, because preexec_fn can deadlock in a program with threads.
            ["setpriv", "--pdeathsig", "KILL", *isolate.command(argv, own_network=not needs_rdma)],
            stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT,
        )  # fmt: skip
        atexit.register(_end_sandbox, child)
        try:
            child.wait(limit_s)
        except subprocess.TimeoutExpired:
            output.write(f"\nkilled: still there after {limit_s} s\n")
        finally:
            _end_sandbox(child)
        output.seek(0)
        text = output.read()
    try:
        lines = (Path(scratch) / "results").read_text().splitlines()
    except FileNotFoundError:
        lines = []
    records = [json.loads(line) for line in lines]
    for name in names[len(records) :]:
        records.append({"name": name, "outcome": "failed", "seconds": 0, "text": "did not finish"})
    for record in records:
        record["label"] = f"{label}:{record['name']}"
    if any(record.get("may_retry") for record in records):
        if child.returncode != 0 or crashes.of_daemons(scratch) or crashes.of_supervised_clients(scratch):
            for record in records:
                record["may_retry"] = False
    if child.returncode != 0 and all(record["outcome"] != "failed" for record in records):
        records[-1].update(outcome="failed", text=f"taking the sandbox down: exit {child.returncode}")
    if (crashed := crashes.of_daemons(scratch)) and not getattr(module, "CRASHES", False):
        records[-1].update(outcome="failed", text="\n".join([records[-1]["text"], *crashed]))
    if options.show_output:
        records[-1]["output"] = text
    if any(record["outcome"] == "failed" for record in records):
        records[-1]["output"] = text
        _keep_logs(options, scratch, records[0]["label"] if len(names) == 1 else label)
    # Mounts went with the namespace; what is left are plain files.
    shutil.rmtree(scratch, ignore_errors=True)
    return records


def report(record):
    words = {"passed": "PASS", "failed": "FAIL", "skipped": "SKIP"}
    note = f"  ({record['text']})" if record["outcome"] == "skipped" else ""
    print(f"{words[record['outcome']]} {record['label']} {record['seconds']:.1f} s{note}", flush=True)
    if record["outcome"] == "failed":
        print("     " + record["text"].rstrip().replace("\n", "\n     "), flush=True)
    if record.get("output"):
        print("     | " + record["output"].rstrip().replace("\n", "\n     | "), flush=True)


def fail_unexpected_skip(options, record):
    """The quick suite must run completely on our product."""
    is_strict = options.quick and options.product == "ashlar"
    if is_strict and record["outcome"] == "skipped" and not skips.is_expected(record["label"], record["text"]):
        record.update(outcome="failed", text=f"unexpected skip: {record['text']}\n{skips.advice()}")
    return record


def must_run_alone(path, names):
    module = load(path)
    return getattr(module, "RDMA", False) or any(getattr(getattr(module, name), "is_alone", False) for name in names)


def run_all(options, sandboxes):
    """Runs and reports the tests, and yields the final record of each. Retries come last, one at a time."""

    def run_one(sandbox):
        return [(sandbox[0], fail_unexpected_skip(options, record)) for record in run_isolated(options, *sandbox)]

    alone = [sandbox for sandbox in sandboxes if options.jobs > 1 and must_run_alone(*sandbox)]
    together = [sandbox for sandbox in sandboxes if sandbox not in alone]
    retries = []
    for jobs, group in ((options.jobs, together), (1, alone)):
        with ThreadPool(jobs) as pool:
            for results in pool.imap_unordered(run_one, group):
                for path, record in results:
                    report(record)
                    if options.retry and record.get("may_retry"):
                        retries.append((path, [record["name"]]))
                    else:
                        yield record
    for sandbox in retries:
        _, record = run_one(sandbox)[0]
        report(record)
        yield {**record, "is_unsteady": record["outcome"] == "passed"}


def select(options):
    """Yields (path, names) for each sandbox that is to be run."""
    for what in options.what:
        path = TESTS / what
        files = sorted(path.glob("*_test.py")) if path.is_dir() else [path]
        if not files or not files[0].exists():
            sys.exit(f"no tests at {path}; name a folder (e2e, interop) or a file in it")
        for file in files:
            module = load(file)
            names = [n for n in tests_of(module, options.quick) if options.word in f"{file.stem}:{n}"]
            if names and getattr(module, "SHARED", False):
                yield file, names
            else:
                yield from ((file, [name]) for name in names)


def leave_out(sandboxes, lacking):
    """Returns the sandboxes that can run without these needs, and (need, file) for each test that cannot."""
    kept, left_out = [], []
    for path, names in sandboxes:
        lacked = {name: needs.of_end_to_end_test(getattr(load(path), name), lacking) for name in names}
        left_out += [(need, path.stem) for need in lacked.values() if need]
        if runnable := [name for name in names if not lacked[name]]:
            kept.append((path, runnable))
    return kept, left_out


def main():
    options = parse_arguments()
    if options.inside:
        return run_inside(options)
    os.environ["ASHLAR_STRICT_INVARIANTS"] = "1"
    if sys.pycache_prefix:
        os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # or each sandbox would compile the standard library again
    sandboxes, left_out = leave_out(select(options), options.without)
    if os.geteuid() != 0 and sandboxes and not options.list:
        sys.exit("these tests mount file systems and make namespaces: run them as root")
    if options.image:
        options.image = str(Path(options.image).resolve())
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    counts = {"passed": 0, "failed": 0, "skipped": 0}
    unsteady = []
    if options.list:
        for path, names in sandboxes:
            print("\n".join(f"{path.parent.name}/{path.stem}:{name}" for name in names))
    else:
        for record in run_all(options, sandboxes):
            counts[record["outcome"]] += 1
            if record.get("is_unsteady"):
                unsteady.append(record["label"])
    needs.report(left_out)
    if options.summary:
        Path(options.summary).write_text(json.dumps({**counts, "left_out": len(left_out), "unsteady": unsteady}))
    skipped = f", {counts['skipped']} skipped" if counts["skipped"] else ""
    print(f"{counts['passed']} passed, {counts['failed']} failed{skipped}" + (f", {len(left_out)} left out" if left_out else ""))
    ran = counts["passed"] or left_out  # a skip is no pass
    return 1 if counts["failed"] or not ran and not options.list else 0


if __name__ == "__main__":
    sys.exit(main())
