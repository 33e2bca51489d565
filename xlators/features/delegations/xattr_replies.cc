// Requests the cached xattrs from storage, and bounds their size.
#include "xattr_replies.h"

#include <algorithm>
#include <utility>

#include "protocol/delegation.h"
#include "protocol/lookup_keys.h"

namespace ashlar::delegation {

bool expand_xattr_request(Dict& request) {
  if (!request.erase(xattrs_key)) return false;
  for (const KeyName pattern :
       {KeyName("user.*"), KeyName("security.[!s]*"), keys::acl_access, keys::acl_default})
    request.set_int(pattern, 0);
  return true;
}

void finish_xattr_reply(Dict& reply, std::size_t& room) {
  constexpr std::size_t bytes_per_object = 16 << 10;
  std::size_t bytes = 0;
  for (const auto& [key, value] : reply)
    if (is_cached_xattr(key.text())) bytes += key.text().size() + on_disk(value).size();
  const bool is_complete = !reply.erase(lookup_keys::xattrs_incomplete);
  if (is_complete && bytes <= std::min(room, bytes_per_object)) {
    room -= bytes;
    return reply.set_int(xattrs_key, 1);
  }
  Dict rest;
  for (const auto& [key, value] : reply)
    if (!is_cached_xattr(key.text())) rest.set(key, value);
  reply = std::move(rest);
}

}  // namespace ashlar::delegation
