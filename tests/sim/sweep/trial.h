// Trial: one run of a sweep, in which one operation meets one fault at one point.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/result.h"

namespace ashlar::sim {

class Cluster;

struct Trial {
  enum class Fault : std::uint8_t {
    // These come before a request that changes something.
    client,    ///< The client is killed.
    degraded,  ///< The same, while the first brick of each set is down.
    links,     ///< All connections of the client break.
    brick,     ///< The brick that is to get the request is killed, and starts again.
    // These come before a system call on the first brick of any set.
    crash,  ///< The brick dies, and starts again.
    full,   ///< Its disk is full until self-heal begins.
  };
  /// A trial that does not reach this mark has a point beyond the operation's last one.
  static constexpr std::string_view fault_mark = "a fault occurs";

  /// Reads SETUP:OPERATION:FAULT[+heal][:POINT].
  /// errors  inval: the text has another form, or an unknown word
  static Result<Trial> parse(const std::string& text);

  std::string setup, operation;  ///< Commands of a Script.
  Fault fault = Fault::client;
  bool heals_first = false;  ///< No client looks at the result before self-heal has finished.
  std::uint64_t point = 0;   ///< Counts from 1. It is 0 if the text has none.
};

/// Starts the cluster and runs the trial. What is wrong goes to the trace. Suspends.
void run_trial(Cluster& cluster, const Trial& trial);

}  // namespace ashlar::sim
