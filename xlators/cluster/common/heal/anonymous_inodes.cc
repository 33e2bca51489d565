// Keeps objects whose name heal has removed on a brick, and restores or deletes them later.
#include "xlators/cluster/common/heal/anonymous_inodes.h"

#include <algorithm>

#include "core/keys.h"
#include "core/runtime/reached.h"
#include "protocol/cluster/stray_objects.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/lock/brick_lock.h"

namespace ashlar::cluster {

std::optional<Gfid> anonymous_directory_gfid(const ChildGroup& group) {
  std::optional<Gfid> gfid = Gfid::parse(group.anonymous_id());
  if (gfid) gfid->bytes[0] ^= 1;
  return gfid;
}

bool is_hidden_by_gfid(const ChildGroup& group, const Call& call, const Loc& loc) {
  if (call.pid == pids::self_heal || call.pid == pids::heal_info) return false;
  return (loc.is_named() ? loc.pargfid() : loc.gfid()) == anonymous_directory_gfid(group);
}

Result<InodePtr> AnonymousInodes::find(Call& call, std::size_t child) {
  Lookup look{.loc = Loc::of(group_.inodes().root(), name())};
  Result<Lookup::Reply> found = group_.wind(child, call, look);
  // The brick stopped before it had set the gfid. A lookup completes the creation.
  if (const std::optional<Gfid> gfid = anonymous_directory_gfid(group_);
      gfid && !found && found.error() == Errno::nodata) {
    look.xdata.set_gfid(keys::gfid_req, *gfid);
    found = group_.wind(child, call, look);
  }
  if (found) return group_.inodes().intern(found->stat);
  if (is_gone(found.error())) return InodePtr();
  return std::unexpected(found.error());
}

/// Creates the directory on all children, so that their root directories stay equal.
Result<InodePtr> AnonymousInodes::find_or_make(Call& call, std::size_t child) {
  TRY(InodePtr home, find(call, child));
  if (home) return home;
  const std::optional<Gfid> gfid = anonymous_directory_gfid(group_);
  if (!gfid)
    return group_.raise(Errno::inval,
                        fmt::format("volume id \"{}\" is not a UUID", group_.anonymous_id()));
  Mkdir make{.loc = Loc::of(group_.inodes().root(), name()), .mode = 0755};
  make.xdata.set_gfid(keys::gfid_req, *gfid);
  // Some children may have it already, for example from another healer.
  const Answers<Mkdir> made = group_.wind_all(group_.all(), call, make);
  if (made[child] && !*made[child] && made[child]->error() != Errno::exist)
    return std::unexpected(made[child]->error());
  TRY(home, find(call, child));
  if (!home)
    return group_.raise(Errno::again,
                        "the directory for anonymous inodes is missing after its creation");
  return home;
}

/// Whether the gfid leads to `place`. A child can have two directories with one gfid after heal has
/// recreated one.
Result<bool> AnonymousInodes::is_located_at(Call& call, std::size_t child,
                                            const InodePtr& directory, const Loc& place) {
  TRY(const Loc real, location_of_directory(group_, call, child, directory));
  return real.pargfid() == place.pargfid() && real.name == place.name;
}

Result<Answers<Lookup>> AnonymousInodes::ask_others(Call& call, std::size_t child, const Loc& loc) {
  const ChildSet others = group_.all() - ChildSet::of(child);
  Answers<Lookup> answers = group_.wind_all(others, call, Lookup{.loc = loc});
  const ChildSet sure = succeeded(answers) | without_object(answers);
  if (sure != others) return std::unexpected(most_relevant_error(answers));
  return answers;
}

Result<Void> AnonymousInodes::remove(Call& call, std::size_t child, const Loc& place,
                                     const Iatt& stat) {
  const bool may_stay = are_used() && !stat.gfid.is_null();
  // No other brick has the content of such an object. An older brick can only remove it.
  if (stat.gfid.is_null()) {
    const Result<Ipc::Reply> moved = group_.wind(child, call, strays::set_aside(place));
    if (moved) {
      reached("heal: an object without a gfid is set aside because no source has its name");
      return Void{};
    }
    const bool may_have_content = stat.is_dir() || stat.size > 0 || moved.error() == Errno::exist;
    if (may_have_content && moved.error() != Errno::opnotsupp)
      return std::unexpected(moved.error());
  }
  if (stat.is_dir()) {
    if (may_stay) {
      TRY(const bool is_kept, keep_directory(call, child, place, stat));
      if (is_kept) return Void{};
      // A child that is down may have the directory's contents elsewhere.
      if (group_.up() != group_.all()) return group_.raise(Errno::notconn);
    }
    TRY_VOID(group_.wind(child, call, Rmdir{.loc = place, .xflags = 1}));
    return Void{};
  }
  if (may_stay)
    return with_names_lock(call, ChildSet::of(child), group_.inodes().intern(stat),
                           [&] { return remove_file(call, child, place); });
  TRY_VOID(group_.wind(child, call, Unlink{.loc = place}));
  return Void{};
}

/// Runs `work` under a lock on the object's names. Without it, two healers could each remove one of
/// a file's two names, each relying on the other name.
/// cost  2 round trips. Suspends.
/// errors  the child's, those of `work`
template <class Work>
auto AnonymousInodes::with_names_lock(Call& call, ChildSet children, const InodePtr& object,
                                      Work work) -> decltype(work()) {
  BrickLock lock = BrickLock::make(group_, object, Extent::whole(ChangeType::metadata), call);
  lock.domain += ":names";
  const LockOutcome outcome = wait_lock(group_, lock, children);
  if (outcome.granted.empty()) return std::unexpected(outcome.error);
  auto result = work();
  unlock(group_, lock, outcome.granted);
  return result;
}

/// cost  2 round trips, 4 to 6 for its only name. Suspends. errors  the children's
Result<Void> AnonymousInodes::remove_file(Call& call, std::size_t child, const Loc& place) {
  TRY(const auto here, unless_gone(group_.wind(child, call, Lookup{.loc = place})));
  if (!here) return Void{};
  if (must_keep(call, child, here->stat)) return set_aside(call, child, place, here->stat.gfid);
  TRY_VOID(group_.wind(child, call, Unlink{.loc = place}));
  return Void{};
}

/// Whether the file has only one name on the child, and another child may have the file.
/// cost  0 or 1 round trip. Suspends.
bool AnonymousInodes::must_keep(Call& call, std::size_t child, const Iatt& file) {
  if (file.nlink > 1) return false;
  // Children that are down may have the file too.
  const ChildSet others = group_.all() - ChildSet::of(child);
  const Lookup look{.loc = Loc::of(group_.inodes().intern(file))};
  return without_object(group_.wind_all(others, call, look)) != others;
}

Result<Loc> AnonymousInodes::prepare_place(Call& call, std::size_t child, const Gfid& gfid) {
  TRY(const InodePtr home, find_or_make(call, child));
  Loc place = Loc::of(home, gfid.text());
  // An earlier attempt may have been interrupted before the brick set the gfid.
  if (const auto left = group_.wind(child, call, Lookup{.loc = place});
      !left && left.error() == Errno::nodata)
    TRY_VOID(group_.wind(child, call, Unlink{.loc = place}));
  return place;
}

Result<Void> AnonymousInodes::replace(Call& call, std::size_t child, const Loc& place,
                                      const Iatt& old, const Gfid& gfid,
                                      const std::function<Result<Void>(const Loc&)>& make) {
  TRY(const Loc temporary, prepare_place(call, child, gfid));
  const InodePtr& home = temporary.parent;
  TRY_VOID(make(temporary));
  const InodePtr file = group_.inodes().intern(old);
  return with_names_lock(call, ChildSet::of(child), file, [&]() -> Result<Void> {
    TRY(const Lookup::Reply here, group_.wind(child, call, Lookup{.loc = place}));
    if (are_used() && must_keep(call, child, here.stat))
      TRY_VOID(group_.wind(child, call,
                           Link{.from = Loc::of(file), .to = Loc::of(home, old.gfid.text())}));
    TRY_VOID(group_.wind(child, call, Rename{.from = temporary, .to = place}));
    return Void{};
  });
}

Result<Void> AnonymousInodes::set_aside(Call& call, std::size_t child, const Loc& place,
                                        const Gfid& gfid) {
  TRY(const InodePtr home, find_or_make(call, child));
  TRY(const Rename::Reply moved,
      group_.wind(child, call, Rename{.from = place, .to = Loc::of(home, gfid.text())}));
  // A concurrent replace() has linked the file there, and a rename between two links does nothing.
  if (moved.xdata.contains(rename_keys::kept_both))
    TRY_VOID(group_.wind(child, call, Unlink{.loc = place}));
  return Void{};
}

Result<Void> AnonymousInodes::keep_during(ChildSet children, const InodePtr& file,
                                          const std::function<void()>& remove) {
  Call call{.pid = pids::self_heal};
  // The lock keeps clean() from removing the new name as redundant.
  return with_names_lock(call, children, file, [&]() -> Result<Void> {
    for (const std::size_t child : children) {
      TRY(const InodePtr home, find_or_make(call, child));
      const auto linked = group_.wind(
          child, call, Link{.from = Loc::of(file), .to = Loc::of(home, file->gfid().text())});
      if (!linked && linked.error() != Errno::exist) return std::unexpected(linked.error());
    }
    remove();
    return Void{};
  });
}

/// Moves the directory to the hidden directory. Returns false if it must be removed instead,
/// because another directory on the child has its gfid.
/// cost  6 round trips. Suspends.
/// errors  the children's
Result<bool> AnonymousInodes::keep_directory(Call& call, std::size_t child, const Loc& place,
                                             const Iatt& stat) {
  // Even if the other children removed the directory, they may only have moved its contents.
  const InodePtr directory = group_.inodes().intern(stat);
  const Result<bool> is_it = is_located_at(call, child, directory, place);
  TRY_VOID(check_handle_was_read(is_it));
  if (is_it == false) return false;
  // move_directory() renames whatever has the name at which it has found the directory. The lock
  // keeps the caller from giving that name to another object in between.
  const auto move_aside = [&]() -> Result<Void> {
    TRY(const auto here, unless_gone(group_.wind(child, call, Lookup{.loc = place})));
    if (!here) return Void{};  // the heal of its new name has moved it
    return set_aside(call, child, place, stat.gfid);
  };
  // A damaged handle does not show that the contents are obsolete. No other heal can find such a
  // directory, and the rename gives it a new handle.
  const Result<Void> moved =
      is_it ? with_names_lock(call, ChildSet::of(child), directory, move_aside) : move_aside();
  if (moved) return true;
  // An earlier directory with the same gfid is already there, and is not empty.
  if (moved.error() == Errno::notempty || moved.error() == Errno::exist) return false;
  return std::unexpected(moved.error());
}

Result<bool> AnonymousInodes::restore(Call& call, std::size_t child, const InodePtr& object,
                                      const Loc& place) {
  if (object->is_dir())
    return with_names_lock(call, group_.up(), object,
                           [&] { return move_directory(call, child, object, place); });
  TRY(const InodePtr home, find(call, child));
  if (!home) return false;
  const auto moved = group_.wind(child, call,
                                 Rename{.from = Loc::of(home, object->gfid().text()),
                                        .to = Loc::of(place.parent, place.name)});
  if (!moved && !is_gone(moved.error())) return std::unexpected(moved.error());
  return moved.has_value();
}

/// After an interrupted rename, the bricks have a directory under two names. Two healers, each
/// propagating one name, would move it back and forth. The second healer therefore checks that
/// another child still has the name, and otherwise leaves the directory alone.
Result<bool> AnonymousInodes::move_directory(Call& call, std::size_t child,
                                             const InodePtr& directory, const Loc& place) {
  const Answers<Lookup> others =
      group_.wind_all(group_.up() - ChildSet::of(child), call, Lookup{.loc = place});
  const bool is_wanted = std::ranges::any_of(others, [&](const auto& one) {
    return one && *one && (*one)->stat.gfid == directory->gfid();
  });
  const ChildSet known = succeeded(others) | without_object(others);
  if (!is_wanted && known != group_.all() - ChildSet::of(child))
    return group_.raise(Errno::notconn);
  if (!is_wanted) return true;
  const Result<Loc> there = location_of_directory(group_, call, child, directory);
  TRY_VOID(check_handle_was_read(there));
  if (!there) return false;  // the caller creates a new directory instead
  TRY_VOID(
      group_.wind(child, call, Rename{.from = *there, .to = Loc::of(place.parent, place.name)}));
  return true;
}

Result<std::size_t> AnonymousInodes::count_names(Call& call, std::size_t child,
                                                 const InodePtr& object) {
  TRY(const auto there, unless_gone(group_.wind(child, call, Lookup{.loc = Loc::of(object)})));
  if (!there) return 0;
  const std::size_t names = there->stat.is_dir() ? 1 : there->stat.nlink;
  TRY(const InodePtr home, find(call, child));
  if (!home || names == 0) return names;
  const auto anonymous =
      group_.wind(child, call, Lookup{.loc = Loc::of(home, object->gfid().text())});
  if (anonymous) return names - 1;
  if (!is_gone(anonymous.error())) return std::unexpected(anonymous.error());
  return names;
}

Result<Void> AnonymousInodes::drop(Call& call, std::size_t child, const Gfid& gfid) {
  TRY(const InodePtr home, find(call, child));
  if (!home) return Void{};
  TRY_VOID(unless_gone(group_.wind(child, call, Unlink{.loc = Loc::of(home, gfid.text())})));
  return Void{};
}

// --- Cleaning -----------------------------------------------------------------------------------

Result<std::size_t> AnonymousInodes::clean(Call& call) {
  std::size_t removed = 0;
  if (!can_replace() || group_.up() != group_.all()) return removed;
  std::vector<InodePtr> homes(group_.size());
  for (const std::size_t child : group_.all()) {
    TRY(homes[child], find(call, child));
  }
  if (std::ranges::none_of(homes, &InodePtr::operator bool)) return removed;
  for (const std::size_t child : group_.all()) {
    // A child may have been down when the others got their hidden directory.
    if (!homes[child]) {
      TRY(homes[child], find_or_make(call, child));
    }
    const InodePtr& home = homes[child];
    TRY(const std::vector<std::string> entries, names_on(group_, call, home, child));
    for (const std::string& entry : entries) {
      if (this_fiber::stopping()) return group_.raise(Errno::canceled);
      const Result<bool> cleaned = clean_one(call, child, Loc::of(home, entry));
      if (!cleaned && !is_gone(cleaned.error()))
        group_.log().info("{} keeps anonymous inode {} until the next sweep: {}",
                          group_[child].xlator->name(), entry, describe(cleaned.error()));
      removed += cleaned.value_or(false);
    }
  }
  return removed;
}

/// Whether another child has the object by a name that is not that of an anonymous inode.
Result<bool> AnonymousInodes::is_named_elsewhere(Call& call, std::size_t child, const Loc& place,
                                                 const Iatt& stat) {
  TRY(const Answers<Lookup> others, ask_others(call, child, Loc::of(group_.inodes().intern(stat))));
  ChildSet having = succeeded(others);
  // A brick that was killed may have kept a file's handle and no name.
  for (const std::size_t other : succeeded(others))
    if (!stat.is_dir() && (*others[other])->stat.nlink == 0) having.remove(other);
  if (having.empty()) return false;
  TRY(const Answers<Lookup> anonymous, ask_others(call, child, place));
  for (const std::size_t other : having& succeeded(anonymous))
    if (stat.is_dir() || (*others[other])->stat.nlink <= 1) having.remove(other);
  return !having.empty();
}

/// errors  noent: the anonymous inode is already gone · the children's
Result<bool> AnonymousInodes::clean_one(Call& call, std::size_t child, const Loc& place) {
  TRY(const Lookup::Reply here, group_.wind(child, call, Lookup{.loc = place}));
  if (here.stat.is_dir()) return clean_directory(call, child, place, here.stat);
  return with_names_lock(call, ChildSet::of(child), group_.inodes().intern(here.stat),
                         [&] { return clean_file(call, child, place); });
}

Result<bool> AnonymousInodes::clean_file(Call& call, std::size_t child, const Loc& place) {
  TRY(const Lookup::Reply here, group_.wind(child, call, Lookup{.loc = place}));
  if (here.stat.nlink <= 1) {
    TRY(const bool is_alive, is_named_elsewhere(call, child, place, here.stat));
    if (is_alive) return false;  // heal is about to give it a name
  }
  TRY_VOID(group_.wind(child, call, Unlink{.loc = place}));
  return true;
}

Result<bool> AnonymousInodes::clean_directory(Call& call, std::size_t child, const Loc& place,
                                              const Iatt& stat) {
  const InodePtr directory = group_.inodes().intern(stat);
  TRY(const bool is_it, is_located_at(call, child, directory, place));
  if (!is_it) {
    // The directory was recreated meanwhile, and the gfid now leads to the new one.
    TRY_VOID(group_.wind(child, call, Rmdir{.loc = place, .xflags = 1}));
    return true;
  }
  TRY(const bool is_alive, is_named_elsewhere(call, child, place, stat));
  if (is_alive) return false;
  TRY_VOID(remove_contents(call, child, directory));
  TRY_VOID(group_.wind(child, call, Rmdir{.loc = place}));
  return true;
}

/// Empties a directory that the other children no longer have. They may only have moved its
/// entries, so each entry goes through remove().
Result<Void> AnonymousInodes::remove_contents(Call& call, std::size_t child,
                                              const InodePtr& directory) {
  TRY(const std::vector<std::string> entries, names_on(group_, call, directory, child));
  for (const std::string& entry : entries) {
    if (this_fiber::stopping()) return group_.raise(Errno::canceled);
    // An interrupted creation leaves an object without a gfid.
    Lookup look{.loc = Loc::of(directory, entry)};
    look.xdata.set_int(keys::gfidless_lookup, 1);
    TRY(const auto found, unless_gone(group_.wind(child, call, look)));
    if (!found) continue;
    TRY_VOID(remove(call, child, look.loc, found->stat));
  }
  return Void{};
}

}  // namespace ashlar::cluster
