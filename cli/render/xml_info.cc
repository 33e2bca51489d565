// Renders `volume info` as XML.
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

void add_counts(Element& parent, const nlohmann::json& volume) {
  parent.add("snapshotCount", number(volume, "snapshot_count"));
  parent.add("brickCount", number(volume, "brick_count"));
  parent.add("distCount", number(volume, "dist_count"));
  parent.add("replicaCount", number(volume, "replica_count"));
  parent.add("arbiterCount", number(volume, "arbiter_count"));
  parent.add("disperseCount", number(volume, "disperse_count"));
  parent.add("redundancyCount", number(volume, "redundancy_count"));
}

/// A brick's name appears both as text and as an element, as in GlusterFS: parsers use either.
void add_bricks(Element& parent, const nlohmann::json& volume) {
  Element& bricks = parent.group("bricks", {"brick"});
  for (const nlohmann::json& brick : list(volume, "bricks")) {
    Element& item = bricks.group("brick");
    item.add_attribute("uuid", text(brick, "host_uuid"));
    item.add_content("name", text(brick, "name"));
    item.add("name", text(brick, "name"));
    item.add("hostUuid", text(brick, "host_uuid"), JsonType::optional_text);
    item.add("isArbiter", flag(brick, "is_arbiter"));
    if (brick.contains("class")) item.add("class", text(brick, "class"));
  }
}

void add_options(Element& parent, const nlohmann::json& volume) {
  const nlohmann::json& options = list(volume, "options");
  parent.add("optCount", options.size());
  if (options.empty()) return;
  Element& group = parent.group("options", {"option"});
  for (const nlohmann::json& option : options) {
    Element& item = group.group("option");
    item.add("name", text(option, "name"));
    item.add("value", text(option, "value"));
  }
}

void add_volume_info(Element& parent, const nlohmann::json& volume) {
  Element& item = parent.group("volume");
  item.add("name", text(volume, "name"));
  item.add("id", text(volume, "id"));
  item.add("status", number(volume, "status"));
  item.add("statusStr", volume_status_name(number(volume, "status")));
  add_counts(item, volume);
  item.add("type", number(volume, "type"));
  item.add("typeStr", volume_type_name(number(volume, "type")));
  item.add("transport", number(volume, "transport"));
  add_bricks(item, volume);
  add_options(item, volume);
}

}  // namespace

Element render_xml_volume_info(const Reply& reply) {
  Element body("volInfo");
  Element& volumes = body.group("volumes", {"volume"});
  std::size_t count = 0;
  if (reply.op_ret == 0) {
    for (const nlohmann::json& volume : list(reply.data, "volumes"))
      add_volume_info(volumes, volume);
    count = list(reply.data, "volumes").size();
  }
  volumes.add("count", count);
  return body;
}

}  // namespace ashlar::cli
