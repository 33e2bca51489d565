// Whether the records cover every change of names on this brick that may still need heal.
#pragma once

#include "core/xlator.h"
#include "xlators/features/name-records/record.h"

namespace ashlar::name_votes {

/// Heal relies on blame alone only while the coverage is complete. It is a part of the log, so a
/// brick that may have lost records, or that another program has served, starts without it.
class Coverage {
 public:
  /// `store` appends an entry to the log, and does not suspend.
  Coverage(Xlator& owner, std::function<void(const Record&)> store)
      : owner_(owner), store_(std::move(store)) {}

  bool is_complete() const { return is_complete_; }
  /// Call this before the brick makes or keeps a change that no record decides.
  void interrupt();
  /// Completes the coverage if heal has finished with all such changes. Suspends.
  /// cost  0 if it is complete; else a lookup for each of up to 260 objects in the heal indices
  void resume_if_healed();

  /// The state as an entry of the log. It has the form of an obsolete record without an ID, which
  /// the previous release drops at its start.
  Record entry() const { return {.change = {.sequence = is_complete_ ? 1U : 0U}}; }
  /// Returns false if the record is no such entry.
  bool load(const Record& record);

 private:
  Result<bool> may_list_directory(KeyName index) const;

  Xlator& owner_;
  const std::function<void(const Record&)> store_;
  bool is_complete_ = false;
  Nanos resumes_after_{0};
};

}  // namespace ashlar::name_votes
