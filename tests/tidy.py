"""What the compiler does not check: layers, calls that go around the runtime, sizes of files and
functions. Today's offenders are listed with their size; the lists may only shrink."""
import pathlib
import re
import sys

ROOT = pathlib.Path(sys.argv[1])
PARTS = ["core", "protocol", "rpc", "volfiles", "xlators", "client", "glusterfsd", "glusterd", "cli"]
# What each part may include beside itself.
MAY_INCLUDE = {
    "core": [],
    "volfiles": ["core"],
    "protocol": ["core"],
    "rpc": ["core", "protocol"],
    "xlators": ["core", "protocol", "rpc"],
    "client": ["core", "protocol", "rpc", "volfiles", "xlators/mount"],
    "glusterfsd": ["core", "protocol", "rpc", "volfiles", "xlators/mount", "client"],
    "glusterd": ["core", "protocol", "rpc", "volfiles"],
    "cli": ["core", "protocol"],
}
SHARED_BY_XLATORS = ("xlators/mount/front/", "xlators/pass-through/", "xlators/cluster/common/")
# Time, randomness and threads come from the lane, so that everything runs in the simulator too.
BANNED = re.compile(
    r"\b(clock_gettime|gettimeofday|std::chrono::(system|steady|high_resolution)_clock|rand|srand|"
    r"random_device|std::thread|std::mutex|pthread_create|std::this_thread|usleep|nanosleep|sleep)\b\s*[({:;]"
)
# The runtime itself, programs that have no lane, and the library, whose callers are threads.
BANNED_EXEMPT = ["core/real_lane", "core/log", "core/iobuf.cc", "cli/", "client/libgfapi/"]
FILE_LINES_MAX = 800
FUNCTION_LINES_MAX = 70
# file: lines that its longest function has today
LONG_FUNCTIONS = {}
LONG_FILES = {}
# A mention of where this was made would be out of place in what is published.
FORBIDDEN = re.compile("|".join(["/wo" + "rk/", "shared/" + "spec", "cla" + "ude", "anthro" + "pic"]), re.I)

problems = []


def sources():
    for part in PARTS:
        yield from sorted(p for p in (ROOT / part).rglob("*") if p.suffix in (".h", ".cc"))


def check_includes(path, rel, text):
    part = rel.parts[0]
    allowed = MAY_INCLUDE[part]
    for included in re.findall(r'^#include "([^"]+)"', text, re.M):
        if "/" not in included or not included.startswith(tuple(p + "/" for p in PARTS)):
            continue
        if part == "xlators" and included.startswith("xlators/"):
            own = "/".join(rel.parts[:3]) + "/"
            if not included.startswith((own, *SHARED_BY_XLATORS)):
                problems.append(f"{rel}: an xlator includes another's header: {included}")
        elif not included.startswith(part + "/") and not included.startswith(tuple(allowed)):
            problems.append(f"{rel}: {part} must not include {included}")


def check_banned(rel, text):
    if str(rel).startswith(tuple(BANNED_EXEMPT)):
        return
    for number, line in enumerate(text.splitlines(), 1):
        if BANNED.search(line.split("//")[0]):
            problems.append(f"{rel}:{number}: goes around the runtime: {line.strip()}")


def check_sizes(rel, text):
    lines = text.splitlines()
    if len(lines) > LONG_FILES.get(str(rel), FILE_LINES_MAX):
        problems.append(f"{rel}: {len(lines)} lines; split it by group of operations")
    start = None
    for number, line in enumerate(lines):
        if re.match(r"^( {2})?[A-Za-z\[:~].*\{$", line) and not re.match(
            r"^\s*(namespace|class|struct|enum|union|extern|constexpr|inline constexpr|const|static)", line
        ):
            start = (number, len(line) - len(line.lstrip()))
        elif start and line.startswith(" " * start[1] + "}"):
            length = number - start[0] + 1
            if length > LONG_FUNCTIONS.get(str(rel), FUNCTION_LINES_MAX):
                problems.append(f"{rel}:{start[0] + 1}: a function of {length} lines")
            start = None


def check_words():
    for path in ROOT.rglob("*"):
        rel = path.relative_to(ROOT)
        if rel.parts[0].startswith((".git", "build")) or not path.is_file() or path.is_symlink():
            continue
        try:
            text = path.read_text()
        except UnicodeDecodeError:
            continue
        if found := FORBIDDEN.search(text):
            problems.append(f"{rel}: mentions {found.group(0)}")


for source in sources():
    relative = source.relative_to(ROOT)
    content = source.read_text()
    check_includes(source, relative, content)
    check_banned(relative, content)
    check_sizes(relative, content)
check_words()
print("\n".join(problems))
sys.exit(bool(problems))
