// Lookups by name and by gfid (docs/internals/distribution.md).
//
// A lookup takes no lock as long as the replies are consistent: the hashed subvolume has the data,
// or a linkto file that points to the data. An inconsistency is either another client's change in
// progress or the result of a failure, and the two look alike. The lookup then takes the namespace
// lock, which waits for the change to end, and looks again (linkto_repair.cc).
#include "xlators/cluster/distribute/namespace/lookup.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/group_keys.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

bool NameLookup::must_look_everywhere(const Layout& parent) const {
  if (is_single()) return false;
  if (options_.lookup_optimize && options_.rebalance_cmd == 0)
    return parent.commit() != context_.commit_hash;
  if (options_.lookup_unhashed == "auto")
    return parent.commit() == Range::no_commit || parent.commit() == Range::changed;
  return option_text::parse_bool(options_.lookup_unhashed).value_or(true);
}

/// Reads the linkto file on the hashed subvolume and looks up the data where it points. The result
/// is inconsistent if the two do not match, or if the file is migrating.
/// Suspends; cost 2 round trips
Result<Place> NameLookup::follow(Call& call, const Loc& loc, Child hashed, const Dict& xdata) {
  Place inconsistent{.hashed = hashed, .is_consistent = false};
  Lookup linkto{.loc = Loc::of(loc.parent, loc.name), .xdata = with_own_keys(xdata)};
  const Result<Lookup::Reply> link = at(hashed, call, linkto);
  if (!link) {
    if (is_absent(link.error().code)) return inconsistent;
    return std::unexpected(link.error());
  }
  if (!is_linkto(link)) {
    // An application may have given an empty file that mode.
    if (phase_of(link->stat) == Phase::linkto && !rename_at(link))
      return Place{.hashed = hashed,
                   .cached = hashed,
                   .stat = link->stat,
                   .postparent = link->postparent,
                   .xdata = link->xdata};
    return inconsistent;
  }
  const auto target = migration_state(*link).linkto_target();
  if (!target || *target == hashed) return inconsistent;
  Lookup data{.loc = Loc::of(loc.parent, loc.name), .xdata = xdata};
  data.xdata.erase(keys::gfid_req);
  xattrs_.ask_for_rename(data.xdata);
  Result<Lookup::Reply> found = at(*target, call, data);
  if (!found) {
    if (is_absent(found.error().code)) return inconsistent;
    return std::unexpected(found.error());
  }
  if (found->stat.gfid != link->stat.gfid || found->stat.is_dir() ||
      phase_of(found->stat) != Phase::normal || rename_at(found))
    return inconsistent;
  return Place{.hashed = hashed,
               .cached = *target,
               .has_linkto = true,
               .stat = found->stat,
               .postparent = found->postparent,
               .xdata = std::move(found->xdata)};
}

/// Whether the subvolume had this range of the parent when it missed the name. A rebalance may have
/// changed the layout and migrated the file without this client knowing. Ashlar's bricks say so in
/// the error; GlusterFS's bricks need another request.
/// Suspends then; cost 1 round trip
Result<bool> NameLookup::missed_in_range(Call& call, const Loc& loc, Child hashed,
                                         const Range& range, const Error& miss) {
  if (const auto has_failed = miss.xdata.get_int(keys::preop_check_failed)) return *has_failed == 0;
  return directories_.has_range(call, loc.parent, hashed, range);
}

/// Looks up the name without locks. A directory is merged and, if necessary, healed.
/// range  a miss is final if the hashed subvolume still has this range; empty: never
/// Suspends; cost 1 round trip for a file on its hashed subvolume, a missing name or a directory
/// that was seen before; 2 for other directories; 2 to 3 for a file elsewhere
Result<Place> NameLookup::look(Call& call, const Loc& loc, Child hashed,
                               const std::optional<Range>& range, const Dict& xdata) {
  const NameHints::Kind hint = hints_.find(loc);
  if (hint == NameHints::Kind::linked) {
    TRY(Place place, follow(call, loc, hashed, xdata));
    if (place.is_consistent) return place;
  } else if (hint != NameHints::Kind::directory) {
    Lookup op{.loc = Loc::of(loc.parent, loc.name), .xdata = xdata};
    op.xdata.erase(keys::gfid_req);
    xattrs_.ask_for_rename(op.xdata);
    // After a change of the layout, this subvolume may have a file that a rename has replaced.
    if (!is_single()) op.xdata.set_int(DictKey(xattrs_.move), std::int64_t{64});
    if (range) op.xdata.set_bytes(keys::preop_parent_key, xattrs_.layout + '\0' + range->bytes());
    Result<Lookup::Reply> answer = at(hashed, call, op);
    if (!answer) {
      const Errno code = answer.error().code;
      if (code == Errno::noent && range) {
        TRY(const bool is_current, missed_in_range(call, loc, hashed, *range, answer.error()));
        return Place{.hashed = hashed,
                     .has_stale_layout = !is_current,
                     .is_from_glusterfs = !answer.error().xdata.contains(keys::preop_check_failed)};
      }
      if (code != Errno::noent && code != Errno::notconn && code != Errno::nodata)
        return std::unexpected(std::move(answer).error());
    } else if (phase_of(answer->stat) == Phase::linkto) {
      TRY(Place place, follow(call, loc, hashed, xdata));
      if (place.is_consistent) return place;
    } else if (!answer->stat.is_dir() && phase_of(answer->stat) != Phase::migrating &&
               !rename_at(answer) && migration_state(*answer).replaced_by.is_null()) {
      answer->xdata.erase(xattrs_.move);
      return Place{.hashed = hashed,
                   .cached = hashed,
                   .stat = answer->stat,
                   .postparent = answer->postparent,
                   .xdata = std::move(answer->xdata)};
    }
  }
  Answers<Lookup> answers = ask_all(call, loc, with_own_keys(xdata));
  TRY_VOID(resolve_renames(call, loc, hashed, xdata, answers));
  TRY_VOID(adopt(call, loc, xdata, answers));
  if (evaluator_.is_mixed(answers)) return Place{.hashed = hashed, .is_consistent = false};
  TRY(Place place, evaluator_.evaluate(loc, hashed, answers));
  if (place.is_dir()) return directories_.directory(call, loc, hashed, answers);
  return place;
}

/// Waits for the renames whose records the answers show, or resolves them, and asks again.
/// errors  notconn, io: one cannot be resolved now, and the answer depends on it
/// Suspends; cost 0, or that of RenameRecovery::resolve
Result<Void> NameLookup::resolve_renames(Call& call, const Loc& loc, std::optional<Child> hashed,
                                         const Dict& xdata, Answers<Lookup>& answers) {
  for (int attempt = 0; attempt < retry_limits::rename_records; ++attempt) {
    const auto with_record = std::ranges::find_if(
        answers, [&](const auto& answer) { return rename_at(answer).has_value(); });
    if (with_record == answers.end()) break;
    const RenameRecord record = *rename_at(*with_record);
    Result<Void> resolved = context_.resolve_rename(call, record);
    // A resolution that fails may have taken some of its steps.
    answers = ask_all(call, loc, with_own_keys(xdata));
    if (!resolved) {
      // Other errors last, as in a snapshot. The name is then looked up as if it had no record.
      if (is_transient(resolved.error().code) &&
          evaluator_.depends_on(record, loc, hashed, answers)) {
        reached("distribute: a lookup fails because an interrupted rename cannot be resolved");
        return resolved;
      }
      log_.debug("{}: cannot resolve an interrupted rename: {}", describe(loc),
                 describe(resolved.error()));
      break;
    }
  }
  return Void{};
}

/// As `look`, after reading the parent's layout again. Suspends; cost 2 round trips
Result<Place> NameLookup::look_with_fresh_layout(Call& call, const Loc& loc, const Dict& xdata) {
  hints_.forget(loc);
  TRY_VOID(directories_.refresh_layout(call, loc.parent));
  TRY(const LayoutPtr layout, directories_.complete_layout(call, loc.parent));
  TRY(const Child hashed, directories_.hashed_child(*layout, loc.name));
  return look(call, loc, hashed, std::nullopt, xdata);
}

/// Gives a gfid to objects that were created directly on a brick: the gfid that other subvolumes
/// have for the name, or else the one that the caller offers. A rebalance draws one itself.
/// Suspends; cost 1 round trip when there are any
Result<Void> NameLookup::adopt(Call& call, const Loc& loc, const Dict& xdata,
                               Answers<Lookup>& answers) {
  auto lacks_gfid = [](const auto& answer) {
    return !answer && answer.error().code == Errno::nodata;
  };
  if (std::ranges::none_of(answers, lacks_gfid)) return Void{};
  Gfid gfid = xdata.get_gfid(keys::gfid_req).value_or(Gfid::null());
  for (const auto& answer : answers)
    if (answer) gfid = answer->stat.gfid;
  // The jobs of a rebalance could give different gfids to the copies on several subvolumes.
  if (gfid.is_null() && options_.rebalance_cmd != 0 &&
      std::ranges::count_if(answers, lacks_gfid) == 1)
    gfid = lane().new_gfid();
  if (gfid.is_null()) return Void{};
  Dict keyed = with_own_keys(xdata);
  keyed.set_gfid(keys::gfid_req, gfid);
  answers = ask_all(call, loc, keyed);
  return Void{};
}

Result<Void> NameLookup::check_partial_miss(const Place& miss, const Range& range) const {
  const bool is_trusted = context_.commit_hash == 0 && range.commit != Range::changed;
  if (!miss.is_partial || is_trusted || range.commit == context_.commit_hash) return Void{};
  reached("distribute: a lookup fails because a subvolume that may have the name is down");
  return raise(Errno::notconn, "a subvolume that may have the name is down");
}

/// No subvolume had the name, but a rebalance may have migrated the file from a subvolume that
/// answered late to one that answered early. The target can only be the hashed subvolume, so that
/// one is asked again.
/// errors  as check_partial_miss. Suspends; cost 1 round trip, 3 more when the layout has changed
Result<Place> NameLookup::confirm_miss(Call& call, const Loc& loc, Place place, const Dict& xdata) {
  for (int attempt = 0; attempt < retry_limits::layout_changes; ++attempt) {
    TRY(const LayoutPtr layout, directories_.complete_layout(call, loc.parent));
    TRY(const Child hashed, directories_.hashed_child(*layout, loc.name));
    const Range& range = (*layout)[hashed].range;
    TRY_VOID(check_partial_miss(place, range));
    hints_.forget(loc);
    TRY(place, look(call, loc, hashed, range, xdata));
    if (!place.has_stale_layout) return place;
    TRY(place, look_with_fresh_layout(call, loc, xdata));
    if (place.exists() || !place.is_consistent) return place;
  }
  return raise(
      Errno::io,
      fmt::format("{}: the layout of the parent directory changed during each of {} lookups",
                  describe(loc), retry_limits::layout_changes));
}

/// Whether the parent's commit hash guarantees that no other subvolume has the name. GlusterFS's
/// rebalance writes that hash while files still wait for their migration, and for their linkto
/// files. On its bricks, a miss is therefore final only if the volume has never been rebalanced.
/// Suspends; cost 0, or 1 round trip for the first miss after a change of the layout
Result<bool> NameLookup::is_miss_final(Call& call, const InodePtr& parent, const Layout& layout,
                                       const Place& miss) {
  if (!state_of(*parent).has_later_commit) {
    TRY_VOID(directories_.refresh_layout(call, inodes().root()));
    state_of(*parent).has_later_commit = true;
  }
  return !must_look_everywhere(layout) && (!miss.is_from_glusterfs || context_.commit_hash == 0);
}

Result<Place> NameLookup::find(Call& call, const Loc& loc, const Dict& xdata) {
  TRY(const LayoutPtr layout, directories_.complete_layout(call, loc.parent));
  const std::optional<Child> hashed = layout->child_at(rules_.hash(loc.name));
  Result<Place> place = raise(Errno::io);
  if (hashed) {
    std::optional<Range> range;
    if (!must_look_everywhere(*layout) && !state_of(*loc.parent).is_in_trash)
      range = (*layout)[*hashed].range;
    place = look(call, loc, *hashed, range, xdata);
    if (place && place->has_stale_layout) {
      place = look_with_fresh_layout(call, loc, xdata);
    } else if (place && !place->exists()) {
      TRY(const bool is_final, is_miss_final(call, loc.parent, *layout, *place));
      if (range && !is_final) place = look(call, loc, *hashed, std::nullopt, xdata);
    }
    if (place && !place->exists() && place->is_consistent && place->is_unconfirmed)
      place = confirm_miss(call, loc, *std::move(place), xdata);
  } else {
    // The hashed subvolume is unknown because part of the layout is unreachable. Others may have
    // the name.
    Answers<Lookup> answers = ask_all(call, loc, with_own_keys(xdata));
    TRY_VOID(resolve_renames(call, loc, std::nullopt, xdata, answers));
    place = evaluator_.evaluate(loc, std::nullopt, answers);
    if (place && place->is_dir()) return directories_.directory(call, loc, place->hashed, answers);
    if (place && !place->exists()) return raise(Errno::notconn);
  }
  if (place && !place->is_consistent) {
    Result<Place> repaired = linkto_.repair(call, loc, xdata);
    if (repaired || !place->exists()) return repaired;
    log_.warning("{}: cannot repair its linkto file: {}", describe(loc),
                 describe(repaired.error()));
  }
  if (!place) return place;
  using Kind = NameHints::Kind;
  if (place->is_dir()) {
    hints_.record(loc, Kind::directory);
  } else if (place->exists()) {
    hints_.record(loc, place->cached == place->hashed ? Kind::at_hashed : Kind::linked,
                  place->stat.gfid);
  } else {
    hints_.forget(loc);
  }
  return place;
}

Result<Lookup::Reply> NameLookup::fop(Call& call, Lookup& op) {
  if (!op.loc.is_named()) return discover(call, op);
  TRY(Place place, find(call, op.loc, op.xdata));
  if (!place.exists()) return raise(Errno::noent);
  if (op.loc.inode && op.loc.gfid() != place.stat.gfid)
    return cluster::group_keys::gfid_changed_error(name());
  if (!place.is_dir()) cache_location(place.stat, *place.cached);
  Lookup::Reply reply{
      .stat = place.stat, .postparent = place.postparent, .xdata = std::move(place.xdata)};
  hide_migration(reply.stat);
  if (options_.unhashed_sticky_bit && !reply.stat.is_dir() && place.cached != place.hashed)
    reply.stat.mode |= S_ISVTX;
  normalise(reply.stat);
  normalise(reply.postparent);
  xattrs_.drop_from(reply.xdata);
  return reply;
}

namespace {

/// Chooses between two copies of one file. At the end of a migration by GlusterFS, the target looks
/// like a file while the source still does. Lookups by name already lead to the target, so the
/// source lacks later changes. The same holds for a source that a power loss has brought back.
bool takes_precedence(const Iatt& copy, const Iatt& other) {
  // A copy that has only its handle is not the one to which the file's names lead.
  if ((copy.nlink == 0) != (other.nlink == 0)) return copy.nlink > 0;
  return phase_of(copy) != Phase::migrating &&
         (phase_of(other) == Phase::migrating || copy.ctime >= other.ctime);
}

}  // namespace

/// A file's gfid must lead to the same one of several `copies` as its name. Returns `latest` if the
/// bricks record no name that leads to any of them. Suspends; cost 2 round trips for each copy
Result<Child> NameLookup::copy_with_name(const Call& caller, const InodePtr& file,
                                         const std::vector<Child>& copies, Child latest) {
  Call call = as_root(caller);
  for (const Child copy : copies) {
    Lookup look{.loc = Loc::of(file)};
    look.xdata.set_int(lookup_keys::all_gfid2path, 0);
    TRY(const auto found, unless_gone(at(copy, call, look)));
    for (const Loc& loc : names_in(found ? found->xdata : Dict())) {
      TRY(const auto layout, unless_gone(directories_.layout_of(call, loc.parent)));
      if (!layout) continue;
      TRY(const Place place, evaluator_.evaluate(loc, (*layout)->child_at(rules_.hash(loc.name)),
                                                 ask_all(call, loc, with_own_keys({}))));
      if (place.stat.gfid == file->gfid() && std::ranges::count(copies, place.cached) > 0)
        return *place.cached;
    }
  }
  return latest;
}

Result<Lookup::Reply> NameLookup::discover(Call& call, Lookup& op) {
  if (!op.loc.inode) return raise(Errno::inval);
  const InodePtr inode = op.loc.inode;
  const Dict wanted = with_own_keys(op.xdata, inode->is_root());
  Answers<Lookup> answers = ask_all(call, Loc::of(inode), wanted);
  // A file that migrates between the replies is seen on neither subvolume.
  for (int attempt = 1; attempt < retry_limits::discover; ++attempt) {
    if (!evaluator_.has_only_linktos(answers) && !(attempt == 1 && evaluator_.is_nowhere(answers)))
      break;
    answers = ask_all(call, Loc::of(inode), wanted);
  }
  if (inode->is_root()) directories_.cache_commit_hash(answers);
  std::optional<Child> file, any_directory;
  std::vector<Child> ordinary;
  Errno failure = Errno::noent;
  for (const Child child : all_) {
    const auto& answer = answers[child];
    if (!answer) {
      const Errno code = answer.error().code;
      if (failure == Errno::noent || !is_absent(code)) failure = code;
    } else if (answer->stat.is_dir()) {
      any_directory = child;
    } else if (!is_linkto(answer) && !evaluator_.is_abandoned(answers, child)) {
      if (!file || takes_precedence(answer->stat, answers[*file]->stat)) file = child;
      if (answer->stat.nlink > 0 && phase_of(answer->stat) == Phase::normal)
        ordinary.push_back(child);
    }
  }
  if (ordinary.size() > 1) {
    TRY(file, copy_with_name(call, inode, ordinary, *file));
  }
  Lookup::Reply reply;
  if (file && any_directory) return raise(Errno::io);
  if (const auto source = file ? evaluator_.source_of(answers, *file) : std::nullopt;
      source && !answers[*source] && !is_absent(answers[*source].error().code))
    return raise(answers[*source].error().code);
  if (file) {
    reply = {.stat = answers[*file]->stat, .xdata = answers[*file]->xdata};
    cache_location(reply.stat, *file);
    hide_migration(reply.stat);
  } else if (any_directory) {
    DirectoryView view = directories_.merge(inode->gfid(), answers);
    reply.xdata = view.xdata;
    reply.stat = directories_.heal_and_cache(call, inode, std::move(view));
  } else {
    return raise(failure);
  }
  xattrs_.drop_from(reply.xdata);
  return reply;
}

Result<Child> NameLookup::cached_of(Call& call, const InodePtr& inode) {
  if (const auto& known = state_of(*inode).cached) return *known;
  return relocate(call, inode);
}

Result<Child> NameLookup::relocate(Call& call, const InodePtr& inode) {
  Call own = as_root(call);
  Lookup op{.loc = Loc::of(inode)};
  TRY_VOID(discover(own, op));
  if (const auto& cached = state_of(*inode).cached) return *cached;
  return raise(Errno::perm, fmt::format("<gfid:{}> is a directory, but a file was expected",
                                        inode->gfid().text()));
}

}  // namespace ashlar::distribute
