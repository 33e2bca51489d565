"""Programs that reach a volume through libgfapi: with the library of the product that is meant, and the proof."""

import os
import re
import subprocess
from pathlib import Path

# The interpreter for programs that load libgfapi. A sanitizer's runtime misses the start of threads if it is loaded only
# with the library, and then reports errors that do not exist. Python does not free its own memory when it exits.
PYTHON = ["/usr/bin/python3"]
if runtime := os.environ.get("ASHLAR_SANITIZER_RUNTIME"):
    PYTHON = ["env", f"LD_PRELOAD={runtime}", "LSAN_OPTIONS=detect_leaks=0", *PYTHON]


def environment(node, product=None):
    """Variables by which a program that was built for Debian's library finds the product's."""
    return (product or node.product).environment()


def library_of(node, argv0, product=None):
    """The libgfapi.so.0 that a program or plug-in would load in the node: an absolute path."""
    words = ["env", *(f"{k}={v}" for k, v in environment(node, product).items()), "ldd", argv0]
    out = subprocess.run(node.enter(words), capture_output=True, text=True).stdout
    found = re.search(r"libgfapi\.so\.0 => (\S+)", out)
    assert found, f"{argv0} does not use libgfapi:\n{out}"
    return found[1]


def check_library(node, argv0, product=None):
    """Fails unless the program would load the product's library."""
    product = product or node.product
    path = os.path.realpath(library_of(node, argv0, product))
    assert path.startswith(f"{product.prefix}/lib/"), f"{argv0} uses {path}, not that of {product}"


def library_in_use(pid):
    """The libgfapi.so.0 that a running process has loaded."""
    lines = Path(f"/proc/{pid}/maps").read_text().splitlines()
    return next((line.split()[-1] for line in lines if "libgfapi.so" in line), None)


def capi_test(product):
    """The program of tests/capi: beside the image, where both are built."""
    program = Path(os.environ.get("ASHLAR_BUILD", product.image.parent if product.image else "build"))
    return program / "tests" / "capi" / "capi_test"
