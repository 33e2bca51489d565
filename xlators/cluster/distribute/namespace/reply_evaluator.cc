// Interprets the replies of all subvolumes, including what migrations and renames leave behind.
//
// A rename can replace a file on another subvolume than that of the new file. Both files then have
// the new name for a while, and keep it if the client dies. The renamed file's record says that
// the other one is replaced. Among files of which none is replaced, the hashed subvolume decides.
//
// Both files are also flagged with two xattrs. The linkto xattr names the subvolume of the other
// file, and keeps a brick from removing the name without the namespace lock. The move xattr is
// "r GFID", with the gfid of the successor on the old file and a null gfid on the new one. Clients
// of Ashlar 0.2.0 and earlier rely on the flag alone.
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"

#include <algorithm>
#include <array>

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

/// The record of another file of this name that replaces the file on `child`.
std::optional<RenameRecord> ReplyEvaluator::replacing_rename(const Answers<Lookup>& answers,
                                                             Child child) const {
  for (const Result<Lookup::Reply>& answer : answers)
    if (std::optional<RenameRecord> record = rename_at(answer);
        record && record->gfid == answer->stat.gfid && record->victim == answers[child]->stat.gfid)
      return record;
  return std::nullopt;
}

/// A rename of an earlier release can lack its record. It commits by giving the name a linkto file.
/// errors  that of a subvolume which may have that linkto file
Result<bool> ReplyEvaluator::is_replaced(const Answers<Lookup>& answers, Child child) const {
  if (replacing_rename(answers, child)) return true;
  const Gfid successor = migration_state(*answers[child]).replaced_by;
  if (std::ranges::none_of(answers, [&](const auto& answer) {
        return answer && !is_linkto(answer) && answer->stat.gfid == successor;
      }))
    return false;
  if (has_linkto_to(answers, successor)) return true;
  for (const Result<Lookup::Reply>& answer : answers)
    if (!answer && !is_absent(answer.error().code)) return raise(answer.error().code);
  return false;
}

bool ReplyEvaluator::is_obsolete(const Answers<Lookup>& answers, Child child) const {
  const std::optional<RenameRecord> record = replacing_rename(answers, child);
  return record &&
         (answers[child]->stat.nlink > 1 || record->is_unchanged_victim(answers[child]->stat));
}

bool ReplyEvaluator::depends_on(const RenameRecord& record, const Loc& loc,
                                std::optional<Child> hashed, const Answers<Lookup>& answers) const {
  if (!record.has_name(loc)) return false;
  const bool is_new_name = RenameRecord::Name::of(loc) == record.to;
  const auto is_copy = [&](const auto& answer) {
    return answer && answer->stat.is_dir() && answer->stat.gfid == record.gfid;
  };
  if (std::ranges::none_of(answers, is_copy)) {
    // A rename of a file succeeds once the hashed subvolume of the new name leads to the file.
    const auto is_renamed = [&](const auto& answer) {
      return answer && answer->stat.gfid == record.gfid;
    };
    return !is_new_name || !hashed || !is_renamed(answers[*hashed]);
  }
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

/// Sets `place.cached` and `place.has_linkto`. `files` are the subvolumes with data.
Result<Void> ReplyEvaluator::choose_file(const Answers<Lookup>& answers,
                                         const std::vector<Child>& files,
                                         std::optional<Child> hashed, Place& place) const {
  const auto is_linked = [&](Child child) {
    return hashed && is_linkto(answers[*hashed]) &&
           migration_state(*answers[*hashed]).linkto_target() == child &&
           answers[*hashed]->stat.gfid == answers[child]->stat.gfid;
  };
  std::optional<std::array<bool, 5>> best;
  for (const Child child : files) {
    const Iatt& file = answers[child]->stat;
    TRY(const bool has_lost, files.size() > 1 ? is_replaced(answers, child) : false);
    // After a layout change, the hashed subvolume may have nothing. A failed create leaves an
    // empty file, and an interrupted rename of an older client leaves a further link.
    const std::array rank = {!has_lost, child == hashed || is_linked(child),
                             has_linkto_to(answers, file.gfid), file.size > 0, file.nlink == 1};
    if (best && rank <= *best) continue;
    best = rank;
    place.cached = child;
    place.has_linkto = is_linked(child);
  }
  if (files.empty() || !hashed || !is_linkto(answers[*hashed]) ||
      answers[*hashed]->stat.gfid == answers[*place.cached]->stat.gfid)
    return Void{};
  // Only its target can show that the linkto file of another file is stale.
  const std::optional<Child> target = migration_state(*answers[*hashed]).linkto_target();
  if (target && !answers[*target] && !is_absent(answers[*target].error().code))
    return std::unexpected(answers[*target].error());
  return Void{};
}

/// Whether the name of a file lacks its linkto file or has a leftover. The hashed subvolume has
/// answered, and `files` are the subvolumes with data.
bool ReplyEvaluator::needs_repair(const Answers<Lookup>& answers, const Place& place,
                                  const std::vector<Child>& files) const {
  if (place.is_dir()) return false;
  if (place.cached != place.hashed && !place.has_linkto) return true;
  for (const Child child : files)
    if (place.is_stray(child, answers[child]->stat) ||
        is_unused_target(*this, answers, place, child) ||
        (!place.hidden.empty() &&
         (rename_at(answers[child]) || !migration_state(*answers[child]).replaced_by.is_null())))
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
    log_.error("{} is a file on {} and a directory on {}; move one of them out of its brick",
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
  if (files.empty())
    place.cached =
        std::ranges::count(directories, place.hashed) > 0 ? place.hashed : directories.front();
  TRY_VOID(choose_file(answers, files, hashed, place));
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
