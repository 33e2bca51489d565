// Further keys in the reply to rebalance_keys::rebalance_status, within a rebalance process.
#pragma once

namespace ashlar::rebalance_keys {

/// How much of the estimated files the crawl has passed, from 0 to 99.
inline constexpr const char* percent = "ashlar.rebalance.percent";
/// The subvolume that is down and for which the task waits; empty if there is none.
inline constexpr const char* awaited = "ashlar.rebalance.awaited";

}  // namespace ashlar::rebalance_keys
