// Changes the replicas of a directory so that they agree on one name.
#pragma once

#include "xlators/cluster/common/heal/heal_daemon.h"
#include "xlators/cluster/replicate/heal/name/locked_name.h"

namespace ashlar::replicate {

/// Carries out the decision about a locked name.
class NameRepair : LockedName {
 public:
  NameRepair(const LockedName& name, const HealWork& work) : LockedName(name), work_(work) {}

  Result<std::optional<Healed>> carry_out(const NameState& state, const NameDecision& decision,
                                          Awaited awaited);
  Result<Healed> propagate_object(std::size_t source, ChildSet without_gfid);

 private:
  // repair.cc
  Result<bool> must_wait(ChildSet keepers, ChildSet renamed_first, Awaited awaited);
  Result<Void> record_name();
  void report_conflict(std::string_view what);
  void post_split_brain() const;

  // without_gfid.cc
  Result<bool> remove_if_empty(std::size_t child, const Iatt& stat);
  Result<bool> undo_interrupted_mkdir();
  bool resolve_stray(std::size_t child, ChildSet made);
  Result<Void> give_gfid(const HealRequest& request);
  Result<Void> resolve_gfidless(const HealRequest& request);

  // propagate.cc
  Result<Void> remove_other_type(std::size_t child, const Iatt& stat);
  Result<Void> recreate(std::size_t child, const Loc& place, std::size_t source, ChildSet having);
  Result<Void> remove_name(std::size_t child, const Iatt& stat);
  Result<Void> make(std::size_t child, const Loc& place, std::size_t source, const Iatt& stat,
                    bool is_there, Dict xdata);

  const HealWork& work_;
};

}  // namespace ashlar::replicate
