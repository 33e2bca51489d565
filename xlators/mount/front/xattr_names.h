// Decides which xattrs applications see, and in which form.
#pragma once

#include <string>
#include <string_view>

#include "core/dict.h"
#include "core/result.h"

namespace ashlar::front {

/// errors  perm: no application may set or remove this xattr, not even as root
Result<Void> check_changeable(std::string_view name);

/// Returns the value of an xattr in the form that applications expect.
std::string shown_value(std::string_view name, const DictValue& value);

}  // namespace ashlar::front
