"""The parts of tests/e2e/feature_pairs_test.py: its workload, its volume, and the values of its dimensions."""
