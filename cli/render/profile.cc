// Renders `volume profile` as text and XML.
#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <vector>

#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

constexpr std::size_t columns_max = 3;

struct Block {
  std::int64_t size;
  std::int64_t reads;
  std::int64_t writes;
};

std::string block_table(std::span<const Block> blocks) {
  std::string sizes = "   Block Size:";
  std::string reads = " No. of Reads:";
  std::string writes = "No. of Writes:";
  for (const Block& block : blocks) {
    sizes += fmt::format("{:>21} ", fmt::format("{}b+", block.size));
    reads += fmt::format("{:>21} ", block.reads);
    writes += fmt::format("{:>21} ", block.writes);
  }
  return fmt::format("{}\n{}\n{}\n", sizes, reads, writes);
}

/// Up to three block sizes side by side, tables set apart by a line with a blank.
std::string blocks_text(const Json& stats) {
  std::vector<Block> used;
  for (const Json& block : list(stats, "blocks")) {
    const Block one{number(block, "size"), number(block, "reads"), number(block, "writes")};
    if (one.reads != 0 || one.writes != 0) used.push_back(one);
  }
  std::string lines;
  for (std::size_t first = 0; first < used.size(); first += columns_max) {
    if (first > 0) lines += " \n";
    lines +=
        block_table(std::span(used).subspan(first, std::min(columns_max, used.size() - first)));
  }
  return lines;
}

struct Fop {
  std::string name;
  std::int64_t hits;
  double avg_ns, min_ns, max_ns;
  double total_ns() const { return avg_ns * static_cast<double>(hits); }
};

/// Operations by their share of the time, smallest first; equal shares keep their order.
std::string fops_text(const Json& stats) {
  std::vector<Fop> fops;
  double total_ns = 0;
  for (const Json& fop : list(stats, "fops")) {
    fops.push_back({text(fop, "name"), number(fop, "hits"), real(fop, "avg_ns"),
                    real(fop, "min_ns"), real(fop, "max_ns")});
    total_ns += fops.back().total_ns();
  }
  if (fops.empty()) return {};
  std::ranges::stable_sort(fops, {}, &Fop::total_ns);
  constexpr auto heading = "{:>10} {:>13} {:>13} {:>13} {:>14} {:>11}\n";
  std::string lines = fmt::format(heading, "%-latency", "Avg-latency", "Min-Latency", "Max-Latency",
                                  "No. of calls", "Fop") +
                      fmt::format(heading, "---------", "-----------", "-----------", "-----------",
                                  "------------", "----");
  for (const Fop& fop : fops)
    lines += fmt::format("{:>10.2f} {:>10.2f} ns {:>10.2f} ns {:>10.2f} ns {:>14} {:>11}\n",
                         total_ns > 0 ? 100 * fop.total_ns() / total_ns : 0.0, fop.avg_ns,
                         fop.min_ns, fop.max_ns, fop.hits, fop.name);
  return lines;
}

std::string stats_text(const Json& stats) {
  const std::int64_t interval = number(stats, "interval");
  const std::string title =
      interval < 0 ? "Cumulative Stats:" : fmt::format("Interval {} Stats:", interval);
  return fmt::format(
      "{}\n{}{} \n    Duration: {} seconds\n   Data Read: {} bytes\nData Written: {} bytes\n \n",
      title, blocks_text(stats), fops_text(stats), number(stats, "duration_s"),
      number(stats, "total_read"), number(stats, "total_write"));
}

void add_stats(Element& parent, const char* element, const Json& stats) {
  Element& group = parent.group(element);
  Element& blocks = group.group("blockStats", {"block"});
  for (const Json& block : list(stats, "blocks")) {
    Element& item = blocks.group("block");
    item.add("size", number(block, "size"));
    item.add("reads", number(block, "reads"));
    item.add("writes", number(block, "writes"));
  }
  Element& fops = group.group("fopStats", {"fop"});
  for (const Json& fop : list(stats, "fops")) {
    Element& item = fops.group("fop");
    item.add("name", text(fop, "name"));
    item.add("hits", number(fop, "hits"));
    item.add("avgLatency", fmt::format("{:.6f}", real(fop, "avg_ns")), JsonType::number);
    item.add("minLatency", fmt::format("{:.6f}", real(fop, "min_ns")), JsonType::number);
    item.add("maxLatency", fmt::format("{:.6f}", real(fop, "max_ns")), JsonType::number);
  }
  group.add("duration", number(stats, "duration_s"));
  group.add("totalRead", number(stats, "total_read"));
  group.add("totalWrite", number(stats, "total_write"));
}

void add_profiled_brick(Element& parent, const Json& brick) {
  Element& item = parent.group("brick");
  item.add("brickName", text(brick, "name"));
  if (flag(brick, "cleared")) item.add("clearStats", "Cleared stats.");
  if (field(brick, "cumulative").is_object())
    add_stats(item, "cumulativeStats", object(brick, "cumulative"));
  if (field(brick, "interval").is_object())
    add_stats(item, "intervalStats", object(brick, "interval"));
}

int action_code(std::string_view action) {
  if (action == "start") return 1;
  return action == "stop" ? 2 : 3;
}

}  // namespace

std::string render_text_profile(const Json& data, bool nfs) {
  std::string lines;
  for (const Json& brick : list(data, "bricks")) {
    const std::string title =
        fmt::format("{}{}", nfs ? "NFS Server : " : "Brick: ", text(brick, "name"));
    lines += fmt::format("{}\n{:->{}}\n", title, "", title.size());
    if (flag(brick, "cleared")) lines += "Cleared stats.\n";
    if (field(brick, "cumulative").is_object()) lines += stats_text(object(brick, "cumulative"));
    if (field(brick, "interval").is_object()) lines += stats_text(object(brick, "interval"));
  }
  return lines;
}

Element render_xml_profile(const Request& request, const Reply& reply) {
  const std::string& action = text(request.args, "action");
  Element body("volProfile", {"brick"});
  body.add("volname", text(request.args, "volname"));
  body.add("profileOp", action_code(action));
  if (action == "info") {
    const bool has_bricks = reply.op_ret == 0;
    body.add("brickCount", has_bricks ? list(reply.data, "bricks").size() : 0);
    if (has_bricks)
      for (const Json& brick : list(reply.data, "bricks")) add_profiled_brick(body, brick);
  }
  return body;
}

}  // namespace ashlar::cli
