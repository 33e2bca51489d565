// Reads the names of this brick, and rolls changes of them back.
#pragma once

#include "core/xlator.h"
#include "xlators/features/name-records/record.h"

namespace ashlar::name_votes {

/// Reads go directly to storage/posix. Changes pass through the graph, so that quotas, the change
/// journal and delegations see them. All functions may suspend.
class LocalNames {
 public:
  explicit LocalNames(Xlator& owner);

  /// Returns attributes with a null gfid if the name or its directory does not exist.
  Result<Iatt> look_up(const Name& name) const;
  /// Completes `effect` with the objects that have its names now.
  Result<Undo> prepare_undo(Effect effect) const;
  Result<bool> shows(const Effect& effect) const;
  /// Can be repeated after a failure or a crash. `owner` is exempt from its own locks and
  /// delegations, because it may be waiting for the rollback.
  Result<Void> roll_back(const Undo& undo, const ClientPtr& owner) const;
  /// Sends a request of held_files.h.
  Result<Void> control_held(std::uint32_t request, const Gfid& file = {}) const;
  Result<std::string> cache_epoch() const;

 private:
  Loc loc_of(const Name& name) const;
  Result<SavedDirectory> save_directory(const Iatt& stat) const;
  Result<Void> withdraw(Call call, const Effect& effect, const Iatt& object) const;
  void mark_ctime(Call call, const Gfid& object) const;
  Result<Void> restore_file(Call call, const Undo& undo) const;
  Result<Void> restore_mode(Call call, const Effect& effect, std::uint32_t saved) const;
  Result<Void> restore_directory(Call call, const Effect& effect,
                                 const SavedDirectory& saved) const;

  Xlator& owner_;
  Xlator* storage_;
};

}  // namespace ashlar::name_votes
