"""Checks that the documentation refers only to things that exist.

    tests/links.py ROOT

In Markdown files it checks relative links, their #anchors, and the paths and source file names in backquotes. In all
other files it checks citations of the manual. The installed manual must not link to the pages for developers.
"""

import fnmatch
import functools
import posixpath
import re
import sys
from urllib.parse import unquote

from lib.source_tree import line_number, text_files

FENCED_BLOCK = re.compile(r"^ *(```|~~~).*?^ *\1", re.M | re.S)
CODE_SPAN = re.compile(r"(`+)((?:(?!\n\n).)+?)\1", re.S)
LINK = re.compile(r"\]\(<?([^)\s>]+)[^)]*\)|^\[[^\]^]+\]: +(\S+)", re.M)
CITATION = re.compile(r"(?<![\w/])docs/[\w/.-]+\.md(#[\w-]+)?")
PATH = re.compile(r"[\w.*+{},/-]+")
PLACEHOLDER = re.compile(r"\b(CATEGORY|NAME|TYPE)\b")
SOURCE_SUFFIXES = (".h", ".cc", ".inc", ".py", ".md", ".tsv")
# Names that look like files of the repository, but are generated or belong to other projects.
NOT_IN_REPOSITORY = {"client/places.h"}
FOR_DEVELOPERS = ("docs/internals/", "ARCHITECTURE.md", "CONTRIBUTING.md")
INSTALLED = ("docs/README.md", "docs/guide/", "docs/reference/", "NEWS.md", "SECURITY.md")


def blank(match):
    return re.sub(r"[^\n]", " ", match.group())


@functools.cache
def anchors(page):
    """Returns the anchors that GitHub gives to the headings of a page."""
    found = set(re.findall(r'<a (?:id|name)="([^"]+)"', page))
    for heading in re.findall(r"^#+ +(.*?) *$", FENCED_BLOCK.sub("", page), re.M):
        first = re.sub(r"[^\w -]", "", re.sub(r"\]\([^)]*\)", "", heading).lower()).replace(" ", "-")
        anchor, repeats = first, 0
        while anchor in found:
            repeats += 1
            anchor = f"{first}-{repeats}"
        found.add(anchor)
    return found


def alternatives(pattern):
    """Expands braces as a shell does."""
    found = re.search(r"\{([^{}]*)\}", pattern)
    if not found:
        return [pattern]
    return [result for word in found.group(1).split(",")
            for result in alternatives(pattern[:found.start()] + word + pattern[found.end():])]


class Tree:
    def __init__(self, files):
        self.files = files
        self.paths = {"."}
        for path in files:
            while path:
                self.paths.add(path)
                path = posixpath.dirname(path)
        self.endings = {path.split("/", depth)[-1] for path in self.paths for depth in range(path.count("/") + 1)}

    def has_link_target(self, folder, link):
        name, _, anchor = unquote(link).partition("#")
        target = posixpath.normpath(posixpath.join(folder, name))
        if target not in self.paths:
            return False
        return not anchor or not target.endswith(".md") or anchor in anchors(self.files[target])

    def is_missing(self, name):
        """True if `name` looks like a path or a source file of the repository, and is none."""
        name = name.removeprefix("./")
        is_from_root = "/" in name and name.split("/")[0] in self.paths
        if name in NOT_IN_REPOSITORY or PLACEHOLDER.search(name) or name.startswith(("/", "..", "build/")):
            return False
        if not is_from_root and not (name.endswith(SOURCE_SUFFIXES) and name not in SOURCE_SUFFIXES):
            return False
        # A page may leave out leading folders (the type protocol/client is in xlators/), and a header's suffix.
        name = name.rstrip("/")
        patterns = (name, f"*/{name}", f"{name}.h")
        return name not in self.endings and not any(fnmatch.filter(self.paths, pattern) for pattern in patterns)

    def check_page(self, path):
        text = FENCED_BLOCK.sub(blank, self.files[path])
        for found in LINK.finditer(CODE_SPAN.sub(blank, text)):
            link = found.group(1) or found.group(2)
            own_name = posixpath.basename(path) if link.startswith("#") else ""
            if not re.match(r"\w+:", link) and not self.has_link_target(posixpath.dirname(path), own_name + link):
                yield f"{path}:{line_number(text, found.start())}: broken link: {link}"
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), link))
            if path.startswith(INSTALLED) and target.startswith(FOR_DEVELOPERS):
                yield f"{path}:{line_number(text, found.start())}: {link} is not installed; state the fact in place"
        for found in CODE_SPAN.finditer(text):
            for word in filter(PATH.fullmatch, found.group(2).split()[:1]):
                for name in filter(self.is_missing, alternatives(word)):
                    yield f"{path}:{line_number(text, found.start())}: no such file: {name}"

    def check_citations(self, path):
        text = self.files[path]
        for found in CITATION.finditer(text) if "docs/" in text else ():
            if not self.has_link_target("", found.group()):
                yield f"{path}:{line_number(text, found.start())}: no such page: {found.group()}"


def broken_references(files):
    tree = Tree(files)
    for path in files.keys() - {"tests/gates_test.py"}:  # that file cites pages of a made-up tree
        yield from tree.check_page(path) if path.endswith(".md") else tree.check_citations(path)


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    files = text_files(sys.argv[1])
    if "README.md" not in files:
        sys.exit(f"{sys.argv[1]} is not the root of the source tree")
    problems = sorted(broken_references(files))
    for problem in problems:
        print(problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
