// Lister: lists an unchanged directory again and again while its files migrate.
#pragma once

#include <set>
#include <string>

#include "tests/sim/session.h"

namespace ashlar::sim {

/// All members suspend.
class Lister {
 public:
  explicit Lister(Cluster& cluster) : cluster_(cluster), random_(cluster.streams().races.fork()) {}

  /// Creates the directory and its files. Nothing may fail meanwhile.
  void prepare();
  /// Lists until `is_over` is true, or a few times. Each successful listing must have each name once.
  void run(const bool& is_over);
  /// The directory and its files.
  const std::set<std::string>& paths() const { return paths_; }

 private:
  Result<Void> list(Session& session);

  Cluster& cluster_;
  RandomStream random_;
  std::set<std::string> paths_;
};

}  // namespace ashlar::sim
