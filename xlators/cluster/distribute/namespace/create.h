// The fops that add a name: create, mknod, symlink, mkdir and link.
#pragma once

#include "xlators/cluster/distribute/layout/classes.h"
#include "xlators/cluster/distribute/namespace/name_component.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class MigrationClient;
class Placement;

/// Creates names on their hashed subvolume, or elsewhere with a linkto file.
class CreateFops : NameComponent {
 public:
  CreateFops(Components& parts, Placement& placement, MigrationClient& migration)
      : NameComponent(parts), placement_(placement), migration_(migration) {}

  /// Create, mknod, symlink or an atomic put.
  /// cost  1 round trip; 7 if the hashed subvolume is full, in which case a put is refused
  /// chosen  the subvolume for the file, if the caller has decided that
  template <class F>
  Result<typename F::Reply> make(Call& call, F& op, std::optional<Child> chosen = {});
  /// Creates all copies under the namespace lock, each with its range. The hashed subvolume comes
  /// first and decides which of two clients wins. Other clients see either no directory or a
  /// complete one. If this client dies, the next lookup completes the directory.
  /// cost  4 round trips
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op);
  /// Adds a hard link. cost  1 round trip where the new name hashes to the file's subvolume;
  /// elsewhere 4
  Result<Link::Reply> fop(Call& call, Link& op);
  /// Sends a fop that adds the name `loc`, on the condition that its parent still has `range`.
  template <class F>
  Result<typename F::Reply> at_checked(Child hashed, Call& call, F& op, const Loc& loc,
                                       const Range& range);

 private:
  std::optional<Child> future_child(Call& call, const Dict& xdata, const Layout& current);
  Result<Child> home_of_new_file(Call& call, const Loc& loc, const Dict& xdata,
                                 const Layout& layout, Child hashed);
  Result<Child> home_in(Call& call, const Loc& loc, const Layout& layout, Child hashed,
                        const ClassSet& classes);
  void demand_range(Dict& xdata, const Range& range) const;
  void place_anew(Call& call, const Loc& loc);
  template <class F>
  Result<typename F::Reply> make_at(Call& call, F& op, Child hashed, const Layout& layout);
  Result<NamespaceLock> lock_free_name(Call& call, const Loc& loc);
  template <class F>
  Result<typename F::Reply> make_elsewhere(Call& call, F& op, Child target);
  bool assign_new_ranges(Layout& layout, Inode& parent, const Gfid& gfid, std::uint32_t commit);
  Result<Mkdir::Reply> make_directory(Call& call, Mkdir& op, NamespaceLock& lock);
  void cache_new_directory(const Loc& loc, Inode& inode, Layout& layout, Child hashed);
  void complete_directory(Call& call, const Loc& loc, const Gfid& gfid);
  Result<Create::Reply> open_existing(Call& call, Create& op, const Place& place);
  Result<Link::Reply> link_elsewhere(Call& call, Link& op, Child cached);

  Placement& placement_;
  MigrationClient& migration_;
};

}  // namespace ashlar::distribute
