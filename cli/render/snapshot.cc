// The output of the snapshot commands, in GlusterFS's layout. Ashlar serves no snapshot and takes
// none, so each is shown as stopped, and no further ones are available.
#include "cli/render/snapshot.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <ctime>
#include <string>
#include <string_view>

#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/render/xml.h"

namespace ashlar::cli {
namespace {

using Json = nlohmann::json;

constexpr std::string_view no_snapshots = "No snapshots present\n";

Output snapshot_failure(const Exchange& exchange, std::string_view prefix) {
  if (exchange.xml) return document(envelope_only(exchange.reply));
  return {.out = "Snapshot command failed\n",
          .err = failed_line(prefix, exchange.reply),
          .exit_code = exchange.exit_code()};
}

std::string creation_time(const Json& snapshot) {
  return fmt::format("{:%F %T} +0000",
                     fmt::gmtime(static_cast<std::time_t>(number(snapshot, "created"))));
}

void add_origin(XmlDocument& xml, const std::string& volume, std::int64_t count) {
  xml.begin("originVolume");
  xml.element("name", volume);
  xml.element("snapCount", count);
  xml.element("snapRemaining", 0);
  xml.end();
}

Output snapshot_info_xml(const Reply& reply, const std::string& volume) {
  const Json& snapshots = list(reply.data, "snapshots");
  const auto count = static_cast<std::int64_t>(snapshots.size());
  XmlDocument xml;
  xml.begin_envelope(reply);
  xml.begin("snapInfo");
  if (!volume.empty()) add_origin(xml, volume, count);
  xml.element("count", count);
  xml.begin("snapshots");
  for (const Json& one : snapshots) {
    xml.begin("snapshot");
    for (const char* name : {"name", "uuid", "description"}) xml.element(name, text(one, name));
    xml.element("createTime", creation_time(one));
    xml.element("volCount", 1);
    xml.begin("snapVolume");
    xml.element("name", text(one, "snapshot_volume"));
    xml.element("status", "Stopped");
    if (volume.empty()) add_origin(xml, text(one, "volume"), number(one, "snapshot_count"));
    xml.end();
    xml.end();
  }
  return document(xml.finish());
}

std::string snapshot_text(const Json& snapshot, bool is_of_one_volume) {
  std::string lines;
  const char* indent = is_of_one_volume ? "\t" : "";
  const auto add = [&](std::string_view label, std::string_view value) {
    if (!value.empty()) lines += fmt::format("{}{:<26}: {}\n", indent, label, value);
  };
  add("Snapshot", text(snapshot, "name"));
  add("Snap UUID", text(snapshot, "uuid"));
  add("Description", text(snapshot, "description"));
  add("Created", creation_time(snapshot));
  if (!is_of_one_volume) {
    lines += "Snap Volumes:\n\n";
    indent = "\t";
    add("Snap Volume Name", text(snapshot, "snapshot_volume"));
    add("Origin Volume name", text(snapshot, "volume"));
  }
  for (const Json& device : list(snapshot, "devices")) add("Device", as_text(device));
  add("Status", "Stopped");
  return lines + " \n";
}

}  // namespace

Output show_snapshot_list(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "Snapshot list ");
  const Json& snapshots = list(exchange.reply.data, "snapshots");
  if (exchange.xml) {
    XmlDocument xml;
    xml.begin_envelope(exchange.reply);
    xml.begin("snapList");
    xml.element("count", static_cast<std::int64_t>(snapshots.size()));
    for (const Json& one : snapshots) xml.element("snapshot", text(one, "name"));
    return document(xml.finish());
  }
  std::string lines(snapshots.empty() ? no_snapshots : "");
  for (const Json& one : snapshots) lines += text(one, "name") + "\n";
  return success(lines);
}

Output show_snapshot_info(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "Snapshot info ");
  const std::string& volume = text(exchange.request.args, "volname");
  if (exchange.xml) return snapshot_info_xml(exchange.reply, volume);
  const Json& snapshots = list(exchange.reply.data, "snapshots");
  std::string lines(snapshots.empty() ? no_snapshots : "");
  if (!volume.empty())
    lines = fmt::format("{:<26}: {}\n{:<26}: {}\n{:<26}: 0\n", "Volume Name", volume, "Snaps Taken",
                        snapshots.size(), "Snaps Available");
  for (const Json& one : snapshots) lines += snapshot_text(one, !volume.empty());
  return success(lines);
}

Output show_snapshot_delete(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "snapshot delete");
  const Json& snapshots = list(exchange.reply.data, "snapshots");
  XmlDocument xml;
  xml.begin_envelope(exchange.reply);
  xml.begin("snapDelete");
  xml.begin("snapshots");
  if (snapshots.empty()) xml.element("snapCount", 0);
  std::string lines(snapshots.empty() ? no_snapshots : ""), devices;
  for (const Json& one : snapshots) {
    xml.begin("snapshot");
    xml.element("status", "Success");
    for (const char* name : {"name", "uuid"}) xml.element(name, text(one, name));
    xml.end();
    lines += fmt::format("snapshot delete: {}: snap removed successfully\n", text(one, "name"));
    for (const Json& device : list(one, "devices")) devices += as_text(device) + "\n";
  }
  Output output = exchange.xml ? document(xml.finish()) : success(lines);
  if (!devices.empty())
    output.err =
        "These logical volumes still hold the data. To free the space, unmount them and "
        "remove them with lvremove:\n" +
        devices;
  return output;
}

}  // namespace ashlar::cli
