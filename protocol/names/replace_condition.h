// The conditional rename, which replaces a name only if the name leads to the file that the caller
// expects (docs/internals/conditional-rename.md).
#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include "core/dict.h"
#include "core/result.h"
#include "protocol/keys.h"

namespace ashlar::replace_condition {

/// Returns nothing for a request without the condition.
inline std::optional<Gfid> expected_in(const Dict& xdata) { return xdata.get_gfid(key); }

/// Bricks and translators refuse with EEXIST, because their callers take ESTALE to mean that the
/// object must be looked up again.
inline std::unexpected<Error> refusal(std::string_view origin) {
  Error error(Errno::exist, origin);
  error.xdata.set_int(is_refused, 1);
  return std::unexpected(std::move(error));
}

inline bool is_refusal(const Error& error) {
  return error == Errno::exist && error.xdata.contains(is_refused);
}

/// The object that the new name leads to.
struct Holder {
  Gfid gfid;  ///< Null for a file that was put directly on a brick.
  bool is_dir = false;
  friend bool operator==(const Holder&, const Holder&) = default;
};

/// holder  nothing if the name is free
/// errors  isdir: the name is a directory · refusal()
inline Result<Void> check(const Gfid& expected, const std::optional<Holder>& holder,
                          std::string_view origin) {
  if (holder && holder->is_dir) return fail(Errno::isdir, origin);
  const bool is_met = expected.is_null() ? !holder : holder && holder->gfid == expected;
  if (!is_met) return refusal(origin);
  return Void{};
}

}  // namespace ashlar::replace_condition
