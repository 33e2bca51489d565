#!/usr/bin/env python3
"""Prints an option group of option_groups.toml as the KEY=VALUE lines that glusterd reads.

usage: make_option_groups.py option_groups.toml [GROUP]

Without GROUP, it prints the names of the groups.
"""
import sys
import tomllib
from pathlib import Path


def main(source: str, group: str | None = None) -> None:
    groups = tomllib.loads(Path(source).read_text(encoding="utf-8"))
    if group is None:
        print("\n".join(groups))
        return
    for key, value, _reason in groups[group]["settings"]:
        print(f"{key}={value}")


if __name__ == "__main__":
    main(*sys.argv[1:])
