"""Looks up option_reasons.toml, for the build and for tools/generate-docs."""

import fnmatch
import tomllib
from pathlib import Path
from typing import Any

REASONS = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))["reason"]


def reason_for(key: str, effect: str) -> dict[str, Any]:
    """The entry for an option. It has an empty text if the option works."""
    if effect == "yes":
        return {"text": ""}
    for reason in REASONS:
        if any(fnmatch.fnmatchcase(key, pattern) for pattern in reason["keys"]):
            return dict(reason)
    raise ValueError(f"option_reasons.toml has no reason for {key}")
