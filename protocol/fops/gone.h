// Recognizes the errors that mean that an object, or its name, does not exist, and ignores
// errors that a caller expects.
#pragma once

#include <optional>
#include <utility>

#include "core/result.h"

namespace ashlar {

/// A brick reports a missing name with ENOENT, and an unknown gfid with ESTALE. No other error
/// proves that something does not exist.
inline bool is_gone(Errno code) { return code == Errno::noent || code == Errno::stale; }
inline bool is_gone(const Error& error) { return is_gone(error.code); }
template <class T>
bool is_gone(const Result<T>& outcome) {
  return !outcome && is_gone(outcome.error());
}

/// Turns those errors into an empty result, and keeps all others.
template <class T>
Result<std::optional<T>> unless_gone(Result<T> outcome) {
  if (outcome) return std::optional<T>(*std::move(outcome));
  if (is_gone(outcome)) return std::nullopt;
  return std::unexpected(std::move(outcome).error());
}

/// Counts the error `expected` as success, and keeps all others. The value is dropped.
template <class T>
Result<Void> ignore_error(Errno expected, Result<T> outcome) {
  if (outcome || outcome.error() == expected) return Void{};
  return std::unexpected(std::move(outcome).error());
}
/// The same for the outcome of a system call.
inline Errno ignore_error(Errno expected, Errno code) {
  return code == expected ? Errno::ok : code;
}

}  // namespace ashlar
