// Collects the sections of the pages from the features.
#include "glusterd/console/details.h"

#include <utility>

#include "glusterd/commands/services.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

Json options_section(const VolumeRecord& record) {
  Json changed = Json::array();
  for (const auto& [key, value] : record.volume.options) {
    const VolumeOption* option = is_user_key(key) ? nullptr : find_option(key);
    if (option != nullptr && value == option->default_value) continue;
    changed.push_back(
        {{"name", key},
         {"value", value},
         {"default", std::string(option == nullptr ? "" : option->default_value.value_or(""))}});
  }
  return Json{{"changed", std::move(changed)}};
}

void add_section(Json& page, const Feature& feature, Outcome<Json> section) {
  if (section && section->is_null()) return;
  page[feature.section_name()] =
      section ? *std::move(section) : Json{{"error", section.error().text}};
}

}  // namespace

Outcome<Json> volume_details(Services& services, const std::string& name) {
  TRY(const VolumeRecord* found, services.cluster.state().get(name));
  const VolumeRecord record = *found;
  Json page = {
      {"name", name}, {"id", record.volume.id.text()}, {"options", options_section(record)}};
  parallel(services.features, [&](const std::unique_ptr<Feature>& feature) {
    add_section(page, *feature, feature->volume_section(services, record));
    return Void{};
  });
  return page;
}

Json node_details(Services& services, const std::string& uuid, const std::string& name) {
  Json page = {{"name", name}, {"uuid", uuid}};
  for (const std::unique_ptr<Feature>& feature : services.features)
    add_section(page, *feature, feature->node_section(services, {.uuid = uuid, .name = name}));
  return page;
}

}  // namespace ashlar::glusterd
