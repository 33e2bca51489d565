// Sends the supplementary groups that do not fit into a credential in the xdata of the request.
#pragma once

#include <endian.h>

#include <algorithm>
#include <cstring>
#include <string>

#include "core/dict.h"
#include "protocol/caller_flags.h"

namespace ashlar::all_groups {

/// A credential holds 91 units: one for each group and one for each byte of the lock owner, which
/// has at least four.
inline bool fit_into_credential(const Call& call) {
  return call.groups.size() + std::max<std::size_t>(call.lk_owner.size, 4) <= 91;
}

inline void add_to(Dict& xdata, const Call& call) {
  std::string bytes;
  bytes.reserve(call.groups.size() * sizeof(std::uint32_t));
  for (const std::uint32_t group : call.groups) {
    const std::uint32_t word = htobe32(group);
    bytes.append(reinterpret_cast<const char*>(&word), sizeof word);
  }
  xdata.set_bytes(caller_keys::groups, std::move(bytes));
}

/// Moves the groups, if the request has any, from `xdata` to `call`.
inline void take_from(Dict& xdata, Call& call) {
  const auto bytes = xdata.get_bytes(caller_keys::groups);
  if (!bytes) return;
  call.groups.resize(bytes->size() / sizeof(std::uint32_t));
  for (std::size_t i = 0; i < call.groups.size(); ++i) {
    std::uint32_t word = 0;
    std::memcpy(&word, bytes->data() + i * sizeof word, sizeof word);
    call.groups[i] = be32toh(word);
  }
  xdata.erase(caller_keys::groups);
}

}  // namespace ashlar::all_groups
