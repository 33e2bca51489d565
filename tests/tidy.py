"""Checks the rules of CONTRIBUTING.md that the compiler cannot: layers, calls that bypass the runtime, sizes and words.

    tests/tidy.py ROOT                     prints each violation, and fails if there is one
    tests/tidy.py ROOT --long-functions    prints the entries that LONG_FUNCTIONS needs
"""

import collections
import itertools
import posixpath
import re
import sys

from lib.source_tree import line_number, text_files

# The folders of the product, and what each may include besides its own headers.
MAY_INCLUDE = {
    "core": [],
    "volfiles": ["core"],
    "protocol": ["core"],
    "rpc": ["core", "protocol"],
    "xlators": ["core", "protocol", "rpc"],
    "client": ["core", "protocol", "rpc", "volfiles", "xlators/mount"],
    "glusterfsd": ["core", "protocol", "rpc", "volfiles", "xlators/mount", "client"],
    "glusterd": ["core", "protocol", "rpc", "volfiles"],
    "cli": ["core", "protocol", "volfiles"],
    "csi": ["core", "protocol", "rpc"],
}
SHARED_BY_XLATORS = ("xlators/mount/front/", "xlators/pass-through/", "xlators/cluster/common/",
                     "xlators/features/common/")

# Time, randomness and threads come from the lane, so that the code also runs in the simulator.
BYPASSES_LANE = re.compile(
    r"\b(clock_gettime|gettimeofday|rand|srand|pthread_create|usleep|nanosleep|sleep)\s*\("
    r"|\b((system|steady|high_resolution)_clock|random_device|std::(j?thread|this_thread|async))\b"
)
THREAD_LOCK = re.compile(
    r"\bstd::(\w*mutex|condition_variable\w*|\w+_semaphore|latch|barrier|call_once|once_flag)\b"
    r"|\bpthread_(mutex|rwlock|cond|spin)\w*"
)
# Exempt from both patterns: the runtime itself, the program that has no lane, and the library that threads call.
THREADED = ("core/runtime/real_lane", "core/runtime/lent_lane", "core/log", "core/runtime/iobuf.cc", "cli/")
THREADED += ("client/libgfapi/",)
THREADED += ("client/recycle/restore.cc",)  # gluster-recycle has no lane either
THREADED += ("glusterfsd/restart/supervisor.cc",)  # nor has the parent of a supervised mount
THREADED += ("xlators/mount/fuse/cache/notifier_thread.cc",)  # this thread must not share the lane's descriptors
THREADED += ("csi/",)  # gRPC calls the driver on threads, and libgfapi blocks
# Folders that may use thread-level locks, with the reason.
MAY_LOCK = {
    "core/reports/report.cc": "all lanes of a process share the table of sinks",
    "core/graph/xlator.cc": "all lanes of a process share the names of the translators",
    "xlators/storage/posix/": "offloaded system calls run on several threads and share the state of an inode",
    "xlators/features/index/": "offloaded reads of an index directory share its stream",
    "glusterd/services/creation_journal.": "all its methods run in offloaded work",
    "rpc/codec/payload_checksum.": "transfers to several replicas share one checksum, which the first computes",
    "rpc/rdma/": "all lanes of a process share a device and its registered memory",
    "rpc/shm/": "buffers in shared memory are released on any thread",
}

FOLDER_SOURCES_MAX = 40
FILE_LINES_MAX = 800
FUNCTION_LINES_MAX = 70
COMMENT_COLUMNS_MAX = 100
ARCHITECTURE_LINES_MAX = 200
# Functions that predate the limit, with the length of each overload. Do not add an entry or raise a number.
LONG_FUNCTIONS = {
    "Disperse::lock_and_change": [80],
    "Posix::serve": [105, 100, 76],
    "rows": [129],
}

CLASS_METHODS_MAX = 100
# Classes that predate the limit, by header and name, with their numbers of methods. Do not add one or raise a number.
LARGE_CLASSES = {
    "xlators/cluster/disperse/disperse.h: Disperse": 106,
    "xlators/cluster/disperse/transaction/held_lock.h: HeldLock": 103,
    "xlators/cluster/replicate/replicate.h: Replicate": 117,
    "xlators/features/locks/locks.h: Locks": 125,
    "xlators/features/shard/shard.h: Shard": 107,
    "xlators/storage/posix/posix.h: Posix": 158,
}

# A key is a hidden interface within one process, unless its row has another direction or the page of extensions lists
# it. Do not raise the number.
PROCESS_KEYS_MAX = 71
EXTENSIONS_PAGE = "docs/internals/protocol-extensions.md"
OWN_KEY = r"(?:[a-z]+\.)*ashlar\.[a-z][a-z0-9.-]*"

# Words that an outsider would not understand, with the term to use instead.
RETIRED_WORDS = {
    r"tenures?": "eager lock",
    r"errands?": "remote brick operation",
    r"second looks?": "rollback of orphaned operations",
    r"mend(s|ed|ing)?": "repair or heal",
    r"patience": "timeout",
    r"newcomers?": "pending connection",
    r"census(es)?": "lock counts or inventory",
    r"(un)?hurr(y|ies|ied)": "flush policy or wake",
    r"movers?": "migrator",
    r"whole writ(es?|ers?)": "atomic write",
}
RETIRED = re.compile(r"\b(" + "|".join(RETIRED_WORDS) + r")\b")
# Keys on the wire and xattrs on disk keep their names.
WIRE_NAME = re.compile(r"\bashlar\.[\w.-]+")
# A folder of fact sheets that is not part of the repository.
DEAD_CITATION = re.compile(r"spec[/]")

COMMENT_OR_LITERAL = re.compile(
    r"""//[^\n]*|/\*.*?\*/|\bR"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|\b\d[\w']*|'(?:\\.|[^'\\\n])+'""", re.S
)
DIRECTIVE = re.compile(r"^[ \t]*#(?:.*\\\n)*.*", re.M)

# A direct system call would miss the names of a brick whose xattrs have the user form.
XATTR_CALL = re.compile(r"(?<![\w>])::[lf]?(get|set|list|remove)xattr\b|(?<![\w.>:&])[lf](get|set|list|remove)xattr\s*\("
                        r"|(?<![\w.>:&])(?<!> )(get|set|list|remove)xattr\s*\("
                        r"|\b(SYS_|__NR_)\w*xattr\w*|\b\w+xattrat\w*")
MAY_CALL_XATTR = {
    "core/storage/brick_xattrs.cc": "it maps the names",
    "xlators/storage/posix/backend/node.cc": "it applies StoredName to the calls that take a directory descriptor",
    "client/recycle/": "gluster-recycle works on a mount",
}


def blank(match):
    return "\n".join([" " * len(line) for line in match.group().split("\n")])


def code_of(text):
    """Replaces comments and literals with spaces, so that offsets and line numbers stay the same."""
    return COMMENT_OR_LITERAL.sub(blank, text)


def closing_brace(code, start):
    depth = 0
    for brace in re.compile(r"[{}]").finditer(code, start):
        depth += 1 if brace.group() == "{" else -1
        if depth == 0:
            return brace.start()
    return len(code)


def functions(code):
    """Yields (name, first line, number of lines) for each function body. A lambda counts as part of its function."""
    code = DIRECTIVE.sub(blank, code)
    punctuation = re.compile(r"[;(){}]")
    declaration = position = parentheses = 0
    while found := punctuation.search(code, position):
        sign, position = found.group(), found.end()
        parentheses += {"(": 1, ")": -1}.get(sign, 0)
        if sign in "()" or parentheses > 0:
            continue
        head = re.sub(r"\b(alignas|decltype)\([^()]*\)|\[\[.*?\]\]", "", code[declaration:found.start()])
        if sign == "{" and not re.search(r"\b(namespace|class|struct|union|extern)\b[^()]*$", head):
            position = closing_brace(code, found.start()) + 1
            if re.compile(r"\s*[,{]").match(code, position):
                continue  # braces in a constructor's initializer list
            if "(" in head:
                names = re.findall(r"(operator\W+?|[\w:~]+)\(", head)
                yield (names or ["lambda"])[0], line_number(code, found.start()), \
                    code.count("\n", found.start(), position) + 1
        declaration = position


def classes(code):
    """Yields (name, number of methods) for each class. Overloads count, but not the methods of a nested class."""
    code = DIRECTIVE.sub(blank, code)
    for head in re.finditer(r"(?<!enum )\b(?:class|struct) ([\w:]+)(?: final)?(?:\s+:[^;{}()]*)?\s*\{", code):
        body = code[head.end():closing_brace(code, head.end() - 1)]
        # Without template arguments, initializers and bodies, only a method's declaration has a parenthesis.
        for group, mark in ((r"\{[^{}]*\}", ";"), (r"\([^()]*\)", "@"), (r"<[^<>;]*>", "")):
            count = 1
            while count:
                body, count = re.subn(group, mark, body)
        yield head.group(1), len(re.findall(r"(?:^|;)(?:[^;=@,]*operator[^;@]*|[^;=@,]*\w)@", body))


def is_product(path):
    return path.split("/")[0] in MAY_INCLUDE


def product_sources(files):
    return {path: text for path, text in files.items() if is_product(path) and path.endswith((".h", ".cc", ".inc"))}


def check_includes(path, text):
    part = path.split("/")[0]
    for included in re.findall(r'^#include "([^"]+/[^"]+)"', text, re.M):
        if not is_product(included):
            continue
        if part == "xlators" and included.startswith("xlators/"):
            own = "/".join(path.split("/")[:3]) + "/"
            if not included.startswith((own, *SHARED_BY_XLATORS)):
                yield f"{path}: a translator includes another translator's header: {included}"
        elif not included.startswith(tuple(folder + "/" for folder in [part, *MAY_INCLUDE[part]])):
            yield f"{path}: {part} must not include {included}"


def check_glusterd_folders(files):
    """A folder of glusterd may include only the folders that its README lists before it."""
    order = re.findall(r"^\| `(\w+)/` \|", files.get("glusterd/README.md", ""), re.M)
    for path, text in product_sources(files).items():
        if not (found := re.match(r"glusterd/(\w+)/", path)):
            continue
        if (own := found.group(1)) not in order:
            yield f"{path}: glusterd/README.md does not list the folder {own}/"
            continue
        allowed = (*order[:order.index(own) + 1], "settings.h", "this_node.h", "interface_addresses.h")
        for used in re.findall(r'^#include "glusterd/([^/"]+)', text, re.M):
            if used not in allowed:
                yield f"{path}: {own}/ must not include {used}, which glusterd/README.md does not list before it"


def check_runtime(path, code):
    if path.startswith(THREADED):
        return
    for found in BYPASSES_LANE.finditer(code):
        yield f"{path}:{line_number(code, found.start())}: {found.group().rstrip('( ')} bypasses the lane"
    if not path.startswith(tuple(MAY_LOCK)):
        for found in THREAD_LOCK.finditer(code):
            yield f"{path}:{line_number(code, found.start())}: {found.group()} blocks the lane; use core/sync.h"


def check_xattr_calls(path, code):
    if path.startswith(tuple(MAY_CALL_XATTR)):
        return
    for found in XATTR_CALL.finditer(code):
        yield (f"{path}:{line_number(code, found.start())}: {found.group().strip(':( ')} bypasses the brick's form of "
               "xattrs; use core/storage/brick_xattrs.h")


def check_lines(path, text):
    lines = text.split("\n")
    if text.count("\n") > FILE_LINES_MAX:
        yield f"{path}: more than {FILE_LINES_MAX} lines; split it by group of operations"
    if max(map(len, lines)) <= COMMENT_COLUMNS_MAX:
        return
    comments = COMMENT_OR_LITERAL.sub(lambda found: found.group() if found.group()[0] == "/" else blank(found), text)
    for number, (line, comment) in enumerate(zip(lines, comments.split("\n")), 1):
        if len(line) > COMMENT_COLUMNS_MAX and "//" in comment and "NOLINT" not in comment:
            yield f"{path}:{number}: a comment ends in column {len(line)}; the limit is {COMMENT_COLUMNS_MAX}"


def long_functions(codes):
    """Returns {name: [(number of lines, place)]} of the functions that are over the limit, the longest first."""
    found = collections.defaultdict(list)
    for path, code in codes.items():
        for name, line, length in functions(code):
            if length > FUNCTION_LINES_MAX:
                found[name].append((length, f"{path}:{line}"))
    return {name: sorted(found[name], reverse=True) for name in sorted(found)}


def check_functions(codes, allowed):
    found = long_functions(codes)
    for name, overloads in found.items():
        limits = itertools.chain(allowed.get(name, []), itertools.repeat(FUNCTION_LINES_MAX))
        for (length, place), limit in zip(overloads, limits):
            if length > limit:
                yield f"{place}: {name} has {length} lines; the limit is {limit}"
    for name, limits in allowed.items():
        if len(limits) > len(found.get(name, [])):
            yield f"tests/tidy.py: LONG_FUNCTIONS lists a function {name} that is no longer too long; remove it"


def check_classes(codes, allowed):
    found = {f"{path}: {name}": count for path, code in codes.items() for name, count in classes(code)}
    for place, count in found.items():
        if count > (limit := allowed.get(place, CLASS_METHODS_MAX)):
            yield f"{place} has {count} methods, and the limit is {limit}; give one of its jobs a class of its own"
    for place, limit in allowed.items():
        if found.get(place, 0) <= CLASS_METHODS_MAX:
            yield f"tests/tidy.py: remove {place} from LARGE_CLASSES"
        elif found[place] < limit:
            yield f"tests/tidy.py: lower the limit of {place} in LARGE_CLASSES to {found[place]}"


def check_words(path, text):
    """Finds retired words in the file's name and text, also as parts of snake_case and CamelCase names."""
    letters = WIRE_NAME.sub("", f"{path}\n{text}").lower()
    if not any(re.search(pattern.replace(" ", "[^a-z]*"), letters) for pattern in RETIRED_WORDS):
        return  # splitting the lines into words takes much longer
    for number, line in enumerate([path, *text.split("\n")]):
        words = " ".join(re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+", WIRE_NAME.sub("", line))).lower()
        if found := RETIRED.search(words):
            term = next(term for pattern, term in RETIRED_WORDS.items() if re.fullmatch(pattern, found.group()))
            yield f'{path}:{max(number, 1)}: "{found.group()}" is a retired word; say "{term}"'


def check_tree(files):
    folders = collections.Counter(map(posixpath.dirname, product_sources(files)))
    for folder, count in folders.items():
        if count > FOLDER_SOURCES_MAX:
            yield f"{folder}: {count} source files, and the limit is {FOLDER_SOURCES_MAX}; make subfolders by job"
    if files.get("ARCHITECTURE.md", "").count("\n") > ARCHITECTURE_LINES_MAX:
        yield f"ARCHITECTURE.md: more than {ARCHITECTURE_LINES_MAX} lines; move details to docs/internals"
    for path, text in files.items():
        for found in DEAD_CITATION.finditer(text):
            yield f"{path}:{line_number(text, found.start())}: cites a page outside the repository; cite the manual"


def check_process_keys(files, limit):
    defined = {key for path, text in product_sources(files).items() if path.startswith("protocol/")
               for key in re.findall(f'"({OWN_KEY})"', re.sub(r"//.*", "", text))}
    table = "".join(text for path, text in files.items() if path.startswith("protocol/keys/"))
    leaving = set(re.findall(rf'"({OWN_KEY})",\s+\w+,\s+(?!process\b)\w+,', table))
    count = len(defined - leaving - set(re.findall(f"`({OWN_KEY})`", files.get(EXTENSIONS_PAGE, ""))))
    if count > limit:
        yield (f"protocol/: {count} keys within one process, and the limit is {limit}; "
               "use an existing key, or give a key that leaves the process its direction in protocol/keys/")
    elif count < limit:
        yield f"tests/tidy.py: lower PROCESS_KEYS_MAX to {count}"


def violations(files, allowed_functions, allowed_classes):
    sources = product_sources(files)
    codes = {path: code_of(text) for path, text in sources.items()}
    for path, text in sources.items():
        yield from check_includes(path, text)
        yield from check_runtime(path, codes[path])
        yield from check_xattr_calls(path, codes[path])
        yield from check_lines(path, text)
    yield from check_functions(codes, allowed_functions)
    yield from check_classes(codes, allowed_classes)
    for path in filter(is_product, files):
        yield from check_words(path, files[path])
    yield from check_glusterd_folders(files)
    yield from check_tree(files)


def main():
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["--long-functions"]):
        sys.exit(__doc__)
    files = text_files(sys.argv[1])
    if not product_sources(files):
        sys.exit(f"{sys.argv[1]} is not the root of the source tree")
    if sys.argv[2:]:
        found = long_functions({path: code_of(text) for path, text in product_sources(files).items()})
        for name, overloads in found.items():
            print(f'    "{name}": {[length for length, _ in overloads]},')
        return 0
    problems = [*violations(files, LONG_FUNCTIONS, LARGE_CLASSES), *check_process_keys(files, PROCESS_KEYS_MAX)]
    for problem in problems:
        print(problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
