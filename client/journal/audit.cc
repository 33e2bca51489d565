// The program behind `gluster volume audit`: audit {text|json} VOLUME [WORD VALUE]...
// The gluster command passes the user's words on unchanged.
// See docs/guide/incremental-backups.md#who-deleted-a-file.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <pwd.h>

#include <algorithm>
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
#include "core/text/name_text.h"
#include "core/text/text_parts.h"
#include "core/text/units.h"
#include "protocol/json/bytes.h"

namespace ashlar::journal {
namespace {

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

/// Sets the start or the end of the period. A time may take several words, as "2026-03-01 10:15"
/// does without quotes. Returns the words that follow it.
Result<std::span<const std::string>> take_time(std::span<const std::string> words,
                                               std::int64_t now_s, AuditFilter& filter) {
  const auto end = std::find_if(words.begin() + 2, words.end(), [](const std::string& word) {
    return word == "since" || word == "until" || word == "path" || word == "user";
  });
  const std::string text = fmt::format("{}", fmt::join(words.begin() + 1, end, " "));
  const Result<units::Period> period = units::parse_time(text, now_s);
  if (!period)
    return fail(Errno::ok, {}, fmt::format("{} is no time; give {}", text, period.error().detail));
  if (words[0] == "since")
    filter.since_s = std::max<std::int64_t>(period->first_s, 1);
  else
    filter.until_s = std::max<std::int64_t>(period->last_s, 1);
  return std::span(end, words.end());
}

Result<std::uint32_t> parse_user(const std::string& text) {
  std::uint32_t uid = 0;
  if (parse_whole(text, uid)) return uid;
  if (const passwd* user = ::getpwnam(text.c_str())) return user->pw_uid;
  return fail(Errno::ok, {}, fmt::format("this node has no user {}; give the uid", text));
}

Result<AuditFilter> parse_filter(std::span<const std::string> words) {
  const std::int64_t now_s = std::time(nullptr);
  AuditFilter filter;
  while (words.size() >= 2) {
    const std::string &word = words[0], &value = words[1];
    if (word == "since" || word == "until") {
      TRY(words, take_time(words, now_s, filter));
      continue;
    }
    if (word == "user") {
      TRY(filter.uid, parse_user(value));
    } else if (word == "path" && value.starts_with('/')) {
      filter.path = std::filesystem::path(value).lexically_normal().relative_path();
      if (filter.path.ends_with('/')) filter.path.pop_back();
    } else if (word == "path") {
      return fail(Errno::ok, {}, "give the path from the volume's root, beginning with /");
    } else {
      break;
    }
    words = words.subspan(2);
  }
  if (!words.empty())
    return fail(
        Errno::ok, {},
        fmt::format("unexpected \"{}\"; use since TIME, until TIME, path /PATH or user USER",
                    words[0]));
  if (filter.since_s == 0)
    filter.since_s = std::max<std::int64_t>(std::min(now_s, filter.until_s) + 1 - units::day_s, 1);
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
    fmt::print("{}  {:6}  {}{}  uid {}  pid {}  {}\n", units::local_time_text(event.time.sec),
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
