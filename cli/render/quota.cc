// The text and XML of volume quota. Scripts depend on GlusterFS's columns and exit codes.
#include "cli/render/quota.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <string>

#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "protocol/quota.h"

namespace ashlar::cli {
namespace {

/// One line of a list. The texts are "N/A" for an account without a limit.
struct QuotaRow {
  std::string name;
  std::int64_t id = 0, bytes = 0, files = 0, directories = 0;
  bool has_limit = false;
  std::string hard = "N/A", soft = "N/A", percent = "N/A", available = "N/A";
  std::string is_over_soft = "N/A", is_over_hard = "N/A";
};

QuotaRow quota_row(const nlohmann::json& data, bool is_objects, bool has_units) {
  QuotaRow row{.name = text(data, "name"),
               .id = number(data, "id"),
               .bytes = number(data, "bytes"),
               .files = number(data, "files"),
               .directories = number(data, "directories"),
               .has_limit = data.contains("hard")};
  if (!row.has_limit) return row;
  const auto amount = [&](std::int64_t value) {
    return has_units ? quota::size_text(value) : std::to_string(value);
  };
  const std::int64_t hard = number(data, "hard"), soft = number(data, "soft");
  const std::int64_t used = is_objects ? row.files + row.directories : row.bytes;
  row.hard = amount(hard);
  row.soft = amount(soft);
  row.percent = fmt::format("{:g}%", real(data, "soft_percent"));
  row.available = amount(hard - std::clamp<std::int64_t>(used, 0, hard));
  row.is_over_soft = used > soft || used >= hard ? "Yes" : "No";
  row.is_over_hard = used >= hard ? "Yes" : "No";
  return row;
}

std::string quota_heading(const std::string& kind, bool is_objects) {
  const char* const title = kind == "directory" ? "Path" : kind == "user" ? "User" : "Group";
  return fmt::format("{:18}{:23}{}  Soft-limit exceeded? Hard-limit exceeded?\n{}\n", "", title,
                     is_objects ? "Hard-limit   Soft-limit      Files       Dirs     Available"
                                : "Hard-limit  Soft-limit      Used  Available",
                     std::string(is_objects ? 143 : 127, '-'));
}

std::string quota_line(const QuotaRow& row, bool is_objects) {
  const std::string soft = row.has_limit ? fmt::format("({})", row.soft) : "";
  const std::string name = name_text::for_terminal(row.name);
  if (is_objects)
    return fmt::format("{:40} {:>9} {:>9}{} {:10} {:9} {:>11} {:>15} {:>20}\n", name, row.hard,
                       row.percent, soft, row.files, row.directories, row.available,
                       row.is_over_soft, row.is_over_hard);
  if (!row.has_limit)
    return fmt::format("{0:40} {1:>6} {1:>10} {2:>14} {1:>9} {1:>15} {1:>18}\n", name, "N/A",
                       quota::size_text(row.bytes));
  return fmt::format("{:40} {:>7} {:>7}{} {:>8} {:>7} {:>15} {:>20}\n", name, row.hard, row.percent,
                     soft, quota::size_text(row.bytes), row.available, row.is_over_soft,
                     row.is_over_hard);
}

void add_quota_row(Element& parent, const QuotaRow& row, const std::string& kind, bool is_objects) {
  Element& item = parent.group("limit");
  item.add(kind == "directory" ? "path" : kind.c_str(), row.name);
  if (kind != "directory") item.add(kind == "user" ? "uid" : "gid", row.id);
  item.add("hard_limit", row.hard, JsonType::number);
  item.add("soft_limit_percent", row.percent);
  item.add("soft_limit_value", row.soft, JsonType::number);
  if (is_objects) {
    item.add("file_count", row.files);
    item.add("dir_count", row.directories);
  } else {
    item.add("used_space", row.bytes);
  }
  item.add(is_objects ? "available" : "avail_space", row.available, JsonType::number);
  item.add("sl_exceeded", row.is_over_soft);
  item.add("hl_exceeded", row.is_over_hard);
}

Output quota_document(const Reply& reply, int exit_code = 0) {
  Element root = envelope(reply);
  root.add("cliOp", "volQuota");
  return document(std::move(root), exit_code);
}

Output show_quota_list(const Exchange& exchange) {
  const nlohmann::json& args = exchange.request.args;
  const nlohmann::json& rows = list(exchange.reply.data, "rows");
  const std::string& kind = text(args, "kind");
  const bool is_objects = flag(args, "objects");
  if (rows.empty()) {
    const std::string none =
        fmt::format("No {}{}quota configured on volume {}", kind == "directory" ? "" : kind + " ",
                    is_objects ? "inode " : "", text(args, "volname"));
    return exchange.xml ? quota_document({.op_ret = -1, .op_errstr = none})
                        : success(fmt::format("quota: {}\n", none));
  }
  Output output = success(exchange.xml ? "" : quota_heading(kind, is_objects));
  Element root = envelope(exchange.reply);
  // GlusterFS reports success even if a path does not exist, and scripts may rely on that.
  const auto is_missing = [](const nlohmann::json& data) { return data.contains("error"); };
  if (const auto missing = std::find_if(rows.begin(), rows.end(), is_missing);
      exchange.json && missing != rows.end()) {
    const std::string why = fmt::format("{}: {}", text(*missing, "name"), text(*missing, "error"));
    root = envelope({.op_ret = -1, .op_errno = ENOENT, .op_errstr = why});
    output.exit_code = 2;
  }
  Element& body = root.group("volQuota", {"limit"});
  for (const nlohmann::json& data : rows) {
    if (is_missing(data))
      output.err += fmt::format("{:40} {}\n", shown_name(data, "name"), text(data, "error"));
    else if (exchange.xml)
      add_quota_row(body, quota_row(data, is_objects, false), kind, is_objects);
    else
      output.out += quota_line(quota_row(data, is_objects, !is_objects), is_objects);
  }
  if (exchange.xml) output.document = std::move(root);
  return output;
}

Output show_quota_failure(const Exchange& exchange, bool is_list) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) return quota_document(reply, is_list ? 2 : 0);
  const bool lacks_path = reply.op_ret == -ENOENT;
  return {.out = "",
          .err = fmt::format("quota command failed : {}\n{}", reply.op_errstr,
                             lacks_path ? "please enter the path relative to the volume\n" : ""),
          .exit_code = is_list ? 2 : 1};
}

}  // namespace

Output show_quota(const Exchange& exchange) {
  const bool is_list = exchange.request.op == cli_protocol::op::volume_quota_list;
  if (exchange.failed()) return show_quota_failure(exchange, is_list);
  Output output = is_list        ? show_quota_list(exchange)
                  : exchange.xml ? quota_document(exchange.reply)
                                 : success("volume quota : success\n");
  if (exchange.reply.data.contains("warnings"))
    for (const nlohmann::json& warning : list(exchange.reply.data, "warnings"))
      output.err += fmt::format("Warning: {}\n", name_text::for_terminal(as_text(warning)));
  return output;
}

}  // namespace ashlar::cli
