"""The smaller sizes at which the longest end-to-end tests run in a release check."""

import math
import os
import random
from collections.abc import Sequence
from typing import TypeVar

VARIABLE = "ASHLAR_RELEASE_COMMIT"
Item = TypeVar("Item")


def size(full: int, release: int) -> int:
    return release if VARIABLE in os.environ else full


def sample(items: Sequence[Item], name: str) -> list[Item]:
    """Returns all items, or in a release check a quarter of them, which depends only on the commit and on `name`."""
    if VARIABLE not in os.environ:
        return list(items)
    return random.Random(os.environ[VARIABLE] + name).sample(items, math.ceil(len(items) / 4))
