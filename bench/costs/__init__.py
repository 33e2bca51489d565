"""The experiments of `tools/bench --costs`, which measure Ashlar alone and compare each result with a limit."""
