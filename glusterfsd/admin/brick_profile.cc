// Converts the counters of debug/io-stats to JSON, and measures disk throughput for `volume top`.
#include "glusterfsd/admin/brick_profile.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <nlohmann/json.hpp>

#include "core/io_profile.h"
#include "core/storage/files.h"
#include "glusterfsd/admin/brick_files.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

Result<ProfileSource*> source_of(const Graph& graph) {
  for (const auto& xlator : graph.xlators())
    if (auto* source = dynamic_cast<ProfileSource*>(xlator.get())) return source;
  return fail(Errno::opnotsupp, "brick", "the brick's graph has no debug/io-stats");
}

Json stats_json(const IoProfile& profile, std::int64_t interval) {
  Json blocks = Json::array(), fops = Json::array();
  for (std::size_t i = 0; i < IoProfile::block_kinds; ++i) {
    blocks.push_back({{"size", std::uint64_t{1} << i},
                      {"reads", profile.reads[i]},
                      {"writes", profile.writes[i]}});
  }
  for (const FopProfile& fop : profile.fops) {
    fops.push_back({{"name", fop.name},
                    {"hits", fop.hits},
                    {"avg_ns", fop.latency_average_ns()},
                    {"min_ns", static_cast<double>(fop.latency_min_ns)},
                    {"max_ns", static_cast<double>(fop.latency_max_ns)}});
  }
  return {{"interval", interval},
          {"blocks", std::move(blocks)},
          {"fops", std::move(fops)},
          {"duration_s", profile.duration_s},
          {"total_read", profile.read_bytes},
          {"total_write", profile.written_bytes}};
}

Result<TopKind> top_kind(const std::string& what) {
  static constexpr std::pair<std::string_view, TopKind> kinds[] = {
      {"open", TopKind::open},
      {"read", TopKind::read},
      {"write", TopKind::write},
      {"opendir", TopKind::opendir},
      {"readdir", TopKind::readdir},
      {"read-perf", TopKind::read_perf},
      {"write-perf", TopKind::write_perf}};
  for (const auto& [name, kind] : kinds)
    if (name == what) return kind;
  return fail(Errno::inval, "brick", fmt::format("there is no list called {}", what));
}

Json files_json(Graph& graph, const ProfileSource& source, TopKind kind, std::size_t count) {
  const bool is_perf = kind == TopKind::read_perf || kind == TopKind::write_perf;
  Json files = Json::array();
  for (const TopEntry& entry : source.top_files(kind, count)) {
    Json file = {{"name", path_of(graph, entry.gfid)},
                 {"count", static_cast<std::int64_t>(entry.value)}};
    if (is_perf) file["time"] = utc_text(entry.time);
    files.push_back(std::move(file));
  }
  return files;
}

/// A throughput test: write blocks to an unnamed temporary file, and read them back if `reads` is
/// set.
struct Measure {
  std::string directory;
  std::size_t block_size;
  std::size_t block_count;
  bool reads;
};

Result<Void> move_blocks(const Measure& measure, int fd, bool reads) {
  constexpr std::size_t buffer_bytes_max = 16 << 20;  // a larger block takes several calls
  std::string block(std::min(measure.block_size, buffer_bytes_max), '\0');
  const std::size_t total = measure.block_size * measure.block_count;
  for (std::size_t done = 0; done < total; done += block.size()) {
    const std::size_t size = std::min(block.size(), total - done);
    const auto offset = static_cast<off_t>(done);
    const ssize_t moved =
        reads ? ::pread(fd, block.data(), size, offset) : ::pwrite(fd, block.data(), size, offset);
    if (moved == static_cast<ssize_t>(size)) continue;
    const Errno code = moved < 0 ? static_cast<Errno>(errno) : Errno::io;
    return fail(code, "brick", fmt::format("cannot measure {}", measure.directory));
  }
  return Void{};
}

/// Returns the duration of the writes, or of the reads in a read test.
Result<Nanos> measure_blocks(const Measure& measure, Lane& lane) {
  return offload([&]() -> Result<Nanos> {
    const Descriptor file(::open(measure.directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
    if (!file)
      return fail(last_errno(), "brick",
                  fmt::format("cannot make a file in {}", measure.directory));
    Nanos start = lane.now();
    TRY_VOID(move_blocks(measure, file.get(), false));
    if (measure.reads) {
      start = lane.now();
      TRY_VOID(move_blocks(measure, file.get(), true));
    }
    return lane.now() - start;
  });
}

Result<Void> add_throughput(Graph& graph, const Measure& measure, Json& answer) {
  TRY(const Nanos took, measure_blocks(measure, graph.lane()));
  const double time_us = std::max(static_cast<double>(took.count()) / 1e3, 1e-3);
  const auto bytes = static_cast<double>(measure.block_size * measure.block_count);
  answer["time_us"] = time_us;
  answer["throughput"] = bytes / time_us;  // bytes per microsecond equal MB/s
  return Void{};
}

}  // namespace

Result<Json> brick_profile(Graph& graph, const Json& question) {
  TRY(ProfileSource * source, source_of(graph));
  const std::string info = question.at("info");
  Json answer = {{"cleared", info == "clear"}};
  if (info == "clear") source->clear_profile();
  if (info == "all" || info == "cumulative")
    answer["cumulative"] = stats_json(source->cumulative_profile(), -1);
  if (info == "all" || info == "incremental") {
    const IoProfile interval = source->interval_profile(question.at("peek"));
    answer["interval"] = stats_json(interval, static_cast<std::int64_t>(interval.interval));
  }
  return answer;
}

Result<Json> brick_top_lists(Graph& graph, const std::string& directory, const Json& question) {
  TRY(ProfileSource * source, source_of(graph));
  const std::string what = question.at("what");
  if (what == "clear") {
    source->clear_top();
    return Json{{"files", Json::array()}};
  }
  TRY(const TopKind kind, top_kind(what));
  constexpr std::int64_t every_entry = 100;
  const std::int64_t asked = question.at("list_count");
  Json answer;
  if (kind == TopKind::open) {
    const OpenFds fds = source->open_fds();
    answer["current_open"] = fds.now;
    answer["max_open"] = fds.most;
    answer["max_open_time"] = fds.most == 0 ? "" : utc_text(fds.most_time);
  }
  const Measure measure{.directory = directory,
                        .block_size = question.at("block_size"),
                        .block_count = question.at("block_count"),
                        .reads = kind == TopKind::read_perf};
  if (measure.block_size > 0) TRY_VOID(add_throughput(graph, measure, answer));
  answer["files"] =
      files_json(graph, *source, kind, static_cast<std::size_t>(asked < 0 ? every_entry : asked));
  return answer;
}

}  // namespace ashlar
