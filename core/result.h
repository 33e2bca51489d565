// Result and Error, the outcome of every operation that can fail, and the TRY macros
// (docs/internals/runtime.md).
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include "core/dict.h"
#include "core/wire_errno.h"

namespace ashlar {

/// Why an operation did not succeed.
/// code    what the caller of the file system sees
/// origin  the xlator or part that raised it; a literal, or the result of Xlator::name()
/// detail  one sentence for people: the culprit and the remedy; empty for ordinary fop outcomes
/// xdata   keys that travel with a failed reply
struct Error {
  Errno code = Errno::io;
  std::string_view origin = {};
  std::string detail = {};
  Dict xdata = {};

  // These and `fail` are not inline: every TRY and every Result would expand them, which makes
  // the tree much slower to compile.
  Error() noexcept;
  // NOLINTNEXTLINE(google-explicit-constructor): an Errno is a complete error
  Error(Errno code_, std::string_view origin_ = {});
  Error(Errno code_, std::string_view origin_, std::string detail_);
  Error(const Error& other);
  Error(Error&& other) noexcept;
  Error& operator=(const Error& other);
  Error& operator=(Error&& other) noexcept;
  ~Error();

  bool operator==(Errno other) const { return code == other; }
};

/// "detail (origin: strerror)", leaving out what is empty.
std::string describe(const Error& error);

struct Void {};

template <class T>
using Result = std::expected<T, Error>;

std::unexpected<Error> fail(Errno code, std::string_view origin = {});
std::unexpected<Error> fail(Errno code, std::string_view origin, std::string detail);

}  // namespace ashlar

#define ASHLAR_CONCAT_(a, b) a##b
#define ASHLAR_CONCAT(a, b) ASHLAR_CONCAT_(a, b)
#define ASHLAR_TRY_(tmp, decl, ...)                         \
  auto tmp = (__VA_ARGS__);                                 \
  if (!tmp) return std::unexpected(std::move(tmp).error()); \
  decl = *std::move(tmp)

/// TRY(auto reply, next(call, op)): the value, or this function returns the error.
#define TRY(decl, ...) ASHLAR_TRY_(ASHLAR_CONCAT(try_result_, __LINE__), decl, __VA_ARGS__)
/// TRY_VOID(expression): as TRY, dropping the value.
#define TRY_VOID(...)                                         \
  do {                                                        \
    if (auto try_result_ = (__VA_ARGS__); !try_result_)       \
      return std::unexpected(std::move(try_result_).error()); \
  } while (false)
