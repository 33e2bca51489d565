// Daemonization, pid files and the descriptor limit.
#pragma once

#include <cstddef>
#include <string>

#include "core/result.h"

namespace ashlar {

/// Puts the process into the background. The parent exits only when the child has reported whether
/// it has started.
class Daemon {
 public:
  /// Forks, unless `foreground`; only the child returns. Before any thread is started.
  /// errors  those of fork(2) or pipe(2)
  Result<Void> start(bool foreground);
  /// Called in the child when it has started. The waiting parent ends with status 0.
  void ready();
  /// Called in the child when it cannot start. The parent prints `reason` to standard error and
  /// exits with status 1.
  void failed(const std::string& reason);

 private:
  void report(char status, const std::string& text);
  int pipe_ = -1;
};

/// Raises the limit on open descriptors as far as the system allows, and returns the new limit.
std::size_t raise_descriptor_limit();

/// Writes this process's id; creates the file. It stays locked as long as the process lives.
/// errors  again: another process holds it · those of open(2), with the path
Result<int> write_pid_file(const std::string& path);

}  // namespace ashlar
