// Status and Outcome: the result of a CSI call, with gRPC's status codes but without its headers.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include "core/result.h"

namespace ashlar::csi {

/// The values are those of gRPC.
enum class Code {
  invalid_argument = 3,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  internal = 13,
  unavailable = 14,
  unauthenticated = 16,
};

struct Status {
  Code code = Code::internal;
  std::string message;  ///< Names the cause. It never contains a token or a mount option's value.

  bool operator==(Code other) const { return code == other; }
  /// Whether Kubernetes repeats the call, and assumes meanwhile that it may have taken effect.
  bool is_temporary() const { return code == Code::unavailable || code == Code::aborted; }
};

template <class T>
using Outcome = std::expected<T, Status>;

std::unexpected<Status> refuse(Code code, std::string message);
/// Reports that a system call or a call of libgfapi has failed: "cannot ACTION OBJECT: reason". The
/// code follows from `error`.
std::unexpected<Status> cannot(std::string_view action, std::string_view object, int error);
/// The same with the present value of errno.
std::unexpected<Status> cannot(std::string_view action, std::string_view object);

}  // namespace ashlar::csi
