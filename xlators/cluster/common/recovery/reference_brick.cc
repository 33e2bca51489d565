// Chooses the brick whose names the others get after a power loss. Sends no requests.
#include <algorithm>
#include <tuple>

#include "xlators/cluster/common/recovery/name_recovery.h"

namespace ashlar::cluster {
namespace {

/// Those of `bricks` on which the name leads to the same object as on `other`.
ChildSet agreeing_with(const NameSurvey::Targets& targets, ChildSet bricks, std::size_t other) {
  return bricks.where([&](std::size_t brick) { return targets[brick] == targets[other]; });
}

std::size_t most_names(const NameSurvey& survey, ChildSet bricks, const Gfid& object) {
  std::size_t most = 0;
  for (const std::size_t brick : bricks) most = std::max(most, survey.count_names(brick, object));
  return most;
}

}  // namespace

/// The bricks whose state contains every synced change: for each name, they are up to date for its
/// directory, or agree with all bricks that are.
///
/// There may be none if a file has moved from a removed directory into a new one, and heal has
/// created both on the other bricks. With Admitted::unfilled, such an empty directory counts as up
/// to date, provided that no object loses a link by that.
///
/// There may also be none if the only verified brick is stale for one directory, and has displaced
/// the others for another. Every synced change is on a quorum, so with Admitted::quorum a name also
/// counts if a quorum of those others agree on it.
ChildSet NameRecovery::find_valid(const NameSurvey& survey, const Locks& locks,
                                  Admitted admitted) const {
  ChildSet valid = bricks_;
  for (const auto& [name, targets] : survey.names) {
    const ChildSet holders = survey.directories.at(name.directory);
    // Heal may have removed the name of the directory on this brick.
    for (const std::size_t brick : holders == bricks_ ? ChildSet() : holders)
      if (!targets[brick].is_null() && survey.count_names(brick, name.directory) == 0)
        valid.remove(brick);
    // If a quorum lacks the directory, its own name shows which bricks are stale.
    const auto lock = locks.find(name.directory);
    if (lock == locks.end()) continue;
    const ChildSet current = lock->second->current;
    ChildSet right = current.empty() ? current : agreeing_with(targets, bricks_, current.front());
    if (!right.contains(current)) right = current;
    for (const std::size_t brick : lock->second->unfilled | (bricks_ - holders))
      for (const std::size_t other : current)
        if (admitted != Admitted::none && targets[brick].is_null() && !targets[other].is_null() &&
            survey.count_names(brick, targets[other]) >= survey.count_names(other, targets[other]))
          right.add(brick);
    const ChildSet lost_power = lock->second->lost_power;
    for (const std::size_t brick : admitted == Admitted::quorum ? lost_power : ChildSet())
      for (const std::size_t other : current)
        // On a disk that heal has yet to fill, only another name explains that one is missing.
        if (is_quorum(agreeing_with(targets, lost_power, brick)) &&
            (!targets[brick].is_null() || targets[other].is_null() ||
             survey.count_names(brick, targets[other]) > 0))
          right.add(brick);
    valid &= right;
  }
  return valid;
}

/// A valid brick that has no name for a file has either removed it or lost its creation. In the
/// first case it is further on than the reference, and ranks higher unless the file has no content
/// to lose. In the second case nothing has made the file durable, so it may be empty. An
/// empty linkto file of distribute has no content to lose in any case.
std::vector<Gfid> NameRecovery::find_unsynced_files(const NameSurvey& survey, const Locks& locks,
                                                    const Assessment& assessment, ChildSet valid,
                                                    std::size_t reference) {
  for (const auto& [directory, lock] : locks) valid -= lock->unfilled;
  std::vector<Gfid> files;
  for (const auto& [gfid, object] : survey.objects) {
    const bool is_linkto = object.stat.mode == (S_IFREG | S_ISVTX) && object.stat.size == 0;
    if (may_be_new(assessment.at(gfid)) && survey.count_names(reference, gfid) > 0 &&
        (is_linkto || !(object.holders - object.hiding).contains(valid)))
      files.push_back(gfid);
  }
  return files;
}

/// The names of any valid brick would keep the guarantees, so the ranking chooses the one that
/// loses least. Returns nothing if each brick has missed a synced change.
std::optional<NameRecovery::Choice> NameRecovery::choose_reference(
    const NameSurvey& survey, const Locks& locks, const Assessment& assessment) const {
  ChildSet valid;
  for (const Admitted admitted : {Admitted::none, Admitted::unfilled, Admitted::quorum})
    if (valid.empty()) valid = find_valid(survey, locks, admitted);
  if (valid.empty()) return std::nullopt;
  // The absent bricks may have the rest of a file that a brick with a better rank has kept.
  if (bricks_ != group_.all()) valid = survey.ranking.best(valid);
  const auto drawbacks = [&](std::size_t brick) {
    std::size_t hidden = 0, lost = 0, dropped = 0, partial = 0, other_links = 0, names = 0;
    Remains emptied = Remains::whole;
    // The negated ctime of the newest emptied file. No such file has been promised any content.
    std::pair<std::int64_t, std::int64_t> age;
    for (const auto& [gfid, object] : survey.objects) {
      const std::size_t count = survey.count_names(brick, gfid);
      const bool is_named = count > 0 || object.holders.contains(brick);
      const Remains remains = assessment.at(gfid);
      hidden += object.hiding.contains(brick) && count < most_names(survey, valid, gfid);
      lost += is_named && remains == Remains::lost;
      if (is_named && may_be_new(remains)) {
        emptied = std::max(emptied, remains);
        age = std::min(age, {-object.stat.ctime.sec, -std::int64_t{object.stat.ctime.nsec}});
      }
      dropped += !is_named && (remains == Remains::whole || remains == Remains::awaited);
      partial += is_named && remains == Remains::partial;
      other_links += object.holders.contains(valid) ? survey.count_other_links(brick, gfid) : 0;
      names += count;
    }
    ChildSet alike = bricks_;
    for (const auto& [name, targets] : survey.names) alike = agreeing_with(targets, alike, brick);
    const bool keeps_nothing = names == 0 && other_links == 0;
    return std::tuple(hidden,   // An interrupted heal has left an object without its name.
                      lost,     // A name would lead to a file that cannot be read.
                      emptied,  // A file would become empty.
                      age,      // Either way one would, and the newer file has replaced the other.
                      dropped,  // A usable object would be deleted.
                      // A link that was not found would not reach the other bricks.
                      other_links, survey.ranking.rank_of(brick), keeps_nothing, partial,
                      // Clients may have seen the state of a quorum. Without back references, it
                      // can also be that of a rename of which heal has only added the new name.
                      !(survey.has_back_references && is_quorum(alike)), names);
  };
  std::size_t best = valid.front();
  for (const std::size_t brick : valid)
    if (drawbacks(brick) < drawbacks(best)) best = brick;
  return Choice{best, find_unsynced_files(survey, locks, assessment, valid, best)};
}

}  // namespace ashlar::cluster
