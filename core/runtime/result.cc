// Constructs, copies and formats errors.
#include "core/result.h"

#include <fmt/format.h>

namespace ashlar {

Error::Error() noexcept = default;
Error::Error(Errno code_, std::string_view origin_) : code(code_), origin(origin_) {}
Error::Error(Errno code_, std::string_view origin_, std::string detail_)
    : code(code_), origin(origin_), detail(std::move(detail_)) {}
Error::Error(const Error& other) = default;
Error::Error(Error&& other) noexcept = default;
Error& Error::operator=(const Error& other) = default;
Error& Error::operator=(Error&& other) noexcept = default;
Error::~Error() = default;

std::unexpected<Error> fail(Errno code, std::string_view origin) {
  return std::unexpected(Error(code, origin));
}

std::unexpected<Error> fail(Errno code, std::string_view origin, std::string detail) {
  return std::unexpected(Error(code, origin, std::move(detail)));
}

std::string describe(const Error& error) {
  const std::string_view reason = describe(error.code);
  if (error.detail.empty() && error.origin.empty()) return std::string(reason);
  if (error.detail.empty()) return fmt::format("{} ({})", reason, error.origin);
  if (error.origin.empty()) return fmt::format("{} ({})", error.detail, reason);
  return fmt::format("{} ({}: {})", error.detail, error.origin, reason);
}

}  // namespace ashlar
