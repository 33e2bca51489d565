#pragma once

#include "core/fops.h"

namespace ashlar::posix {

/// Arithmetic of xattrop (`spec/brick.md` §14).
/// How many bytes an operand of this size leaves on disk: with defaults, half of it.
/// errors  inval: the type does not exist, or the operand is no array of its elements
Result<std::size_t> xattrop_value_bytes(XattropFlags type, std::string_view operand);
/// The value after the operation on `current`, which has that many bytes.
std::string xattrop_result(XattropFlags type, std::string_view current, std::string_view operand);

}  // namespace ashlar::posix
