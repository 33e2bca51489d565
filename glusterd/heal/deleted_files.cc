// Compares the bricks' lists of files that are deleted but still open.
#include "glusterd/heal/deleted_files.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <ranges>
#include <set>
#include <vector>

#include "glusterd/state/json_text.h"
#include "glusterd/state/write_quorum.h"

namespace ashlar::glusterd {
namespace {

struct DeletedCopy {
  bool exists = false, has_data = false;
};

/// A stale replica still counts for the quorum, but a stale fragment does not.
bool is_usable(const Volume& volume, const std::vector<DeletedCopy>& copies) {
  std::vector<bool> counts(copies.size());
  for (std::size_t i = 0; i < copies.size(); ++i)
    counts[i] = volume.type == VolumeType::disperse ? copies[i].has_data : copies[i].exists;
  return redundancy_of_set(volume, counts) >= 0 &&
         std::ranges::any_of(copies, &DeletedCopy::has_data);
}

/// Returns the gfids of the files that are at risk at this moment. Suspends.
std::set<std::string> sample_deleted_files(const Volume& volume, std::span<const Brick> set,
                                           const std::function<bool(const Brick&)>& is_leaving,
                                           const AskCopy& ask, const Volume* next) {
  const std::vector<nlohmann::json> answers = parallel(
      set, [&](const Brick& brick) { return ask(brick, {{"question", copy_question::deleted}}); });
  std::map<std::string, std::vector<bool>> holders;
  for (std::size_t i = 0; i < set.size(); ++i)
    for (const nlohmann::json& gfid : list_in(answers[i], "gfids"))
      if (gfid.is_string() && Gfid::parse(gfid.get<std::string>()))
        holders.try_emplace(gfid.get<std::string>(), set.size()).first->second[i] = true;
  if (holders.empty()) return {};
  const auto keys = std::views::keys(holders);
  const std::vector<nlohmann::json> gfids(keys.begin(), keys.end());
  const std::vector<std::vector<bool>> stale = find_stale_deleted(volume, set, gfids, ask);
  const Volume part = part_with(volume, geometry_of(volume, set.front()));
  std::set<std::string> at_risk;
  for (std::size_t file = 0; const auto& [gfid, has_it] : holders) {
    std::vector<DeletedCopy> before, after;
    for (std::size_t i = 0; i < set.size(); ++i) {
      const bool has_data = has_it[i] && !stale[file][i] && !is_arbiter(volume, set[i]);
      before.push_back({.exists = has_it[i], .has_data = has_data});
      if (!is_leaving(set[i]))
        after.push_back(before.back());
      else if (next == nullptr)
        after.emplace_back();
    }
    if (next != nullptr) after.resize(set_size(*next));  // new bricks come last
    if (is_usable(part, before) && !is_usable(next == nullptr ? part : *next, after))
      at_risk.insert(gfid);
    ++file;
  }
  return at_risk;
}

AskCopy ask_if_online(Bricks& bricks, const Volume& volume) {
  return [&](const Brick& brick, const nlohmann::json& args) {
    const bool is_online = bricks.is_online(volume.name, brick);
    return is_online ? bricks.read_copy(brick, args) : answer_with(CopyState::unreachable);
  };
}

}  // namespace

std::string deleted_files_at_risk(const Volume& volume, std::span<const Brick> set,
                                  const std::function<bool(const Brick&)>& is_leaving,
                                  const AskCopy& ask, const Volume* next) {
  constexpr std::size_t named_max = 5;
  const std::set<std::string> suspects = sample_deleted_files(volume, set, is_leaving, ask, next);
  if (suspects.empty()) return "";
  // An unlink or a close in progress has reached only some bricks.
  this_fiber::sleep_for(std::chrono::milliseconds(250));
  std::vector<std::string> names;
  for (const std::string& gfid : sample_deleted_files(volume, set, is_leaving, ask, next))
    if (suspects.contains(gfid) && names.size() < named_max)
      names.push_back(fmt::format("<gfid:{}>", gfid));
  return fmt::format("{}", fmt::join(names, ", "));
}

Outcome<Void> check_deleted_files(Bricks& bricks, const Volume& volume, const Brick& old) {
  if (!bricks.is_online(volume.name, old)) return Void{};
  const auto is_old = [&](const Brick& brick) { return brick.id == old.id; };
  for (const std::span<const Brick> set : brick_sets(volume)) {
    if (std::ranges::none_of(set, is_old)) continue;
    const std::string files =
        deleted_files_at_risk(volume, set, is_old, ask_if_online(bricks, volume));
    if (!files.empty())
      return refuse(fmt::format(
          "files that are deleted but still open would be lost with {}, including {}. {}. To give "
          "the files up instead, end the brick's process first",
          brick_name(old), files, deleted_files_remedy));
  }
  return Void{};
}

Outcome<Void> check_deleted_files(Bricks& bricks, const Volume& volume, const Volume& next) {
  if (volume.status != VolumeStatus::started) return Void{};
  const auto is_leaving = [&](const Brick& brick) {
    return find_brick(next, brick_name(brick)) == nullptr;
  };
  const auto at_risk_in = [&](std::span<const Brick> set) {
    return deleted_files_at_risk(volume, set, is_leaving, ask_if_online(bricks, volume), &next);
  };
  for (const std::string& files : parallel(brick_sets(volume), at_risk_in))
    if (!files.empty())
      return refuse(
          fmt::format("files that are deleted but still open would have too few copies "
                      "for the new replica count, including {}. {}",
                      files, deleted_files_remedy));
  return Void{};
}

}  // namespace ashlar::glusterd
