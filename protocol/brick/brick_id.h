// The ID by which a brick notices that a connection was meant for another one
// (docs/internals/generations.md#the-id-of-a-brick).
#pragma once

#include <string_view>

namespace ashlar::brick_id {

/// A thin arbiter serves many sets, and its volfile is written by hand. All have this ID.
inline constexpr std::string_view thin_arbiter = "thin-arbiter";

/// An ID is NAME@NODE. Either side may know only the name, or nothing.
constexpr bool may_be_same(std::string_view a, std::string_view b) {
  if (a.empty() || b.empty()) return true;
  if (a.contains('@') && b.contains('@')) return a == b;
  return a.substr(0, a.find('@')) == b.substr(0, b.find('@'));
}

}  // namespace ashlar::brick_id
