// The error names that the option error-no accepts.
#include "errors.h"

#include <algorithm>
#include <utility>

namespace ashlar {
namespace {

using enum Errno;
constexpr std::array<std::pair<std::string_view, Errno>, 25> named_errors = {{
    {"ENOENT", noent},       {"ENOTDIR", notdir}, {"ENAMETOOLONG", nametoolong},
    {"EACCES", acces},       {"EBADF", badf},     {"EFAULT", fault},
    {"ENOMEM", nomem},       {"EINVAL", inval},   {"EIO", io},
    {"EEXIST", exist},       {"ENOSPC", nospc},   {"EPERM", perm},
    {"EROFS", rofs},         {"EBUSY", busy},     {"EISDIR", isdir},
    {"ENOTEMPTY", notempty}, {"EMLINK", mlink},   {"ENODEV", nodev},
    {"EXDEV", xdev},         {"EMFILE", mfile},   {"ENFILE", nfile},
    {"ENOSYS", nosys},       {"EINTR", intr},     {"EFBIG", fbig},
    {"EAGAIN", again},
}};

}  // namespace

std::optional<InjectedError> error_named(std::string_view name) {
  if (name == "GF_ERROR_SHORT_WRITE") return InjectedError{.code = io, .is_short_write = true};
  const auto found =
      std::ranges::find(named_errors, name, &std::pair<std::string_view, Errno>::first);
  if (found == named_errors.end()) return {};
  return InjectedError{.code = found->second};
}

}  // namespace ashlar
