// Heals the copies of a directory (docs/internals/distribution.md).
//
// A healer cannot distinguish a missing copy from one that is about to be created or removed. It
// therefore takes the namespace lock, which mkdir, rmdir and rename hold while the copies differ,
// and looks again. What it then sees is either complete or the result of a failure. Ranges are
// written under write locks on all subvolumes, also after a new lookup, so the second of two
// healers finds the work done. Ashlar's mkdir gives each copy its range in the request that creates
// it. A directory without ranges is therefore an older one, or one that GlusterFS is creating.
#include "xlators/cluster/distribute/directory/heal.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>

#include "core/text/text_parts.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {
namespace {

constexpr std::array healed_names = {
    keys::acl_access.text,
    keys::acl_default.text,
    std::string_view("trusted.glusterfs.quota.limit-set"),
    std::string_view("trusted.glusterfs.quota.limit-objects"),
    std::string_view("security.selinux"),
    keys::mdata.text,
};

}  // namespace

bool is_counted_name(std::string_view name) {
  return name.starts_with("user.") || std::ranges::find(healed_names, name) != healed_names.end();
}

bool DirectoryHeal::needs_heal(const DirectoryView& view) const {
  const Anomalies anomalies = view.layout.anomalies();
  if (anomalies.forbids_heal()) return false;
  const bool lacks_mds = !view.stat.gfid.is_root() && (!view.mds || view.mds_value != 0);
  return anomalies.needs_ranges() || anomalies.missing > 0 || view.attributes_differ || lacks_mds;
}

Result<DirectoryView> DirectoryHeal::heal(Call& caller, const Loc& loc, const Gfid& gfid) {
  if (loc.is_named() && !loc.parent->is_root()) {
    Call call = as_root(caller);
    TRY(const LayoutPtr parent, directories_.refresh_layout(call, loc.parent));
    if (parent->has(Presence::missing))
      if (const Result<Void> healed = heal_path(call, loc.parent); !healed)
        log_.warning("cannot heal the ancestors of {}: {}", describe(loc),
                     describe(healed.error()));
  }
  return heal_one(caller, loc, gfid);
}

Result<Child> DirectoryHeal::any_copy(Call& call, const InodePtr& inode) {
  Errno failure = Errno::stale;
  for (const Child child : all_) {
    Lookup look{.loc = Loc::of(inode)};
    const Result<Lookup::Reply> found = at(child, call, look);
    if (found) return child;
    if (!is_absent(found.error().code)) failure = found.error().code;
  }
  return raise(failure);
}

Result<Void> DirectoryHeal::heal_path(Call& call, const InodePtr& inode) {
  const Result<Void> healed = heal_current_path(call, inode);
  // The heal may have undone an interrupted rename, which changes the path.
  return !healed && healed.error() == Errno::noent ? heal_current_path(call, inode) : healed;
}

Result<Void> DirectoryHeal::heal_current_path(Call& call, const InodePtr& inode) {
  TRY(const Child child, any_copy(call, inode));
  TRY(const std::vector<std::string> steps, path_on(call, child, inode));
  InodePtr parent = inodes().root();
  for (const std::string& step : steps) {
    const Loc loc = Loc::of(parent, step);
    Lookup look{.loc = loc};
    TRY(const Lookup::Reply found, at(child, call, look));
    TRY(const DirectoryView view, heal_one(call, loc, found.stat.gfid));
    directories_.cache_view(view);
    parent = inodes().intern(found.stat);
  }
  return Void{};
}

Result<DirectoryView> DirectoryHeal::heal_one(Call& caller, const Loc& loc, const Gfid& gfid,
                                              bool is_renamed) {
  return restart_if_locks_lost([&] { return lock_and_heal(caller, loc, gfid, is_renamed); });
}

Result<DirectoryView> DirectoryHeal::lock_and_heal(Call& caller, const Loc& loc, const Gfid& gfid,
                                                   bool is_renamed) {
  Call call = as_root(caller);
  const InodePtr inode = inodes().intern(gfid, S_IFDIR);
  placement_.refresh_space(call, inode);
  if (loc.is_named()) {
    TRY(NamespaceLock lock, name_locks_.lock_names(call, {Loc::of(loc.parent, loc.name)}));
    std::optional<Loc> renamed;
    if (!is_renamed) {
      const Answers<Lookup> answers = ask_all(call, loc, with_own_keys({}));
      TRY_VOID(check_no_rename(call, loc, answers));
      TRY(renamed, name_after(call, inode, lock.hashed[0], answers));
    }
    if (renamed) {
      lock.locks.release();
      TRY_VOID(heal_one(caller, *renamed, gfid, true));
      return raise(Errno::noent);
    }
    TRY(DirectoryView view, heal_locked(lock.call, loc, gfid, lock.hashed[0]));
    lock.locks.release();
    auto lacks_range = [&](Child child) {
      return view.layout[child].presence == Presence::no_range;
    };
    if (!view.layout.anomalies().needs_ranges() && std::ranges::none_of(all_, lacks_range))
      return view;
  }
  // Ranges come last, because a range shows that a copy is complete.
  TRY_VOID(heal_ranges(call, inode));
  const Answers<Lookup> answers = ask_all(call, Loc::of(inode), with_own_keys({}));
  DirectoryView view = directories_.merge(gfid, answers);
  TRY_VOID(directories_.check_there(view));
  return view;
}

/// The directory's new name, if a rename without a record has completed. `answers` are for the old
/// name. The hashed subvolume is the last to lose a name. A client that does not know of a new
/// brick yet leaves the old name on that brick.
/// Suspends; cost 0, or 2 round trips and more when that subvolume lacks the name
Result<std::optional<Loc>> DirectoryHeal::name_after(Call& call, const InodePtr& inode,
                                                     Child hashed, const Answers<Lookup>& answers) {
  const auto has = [&](Child child, const Loc& name) -> Result<bool> {
    Lookup look{.loc = Loc::of(name.parent, name.name)};
    TRY(const auto found, unless_gone(at(child, call, look)));
    return found && found->stat.gfid == inode->gfid();
  };
  if (!answers[hashed] && !is_absent(answers[hashed].error().code))
    return std::unexpected(answers[hashed].error());
  const bool is_still_there = answers[hashed] && answers[hashed]->stat.gfid == inode->gfid();
  TRY(std::optional<Loc> other, is_still_there ? name_of_all_others(call, inode, hashed, answers)
                                               : other_name(call, hashed, inode));
  if (!other) return std::nullopt;
  TRY(const LayoutPtr layout, directories_.complete_layout(call, other->parent));
  TRY(const Child home, directories_.hashed_child(*layout, other->name));
  if (home == hashed && !is_still_there) return other;
  TRY(const bool is_there, has(home, *other));
  return is_there ? std::move(other) : std::nullopt;
}

/// `lone` has the directory under the name that `answers` describe. If no other subvolume has that
/// name and several have the directory under another name, a rename was interrupted when `lone`
/// went down, and clients have since used the other name. Returns that name.
/// Suspends; cost 0, or 3 and more
Result<std::optional<Loc>> DirectoryHeal::name_of_all_others(Call& call, const InodePtr& inode,
                                                             Child lone,
                                                             const Answers<Lookup>& answers) {
  const auto lacks = [](const auto& answer) { return !answer && is_absent(answer.error().code); };
  const std::vector<Child> others = others_than(lone);
  if (others.size() < 2 ||
      !std::ranges::all_of(others, [&](Child child) { return lacks(answers[child]); }))
    return std::nullopt;
  for (const Child child : others) {
    TRY(std::optional<Loc> name, other_name(call, child, inode));
    if (!name) continue;
    const Answers<Lookup> there = ask_all(call, *name, {});
    const auto copies = std::ranges::count_if(
        there, [&](const auto& one) { return one && one->stat.gfid == inode->gfid(); });
    return copies > 1 && lacks(there[lone]) ? std::move(name) : std::nullopt;
  }
  return std::nullopt;
}

Result<Void> DirectoryHeal::heal_root(Call& call, const InodePtr& inode) {
  const Answers<Lookup> answers = ask_all(call, Loc::of(inode), with_own_keys({}));
  const DirectoryView view = directories_.merge(inode->gfid(), answers);
  const bool is_partial = view.layout.anomalies().forbids_heal();
  const auto some_are_down = [&] {
    return raise(Errno::notconn, "cannot heal the root directory while a subvolume is down");
  };
  if (is_partial && !view.layout.has(Presence::present)) return some_are_down();
  std::vector<Child> fresh;
  std::optional<Child> source;
  for (const Child child : all_) {
    const Presence presence = view.layout[child].presence;
    if (presence == Presence::present && !source) source = child;
    if (presence == Presence::no_range) fresh.push_back(child);
  }
  if (!source && !fresh.empty()) {
    source = fresh.front();
    fresh.erase(fresh.begin());
  }
  if (!fresh.empty()) {
    TRY(const Dict xattrs, user_xattrs(call, inode, *source));
    if (!xattrs.empty()) {
      Setxattr set{.loc = Loc::of(inode), .dict = xattrs};
      TRY_VOID(check_all(at_some<Setxattr>(fresh, call, [&](Child) { return set; })));
    }
  }
  if (view.attributes_differ) TRY_VOID(heal_attributes(call, view, is_partial ? fresh : all_));
  if (is_partial) return some_are_down();
  return Void{};
}

Result<DirectoryView> DirectoryHeal::heal_locked(Call& call, const Loc& loc, const Gfid& gfid,
                                                 Child hashed) {
  TRY(const Answers<Lookup> answers, ask_all_locked(call, loc, hashed, {}));
  DirectoryView view = directories_.merge(gfid, answers);
  TRY_VOID(directories_.check_there(view));
  if (view.layout.anomalies().forbids_heal())
    return raise(Errno::notconn,
                 fmt::format("{}: a subvolume is down or has another object under this name",
                             describe(loc)));
  if (view.layout.anomalies().missing > 0) {
    TRY_VOID(make_missing(call, loc, view, view.model()));
    // The MDS may be a copy that has only now got this name.
    if (!view.mds) {
      view = directories_.merge(gfid, ask_all(call, loc, with_own_keys({})));
      if (view.layout.anomalies().forbids_heal() || view.layout.anomalies().missing > 0)
        return raise(Errno::notconn, describe(loc) + ": a subvolume failed during the heal");
    }
  }
  const Child source = view.model();
  const InodePtr inode = inodes().intern(gfid, S_IFDIR);
  // While a change is in progress, a copy that looks right may be right on only some of its bricks.
  if (view.attributes_differ || (view.mds && view.mds_value != 0))
    TRY_VOID(heal_attributes(call, view, others_than(source)));
  const bool lacks_mds = !view.mds || view.mds_value != 0;
  if (lacks_mds) {
    // Copies may lack xattrs that the one of the MDS has.
    TRY_VOID(view.mds ? copy_xattrs(call, inode, source) : merge_xattrs(call, inode));
    Setxattr clean{.loc = Loc::of(inode)};
    clean.dict.set_bytes(DictKey(xattrs_.mds), std::string(4, '\0'));
    clean.xdata.set_text(keys::internal_fop, "yes");
    TRY_VOID(at(source, call, clean));
  }
  return directories_.merge(gfid, ask_all(call, loc, with_own_keys({})));
}

/// Gives all other copies exactly the xattrs of the MDS. Clients change xattrs without a lock, on
/// the MDS first, and this copy can undo such a change. It therefore repeats until the MDS still
/// has what was copied.
/// errors  again: clients keep changing them. Suspends; cost 3 round trips
Result<Void> DirectoryHeal::copy_xattrs(Call& call, const InodePtr& inode, Child mds) {
  TRY(Dict xattrs, user_xattrs(call, inode, mds));
  for (int attempt = 0; attempt < retry_limits::directory_xattrs; ++attempt) {
    Setxattr set{.loc = Loc::of(inode), .dict = xattrs};
    set.xdata.set_int(dht_keys::sync_xattrs, static_cast<std::int64_t>(1));
    TRY_VOID(check_all(at_some<Setxattr>(others_than(mds), call, [&](Child) { return set; })));
    TRY(xattrs, user_xattrs(call, inode, mds));
    Dict now = xattrs;
    // Times change with each name that is made.
    for (Dict* dict : {&now, &set.dict}) dict->erase(keys::mdata);
    if (now == set.dict) return Void{};
  }
  return raise(Errno::again, fmt::format("<gfid:{}>: clients changed the xattrs of the directory "
                                         "during each of {} attempts to heal them",
                                         inode->gfid().text(), retry_limits::directory_xattrs));
}

/// For a directory whose MDS has left the volume. Any copy may become the MDS, even one whose
/// creator died before it had set all xattrs. So every copy gets the union of all copies' xattrs;
/// it is written everywhere, because a replica can differ from the one that was read.
/// cost  1 round trip, with xattrs 2
Result<Void> DirectoryHeal::merge_xattrs(Call& call, const InodePtr& inode) {
  const auto found = parallel(all_, [&](Child child) { return user_xattrs(call, inode, child); });
  Dict together;
  for (const Result<Dict>& xattrs : found) {
    if (!xattrs) return std::unexpected(xattrs.error());
    for (const auto& [key, value] : *xattrs)
      if (key.text() != keys::mdata.text && !together.contains(key.text()))
        together.set(key, value);
  }
  if (together.empty()) return Void{};
  Setxattr set{.loc = Loc::of(inode), .dict = together};
  return check_all(at_some<Setxattr>(all_, call, [&](Child) { return set; }));
}

/// Creates the missing copies after the one on `source`. The caller holds the namespace lock.
Result<Void> DirectoryHeal::make_missing(Call& call, const Loc& loc, const DirectoryView& view,
                                         Child source) {
  const InodePtr inode = inodes().intern(view.stat);
  TRY(const Dict xattrs, user_xattrs(call, inode, source));
  std::vector<Child> missing;
  for (const Child child : all_)
    if (view.layout[child].presence == Presence::missing) missing.push_back(child);
  const auto outcomes = parallel(missing, [&](Child child) {
    Call own = call;
    return make_copy(own, loc, child, view, xattrs);
  });
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    // ENOENT would mean that the directory is gone, but it cannot be while its name is locked.
    if (!outcomes[i] && is_absent(outcomes[i].error().code))
      return raise(Errno::io, fmt::format("the parent directory of {} is missing on {}",
                                          describe(loc), child_name(missing[i])));
    if (!outcomes[i]) return std::unexpected(outcomes[i].error());
    log_.info("created the missing directory {} on {}", describe(loc), child_name(missing[i]));
  }
  return Void{};
}

Result<Void> DirectoryHeal::make_copy(Call& call, const Loc& loc, Child child,
                                      const DirectoryView& view, const Dict& xattrs) {
  const Loc place = Loc::of(loc.parent, loc.name);
  const InodePtr inode = inodes().intern(view.stat);
  TRY(const std::optional<Loc> elsewhere, other_name(call, child, inode));
  if (elsewhere) {
    Rename finish{.from = *elsewhere, .to = place};
    finish.xdata.set_text(keys::internal_fop, "yes");
    TRY_VOID(at(child, call, finish));
    log_.warning("{}: finished an interrupted rename from {} on {}", describe(loc),
                 describe(*elsewhere), child_name(child));
    return Void{};
  }
  Mkdir make{.loc = place, .mode = view.stat.mode & 07777};
  make.xdata.set_gfid(keys::gfid_req, view.stat.gfid);
  make.xdata.set_text(keys::internal_fop, "yes");
  // The copy gets its previous range, or an empty range, which fits into any layout. If the layout
  // has a hole, heal_ranges follows.
  const Layout::Entry& entry = view.layout[child];
  if (entry.presence == Presence::present)
    make.xdata.set_bytes(DictKey(xattrs_.layout), entry.range.bytes());
  else if (!view.layout.anomalies().needs_ranges())
    make.xdata.set_bytes(DictKey(xattrs_.layout), Range{.commit = common_commit(view)}.bytes());
  if (entry.presence == Presence::present && view.mds == child)
    make.xdata.set_bytes(DictKey(xattrs_.mds), std::string(4, '\0'));
  // The xattrs go with the mkdir. If this process died now, a copy without them would look
  // complete.
  for (const auto& [key, value] : xattrs) make.xdata.set(key, value);
  TRY_VOID(
      ignore_error(Errno::exist, make_next_copy(cluster::as_owner(call, view.stat), make, child)));
  Setattr attributes{.loc = Loc::of(inode),
                     .stbuf = view.stat,
                     .valid = setattr_valid::uid | setattr_valid::gid | setattr_valid::mode};
  TRY_VOID(at(child, call, attributes));
  if (xattrs.empty()) return Void{};
  Setxattr set{.loc = Loc::of(inode), .dict = xattrs};
  TRY_VOID(at(child, call, set));
  return Void{};
}

/// The commit hash that all existing copies have in common, or Range::no_commit.
std::uint32_t DirectoryHeal::common_commit(const DirectoryView& view) {
  std::optional<std::uint32_t> common;
  for (std::size_t child = 0; child < view.layout.size(); ++child) {
    const Layout::Entry& entry = view.layout[child];
    if (entry.presence != Presence::present) continue;
    if (common && *common != entry.range.commit) return Range::no_commit;
    common = entry.range.commit;
  }
  return common.value_or(Range::no_commit);
}

Result<std::vector<std::string>> DirectoryHeal::path_on(Call& call, Child child,
                                                        const InodePtr& inode) {
  constexpr KeyName path_key{"glusterfs.ancestry.path"};
  Getxattr ask{.loc = Loc::of(inode), .name_ = std::string(path_key.text)};
  TRY(const Getxattr::Reply reply, at(child, call, ask));
  return nonempty_parts<std::string>(reply.dict.get_text(path_key).value_or(""), '/');
}

/// The name under which the subvolume has the directory, if it has it.
/// cost  1 round trip; if it has it, 1 more and 1 for each level of its path
Result<std::optional<Loc>> DirectoryHeal::other_name(Call& call, Child child,
                                                     const InodePtr& inode) {
  Lookup look{.loc = Loc::of(inode)};
  if (Result<Lookup::Reply> seen = at(child, call, look); !seen) {
    if (is_absent(seen.error().code)) return std::nullopt;
    return std::unexpected(seen.error());
  }
  TRY(const std::vector<std::string> steps, path_on(call, child, inode));
  Loc place = Loc::of(inodes().root(), "");
  for (const std::string& step : steps) {
    if (place.is_named()) {
      Lookup down{.loc = place};
      const Result<Lookup::Reply> parent = at(child, call, down);
      // The directory is not gone: the subvolume's self-heal has set it aside, or a rename has just
      // changed its path.
      if (!parent && is_absent(parent.error().code))
        return raise(Errno::io,
                     fmt::format("{} has directory <gfid:{}> under a path that cannot be looked up",
                                 child_name(child), inode->gfid().text()));
      if (!parent) return std::unexpected(parent.error());
      place.parent = inodes().intern(parent->stat);
    }
    place.name = step;
  }
  if (!place.is_named())
    return raise(Errno::io, fmt::format("{} has directory <gfid:{}> but cannot report its path",
                                        child_name(child), inode->gfid().text()));
  return place;
}

/// Gives the copies on these subvolumes the owner and mode of the view.
Result<Void> DirectoryHeal::heal_attributes(Call& call, const DirectoryView& view,
                                            std::vector<Child> copies) {
  Setattr op{.loc = Loc::of(inodes().intern(view.stat)),
             .stbuf = view.stat,
             .valid = setattr_valid::uid | setattr_valid::gid | setattr_valid::mode};
  std::erase_if(copies, [&](Child child) { return !view.is_on(child); });
  return check_all(at_some<Setattr>(copies, call, [&](Child) { return op; }));
}

Result<Dict> DirectoryHeal::user_xattrs(Call& call, const InodePtr& inode, Child child) {
  Call own = call;
  own.pid = pids::self_heal;  // ordinary callers do not see all of it
  Getxattr list{.loc = Loc::of(inode)};
  TRY(const Getxattr::Reply reply, at(child, own, list));
  Dict xattrs;
  for (const auto& [key, value] : reply.dict)
    if (is_counted_name(key.text())) xattrs.set(key, value);
  return xattrs;
}

/// A directory from the time when the volume had one brick has no ranges, and all its names are on
/// that brick. With ranges on all subvolumes, lookups would go to the wrong one for most names. So
/// if any subvolumes have names, only those get ranges. The others get theirs from fix-layout.
/// Suspends; cost 2 round trips
Result<Void> DirectoryHeal::leave_names_in_place(Call& call, const InodePtr& inode,
                                                 Layout& layout) {
  const auto has_names = parallel(all_, [&](Child child) -> Result<bool> {
    Call own = call;
    Opendir open{.loc = Loc::of(inode)};
    TRY(const Opendir::Reply opened, at(child, own, open));
    Readdir read{.fd = opened.fd, .size = 4096};
    TRY(const Readdir::Reply listed, at(child, own, read));
    return std::ranges::any_of(listed.entries, [](const DirEntry& entry) {
      return entry.name != "." && entry.name != ".." && entry.name != root_names::trash;
    });
  });
  TRY_VOID(check_all(has_names));
  if (std::ranges::none_of(has_names, [](const auto& answer) { return *answer; })) return Void{};
  for (const Child child : all_)
    if (!*has_names[child] && layout[child].presence == Presence::no_range)
      layout[child].presence = Presence::excluded;
  return Void{};
}

Result<Void> DirectoryHeal::heal_ranges(Call& call, const InodePtr& inode) {
  return restart_if_locks_lost([&] { return lock_and_heal_ranges(call, inode); });
}

Result<Void> DirectoryHeal::lock_and_heal_ranges(const Call& caller, const InodePtr& inode) {
  LockSet locks(context_, caller);
  std::vector<Child> order = all_;
  std::ranges::sort(order, {},
                    [&](Child child) -> const std::string& { return child_name(child); });
  for (const Child child : order)
    TRY_VOID(locks.lock_inode(child, inode, dht_keys::layout_domain, Flock::write));
  Call call = locks.guard(caller);
  if (inode->is_root()) TRY_VOID(heal_root(call, inode));
  const Answers<Lookup> answers = ask_all(call, Loc::of(inode), with_own_keys({}));
  DirectoryView view = directories_.merge(inode->gfid(), answers);
  const Anomalies anomalies = view.layout.anomalies();
  if (anomalies.forbids_heal() || anomalies.missing > 0)
    return raise(
        Errno::notconn,
        fmt::format(
            "cannot write the layout of <gfid:{}>: a subvolume is down or lacks the directory",
            inode->gfid().text()));
  std::vector<Child> writes;
  if (anomalies.needs_ranges()) {
    const bool is_first = !view.layout.has(Presence::present);
    const ClassSet classes = placement_.classes_of(inode->gfid(), view.layout);
    view.layout.drop_ranges();
    placement_.exclude_unusable(view.layout);
    if (is_first) TRY_VOID(leave_names_in_place(call, inode, view.layout));
    placement_.exclude_other_classes(view.layout, classes);
    assign_ranges(view.layout, placement_.assignment_for(
                                   inode->gfid(), is_first ? Range::no_commit : Range::changed));
    writes = all_;
    log_.info(
        "assigning new ranges to directory <gfid:{}>; its layout had {} holes and {} overlaps",
        inode->gfid().text(), anomalies.holes, anomalies.overlaps);
  } else {
    const std::uint32_t commit = common_commit(view);
    for (const Child child : all_) {
      if (view.layout[child].presence != Presence::no_range) continue;
      view.layout[child].range = {.commit = commit};
      writes.push_back(child);
    }
  }
  const Answers<Setxattr> written = at_some<Setxattr>(writes, call, [&](Child child) {
    return directories_.range_write(inode, view.layout[child].range);
  });
  return check_all(written);
}

Result<Mkdir::Reply> DirectoryHeal::make_next_copy(const Call& caller, Mkdir op, Child child) {
  Call call = caller;
  op.xdata.set_int(quota_keys::accepted, 1);
  Result<Mkdir::Reply> made = at(child, call, op);
  if (made || made.error() != Errno::exist) return made;
  Call root = as_root(caller);
  const Loc name = Loc::of(op.loc.parent, op.loc.name);
  Lookup look{.loc = name, .xdata = with_own_keys({})};
  const Result<Lookup::Reply> present = at(child, root, look);
  if (!present && !is_absent(present.error().code)) return std::unexpected(present.error());
  if (!present) return made;
  const bool is_own = present->stat.gfid == op.xdata.get_gfid(keys::gfid_req);
  if (!is_own) TRY_VOID(check_no_rename(caller, name, {present}));
  if (present->stat.is_dir()) {
    if (is_own) return made;
    Rmdir left{.loc = name};
    if (const Result<Rmdir::Reply> removed = at(child, root, left); !removed) return made;
    return at(child, call, op);
  }
  if (!is_linkto(present) && present->stat.nlink < 2) return made;
  Unlink left{.loc = name};
  left.xdata.set_text(keys::internal_fop, "yes");
  if (const Result<Unlink::Reply> removed = at(child, root, left); !removed) return made;
  return at(child, call, op);
}

}  // namespace ashlar::distribute
