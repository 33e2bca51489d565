// Reports a brick's traffic and probes its disk. The probe runs in the brick and not in glusterd,
// because a process that waits for a hung disk cannot be restarted.
#include "glusterfsd/admin/brick_monitor.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <nlohmann/json.hpp>

#include "core/iobuf.h"
#include "core/lane.h"
#include "core/reports/traffic.h"
#include "core/storage/brick_xattrs.h"
#include "protocol/monitoring/traffic_json.h"

namespace ashlar {
namespace {

/// Only EIO counts as a failure: the attribute never exists, the file of storage/posix's health
/// check may not exist yet, and the file system may lack direct I/O. Blocks.
bool is_disk_working(const std::string& directory) {
  constexpr std::size_t direct_read_bytes = std::size_t{64} * 1024;
  // This waits while the file system is frozen.
  if (BrickXattrs::of_served_brick().remove(directory, "trusted.never-set") != 0 && errno == EIO)
    return false;
  const std::string stamp = directory + "/.glusterfs/health_check";
  const int fd = ::open(stamp.c_str(), O_RDONLY | O_DIRECT | O_NOATIME | O_CLOEXEC | O_NOFOLLOW);
  if (fd < 0) return errno != EIO;
  IoBuf buffer = IoBuf::allocate(direct_read_bytes);
  const bool is_read = ::pread(fd, buffer.data(), buffer.size(), 0) >= 0 || errno != EIO;
  ::close(fd);
  return is_read;
}

Result<nlohmann::json> traffic_of_graph(const Graph& graph) {
  for (const auto& xlator : graph.xlators())
    if (const auto* source = dynamic_cast<const TrafficSource*>(xlator.get()))
      return nlohmann::json(source->traffic());
  return fail(Errno::opnotsupp, "brick", "the brick's graph has no debug/io-stats");
}

}  // namespace

Result<nlohmann::json> answer_monitor_question(Graph& graph, const std::string& directory,
                                               const std::string& what) {
  if (what == "traffic") return traffic_of_graph(graph);
  if (what != "disk") return fail(Errno::inval, "brick", "there is no question called " + what);
  if (offload([&] { return is_disk_working(directory); }, Priority::high))
    return nlohmann::json::object();
  return fail(Errno::io, "brick", "the disk of " + directory + " has failed");
}

}  // namespace ashlar
