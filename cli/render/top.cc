// Renders `volume top` as text and XML.
#include <fmt/format.h>

#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

int top_code(std::string_view what) {
  constexpr std::string_view codes[] = {"",        "open",    "read",      "write",
                                        "opendir", "readdir", "read-perf", "write-perf"};
  for (int code = 1; code < static_cast<int>(std::size(codes)); ++code)
    if (codes[code] == what) return code;
  return 0;
}

bool is_performance(std::string_view what) { return what.ends_with("-perf"); }

std::string open_time(const Json& brick) {
  const std::string when = optional_text(brick, "max_open_time");
  return when.empty() ? "N/A" : when;
}

std::string performance_files(const Json& brick) {
  std::string lines = fmt::format("{:>4} {:<48}{:<26}\n{:>4} {:<48}{:<26}\n", "MBps", "Filename",
                                  "Time", "====", "========", "====");
  for (const Json& file : list(brick, "files"))
    lines += fmt::format("{:>4} {:<48}{:<26}\n", number(file, "count"), shown_name(file, "name"),
                         optional_text(file, "time"));
  return lines;
}

std::string counted_files(const Json& brick) {
  std::string lines = fmt::format("Count\t\tfilename\n{:=>23}\n", "");
  for (const Json& file : list(brick, "files"))
    lines += fmt::format("{}\t\t{}\n", number(file, "count"), shown_name(file, "name"));
  return lines;
}

std::string brick_text(const Json& brick, std::string_view what) {
  std::string lines = fmt::format("Brick: {}\n", text(brick, "name"));
  if (what == "open")
    lines +=
        fmt::format("Current open fds: {}, Max open fds: {}, Max openfd time: {}\n",
                    number(brick, "current_open"), number(brick, "max_open"), open_time(brick));
  if (is_performance(what) && !field(brick, "throughput").is_null())
    lines += fmt::format("Throughput {:.2f} MBps time {:.4f} secs\n", real(brick, "throughput"),
                         real(brick, "time_us") / 1e6);
  if (list(brick, "files").empty()) return lines;
  return lines + (is_performance(what) ? performance_files(brick) : counted_files(brick));
}

void add_top_of_brick(Element& parent, const Json& brick, std::string_view what) {
  const Json& files = list(brick, "files");
  Element& item = parent.group("brick", {"file"});
  item.add("name", text(brick, "name"));
  item.add("members", files.size());
  if (what == "open") {
    item.add("currentOpen", number(brick, "current_open"));
    item.add("maxOpen", number(brick, "max_open"));
    item.add("maxOpenTime", open_time(brick), JsonType::optional_text);
  }
  if (is_performance(what) && !field(brick, "throughput").is_null()) {
    item.add("throughput", fmt::format("{:.6f}", real(brick, "throughput")), JsonType::number);
    item.add("timeTaken", fmt::format("{:.6f}", real(brick, "time_us")), JsonType::number);
  }
  for (const Json& file : files) {
    Element& entry = item.group("file");
    entry.add("filename", text(file, "name"));
    entry.add("count", number(file, "count"));
    if (is_performance(what)) entry.add("time", optional_text(file, "time"));
  }
}

}  // namespace

std::string render_text_top(const Json& data, const Json& args) {
  const std::string& what = text(args, "what");
  std::string lines;
  for (const Json& brick : list(data, "bricks"))
    lines += what == "clear" ? fmt::format("Cleared stats for brick {}\n", text(brick, "name"))
                             : brick_text(brick, what);
  return lines;
}

Element render_xml_top(const Reply& reply, const Json& args) {
  const std::string& what = text(args, "what");
  const Json& bricks = list(reply.data, "bricks");
  Element body("volTop", {"brick"});
  body.add("brickCount", bricks.size());
  body.add("topOp", top_code(what));
  for (const Json& brick : bricks) add_top_of_brick(body, brick, what);
  return body;
}

}  // namespace ashlar::cli
