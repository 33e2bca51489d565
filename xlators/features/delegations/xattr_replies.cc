// Requests the cached xattrs from storage, and bounds their size.
#include "xattr_replies.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "protocol/delegation.h"
#include "protocol/names/internal_xattrs.h"

namespace ashlar::delegation {
namespace {

using xattr_listing::Uncached;

/// Removes the names of the object's xattrs from the reply, and classifies those that it lacks.
Uncached take_uncached(Dict& reply) {
  const std::optional<std::string_view> listed = reply.get_bytes(xattr_listing::names_key);
  if (!listed) return Uncached::any;
  Uncached uncached = Uncached::none;
  for (std::string_view rest = *listed; !rest.empty();) {
    const std::string_view name = rest.substr(0, rest.find('\0'));
    rest.remove_prefix(std::min(rest.size(), name.size() + 1));
    if (xattr_listing::is_hidden(name) || (is_cached_xattr(name) && reply.contains(name))) continue;
    uncached =
        std::min(uncached, name.starts_with("trusted.") ? Uncached::only_trusted : Uncached::any);
  }
  reply.erase(xattr_listing::names_key);
  return uncached;
}

}  // namespace

bool expand_xattr_request(Dict& request) {
  if (!request.erase(xattrs_key)) return false;
  for (const KeyName pattern :
       {KeyName("user.*"), KeyName("security.[!s]*"), keys::acl_access, keys::acl_default})
    request.set_int(pattern, 0);
  request.set_int(xattr_listing::names_key, 1);
  return true;
}

void finish_xattr_reply(Dict& reply, std::size_t& room) {
  constexpr std::size_t bytes_per_object = 16 << 10;
  const Uncached uncached = take_uncached(reply);
  std::size_t bytes = 0;
  for (const auto& [key, value] : reply)
    if (is_cached_xattr(key.text())) bytes += key.text().size() + on_disk(value).size();
  const bool is_complete = !reply.erase(lookup_keys::xattrs_incomplete);
  if (is_complete && bytes <= std::min(room, bytes_per_object)) {
    room -= bytes;
    return reply.set_int(xattrs_key, static_cast<std::int64_t>(uncached));
  }
  Dict rest;
  for (const auto& [key, value] : reply)
    if (!is_cached_xattr(key.text())) rest.set(key, value);
  reply = std::move(rest);
}

}  // namespace ashlar::delegation
