#!/usr/bin/env python3
"""The pairs of a feature and a cause that switches it off, for the build, tools/generate-docs and the tests.

usage: feature_exclusions.py OUT.inc
"""

import csv
import json
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

TABLE = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))
FEATURES, PROPERTIES = TABLE["features"], TABLE["properties"]
# An option of one of these translators matters only on a volume that has the property.
SET_TYPES = {"cluster/replicate": ["replicated"], "cluster/disperse": ["dispersed"]}


class Exclusion(NamedTuple):
    feature: str
    cause: str  # a condition; see feature_exclusions.toml
    needs: list[str]


def exclusions() -> Iterator[Exclusion]:
    """Yields the pairs in the order of the features."""
    lines = Path(__file__).with_name("volume_options.tsv").read_text(encoding="utf-8").splitlines()
    options = list(csv.DictReader((line for line in lines if line[0] != "#"), delimiter="\t", quoting=csv.QUOTE_NONE))
    causes: dict[str, list[tuple[str, list[str]]]] = {
        name: [(cause, []) for cause in feature.get("off_by", [])] for name, feature in FEATURES.items()}
    for option in options:
        for item in option["switches off"].split(","):
            name, equals, values = item.partition("=")
            if name != "-":
                causes[name].append((option["key"] + equals + values, SET_TYPES.get(option["xlators"], [])))
    for name, feature in FEATURES.items():
        for cause, needs in causes[name]:
            yield Exclusion(name, cause, feature.get("needs", []) + needs)


def main(target: str) -> None:
    rows = ((FEATURES[feature]["title"], cause, PROPERTIES.get(cause, ""), ",".join(needs))
            for feature, cause, needs in exclusions())
    Path(target).write_text("".join("{" + ", ".join(map(json.dumps, row)) + "},\n" for row in rows), encoding="utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
