// Why glusterd refuses a command, in the words that the operator reads.
#pragma once

#include <expected>
#include <string>
#include <utility>

#include "core/result.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

/// The reason alone; the command line puts "volume start: v: failed: " in front.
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

/// An error of the machine (disk full, …) as a refusal; of the option table, its text alone.
inline std::unexpected<CommandError> refuse(const Error& error) {
  return refuse(error.origin == "option" ? error.detail : describe(error));
}

/// The value, or a refusal with the error's text.
template <class T>
Outcome<T> or_refuse(Result<T> result) {
  if (!result) return refuse(result.error());
  return *std::move(result);
}

/// The reply that reports the error. Its `op_ret` is always negative.
inline cli_protocol::Reply error_reply(const CommandError& refusal) {
  return {.op_ret = refusal.op_ret < 0 ? refusal.op_ret : -1,
          .op_errno = refusal.op_errno,
          .op_errstr = refusal.text};
}

}  // namespace ashlar::glusterd
