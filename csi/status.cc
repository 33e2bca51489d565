// Chooses the status code for an errno.
#include "csi/status.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>

namespace ashlar::csi {
namespace {

Code code_of_errno(int error) {
  switch (error) {
    case ENOENT:
    case ENOTDIR:
      return Code::not_found;
    // A volume reports these while it has too few bricks, or when a connection has broken.
    case ENOTCONN:
    case ECONNABORTED:
    case ETIMEDOUT:
    case EIO:
    case EROFS:
    case ESTALE:
    case EBADFD:
    case EAGAIN:
      return Code::unavailable;
    case ENOSPC:
    case EDQUOT:
      return Code::resource_exhausted;
    case EACCES:
    case EPERM:
      return Code::permission_denied;
    default:
      return Code::internal;
  }
}

}  // namespace

std::unexpected<Status> refuse(Code code, std::string message) {
  return std::unexpected(Status{.code = code, .message = std::move(message)});
}

std::unexpected<Status> cannot(std::string_view action, std::string_view object, int error) {
  return refuse(code_of_errno(error),
                fmt::format("cannot {} {}: {}", action, object, std::strerror(error)));
}

std::unexpected<Status> cannot(std::string_view action, std::string_view object) {
  return cannot(action, object, errno);
}

}  // namespace ashlar::csi
