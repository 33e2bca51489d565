// The status table, the settings and the messages of geo-replication, as text and as XML.
#include "cli/render/georep.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"

namespace ashlar::cli {
namespace {

struct GeorepCell {
  const char *title, *element;  ///< Either is null if the cell is only in the other form.
  std::string value;
  bool is_detail = false;
  JsonType type = JsonType::text;
};

std::string lag_text(std::int64_t lag_s) {
  if (lag_s < 60) return fmt::format("{}s", lag_s);
  if (lag_s < 3600) return fmt::format("{}m{:02}s", lag_s / 60, lag_s % 60);
  return fmt::format("{}h{:02}m", lag_s / 3600, lag_s / 60 % 60);
}

std::vector<GeorepCell> georep_cells(const Json& row) {
  const auto shown = [&](const char* key) {
    const Json& value = field(row, key);
    return value.is_null() ? "N/A" : value.is_string() ? text(row, key) : value.dump();
  };
  const bool is_scanning = text(row, "state") == "Active" && number(row, "scan_percent") >= 0;
  return {
      {"PRIMARY NODE", "primary_node", text(row, "node")},
      {"PRIMARY VOL", nullptr, text(row, "volume")},
      {"PRIMARY BRICK", "primary_brick", text(row, "brick")},
      {"SECONDARY USER", "secondary_user", text(row, "user")},
      {"SECONDARY", "secondary", text(row, "secondary")},
      {"SECONDARY NODE", "secondary_node", text(row, "secondary_node")},
      {"STATUS", "status", text(row, "state")},
      {"CRAWL STATUS", "crawl_status", shown("crawl_status")},
      {"LAST_SYNCED", "last_synced", shown("last_synced_text")},
      {"ENTRY", "entry", shown("entry"), true, JsonType::number},
      {"DATA", "data", shown("data"), true, JsonType::number},
      {"META", "meta", shown("meta"), true, JsonType::number},
      {"FAILURES", "failures", shown("failures"), true, JsonType::number},
      {"CHECKPOINT TIME", "checkpoint_time", shown("checkpoint_text"), true},
      {"CHECKPOINT COMPLETED", "checkpoint_completed", shown("checkpoint_completed"), true},
      {"CHECKPOINT COMPLETION TIME", "checkpoint_completion_time", shown("checkpoint_reached_text"),
       true},
      {"LAG", nullptr, row.contains("lag") ? lag_text(number(row, "lag")) : "N/A"},
      {nullptr, "primary_node_uuid", text(row, "node_uuid")},
      {nullptr, "lag_seconds", shown("lag"), false, JsonType::number},
      {nullptr, "scan_percent", is_scanning ? shown("scan_percent") : "N/A", false,
       JsonType::number},
      {nullptr, "bytes_sent", shown("bytes_sent"), false, JsonType::number},
      {nullptr, "fault", optional_text(row, "fault")},
      {nullptr, "failed_items", optional_text(row, "errors")},
  };
}

/// The lines below the table.
std::string georep_notes(const Json& row, bool has_details) {
  const std::string session = text(row, "volume") + ' ' + text(row, "secondary");
  std::string notes;
  if (const std::string fault = optional_text(row, "fault"); !fault.empty())
    notes += fmt::format("{}: {}\n", session, fault);
  if (text(row, "state") == "Active" && number(row, "scan_percent") >= 0)
    notes += fmt::format("{}: the scan is at {}%, and {} bytes are sent\n", session,
                         number(row, "scan_percent"), number(row, "bytes_sent"));
  if (const std::string errors = optional_text(row, "errors"); !errors.empty())
    notes +=
        fmt::format("{}: items that fail and are retried: {}{}\n", session, number(row, "failures"),
                    has_details ? '\n' + errors : "; see 'status detail'");
  return notes;
}

std::string georep_table(const Json& sessions, bool has_details) {
  std::vector<std::vector<std::string>> lines(sessions.size() + 1);
  std::vector<std::size_t> widths;
  std::string notes, table = " \n";
  for (std::size_t i = 0; i < sessions.size(); ++i) {
    for (const GeorepCell& cell : georep_cells(sessions[i])) {
      if (cell.title == nullptr || (cell.is_detail && !has_details)) continue;
      if (i == 0) widths.push_back(lines[0].emplace_back(cell.title).size());
      std::size_t& width = widths[lines[i + 1].size()];
      width = std::max(width, lines[i + 1].emplace_back(cell.value).size());
    }
    notes += georep_notes(sessions[i], has_details);
  }
  for (const std::vector<std::string>& cells : lines) {
    std::string line;
    for (std::size_t i = 0; i < cells.size(); ++i)
      line += fmt::format("{:<{}}", cells[i], widths[i] + 4);
    table += line + '\n';
    if (&cells == &lines.front()) table += std::string(line.size(), '-') + '\n';
  }
  return notes.empty() ? table : table + '\n' + notes;
}

void add_georep_sessions(Element& parent, const Json& sessions) {
  std::map<std::string, std::vector<const Json*>> by_volume;
  for (const Json& row : sessions) by_volume[text(row, "volume")].push_back(&row);
  for (const auto& [volume, rows] : by_volume) {
    Element& item = parent.group("volume");
    item.add("name", volume);
    Element& group = item.group("sessions", {"session"});
    for (const Json* row : rows) {
      Element& session = group.group("session", {"pair"});
      session.add("session_secondary", text(*row, "session"));
      Element& pair = session.group("pair");
      for (const GeorepCell& cell : georep_cells(*row))
        if (cell.element != nullptr) pair.add(cell.element, cell.value, cell.type);
    }
  }
}

/// Without a session the command fails, as in GlusterFS.
Output show_no_georep_sessions(const Exchange& exchange) {
  const Json& args = exchange.request.args;
  std::string out = "No active geo-replication sessions";
  if (!text(args, "host").empty())
    out += fmt::format(" between {} and {}::{}", text(args, "volname"), text(args, "host"),
                       text(args, "secondary"));
  else if (!text(args, "volname").empty())
    out += " for " + text(args, "volname");
  return {.out = (exchange.xml ? "" : out + '\n') + "geo-replication command failed\n",
          .err = "",
          .exit_code = exchange.xml ? 2 : 1};
}

Output show_georep_status(const Exchange& exchange) {
  const Json &sessions = list(exchange.reply.data, "sessions"),
             &secondaries = list(exchange.reply.data, "secondaries");
  if (sessions.empty() && secondaries.empty()) return show_no_georep_sessions(exchange);
  if (!exchange.xml) {
    std::string out =
        sessions.empty() ? "" : georep_table(sessions, flag(exchange.request.args, "detail"));
    for (const Json& one : secondaries)
      out += fmt::format("Volume {} is a secondary, and accepts {}\n", text(one, "volume"),
                         text(one, "names"));
    return success(std::move(out));
  }
  Element body("geoRep", {"accepting", "volume"});
  add_georep_sessions(body, sessions);
  for (const Json& one : secondaries) {
    Element& item = body.group("accepting");
    item.add("name", text(one, "volume"));
    item.add("certificates", text(one, "names"));
  }
  return document(exchange.reply, std::move(body));
}

Output show_georep_config(const Exchange& exchange) {
  Element body("geoRep", {"accepting", "volume"});
  Element& config = body.group("config");
  const bool lists_all = text(exchange.request.args, "key").empty();
  std::string out;
  for (const auto& one : object(exchange.reply.data, "config").items()) {
    config.add(one.key(), as_text(one.value()));
    out += (lists_all ? one.key() + ':' : "") + as_text(one.value()) + '\n';
  }
  return exchange.xml ? document(exchange.reply, std::move(body)) : success(out);
}

Output show_georep_reply(const Exchange& exchange) {
  if (exchange.failed() && !exchange.xml)
    return {.out = "geo-replication command failed\n",
            .err = exchange.reply.op_errstr + "\n",
            .exit_code = exchange.exit_code()};
  if (exchange.failed()) return show_message(exchange, "");
  if (exchange.request.op == cli_protocol::op::georep_status) return show_georep_status(exchange);
  if (exchange.request.op == cli_protocol::op::georep_config) return show_georep_config(exchange);
  if (exchange.xml || !text(exchange.reply.data, "message").empty())
    return show_message(exchange, "");
  static const std::map<std::string, std::string_view> participles = {
      {"create", "Creating"}, {"start", "Starting"},  {"stop", "Stopping"},
      {"pause", "Pausing"},   {"resume", "Resuming"}, {"delete", "Deleting"}};
  const Json& args = exchange.request.args;
  return success(fmt::format("{} geo-replication session between {} & {}::{} has been successful\n",
                             participles.at(text(args, "verb")), text(args, "volname"),
                             text(args, "host"), text(args, "secondary")));
}

}  // namespace

/// The notices go to standard error, because scripts parse the standard output.
Output show_geo_replication(const Exchange& exchange) {
  Output output = show_georep_reply(exchange);
  if (exchange.failed()) return output;
  for (const Json* source : {&exchange.request.args, &exchange.reply.data})
    for (const Json& name : field(*source, "ignored"))
      output.err += fmt::format(
          "{} has no effect: Ashlar replicates with its own worker over TLS, without ssh or "
          "rsync\n",
          as_text(name));
  return output;
}

}  // namespace ashlar::cli
