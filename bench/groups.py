"""All groups of rows, in the order of the table."""

import counts
import growth
import network_rows
import programs
import recovery
import rows
from application_rows import RATES, ROUND_TRIPS
from costs import (caching, checksums, clones, credentials, data_recovery, failing_bricks, failover, kubernetes, lanes,
                   many_clients, names, redundancy, response_times, restarts, rolling_reboot, sharing, volume_check)
from export_rows import EXPORT_ROUND_TRIPS, EXPORTS
from scale import heal, large_directory, pools, power_loss, rebalance, walks

TREE = network_rows.TreeCommands()
ONCE = [network_rows.RoundTrips(), counts.Counts(), growth.Growth(4), growth.Growth(11), rows.Memory()]
LAST = [ROUND_TRIPS, EXPORT_ROUND_TRIPS]  # these run once, after all rounds
GROUPS = [TREE, network_rows.Streams(), network_rows.LimitedLink(), rows.SmallFiles(1), rows.SmallFiles(8),
          rows.LargeFile(), programs.SourceTree(), RATES, EXPORTS, *recovery.GROUPS, *ONCE, *LAST]
# The groups of `tools/bench --costs`.
COSTS = [experiment for topic in (checksums, credentials, data_recovery, sharing, redundancy, response_times,
                                  restarts, kubernetes, clones, volume_check, many_clients, caching, failing_bricks,
                                  rolling_reboot, lanes, failover, names)
         for experiment in topic.EXPERIMENTS]
# The groups of `tools/bench --scale`.
SCALE = [
    *pools.EXPERIMENTS,
    *rebalance.EXPERIMENTS,
    *large_directory.EXPERIMENTS,
    *power_loss.EXPERIMENTS,
    *heal.EXPERIMENTS,
    *walks.EXPERIMENTS,
]
