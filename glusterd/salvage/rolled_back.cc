// Reports the dispersed files that were rolled back, and chooses the fragments that restore one.
#include "glusterd/salvage/rolled_back.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <tuple>

#include "core/text/name_text.h"
#include "glusterd/commands/services.h"
#include "glusterd/salvage/salvage.h"
#include "glusterd/state/json_text.h"
#include "protocol/brick/salvage_requests.h"

namespace ashlar::glusterd {
namespace {

/// Each stripe of a dispersed file puts this many bytes into each fragment.
constexpr std::uint64_t fragment_chunk_bytes = 512;

struct KeptFragment {
  Brick brick;
  std::uint64_t version = 0, bytes = 0, file_bytes = 0;
};

/// Returns the newest fragment of each brick of the set if it has data, with the best one first.
std::vector<KeptFragment> kept_fragments(std::span<const Brick> set,
                                         const std::vector<Json>& copies) {
  std::vector<KeptFragment> kept;
  for (const Brick& brick : set) {
    const auto copy = std::ranges::find(copies, brick_name(brick),
                                        [](const Json& one) { return text_in(one, "brick"); });
    if (copy != copies.end() && number_in(*copy, "bytes") >= fragment_chunk_bytes)
      kept.push_back({brick, number_in(*copy, "version"), number_in(*copy, "bytes"),
                      number_in(*copy, "file_bytes")});
  }
  std::ranges::stable_sort(kept, std::greater(), [](const KeptFragment& one) {
    return std::tuple(one.version, one.bytes);
  });
  return kept;
}

/// Suspends.
Outcome<Json> build_new_file(Services& services, const Volume& volume, const Gfid& gfid,
                             const std::vector<KeptFragment>& chosen) {
  const std::uint64_t stripe_bytes = fragment_chunk_bytes * chosen.size();
  std::uint64_t bytes = chosen.front().file_bytes;
  std::vector<Brick> bricks;
  for (const KeptFragment& one : chosen) {
    bytes = std::min(bytes, one.bytes / fragment_chunk_bytes * stripe_bytes);
    bricks.push_back(one.brick);
  }
  if (bytes == 0)
    return refuse("nothing was restored, because the file's size never reached the disks");
  const std::string new_gfid = Lane::current().new_gfid().text();
  const std::uint64_t stripes = (bytes + stripe_bytes - 1) / stripe_bytes;
  const Json question = {{"action", "salvage"},
                         {"verb", salvage::Verb::copy_rolled_back},
                         {"gfid", gfid.text()},
                         {"text", ""},
                         {"new_gfid", new_gfid},
                         {"bytes", bytes},
                         {"fragment_bytes", stripes * fragment_chunk_bytes}};
  const auto answers = services.bricks.ask(volume, bricks, msg::brick_operation, question);
  for (std::size_t i = 0; i < answers.size(); ++i)
    if (!answers[i])
      return refuse(fmt::format(
          "brick {} has not completed its part of the new file {}: {}; salvage is unchanged, and "
          "'gluster volume check {} min-age 0' shows what the bricks have made",
          brick_name(bricks[i]), new_gfid, describe(answers[i].error()), volume.name));
  return Json{{"count", bricks.size()}, {"new_gfid", new_gfid}};
}

void report_rolled_back(const BrickFacts& brick, const Json& answer, Findings& findings) {
  const std::uint64_t count = number_in(answer, "count");
  if (count == 0) return;
  std::vector<std::string> paths;
  for (const Json& copy : list_in(answer, "copies")) {
    const std::string path = text_in(copy, "path");
    paths.push_back(path.empty() ? "<gfid:" + text_in(copy, "gfid") + '>'
                                 : name_text::for_terminal(path));
  }
  findings.about(brick.volume)
      .warning(coded("files-rolled-back"),
               fmt::format("brick {} has rolled {} back to the last sync, because later writes "
                           "were lost in a power loss or a disk error: {}{}",
                           brick.name, count == 1 ? "a file" : fmt::format("{} files", count),
                           fmt::join(paths, ", "), count > paths.size() ? " and others" : ""),
               fmt::format("'gluster volume salvage {0} list' shows the files. Write each one "
                           "again, or get what the disks kept with 'gluster volume salvage {0} "
                           "restore GFID'. Then 'gluster volume salvage {0} purge GFID' ends its "
                           "report",
                           brick.volume));
}

}  // namespace

Outcome<Json> restore_rolled_back(Services& services, const Volume& volume, const Gfid& gfid,
                                  const std::vector<Json>& copies) {
  for (const auto& set : brick_sets(volume)) {
    std::vector<KeptFragment> kept = kept_fragments(set, copies);
    const std::size_t needed = geometry_of(volume, set.front()).data_bricks();
    if (kept.size() < needed) continue;
    // Further fragments may contradict these. Heal rebuilds them, so that all reads agree.
    kept.resize(needed);
    return build_new_file(services, volume, gfid, kept);
  }
  return refuse(
      "nothing was restored, because the writes that were rolled back have reached fewer disks "
      "than a read needs; write the file again, or take it from a backup");
}

void Salvage::check(Services& services, const NodeFacts& facts, Findings& findings) {
  const Json question = {{"action", "salvage"},
                         {"verb", salvage::Verb::count_rolled_back},
                         {"gfid", Gfid::null().text()},
                         {"text", ""}};
  const std::vector<Json> answers = parallel(facts.bricks, [&](const BrickFacts& one) {
    const VolumeRecord* record = services.cluster.state().find(one.volume);
    const Brick* brick = record == nullptr ? nullptr : find_brick(record->volume, one.name);
    if (brick == nullptr || geometry_of(record->volume, *brick).type != VolumeType::disperse)
      return Json::object();
    const auto process = services.bricks.find(one.volume, *brick);
    if (process == nullptr || !one.is_responsive) return Json::object();
    // Other checks report a brick that does not answer, and earlier releases keep no such copies.
    return process->ask(msg::brick_operation, question, std::chrono::seconds(2))
        .value_or(Json::object());
  });
  for (std::size_t i = 0; i < answers.size(); ++i)
    report_rolled_back(facts.bricks[i], answers[i], findings);
}

}  // namespace ashlar::glusterd
