// CommandError: why glusterd rejected a command, in the text that the administrator sees.
#pragma once

#include <expected>
#include <string>
#include <utility>

#include "core/result.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

/// `text` is the bare reason. The CLI adds a prefix such as "volume start: v: failed: ".
struct CommandError {
  std::string text;
  int op_errno = cli_protocol::op_errno::internal;
  int op_ret = -1;
};

template <class T>
using Outcome = std::expected<T, CommandError>;

inline std::unexpected<CommandError> refuse(std::string text,
                                            int op_errno = cli_protocol::op_errno::internal) {
  return std::unexpected(CommandError{.text = std::move(text), .op_errno = op_errno});
}

/// Converts a system error, such as a full disk. An error from the option table keeps only its
/// text.
inline std::unexpected<CommandError> refuse(const Error& error) {
  return refuse(error.origin == "option" ? error.detail : describe(error));
}

/// Converts a Result to an Outcome.
template <class T>
Outcome<T> or_refuse(Result<T> result) {
  if (!result) return refuse(result.error());
  return *std::move(result);
}

/// The reply that reports the error. Its `op_ret` is always negative.
inline cli_protocol::Reply error_reply(const CommandError& error) {
  return {.op_ret = error.op_ret < 0 ? error.op_ret : -1,
          .op_errno = error.op_errno,
          .op_errstr = error.text};
}

}  // namespace ashlar::glusterd
