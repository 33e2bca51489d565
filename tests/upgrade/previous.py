"""The release that the upgrade tests start from. tests/e2e/stored_data_test.py opens the data of the earlier ones."""

import os

from lib import product
from lib.case import Skipped

PREVIOUS_VERSION = "0.5.0"


def previous_release():
    image = os.environ.get("ASHLAR_PREVIOUS_IMAGE")
    if not image:
        raise Skipped("ASHLAR_PREVIOUS_IMAGE is not set; run tools/test --deep upgrade")
    return product.make("ashlar", image)
