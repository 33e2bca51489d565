// Formats lock owners.
#include "core/call.h"

#include <fmt/format.h>

namespace ashlar {

std::string LkOwner::hex() const {
  std::string text;
  for (std::size_t i = 0; i < size; ++i) text += fmt::format("{:02x}", bytes[i]);
  return text;
}

}  // namespace ashlar
