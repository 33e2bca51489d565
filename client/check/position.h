// How far a check has come, in a form from which a later run can continue.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/check/messages.h"

namespace ashlar::fsck {

/// The scan of one brick, with the suspects that can be judged only when all missing handles are
/// known.
struct ScanPosition {
  std::optional<ScanRequest> next = ScanRequest();
  std::uint64_t handles = 0;
  std::vector<Suspect> dangling = {}, nameless = {}, records = {};
  std::vector<Gfid> restored = {};  ///< Directories that the scan could not list before.
};
void fields(auto& io, encoding::Is<ScanPosition> auto& s) {
  io(s.next, s.handles, s.dangling, s.nameless, s.records, s.restored);
}

/// What a check must have in common with an earlier one in order to continue it.
struct Premises {
  Mode mode = Mode::report;  ///< A check of a read-only volume is a report.
  std::int64_t min_age_s = 0;
  std::vector<std::string> bricks = {};
  /// A repair relies on the scan, which a restart of a brick or a rebalance outdates. These have
  /// a value for each brick, and are empty for a report.
  std::vector<std::int64_t> starts_ns = {}, commit_hashes = {};

  friend bool operator==(const Premises&, const Premises&) = default;
};
void fields(auto& io, encoding::Is<Premises> auto& p) {
  io(p.mode, p.min_age_s, p.bricks, p.starts_ns, p.commit_hashes);
}

struct Position {
  Premises premises = {};
  std::vector<ScanPosition> scans = {};
  std::vector<Gfid> handleless = {};
  /// The directories that the pass over the names has yet to visit, once it has begun.
  std::optional<std::vector<NamesRequest>> ahead = {};
  std::vector<Entry> wrong_sizes = {};
  Gfid next_shards = {};  ///< The range of files at which the pass over the shards continues.
  std::vector<Finding> findings = {};
  std::uint64_t objects = 0, skipped = 0, young = 0;
};
void fields(auto& io, encoding::Is<Position> auto& p) {
  io(p.premises, p.scans, p.handleless, p.ahead, p.wrong_sizes, p.next_shards, p.findings,
     p.objects, p.skipped, p.young);
}

}  // namespace ashlar::fsck
