// Renders `volume info` as XML.
#include "cli/render/fields.h"
#include "cli/render/render.h"
#include "cli/render/xml.h"

namespace ashlar::cli {
namespace {

void add_counts(XmlDocument& xml, const nlohmann::json& volume) {
  xml.element("snapshotCount", number(volume, "snapshot_count"));
  xml.element("brickCount", number(volume, "brick_count"));
  xml.element("distCount", number(volume, "dist_count"));
  xml.element("replicaCount", number(volume, "replica_count"));
  xml.element("arbiterCount", number(volume, "arbiter_count"));
  xml.element("disperseCount", number(volume, "disperse_count"));
  xml.element("redundancyCount", number(volume, "redundancy_count"));
}

/// A brick's name appears both as text and as an element, as in GlusterFS: parsers use either.
void add_bricks(XmlDocument& xml, const nlohmann::json& volume) {
  xml.begin("bricks");
  for (const nlohmann::json& brick : list(volume, "bricks")) {
    xml.begin("brick");
    xml.attribute("uuid", text(brick, "host_uuid"));
    xml.raw_text(text(brick, "name"));
    xml.element("name", text(brick, "name"));
    xml.element("hostUuid", text(brick, "host_uuid"));
    xml.element("isArbiter", flag(brick, "is_arbiter") ? 1 : 0);
    if (brick.contains("class")) xml.element("class", text(brick, "class"));
    xml.end();
  }
  xml.end();
}

void add_options(XmlDocument& xml, const nlohmann::json& volume) {
  const nlohmann::json& options = list(volume, "options");
  xml.element("optCount", static_cast<std::int64_t>(options.size()));
  if (options.empty()) return;
  xml.begin("options");
  for (const nlohmann::json& option : options) {
    xml.begin("option");
    xml.element("name", text(option, "name"));
    xml.element("value", text(option, "value"));
    xml.end();
  }
  xml.end();
}

void add_volume_info(XmlDocument& xml, const nlohmann::json& volume) {
  xml.begin("volume");
  xml.element("name", text(volume, "name"));
  xml.element("id", text(volume, "id"));
  xml.element("status", number(volume, "status"));
  xml.element("statusStr", volume_status_name(number(volume, "status")));
  add_counts(xml, volume);
  xml.element("type", number(volume, "type"));
  xml.element("typeStr", volume_type_name(number(volume, "type")));
  xml.element("transport", number(volume, "transport"));
  add_bricks(xml, volume);
  add_options(xml, volume);
  xml.end();
}

}  // namespace

std::string render_xml_volume_info(const Reply& reply) {
  XmlDocument xml;
  xml.begin_envelope(reply);
  xml.begin("volInfo");
  xml.begin("volumes");
  std::int64_t count = 0;
  if (reply.op_ret == 0) {
    for (const nlohmann::json& volume : list(reply.data, "volumes")) add_volume_info(xml, volume);
    count = static_cast<std::int64_t>(list(reply.data, "volumes").size());
  }
  xml.element("count", count);
  return xml.finish();
}

}  // namespace ashlar::cli
