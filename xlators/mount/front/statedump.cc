// Writes the sections of a statedump that all processes with a graph have in common.
#include "xlators/mount/front/statedump.h"

#include <fmt/format.h>
#include <unistd.h>

#include <fstream>

#include "core/runtime/real_lane_threads.h"
#include "core/storage/private_file.h"

namespace ashlar::front {
namespace {

void dump_inodes(StateDump& out, Graph& graph) {
  out.section("xlator.inode-table");
  out.value("lru-max-limit", graph.inodes().lru_max());
  out.value("inode-count", graph.inodes().size());
  out.value("lru_size", graph.inodes().lru_size());
  std::size_t number = 0;
  graph.inodes().for_each([&](Inode& inode) {
    if (inode.open_fds() == 0) return;
    out.section(fmt::format("xlator.inode.active.{}", ++number));
    out.value("gfid", inode.gfid().text());
    out.value("fd-count", inode.open_fds());
  });
}

/// A line "path=DIRECTORY" in the file glusterdump.options redirects the dumps. Blocks.
std::string redirected(const std::string& directory) {
  constexpr std::string_view key = "path=";
  std::ifstream options(directory + "/glusterdump.options");
  for (std::string word; options >> word;)
    if (word.starts_with(key) && word.size() > key.size()) return word.substr(key.size());
  return directory;
}

}  // namespace

Result<Void> write_statedump(const std::string& directory, const std::string& prefix, Graph& graph,
                             const std::function<void(StateDump&)>& more) {
  const FileTime start = Lane::current().wall_time();
  StateDump out;
  out.line(fmt::format("DUMP-START-TIME: {}", utc_text(start)));
  out.section("global");
  out.value("pid", ::getpid());
  out.value("graph-id", graph.id());
  const LaneThread::CpuTimes times = LaneThread::cpu_times();
  out.value("lane-cpu-time-us", times.lane / std::chrono::microseconds(1));
  out.value("pool-cpu-time-us", times.pool / std::chrono::microseconds(1));
  dump_inodes(out, graph);
  more(out);
  graph.dump(out);
  out.line("");
  out.line(fmt::format("DUMP-END-TIME: {}", utc_text(Lane::current().wall_time())));
  const std::string name = fmt::format("/{}.{}.dump.{}", prefix, ::getpid(), start.sec);
  return offload([&] { return write_private_file(redirected(directory) + name, out.text()); });
}

}  // namespace ashlar::front
