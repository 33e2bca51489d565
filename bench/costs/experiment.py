"""What all experiments have in common."""

import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from lib import network
from rows import Row

Values = Iterator[float]
Measure = Callable[[Any, Namespace], Values]

MIB = 1 << 20


@dataclass(frozen=True)
class Experiment:
    """A group of rows that needs volumes of its own. `measure` gets an empty sandbox, and yields one value per row."""

    name: str
    rows: list[Row]
    measure: Measure


def experiment(name: str, *rows: Row) -> Callable[[Measure], Experiment]:
    """Decorator: turns a function into an Experiment, and puts `name` before the name of each row."""
    named = [Row(f"{name}: {row.name}", row.unit, row.at_least, row.at_most) for row in rows]
    return lambda measure: Experiment(name, named, measure)


def sized(options: Namespace, usual: int, smoke: int) -> int:
    return smoke if options.size == "smoke" else usual


def client_for(node: Any, options: Namespace) -> Any:
    """Returns a host at the distance that --rtt gives."""
    return node if options.round_trip_us is None else network.remote_node(node.sandbox, options.round_trip_us)


def seconds_of(work: Callable[..., object], *arguments: object) -> float:
    began = time.monotonic()
    work(*arguments)
    return time.monotonic() - began
