// Healing one name of a directory: made, removed or replaced. source  spec/cluster.md §3.9
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {
namespace {

bool is_absent(const Result<Lookup::Reply>& reply) {
  return !reply && (reply.error() == Errno::noent || reply.error() == Errno::stale);
}

}  // namespace

Result<Healed> Healer::heal_name(const Call& caller, const InodePtr& parent,
                                 const std::string& entry, const HealRequest& request) {
  const InodePtr keep = parent;
  const ChildSet present = this->present(request);
  if (present.empty()) return Healed::incomplete;
  locks_.close(*parent, ChangeType::entry);
  Call call = own_call(caller);
  BrickLock lock = BrickLock::make(group_, parent, Extent::of_names({entry}), call);
  if (!lock_all(lock, present, false)) return Healed::incomplete;
  const Inspection directory = look(call, Loc::of(parent), {}, present);
  const Loc place = Loc::of(parent, entry);
  const Result<Healed> outcome =
      heal_locked_name(call, place, look_at_name(call, place, present), directory, request);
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

/// Under a lock of the name. The sources of the directory are believed: what none of them has is to
/// go. errors  a child's
Result<Healed> Healer::heal_locked_name(Call& call, const Loc& place, const Inspection& found,
                                        const Inspection& directory, const HealRequest& request) {
  const auto direction = this->direction(directory, ChangeType::entry);
  if (!direction) return Healed::incomplete;
  const ChildSet present = directory.present;
  const ChildSet having = succeeded(found.answers);
  for (const std::size_t child : present) {
    if (!found.answers[child]) return group_.raise(Errno::notconn);
    const Result<Lookup::Reply>& answer = *found.answers[child];
    if (!answer && !is_absent(answer)) return std::unexpected(answer.error());
  }
  ChildSet authorities = direction->sources.empty() ? present : direction->sources;
  const ChildSet most = carried_out_by_most(call, found, directory, authorities);
  if (!most.empty()) authorities = most;
  if (const ChildSet keepers = keep_directory(call, found, directory, authorities);
      !keepers.empty()) {
    if (!group_.quorum().may_heal(keepers)) return Healed::incomplete;
    authorities = keepers;
  }
  if (const ChildSet removers =
          removed_deciding_replica(call, found, directory, direction->sources);
      !removers.empty())
    authorities = removers;
  ChildSet rivals;
  if (authorities == direction->sources && present == group_.all())
    rivals = with_unique_object(call, place, found, directory, authorities);
  authorities |= rivals;
  if (present != group_.all()) {
    const ChildSet right = authorities & having;
    if (!may_heal_degraded(found, right) || has_lost_replica(call, found, directory, right) ||
        awaits_other_name(call, found, authorities, right) ||
        (most.empty() && may_be_carried_out(call, place, found, directory, right)))
      return Healed::incomplete;
    TRY_VOID(record_name(call, place, directory));
  }
  if ((authorities & having).empty()) {
    for (const std::size_t child : having)
      TRY_VOID(remove_name(call, child, place, found.seen[child]->stat));
    return having.empty() ? Healed::clean : Healed::healed;
  }
  // What a creation left that was cut short goes where another brick has more.
  ChildSet made;
  for (const std::size_t child : authorities& having)
    if (!found.seen[child]->stat.gfid.is_null()) made.add(child);
  if (made.empty()) {
    if (present != group_.all()) return Healed::incomplete;  // who is away may know its gfid
    TRY_VOID(give_gfid(call, place, found, request));
    return heal_locked_name(call, place, look_at_name(call, place, present), directory, request);
  }
  const ChildSet without_gfid = (authorities & having) - made;
  for (const std::size_t child : without_gfid) {
    const Iatt& stat = found.seen[child]->stat;
    TRY(const bool is_removed, remove_if_empty(call, child, place, stat));
    if (is_removed) continue;
    report_conflict(place, directory,
                    "a brick has content without a gfid under this name; move it away");
    // The copies with a gfid can still be served, unless even the type is in doubt.
    return stat.type() == found.seen[made.front()]->stat.type() ? Healed::incomplete
                                                                : Healed::split_brain;
  }
  authorities -= having - made;
  auto source = choose_object(found, made, request);
  if (!source && direction->has_witness(direction->sources))
    source = majority_object(found, authorities);
  if (!source && !direction->sources.empty())
    source = rename_survivor(found, direction->sources | rivals);
  if (!source && !direction->sources.empty()) {
    const ChildSet rest = made - failed_directories(call, found, directory);
    source = rest.empty() ? made.front() : choose_object(found, rest, request);
  }
  if (!source) {
    report_conflict(place, directory, "the bricks have different objects of this name");
    return Healed::split_brain;
  }
  const Iatt stat = found.seen[*source]->stat;
  ChildSet with_object;
  for (const std::size_t child : having) {
    const Iatt& other = found.seen[child]->stat;
    if (other.gfid != stat.gfid) continue;
    if (other.type() == stat.type())
      with_object.add(child);
    else
      TRY_VOID(remove_other_type(call, child, place, other));
  }
  for (const std::size_t child : present - with_object) {
    if ((having - without_gfid).contains(child) && found.seen[child]->stat.gfid != stat.gfid)
      TRY_VOID(remove_name(call, child, place, found.seen[child]->stat));
    TRY_VOID(recreate(call, child, place, *source, found, with_object));
  }
  return with_object == present ? Healed::clean : Healed::healed;
}

/// Those outside `authorities` whose object must not be discarded, because no authority has it by any name and their blame
/// does not show that it was removed. cost  none, or 3 round trips for each authority and such child. Suspends.
ChildSet Healer::with_unique_object(Call& call, const Loc& place, const Inspection& found,
                                    const Inspection& directory, ChildSet authorities) {
  const ChildSet having = succeeded(found.answers);
  const ChildSet contesters = contesting(directory.witnesses, authorities);
  // A known split brain is not decided by the blame for other names.
  const bool may_be_split =
      has_fault(directory.witnesses, ChangeType::entry) && !(having & authorities).empty();
  const ChildSet wholly_blamed = accused(directory.witnesses, ChangeType::data);
  ChildSet unique;
  for (const std::size_t child : having - authorities - group_.arbiters()) {
    const bool is_contesting = contesters.contains(child);
    if (!is_contesting && (!may_be_split || wholly_blamed.contains(child))) continue;
    const Iatt& stat = found.seen[child]->stat;
    bool is_accounted_for = false;
    for (const std::size_t authority : authorities)
      is_accounted_for = is_accounted_for ||
                         (!is_contesting && is_name_indexed(call, authority, place)) ||
                         (!stat.gfid.is_null() &&
                          anonymous_.has_name(call, authority, group_.inodes().intern(stat)));
    if (!is_accounted_for) unique.add(child);
  }
  return unique;
}

/// An interrupted creation leaves an empty object without a gfid. One with content was put there by other means.
/// cost  0 or 1 round trip. Suspends. errors  the child's
Result<bool> Healer::remove_if_empty(Call& call, std::size_t child, const Loc& place,
                                     const Iatt& stat) {
  if (stat.is_regular() && stat.size > 0) return false;
  if (!stat.is_dir()) {
    TRY_VOID(group_.wind(child, call, Unlink{.loc = place}));
    return true;
  }
  const Result<Rmdir::Reply> removed = group_.wind(child, call, Rmdir{.loc = place});
  if (!removed && removed.error() != Errno::notempty) return std::unexpected(removed.error());
  return removed.has_value();
}

/// Makes heal info list the directory as in split brain. cost  0 or 1 round trip. Suspends.
void Healer::report_conflict(const Loc& place, const Inspection& directory, std::string_view what) {
  group_.log().warning("{} is in split brain: {}", describe(place), what);
  mark_fault(group_, place.parent, ChangeType::entry, directory.witnesses);
}

/// A directory of distribute has one gfid on all its groups: only who sees them all can choose it.
/// errors  io: it is a directory, and the request brings no gfid · a child's. Suspends; cost 1 round trip
Result<Void> Healer::give_gfid(Call& call, const Loc& place, const Inspection& found,
                               const HealRequest& request) {
  const ChildSet having = succeeded(found.answers);
  const bool is_dir = found.seen[having.front()]->stat.is_dir();
  if (is_dir && !request.gfid)
    return group_.raise(Errno::io,
                        fmt::format("{}: this directory has no gfid on any brick: it gets "
                                    "one when somebody lists it by a mount",
                                    describe(place)));
  Lookup look{.loc = place};
  look.xdata.set_gfid(keys::gfid_req, request.gfid.value_or(group_.lane().new_gfid()));
  const Answers<Lookup> answers = group_.wind_all(having, call, look);
  if (succeeded(answers) != having) return std::unexpected(most_relevant_error(answers));
  return Void{};
}

/// Distribute's linkto file of a symbolic link, a device or a pipe is a regular file with its gfid: the one may have taken
/// the other's place while the brick was away. errors  io: it has data. Suspends; cost 1 round trip
Result<Void> Healer::remove_other_type(Call& call, std::size_t child, const Loc& place,
                                       const Iatt& stat) {
  if (stat.is_dir() || (stat.is_regular() && stat.size > 0))
    return group_.raise(
        Errno::io, fmt::format("{}: the bricks have objects of different types", describe(place)));
  TRY_VOID(group_.wind(child, call, Unlink{.loc = place}));
  return Void{};
}

/// Whether the name can be healed without those that are away. Different objects of one name are left
/// to all. A file's last name is taken away only where the file stays nevertheless: none but its copy
/// here may tell who lacks some of its data.
bool Healer::may_heal_degraded(const Inspection& found, ChildSet right) const {
  for (const std::size_t child : succeeded(found.answers)) {
    const bool stays =
        !right.empty() && found.seen[child]->stat.gfid == found.seen[right.front()]->stat.gfid;
    if (!stays && (right.contains(child) || !anonymous_.are_used())) return false;
  }
  return true;
}

/// While others are away: a child had the object and has it no more, as after a removal that was cut short. With its copy went
/// its word on who lacks what of it. That of one which never had it is not missed: it has been blamed since, for the object
/// or for all that is in the directory.
/// cost  none, or 1 round trip for each child without the object. Suspends.
bool Healer::has_lost_replica(Call& call, const Inspection& found, const Inspection& directory,
                              ChildSet right) {
  if (right.empty()) return false;
  const ChildSet empty_ones =
      accused(directory.witnesses,
              group_.options().granular_entry_heal ? ChangeType::data : ChangeType::entry);
  const Iatt& stat = found.seen[right.front()]->stat;
  for (const std::size_t child : found.present) {
    if (found.seen[child] && found.seen[child]->stat.gfid == stat.gfid) continue;
    const auto blames_it = [&](std::size_t one) {
      return found.seen[one]->witness.pending[child][ChangeType::metadata] != 0;
    };
    bool never_had_it = empty_ones.contains(child);
    for (const std::size_t one : right) never_had_it = never_had_it || blames_it(one);
    if (never_had_it) continue;
    Lookup look{.loc = Loc::of(group_.inodes().intern(stat))};
    if (!group_.wind(child, call, look)) return true;
  }
  return false;
}

/// While others are away, a child gets the name that authorities have for its file before it loses the last one that it has. If
/// it had none for a while, and the others came back then, two that lack either name would be most of them: a rename that
/// only some know of would take the file along. cost  none, or 6 round trips for each file that loses its name. Suspends.
bool Healer::awaits_other_name(Call& call, const Inspection& found, ChildSet authorities,
                               ChildSet right) {
  for (const std::size_t child : succeeded(found.answers) - authorities) {
    const Iatt& stat = found.seen[child]->stat;
    if (!right.empty() && found.seen[right.front()]->stat.gfid == stat.gfid) continue;
    const InodePtr object = group_.inodes().intern(stat);
    if (anonymous_.count_names(call, child, object).value_or(0) > 1) continue;
    for (const std::size_t authority : authorities)
      if (anonymous_.has_name(call, authority, object)) return true;
  }
  return false;
}

/// For those that are away: what they lack was noted by the source, and is to be known by every brick
/// that is healed from it. cost  none, or 1 round trip. Suspends. errors  a child's
Result<Void> Healer::record_name(Call& call, const Loc& place, const Inspection& directory) {
  const ChildSet present = directory.present;
  const ChildSet need_index = accused(directory.witnesses, ChangeType::entry) -
                              accused(directory.witnesses, ChangeType::data) - present;
  if (!group_.options().granular_entry_heal || need_index.empty()) return Void{};
  Xattrop op{.loc = Loc::of(place.parent), .dict = group_.names().zeros()};
  op.xdata.set_text(index_keys::entry_create, place.name);
  const auto answers = group_.wind_all(present, call, op);
  if (succeeded(answers) != present) return std::unexpected(most_relevant_error(answers));
  return Void{};
}

/// One that has the object which the name shall lead to; empty in a split brain.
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
  // Empty files that creations left which were never answered: nothing is lost with them.
  ChildSet with_data;
  for (const std::size_t child : candidates)
    if (!first.is_regular() || found.seen[child]->stat.size > 0) with_data.add(child);
  const auto gfid = [&](std::size_t child) { return found.seen[child]->stat.gfid; };
  if (most_alike(with_data, gfid) != with_data || candidates.empty()) return std::nullopt;
  return with_data.empty() ? candidates.front() : with_data.front();
}

/// cost  3 round trips, as many for what was set aside, 4 or 5 for what has another name. Suspends.
Result<Void> Healer::recreate(Call& call, std::size_t child, const Loc& place, std::size_t source,
                              const Inspection& found, ChildSet having) {
  const Iatt& stat = found.seen[source]->stat;
  const InodePtr inode = group_.inodes().intern(stat);
  Result<Lookup::Reply> there = group_.wind(child, call, Lookup{.loc = Loc::of(inode)});
  if (there && there->stat.type() != stat.type()) {
    TRY_VOID(anonymous_.drop(call, child, stat.gfid));
    there = group_.wind(child, call, Lookup{.loc = Loc::of(inode)});
    // Its other names are looked at first.
    if (there) return group_.raise(Errno::io, "the brick has its gfid for another type of object");
  }
  const bool is_there = there.has_value();
  if (is_there && anonymous_.are_used()) {
    TRY(const bool is_moved, anonymous_.restore(call, child, inode, place));
    if (is_moved) return advance_ctime(call, child, **found.answers[source]);
  }
  // What is made is empty, whatever the brick has under another name of a directory.
  Dict counters;
  if (!is_there || stat.is_dir()) {
    counters = first_counters(child, found, having);
    const ChildSet recorded = blame_for_new(group_, stat, having, ChildSet::of(child));
    if (recorded != having) return group_.raise(Errno::notconn);
  }
  replicas_.forget(*inode);
  TRY_VOID(make(call, child, place, source, stat, is_there, std::move(counters)));
  return is_there ? advance_ctime(call, child, **found.answers[source]) : Void{};
}

/// cost  as AnonymousInodes::remove; 2 round trips more for a file with other names. Suspends. errors  the children's
Result<Void> Healer::remove_name(Call& call, std::size_t child, const Loc& place,
                                 const Iatt& stat) {
  TRY_VOID(anonymous_.remove(call, child, place, stat));
  if (stat.is_dir() || stat.nlink < 2 || stat.gfid.is_null()) return Void{};
  Lookup look{.loc = Loc::of(group_.inodes().intern(stat))};
  look.xdata.set_int(keys::mdata, 1);
  const auto others = group_.wind_all(group_.up() - ChildSet::of(child), call, look);
  for (const std::size_t other : succeeded(others))
    if ((*others[other])->stat.ctime > stat.ctime)
      TRY_VOID(advance_ctime(call, child, **others[other]));
  return Void{};
}

/// A link, unlink or rename changes the ctime of its object, but blames only the directory. So the heal of the name
/// brings that time. cost  1 round trip. Suspends. errors  the child's
Result<Void> Healer::advance_ctime(Call& call, std::size_t child, const Lookup::Reply& right) {
  if (!right.xdata.contains(keys::mdata)) return Void{};  // each brick has times of its own
  const Setattr op{.loc = Loc::of(group_.inodes().intern(right.stat)),
                   .stbuf = right.stat,
                   .valid = setattr_valid::ctime};
  const Result<Setattr::Reply> set = group_.wind(child, call, op);
  // The name that was removed may have been the last one by then.
  if (!set && set.error() != Errno::noent && set.error() != Errno::stale)
    return std::unexpected(set.error());
  return Void{};
}

/// A new copy blames itself from its first moment: who asked the others before they blamed it, and asks it now, must not take
/// it for a good copy that is empty. And it blames whom good copies blame: the one that the child had before may have said so,
/// and a quorum must go on knowing it.
Dict Healer::first_counters(std::size_t child, const Inspection& found, ChildSet having) const {
  Dict counters;
  const std::uint32_t type = found.seen[having.front()]->stat.type();
  group_.names().set_pending(counters, child, counter_for_new(group_, type));
  Witnesses witnesses(group_.size());
  for (const std::size_t one : having) witnesses[one] = found.witnesses[one];
  for (const std::size_t other : having) {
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
    // The brick makes another name of the object, should it have it already.
    xdata.set_int(keys::internal_fop, 1);
    if (!is_there) TRY_VOID(add_linkto(group_, call, source, stat, xdata));
    const Mknod mknod{
        .loc = place, .dev = stat.device(), .mode = stat.mode, .xdata = std::move(xdata)};
    TRY_VOID(group_.wind(child, owner, mknod));
  }
  return Void{};
}

}  // namespace ashlar::replicate
