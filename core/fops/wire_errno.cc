// The texts of error codes.
#include "core/wire_errno.h"

#include <cstring>

namespace ashlar {

std::string_view describe(Errno code) {
  const char* text = strerrordesc_np(static_cast<int>(code));
  return text ? text : "Unknown error";
}

}  // namespace ashlar
