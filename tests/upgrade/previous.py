"""The release that an upgrade test starts from. tools/test runs the tests once for each release."""

import os

from lib import product
from lib.case import Inapplicable, Skipped

PREVIOUS_VERSION = "0.5.0"


def _release():
    image = os.environ.get("ASHLAR_PREVIOUS_IMAGE")
    if not image:
        raise Skipped("ASHLAR_PREVIOUS_IMAGE is not set; run tools/test --deep upgrade")
    return product.make("ashlar", image)


def release_version():
    """Recognizes the release by the first feature that it had."""
    installed = _release().installed()
    if b"ashlar.peer-counts" in next(installed.glob("lib/**/protocol/server.so")).read_bytes():
        return PREVIOUS_VERSION
    modules = {"0.4.0": "features/name-records", "0.3.0": "features/thin-arbiter", "0.2.0": "protocol/s3"}
    return next((version for version, module in modules.items() if any(installed.glob(f"lib/**/{module}.so"))), "0.1.0")


def previous_release():
    """For a test in which the release runs beside this one."""
    if release_version() != PREVIOUS_VERSION:
        raise Inapplicable(f"only release {PREVIOUS_VERSION} runs beside this one")
    return _release()


def refused_release():
    if release_version() == PREVIOUS_VERSION:
        raise Inapplicable(f"release {PREVIOUS_VERSION} is not refused")
    return _release()


def storing_release(since="0.1.0"):
    """For a test in which the release stores data, and stops before this one starts."""
    if release_version() < since:
        raise Inapplicable(f"this test needs the features of release {since}")
    return _release()
