// Doctor checks of free space and inodes for bricks, the working directory and the logs.
#include <fmt/format.h>

#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {
namespace {

// Free space below the first limit is a warning. Below the second, writes begin to fail.
constexpr double low_percent = 10, lowest_percent = 2;
constexpr std::uint64_t daemon_bytes_min = std::uint64_t{100} << 20;

void check_free_percent(const ProblemKind& kind, const std::string& what, std::uint64_t free,
                        std::uint64_t total, const std::string& remedy, Findings& findings,
                        bool is_full = false) {
  if (total == 0) return;  // file systems without a fixed number of inodes
  const double percent = 100 * static_cast<double>(free) / static_cast<double>(total);
  const std::string text = fmt::format("{} has {:.1f}% left", what, percent);
  if (is_full)
    findings.problem(kind, text + ", so the brick refuses writes", remedy);
  else if (percent < lowest_percent)
    findings.problem(kind, text, remedy);
  else if (percent < low_percent)
    findings.warning(kind, text, remedy);
}

}  // namespace

void check_space(Services& services, const NodeFacts& facts, Findings& all) {
  for (const BrickFacts& brick : facts.bricks) {
    if (!brick.disk) continue;
    Findings findings = all.about(brick.volume);
    const FileSystemFacts& space = brick.disk->space;
    const std::string remedy = fmt::format(
        "Delete files of volume {0}, or give it more room: 'gluster volume add-brick {0} …', then "
        "'gluster volume rebalance {0} start'",
        brick.volume);
    check_free_percent(coded("brick-space-low"),
                       fmt::format("the file system of brick {}", brick.name), space.bytes_free,
                       space.bytes_total, remedy, findings, brick.is_out_of_space);
    check_free_percent(coded("brick-inodes-low"),
                       fmt::format("the inode table of brick {}", brick.name), space.inodes_free,
                       space.inodes_total, remedy, findings, brick.is_out_of_inodes);
  }
  const Settings& settings = services.settings;
  for (const std::string* directory : {&settings.working_directory, &settings.log_directory}) {
    const FileSystemFacts space = offload([&] { return file_system_of(*directory); });
    if (space.bytes_total == 0 || space.bytes_free >= daemon_bytes_min) continue;
    all.problem(coded("node-space-low"),
                fmt::format("{} has {} MiB left", *directory, space.bytes_free >> 20),
                "Changes of volumes need to be written there: make room");
  }
  all.otherwise_good("space", "bricks, configuration and logs have room");
}

}  // namespace ashlar::glusterd
