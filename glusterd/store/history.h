// cmd_history.log: one line for each administrative command, with its result.
#pragma once

#include <string>

#include "core/iatt.h"
#include "core/log.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

class History {
 public:
  explicit History(std::string file) : file_(std::move(file)) {}

  /// Appends a line. A failure is logged. Suspends.
  void record(const std::string& command, const cli_protocol::Reply& reply) const;

 private:
  const std::string file_;
  const Log log_{"management"};
};

/// Formats "[2026-11-22 06:31:38.832427 +0000]  : volume status : SUCCESS" and a newline.
std::string history_line(FileTime time, const std::string& command,
                         const cli_protocol::Reply& reply);

}  // namespace ashlar::glusterd
