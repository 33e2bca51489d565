// Renders `volume heal VOLUME progress` as text and XML.
#include <fmt/format.h>

#include <cstdint>
#include <string>

#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

constexpr auto heal_progress_row = "{:<6}{:<12}{:<12}{:<12}{:<10}{:<12}{}\n";

std::string heal_time_left(const nlohmann::json& set) {
  if (number(set, "files") == 0) return "done";
  if (number(set, "is_healing") == 0) return "waiting";
  const std::int64_t seconds = number(set, "seconds_left");
  if (seconds == 0) return "not known yet";
  return fmt::format("{}{}:{:02}:{:02}", number(set, "is_lower_bound") != 0 ? "at least " : "",
                     seconds / 3600, seconds / 60 % 60, seconds % 60);
}

}  // namespace

std::string render_text_heal_progress(const nlohmann::json& data) {
  std::string out =
      fmt::format(heal_progress_row, "SET", "FILES", "BYTES", "AT RISK", "FILES/S", "RATE", "LEFT");
  bool has_lower_bound = false;
  int index = 0;
  for (const nlohmann::json& set : list(data, "sets")) {
    if (set.is_null()) {
      out += fmt::format("{:<6}no self-heal daemon reports on it; see 'gluster volume status'\n",
                         index++);
      continue;
    }
    const char* more = number(set, "is_lower_bound") != 0 ? "+" : "";
    has_lower_bound = has_lower_bound || *more != '\0';
    out += fmt::format(heal_progress_row, index++, number(set, "files"),
                       human_size(real(set, "bytes")) + more,
                       std::to_string(number(set, "at_risk")) + more, number(set, "files_per_s"),
                       human_size(real(set, "bytes_per_s")) + "/s", heal_time_left(set));
  }
  return has_lower_bound ? out + "+ at least: heal has not examined all files yet\n" : out;
}

Element render_xml_heal_progress(const Reply& reply) {
  Element body("healProgress", {"set"});
  std::int64_t index = 0;
  for (const nlohmann::json& set : list(reply.data, "sets")) {
    Element& item = body.group("set");
    item.add("index", index++);
    item.add("state", set.is_null()                    ? "unknown"
                      : number(set, "files") == 0      ? "done"
                      : number(set, "is_healing") != 0 ? "healing"
                                                       : "waiting");
    if (!set.is_null()) {
      item.add("files", number(set, "files"));
      item.add("bytes", number(set, "bytes"));
      item.add("atRisk", number(set, "at_risk"));
      item.add("filesPerSecond", number(set, "files_per_s"));
      item.add("bytesPerSecond", number(set, "bytes_per_s"));
      item.add("secondsLeft", number(set, "seconds_left"));
      item.add("isLowerBound", number(set, "is_lower_bound") != 0);
    }
  }
  return body;
}

}  // namespace ashlar::cli
