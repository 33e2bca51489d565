"""The failure rate of a campaign by family and severity, and the labels that a diagnosis gives to failures."""

import json
from collections import defaultdict
from pathlib import Path
from typing import Any

from failures import FAMILIES, SEVERITIES, symptom_of

WINDOW = 30_000

History = dict[str, Any]
Labels = dict[int, tuple[str, str]]


def labels_path(record: Path) -> Path:
    return record.with_suffix(".labels")


def read_labels(record: Path) -> Labels:
    """Returns the latest family and severity that each seed was given. A record uses each seed once."""
    path = labels_path(record)
    lines = path.read_text().splitlines() if path.exists() else []
    return {seed: (family, severity) for seed, family, severity in map(json.loads, lines)}


def add_label(record: Path, histories: list[History], seed: str, family: str, severity: str) -> None:
    """Raises ValueError if a word is unknown, or if the seed has not failed."""
    if family not in FAMILIES:
        raise ValueError(f"there is no family {family!r}; the families are {', '.join(FAMILIES)}")
    if severity not in SEVERITIES:
        raise ValueError(f"there is no severity {severity!r}; the severities are {', '.join(SEVERITIES)}")
    if not any(str(one["seed"]) == seed and one["problem"] for one in histories):
        raise ValueError(f"{record} has no failure with the seed {seed}; --report lists the failures")
    with labels_path(record).open("a") as file:
        file.write(json.dumps([int(seed), family, severity]) + "\n")


def describe(histories: list[History], labels: Labels) -> str:
    """Reports the failures among the last histories, whatever their commits, with the most severe ones first."""
    recent = histories[-WINDOW:]
    failed = [one for one in recent if one["problem"]]
    groups: dict[tuple[str, str], list[History]] = defaultdict(list)
    for one in failed:
        guess = symptom_of(one["problem"])
        groups[labels.get(one["seed"], (guess.family, guess.severity))].append(one)

    def share(count: int) -> str:
        return f"{count} failed" + (f", 1 in {len(recent) / count:,.0f}" if count else "")

    commits = len({one["commit"] for one in recent})
    lines = [f"The last {len(recent):,} histories, on {commits} commit{'s' * (commits != 1)}: {share(len(failed))}"]
    for family, severity in sorted(groups, key=lambda label: (list(SEVERITIES).index(label[1]), label[0])):
        lines.append(f"  {family}, {SEVERITIES[severity]}: {share(len(groups[family, severity]))}")
        for one in groups[family, severity]:
            source = "diagnosed" if one["seed"] in labels else f"guessed from {symptom_of(one['problem']).name}"
            lines.append(f"      {one['commit']} --volume {one['volume']} --seeds {one['seed']} ({source})")
    return "\n".join(lines)
