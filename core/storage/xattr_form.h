// The two forms in which a brick can store its xattrs. See core/storage/brick_xattrs.h.
#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar {

enum class XattrForm : std::uint8_t {
  trusted,  ///< As GlusterFS does. The process needs CAP_SYS_ADMIN.
  user,     ///< `trusted.NAME` is stored as `user.t.NAME`.
};

constexpr std::string_view name_of(XattrForm form) {
  return form == XattrForm::user ? "user" : "trusted";
}

}  // namespace ashlar
