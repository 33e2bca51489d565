// Handlers of volume salvage. Each asks all bricks of the volume, which do the work.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "glusterd/commands/services.h"
#include "glusterd/salvage/rolled_back.h"
#include "glusterd/salvage/salvage.h"
#include "glusterd/state/json_text.h"
#include "protocol/brick/salvage_requests.h"

namespace ashlar::glusterd {
namespace {

struct SalvageAnswers {
  Volume volume;
  std::uint64_t count = 0;
  std::vector<Json> copies;
  std::vector<std::string> problems;  ///< One for each brick that has failed.
};

/// Suspends.
Outcome<SalvageAnswers> ask_about_salvage(Services& services, const Fields& fields,
                                          const salvage::Request& request) {
  TRY(const Volume volume, volume_of(services, fields));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("volume {} is not started; start it first", volume.name));
  const Json question = {{"action", "salvage"},
                         {"verb", request.verb},
                         {"gfid", request.gfid.text()},
                         {"text", request.text}};
  const auto answers = services.bricks.ask(volume, volume.bricks, msg::brick_operation, question);
  SalvageAnswers all{.volume = volume};
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const std::string brick = brick_name(volume.bricks[i]);
    if (!answers[i]) {
      all.problems.push_back(fmt::format("{}: {}", brick, describe(answers[i].error())));
      continue;
    }
    all.count += number_in(*answers[i], "count");
    for (const Json& copy : list_in(*answers[i], "copies"))
      all.copies.push_back({{"brick", brick},
                            {"gfid", text_in(copy, "gfid")},
                            {"removed_s", number_in(copy, "removed_s")},
                            {"bytes", number_in(copy, "bytes")},
                            {"path", text_in(copy, "path")},
                            {"is_rolled_back", flag_in(copy, "is_rolled_back")},
                            {"version", number_in(copy, "version")},
                            {"file_bytes", number_in(copy, "file_bytes")}});
  }
  return all;
}

Outcome<Gfid> salvaged_gfid(const std::string& text) {
  if (const std::optional<Gfid> gfid = Gfid::parse(text); gfid && !gfid->is_null()) return *gfid;
  return refuse(fmt::format("\"{}\" is not a gfid; give one that 'list' shows", text));
}

/// Fails with the words `consequence` unless every brick succeeds. Suspends.
Outcome<Json> change_salvage(Services& services, const Fields& fields,
                             const salvage::Request& request, std::string_view consequence) {
  TRY(const SalvageAnswers all, ask_about_salvage(services, fields, request));
  if (!all.problems.empty())
    return refuse(fmt::format("{}:\n{}", consequence, fmt::join(all.problems, "\n")));
  if (all.count == 0 && !request.gfid.is_null())
    return refuse(fmt::format("no brick keeps {}, or it is restored already; see 'list'",
                              request.gfid.text()));
  return Json{{"count", all.count}};
}

Outcome<Json> list_salvage(Services& services, const Fields& fields) {
  TRY(const std::string text, fields.text("text"));
  TRY(SalvageAnswers all, ask_about_salvage(services, fields, {.text = text}));
  std::ranges::stable_sort(all.copies, std::greater(),
                           [](const Json& copy) { return number_in(copy, "removed_s"); });
  if (all.copies.size() > salvage::listed_max) {
    all.copies.resize(salvage::listed_max);
    all.problems.push_back(fmt::format(
        "only the newest {} copies are listed; give a part of the path", salvage::listed_max));
  }
  return Json{{"copies", all.copies}, {"problems", all.problems}};
}

Outcome<Json> restore_salvage(Services& services, const Fields& fields) {
  TRY(const std::string text, fields.text("gfid"));
  TRY(const Gfid gfid, salvaged_gfid(text));
  Outcome<Json> checked =
      change_salvage(services, fields, {salvage::Verb::check_restore, gfid},
                     "nothing was restored, because every brick must be online and agree");
  if (!checked) {
    // No removed file can return under this gfid, but a rollback may have left fragments.
    TRY(SalvageAnswers kept, ask_about_salvage(services, fields, {.gfid = gfid}));
    std::erase_if(kept.copies, [](const Json& copy) { return !flag_in(copy, "is_rolled_back"); });
    if (kept.copies.empty()) return checked;
    if (kept.problems.empty()) return restore_rolled_back(services, kept.volume, gfid, kept.copies);
    return refuse(fmt::format("nothing was restored, because every brick must be online:\n{}",
                              fmt::join(kept.problems, "\n")));
  }
  return change_salvage(services, fields, {salvage::Verb::restore, gfid},
                        "repeat the command, because these bricks have failed");
}

Outcome<Json> purge_salvage(Services& services, const Fields& fields) {
  TRY(const std::string text, fields.text("gfid"));
  TRY(const Gfid gfid, text == "all" ? Gfid::null() : salvaged_gfid(text));
  return change_salvage(services, fields, {salvage::Verb::purge, gfid},
                        "repeat the command, because these bricks may still keep their copies");
}

}  // namespace

OperationGroups Salvage::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::volume_list_salvage, list_salvage, Access::inspect, false},
      {cli_protocol::op::volume_restore_salvage, restore_salvage, Access::change, true},
      {cli_protocol::op::volume_purge_salvage, purge_salvage, Access::change, true},
  };
  return {list};
}

}  // namespace ashlar::glusterd
