// Heals one name of a directory by creating, removing or replacing it.
#include "core/check.h"
#include "core/graph.h"
#include "core/reached.h"
#include "protocol/cluster/stray_objects.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/replicate/heal/contested_removal.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/transaction/new_entry.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {
namespace {

/// Fails unless each of `present` has either found the name or reported it absent.
Result<Void> check_name_known(const Group& group, const Answers<Lookup>& answers,
                              ChildSet present) {
  for (const std::size_t child : present) {
    if (!answers[child]) return group.raise(Errno::notconn);
    const Result<Lookup::Reply>& answer = *answers[child];
    if (!answer && !is_gone(answer)) return std::unexpected(answer.error());
  }
  return Void{};
}

/// The children on which the name leads to another object than on the first of `right`.
ChildSet with_other_object(const ReplicaStates& seen, ChildSet having, ChildSet right) {
  ChildSet others;
  for (const std::size_t child : having)
    if (right.empty() || seen[child]->stat.gfid != seen[right.front()]->stat.gfid)
      others.add(child);
  return others;
}

/// A directory must have the same gfid on all subvolumes. This asks the bricks of the other sets
/// directly, because a lookup in such a set could wait for a lock. Suspends.
bool is_only_in_this_set(const Group& group, Call& call, const Loc& place) {
  for (const std::unique_ptr<Xlator>& set : group.xlator().graph().xlators()) {
    if (set.get() == &group.xlator() ||
        (set->type() != "cluster/replicate" && set->type() != "cluster/disperse"))
      continue;
    for (Xlator* brick : set->children()) {
      Lookup look{.loc = place};
      look.xdata.set_int(keys::gfidless_lookup, 1);
      if (!is_gone(brick->fop(call, look))) return false;
    }
  }
  return true;
}

}  // namespace

Result<Healed> Healer::heal_name(const Call& caller, const InodePtr& parent,
                                 const std::string& entry, const HealRequest& request) {
  const Loc place = Loc::of(parent, entry);
  const ChildSet present = this->present(request);
  if (present.empty()) return Healed::incomplete;
  std::optional<RenamedFile> renamed;
  const Result<Healed> outcome = lock_and_heal_name(caller, place, present, request,
                                                    request.is_prerequisite ? nullptr : &renamed);
  return renamed ? heal_name_after(caller, *renamed, place, present, request) : outcome;
}

/// Heals the other names of the file, and then `place`. The caller holds no lock on a name.
/// errors  a child's
Result<Healed> Healer::heal_name_after(const Call& caller, const RenamedFile& renamed,
                                       const Loc& place, ChildSet present,
                                       const HealRequest& request) {
  const std::uint32_t generation = group_.generation();
  TRY_VOID(heal_names_of(caller, renamed));
  if (group_.generation() != generation) return Healed::incomplete;
  return lock_and_heal_name(caller, place, present, request, nullptr);
}

Result<Healed> Healer::lock_and_heal_name(const Call& caller, const Loc& place, ChildSet present,
                                          const HealRequest& request, Awaited awaited) {
  locks_.close(*place.parent, ChangeType::entry);
  Call call = own_call(caller);
  BrickLock lock = BrickLock::make(group_, place.parent, Extent::of_names({place.name}), call);
  if (!lock_all(lock, present, false)) return Healed::incomplete;
  Inspection directory = look(call, Loc::of(place.parent), {}, present);
  if (request.op == HealOp::none && needs_name_recovery(directory.seen, group_.arbiters())) {
    unlock_all(lock, present);
    TRY_VOID(recover_name(call, place, present));
    if (!lock_all(lock, present, false)) return Healed::incomplete;
    directory = look(call, Loc::of(place.parent), {}, present);
  }
  const Result<Healed> outcome = heal_locked_name(call, place, look_at_name(call, place, present),
                                                  directory, request, awaited);
  unlock_all(lock, present);
  return outcome;
}

/// cost  1 round trip. Suspends.
Healer::Inspection Healer::look_at_name(Call& call, const Loc& place, ChildSet present) {
  Dict xdata;
  xdata.set_int(keys::gfidless_lookup, 1);
  xdata.set_int(keys::mdata, 1);
  return look(call, place, xdata, present);
}

/// The children that decide a name.
struct Healer::Authorities {
  ChildSet children;
  ChildSet rivals;    ///< Those of `children` that count only for their unique object.
  ChildSet renamers;  ///< The sources whose interrupted rename can still win.
};

/// Returns the directory's `sources`, unless a rule for interrupted changes applies. Returns
/// nothing if the name must wait for children that are down. Suspends.
/// errors  a child's
Result<std::optional<Healer::Authorities>> Healer::find_authorities(Call& call, const Loc& place,
                                                                    const Inspection& found,
                                                                    const Inspection& directory,
                                                                    ChildSet sources,
                                                                    const HealRequest& request) {
  const ChildSet present = directory.present, having = succeeded(found.answers);
  ChildSet authorities = sources.empty() ? present : sources, most, rivals, renamers;
  if (request.op == HealOp::none) {
    TRY(most, with_changed_file(call, found, directory, authorities));
    if (most.empty()) renamers = sources;
  }
  if (most.empty()) {
    TRY(most, carried_out_by_most(call, found, directory, authorities));
  }
  if (!most.empty()) authorities = most;
  TRY(const ChildSet keepers, keep_directory(call, found, directory, authorities));
  if (!keepers.empty()) {
    if (!group_.quorum().may_heal(keepers)) return std::nullopt;
    authorities = keepers;
  }
  const ChildSet removers = removed_deciding_replica(call, found, directory, sources);
  if (!removers.empty()) authorities = removers;
  if (is_file_of_arbiter_void(call, found, directory, sources)) authorities = present - having;
  if (present != group_.all()) {
    TRY(bool waits, needs_all_children(call, found, directory, authorities));
    if (!waits && most.empty()) {
      TRY(waits, may_be_carried_out(call, place, found, directory, authorities & having));
    }
    if (waits) return std::nullopt;
  } else if (authorities == sources) {
    TRY(rivals, with_unique_object(call, place, found, directory, authorities));
  }
  return Authorities{.children = authorities | rivals, .rivals = rivals, .renamers = renamers};
}

/// The caller has locked the name. The directory's sources are trusted: a name that none of them
/// has is removed.
/// errors  a child's
Result<Healed> Healer::heal_locked_name(Call& call, const Loc& place, const Inspection& found,
                                        const Inspection& directory, const HealRequest& request,
                                        Awaited awaited) {
  const auto direction = this->direction(directory, ChangeType::entry);
  if (!direction) return Healed::incomplete;
  const ChildSet present = directory.present, having = succeeded(found.answers);
  TRY_VOID(check_name_known(group_, found.answers, present));
  TRY(const auto chosen,
      find_authorities(call, place, found, directory, direction->sources, request));
  if (!chosen) return Healed::incomplete;
  if (present != group_.all()) TRY_VOID(record_name(call, place, directory));
  ChildSet authorities = chosen->children;
  if ((authorities & having).empty()) {
    TRY(const bool waits, must_wait(call, found, directory, authorities, awaited));
    if (waits) return Healed::incomplete;
    return having.empty() ? Healed::clean : remove_unless_last(call, place, found, directory);
  }
  // The remains of an interrupted creation are removed if another brick has a complete object.
  const ChildSet made = authorities & found.with_gfid();
  if (made.empty()) {
    TRY_VOID(resolve_gfidless(call, place, found, directory, request));
    return heal_locked_name(call, place, look_at_name(call, place, present), directory, request,
                            awaited);
  }
  const ChildSet without_gfid = (authorities & having) - made;
  for (const std::size_t child : without_gfid) {
    const Iatt& stat = found.seen[child]->stat;
    TRY(const bool is_removed, remove_if_empty(call, child, place, stat));
    if (is_removed) continue;
    if (resolve_stray(call, child, place, found, made))
      return heal_locked_name(call, place, look_at_name(call, place, present), directory, request,
                              awaited);
    report_conflict(place, found, directory,
                    "a brick has content without a gfid under this name; move it away");
    // The replicas with a gfid can still be served, unless even the type is in doubt.
    return stat.type() == found.seen[made.front()]->stat.type() ? Healed::incomplete
                                                                : Healed::split_brain;
  }
  authorities -= having - made;
  TRY(const auto source, decide_object(call, place, found, directory, *direction, authorities,
                                       chosen->rivals, request));
  if (!source) {
    report_conflict(place, found, directory, "the bricks have different objects of this name");
    return Healed::split_brain;
  }
  const ChildSet keepers =
      found.with_gfid() - with_other_object(found.seen, found.with_gfid(), ChildSet::of(*source));
  TRY(const bool waits, must_wait(call, found, directory, keepers, awaited));
  if (waits) return Healed::incomplete;
  TRY(const auto renamer, with_renamed_file(call, found, directory, chosen->renamers, keepers));
  return propagate_object(call, place, found, directory, renamer.value_or(*source), without_gfid);
}

/// Removes the name on the children that have it. The two directories of an interrupted rename have
/// sources of their own, which may each lack one of the names. The name thus stays if it is the
/// last one of an object that no child has lost, unless a client has removed it on a majority.
/// Another name of a file counts only if a quorum has one, or a child that loses this name: the
/// heal of a minority's name may still remove or replace it.
/// cost  as remove_name(); in a dirty directory 1 round trip more, or 3 and 3 for each child.
///       Suspends.
/// errors  a child's
Result<Healed> Healer::remove_unless_last(Call& call, const Loc& place, const Inspection& found,
                                          const Inspection& directory) {
  const ChildSet all = group_.all(), having = succeeded(found.answers);
  const auto remove = [&]() -> Result<Healed> {
    for (const std::size_t child : having)
      TRY_VOID(remove_name(call, child, place, found.seen[child]->stat));
    return Healed::healed;
  };
  if (directory.present != all || !has_dirty(directory.witnesses, ChangeType::entry) ||
      found.with_gfid() != having ||
      !with_other_object(found.seen, having, ChildSet::of(having.front())).empty())
    return remove();
  const InodePtr object = group_.inodes().intern(found.seen[having.front()]->stat);
  const Inspection copies = look_at_name(call, Loc::of(object), all);
  // A child may have missed the creation of an object that another one has kept without this name.
  const ChildSet lacking = without_object(copies.answers);
  ChildSet blamed_as_new = accused(copies.witnesses, ChangeType::metadata);
  if (object->type() == S_IFREG) blamed_as_new &= accused(copies.witnesses, ChangeType::data);
  const bool has_missed_it = (lacking | having) != all && !group_.quorum().is_met(lacking) &&
                             blamed_as_new.contains(lacking);
  if ((!lacking.empty() && !has_missed_it) || is_removed_by_most(copies, directory, having))
    return remove();
  // The lock keeps the heals of both names from each relying on the other name.
  BrickLock lock = BrickLock::make(group_, object, Extent::whole(ChangeType::metadata), call);
  lock.domain += ":last-name";
  if (!lock_all(lock, all, false)) return Healed::incomplete;
  const Result<Healed> outcome = [&]() -> Result<Healed> {
    ChildSet named;
    for (const std::size_t child : all - lacking) {
      TRY(const std::size_t names, anonymous_.count_names(call, child, object));
      if (names > (having.contains(child) ? 1U : 0U)) named.add(child);
    }
    if (!(named & having).empty() ||
        (!named.empty() && (object->is_dir() || group_.quorum().is_met(named))))
      return remove();
    reached("replicate heal: the last name of a file stays after a minority's rename");
    return propagate_object(call, place, found, directory, having.front(), {});
  }();
  unlock_all(lock, all);
  return outcome;
}

/// A child that has the object to which the name must lead; nothing in a split brain. Each of
/// `authorities` has an object with a gfid or lacks the name. Suspends.
Result<std::optional<std::size_t>> Healer::decide_object(
    Call& call, const Loc& place, const Inspection& found, const Inspection& directory,
    const Direction& direction, ChildSet authorities, ChildSet rivals, const HealRequest& request) {
  const ChildSet made = authorities & found.with_gfid();
  auto source = choose_object(found, made, request);
  if (!source && direction.has_witness(direction.sources))
    source = majority_object(found, authorities);
  if (source || direction.sources.empty()) return source;
  source = rename_survivor(found, direction.sources | rivals);
  if (source) return source;
  const ChildSet rest = made - failed_directories(call, found, directory);
  if (rest.empty()) return made.front();
  source = choose_object(found, rest, request);
  if (source && rest != made)
    reached("replicate heal: the empty directory of an interrupted mkdir loses its name");
  if (source || !rivals.empty() || request.op != HealOp::none) return source;
  return first_in_doubt(call, place, found, directory, direction.sources & authorities);
}

/// Makes the name lead to the object of `source` on all present children. `without_gfid` had an
/// object without a gfid under this name, which is already removed. Suspends.
/// errors  a child's
Result<Healed> Healer::propagate_object(Call& call, const Loc& place, const Inspection& found,
                                        const Inspection& directory, std::size_t source,
                                        ChildSet without_gfid) {
  const ChildSet present = directory.present, having = succeeded(found.answers);
  check(having.contains(source), "the source of a name has an object under it");
  // A child that could become a source must not lack the name even for a moment.
  const ChildSet in_one_step =
      anonymous_.are_used() ? present
      : anonymous_.can_replace()
          ? readable_by_mistake(present, directory.witnesses, ChangeType::entry)
          : ChildSet();
  const Iatt stat = found.seen[source]->stat;
  ChildSet with_object;
  for (const std::size_t child : having) {
    const Iatt& other = found.seen[child]->stat;
    if (other.gfid != stat.gfid) continue;
    if (other.type() == stat.type())
      with_object.add(child);
    else
      TRY_VOID(remove_other_type(call, child, place, other));
  }
  Result<Healed> outcome = with_object == present ? Healed::clean : Healed::healed;
  // Stale children come last. Clients go on using the object of a child that they trust, and a heal
  // that is interrupted must not leave a majority against that object.
  const ChildSet stale = accused(directory.witnesses, ChangeType::entry) & present;
  std::vector<std::size_t> sinks;
  for (const ChildSet some : {present - stale, stale})
    for (const std::size_t child : some - with_object) sinks.push_back(child);
  for (const std::size_t child : sinks) {
    const auto make_at = [&](const Loc& name) {
      return recreate(call, child, name, source, found, with_object);
    };
    if ((having - without_gfid).contains(child) && found.seen[child]->stat.gfid != stat.gfid) {
      const Iatt& old = found.seen[child]->stat;
      if (in_one_step.contains(child) && !old.is_dir() && !stat.is_dir() && !old.gfid.is_null()) {
        TRY_VOID(anonymous_.replace(call, child, place, old, stat.gfid, make_at));
        TRY_VOID(advance_ctime_of_removed(group_, call, child, old));
        continue;
      }
      TRY_VOID(remove_name(call, child, place, old));
    }
    if (const Result<Void> made = make_at(place); !made) {
      outcome = std::unexpected(made.error());
      // A full child must not keep the name from the others, which may form a quorum. Heal does
      // stop if it has just removed the child's old object, so that only one child loses the name.
      if (made.error() != Errno::nospc || having.contains(child)) break;
    }
  }
  return outcome;
}

/// Those outside `authorities` whose object must not be discarded, because no authority has it by
/// any name, and either their blame does not show that it was removed or the removal is contested.
/// cost  as is_removal_contested(); 3 round trips more for each authority and such child. Suspends.
Result<ChildSet> Healer::with_unique_object(Call& call, const Loc& place, const Inspection& found,
                                            const Inspection& directory, ChildSet authorities) {
  const ChildSet having = succeeded(found.answers);
  const ChildSet contesters = contesting(directory.witnesses, authorities);
  // A known split brain is not decided by the blame for other names.
  const bool may_be_split =
      has_fault(directory.witnesses, ChangeType::entry) && !(having & authorities).empty();
  const ChildSet wholly_blamed = accused(directory.witnesses, ChangeType::data);
  ChildSet unique;
  for (const std::size_t child : having - authorities - group_.arbiters()) {
    const Iatt& stat = found.seen[child]->stat;
    if (with_other_object(found.seen, having, having & authorities).contains(child)) {
      TRY(const bool is_contested,
          is_removal_contested(group_, anonymous_, call, child, stat, *found.witnesses[child]));
      if (is_contested) {
        TRY_VOID(remove_commit_hash(group_, call, place.parent));
        group_.log().warning(
            "{} is kept, because {} has changed it and the other brick has "
            "removed or replaced it",
            describe(place), group_[child].xlator->name());
        unique.add(child);
        continue;
      }
    }
    const bool is_contesting = contesters.contains(child);
    if (!is_contesting && (!may_be_split || wholly_blamed.contains(child))) continue;
    bool is_accounted_for = false;
    for (const std::size_t authority : authorities) {
      if (!is_accounted_for && !is_contesting)
        is_accounted_for = is_name_indexed(call, authority, place).value_or(false);
      if (is_accounted_for || stat.gfid.is_null()) continue;
      TRY(is_accounted_for, anonymous_.has_name(call, authority, group_.inodes().intern(stat)));
    }
    if (!is_accounted_for) unique.add(child);
  }
  return unique;
}

/// An interrupted creation leaves an empty object without a gfid. One with content was put there by
/// other means.
/// cost  0 or 1 round trip. Suspends.
/// errors  the child's
Result<bool> Healer::remove_if_empty(Call& call, std::size_t child, const Loc& place,
                                     const Iatt& stat) {
  if (stat.is_regular() && stat.size > 0) return false;
  if (!stat.is_dir()) {
    TRY_VOID(group_.wind(child, call, Unlink{.loc = place}));
    reached("replicate heal: an empty file without a gfid is removed");
    return true;
  }
  const Result<Rmdir::Reply> removed = group_.wind(child, call, Rmdir{.loc = place});
  if (!removed && removed.error() != Errno::notempty) return std::unexpected(removed.error());
  if (removed) reached("replicate heal: an empty directory without a gfid is removed");
  return removed.has_value();
}

/// Removes an empty directory without a gfid, if only some bricks have it and a change of its
/// parent was interrupted there. No client would assign the gfid, because a listing may come from a
/// brick that lacks the name or has a gfid for it. A power loss can leave such a directory too, or
/// an empty file. Returns false if a brick keeps the object.
/// cost  0, or 1 round trip for each brick that has it. Suspends.
Result<bool> Healer::undo_interrupted_mkdir(Call& call, const Loc& place, const Inspection& found,
                                            const Inspection& directory) {
  const ChildSet having = succeeded(found.answers) - found.with_gfid();
  if (directory.present != group_.all() || having == group_.all()) return false;
  for (const std::size_t child : having) {
    const Iatt& stat = found.seen[child]->stat;
    const bool is_interrupted =
        stat.is_dir() && directory.witnesses[child]->dirty[ChangeType::entry] != 0;
    const bool is_half_committed =
        directory.seen[child]->unverified_since && (stat.is_dir() || stat.is_regular());
    if (!is_interrupted && !is_half_committed) return false;
  }
  for (const std::size_t child : having) {
    TRY(const bool is_removed, remove_if_empty(call, child, place, found.seen[child]->stat));
    if (!is_removed) return false;
  }
  return true;
}

/// Deals with content that has no gfid on `child`, where `made` have an object of that name. A
/// directory takes their gfid, so that its entries are healed one by one. The brick moves any other
/// object aside. Returns false if nothing has changed.
/// cost  1 or 2 round trips. Suspends.
bool Healer::resolve_stray(Call& call, std::size_t child, const Loc& place, const Inspection& found,
                           ChildSet made) {
  const Iatt& right = found.seen[made.front()]->stat;
  const bool do_agree =
      most_alike(made, [&](std::size_t other) { return found.seen[other]->stat.gfid; }) == made;
  if (!right.is_dir() && (made - group_.arbiters()).empty()) return false;
  // Only a majority can decide that the object has the wrong type.
  if (right.type() != found.seen[child]->stat.type() && made.size() * 2 <= group_.size())
    return false;
  if (!do_agree || !right.is_dir() || !found.seen[child]->stat.is_dir()) {
    reached("replicate heal: an object without a gfid is set aside for the other bricks' object");
    return group_.wind(child, call, strays::set_aside(place, right.gfid)).has_value();
  }
  if (blame_for_new(group_, call, right, made, ChildSet::of(child)) != made) return false;
  reached("replicate heal: a directory without a gfid gets that of the other bricks");
  replicas_.forget(*group_.inodes().intern(right));
  Lookup look{.loc = place};
  look.xdata.set_gfid(keys::gfid_req, right.gfid);
  return group_.wind(child, call, look).has_value();
}

/// Makes heal info list the directory as in split brain. cost  0 or 1 round trip. Suspends.
void Healer::report_conflict(const Loc& place, const Inspection& found, const Inspection& directory,
                             std::string_view what) {
  reached("replicate heal: a name is in split brain");
  post_split_brain(place, found);
  group_.log().warning("{} is in split brain: {}", describe(place), what);
  mark_fault(group_, place.parent, ChangeType::entry, directory.witnesses);
}

/// Assigns a gfid. A directory has one gfid on all subvolumes of distribute, so only a caller that
/// sees them all can choose it.
/// cost  1 round trip. Suspends.
/// errors  io: it is a directory, and the request brings no gfid · a child's
Result<Void> Healer::give_gfid(Call& call, const Loc& place, const Inspection& found,
                               const HealRequest& request) {
  const ChildSet having = succeeded(found.answers);
  const bool is_dir = found.seen[having.front()]->stat.is_dir();
  if (is_dir && !request.gfid &&
      !(request.takes_in_directory && is_only_in_this_set(group_, call, place)))
    return group_.raise(
        Errno::io,
        fmt::format(
            "{}: this directory has no gfid on any brick: list it through a mount to assign one",
            describe(place)));
  Lookup look{.loc = place};
  look.xdata.set_gfid(keys::gfid_req, request.gfid.value_or(group_.lane().new_gfid()));
  const Answers<Lookup> answers = group_.wind_all(having, call, look);
  if (succeeded(answers) != having) return std::unexpected(most_relevant_error(answers));
  reached("replicate heal: an object that has a gfid on no brick gets one");
  return Void{};
}

/// Removes an object that has a gfid on no source, or assigns one. Suspends.
Result<Void> Healer::resolve_gfidless(Call& call, const Loc& place, const Inspection& found,
                                      const Inspection& directory, const HealRequest& request) {
  // A directory that blames all other children has the only copy of some entries. They cannot have
  // been healed without it, and so cannot have removed it.
  const ChildSet made = found.with_gfid();
  const bool is_only_source =
      !made.empty() && accused(found.witnesses, ChangeType::entry).contains(group_.all() - made);
  for (const std::size_t child : is_only_source ? succeeded(found.answers) - made : ChildSet()) {
    const Iatt& other = found.seen[made.front()]->stat;
    if (!other.is_dir() || !found.seen[child]->stat.is_dir()) continue;
    const Lookup look{.loc = Loc::of(group_.inodes().intern(other))};
    TRY(const auto renamed, unless_gone(group_.wind(child, call, look)));
    if (renamed) continue;
    if (resolve_stray(call, child, place, found, made)) return Void{};
    return group_.raise(
        Errno::io,
        fmt::format("{}: cannot set the gfid of this directory on {}; see that brick's log",
                    describe(place), group_[child].xlator->name()));
  }
  TRY(const bool is_undone, undo_interrupted_mkdir(call, place, found, directory));
  return is_undone ? Void{} : give_gfid(call, place, found, request);
}

/// Removes an object that has the right gfid but the wrong type. Distribute's linkto file for a
/// symbolic link, device or pipe shares its gfid, and one may have replaced the other while the
/// brick was down.
/// cost  1 round trip. Suspends.
/// errors  io: it has data
Result<Void> Healer::remove_other_type(Call& call, std::size_t child, const Loc& place,
                                       const Iatt& stat) {
  if (stat.is_dir() || (stat.is_regular() && stat.size > 0))
    return group_.raise(
        Errno::io, fmt::format("{}: the bricks have objects of different types", describe(place)));
  TRY_VOID(group_.wind(child, call, Unlink{.loc = place}));
  return Void{};
}

/// While children are down: whether the heal of the name could lose a file or its changelog.
/// cost  that of has_lost_replica() and find_renamed(). Suspends.
Result<bool> Healer::needs_all_children(Call& call, const Inspection& found,
                                        const Inspection& directory, ChildSet authorities) {
  const ChildSet right = authorities & succeeded(found.answers);
  if (!may_heal_degraded(found, right)) return true;
  const ChildSet losers = with_other_object(found.seen, found.with_gfid() - authorities, right);
  if (has_lost_replica(call, found, directory, right)) return true;
  TRY(const auto renamed, find_renamed(call, found, losers, authorities));
  return renamed.has_value();
}

/// Whether the name can be healed while children are down. A name with different objects waits for
/// all. A file loses its name only if it can stay as an anonymous inode, because its replica here
/// may be the only record of which child lacks data.
bool Healer::may_heal_degraded(const Inspection& found, ChildSet right) const {
  if (!found.with_gfid().contains(right)) return false;  // a child that is down may know the gfid
  for (const std::size_t child : succeeded(found.answers)) {
    const bool stays =
        !right.empty() && found.seen[child]->stat.gfid == found.seen[right.front()]->stat.gfid;
    if (stays || (!right.contains(child) && anonymous_.are_used())) continue;
    if (right.contains(child))
      reached("replicate heal: a name with different files waits for all bricks");
    else
      reached("replicate heal: a removal without anonymous inodes waits for all bricks");
    return false;
  }
  return true;
}

/// While children are down: whether a child had the object and lost it, as after an interrupted
/// removal. Its changelog for the object went with it. A child that never had the object does not
/// matter; it is blamed for the object or for the whole directory.
/// cost  0, or 1 round trip for each child without the object. Suspends.
bool Healer::has_lost_replica(Call& call, const Inspection& found, const Inspection& directory,
                              ChildSet right) {
  if (right.empty()) return false;
  const Iatt& stat = found.seen[right.front()]->stat;
  for (const std::size_t child : found.present) {
    if (found.seen[child] && found.seen[child]->stat.gfid == stat.gfid) continue;
    if (may_have_missed(child, found, directory, right)) continue;
    Lookup look{.loc = Loc::of(group_.inodes().intern(stat))};
    if (!group_.wind(child, call, look)) {
      reached("replicate heal: a file that has lost a replica waits for all bricks");
      return true;
    }
  }
  return false;
}

/// Returns a file that has only this name on one of `losers`, and another name on one of `keepers`.
/// The loser must get that name first. Otherwise a failure could leave it without either name, and
/// a later heal would take that for a removal.
/// cost  0, or 7 round trips for each file that loses its name. Suspends.
Result<std::optional<Healer::RenamedFile>> Healer::find_renamed(Call& call, const Inspection& found,
                                                                ChildSet losers, ChildSet keepers) {
  for (const std::size_t child : losers) {
    const InodePtr object = group_.inodes().intern(found.seen[child]->stat);
    TRY(const std::size_t names, anonymous_.count_names(call, child, object));
    if (names > 1) continue;
    for (const std::size_t keeper : keepers) {
      TRY(const bool is_named, anonymous_.has_name(call, keeper, object));
      if (!is_named) continue;
      // A special file shares its gfid with its linkto file, and needs that one removed first.
      const auto kept = group_.wind(keeper, call, Lookup{.loc = Loc::of(object)});
      if (kept && kept->stat.type() != found.seen[child]->stat.type()) continue;
      reached("replicate heal: a file keeps its last name until it has its new one");
      return RenamedFile{.file = object, .keeper = keeper};
    }
  }
  return std::nullopt;
}

/// With all children up: whether another name must be healed before the children other than
/// `keepers` lose this one. A child that a quorum blames cannot become a source, and so may lose
/// it, unless an interrupted rename has left the other name on a minority, whose heal could undo
/// it. A directory gets its other name by a rename.
/// cost  as find_renamed(). Suspends.
Result<bool> Healer::must_wait(Call& call, const Inspection& found, const Inspection& directory,
                               ChildSet keepers, Awaited awaited) {
  if (awaited == nullptr || directory.present != group_.all()) return false;
  ChildSet losers;
  for (const std::size_t child : found.with_gfid() - keepers)
    if (!found.seen[child]->stat.is_dir()) losers.add(child);
  const ChildSet exposed = readable_by_mistake(losers, directory.witnesses, ChangeType::entry);
  TRY(*awaited, find_renamed(call, found, exposed, keepers));
  if (!*awaited && has_dirty(directory.witnesses, ChangeType::entry)) {
    TRY(const auto renamed, find_renamed(call, found, losers - exposed, keepers));
    if (!renamed) return false;
    ChildSet named;
    for (const std::size_t keeper : keepers) {
      TRY(const bool is_named, anonymous_.has_name(call, keeper, renamed->file));
      if (is_named) named.add(keeper);
    }
    if (named.size() * 2 <= group_.size()) *awaited = renamed;
  }
  if (!*awaited) return false;
  for (const std::size_t child : directory.present)
    if (directory.witnesses[child]->dirty[ChangeType::entry] != 0) (*awaited)->in_doubt.add(child);
  return true;
}

/// Copies the name into every present brick's index of changed names, on behalf of children that
/// are down. So far only the source may have it.
/// cost  0, or 1 round trip. Suspends.
/// errors  a child's
Result<Void> Healer::record_name(Call& call, const Loc& place, const Inspection& directory) {
  const ChildSet present = directory.present;
  const ChildSet need_index = accused(directory.witnesses, ChangeType::entry) -
                              accused(directory.witnesses, ChangeType::data) - present;
  if (!group_.options().granular_entry_heal || need_index.empty()) return Void{};
  Xattrop op{.loc = Loc::of(place.parent), .dict = group_.names().zeros()};
  op.xdata.set_text(index_keys::entry_create, place.name);
  const auto answers = group_.wind_all(present, call, op);
  if (succeeded(answers) != present) return std::unexpected(most_relevant_error(answers));
  reached("replicate heal: the present bricks index a name for an absent brick");
  return Void{};
}

/// A child that has the object to which the name must lead; nothing in a split brain.
std::optional<std::size_t> Healer::choose_object(const Inspection& found, ChildSet having,
                                                 const HealRequest& request) const {
  const Iatt& first = found.seen[having.front()]->stat;
  bool same_gfid = true;
  for (const std::size_t child : having) {
    if (found.seen[child]->stat.type() != first.type()) return std::nullopt;
    same_gfid = same_gfid && found.seen[child]->stat.gfid == first.gfid;
  }
  if (same_gfid)
    return (having - group_.arbiters()).empty() ? having.front()
                                                : (having - group_.arbiters()).front();
  const ChildSet candidates = having - group_.arbiters();
  if (const auto winner =
          pick_object(group_.options().favorite_child, request, found.seen, candidates))
    return winner;
  // Empty files from unacknowledged creations can be discarded without loss.
  ChildSet with_data;
  for (const std::size_t child : candidates)
    if (!first.is_regular() || found.seen[child]->stat.size > 0) with_data.add(child);
  const auto gfid = [&](std::size_t child) { return found.seen[child]->stat.gfid; };
  if (most_alike(with_data, gfid) != with_data || candidates.empty()) return std::nullopt;
  return with_data.empty() ? candidates.front() : with_data.front();
}

/// cost  3 round trips, also for an anonymous inode; 4 or 5 for an object with another name.
///       Suspends.
Result<Void> Healer::recreate(Call& call, std::size_t child, const Loc& place, std::size_t source,
                              const Inspection& found, ChildSet having) {
  check(having.contains(source) && !having.contains(child),
        "heal creates a name where it is missing, from a child that has it");
  const Iatt& stat = found.seen[source]->stat;
  const InodePtr inode = group_.inodes().intern(stat);
  Result<Lookup::Reply> there = group_.wind(child, call, Lookup{.loc = Loc::of(inode)});
  if (there && there->stat.type() != stat.type()) {
    TRY_VOID(anonymous_.drop(call, child, stat.gfid));
    there = group_.wind(child, call, Lookup{.loc = Loc::of(inode)});
    // The object's other names must be healed first.
    if (there)
      return group_.raise(Errno::io, "a brick uses the gfid for an object of another type");
  }
  TRY_VOID(cluster::check_handle_was_read(there));
  const bool is_there = there.has_value();
  const auto settle_ctime = [&] {
    return cluster::settle_ctime(group_, call, child, there->stat, **found.answers[source]);
  };
  if (is_there && (stat.is_dir() ? anonymous_.are_used() : anonymous_.can_replace())) {
    TRY(const bool is_moved, anonymous_.restore(call, child, inode, place));
    if (is_moved) return settle_ctime();
  }
  // A new object is empty. So is a new directory, even if the brick has its gfid under another
  // name.
  Dict counters;
  if (!is_there || stat.is_dir()) {
    counters = first_counters(child, found, having);
    const ChildSet recorded = blame_for_new(group_, call, stat, having, ChildSet::of(child));
    if (recorded != having) return group_.raise(Errno::notconn);
  }
  replicas_.forget(*inode);
  TRY_VOID(make(call, child, place, source, stat, is_there, std::move(counters)));
  on_created(place.pargfid(), stat);
  return is_there ? settle_ctime() : Void{};
}

/// cost  as AnonymousInodes::remove; 2 round trips more for a file with other names. Suspends.
/// errors  the children's
Result<Void> Healer::remove_name(Call& call, std::size_t child, const Loc& place,
                                 const Iatt& stat) {
  TRY_VOID(anonymous_.remove(call, child, place, stat));
  if (group_.up() != group_.all() && anonymous_.are_used() && !stat.is_dir() && stat.nlink == 1 &&
      !stat.gfid.is_null())
    reached("replicate heal: a removed file stays as an anonymous inode while a brick is down");
  return advance_ctime_of_removed(group_, call, child, stat);
}

/// The changelog with which heal creates a replica. The replica blames itself from the start, so
/// that a client that asked the other children before they blamed it does not take it for a good,
/// empty replica. It also repeats the good replicas' blame of others: the child's previous replica
/// may have held that blame, and a quorum must keep it.
Dict Healer::first_counters(std::size_t child, const Inspection& found, ChildSet having) const {
  Dict counters;
  const std::uint32_t type = found.seen[having.front()]->stat.type();
  group_.names().set_pending(counters, child, counter_for_new(group_, type));
  Witnesses witnesses(group_.size());
  for (const std::size_t one : having) witnesses[one] = found.witnesses[one];
  // A child that lacks this name may have a stale replica under another.
  for (const std::size_t other : group_.all() - ChildSet::of(child)) {
    Counter blame;
    for (const ChangeType word : all_types)
      for (const std::size_t good : having - accused(witnesses, word))
        if (witnesses[good]->pending[other][word] != 0) blame[word] = 1;
    if (!blame.is_zero()) group_.names().set_pending(counters, other, blame);
  }
  return counters;
}

Result<Void> Healer::make(Call& call, std::size_t child, const Loc& place, std::size_t source,
                          const Iatt& stat, bool is_there, Dict xdata) {
  xdata.set_gfid(keys::gfid_req, stat.gfid);
  Call owner = cluster::as_owner(call, stat);
  if (stat.is_dir()) {
    TRY_VOID(
        group_.wind(child, owner, Mkdir{.loc = place, .mode = stat.mode & 07777, .xdata = xdata}));
  } else if (stat.is_link() && is_there) {
    TRY_VOID(
        group_.wind(child, call, Link{.from = Loc::of(group_.inodes().intern(stat)), .to = place}));
  } else if (stat.is_link()) {
    TRY(const Readlink::Reply target,
        group_.wind(source, call,
                    Readlink{.loc = Loc::of(group_.inodes().intern(stat)), .size = 4096}));
    TRY_VOID(
        group_.wind(child, owner, Symlink{.loc = place, .linkname = target.path, .xdata = xdata}));
  } else {
    // If the brick already has the object, it creates a link.
    xdata.set_int(keys::internal_fop, 1);
    if (!is_there) TRY_VOID(add_linkto(group_, call, source, stat, xdata));
    const Mknod mknod{
        .loc = place, .dev = stat.device(), .mode = stat.mode, .xdata = std::move(xdata)};
    TRY_VOID(group_.wind(child, owner, mknod));
  }
  return Void{};
}

}  // namespace ashlar::replicate
