// Takes a name from directories that some subvolumes have in place of the name's holder.
//
// Each subvolume has journals of its own. If a program removes a directory and reuses its name, a
// power loss can therefore leave the old object on some subvolumes and the new one on others.
// Nothing shows which is which, and either directory may hold synced files.
//
// A directory whose entries are to be merged waits under the gfid of the holder. That name is the
// record of the merge, and the hole in the holder's layout makes the next lookup look for it.
//
// The trash has such rivals too. Each brick derives the gfid of a directory there from its path,
// and skips the gfids that are in use because a user has moved their directories out of the trash.
// If the user removes one of those between two deletions, the subvolumes choose different gfids.
#include <algorithm>
#include <array>

#include "core/runtime/invariant.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"

namespace ashlar::distribute {

std::optional<Child> DirectoryHeal::choose_holder(Child hashed,
                                                  const Answers<Lookup>& answers) const {
  std::optional<Child> holder;
  std::array<bool, 4> best{};
  for (const Child child : all_) {
    const Result<Lookup::Reply>& answer = answers[child];
    if (!answer || is_linkto(answer)) continue;
    const bool is_at_home = child == hashed || (is_linkto(answers[hashed]) &&
                                                answers[hashed]->stat.gfid == answer->stat.gfid);
    const std::array rank = {!is_spare(answer), is_at_home, !answer->stat.is_dir(),
                             answer->xdata.contains(xattrs_.mds)};
    if (holder && rank <= best) continue;
    holder = child;
    best = rank;
  }
  return holder;
}

/// Whether a subvolume has the directory, but not under the name that `answers` describe. A rename
/// without a record has then been interrupted. Suspends; cost 1 round trip
Result<bool> DirectoryHeal::has_other_name(Call& call, const Iatt& directory,
                                           const Answers<Lookup>& answers) {
  const Answers<Lookup> copies = ask_all(call, Loc::of(inodes().intern(directory)), {});
  for (const Child child : all_) {
    TRY(const auto copy, unless_gone(Result<Lookup::Reply>(copies[child])));
    if (copy && !(answers[child] && answers[child]->stat.gfid == directory.gfid)) return true;
  }
  return false;
}

Result<bool> DirectoryHeal::remove_rivals(const Call& caller, const Loc& loc, Child hashed,
                                          const Answers<Lookup>& answers) {
  const std::optional<Child> holder = choose_holder(hashed, answers);
  if (!holder) return false;
  const Iatt& kept = answers[*holder]->stat;
  std::vector<Child> rivals;
  for (const Child child : all_) {
    const Result<Lookup::Reply>& answer = answers[child];
    if (!answer && !is_absent(answer.error().code)) return false;  // it may have the real holder
    if (answer && answer->stat.is_dir() && answer->stat.gfid != kept.gfid) rivals.push_back(child);
  }
  Call call = as_root(caller);
  for (const Child child : rivals) {
    TRY(bool is_renamed, has_other_name(call, answers[child]->stat, answers));
    if (!is_renamed && kept.is_dir()) {
      TRY(is_renamed, has_other_name(call, kept, answers));
    }
    if (!is_renamed) continue;
    log_.error("{} is {} on {} and directory {} on {}; rename one of them on its brick",
               describe(loc), kept.gfid.text(), child_name(*holder),
               answers[child]->stat.gfid.text(), child_name(child));
    return false;
  }
  const DirectoryView view = directories_.merge(kept.gfid, answers);
  for (const Child child : rivals) {
    reached("distribute: a directory gives way to another holder of its name");
    const Iatt& rival = answers[child]->stat;
    const bool merges = may_merge(loc, rival, kept);
    const Loc aside = Loc::of(loc.parent, (merges ? kept : rival).gfid.text());
    TRY(const bool has_entries, set_rival_aside(call, loc, child, rival, aside));
    if (has_entries && merges) TRY_VOID(merge_rival(call, loc, child, rival, view));
  }
  if (!rivals.empty()) return true;
  return kept.is_dir() ? resume_merges(call, loc, view) : false;
}

/// The files of one user must not appear in a directory of another.
bool DirectoryHeal::may_merge(const Loc& loc, const Iatt& rival, const Iatt& holder) {
  return holder.is_dir() && (holder.uid == rival.uid || state_of(*loc.parent).is_in_trash);
}

/// Completes the merges that were interrupted before the subvolume got its range. Returns true if
/// there was one. Suspends; cost 0, or 1 round trip for each subvolume that lacks its range
Result<bool> DirectoryHeal::resume_merges(Call& call, const Loc& loc, const DirectoryView& holder) {
  bool has_merged = false;
  for (const Child child : all_) {
    if (holder.layout.anomalies().holes == 0 || holder.layout[child].presence == Presence::present)
      continue;
    Lookup look{.loc = Loc::of(loc.parent, holder.stat.gfid.text())};
    TRY(const auto rival, unless_gone(at(child, call, look)));
    if (!rival || !rival->stat.is_dir() || rival->stat.gfid == holder.stat.gfid ||
        !may_merge(loc, rival->stat, holder.stat))
      continue;
    reached("distribute: an interrupted merge of directories is completed");
    TRY_VOID(merge_rival(call, loc, child, rival->stat, holder));
    has_merged = true;
  }
  return has_merged;
}

/// Removes the directory from the subvolume if it is empty, and otherwise renames it to `aside`.
/// Returns true in the second case. Suspends; cost 1 or 2 round trips
Result<bool> DirectoryHeal::set_rival_aside(Call& call, const Loc& loc, Child child,
                                            const Iatt& rival, const Loc& aside) {
  const Loc name = Loc::of(loc.parent, loc.name, inodes().intern(rival));
  Rmdir remove{.loc = name};
  remove.xdata.set_text(keys::internal_fop, "yes");
  const Result<Rmdir::Reply> removed = at(child, call, remove);
  if (removed) return false;
  if (removed.error() != Errno::notempty) return std::unexpected(removed.error());
  Rename move{.from = name, .to = aside};
  TRY_VOID(at(child, call, move));
  log_.warning("{}: {} had another directory under this name, which is now called {}",
               describe(loc), child_name(child), aside.name);
  return true;
}

/// Creates the subvolume's copy of `holder` if it is missing, and moves the entries of the rival,
/// which has been set aside, into it. Suspends; cost about 8 round trips, and 3 for each entry
Result<Void> DirectoryHeal::merge_rival(Call& call, const Loc& loc, Child child, const Iatt& rival,
                                        const DirectoryView& holder) {
  invariant(rival.gfid != holder.stat.gfid, "a directory is not merged into itself");
  const InodePtr from = inodes().intern(rival), to = inodes().intern(holder.stat);
  TRY(const Dict xattrs, user_xattrs(call, to, holder.model()));
  if (!holder.is_on(child)) TRY_VOID(make_copy(call, loc, child, holder, xattrs));
  // The entries were placed by the ranges of the rival.
  TRY_VOID(directories_.withdraw_commit_hash(call, to, child));
  std::vector<std::string> entries;
  TRY_VOID(directories_.for_each_name(
      call, child, from, [&](const DirEntry& entry) { entries.push_back(entry.name); }));
  for (const std::string& entry : entries) {
    Lookup look{.loc = Loc::of(from, entry)}, look_there{.loc = Loc::of(to, entry)};
    TRY(const Lookup::Reply found, at(child, call, look));
    // The trash may have put a file of this name into the new directory meanwhile.
    TRY(const auto taken, unless_gone(at(child, call, look_there)));
    if (taken) continue;
    Rename move{.from = Loc::of(from, entry, inodes().intern(found.stat)),
                .to = Loc::of(to, entry)};
    TRY_VOID(at(child, call, move));
  }
  Rmdir remove{.loc = Loc::of(loc.parent, holder.stat.gfid.text(), from)};
  const Result<Rmdir::Reply> removed = at(child, call, remove);
  if (!removed && removed.error() != Errno::notempty) return std::unexpected(removed.error());
  if (removed) log_.info("{}: merged {} into it", describe(loc), rival.gfid.text());
  return Void{};
}

}  // namespace ashlar::distribute
