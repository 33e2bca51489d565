// Doctor checks of free space and inodes for bricks, the working directory and the logs.
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

#include "core/log/log_settings.h"
#include "core/storage/files.h"
#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {
namespace {

// Free space below the first limit is a warning. Below the second, writes begin to fail.
constexpr double low_percent = 10, lowest_percent = 2;
constexpr std::uint64_t daemon_bytes_min = std::uint64_t{100} << 20, daemon_inodes_min = 100;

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

/// Returns what keeps the directory from taking new files, or nothing. Blocks.
std::optional<std::string> shortage_in(const std::string& directory) {
  // The directory is missing if its file system was full when glusterd started.
  std::filesystem::path present = directory;
  std::error_code ignored;
  while (present.has_relative_path() && !std::filesystem::exists(present, ignored))
    present = present.parent_path();
  const FileSystemFacts space = file_system_of(present);
  if (space.bytes_total != 0 && space.bytes_free < daemon_bytes_min)
    return fmt::format("has {} MiB left", space.bytes_free >> 20);
  if (space.inodes_total != 0 && space.inodes_free < daemon_inodes_min)
    return fmt::format("has {} inodes left", space.inodes_free);
  // Only an attempt reveals a quota, a read-only file system or a failing disk.
  const Descriptor probe(::open(present.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  if (probe || !log_sink::is_fault_of_file_system(errno)) return std::nullopt;
  return fmt::format("accepts no new file: {}", std::strerror(errno));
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
    const std::optional<std::string> shortage = offload([&] { return shortage_in(*directory); });
    if (!shortage) continue;
    all.problem(coded("node-space-low"), fmt::format("{} {}", *directory, *shortage),
                directory == &settings.log_directory
                    ? "Processes that cannot create their log use syslog meanwhile: make room"
                    : "Changes of volumes need to be written there: make room");
  }
  all.otherwise_good("space", "bricks, configuration and logs have room");
}

}  // namespace ashlar::glusterd
