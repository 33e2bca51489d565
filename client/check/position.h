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
  std::string brick;
  std::optional<ScanRequest> next = ScanRequest();
  std::uint64_t handles = 0;
  std::vector<Suspect> dangling = {}, nameless = {}, records = {};
  std::vector<Gfid> restored = {};  ///< Directories that the scan could not list before.
};
void fields(auto& io, encoding::Is<ScanPosition> auto& s) {
  io(s.brick, s.next, s.handles, s.dangling, s.nameless, s.records, s.restored);
}

struct Position {
  std::int64_t min_age_s = 0;
  std::vector<ScanPosition> scans = {};
  std::vector<Gfid> handleless = {};
  /// The directories that the pass over the names has yet to visit, once it has begun.
  std::optional<std::vector<NamesRequest>> ahead = {};
  std::vector<Entry> wrong_sizes = {};
  std::vector<Finding> findings = {};
  std::uint64_t objects = 0, skipped = 0, young = 0;
};
void fields(auto& io, encoding::Is<Position> auto& p) {
  io(p.min_age_s, p.scans, p.handleless, p.ahead, p.wrong_sizes, p.findings, p.objects, p.skipped,
     p.young);
}

}  // namespace ashlar::fsck
