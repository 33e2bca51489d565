// The output of the snapshot commands, in GlusterFS's layout. The fields that describe a logical
// volume are N/A.
#include "cli/render/snapshot.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <string>
#include <string_view>

#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"

namespace ashlar::cli {
namespace {

constexpr std::string_view no_snapshots = "No snapshots present\n";

std::string creation_time(const Json& snapshot) {
  return snapshot_time(number(snapshot, "created"));
}

const char* activation_text(const Json& snapshot) {
  return field(snapshot, "is_active") == true ? "Started" : "Stopped";
}

/// `limits` is a snapshot, or the reply for one volume.
std::int64_t snapshots_left(const Json& limits, std::int64_t count) {
  if (!limits.contains("hard_limit")) return 0;  // a glusterd that takes no snapshots
  return std::max<std::int64_t>(number(limits, "hard_limit") - count, 0);
}

/// GlusterFS gives the errors of `snapshot info` no code of their own.
Output snapshot_info_failure(const Exchange& exchange) {
  Reply reply = exchange.reply;
  reply.op_errno = cli_protocol::op_errno::internal;
  return snapshot_failure({exchange.request, reply, exchange.xml}, "Snapshot info ");
}

void add_name_and_uuid(Element& parent, const char* element, const std::string& name,
                       const std::string& uuid) {
  Element& item = parent.group(element);
  item.add("name", name);
  item.add("uuid", uuid);
}

/// The output of a command that has changed one snapshot or volume.
Output snapshot_done(const Exchange& exchange, const char* body_name, const char* element,
                     std::string lines) {
  const Json& data = exchange.reply.data;
  Element body(body_name);
  if (data.contains("volume_id"))
    add_name_and_uuid(body, "volume", text(data, "volume"), text(data, "volume_id"));
  add_name_and_uuid(body, element, text(data, "name"), text(data, "uuid"));
  Output output =
      exchange.xml ? document(exchange.reply, std::move(body)) : success(std::move(lines));
  if (data.contains("warning")) output.err = fmt::format("Warning: {}\n", text(data, "warning"));
  return output;
}

std::string add_snapshot_brick(Element& parent, const Json& brick, bool is_active) {
  const bool is_running = number(brick, "pid") > 0;
  std::string lines = "\n";
  Element& item = parent.group("brick");
  const auto add = [&](std::string_view label, const char* element, std::string_view value,
                       JsonType type = JsonType::text) {
    lines += fmt::format("\t{:<17} :   {}\n", label, value);
    item.add(element, value, type);
  };
  add("Brick Path", "path", text(brick, "path"));
  add("Volume Group", "volumeGroup", is_active ? "N/A" : "N/A (Deactivated Snapshot)");
  add("Brick Running", "brick_running", is_running ? "Yes" : "No");
  add("Brick PID", "pid", is_running ? std::to_string(number(brick, "pid")) : "N/A",
      JsonType::number);
  add("Data Percentage", "data_percentage", "N/A");
  add("LV Size", "lvSize", "N/A");
  return is_active ? lines + "\n" : lines;
}

Output snapshot_delete_failure(const Exchange& exchange) {
  const std::string& name = text(exchange.request.args, "name");
  if (!exchange.xml || name.empty()) return snapshot_failure(exchange, "snapshot delete");
  Element body("snapDelete");
  Element& item = body.group("snapshots", {"snapshot"}).group("snapshot");
  item.add("status", "Failure");
  add_outcome(item, exchange.reply);
  item.add("name", name);
  return document(exchange.reply, std::move(body));
}

void add_origin(Element& parent, const std::string& volume, std::int64_t count,
                const Json& limits) {
  Element& origin = parent.group("originVolume");
  origin.add("name", volume);
  origin.add("snapCount", count);
  origin.add("snapRemaining", snapshots_left(limits, count));
}

Output snapshot_info_xml(const Reply& reply, const std::string& volume) {
  const Json& snapshots = list(reply.data, "snapshots");
  const std::int64_t count = std::ssize(snapshots);
  Element body("snapInfo");
  if (!volume.empty()) add_origin(body, volume, count, reply.data);
  body.add("count", count);
  Element& group = body.group("snapshots", {"snapshot"});
  for (const Json& one : snapshots) {
    Element& item = group.group("snapshot");
    for (const char* name : {"name", "uuid", "description"}) item.add(name, text(one, name));
    item.add("createTime", creation_time(one));
    item.add("volCount", 1);
    Element& copy = item.group("snapVolume");
    copy.add("name", text(one, "snapshot_volume"));
    copy.add("status", activation_text(one));
    if (volume.empty()) add_origin(copy, text(one, "volume"), number(one, "snapshot_count"), one);
  }
  return document(reply, std::move(body));
}

std::string snapshot_text(const Json& snapshot, bool is_of_one_volume) {
  std::string lines;
  const char* indent = is_of_one_volume ? "\t" : "";
  const auto add = [&](std::string_view label, std::string_view value) {
    if (!value.empty()) lines += fmt::format("{}{:<26}: {}\n", indent, label, value);
  };
  add("Snapshot", text(snapshot, "name"));
  add("Snap UUID", text(snapshot, "uuid"));
  add("Description", shown_name(snapshot, "description"));
  add("Created", creation_time(snapshot));
  if (!is_of_one_volume) {
    lines += "Snap Volumes:\n\n";
    indent = "\t";
    add("Snap Volume Name", text(snapshot, "snapshot_volume"));
    const std::string& volume = text(snapshot, "volume");
    const std::int64_t count = number(snapshot, "snapshot_count");
    add("Origin Volume name", volume);
    lines += fmt::format("\tSnaps taken for {0}      : {1}\n\tSnaps available for {0}  : {2}\n",
                         volume, count, snapshots_left(snapshot, count));
  }
  for (const Json& device : list(snapshot, "devices")) add("Device", as_text(device));
  add("Status", activation_text(snapshot));
  return lines + " \n";
}

}  // namespace

Output snapshot_failure(const Exchange& exchange, std::string_view prefix) {
  if (exchange.xml) return document(envelope(exchange.reply));
  return {.out = "Snapshot command failed\n",
          .err = failed_line(prefix, exchange.reply),
          .exit_code = exchange.exit_code()};
}

std::string snapshot_time(std::int64_t time_s) {
  return fmt::format("{:%F %T} +0000", fmt::gmtime(static_cast<std::time_t>(time_s)));
}

Output show_snapshot_create(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "snapshot create");
  std::string lines;
  if (flag(exchange.request.args, "force"))
    lines =
        "Warning: 'force' option is deprecated and should not be used in the future while creating "
        "snapshot. Snapshot create command will only execute if all the bricks used in creating "
        "the snapshot are online.\n";
  lines += fmt::format("snapshot create: success: Snap {} created successfully\n",
                       text(exchange.reply.data, "name"));
  if (flag(exchange.reply.data, "is_at_soft_limit"))
    lines += fmt::format(
        "Warning: Soft-limit of volume ({}) is reached. Snapshot creation is not possible once "
        "hard-limit is reached.\n",
        text(exchange.request.args, "volname"));
  return snapshot_done(exchange, "snapCreate", "snapshot", lines);
}

Output show_snapshot_clone(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "snapshot clone");
  return snapshot_done(exchange, "CloneCreate", "volume",
                       fmt::format("snapshot clone: success: Clone {} created successfully\n",
                                   text(exchange.reply.data, "name")));
}

Output show_snapshot_activate(const Exchange& exchange) {
  const bool is_on = flag(exchange.request.args, "is_on");
  const std::string verb = is_on ? "activate" : "deactivate";
  if (exchange.failed()) return snapshot_failure(exchange, "snapshot " + verb);
  return snapshot_done(exchange, is_on ? "snapActivate" : "snapDeactivate", "snapshot",
                       fmt::format("Snapshot {0}: {1}: Snap {0}d successfully\n", verb,
                                   text(exchange.reply.data, "name")));
}

Output show_snapshot_restore(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "snapshot restore");
  return snapshot_done(exchange, "snapRestore", "snapshot",
                       fmt::format("Snapshot restore: {}: Snap restored successfully\n",
                                   text(exchange.reply.data, "name")));
}

Output show_snapshot_status(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "Snapshot status ");
  const Json& snapshots = list(exchange.reply.data, "snapshots");
  Element body("snapStatus");
  Element& group = body.group("snapshots", {"snapshot"});
  std::string lines(snapshots.empty() ? no_snapshots : "");
  for (const Json& one : snapshots) {
    lines +=
        fmt::format("\nSnap Name : {}\nSnap UUID : {}\n", text(one, "name"), text(one, "uuid"));
    Element& item = group.group("snapshot");
    for (const char* name : {"name", "uuid"}) item.add(name, text(one, name));
    item.add("volCount", 1);
    Element& volume = item.group("volume", {"brick"});
    volume.add("brickCount", std::ssize(list(one, "bricks")));
    for (const Json& brick : list(one, "bricks"))
      lines += add_snapshot_brick(volume, brick, flag(one, "is_active"));
  }
  return exchange.xml ? document(exchange.reply, std::move(body)) : success(lines);
}

Output show_snapshot_list(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_failure(exchange, "Snapshot list ");
  const Json& snapshots = list(exchange.reply.data, "snapshots");
  if (exchange.xml) {
    Element body("snapList", {"snapshot"});
    body.add("count", snapshots.size());
    for (const Json& one : snapshots) body.add("snapshot", text(one, "name"));
    return document(exchange.reply, std::move(body));
  }
  std::string lines(snapshots.empty() ? no_snapshots : "");
  for (const Json& one : snapshots) lines += text(one, "name") + "\n";
  return success(lines);
}

Output show_snapshot_info(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_info_failure(exchange);
  const std::string& volume = text(exchange.request.args, "volname");
  if (exchange.xml) return snapshot_info_xml(exchange.reply, volume);
  const Json& snapshots = list(exchange.reply.data, "snapshots");
  std::string lines(snapshots.empty() ? no_snapshots : "");
  if (!volume.empty())
    lines = fmt::format("{:<26}: {}\n{:<26}: {}\n{:<26}: {}\n", "Volume Name", volume,
                        "Snaps Taken", snapshots.size(), "Snaps Available",
                        snapshots_left(exchange.reply.data, std::ssize(snapshots)));
  for (const Json& one : snapshots) lines += snapshot_text(one, !volume.empty());
  return success(lines);
}

Output show_snapshot_delete(const Exchange& exchange) {
  if (exchange.failed()) return snapshot_delete_failure(exchange);
  const Json& snapshots = list(exchange.reply.data, "snapshots");
  Element body("snapDelete");
  Element& group = body.group("snapshots", {"snapshot"});
  if (text(exchange.request.args, "name").empty()) group.add("snapCount", std::ssize(snapshots));
  std::string lines(snapshots.empty() ? no_snapshots : ""), devices;
  for (const Json& one : snapshots) {
    Element& item = group.group("snapshot");
    item.add("status", "Success");
    for (const char* name : {"name", "uuid"}) item.add(name, text(one, name));
    lines += fmt::format("snapshot delete: {}: snap removed successfully\n", text(one, "name"));
    for (const Json& device : list(one, "devices")) devices += as_text(device) + "\n";
  }
  Output output = exchange.xml ? document(exchange.reply, std::move(body)) : success(lines);
  if (!devices.empty())
    output.err =
        "These logical volumes still hold the data. To free the space, unmount them and "
        "remove them with lvremove:\n" +
        devices;
  return output;
}

}  // namespace ashlar::cli
