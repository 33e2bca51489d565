// Renders `volume status` as text.
#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

constexpr std::size_t process_width = 43;
constexpr int table_width = 78;
constexpr int details_width = 46;
constexpr int client_list_width = 65;

std::string dashes(int width) { return fmt::format("{:->{}}\n", "", width); }

std::string row_name(const nlohmann::json& node) {
  const std::string& kind = text(node, "kind");
  if (kind == "brick")
    return fmt::format("Brick {}:{}", text(node, "hostname"), text(node, "path"));
  return fmt::format("{} on {}", process_name(kind), text(node, "hostname"));
}

/// Ports and pid as shown: N/A if the process is offline or has no port.
struct Columns {
  std::string tcp = "N/A";
  std::string rdma = "N/A";
  std::string online = "N";
  std::string pid = "N/A";
};

Columns columns_of(const nlohmann::json& node) {
  Columns columns;
  if (!flag(node, "online")) return columns;
  columns.online = "Y";
  columns.pid = std::to_string(number(node, "pid"));
  if (number(node, "port") != 0 || number(node, "rdma_port") != 0) {
    columns.tcp = std::to_string(number(node, "port"));
    columns.rdma = std::to_string(number(node, "rdma_port"));
  }
  return columns;
}

/// Long names take several lines; the columns follow on the last line.
std::string process_row(const nlohmann::json& node) {
  std::string name = row_name(node);
  std::string row;
  for (; name.size() > process_width; name.erase(0, process_width))
    row += name.substr(0, process_width) + "\n";
  const Columns columns = columns_of(node);
  return row + fmt::format("{:<{}} {:<10}{:<11}{:<8}{:<5}\n", name, process_width, columns.tcp,
                           columns.rdma, columns.online, columns.pid);
}

std::string label_row(std::string_view label, std::string_view value) {
  return fmt::format("{:<20} : {:<20}\n", label, value);
}

std::string tasks_text(const nlohmann::json& volume) {
  std::string lines =
      fmt::format("Task Status of Volume {}\n", text(volume, "name")) + dashes(table_width);
  const nlohmann::json& tasks = list(volume, "tasks");
  if (tasks.empty()) lines += "There are no active volume tasks\n";
  for (const nlohmann::json& task : tasks) {
    lines += label_row("Task", text(task, "type")) + label_row("ID", text(task, "id"));
    if (!list(task, "bricks").empty()) {
      lines += fmt::format("{:<20}\n", "Removed bricks:");
      for (const nlohmann::json& brick : list(task, "bricks")) lines += as_text(brick) + "\n";
    }
    lines += label_row("Status", text(task, "status_str"));
  }
  return lines + " \n";
}

std::string process_table(const nlohmann::json& volume, bool with_tasks) {
  std::string lines = fmt::format(
      "Status of volume: {}\n"
      "Gluster process                             TCP Port  RDMA Port  Online  Pid\n",
      text(volume, "name"));
  lines += dashes(table_width);
  for (const nlohmann::json& node : list(volume, "nodes")) lines += process_row(node);
  lines += " \n";
  return with_tasks ? lines + tasks_text(volume) : lines;
}

/// A field of "detail", or N/A if the brick did not report it.
std::string detail_value(const nlohmann::json& detail, const char* name) {
  const nlohmann::json& value = field(detail, name);
  if (value.is_string() && !value.get_ref<const std::string&>().empty())
    return value.get<std::string>();
  if (value.is_number_integer()) return std::to_string(value.get<std::int64_t>());
  return "N/A";
}

std::string detail_size(const nlohmann::json& detail, const char* name) {
  const nlohmann::json& value = field(detail, name);
  return value.is_number() ? human_size(value.get<double>()) : "N/A";
}

std::string detail_text(const nlohmann::json& volume) {
  std::string lines = fmt::format("Status of volume: {}\n", text(volume, "name"));
  for (const nlohmann::json& node : list(volume, "nodes")) {
    const Columns columns = columns_of(node);
    lines += dashes(table_width) + label_row("Brick", row_name(node)) +
             label_row("TCP Port", columns.tcp) + label_row("RDMA Port", columns.rdma) +
             label_row("Online", columns.online) + label_row("Pid", columns.pid);
    const nlohmann::json& detail = field(node, "detail");
    if (!detail.is_object()) continue;
    lines += label_row("File System", detail_value(detail, "fs_name")) +
             label_row("Device", detail_value(detail, "device")) +
             label_row("Mount Options", detail_value(detail, "mount_options")) +
             label_row("Inode Size", detail_value(detail, "inode_size")) +
             label_row("Disk Space Free", detail_size(detail, "size_free")) +
             label_row("Total Disk Space", detail_size(detail, "size_total")) +
             label_row("Inode Count", detail_value(detail, "inodes_total")) +
             label_row("Free Inodes", detail_value(detail, "inodes_free"));
  }
  return lines + " \n";
}

/// Counts the clients by process name over all bricks, in order of first appearance.
std::string client_list_text(const nlohmann::json& volume) {
  std::vector<std::pair<std::string, std::int64_t>> kinds;
  std::int64_t total = 0;
  for (const nlohmann::json& node : list(volume, "nodes")) {
    if (!field(node, "client_kinds").is_array()) continue;
    for (const nlohmann::json& kind : list(node, "client_kinds")) {
      const std::string& name = text(kind, "name");
      auto known = std::ranges::find(kinds, name, [](const auto& entry) { return entry.first; });
      if (known == kinds.end()) known = kinds.insert(kinds.end(), {name, 0});
      known->second += number(kind, "count");
      total += number(kind, "count");
    }
  }
  const std::string& volume_name = text(volume, "name");
  std::string lines = fmt::format("Client connections for volume {}\n", volume_name);
  lines += fmt::format("{:<48} {:>15}\n{:<48} {:>15}\n", "Name", "count", "-----", "------");
  for (const auto& [name, count] : kinds) lines += fmt::format("{:<48} {:>15}\n", name, count);
  lines += fmt::format("\ntotal clients for volume {} : {} \n", volume_name, total);
  return lines + dashes(client_list_width) + "\n";
}

std::string_view details_heading(std::string_view what) {
  if (what == "clients") return "Client connections for volume ";
  if (what == "mem") return "Memory status for volume : ";
  if (what == "inode") return "Inode tables for volume ";
  if (what == "fd") return "FD tables for volume ";
  return "Pending calls for volume ";
}

std::string details_text(const nlohmann::json& volume, std::string_view what) {
  std::string lines = fmt::format("{}{}\n", details_heading(what), text(volume, "name"));
  lines += dashes(details_width);
  for (const nlohmann::json& node : list(volume, "nodes")) {
    const std::string& kind = text(node, "kind");
    if (kind == "brick")
      lines += fmt::format("Brick : {}:{}\n", text(node, "hostname"), text(node, "path"));
    else
      lines += fmt::format("{} : {}\n", process_name(kind), text(node, "peerid"));
    lines += flag(node, "online") ? render_text_node_details(node, what)
                                  : std::string("Brick is offline\n");
    lines += dashes(details_width);
  }
  return what == "clients" || what == "mem" ? lines + "\n" : lines;
}

std::string volume_text(const nlohmann::json& volume, std::string_view what,
                        std::string_view process) {
  if (what.empty()) return process_table(volume, process.empty());
  if (what == "tasks") return tasks_text(volume);
  if (what == "detail") return detail_text(volume);
  if (what == "client-list") return client_list_text(volume);
  return details_text(volume, what);
}

}  // namespace

std::string_view process_name(std::string_view kind) {
  if (kind == "brick") return "Brick";
  if (kind == "nfs") return "NFS Server";
  if (kind == "snapd") return "Snapshot Daemon";
  if (kind == "shd") return "Self-heal Daemon";
  if (kind == "quotad") return "Quota Daemon";
  if (kind == "bitd") return "Bitrot Daemon";
  if (kind == "scrub") return "Scrubber Daemon";
  if (kind == "gfproxyd") return "Gfproxy Daemon";
  throw BadReply("kind", "a kind of process");
}

std::string human_size(double bytes) {
  constexpr std::string_view units[] = {"KB", "MB", "GB", "TB", "PB"};
  if (bytes < 1024) return fmt::format("{:.0f}Bytes", bytes);
  std::size_t unit = 0;
  for (bytes /= 1024; bytes >= 1024 && unit + 1 < std::size(units); bytes /= 1024) ++unit;
  return fmt::format("{:.1f}{}", bytes, units[unit]);
}

StatusText render_text_volume_status(const nlohmann::json& data, std::string_view what,
                                     std::string_view process) {
  StatusText rendered;
  for (const nlohmann::json& volume : list(data, "volumes")) {
    if (flag(volume, "started")) {
      rendered.out += volume_text(volume, what, process);
    } else {
      rendered.out += " \n";
      rendered.err += fmt::format("Volume {} is not started\n", text(volume, "name"));
    }
  }
  return rendered;
}

}  // namespace ashlar::cli
