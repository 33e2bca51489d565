// Stores the records of renames, and completes or undoes the renames that were interrupted.
#pragma once

#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/name_component.h"
#include "xlators/cluster/distribute/namespace/rename_record.h"

namespace ashlar::distribute {

/// The domain of the commit lock, on a renamed file. It keeps a resolver from deciding while
/// the commit is on its way. The file lock cannot do that, because its holders resolve renames too.
/// It is taken last, and a rename needs it only if no namespace lock is on the file's subvolume.
inline constexpr const char* commit_domain = "dht.file.rename";

/// The other components reach `resolve` through Context::resolve_rename.
class RenameRecovery : NameComponent {
 public:
  enum class Outcome : std::uint8_t {
    completed,
    undone,
    unknown,  ///< The record was gone.
  };

  explicit RenameRecovery(Components& parts);

  /// Stores the record on the copies that these subvolumes have, together with the xattrs in
  /// `flag`. If a brick refuses it, for example for lack of space, clears `record.is_stored`.
  /// errors  notconn, io, noent, stale: some copies may have the record
  /// Suspends; cost 1 round trip
  Result<Void> store(const Call& call, RenameRecord& record, const InodePtr& inode,
                     const std::vector<Child>& holders, Dict flag);
  /// As `store` for one file, but a refusal is an error.
  Result<Void> store_on(const Call& caller, const RenameRecord& record, const InodePtr& inode,
                        Child child, Dict flag);
  /// As `store` for one copy of the directory to be replaced, if the renamed one has the record.
  Result<Void> store_on_victim(const Call& call, RenameRecord record, Child child);
  /// Removes the record and its flag from the object to be replaced. Suspends; cost 1 round trip
  Result<Void> erase_on_victim(const Call& caller, RenameRecord record, Child child, bool has_flag);
  /// Renames the linkto file of the old name on `hashed`, so that the new name is never missing
  /// there. Suspends; cost 1 round trip
  Result<Void> redirect(const Call& caller, const RenameRecord& record, Child hashed, Dict xdata);
  /// Removes the record, and its flag if it has one. Suspends; cost 1 round trip
  Result<Void> erase(const Call& caller, const RenameRecord& record, const InodePtr& inode,
                     const std::vector<Child>& holders);
  /// Locks both names, which waits for a rename in progress. If the record is still there,
  /// completes the rename if it has reached its commit point, and otherwise undoes it.
  /// order   the caller must hold no namespace lock
  /// errors  notconn: a subvolume that takes part is down · those of subvolumes
  /// Suspends; cost 5 round trips if the rename has ended, else about 16
  Result<Outcome> resolve(const Call& caller, const RenameRecord& record);
  /// Calls `resolve` in the background, when all subvolumes are up. Does not suspend
  void resolve_later(const Call& caller, const RenameRecord& record);
  /// Gives the copies of a directory on `moved` their old name again. Then creates the copies on
  /// `lacking` of `victim`, the empty directory that they replaced. The caller holds both names.
  /// Suspends; cost 1 round trip, and about 4 with a victim
  Result<Void> rename_back(const Call& caller, const RenameRecord& record,
                           const std::vector<Child>& moved, const std::vector<Child>& lacking,
                           const std::optional<DirectoryView>& victim, const Dict& victim_xattrs);

 private:
  struct Found;
  Loc loc_of(const RenameRecord::Name& name) const;
  bool carries(const Result<Lookup::Reply>& answer, const RenameRecord& record) const;
  Result<Outcome> lock_and_resolve(Call& call, const RenameRecord& record);
  Result<bool> resolve_directory(Call& call, const RenameRecord& record, const Found& found);
  Result<bool> rename_remaining(Call& call, const RenameRecord& record, const Found& found,
                                std::vector<Child>& moved);
  Result<bool> resolve_file(Call& call, const RenameRecord& record, const Found& found);
  Result<Found> find_holders(Call& call, const RenameRecord& record);
  Result<Void> release_victim(Call& call, const RenameRecord& record, const Found& found);
  bool is_uncommitted_link(const RenameRecord& record, const Found& found) const;
  Result<Void> replace_victim(Call& call, const RenameRecord& record, const Found& found);
  Result<Void> remove_name(Call& call, const RenameRecord::Name& name, Child child);
};

}  // namespace ashlar::distribute
