// Heals one name of a directory: locks it, looks it up, and carries out the decision.
#include "core/runtime/reached.h"
#include "protocol/cluster/stray_objects.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/disperse/directory_state.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {
namespace {

/// Whether this is a linkto file of distribute.
bool is_linkto(const Iatt& stat) { return stat.is_regular() && (stat.mode & 07777) == S_ISVTX; }

ChildSet with_null_gfid(const Answers<Lookup>& answers) {
  return succeeded(answers).where(
      [&](std::size_t child) { return (*answers[child])->stat.gfid.is_null(); });
}

}  // namespace

Result<Healed> Healer::heal_name(const Call& caller, const InodePtr& parent,
                                 const std::string& entry) {
  const InodePtr keep = parent;
  Call call = own_call(caller);
  Shield shield;
  const Loc place = Loc::of(parent, entry);
  for (bool may_recover = true;; may_recover = false) {
    {
      TRY(HeldLockPtr acquired, locks_.acquire(parent, {}, call, false));
      const LockRef held(locks_, std::move(acquired));
      const Turn turn(good_bricks_.state(*parent).names, Extent::of_names({entry}));
      TRY(const std::optional<Healed> healed, heal_locked_name(call, *held, place, may_recover));
      if (healed) return *healed;
    }
    TRY_VOID(recover_name(call, place));
  }
}

/// The caller holds the directory's lock. Returns nothing if the caller must release that lock and
/// run recover_name(), which happens only with `may_recover`.
Result<std::optional<Healed>> Healer::heal_locked_name(Call& call, const HeldLock& held,
                                                       const Loc& place, bool may_recover) {
  TRY(const Answers<Lookup> answers, look_at_name(call, held, place));
  const auto stat = [&](std::size_t child) -> const Iatt& { return (*answers[child])->stat; };
  NameState name = survey_name(held, answers, may_recover);
  if (!group_.is_enough(name.members) && !name.evidence.awaits_recovery) return Healed::incomplete;
  TRY(const NameDecision decision, decide(call, held, place, answers, name));
  if (decision.action == NameDecision::Action::recover) return std::nullopt;
  const ChildSet gfidless = with_null_gfid(answers), having = succeeded(answers) - gfidless;
  const Gfid gfid = group_.is_enough(having) ? stat(having.front()).gfid : Gfid::null();
  // Such an object must not keep a name of the volume or a directory from being healed.
  const bool is_in_the_way = !gfid.is_null() || !held.is_complete() || held.has_doubt();
  for (const std::size_t child : gfidless)
    if (!is_in_the_way || !group_.wind(child, call, strays::set_aside(place, gfid)))
      TRY_VOID(remove_without_gfid(call, child, place, stat(child)));
  if (decision.action == NameDecision::Action::wait) return Healed::incomplete;
  if (decision.action == NameDecision::Action::keep)
    return propagate_name(call, held, place, answers, decision.named.front());
  for (const std::size_t child : having) TRY_VOID(remove_name(call, child, place, stat(child)));
  return (having | gfidless).empty() ? Healed::clean : Healed::healed;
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
  on_created(place.pargfid(), {.stat = stat});
  // Files and directories get their times with their content. Nothing would show that others lack
  // them.
  if (!has_content && !is_there) copy_times(group_, call, object, source, ChildSet::of(child));
  return Void{};
}

}  // namespace ashlar::disperse
