// Interprets the replies of all subvolumes, including what migrations and renames leave behind.
//
// A rename can replace a file on another subvolume than that of the new file. Both files then have
// the new name for a while, and keep it if the client dies. The hashed subvolume decides which one
// the name leads to, but once that file is removed, the other would take over the name. So the
// rename first gives the old file two xattrs: the move xattr names its successor ("r GFID"), and
// the linkto xattr keeps a brick from removing the name without the namespace lock. If the old file
// has other names, the rename removes the xattrs at its end. After an interrupted rename they can
// stay until a rebalance; they only make the file's removal take more steps. Clients of earlier
// releases, which do not know the record of a rename, rely on these xattrs alone.
//
// The new file gets the same xattrs, with a null gfid and the subvolume of the old file, until that
// file is gone. So does any file that a repair finds to hide another. Its name is then removed only
// under the lock, and only while that subvolume is up.
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"

#include <algorithm>

namespace ashlar::distribute {
namespace {

/// Whether `child` has the complete target of a migration while the name still leads to the source.
/// No client uses that target, so only a repair ends the migration if its migrator has died.
bool is_unused_target(const ReplyEvaluator& evaluator, const Answers<Lookup>& answers,
                      const Place& place, Child child) {
  return child != place.cached && evaluator.source_of(answers, child) == place.cached &&
         answers[child]->stat.gfid == place.stat.gfid;
}

}  // namespace

std::optional<Child> ReplyEvaluator::successor_of(const Answers<Lookup>& answers,
                                                  Child child) const {
  if (!answers[child]) return std::nullopt;
  const MigrationState old = migration_state(*answers[child]);
  if (old.phase == Phase::linkto || old.role != MigrationState::Role::replaced) return std::nullopt;
  for (const Child other : all_)
    if (other != child && answers[other] && !is_linkto(answers[other]) &&
        answers[other]->stat.gfid == old.replaced_by)
      return other;
  return std::nullopt;
}

std::optional<Child> ReplyEvaluator::unseen_successor(const Answers<Lookup>& answers,
                                                      Child child) const {
  const MigrationState old = migration_state(*answers[child]);
  if (old.role != MigrationState::Role::replaced) return std::nullopt;
  const std::optional<Child> other = old.peer;
  if (!other || answers[*other] || is_absent(answers[*other].error().code)) return std::nullopt;
  return other;
}

/// Whether any subvolume has a linkto file of `gfid` under the name.
bool ReplyEvaluator::has_linkto_to(const Answers<Lookup>& answers, const Gfid& gfid) const {
  return std::ranges::any_of(
      answers, [&](const auto& answer) { return is_linkto(answer) && answer->stat.gfid == gfid; });
}

bool ReplyEvaluator::is_left_by_rename(const Answers<Lookup>& answers, const Place& place,
                                       Child child) const {
  if (!place.exists() || child == place.cached || !answers[child]) return false;
  if (successor_of(answers, child) == place.cached) return true;
  const bool is_agreed = place.cached == place.hashed || place.has_linkto;
  return is_agreed && successor_of(answers, *place.cached) == child &&
         answers[child]->stat.nlink > 1 && !has_linkto_to(answers, answers[child]->stat.gfid);
}

bool ReplyEvaluator::depends_on(const RenameRecord& record, const Loc& loc,
                                std::optional<Child> hashed, const Answers<Lookup>& answers) const {
  if (!record.has_name(loc)) return false;
  const bool is_new_name = RenameRecord::Name::of(loc) == record.to;
  const auto is_copy = [&](const auto& answer) {
    return answer && answer->stat.is_dir() && answer->stat.gfid == record.gfid;
  };
  // A file keeps its old name beyond the commit point, which is on the new name's hashed subvolume.
  if (std::ranges::none_of(answers, is_copy)) return !is_new_name || !hashed || !answers[*hashed];
  // A directory loses its old name at the commit point, and its record only after it. If it
  // replaces another directory, the resolution may still take it to that point.
  return (is_new_name || !record.victim.is_null()) &&
         std::ranges::none_of(
             answers, [&](const auto& answer) { return is_copy(answer) && !rename_at(answer); });
}

bool ReplyEvaluator::is_mixed(const Answers<Lookup>& answers) const {
  bool has_file = false, has_directory = false;
  for (const auto& answer : answers) {
    if (!answer || is_linkto(answer)) continue;
    (answer->stat.is_dir() ? has_directory : has_file) = true;
  }
  return has_file && has_directory;
}

std::optional<Child> ReplyEvaluator::source_of(const Answers<Lookup>& answers, Child child) const {
  if (!answers[child] || phase_of(answers[child]->stat) != Phase::migrating) return std::nullopt;
  const MigrationState target = migration_state(*answers[child]);
  return target.is_complete_target() ? target.peer : std::nullopt;
}

bool ReplyEvaluator::is_abandoned(const Answers<Lookup>& answers, Child child) const {
  const auto source = source_of(answers, child);
  if (!source || !answers[*source]) return false;
  const Iatt& file = answers[*source]->stat;
  return file.gfid == answers[child]->stat.gfid && file.is_regular() &&
         phase_of(file) == Phase::normal;
}

/// Whether the answer is a linkto file that an earlier file of the name has left.
bool ReplyEvaluator::is_of_earlier_file(const Result<Lookup::Reply>& answer,
                                        const Place& place) const {
  return !place.is_dir() && is_linkto(answer) && answer->stat.gfid != place.stat.gfid;
}

/// Whether the file on `child` holds the name by being on its hashed subvolume. It does not if a
/// rename may have replaced it while the name hashed to another subvolume.
bool ReplyEvaluator::is_held_by_hashed(const Answers<Lookup>& answers, Child child,
                                       std::optional<Child> hashed) const {
  if (child != hashed) return false;
  const std::optional<Child> successor = successor_of(answers, child);
  if (!successor) return true;
  const std::optional<RenameRecord> record = rename_at(answers[*successor]);
  return record && record->hashed == child_name(child);
}

/// Whether the rename of the file on `successor` is known to have replaced the one on `victim`.
/// The linkto file on the former hashed subvolume shows that. A file whose data is on that
/// subvolume needs none, and got the name only at the commit point.
/// errors  that of a subvolume which may have the linkto file, if the rename has no record
Result<bool> ReplyEvaluator::is_committed(const Answers<Lookup>& answers, Child victim,
                                          Child successor) const {
  const Iatt &renamed = answers[successor]->stat, &replaced = answers[victim]->stat;
  if (has_linkto_to(answers, renamed.gfid)) return true;
  if (const std::optional<RenameRecord> record = rename_at(answers[successor]))
    return record->victim == replaced.gfid &&
           (record->hashed == child_name(successor) || renamed.nlink == 1);
  if (has_linkto_to(answers, replaced.gfid)) return false;
  for (const Result<Lookup::Reply>& answer : answers)
    if (!answer && !is_absent(answer.error().code)) return raise(answer.error().code);
  return false;
}

/// Chooses among several files with one name if the hashed subvolume cannot decide, because the
/// layout has changed.
Result<Child> ReplyEvaluator::choose_file(const Answers<Lookup>& answers,
                                          const std::vector<Child>& files) const {
  for (const Child child : files)
    if (const auto successor = successor_of(answers, child)) {
      TRY(const bool is_replaced, is_committed(answers, child, *successor));
      return is_replaced ? *successor : child;
    }
  // A create that failed leaves an empty file, so that is the last choice.
  return std::ranges::max(files, {}, [&](Child child) {
    const Iatt& file = answers[child]->stat;
    return std::pair(has_linkto_to(answers, file.gfid), file.size > 0);
  });
}

/// Whether the name of a file lacks its linkto file or has a leftover. The hashed subvolume has
/// answered, and `files` are the subvolumes with data.
bool ReplyEvaluator::needs_repair(const Answers<Lookup>& answers, const Place& place,
                                  const std::vector<Child>& files) const {
  if (place.is_dir()) return false;
  if (place.cached != place.hashed && !place.has_linkto) return true;
  for (const Child child : files)
    if (place.is_stray(child, answers[child]->stat) || is_left_by_rename(answers, place, child) ||
        is_unused_target(*this, answers, place, child) ||
        (child == place.cached && successor_of(answers, child)))
      return true;
  return std::ranges::any_of(answers,
                             [&](const auto& answer) { return is_of_earlier_file(answer, place); });
}

Result<Place> ReplyEvaluator::evaluate(const Loc& loc, std::optional<Child> hashed,
                                       const Answers<Lookup>& answers) const {
  Place place{.hashed = hashed.value_or(0)};
  std::vector<Child> files, directories;
  bool has_linktos = false;
  std::optional<Errno> failure;
  for (Child child = 0; child < answers.size(); ++child) {
    const auto& answer = answers[child];
    if (!answer) {
      if (!is_absent(answer.error().code) && (!failure || child == hashed))
        failure = answer.error().code;
    } else if (answer->stat.is_dir()) {
      directories.push_back(child);
    } else if (is_linkto(answer) || is_abandoned(answers, child)) {
      has_linktos = true;
    } else {
      const auto source = source_of(answers, child);
      if (source && !answers[*source] && !is_absent(answers[*source].error().code))
        return raise(answers[*source].error().code);
      files.push_back(child);
    }
  }
  if (!files.empty() && !directories.empty()) {
    log_.error("{} is a file on {} and a directory on {}; remove one of them on its brick",
               describe(loc), child_name(files[0]), child_name(directories[0]));
    return raise(Errno::io);
  }
  const bool hashed_knows =
      hashed && (answers[*hashed] || is_absent(answers[*hashed].error().code));
  if (files.empty() && directories.empty()) {
    // A linkto file may lead to a subvolume that is down.
    if (failure && (!hashed_knows || has_linktos)) return raise(*failure);
    place.is_consistent = !has_linktos;
    place.is_unconfirmed = true;
    place.is_partial = failure.has_value();
    return place;
  }
  const std::vector<Child>& found = files.empty() ? directories : files;
  place.cached = found.front();
  if (hashed && std::ranges::find(found, *hashed) != found.end()) place.cached = *hashed;
  const std::optional<Child> linked = hashed && is_linkto(answers[*hashed])
                                          ? migration_state(*answers[*hashed]).linkto_target()
                                          : std::nullopt;
  if (linked && std::ranges::find(files, *linked) != files.end() &&
      answers[*linked]->stat.gfid == answers[*hashed]->stat.gfid) {
    place.cached = *linked;
    place.has_linkto = true;
  }
  if (files.size() > 1 && !place.has_linkto && !is_held_by_hashed(answers, *place.cached, hashed)) {
    TRY(place.cached, choose_file(answers, files));
  }
  for (const Child child : files)
    if (answers[child]->stat.gfid != answers[*place.cached]->stat.gfid)
      place.hidden.push_back(child);
  if (files.size() > 1)
    log_.warning("{} has data on {} subvolumes; clients use the copy on {}", describe(loc),
                 files.size(), child_name(*place.cached));
  place.stat = answers[*place.cached]->stat;
  place.xdata = answers[*place.cached]->xdata;
  place.postparent = answers[*place.cached]->postparent;
  place.is_consistent =
      std::ranges::none_of(all_, [&](Child child) { return is_abandoned(answers, child); }) &&
      (!hashed_knows || !needs_repair(answers, place, files));
  return place;
}

bool ReplyEvaluator::has_only_linktos(const Answers<Lookup>& answers) const {
  bool has_linkto = false;
  for (const auto& answer : answers) {
    if (is_linkto(answer))
      has_linkto = true;
    else if (answer || !is_absent(answer.error().code))
      return false;
  }
  return has_linkto;
}

bool ReplyEvaluator::is_nowhere(const Answers<Lookup>& answers) {
  return std::ranges::all_of(
      answers, [](const auto& answer) { return !answer && is_absent(answer.error().code); });
}

}  // namespace ashlar::distribute
