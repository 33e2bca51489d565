// CallFault: a fault that begins between two system calls of a brick.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "tests/sim/change_filter.h"
#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Counts the system calls of some bricks, and strikes the brick that makes a certain one.
class CallFault {
 public:
  enum class Kind : std::uint8_t {
    death,  ///< Counts all changes. The brick is halted, and the owner must kill it.
    full,   ///< Counts the changes that need space. They fail for as long as this object exists.
  };

  /// point      the number of the first call that fails, from 1
  /// on_strike  is called with the brick, within that call; it must not suspend
  CallFault(Cluster& cluster, const std::vector<std::size_t>& bricks, Kind kind,
            std::uint64_t point, std::function<void(std::size_t)> on_strike);

 private:
  int judge(std::size_t brick, const DiskChange& change);

  Cluster& cluster_;
  const Kind kind_;
  std::uint64_t calls_left_;
  const std::function<void(std::size_t)> on_strike_;
  std::optional<std::size_t> victim_;
  std::deque<ChangeFilter> filters_;
};

}  // namespace ashlar::sim
