"""Chooses few rows that together contain every permitted pair of values of two dimensions."""

import itertools
import random


def _pairs(row):
    return set(itertools.combinations(enumerate(row), 2))


def covering_rows(dimensions, is_permitted, given=()):
    """Returns the rows to add to those that are `given`. The result depends only on the arguments.

    dimensions    the values of each dimension
    is_permitted  takes the values of a row as its arguments
    """
    permitted = [row for row in itertools.product(*dimensions) if is_permitted(*row)]
    random.Random(1).shuffle(permitted)  # so that ties do not favor the first value of each dimension
    candidates = {row: _pairs(row) for row in permitted}
    missing = set().union(*candidates.values()).difference(*map(_pairs, given))
    rows = []
    while missing:
        wanted = max(missing, key=lambda pair: (len(dimensions[pair[0][0]]) * len(dimensions[pair[1][0]]), pair))
        best = max((row for row, pairs in candidates.items() if wanted in pairs),
                   key=lambda row: len(candidates[row] & missing))
        rows.append(best)
        missing -= candidates[best]
    return rows
