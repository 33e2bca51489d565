// The program behind `gluster volume audit`: audit {text|json} VOLUME [WORD VALUE]...
// The gluster command passes the user's words on unchanged. See docs/guide/audit.md.
#include <fmt/format.h>
#include <pwd.h>

#include <charconv>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <exception>
#include <filesystem>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/journal/audit_trail.h"
#include "client/journal/connection.h"
#include "client/journal/volume_tree.h"
#include "core/name_text.h"
#include "protocol/json_bytes.h"

namespace ashlar::journal {
namespace {

constexpr std::int64_t day_s = std::int64_t{24} * 3600;

struct AuditFilter {
  std::int64_t since_s = 0, until_s = std::numeric_limits<std::int64_t>::max();
  std::string path;
  std::optional<std::uint32_t> uid;

  /// The rename of a directory above the path has moved the path too.
  bool accepts(const AuditEvent& event) const {
    const auto concerns = [&](const std::string& other) {
      return is_within(other, path) || (!event.new_path.empty() && is_within(path, other));
    };
    return event.time.sec >= since_s && event.time.sec <= until_s &&
           uid.value_or(event.uid) == event.uid &&
           (concerns(event.path) || (!event.new_path.empty() && concerns(event.new_path)));
  }
};

Result<std::int64_t> parse_time(const std::string& text, std::int64_t now_s) {
  std::uint32_t count = 0;
  const auto [unit, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error == std::errc())
    for (const auto& [name, unit_s] :
         {std::pair<std::string_view, std::int64_t>{"s", 1}, {"m", 60}, {"h", 3600}, {"d", day_s}})
      if (name == unit) return std::max<std::int64_t>(now_s - count * unit_s, 1);
  for (const char* format : {"%Y-%m-%d", "%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:%S"}) {
    std::tm parts{};
    parts.tm_isdst = -1;
    const char* const end = ::strptime(text.c_str(), format, &parts);
    if (end == nullptr || *end != '\0') continue;
    const int day = parts.tm_mday;
    const std::time_t time = std::mktime(&parts);
    if (parts.tm_mday == day) return std::max<std::int64_t>(time, 1);  // the month has that day
  }
  return fail(Errno::ok, {},
              text + " is no time; use an age such as 30m, 12h or 2d, or YYYY-MM-DD[THH:MM[:SS]]");
}

Result<std::uint32_t> parse_user(const std::string& text) {
  std::uint32_t uid = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), uid);
  if (error == std::errc() && *end == '\0') return uid;
  if (const passwd* user = ::getpwnam(text.c_str())) return user->pw_uid;
  return fail(Errno::ok, {}, fmt::format("this node has no user {}; give the uid", text));
}

Result<AuditFilter> parse_filter(std::span<const std::string> words) {
  const std::int64_t now_s = std::time(nullptr);
  AuditFilter filter;
  for (; words.size() >= 2; words = words.subspan(2)) {
    const std::string &word = words[0], &value = words[1];
    if (word == "since" || word == "until") {
      TRY((word == "since" ? filter.since_s : filter.until_s), parse_time(value, now_s));
    } else if (word == "user") {
      TRY(filter.uid, parse_user(value));
    } else if (word == "path" && value.starts_with('/')) {
      filter.path = std::filesystem::path(value).lexically_normal().relative_path();
      if (filter.path.ends_with('/')) filter.path.pop_back();
    } else if (word == "path") {
      return fail(Errno::ok, {}, "give the path from the volume's root, beginning with /");
    } else {
      break;
    }
  }
  if (!words.empty())
    return fail(
        Errno::ok, {},
        fmt::format("unexpected \"{}\"; use since TIME, until TIME, path /PATH or user USER",
                    words[0]));
  if (filter.since_s == 0)
    filter.since_s = std::max<std::int64_t>(std::min(now_s, filter.until_s) - day_s, 1);
  if (filter.until_s < filter.since_s) return fail(Errno::ok, {}, "until is before since");
  return filter;
}

struct AuditReport {
  std::vector<AuditEvent> events;
  std::vector<Batch::Gap> gaps;
};

/// If a brick is down, the report has the events of the others.
Result<Void> collect(std::span<const std::string> words, AuditReport& report) {
  const std::string& volume = words.front();
  TRY(const AuditFilter filter, parse_filter(words.subspan(1)));
  return with_volume(volume, false, [&](Xlator& top) -> Result<Void> {
    VolumeTree tree(top);
    AuditTrail trail(tree);
    Reader reader(top, {.since_s = filter.since_s}, {.scans = false});
    read_all(reader, [&](const Batch& batch) {
      for (const NameChange& change : batch.names) trail.add(change);
      for (const Batch::Gap& gap : batch.gaps)
        if (gap.since_s <= filter.until_s) report.gaps.push_back(gap);
      return true;
    });
    TRY(report.events, trail.events());
    std::erase_if(report.events, [&](const AuditEvent& event) { return !filter.accepts(event); });
    return check_bricks(reader, volume);
  });
}

std::string shown_path(const std::string& path) { return '/' + path; }

/// Two blanks separate the columns, so a name must not contain them either.
std::string printable(std::string_view text) {
  std::string shown;
  for (const char letter : name_text::for_terminal_reversibly(text)) {
    if (letter == ' ' && shown.ends_with(' '))
      shown += "\\040";
    else
      shown += letter;
  }
  return shown;
}

void print_text(const AuditReport& report, const Result<Void>& outcome) {
  for (const AuditEvent& event : report.events)
    fmt::print("{}  {:6}  {}{}  uid {}  pid {}  {}\n", local_time_text(event.time.sec),
               event.action, printable(shown_path(event.path)),
               event.new_path.empty() ? "" : " -> " + printable(shown_path(event.new_path)),
               event.uid, event.pid, printable(event.host));
  std::fflush(stdout);
  for (const Batch::Gap& gap : report.gaps) fmt::print(stderr, "Warning: {}\n", gap_text(gap));
  if (!outcome) fmt::print(stderr, "volume audit: failed: {}\n", error_text(outcome.error()));
}

void print_json(const AuditReport& report, const Result<Void>& outcome) {
  using Json = nlohmann::ordered_json;
  Json events = Json::array(), gaps = Json::array();
  for (const AuditEvent& event : report.events)
    events.push_back(
        {{"time", event.time.sec},
         {"action", event.action},
         {"path", shown_path(event.path)},
         {"newPath", event.new_path.empty() ? Json() : Json(shown_path(event.new_path))},
         {"uid", event.uid},
         {"pid", event.pid},
         {"host", event.host}});
  for (const Batch::Gap& gap : report.gaps)
    gaps.push_back({{"brick", gap.brick}, {"since", gap.since_s}, {"until", gap.until_s}});
  const Json document = {{"opRet", outcome ? 0 : -1},
                         {"opErrno", outcome ? 0 : static_cast<int>(outcome.error().code)},
                         {"opErrstr", outcome ? "" : error_text(outcome.error())},
                         {"volAudit", {{"event", std::move(events)}, {"gap", std::move(gaps)}}}};
  fmt::print("{}\n", json_bytes::print(document, 2));
}

int audit_main(const std::vector<std::string>& words) {
  if (words.size() < 3) {
    fmt::print(stderr, "Run this program as 'gluster volume audit'.\n");
    return 1;
  }
  AuditReport report;
  const Result<Void> outcome = collect(std::span(words).subspan(2), report);
  (words[1] == "json" ? print_json : print_text)(report, outcome);
  return outcome && std::fflush(stdout) == 0 ? 0 : 1;
}

}  // namespace
}  // namespace ashlar::journal

int main(int argc, char** argv) {
  try {
    return ashlar::journal::audit_main({argv, argv + argc});
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
  }
}
