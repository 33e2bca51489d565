"""Every libgfapi call on every type of object returns what it returns with GlusterFS 10.3."""

import re
from pathlib import Path

from lib.case import timeout
from lib.volume import Volume

PROGRAM = Path(__file__).parent / "programs" / "gfapi_calls.py"
LINK = r".*link.*"
SPECIAL = r"pipe|socket|.* device"
# The calls that GlusterFS answers against POSIX, and Ashlar does not (docs/reference/libgfapi.md).
# Each row has patterns for the user, the call and the object, and for what Ashlar returns.
DIFFERENCES = (
    # GlusterFS does not check permissions here.
    ("stranger", "fchmod|fsetattr|futimens|fsetxattr|fremovexattr|h_creat|h_link|link.*", ".*", "EPERM|EACCES"),
    ("owner|stranger", "fchown", ".*", "EPERM"),
    ("root", "(h_)?access 1", f"file|.*link to file|{SPECIAL}", "EACCES"),
    ("owner|stranger", ".*xattrs? trusted.test", ".*", "EPERM|ENODATA"),
    ("owner|stranger", "[fl]?listxattr|h_getxattrs names", ".*", r"\[(b'user.test')?\]"),
    ("stranger", "l?utimens|h_setattrs times", ".*", "EPERM"),
    # It follows a symbolic link that it should not follow, or the reverse.
    (".*", "open 400000|h_creat", LINK, "ELOOP"),
    (".*", "h_truncate", LINK, "EINVAL"),
    (".*", "h_statfs", LINK, "0"),
    (".*", "creat", LINK, "ok"),
    (".*", "realpath", LINK, "b'x-(file|directory)'"),
    # It reports success for a write that fails later, or opens a special file on the server.
    (".*", "h_anonymous_write", f"directory|{LINK}|{SPECIAL}", "EBADF|EINVAL"),
    (".*", "h_creat", SPECIAL, "EINVAL"),
    # It fails with another errno than POSIX prescribes.
    (".*", "(h_)?rename a directory onto|h_lookupat below|h_mkdir below", ".*", "ENOTDIR"),
    (".*", "h_rename a file onto", "directory", "EISDIR"),
    (".*", "(stat|mkdir) below", "dangling link", "ENOENT"),
    ("stranger", ".*(set|remove)xattrs? user.test", SPECIAL, "EPERM"),
    ("stranger", "open 1000", ".*directory", "EISDIR"),
)


def outcomes(box, product):
    """Runs the program with the product's library on a volume of that product."""
    node = box.node(product)
    volume = Volume.create(node)
    lines = node.run(["python3", PROGRAM, volume.name, node.address], timeout_s=600).stdout.splitlines()
    return dict(line.split("\t") for line in lines)


def explanation(trial, outcome):
    fields = (*trial.split(": "), outcome.partition(" then ")[0])
    return next((row for row in DIFFERENCES if all(map(re.fullmatch, row, fields))), None)


@timeout(900)
def test_every_call_on_every_type_of_object(box):
    ours, theirs = outcomes(box, box.ours), outcomes(box, box.theirs)
    assert ours.keys() == theirs.keys() and len(ours) > 3000
    differing = {trial: explanation(trial, ours[trial]) for trial in ours if ours[trial] != theirs[trial]}
    unexplained = [f"{trial}: {ours[trial]}, not {theirs[trial]}" for trial, row in differing.items() if not row]
    assert not unexplained, "\n".join(unexplained)
    assert set(differing.values()) == set(DIFFERENCES), "a row of DIFFERENCES is out of date"
