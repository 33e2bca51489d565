"""The rows of the table.

A row has one volume type, sharding, event and way of reading, and any number of features. The number of rows is about
that of the pairs of an event and a way of reading. Each feature joins just enough of these rows to meet every value of
the four dimensions. Features meet each other in the largest sets that can be active together.
"""

import itertools
from typing import NamedTuple

from lib.pairs.covering import covering_rows
from lib.pairs.events import EVENTS
from lib.pairs.features import FEATURES
from lib.pairs.readers import READERS
from lib.pairs.site import TYPES, is_redundant

DIMENSIONS = (TYPES, ("unsharded", "sharded"), EVENTS, READERS)
# The largest sets of features get these values in turn. Every feature is active on these volumes.
_VALUES_OF_LARGEST_SETS = (
    ("replica3", "unsharded", "corrupt-replica", "restored-snapshot"),
    ("2x3", "unsharded", "class-run", "distant-mount"),
    ("arbiter", "unsharded", "remove-brick", "libgfapi"),
    ("2x3", "unsharded", "power-loss", "snaps"),
    ("replica3", "unsharded", "lost-node", "bin"),
    ("arbiter", "unsharded", "unhealed-brick", "secondary"),
)


class Row(NamedTuple):
    volume_type: str
    sharding: str
    event: str
    reader: str
    features: frozenset = frozenset()

    @classmethod
    def parse(cls, text):
        """Takes the four values and any features, separated by commas."""
        words = text.split(",")
        row = cls(*words[:4]).adding(*words[4:])
        assert row.is_permitted(), f"{row.name()} has a feature or an event that would have no effect"
        return row

    def values(self):
        return self[:4]

    def name(self):
        return "_".join((*self.values(), "+".join(name for name in FEATURES if name in self.features) or "defaults"))

    def adding(self, *names):
        """The row with these features, and with those that its event, its reader and its features need."""
        names = {*self.features, *names, *EVENTS[self.event].needs, *READERS[self.reader].needs}
        return self._replace(features=frozenset(names.union(*(FEATURES[name].needs for name in names))))

    def is_permitted(self):
        event = EVENTS[self.event]
        features = [FEATURES[name] for name in self.features]
        return ((is_redundant(self.volume_type) or not event.needs_redundancy)
                and all(feature.is_active_on(self.volume_type, self.sharding == "sharded") for feature in features)
                and self.features.isdisjoint(event.excludes)
                and all(self.features.isdisjoint(feature.excludes()) for feature in features))


def _exclude_each_other(first, second):
    def with_needs(name):
        return (name, *FEATURES[name].needs)

    return any(one in FEATURES[other].excludes() or other in FEATURES[one].excludes()
               for one, other in itertools.product(with_needs(first), with_needs(second)))


def largest_sets():
    """All sets of features that can be active together, and to which no feature can be added."""
    sets = [frozenset(FEATURES)]
    for pair in itertools.combinations(FEATURES, 2):
        if _exclude_each_other(*pair):
            sets = list(dict.fromkeys(one - {name} if one.issuperset(pair) else one for one in sets for name in pair))
    return [one for one in sets if not any(one < other for other in sets)]


def _rows_of_largest_sets():
    unused = list(_VALUES_OF_LARGEST_SETS)
    for features in largest_sets():
        rows = (Row(*values).adding(*features) for values in (*unused, *_VALUES_OF_LARGEST_SETS))
        row = next(row for row in rows if row.is_permitted())
        unused = [values for values in unused if values != row.values()]
        yield row


def _spread(name, rows, all_rows):
    """Adds a feature to some of `rows` until it has met every value that it can meet. It may append a row."""
    possible = [row for row in (row.adding(name) for row in all_rows) if row.is_permitted()]
    missing = {value for row in possible for value in row.values()}
    missing.difference_update(*(row.values() for row in rows if name in row.features))

    def merit(row):
        return len(missing.intersection(row.values())), -len(row.features)

    while missing:
        extended = {row.adding(name): index for index, row in enumerate(rows)}
        best = max(filter(Row.is_permitted, extended), key=merit)
        if missing.isdisjoint(best.values()):
            best = max(possible, key=merit)
            rows.append(best)
        else:
            rows[extended[best]] = best
        missing.difference_update(best.values())


def _full_dispersed_row():
    row = Row("disperse", "sharded", "brick-down", "snaps")
    for name in FEATURES:
        row = row.adding(name) if row.adding(name).is_permitted() else row
    return row


QUICK_ROW = Row.parse("replica3,unsharded,none,bin,quota,bitrot")


def table():
    """All rows but QUICK_ROW. The result is the same in every run."""
    def is_permitted(*values):
        return Row(*values).adding().is_permitted()

    rows = [_full_dispersed_row(), *_rows_of_largest_sets()]
    given = [row.values() for row in rows]
    rows += [Row(*values).adding() for values in covering_rows(DIMENSIONS, is_permitted, given)]
    all_rows = [Row(*values) for values in itertools.product(*DIMENSIONS)]
    for name in FEATURES:
        _spread(name, rows, all_rows)
    return rows
