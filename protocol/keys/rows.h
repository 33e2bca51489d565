// The table of keys as an array, for code that decides by the properties of a key.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace ashlar::key_table {

/// The type of the value. If a request and its reply differ, it is that of the request. For an
/// xattr, it is the type of the xattr's value. A flag has the value 1.
enum class Value : std::uint8_t { none, any, flag, number, text, bytes, gfid, iatt };

enum class Direction : std::uint8_t {
  request,
  reply,  ///< Also an error, or a callback from a brick.
  both,
  virtual_xattr,  ///< The name in a GETXATTR or SETXATTR that a brick answers without storing it.
  stored,         ///< An xattr on the bricks.
  domain,         ///< The domain of a lock or of a contention notice.
  process,        ///< It has a meaning only within the process that sets it.
};

enum class Effect : std::uint8_t {
  writes,     ///< The key can make a brick change more, or grant more, than the plain request does.
  neutral,    ///< It is a question, an answer, a hint or a condition.
  read_only,  ///< A client with a read-only grant may send it, even with an XATTROP.
};

struct Row {
  std::string_view text;
  Value value;
  Direction direction;
  Effect effect;
};

#define ASHLAR_KEY(space, name, text, value, direction, effect) \
  {text, Value::value, Direction::direction, Effect::effect},
#define ASHLAR_NAME ASHLAR_KEY
inline constexpr auto rows = std::to_array<Row>({
#include "protocol/keys/table.inc"
});
#undef ASHLAR_KEY
#undef ASHLAR_NAME

/// Whether a client with a read-only grant may send this key with an XATTROP.
constexpr bool is_for_read_only(std::string_view text) {
  return std::ranges::any_of(
      rows, [text](const Row& row) { return row.effect == Effect::read_only && row.text == text; });
}

}  // namespace ashlar::key_table
