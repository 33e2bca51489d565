// Renders the status of volume rebalance and remove-brick as text and XML.
#include "cli/render/rebalance.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

std::string clock(double seconds) {
  const auto whole = static_cast<std::int64_t>(seconds);
  return fmt::format("{:>8}:{:02}:{:02}", whole / 3600, whole / 60 % 60, whole % 60);
}

bool is_running(const Json& node) {
  const std::int64_t status = number(node, "status");
  return status == 1 || status == 5;
}

std::string fix_layout_table(const Json& data) {
  constexpr const char* row = "{:>35} {:>41} {:>27}\n";
  std::string lines = fmt::format(fmt::runtime(row), "Node", "status", "run time in h:m:s") +
                      fmt::format(fmt::runtime(row), std::string(9, '-'), std::string(11, '-'),
                                  std::string(12, '-'));
  for (const Json& node : list(data, "nodes"))
    lines += fmt::format("{:>35} {:>50} {}\n", text(node, "name"), text(node, "status_str"),
                         clock(real(node, "runtime")));
  return lines;
}

std::string data_table(const Json& data) {
  constexpr const char* row = "{:>40} {:>16} {:>13} {:>13} {:>13} {:>13} {:>20} {:>18}\n";
  const std::string dashes(11, '-');
  std::string lines = fmt::format(fmt::runtime(row), "Node", "Rebalanced-files", "size", "scanned",
                                  "failures", "skipped", "status", "run time in h:m:s") +
                      fmt::format(fmt::runtime(row), std::string(9, '-'), dashes, dashes, dashes,
                                  dashes, dashes, std::string(12, '-'), std::string(14, '-'));
  for (const Json& node : list(data, "nodes"))
    lines +=
        fmt::format("{:>40} {:>16} {:>13} {:>13} {:>13} {:>13} {:>20} {}\n", text(node, "name"),
                    number(node, "files"), human_size(static_cast<double>(number(node, "size"))),
                    number(node, "lookups"), number(node, "failures"), number(node, "skipped"),
                    text(node, "status_str"), clock(real(node, "runtime")));
  return lines;
}

/// The longest run time and the longest remaining time among the nodes, in seconds.
struct TaskTimes {
  double run = 0, left = 0;  // 0: not known yet

  explicit TaskTimes(const Json& nodes) {
    for (const Json& node : nodes) {
      run = std::max(run, real(node, "runtime"));
      left = std::max(left, real(node, "time_left"));
    }
  }
};

std::string progress_bar(const TaskTimes& times) {
  constexpr std::size_t width = 50;
  const double done = times.run / (times.run + times.left);
  const std::string filled(static_cast<std::size_t>(done * width), '#');
  return fmt::format("[{:.<{}}] {:.0f}%\n", filled, width, std::floor(done * 100));
}

std::string progress_lines(const Json& data, bool is_for_terminal) {
  const Json& nodes = list(data, "nodes");
  if (std::ranges::none_of(nodes, is_running)) return "";
  const TaskTimes times(nodes);
  std::string lines =
      times.left == 0
          ? "The estimated time for rebalance to complete will be unavailable for the first 10 "
            "minutes.\n"
          : fmt::format("Estimated time left for rebalance to complete : {}\n", clock(times.left));
  if (const Json& rate = field(data, "rate"); rate.is_object())
    lines += fmt::format("Rate : {:.1f} files/s, {}/s\n", real(rate, "files"),
                         human_size(real(rate, "bytes")));
  if (is_for_terminal && times.left > 0) lines += progress_bar(times);
  return lines;
}

std::string remaining_lines(const Json& data) {
  std::string lines;
  if (data.contains("remaining"))
    for (const Json& group : list(data, "remaining"))
      lines += fmt::format("{}. {}.\n", text(group, "text"), text(group, "remedy"));
  return lines;
}

void add_remaining(Element& parent, const Json& data) {
  if (!data.contains("remaining")) return;
  Element& remaining = parent.group("remaining", {"group"});
  for (const Json& group : list(data, "remaining")) {
    Element& item = remaining.group("group", {"path"});
    item.add("reason", text(group, "reason"));
    item.add("files", number(group, "files"));
    for (const Json& path : list(group, "paths")) item.add("path", as_text(path));
  }
}

void add_numbers(Element& parent, const Json& node) {
  for (const char* name : {"files", "size", "lookups", "failures", "skipped", "status"})
    parent.add(name, number(node, name));
  parent.add("statusStr", text(node, "status_str"));
  // GlusterFS counts whole seconds.
  parent.add("runtime", fmt::format("{:.2f}", std::floor(real(node, "runtime"))), JsonType::number);
}

/// Sums the counters of all nodes, and takes the status that needs the most attention.
Json aggregate_of(const Json& nodes) {
  Json sum = {{"files", 0},   {"size", 0},   {"lookups", 0},     {"failures", 0},
              {"skipped", 0}, {"status", 0}, {"status_str", ""}, {"runtime", 0.0}};
  const auto weight = [](std::int64_t status) {
    constexpr std::array order = {0, 5, 4, 1, 3};  // not started, in progress, stopped, …
    return order[static_cast<std::size_t>(status > 4 ? status - 4 : status) % order.size()];
  };
  for (const Json& node : nodes) {
    for (const char* name : {"files", "size", "lookups", "failures", "skipped"})
      sum[name] = number(sum, name) + number(node, name);
    sum["runtime"] = std::max(real(sum, "runtime"), real(node, "runtime"));
    if (weight(number(node, "status")) < weight(number(sum, "status"))) continue;
    sum["status"] = number(node, "status");
    sum["status_str"] = text(node, "status_str");
  }
  return sum;
}

}  // namespace

std::string render_text_rebalance(const Json& data, bool is_for_terminal) {
  return (flag(data, "fix_layout") ? fix_layout_table(data) : data_table(data)) +
         progress_lines(data, is_for_terminal) + remaining_lines(data);
}

void render_xml_rebalance(Element& parent, const Json& data) {
  const Json& nodes = list(data, "nodes");
  parent.add("nodeCount", nodes.size());
  for (const Json& node : nodes) {
    Element& item = parent.group("node");
    item.add("nodeName", text(node, "name"));
    item.add("id", text(node, "id"));
    add_numbers(item, node);
  }
  Element& aggregate = parent.group("aggregate");
  add_numbers(aggregate, aggregate_of(nodes));
  if (const Json& rate = field(data, "rate"); rate.is_object()) {
    aggregate.add("filesPerSecond", fmt::format("{:.2f}", real(rate, "files")), JsonType::number);
    aggregate.add("bytesPerSecond", fmt::format("{:.0f}", real(rate, "bytes")), JsonType::number);
    const double left = TaskTimes(nodes).left;
    aggregate.add("timeLeft", left > 0 ? fmt::format("{:.0f}", left) : "N/A", JsonType::number);
  }
  add_remaining(parent, data);
}

}  // namespace ashlar::cli
