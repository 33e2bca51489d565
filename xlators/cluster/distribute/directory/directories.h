// Reads, merges and caches the copies of a directory.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class DirectoryHeal;
class NameLookup;

/// A directory exists on every subvolume. This class merges the copies into one view, caches the
/// layout and the MDS in the inode, and calls DirectoryHeal when the copies do not match.
class Directories : Component {
 public:
  Directories(Context& context, DirectoryHeal& heal, NameLookup& lookup)
      : Component(context), heal_(heal), lookup_(lookup) {}

  /// The layout of a directory, from the cache if possible.
  /// errors  notdir · as NameLookup::discover. Suspends; cost 0 when cached, else 1 round trip
  Result<LayoutPtr> layout_of(Call& call, const InodePtr& inode);
  /// As `layout_of`, for a caller that holds name locks in the directory. It never heals, because
  /// the heal would wait for those locks.
  Result<Layout> unhealed_layout(Call& call, const InodePtr& inode);
  /// As `layout_of`, for a caller that holds no lock. Holes or missing copies mean that another
  /// client is creating the directory or died while doing so. Waits for that client, then heals.
  /// cost  with holes 2 round trips and 1 for each subvolume; with missing copies that of heal_path
  Result<LayoutPtr> complete_layout(Call& call, const InodePtr& inode);
  /// Reads the layout from all subvolumes. Suspends; cost 1 round trip, and that of any heal
  Result<LayoutPtr> refresh_layout(Call& call, const InodePtr& inode);
  /// The hashed subvolume of a name.
  /// errors  notconn, io: the hash falls into a hole of the layout
  Result<Child> hashed_child(const Layout& layout, std::string_view name) const;
  /// Whether the subvolume still has the expected range of the directory. Suspends; cost 1 round
  /// trip
  Result<bool> has_range(Call& call, const InodePtr& directory, Child child, const Range& expected);
  /// The request that writes one range.
  Setxattr range_write(const InodePtr& inode, const Range& range) const;
  /// The subvolume with the directory's authoritative attributes; empty for the root and for a
  /// directory without an MDS.
  /// Suspends; cost 0 when known
  Result<std::optional<Child>> mds_of(Call& call, const InodePtr& inode);
  /// Merges the replies for the directory `gfid`. A copy with another gfid counts as failed.
  DirectoryView merge(const Gfid& gfid, const Answers<Lookup>& answers) const;
  /// Checks that at least one subvolume has the directory.
  /// errors  noent: none has it · notconn: none that is up has it, and one is down
  Result<Void> check_there(const DirectoryView& view) const;
  /// Completes a lookup by name that found a directory: merges, heals and caches the copies.
  /// Suspends; cost 0, or that of heal
  Result<Place> directory(Call& call, const Loc& loc, Child hashed, const Answers<Lookup>& answers);
  /// Stores the layout and the MDS in the directory's inode.
  void cache_view(const DirectoryView& view);
  /// Completes a lookup by gfid: heals what can be healed without the directory's name, and caches
  /// the layout. The root has no name, so it is healed only here.
  /// Suspends; cost 0, or that of heal
  Iatt heal_and_cache(Call& call, const InodePtr& inode, DirectoryView view);
  /// Takes the volume's commit hash, which is decimal text, from the replies to a lookup of the
  /// root.
  void cache_commit_hash(const Answers<Lookup>& answers);
  /// Keeps clients from taking a miss on `hashed` as final, until a crawl completes the directory.
  /// This must precede the removal of a name from its hashed subvolume while the file stays on
  /// another. The caller's namespace lock keeps the range from changing.
  /// Suspends; cost 1 round trip, 2 the first time
  Result<Void> withdraw_commit_hash(const Call& call, const InodePtr& directory, Child hashed);
  /// Visits the entries that one subvolume lists, without "." and ".." and without attributes.
  /// Suspends; cost 2 round trips, and 1 for each 128 KiB
  Result<Void> for_each_name(Call& call, Child child, const InodePtr& directory,
                             const std::function<void(const DirEntry&)>& visit);
  /// The same with attributes and the xattrs that `xattrs` asks for, until `visit` returns false.
  Result<Void> for_each_entry(Call call, Child child, const InodePtr& directory, const Dict& xattrs,
                              const std::function<bool(DirEntry&)>& visit);
  /// Adds `change` to the MDS counter, which is negative while an xattr change is in progress.
  /// Suspends; cost 1 round trip
  Result<Void> count(Call& call, const InodePtr& inode, Child mds, std::int32_t change);

 private:
  DirectoryHeal& heal_;
  NameLookup& lookup_;
};

}  // namespace ashlar::distribute
