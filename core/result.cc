// Formats errors.
#include "core/result.h"

#include <fmt/format.h>

namespace ashlar {

std::string describe(const Error& error) {
  const std::string_view reason = describe(error.code);
  if (error.detail.empty() && error.origin.empty()) return std::string(reason);
  if (error.detail.empty()) return fmt::format("{} ({})", reason, error.origin);
  if (error.origin.empty()) return fmt::format("{} ({})", error.detail, reason);
  return fmt::format("{} ({}: {})", error.detail, error.origin, reason);
}

}  // namespace ashlar
