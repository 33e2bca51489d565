// Locks the directories of the names that depend on each other, and makes all bricks follow one.
#include "xlators/cluster/common/recovery/name_recovery.h"

#include <fcntl.h>

#include <algorithm>
#include <span>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "xlators/cluster/common/heal/anonymous_inodes.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/common/recovery/repeat_renames.h"

namespace ashlar::cluster {

Result<Void> NameRecovery::recover_name(const Loc& place) {
  constexpr int rounds_max = 64;  // each level of missing directories takes a round
  const Shield shield;
  const EntryName name{place.pargfid(), place.name};
  for (int round = 0; round < rounds_max; ++round) {
    NameSurvey survey(group_, call_, bricks_, {}, changed_names_);
    TRY_VOID(survey.run(name));
    // With all bricks, the ordinary heal can decide whether a file exists.
    if (survey.names.empty() || (survey.is_single_file() && bricks_ == group_.all())) return Void{};
    Locks locks;
    const Result<Void> locked = lock_directories(survey, locks);
    const Result<Next> next =
        locked ? recover_locked(name, locks) : std::unexpected(locked.error());
    for (const auto& [directory, lock] : locks) lock->release();
    if (!next && !is_gone(next)) return std::unexpected(next.error());
    if (next == Next::finish) return Void{};
  }
  return group_.raise(Errno::again, fmt::format("{}: its names keep changing; self-heal will retry",
                                                describe(place)));
}

Result<std::vector<std::string>> NameRecovery::recover_directory(const InodePtr& directory) {
  constexpr std::size_t names_at_once = 8;
  const Lookup look{.loc = Loc::of(directory)};
  const ChildSet holders = succeeded(group_.wind_all(bricks_, call_, look));
  for (const std::size_t brick : holders == bricks_ ? ChildSet() : holders) {
    TRY(const auto place, unless_gone(location_of_directory(group_, call_, brick, directory)));
    if (place && place->pargfid() != anonymous_directory_gfid(group_))
      TRY_VOID(recover_name(*place));
  }
  TRY(const auto differing, compare_directory(group_, call_, directory, bricks_));
  std::vector<std::string> names;
  names.reserve(differing.size());
  for (const auto& [name, objects] : differing) names.push_back(name);
  const auto recover = [&](const std::string& name) {
    return recover_name(Loc::of(directory, name));
  };
  for (std::size_t done = 0; done < names.size(); done += names_at_once) {
    if (this_fiber::stopping()) return group_.raise(Errno::canceled);
    const auto batch = std::span(names).subspan(done, std::min(names_at_once, names.size() - done));
    for (const Result<Void>& recovered : parallel(batch, recover)) TRY_VOID(recovered);
  }
  return names;
}

/// No client can change a directory that less than a quorum has, so it needs no lock.
Result<Void> NameRecovery::lock_directories(const NameSurvey& survey, Locks& locks) {
  std::vector<Gfid> order;
  for (const auto& [gfid, holders] : survey.directories)
    if (is_quorum(holders)) order.push_back(gfid);
  std::ranges::sort(order, [&](const Gfid& a, const Gfid& b) { return is_locked_before(a, b); });
  for (const Gfid& gfid : order) {
    TRY(auto held, lock(group_.inodes().intern(gfid, S_IFDIR), survey.directories.at(gfid)));
    locks.emplace(gfid, std::move(held));
  }
  return Void{};
}

Result<NameRecovery::Next> NameRecovery::recover_locked(const EntryName& name, const Locks& locks) {
  NameSurvey survey(group_, call_, bricks_, request(), changed_names_);
  TRY_VOID(survey.run(name));
  // Only distribute replaces an object by one of another type, and not by a rename.
  if (survey.names.empty() || survey.has_mixed_types) return Next::finish;
  for (const auto& [gfid, holders] : survey.directories) {
    const auto held = locks.find(gfid);
    if (held == locks.end() ? is_quorum(holders) : held->second->locked != holders)
      return Next::repeat;
  }
  const auto is_decided = [](const auto& held) { return !held.second->is_in_doubt; };
  if (!locks.empty() && std::ranges::all_of(locks, is_decided)) return Next::finish;
  TRY(const Assessment assessment, assess_objects(survey));
  const std::optional<Choice> choice = choose_reference(survey, locks, assessment);
  if (!choice) return Next::finish;
  const auto& [reference, unsynced_files] = *choice;
  // The name stays, and its file waits for the absent bricks.
  if (const Gfid file = survey.names.at(name)[reference];
      survey.is_single_file() && unsynced_files.empty() && !file.is_null() &&
      is_unreadable(assessment.at(file)))
    return Next::finish;
  if (bricks_ != group_.all()) {
    // Otherwise a brick that returns could overturn what clients have seen meanwhile.
    reached("heal: names are recovered from a power loss while a brick is down");
    for (const auto& [directory, lock] : locks) TRY_VOID(lock->exclude_absent());
    TRY_VOID(sync(locks, bricks_));
  }
  for (const Gfid& file : unsynced_files) {
    reached("heal: a new file that too few bricks have is restored as an empty one");
    TRY_VOID(restore_as_empty(survey.objects.at(file), reference));
  }
  TRY(const Next next,
      unsynced_files.empty() ? follow(survey, locks, assessment, reference) : Next::repeat);
  TRY_VOID(sync(locks, bricks_));
  return next;
}

Result<NameRecovery::Assessment> NameRecovery::assess_objects(const NameSurvey& survey) {
  Assessment assessment;
  for (const auto& [gfid, object] : survey.objects) {
    Remains& remains = assessment[gfid];
    remains = is_quorum(object.holders) ? Remains::whole : Remains::partial;
    if (object.stat.is_regular() && object.holders - object.hiding != bricks_) {
      TRY(remains, assess(object));
    }
  }
  return assessment;
}

/// Names are added before others are removed, so that no interruption costs an object a link.
Result<NameRecovery::Next> NameRecovery::follow(NameSurvey& survey, const Locks& locks,
                                                const Assessment& assessment,
                                                std::size_t reference) {
  const auto copy = [&](const EntryName& name) {
    return locks.at(name.directory)->copy_name(survey.loc_of(name), reference);
  };
  const auto is_missing_somewhere = [&](const Gfid& directory) {
    const auto found = survey.directories.find(directory);
    return found != survey.directories.end() && found->second != bricks_;
  };
  for (const auto& [name, targets] : survey.names)
    if (is_missing_somewhere(targets[reference]) && !is_missing_somewhere(name.directory)) {
      TRY_VOID(copy(name));
      return Next::repeat;
    }
  // Where a quorum overrules the up-to-date brick, the ordinary heal would remove these names after
  // an interruption.
  for (auto& [name, targets] : survey.names) {
    const Gfid file = targets[reference];
    if (file.is_null() || survey.objects.at(file).stat.is_dir() ||
        is_unreadable(assessment.at(file)))
      continue;
    const auto lock = locks.find(name.directory);
    const ChildSet current = lock == locks.end() ? ChildSet() : lock->second->current;
    if (current.empty() || current.contains(reference) || targets[current.front()] == file)
      continue;
    TRY_VOID(copy(name));
    for (const std::size_t brick : bricks_) targets[brick] = file;
  }
  for (const auto& [name, targets] : survey.names) {
    TRY(const bool is_taken, keep_displaced(survey, assessment, targets, reference));
    if (!is_taken) continue;
    TRY_VOID(copy(name));
    return Next::repeat;
  }
  // A second power loss must not find more than one brick in the middle of its renames.
  for (const std::size_t sink : bricks_) {
    TRY(const bool is_changed, repeat_renames(group_, call_, survey, reference, sink));
    if (is_changed) TRY_VOID(sync(locks, ChildSet::of(sink)));
  }
  for (const auto& [name, targets] : survey.names) {
    const Gfid object = targets[reference];
    if (object.is_null() || is_unreadable(assessment.at(object))) continue;
    invariant(locks.contains(name.directory), "the reference's names are in locked directories");
    if (std::cmp_less(std::ranges::count(targets, object), bricks_.size())) TRY_VOID(copy(name));
  }
  TRY_VOID(remove_other_names(survey, reference));
  return Next::finish;
}

/// If a rename that has replaced a file were undone by renaming back, the brick would for a moment
/// show a removal that no client has made. The renamed file therefore becomes an anonymous inode,
/// and the caller replaces it in one step. Returns whether that applies to the name of `targets`.
Result<bool> NameRecovery::keep_displaced(const NameSurvey& survey, const Assessment& assessment,
                                          const NameSurvey::Targets& targets,
                                          std::size_t reference) {
  const auto is_kept_file = [&](const Gfid& gfid) {
    return !gfid.is_null() && !survey.objects.at(gfid).stat.is_dir() &&
           !is_unreadable(assessment.at(gfid)) && survey.count_names(reference, gfid) > 0;
  };
  AnonymousInodes anonymous(group_);
  const Gfid wanted = targets[reference];
  if (!anonymous.can_replace() || !is_kept_file(wanted)) return false;
  ChildSet displacing;
  for (const std::size_t sink : bricks_)
    if (const Gfid other = targets[sink];
        other != wanted && is_kept_file(other) &&
        survey.count_names(sink, other) <= survey.count_names(reference, other))
      displacing.add(sink);
  if (survey.objects.at(wanted).holders.contains(displacing)) return false;
  for (const std::size_t sink : displacing)
    TRY_VOID(
        anonymous.keep_during(ChildSet::of(sink), group_.inodes().intern(targets[sink]), [] {}));
  return true;
}

/// A directory that the reference lacks may hold other files, so it gets a decision of its own.
Result<Void> NameRecovery::remove_other_names(const NameSurvey& survey, std::size_t reference) {
  for (const auto& [name, targets] : survey.names)
    for (const std::size_t sink : targets[reference].is_null() ? bricks_ : ChildSet()) {
      if (targets[sink].is_null() || survey.directories.contains(targets[sink])) continue;
      const Loc place = survey.loc_of(name);
      TRY(const Lookup::Reply there, group_.wind(sink, call_, Lookup{.loc = place}));
      TRY_VOID(AnonymousInodes(group_).remove(call_, sink, place, there.stat));
      TRY_VOID(advance_ctime_of_removed(group_, call_, sink, there.stat));
    }
  return Void{};
}

Result<Void> NameRecovery::sync(const Locks& locks, ChildSet bricks) {
  for (const auto& [gfid, lock] : locks) {
    const FdPtr fd = Fd::anonymous(group_.inodes().intern(gfid, S_IFDIR), O_RDONLY | O_DIRECTORY);
    const ChildSet asked = bricks & lock->locked;
    const Answers<Fsyncdir> answers = group_.wind_all(asked, call_, Fsyncdir{.fd = fd});
    if (succeeded(answers) != asked) return std::unexpected(most_relevant_error(answers));
  }
  return Void{};
}

}  // namespace ashlar::cluster
