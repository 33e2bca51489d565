// Compares the features of a volume before and after a command.
#include "glusterd/server/exclusion_notes.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "glusterd/state/json_text.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

std::optional<VolumeFeatures> features_of(const ClusterState& state,
                                          const cli_protocol::Request& request) {
  const VolumeRecord* record = state.find(text_in(request.args, "volname"));
  if (record == nullptr) return std::nullopt;
  return VolumeFeatures{
      .volume = record->volume,
      .has_s3_gateway = state.settings.s3_gateway_of(record->volume.name).is_enabled()};
}

void add_exclusion_notes(const std::optional<VolumeFeatures>& before, const ClusterState& state,
                         const cli_protocol::Request& request, cli_protocol::Reply& reply) {
  const std::optional<VolumeFeatures> after = features_of(state, request);
  if (reply.op_ret != 0 || !after) return;
  std::vector<std::string_view> keys;
  if (request.op == cli_protocol::op::volume_set)
    for (const nlohmann::json& setting : request.args.at("options"))
      if (const VolumeOption* option = find_option(text_in(setting, "key")))
        keys.push_back(option->key);
  for (std::string& note : exclusion_notes(before ? &*before : nullptr, *after, keys))
    reply.data["notes"].push_back(std::move(note));
}

}  // namespace ashlar::glusterd
