// The arithmetic of xattrop.
#pragma once

#include "core/fops.h"

namespace ashlar::posix {

/// Returns the size of the on-disk value for this operand. An operand with defaults is twice as
/// long as the value.
/// errors  inval: the type does not exist, or the operand is no array of its elements
Result<std::size_t> xattrop_value_bytes(XattropFlags type, std::string_view operand);
/// Returns the result of the operation on `current`, whose size is xattrop_value_bytes().
std::string xattrop_result(XattropFlags type, std::string_view current, std::string_view operand);

}  // namespace ashlar::posix
