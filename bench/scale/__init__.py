"""The experiments of `tools/bench --scale`, which measure a cost at two sizes that differ by a factor of ten."""
