// The hidden directory in which heal keeps objects that have lost their name on a brick.
#pragma once

#include <functional>

#include "protocol/fops/gone.h"
#include "xlators/cluster/common/listing.h"

namespace ashlar::cluster {

/// Heal recreates an object that a brick cannot find by its gfid, and discards the old one. That is
/// right only if the handle is missing or malformed, so this returns any other error of the
/// request.
template <class T>
Result<Void> check_handle_was_read(const Result<T>& found) {
  if (found || is_gone(found.error()) || found.error() == Errno::inval ||
      found.error() == Errno::loop || found.error() == Errno::nodata ||
      found.error() == Errno::notdir)
    return Void{};
  return std::unexpected(found.error());
}

/// The gfid of the hidden directory, which differs from the group's anonymous_id() in one bit.
/// Empty if that is not a UUID.
std::optional<Gfid> anonymous_directory_gfid(const ChildGroup& group);
/// Whether `loc` is that directory, by gfid, or a name in it. Lookups must not reveal these to
/// distribute, which would take such a name for the directory's real one and move all copies there.
bool is_hidden_by_gfid(const ChildGroup& group, const Call& call, const Loc& loc);

/// A hidden directory on each brick, in which heal keeps objects that lost their name there. Most
/// of them were only renamed while the brick was down, and soon get their new name. If heal removed
/// them instead, it would have to copy their data, and clients that have them open, or regard the
/// brick's copy as good, would meanwhile find them empty.
class AnonymousInodes {
 public:
  explicit AnonymousInodes(ChildGroup& group) : group_(group) {}

  /// If this is false, heal removes objects instead of keeping them.
  bool are_used() const { return group_.keeps_anonymous_inodes(); }
  /// Whether replace() is possible. It needs the hidden directory only for a moment.
  bool can_replace() const { return !group_.anonymous_id().empty(); }
  /// Removes the name on the child. An object without another name stays as an anonymous inode,
  /// unless no other child has it. A directory that is not kept moves to the brick's landfill with
  /// its contents.
  /// cost  1 to 8 round trips. Suspends.
  /// errors  the children's
  Result<Void> remove(Call& call, std::size_t child, const Loc& place, const Iatt& stat);
  /// Makes the name lead to the file `gfid` instead of the file `old` in one step, so that no
  /// failure leaves the name missing. `make` creates the new file under the temporary name that it
  /// is given. The old file is kept as by remove(). Requires can_replace().
  /// cost  that of `make`, and 7 to 9 round trips. Suspends.
  /// errors  the children's · those of `make`
  Result<Void> replace(Call& call, std::size_t child, const Loc& place, const Iatt& old,
                       const Gfid& gfid, const std::function<Result<Void>(const Loc&)>& make);
  /// Returns the name under which the caller can create the file `gfid` as an anonymous inode.
  /// Requires can_replace(). cost  2 to 5 round trips. Suspends.
  /// errors  the child's
  Result<Loc> prepare_place(Call& call, std::size_t child, const Gfid& gfid);
  /// Moves the name into the hidden directory, even if its object has others. Requires
  /// can_replace(). cost  2 to 4 round trips. Suspends.
  /// errors  the child's
  Result<Void> set_aside(Call& call, std::size_t child, const Loc& place, const Gfid& gfid);
  /// Links the file into the hidden directory on `children`, and then calls `remove`, which removes
  /// its other name.
  /// cost  2 round trips, and 2 to 4 for each child. Suspends.
  /// errors  the children's; `remove` was not called
  Result<Void> keep_during(ChildSet children, const InodePtr& file,
                           const std::function<void()>& remove);
  /// Renames an anonymous inode of the child to `place`; a directory may also come from elsewhere.
  /// Returns false if the object is no anonymous inode, or if the child cannot locate the
  /// directory.
  /// cost  2 round trips, for a directory 5. Suspends.
  /// errors  the child's
  Result<bool> restore(Call& call, std::size_t child, const InodePtr& object, const Loc& place);
  /// The number of names that the object has on the child, not counting the hidden directory. It
  /// is 0 if the child reports that it lacks the object.
  /// cost  3 round trips. Suspends.
  /// errors  the child's
  Result<std::size_t> count_names(Call& call, std::size_t child, const InodePtr& object);
  /// As count_names().
  Result<bool> has_name(Call& call, std::size_t child, const InodePtr& object) {
    TRY(const std::size_t names, count_names(call, child, object));
    return names > 0;
  }
  /// Removes the object from the child's hidden directory, if it is there.
  /// cost  2 round trips. Suspends.
  /// errors  the child's
  Result<Void> drop(Call& call, std::size_t child, const Gfid& gfid);
  /// Removes, on all children, the anonymous inodes that no other child still has by name, and
  /// those that have a regular name again. Returns the number removed.
  /// cost  2 round trips for each child, 5 to 7 for each object. Suspends.
  /// errors  the children's
  Result<std::size_t> clean(Call& call);

 private:
  template <class Work>
  auto with_names_lock(Call& call, ChildSet children, const InodePtr& object, Work work)
      -> decltype(work());
  Result<bool> move_directory(Call& call, std::size_t child, const InodePtr& directory,
                              const Loc& place);
  bool must_keep(Call& call, std::size_t child, const Iatt& file);
  Result<Void> remove_file(Call& call, std::size_t child, const Loc& place);
  Result<bool> keep_directory(Call& call, std::size_t child, const Loc& place, const Iatt& stat);
  /// Returns the hidden directory, or null if the child has none.
  /// errors  the child's
  Result<InodePtr> find(Call& call, std::size_t child);
  Result<InodePtr> find_or_make(Call& call, std::size_t child);
  Result<bool> is_located_at(Call& call, std::size_t child, const InodePtr& directory,
                             const Loc& place);
  /// errors  that of a child which neither finds the object nor reports it absent
  Result<Answers<Lookup>> ask_others(Call& call, std::size_t child, const Loc& loc);
  Result<bool> is_named_elsewhere(Call& call, std::size_t child, const Loc& place,
                                  const Iatt& stat);
  /// Returns true if the anonymous inode was removed.
  Result<bool> clean_one(Call& call, std::size_t child, const Loc& place);
  Result<bool> clean_file(Call& call, std::size_t child, const Loc& place);
  Result<bool> clean_directory(Call& call, std::size_t child, const Loc& place, const Iatt& stat);
  Result<Void> remove_contents(Call& call, std::size_t child, const InodePtr& directory);
  std::string name() const { return std::string(anonymous_prefix).append(group_.anonymous_id()); }

  ChildGroup& group_;
};

}  // namespace ashlar::cluster
