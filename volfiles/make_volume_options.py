#!/usr/bin/env python3
"""Turns volume_options.tsv into the C++ initialisers of the option table.

usage: make_volume_options.py IN.tsv OUT.inc
"""
import re
import sys

sys.dont_write_bytecode = True
from option_reasons import reason_for  # noqa: E402

FIELDS = 17
GUARDING_TOPICS = {"access", "tls", "protection", "s3"}
SCOPES = {"volume", "all", "command"}
# What `volume set help` adds to the description, by the effect column.
EFFECTS = {"yes": "", "none": " Has no effect in Ashlar.", "refused": " Not built in Ashlar."}
SUPPORT = {"yes": "works", "none": "unnecessary", "refused": "not_built"}
# The flags that are members of VolumeOption, in their order there.
BOOLEANS = ("client", "help", "get", "written", "never-reset", "reset-needs-force", "kept-by-reset", "protects-files")
SEPARATORS = {"comma-list": ",", "colon-list": ":"}
FLAGS = {*BOOLEANS, *SEPARATORS, "toggles-translator"}


def quoted(text):
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


def column(text):
    return quoted("" if text == "-" else text)


def limits(text):
    """The values of an option, its least and its greatest number, as C++ expressions."""
    numbers = re.fullmatch(r"(-?\d+)\.\.(-?\d*)", text)
    if numbers is None:
        return column(text), "option_no_minimum", "option_no_maximum"
    return '""', numbers[1], numbers[2] or "option_no_maximum"


def default(text):
    return {"(unset)": "std::nullopt", "(null)": "std::nullopt", "(empty)": '""'}.get(
        text, quoted(text))


def initialiser(fields):
    (key, value, kind, limit, only, op_version, xlators, option, scope, flags, topic, effect, pool_version, clone,
     deletes, switches_off, text) = fields
    flags = set() if flags == "-" else set(flags.split(","))
    if scope not in SCOPES or flags - FLAGS:
        raise ValueError(f"unknown scope or flag: {scope} {flags - FLAGS}")
    if effect not in EFFECTS:
        raise ValueError(f"unknown effect: {effect}")
    reason = reason_for(key, effect)
    values, least, greatest = limits(limit)
    kind = {"enum": "enumeration"}.get(kind, kind.replace("-", "_"))
    parts = [
        quoted(key), default(value), f"OptionType::{kind}", values, least, greatest,
        column(only), str(int(op_version)), quoted(xlators),
        quoted(option.removeprefix("!")), str(option.startswith("!")).lower(),
        f"OptionScope::{scope if scope != 'all' else 'cluster'}",
        *(str(name in flags).lower() for name in BOOLEANS), quoted(text + EFFECTS[effect]),
        f"OptionSupport::{SUPPORT[effect]}", quoted(reason["text"]), str(reason.get("blocks_start", False)).lower(),
        quoted("".join(SEPARATORS.get(flag, "") for flag in flags)), str(int(pool_version)),
        f"CloneValue::{clone}", column(deletes), column(switches_off),
        str(topic in GUARDING_TOPICS).lower(),
    ]
    return "{" + ", ".join(parts) + "},\n"


def main(source, target):
    with open(source, encoding="utf-8") as table:
        rows = [(number, line.rstrip("\n")) for number, line in enumerate(table, 1)
                if not line.startswith("#")]
    out = []
    for number, line in rows[1:]:
        fields = line.split("\t")
        try:
            if len(fields) != FIELDS or not all(fields):
                raise ValueError(f"a row needs {FIELDS} fields, none of them empty")
            out.append(initialiser(fields))
        except ValueError as error:
            sys.exit(f"{source}:{number}: {error}")
    with open(target, "w", encoding="utf-8") as table:
        table.writelines(out)


if __name__ == "__main__":
    main(*sys.argv[1:])
