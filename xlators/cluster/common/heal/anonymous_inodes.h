#pragma once

#include <functional>

#include "xlators/cluster/common/listing.h"

namespace ashlar::cluster {

/// The gfid of the hidden directory, which differs from the group's anonymous_id() in one bit.
/// Empty when that is no UUID.
std::optional<Gfid> anonymous_directory_gfid(const ChildGroup& group);

/// A hidden directory of each brick, in which heal keeps what lost its name there. Most of it has
/// only been renamed while the brick was away, and gets its new name in a moment. Were it removed
/// instead, its data would have to be copied, and clients that have it open, or know the brick's
/// copy for a good one, would find it empty meanwhile.
/// source  `spec/cluster.md` §3.1, §3.9
class AnonymousInodes {
 public:
  explicit AnonymousInodes(ChildGroup& group) : group_(group) {}

  /// Where the group has no id for them, heal removes.
  bool are_used() const { return !group_.anonymous_id().empty(); }
  /// Takes the name away on the child. An object without another name stays as anonymous inode,
  /// unless nobody else has it. A directory that goes takes all that is in it along, into the
  /// brick's landfill. cost  1 to 8 round trips. Suspends. errors  the children's
  Result<Void> remove(Call& call, std::size_t child, const Loc& place, const Iatt& stat);
  /// Gives the file the name of an anonymous inode on the children, beside the one that `remove` then takes away.
  /// cost  2 round trips, and 2 to 4 for each child. Suspends. errors  the children's; `remove` was not called
  Result<Void> keep_during(ChildSet children, const InodePtr& file,
                           const std::function<void()>& remove);
  /// Gives an anonymous inode of the child the name `place`; a directory also from elsewhere.
  /// False: it is none, or the child does not tell where the directory is. cost  2 round trips, for a directory 5.
  /// Suspends. errors  the child's
  Result<bool> restore(Call& call, std::size_t child, const InodePtr& object, const Loc& place);
  /// How many names the child has for the object, beside that of an anonymous inode.
  /// cost  3 round trips. Suspends. errors  the child's
  Result<std::size_t> count_names(Call& call, std::size_t child, const InodePtr& object);
  bool has_name(Call& call, std::size_t child, const InodePtr& object) {
    return count_names(call, child, object).value_or(0) > 0;
  }
  /// Removes it from the child, if it is an anonymous inode there. cost  2 round trips. Suspends. errors  the child's
  Result<Void> drop(Call& call, std::size_t child, const Gfid& gfid);
  /// Removes from all children what nobody else has any more, and names of what has others again.
  /// Gives how many names went. Suspends. errors  the children's
  /// cost  2 round trips for each child, 5 to 7 for each object
  Result<std::size_t> clean(Call& call);

 private:
  template <class Work>
  auto with_names_lock(Call& call, ChildSet children, const InodePtr& object, Work work)
      -> decltype(work());
  Result<bool> move_directory(Call& call, std::size_t child, const InodePtr& directory,
                              const Loc& place);
  Result<Void> remove_file(Call& call, std::size_t child, const Loc& place);
  Result<Void> set_aside(Call& call, std::size_t child, const Loc& place, const Gfid& gfid);
  Result<bool> keep_directory(Call& call, std::size_t child, const Loc& place, const Iatt& stat);
  /// The directory; null when the child has none. errors  the child's
  Result<InodePtr> find(Call& call, std::size_t child);
  Result<InodePtr> find_or_make(Call& call, std::size_t child);
  Result<bool> is_located_at(Call& call, std::size_t child, const InodePtr& directory,
                             const Loc& place);
  /// errors  a child's that neither has it nor says that it is not there
  Result<Answers<Lookup>> ask_others(Call& call, std::size_t child, const Loc& loc);
  Result<bool> is_named_elsewhere(Call& call, std::size_t child, const Loc& place,
                                  const Iatt& stat);
  /// True: the name is gone.
  Result<bool> clean_one(Call& call, std::size_t child, const Loc& place);
  Result<bool> clean_file(Call& call, std::size_t child, const Loc& place);
  Result<bool> clean_directory(Call& call, std::size_t child, const Loc& place, const Iatt& stat);
  Result<Void> remove_contents(Call& call, std::size_t child, const InodePtr& directory);
  std::string name() const { return std::string(anonymous_prefix).append(group_.anonymous_id()); }

  ChildGroup& group_;
};

}  // namespace ashlar::cluster
