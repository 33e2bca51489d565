// The rules for a name that an interrupted change has left on only some replicas. See README.md.
#pragma once

#include "xlators/cluster/replicate/heal/name/locked_name.h"

namespace ashlar::replicate {

/// Reviews the decision that follows from blame, which does not show a change that was interrupted
/// before anyone recorded its outcome. It only reads from the children.
class InterruptedChange : LockedName {
 public:
  /// `may_wait`: the heal of this name can wait for that of another name.
  InterruptedChange(const LockedName& name, const NameState& state, const Direction& direction,
                    bool may_wait)
      : LockedName(name), state_(state), direction_(direction), may_wait_(may_wait) {}

  Result<NameDecision> review(NameDecision decision);
  /// Releases the lock that review() may have taken. Call it when the decision has been carried out
  /// or has failed. Suspends.
  void unlock();

 private:
  ChildSet in_doubt() const;
  bool may_have_missed(std::size_t child, ChildSet having) const;

  // trusted.cc
  Result<NameDecision> review_trust(const NameDecision& decision);
  Result<ChildSet> with_changed_file(ChildSet trusted);
  Result<ChildSet> carried_out_by_most(ChildSet sources);
  ChildSet decisive() const;
  Result<ChildSet> first_present();
  Result<ChildSet> keep_directory(ChildSet trusted);
  ChildSet removed_deciding_replica(ChildSet sources);
  Result<bool> is_file_of_arbiter_void(ChildSet sources);
  bool has_lost_replica(ChildSet right);
  Result<bool> may_be_carried_out(ChildSet right);

  // interrupted_change.cc
  Result<std::optional<std::size_t>> break_tie(ChildSet trusted);
  std::optional<std::size_t> majority_object(ChildSet sources) const;
  std::optional<std::size_t> rename_survivor(ChildSet sources) const;
  ChildSet failed_directories();
  Result<std::optional<std::size_t>> first_in_doubt(ChildSet sources);
  Result<ChildSet> renamed_by_minority(ChildSet keepers);
  Result<NameDecision> keep_last_name(NameDecision decision);
  bool is_removed_by_most(const Inspection& copies, ChildSet having) const;
  Result<std::optional<std::size_t>> with_renamed_file(ChildSet sources, ChildSet keepers);

  const NameState& state_;
  const Direction& direction_;
  const bool may_wait_;
  ChildSet rivals_;    ///< The trusted children that count only for their unique object.
  ChildSet renamers_;  ///< The sources whose interrupted rename can still win.
  std::optional<BrickLock> last_name_lock_;
};

}  // namespace ashlar::replicate
