// Keeps the files that this client has open from being discarded after they have migrated.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <unordered_map>

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class MigrationSteps;

/// What the descriptors of one file share. It ends with the last of them.
struct OpenFile {
  InodePtr inode;
  /// The subvolumes on which the file is open. The value is null if only the application's own
  /// descriptors keep it open there.
  std::map<Child, FdPtr> places;
  bool is_search_due = false;
  std::uint64_t reports = 0;  ///< How often the file was reported to have left a subvolume.
};

/// A brick keeps a deleted file only while a client has it open there, but a descriptor moves to
/// the target of a migration only when it is next used. So the client opens the file on the target
/// as soon as it learns of the migration (docs/internals/migration.md).
class OpenFiles : Component {
 public:
  OpenFiles(Context& context, MigrationSteps& steps) : Component(context), steps_(steps) {}

  /// The file counts as open for as long as the caller keeps the result.
  std::shared_ptr<OpenFile> track(const InodePtr& inode);
  /// Records that the descriptor is open on `child`.
  void add(Fd& fd, Child child);
  bool contains(const Gfid& gfid) const { return find(gfid) != nullptr; }
  /// Opens the file wherever it is now, if this client has it open.
  void follow(const Gfid& gfid);
  /// Opens the file on `child` now, if this client has it open only elsewhere. The client's own
  /// unlink could otherwise overtake follow(). Only this method suspends; cost 0 or 1 round trip
  Result<Void> keep_open(const Call& caller, const Gfid& gfid, Child child);
  /// Follows the files that have left the subvolume while its bricks could not report that.
  void subvolume_up(Child child);

 private:
  static constexpr std::size_t prune_at_min = 64;

  std::shared_ptr<OpenFile> find(const Gfid& gfid) const;
  Result<Void> open_where_it_is(Call& call, OpenFile& file);

  MigrationSteps& steps_;
  std::unordered_map<Gfid, std::weak_ptr<OpenFile>, GfidHash> files_;
  std::size_t prune_at_ = prune_at_min;  ///< The size of `files_` at which closed files leave it.
};

}  // namespace ashlar::distribute
