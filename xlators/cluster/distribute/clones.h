// Keeps a clone on the subvolume of its source, where the bricks can share its extents.
#pragma once

#include <optional>

#include "xlators/cluster/distribute/migration/migrator.h"

namespace ashlar::distribute {

class MigrationClient;

/// Serves copy_file_range. See docs/internals/clones.md.
class Clones : Component {
 public:
  Clones(const MigratorParts& parts, MigrationClient& migration)
      : Component(parts.context), parts_(parts), migration_(migration) {}

  /// Copies within the source's subvolume. An empty destination of a large source migrates there
  /// first. Suspends.
  /// errors  xdev: the files stay on different subvolumes, or one migrates · the subvolume's
  /// cost    1 round trip more than the subvolume's copy, and for a new clone 1 more and the
  ///         migration
  Result<CopyFileRange::Reply> copy(Call& call, const CopyFileRange& op);
  /// Removes clones::beside_key from the request, and returns the subvolume of that file if the new
  /// file may go there. Suspends.
  /// cost  0 without the key, else 1 round trip
  std::optional<Child> take_place(Call& call, Mknod& op);
  /// Answers clones::support_ipc with what the best subvolume can do. Suspends.
  /// cost  1 round trip
  Ipc::Reply best_support(const Call& call);

 private:
  Xlator& subvolume(Child child) const { return *xlator().children()[child]; }
  bool may_join_source(Call& call, const Loc& destination, Child child, Child peer);
  Result<Iatt> attributes(Call& call, const InodePtr& file, Child child);
  Result<bool> has_data(Call& call, const InodePtr& file, Child child);
  Result<bool> bring_destination(Call& call, const CopyFileRange& op, Child child,
                                 std::optional<std::uint64_t> source_size);
  Result<bool> migrate(const InodePtr& file, Child from, Child to);
  void mark(const CopyFileRange& op, Child child);

  const MigratorParts parts_;
  MigrationClient& migration_;
};

}  // namespace ashlar::distribute
