// Silences: decides which problems a mute or the maintenance of a node keeps out of the verdict.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "glusterd/health/problems.h"
#include "glusterd/state/pool_settings.h"

namespace ashlar::glusterd {

class Silences {
 public:
  /// Ignores the mutes that have expired at `now_s`.
  Silences(std::vector<Mute> mutes, std::int64_t now_s);

  void add_maintenance(const std::string& node) { nodes_in_maintenance_.insert(node); }
  const std::vector<Mute>& mutes() const { return mutes_; }
  /// Sets the problem's `silenced_by` and `muted_until_s` if it is silenced.
  void apply(Problem& problem) const;

 private:
  bool is_planned(const Problem& problem) const;

  std::vector<Mute> mutes_;
  std::set<std::string> nodes_in_maintenance_;
};

}  // namespace ashlar::glusterd
