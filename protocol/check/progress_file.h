// The file through which a running volume check reports its progress to the glusterd of its node.
#pragma once

#include <fmt/format.h>
#include <sys/types.h>

#include <csignal>
#include <cstdint>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

#include "core/storage/files.h"

namespace ashlar::fsck {

struct ProgressFile {
  pid_t pid = 0;
  std::uint64_t permille = 0, seconds_left = 0;

  static std::string path(std::string_view run_directory, std::string_view volume) {
    return fmt::format("{}/check-{}.progress", run_directory, volume);
  }
  std::string encode() const { return fmt::format("{} {} {}\n", pid, permille, seconds_left); }
  /// Returns nothing unless a check is running. Blocks.
  static std::optional<ProgressFile> read(const std::string& path) {
    std::istringstream words(read_file(path).value_or(""));
    ProgressFile file;
    words >> file.pid >> file.permille >> file.seconds_left;
    if (!words || file.pid <= 0 || ::kill(file.pid, 0) != 0) return std::nullopt;
    return file;
  }
};

}  // namespace ashlar::fsck
