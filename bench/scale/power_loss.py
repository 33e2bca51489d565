"""The cost of comparing a brick with its set after it has lost power."""

from costs.experiment import Experiment

EXPERIMENTS: list[Experiment] = []
