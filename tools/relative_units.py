#!/usr/bin/env python3
"""Makes the units of a build directory name their sources relative to the checkout.

    relative_units.py BUILD-DIRECTORY

Meson writes absolute paths there. With those, ccache must run the preprocessor to find what another checkout has
compiled. The include path has the checkout and the build directory, so the compiler finds the relative names.
"""

import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


def main() -> None:
    build = Path(sys.argv[1]).resolve()

    def relative(found: re.Match[str]) -> str:
        source = Path(os.path.normpath(found[1]))
        return f"<{os.path.relpath(source, build if source.is_relative_to(build) else ROOT)}>"

    for unit in build.glob("**/*.p/*-unity*.cpp"):
        if "</" in (text := unit.read_text()):
            unit.write_text(re.sub(r"<(/.+)>", relative, text))


if __name__ == "__main__":
    main()
