// Asks the self-heal daemons for their progress, and serves `volume heal VOLNAME progress`.
#include "glusterd/heal/progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <span>
#include <tuple>
#include <utility>

#include "glusterd/heal/heal.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

constexpr Nanos heal_progress_wait = std::chrono::seconds(10);

VolumeHealProgress heal_progress_of(const nlohmann::json& report) {
  VolumeHealProgress sets;
  for (const nlohmann::json& set : list_in(report, "sets")) {
    std::optional<HealProgress>& progress = sets.emplace_back();
    if (!set.is_object()) continue;
    HealProgress& known = progress.emplace();
    for (const auto& [name, field] : heal_progress_fields)
      known.*field = number_in(set, std::string(name));
  }
  return sets;
}

nlohmann::json heal_progress_json(const VolumeHealProgress& sets) {
  nlohmann::json list = nlohmann::json::array();
  for (const std::optional<HealProgress>& progress : sets) {
    nlohmann::json& set = list.emplace_back();
    if (!progress) continue;
    for (const auto& [name, field] : heal_progress_fields)
      set[std::string(name)] = (*progress).*field;
  }
  return {{"sets", std::move(list)}};
}

Outcome<nlohmann::json> show_heal_progress(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  if (fields.boolean("is_local").value_or(false))
    return heal_progress_json(local_heal_progress(services.self_heal, name, heal_progress_wait));
  TRY(const VolumeRecord* record, services.cluster.state().get(name));
  if (!is_self_heal_compatible(record->volume))
    return refuse(fmt::format("Volume {} is not of type replicate/disperse", name));
  if (record->volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not started.", name));
  return heal_progress_json(pool_heal_progress(services, name, heal_progress_wait));
}

}  // namespace

HealProgress merged_heal_progress(const HealProgress& a, const HealProgress& b) {
  HealProgress merged = std::tie(a.is_healing, a.files) >= std::tie(b.is_healing, b.files) ? a : b;
  merged.files = std::max(a.files, b.files);
  merged.bytes = std::max(a.bytes, b.bytes);
  merged.at_risk = std::max(a.at_risk, b.at_risk);
  merged.thin_arbiter = std::max(a.thin_arbiter, b.thin_arbiter);
  return merged;
}

VolumeHealProgress local_heal_progress(SelfHeal& self_heal, const std::string& volume, Nanos wait) {
  if (!self_heal.facts_of(volume).is_online) return {};
  const Result<nlohmann::json> report =
      self_heal.ask(volume, msg::xlator_op, {{"action", "heal-progress"}, {"op", 0}}, wait);
  return report ? heal_progress_of(*report) : VolumeHealProgress();
}

VolumeHealProgress pool_heal_progress(Services& services, const std::string& volume, Nanos wait) {
  const VolumeRecord* record = services.cluster.state().find(volume);
  if (record == nullptr || !is_self_heal_compatible(record->volume) ||
      record->volume.status != VolumeStatus::started)
    return {};
  VolumeHealProgress sets(brick_sets(redundant_part(record->volume)).size());
  std::vector<std::optional<Pool::Node>> nodes = {std::nullopt};  // this node, then its peers
  for (const Pool::Node& node : services.pool.others())
    if (node.is_connected &&
        std::ranges::count(record->volume.bricks, node.contact.uuid, &Brick::node) > 0)
      nodes.emplace_back(node);
  const auto request = local_request(cli_protocol::op::volume_heal_progress,
                                     {{"volname", volume}, {"is_local", true}});
  const auto reports = parallel(nodes, [&](const std::optional<Pool::Node>& node) {
    if (!node) return local_heal_progress(services.self_heal, volume, wait);
    const Result<cli_protocol::Reply> reply = services.pool.ask(*node, request, wait);
    return reply ? heal_progress_of(reply->data) : VolumeHealProgress();
  });
  for (const VolumeHealProgress& report : reports)
    for (std::size_t i = 0; i < std::min(report.size(), sets.size()); ++i)
      if (const std::optional<HealProgress>& progress = report[i])
        sets[i] = merged_heal_progress(sets[i].value_or(*progress), *progress);
  return sets;
}

std::span<const Operation> heal_progress_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_heal_progress, show_heal_progress, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
