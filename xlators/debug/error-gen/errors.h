// The errors that debug/error-gen can inject.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <string_view>

#include "core/fops.h"

namespace ashlar {

/// A value of the option error-no (the volume option debug.error-number).
/// is_short_write  writes succeed but take only half of the data; other fops fail with `code`
struct InjectedError {
  Errno code = Errno::io;
  bool is_short_write = false;
};

/// Returns nothing for an unknown name.
std::optional<InjectedError> error_named(std::string_view name);

namespace detail {
template <Errno... codes>
inline constexpr std::array some_errors = {codes...};
}

/// The errors that a fop can really return, from which one is drawn when error-no is not set.
template <class F>
constexpr std::span<const Errno> plausible_errors() {
  using enum Errno;
  if constexpr (EntryWrite<F> || AnyOf<F, Put, Icreate, Namelink>)
    return detail::some_errors<acces, notdir, nametoolong, nospc, rofs, io, dquot>;
  else if constexpr (AnyOf<F, Lookup>)
    return detail::some_errors<noent, notdir, nametoolong, again>;
  else if constexpr (AnyOf<F, Write, Fallocate, Zerofill, CopyFileRange>)
    return detail::some_errors<nospc, io, fbig, badf, dquot, again>;
  else if constexpr (InodeWrite<F>)
    return detail::some_errors<acces, rofs, io, nospc, perm>;
  else if constexpr (AnyOf<F, Lk, Inodelk, Finodelk, Entrylk, Fentrylk, Lease>)
    return detail::some_errors<again, intr, badf, deadlk, nolck>;
  else if constexpr (FdFop<F>)
    return detail::some_errors<badf, io, inval, again>;
  else
    return detail::some_errors<noent, acces, io, nomem>;
}

}  // namespace ashlar
