// The rule for the names of buckets, which the gateway and glusterd both apply.
#pragma once

#include <algorithm>
#include <string_view>

#include "protocol/keys.h"

namespace ashlar::s3 {

/// Whether the name has 3 to 63 characters from "a-z0-9.-", begins and ends with a letter or digit,
/// has no dot next to a dot or a dash, and does not have the form of an IPv4 address.
inline bool is_bucket_name(std::string_view name) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyz0123456789.-", separators = ".-";
  if (name.size() < 3 || name.size() > 63 || name.find_first_not_of(allowed) != name.npos)
    return false;
  if (separators.contains(name.front()) || separators.contains(name.back())) return false;
  if (name.contains("..") || name.contains(".-") || name.contains("-.")) return false;
  return name.find_first_not_of("0123456789.") != name.npos || std::ranges::count(name, '.') != 3;
}

/// The gateway's own directory in a bucket. No key has this name as a component.
inline constexpr std::string_view own_directory_name = ".ashlar-s3";

}  // namespace ashlar::s3
