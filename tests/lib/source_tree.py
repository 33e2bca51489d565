"""Lists and reads the files of a source tree, for the checks in tests/tidy.py and tests/links.py."""

import os
from pathlib import Path

# Made by tools, at any depth. Build directories are recognised by their name at the top level.
GENERATED = {".git", "__pycache__", ".mypy_cache", ".cache"}


def text_files(root):
    """Returns {path relative to root: content}. Binary files have empty content. Needs no git."""
    files = {}
    for directory, folders, names in os.walk(root):
        is_top = Path(directory) == Path(root)
        folders[:] = sorted(f for f in folders if f not in GENERATED and not (is_top and f.startswith("build")))
        for path in (Path(directory, name) for name in sorted(names) if name not in GENERATED):
            if path.is_file():
                try:
                    text = path.read_text(encoding="utf-8")
                except UnicodeDecodeError:
                    text = ""
                files[path.relative_to(root).as_posix()] = text
    return files


def line_number(text, offset):
    return text.count("\n", 0, offset) + 1
