#!/usr/bin/env python3
"""Turns commands.toml into C++: the constants of cli::pattern, and the lines of the help commands.

usage: make_command_table.py commands.toml PATTERNS.inc HELP.inc
"""
import json
import sys
import tomllib
from pathlib import Path
from typing import Any

FIELDS = {"syntax", "id", "help", "summary", "details", "built"}

Command = dict[str, Any]


def literal(text: str) -> str:
    """`text` as a C++ string literal. For printable ASCII and newlines, JSON has the same escapes."""
    return json.dumps(text)


def pattern(command: Command) -> str:
    return f"inline constexpr char {command['id']}[] = {literal(command['syntax'])};\n"


def help_entry(command: Command) -> str:
    summary = command["summary"] + ("" if command.get("built", True) else " (not built)")
    return f"{{HelpGroup::{command['help']}, {literal(command['syntax'])}, {literal(summary)}}},\n"


def main(source: str, patterns_file: str, help_file: str) -> None:
    table = tomllib.loads(Path(source).read_text(encoding="utf-8"))
    commands = [command for section in table["section"] for command in section["command"]]
    for command in commands:
        if unknown := command.keys() - FIELDS:
            sys.exit(f"{source}: {command['syntax']}: unknown fields {sorted(unknown)}")
    commands.sort(key=lambda command: str(command["syntax"]))
    Path(patterns_file).write_text("".join(pattern(one) for one in commands if "id" in one), encoding="utf-8")
    Path(help_file).write_text("".join(map(help_entry, commands)), encoding="utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
