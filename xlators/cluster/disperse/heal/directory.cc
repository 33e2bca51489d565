// Heals the entries of a directory.
#include <fcntl.h>

#include <limits>
#include <map>
#include <set>
#include <span>

#include "core/reached.h"
#include "protocol/cluster/stray_objects.h"
#include "protocol/fops/gone.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/identity.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/disperse/directory_state.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {
namespace {

/// Whether this is a linkto file of distribute.
bool is_linkto(const Iatt& stat) { return stat.is_regular() && (stat.mode & 07777) == S_ISVTX; }

ChildSet with_null_gfid(const Answers<Lookup>& answers) {
  ChildSet found;
  for (const std::size_t child : succeeded(answers))
    if ((*answers[child])->stat.gfid.is_null()) found.add(child);
  return found;
}

/// Those of `candidates` that have the object to which the name leads on the most bricks. Stale
/// bricks count too: while the others were down, clients may have changed a file that these have.
ChildSet with_commonest_object(const Answers<Lookup>& answers, ChildSet candidates) {
  const auto object_on = [&](std::size_t child) { return identity_of((*answers[child])->stat); };
  ChildSet having;
  for (const std::size_t child : succeeded(answers))
    for (const std::size_t candidate : candidates)
      if (object_on(child) == object_on(candidate)) having.add(child);
  return most_alike(having, object_on) & candidates;
}

}  // namespace

Result<Healed> Healer::heal_name(const Call& caller, const InodePtr& parent,
                                 const std::string& entry) {
  const InodePtr keep = parent;
  Call call = own_call(caller);
  Shield shield;
  TRY(HeldLockPtr acquired, locks_.acquire(parent, {}, call, false));
  if (needs_name_recovery(group_, *acquired)) {
    locks_.release(acquired);
    TRY_VOID(recover_name(call, Loc::of(parent, entry)));
    TRY(acquired, locks_.acquire(parent, {}, call, false));
  }
  const LockRef held(locks_, std::move(acquired));
  const Turn turn(good_bricks_.state(*parent).names, Extent::of_names({entry}));
  return heal_locked_name(call, *held, Loc::of(parent, entry));
}

/// The names that do not lead to the same object on all bricks.
struct Healer::DifferingNames {
  /// Names that share an object with another such name, as after an interrupted rename.
  std::vector<std::string> linked;
  std::vector<std::string> single;
  std::size_t size() const { return linked.size() + single.size(); }
};

/// errors  the bricks'
Result<Healer::DifferingNames> Healer::differing_names(Call& call, const InodePtr& directory,
                                                       ChildSet bricks) {
  struct Seen {
    std::set<Gfid> gfids;
    std::set<std::uint32_t> types;
    std::size_t count = 0;
  };
  std::map<std::string, Seen> names;
  const auto add = [&](const DirEntry& entry) {
    if (is_private(*directory, entry.name)) return;
    Seen& seen = names[entry.name];
    ++seen.count;
    seen.gfids.insert(entry.stat.gfid);
    seen.types.insert(entry.stat.type());
  };
  const auto listed = parallel(bricks, [&](std::size_t child) -> Result<Void> {
    return cluster::visit_entries_on(group_, call, directory, child, add);
  });
  for (const Result<Void>& one : listed) TRY_VOID(one);
  std::erase_if(names, [&](const auto& entry) {
    const Seen& seen = entry.second;
    return seen.count == bricks.size() && seen.gfids.size() == 1 && seen.types.size() == 1 &&
           !seen.gfids.begin()->is_null();
  });
  std::map<Gfid, std::size_t> uses;
  for (const auto& [name, seen] : names)
    for (const Gfid& gfid : seen.gfids) ++uses[gfid];
  DifferingNames odd;
  for (const auto& [name, seen] : names) {
    const bool is_single =
        std::ranges::all_of(seen.gfids, [&](const Gfid& gfid) { return uses[gfid] == 1; });
    (is_single ? odd.single : odd.linked).push_back(name);
  }
  return odd;
}

Result<bool> Healer::has_differing_names(Call& call, const InodePtr& directory, ChildSet bricks) {
  TRY(const DifferingNames names, differing_names(call, directory, bricks));
  return names.size() > 0;
}

/// Calls `work` for each name, and returns the worst outcome. Names run concurrently, because each
/// mostly waits for bricks. Linked names run one at a time, because their outcomes depend on each
/// other. Suspends.
Result<Healed> Healer::for_each(const DifferingNames& names,
                                const std::function<Result<Healed>(const std::string&)>& work) {
  Healed worst = Healed::clean;
  const auto work_on = [&](const std::vector<std::string>& some,
                           std::size_t at_a_time) -> Result<Void> {
    for (std::size_t done = 0; done < some.size(); done += at_a_time) {
      if (this_fiber::stopping()) return group_.raise(Errno::canceled);
      const std::size_t count = std::min(at_a_time, some.size() - done);
      for (const Result<Healed>& one : parallel(std::span(some).subspan(done, count), work)) {
        TRY(const Healed healed, one);
        worst = worse(worst, healed);
      }
    }
    return Void{};
  };
  TRY_VOID(work_on(names.linked, 1));
  TRY_VOID(work_on(names.single, 8));
  return worst;
}

/// If many names differ, heals them while clients keep working. Only the names that changed
/// meanwhile are then healed under the directory's lock.
Result<Healed> Healer::heal_names(Call& call, const InodePtr& directory, const Inspection& found) {
  constexpr std::size_t any = std::numeric_limits<std::size_t>::max();
  const std::size_t few = group_.options().heals_at_once ? 32 : 0;
  TRY_VOID(recover_directory(call, directory, found));
  TRY(const std::optional<Healed> healed, heal_directory_locked(call, directory, found, few));
  if (healed) return *healed;
  return with_healer_lock(call, directory, [&]() -> Result<Healed> {
    const ChildSet having = inspect(call, directory).having;
    TRY(const DifferingNames names, differing_names(call, directory, having));
    TRY_VOID(for_each(names, [&](const std::string& entry) {
      between_steps(*directory, 0);
      return heal_name(call, directory, entry);
    }));
    locks_.close_and_wait(*directory);
    TRY(const std::optional<Healed> rest, heal_directory_locked(call, directory, found, any));
    return worse(rest.value_or(Healed::incomplete), Healed::healed);
  });
}

/// Heals the directory under a single lock. Returns nothing if more than `most` names differ.
/// cost  6 round trips, and those of heal_locked_name() for each name. Suspends.
Result<std::optional<Healed>> Healer::heal_directory_locked(Call& call, const InodePtr& directory,
                                                            const Inspection& found,
                                                            std::size_t most) {
  Shield shield;
  HeldLock held(group_, directory, {}, call);
  TRY_VOID(held.begin(false));
  const auto work = [&]() -> Result<std::optional<Healed>> {
    if (was_healed(held, found)) return Healed::clean;
    TRY(const DifferingNames names, differing_names(call, directory, held.locked()));
    if (names.size() > most) return std::nullopt;
    TRY(const Healed worst, for_each(names, [&](const std::string& entry) {
          return heal_locked_name(call, held, Loc::of(directory, entry));
        }));
    ChildSet right = worst == Healed::incomplete ? ChildSet() : held.locked();
    // A brick that counts as up to date must keep all synced names through a power loss.
    const Fsyncdir sync{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY)};
    right -= failed(group_.wind_all(right - held.members(), call, sync));
    TRY(const Healed healed, finish(call, held, ask_attributes(call, held), {.right = right}));
    return names.size() == 0 ? healed : worse(healed, Healed::healed);
  };
  const Result<std::optional<Healed>> outcome = work();
  held.end();
  return outcome;
}

/// The bricks that have an object, under any name.
struct Healer::Holders {
  ChildSet all;                  ///< These have it, or may have it.
  ChildSet answered;             ///< These reported their xattrs.
  std::vector<EcXattrs> xattrs;  ///< Indexed by child.
};

/// `same` are the bricks that have the object under the name that was looked up in `answers`.
/// cost  0 or 1 round trip. Suspends.
Healer::Holders Healer::find_holders(Call& call, const HeldLock& held, const InodePtr& object,
                                     const Answers<Lookup>& answers, ChildSet same) {
  Holders found{.all = same, .answered = same, .xattrs = std::vector<EcXattrs>(group_.size())};
  Lookup look{.loc = Loc::of(object)};
  EcXattrs::request(look.xdata);
  const ChildSet asked = held.locked() - same;
  const Answers<Lookup> others = group_.wind_all(asked, call, look);
  found.all |= asked - without_object(others);
  found.answered |= succeeded(others);
  for (const std::size_t child : found.answered)
    found.xattrs[child] =
        EcXattrs::read((same.contains(child) ? *answers[child] : *others[child])->xdata);
  return found;
}

/// Whether enough fragments are consistent; stale fragments do not count.
///
/// If one of `witnesses` has carried out the file's removal, a rollback does not count: the removal
/// may be completed, but the file must not stay without its acknowledged writes.
/// cost  0, or 2 round trips if a change is under way, or was interrupted. Suspends.
/// errors  as can_lock()
Result<bool> Healer::is_decodable(const Call& call, const InodePtr& file, const Holders& holders,
                                  ChildSet witnesses) {
  if (!group_.is_being_removed(witnesses - holders.all, holders.answered, holders.xattrs) &&
      group_.is_enough(most_that_fit(holders.answered, holders.xattrs)))
    return true;
  return can_lock(call, file, holders.all, witnesses);
}

/// Whether the file has enough consistent fragments after the repairs that its lock makes.
/// cost  2 round trips, and those of the repairs. Suspends.
/// errors  the lock's, unless all `holders` have answered and too few of them agree
Result<bool> Healer::can_lock(const Call& call, const InodePtr& file, ChildSet holders,
                              ChildSet witnesses) {
  HeldLock held(group_, file, {}, call);
  held.set_witnesses(witnesses);
  const Result<Void> begun = held.begin(false);
  if (begun) held.end();
  if (!begun && (begun.error() != Errno::io || !held.answered().contains(holders)))
    return std::unexpected(begun.error());
  return begun.has_value();
}

/// Each brick creates the directories of the trash by itself, without the parent's lock. One that
/// only `source` has found may therefore belong to a deletion that the others are about to make. It
/// has no version, and unlike after an interrupted rename, no brick has it under another path.
/// cost  0 or 2 round trips. Suspends.
/// errors  a brick's
Result<bool> Healer::is_new_in_trash(Call& call, ChildSet bricks, std::size_t source,
                                     const Lookup::Reply& directory) {
  if (!directory.stat.is_dir() || !EcXattrs::read(directory.xdata).version.is_zero()) return false;
  constexpr KeyName path_key{"glusterfs.ancestry.path"};
  const auto ask_path = [&](const Gfid& gfid) {
    return Getxattr{.loc = Loc::of(group_.inodes().intern(gfid, S_IFDIR)),
                    .name_ = std::string(path_key.text)};
  };
  const auto top = group_.wind(source, call, ask_path(trash::folder_gfid));
  TRY_VOID(cluster::check_handle_was_read(top));
  if (!top) return false;  // the trash has never been on
  const std::string prefix = std::string(top->dict.get_text(path_key).value_or("/")) + '/';
  const Answers<Getxattr> answers = group_.wind_all(bricks, call, ask_path(directory.stat.gfid));
  for (const std::size_t child : failed(answers))
    TRY_VOID(cluster::check_handle_was_read(*answers[child]));
  std::set<std::string_view> paths;
  for (const std::size_t child : succeeded(answers))
    paths.insert((*answers[child])->dict.get_text(path_key).value_or(""));
  return paths.size() == 1 && paths.begin()->starts_with(prefix);
}

/// cost  1 round trip. Suspends.
/// errors  that of a locked brick which neither finds the name nor reports it absent
Result<Answers<Lookup>> Healer::look_at_name(Call& call, const HeldLock& held, const Loc& place) {
  Lookup look{.loc = place};
  look.xdata.set_int(ashlar::keys::gfidless_lookup, 1);
  look.xdata.set_int(ashlar::keys::mdata, 1);
  EcXattrs::request(look.xdata);
  Answers<Lookup> answers = group_.wind_all(held.locked(), call, look);
  if ((succeeded(answers) | without_object(answers)) != held.locked())
    return std::unexpected(group_.relevant_error(answers));
  return answers;
}

/// Heals one name; the caller holds the directory's lock. The lock's members are the sources,
/// unless they are outdated: a name that no source has is removed. If the members differ, a change
/// was interrupted, and the object stays if enough bricks have it.
Result<Healed> Healer::heal_locked_name(Call& call, const HeldLock& held, const Loc& place) {
  TRY(const Answers<Lookup> answers, look_at_name(call, held, place));
  ChildSet having = succeeded(answers);
  const auto stat = [&](std::size_t child) -> const Iatt& { return (*answers[child])->stat; };
  const ChildSet members = group_.prefer_verified(held.members());
  if (!group_.is_enough(members)) return Healed::incomplete;
  const ChildSet gfidless = with_null_gfid(answers);
  having -= gfidless;
  const Gfid gfid = group_.is_enough(having) ? stat(having.front()).gfid : Gfid::null();
  // Such an object must not keep a name of the volume or a directory from being healed.
  const bool is_in_the_way = !gfid.is_null() || !held.is_complete() || held.has_doubt();
  for (const std::size_t child : gfidless)
    if (!is_in_the_way || !group_.wind(child, call, strays::set_aside(place, gfid)))
      TRY_VOID(remove_without_gfid(call, child, place, stat(child)));
  const ChildSet unfilled = unfilled_in(held);
  const ChildSet witnesses = (members - unfilled).empty() ? members : members - unfilled;
  ChildSet current = members - outdated_in(group_, held);
  current -= behind_in(held, current);
  ChildSet candidates = having & (current.empty() ? members : current), same;
  bool is_kept = false;
  // After an interrupted rename, the file that was to be replaced may already be lost. The other
  // file then gets the name.
  while (!is_kept && !candidates.empty()) {
    same = with_commonest_object(answers, candidates);
    candidates -= same;
    is_kept = true;
    if (same.contains(witnesses)) break;
    const InodePtr object = group_.inodes().intern(stat(same.front()));
    Holders holders{.all = same};
    if (!object->is_dir()) holders = find_holders(call, held, object, answers, same);
    // With the bricks that are down, either outcome may have been acknowledged.
    const ChildSet down = group_.all() - held.locked();
    const bool may_exist = group_.is_enough(holders.all | down);
    const bool may_be_gone = group_.is_enough((members - same) | down);
    // Empty fragments would make a file that was never synced pass for one that has been damaged.
    const bool needs_absent = !group_.is_enough(holders.all) && needs_name_recovery(group_, held);
    if (may_exist && (may_be_gone || needs_absent) && !down.empty()) return Healed::incomplete;
    is_kept = may_exist || (object->is_dir() && !may_be_gone);
    if (!is_kept) {
      TRY(is_kept, is_new_in_trash(call, held.locked(), same.front(), **answers[same.front()]));
    }
    // An interrupted removal may have left too few fragments, unless bricks that are down have
    // more. The only evidence of a removal is an up-to-date brick that lacks the file.
    const ChildSet removers = current - unfilled - holders.all;
    if (!is_kept || !stat(same.front()).is_regular() || removers.empty()) continue;
    const Result<bool> is_readable = is_decodable(call, object, holders, removers);
    // A file that may be lost must not take the name from another file.
    if (!is_readable && !candidates.empty()) return Healed::incomplete;
    if (is_readable == false) {
      if (!down.empty()) return Healed::incomplete;
      is_kept = false;
      group_.log().error(
          "{}: an interrupted unlink or rename left too few consistent fragments of <gfid:{}>; the "
          "name is removed",
          describe(place), object->gfid().text());
    }
  }
  if (!is_kept) {
    for (const std::size_t child : having) TRY_VOID(remove_name(call, child, place, stat(child)));
    return (having | gfidless).empty() ? Healed::clean : Healed::healed;
  }
  return propagate_name(call, held, place, answers, same.front());
}

/// Makes the name lead to the object of `source` on all locked bricks. `answers` are those of the
/// name's lookup; objects without a gfid are already removed. Suspends.
Result<Healed> Healer::propagate_name(Call& call, const HeldLock& held, const Loc& place,
                                      const Answers<Lookup>& answers, std::size_t source) {
  const auto stat = [&](std::size_t child) -> const Iatt& { return (*answers[child])->stat; };
  const ChildSet having = succeeded(answers) - with_null_gfid(answers);
  ChildSet with_object;
  for (const std::size_t child : having)
    if (identity_of(stat(child)) == identity_of(stat(source))) with_object.add(child);
  // A brick with another object can lack the name for a moment, or until the next heal if this one
  // is interrupted. These bricks come last, so that too few lack the name to prove its absence.
  std::vector<std::size_t> sinks;
  for (const ChildSet some : {held.locked() - having, having - with_object})
    for (const std::size_t child : some) sinks.push_back(child);
  Healed outcome = Healed::clean;
  for (const std::size_t child : sinks) {
    const auto make_at = [&](const Loc& name) {
      return make(call, child, name, source, **answers[source], with_object,
                  !unfilled_in(held).empty());
    };
    // Clients list the directory on any member, so a member's file is replaced in one step.
    const bool replaces = (having & held.members()).contains(child) && anonymous_.can_replace() &&
                          !stat(child).is_dir() && !stat(source).is_dir() &&
                          stat(child).gfid != stat(source).gfid;
    if (having.contains(child) && !replaces) TRY_VOID(remove_name(call, child, place, stat(child)));
    TRY(const bool has_room, drop_other_type(call, child, stat(source)));
    if (has_room && replaces) {
      TRY_VOID(anonymous_.replace(call, child, place, stat(child), stat(source).gfid, make_at));
      TRY_VOID(advance_ctime_of_removed(group_, call, child, stat(child)));
    } else if (has_room) {
      TRY_VOID(make_at(place));
    }
    outcome = worse(outcome, has_room ? Healed::healed : Healed::incomplete);
  }
  return outcome;
}

/// cost  as AnonymousInodes::remove; 2 round trips more for a file with other names. Suspends.
Result<Void> Healer::remove_name(Call& call, std::size_t child, const Loc& place,
                                 const Iatt& stat) {
  TRY_VOID(anonymous_.remove(call, child, place, stat));
  return advance_ctime_of_removed(group_, call, child, stat);
}

/// A symbolic link, device or pipe shares its gfid with its linkto file, and one may have replaced
/// the other while the child was down. Drops the wrong one from the anonymous inodes. Returns false
/// if the child still has it under other names, which must be healed first.
/// cost  0 for other objects, else 1 to 4 round trips. Suspends.
Result<bool> Healer::drop_other_type(Call& call, std::size_t child, const Iatt& right) {
  if (right.is_dir() || (right.is_regular() && !is_linkto(right))) return true;
  const auto has_room = [&]() -> Result<bool> {
    const auto there =
        group_.wind(child, call, Lookup{.loc = Loc::of(group_.inodes().intern(right))});
    if (there) return there->stat.type() == right.type();
    if (is_gone(there.error())) return true;
    return std::unexpected(there.error());
  };
  TRY(const bool had_room, has_room());
  if (had_room) return true;
  TRY_VOID(anonymous_.drop(call, child, right.gfid));
  return has_room();
}

/// Removes what a creation left that was interrupted before it set the gfid, and so was never
/// acknowledged. Data that was put on the brick by hand is no fragment, and stays.
/// cost  1 round trip. Suspends. errors  io: the object holds data
Result<Void> Healer::remove_without_gfid(Call& call, std::size_t child, const Loc& place,
                                         const Iatt& stat) {
  Result<Void> removed = Void{};
  if (stat.is_dir()) {
    if (const auto gone = group_.wind(child, call, Rmdir{.loc = place}); !gone)
      removed = std::unexpected(gone.error());
  } else if (stat.is_regular() && stat.size > 0) {
    removed = std::unexpected(Error(Errno::notempty));
  } else if (const auto gone = group_.wind(child, call, Unlink{.loc = place}); !gone) {
    removed = std::unexpected(gone.error());
  }
  if (removed || removed.error() != Errno::notempty) return removed;
  return group_.raise(Errno::io,
                      fmt::format("{}: {} has data under this name that was not made by the "
                                  "volume: move it out of the brick, and copy it to a mount under "
                                  "another name",
                                  describe(place), group_[child].xlator->name()));
}

/// Creates the name on `child`. A new object has no version, and is filled when heal reaches the
/// object itself; the bricks in `having` list it in their heal index for that.
/// cost  3 to 7 round trips. Suspends.
Result<Void> Healer::make(Call& call, std::size_t child, const Loc& place, std::size_t source,
                          const Lookup::Reply& right, ChildSet having, bool is_parent_unfilled) {
  const Iatt& stat = right.stat;
  const InodePtr object = group_.inodes().intern(stat);
  // If two directories give the file a name on this brick at once, the second must create a link.
  const Turn turn(good_bricks_.state(*object).making, Extent::whole(ChangeType::entry));
  const Loc known = Loc::of(object);
  Lookup look{.loc = known};
  look.xdata.set_int(ashlar::keys::unlinked_lookup, 1);
  const Result<Lookup::Reply> found = group_.wind(child, call, look);
  TRY_VOID(cluster::check_handle_was_read(found));
  const bool is_there = found && found->stat.nlink > 0;
  // An unlinked file that clients hold open is intact, so link it again. GlusterFS's bricks refuse.
  if (found && !is_there && !is_linkto(stat) &&
      group_.wind(child, call, Link{.from = known, .to = place}))
    return settle_ctime(group_, call, child, found->stat, right);
  if (is_there) {
    TRY(const bool is_moved, anonymous_.restore(call, child, object, place));
    if (is_moved) return settle_ctime(group_, call, child, found->stat, right);
  }
  const bool has_content = stat.is_regular() || stat.is_dir();
  // A directory that cannot be located is recreated too.
  if (!is_there || stat.is_dir()) {
    Xattrop op{.loc = known, .flags = XattropFlags::add64};
    op.dict.set_bytes(keys::dirty, encode(Counters{.data = has_content ? 1u : 0u, .metadata = 1}));
    if (succeeded(group_.wind_all(having, call, op)) != having) return group_.raise(Errno::notconn);
    good_bricks_.forget(*object);
  }
  Dict xdata;
  if (stat.is_regular()) {
    xdata.set_bytes(keys::config, group_.config());
    xdata.set_bytes(keys::size, encode(std::uint64_t{0}));
  }
  if (!stat.is_link()) xdata.set_bytes(keys::version, encode(Counters{}));
  if (has_content && is_parent_unfilled)
    xdata.set_bytes(keys::dirty, encode(Counters{.data = unfilled_bit, .metadata = 0}));
  xdata.set_gfid(ashlar::keys::gfid_req, stat.gfid);
  Call owner = cluster::as_owner(call, stat);
  if (stat.is_dir()) {
    TRY_VOID(
        group_.wind(child, owner, Mkdir{.loc = place, .mode = stat.mode & 07777, .xdata = xdata}));
  } else if (stat.is_link() && !is_there) {
    TRY(const Readlink::Reply target,
        group_.wind(source, call, Readlink{.loc = known, .size = 4096}));
    TRY_VOID(
        group_.wind(child, owner, Symlink{.loc = place, .linkname = target.path, .xdata = xdata}));
  } else if (is_there) {
    TRY_VOID(group_.wind(child, call, Link{.from = known, .to = place}));
    TRY_VOID(settle_ctime(group_, call, child, found->stat, right));
  } else {
    TRY_VOID(add_linkto(group_, call, source, stat, xdata));
    TRY_VOID(group_.wind(
        child, owner,
        Mknod{.loc = place, .dev = stat.device(), .mode = stat.mode, .xdata = std::move(xdata)}));
  }
  reached("disperse heal: a missing name is created");
  on_created(place.pargfid(), stat);
  // Files and directories get their times with their content. Nothing would show that others lack
  // them.
  if (!has_content && !is_there) copy_times(group_, call, object, source, ChildSet::of(child));
  return Void{};
}

}  // namespace ashlar::disperse
