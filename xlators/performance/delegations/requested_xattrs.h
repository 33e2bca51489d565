// The xattrs for which a LOOKUP or READDIRP asks with the keys of its xdata.
#pragma once

#include <algorithm>
#include <string_view>

#include "cache.h"

namespace ashlar::delegation {

/// Whether the key names the access ACL, or a `user.*` xattr that the cache holds.
inline bool requests_cached_xattr(std::string_view key) {
  if (key == keys::acl_access.text) return true;
  return key.starts_with("user.") && is_cached_xattr(key) &&
         key.find_first_of("*?[") == std::string_view::npos;
}

inline bool requests_cached_xattrs(const Dict& request) {
  return std::ranges::any_of(
      request, [](const Dict::Entry& entry) { return requests_cached_xattr(entry.first.text()); });
}

/// Whether the cache knows which of the requested xattrs the object has.
inline bool knows_requested_xattrs(const Dict& request, const Object& object) {
  return object.xattr_state == Object::Xattrs::cached || !requests_cached_xattrs(request);
}

/// Like a brick, this does not check whether the caller may read the object.
inline void add_requested_xattrs(const Dict& request, const Object& object, Dict& reply) {
  for (const auto& [name, value] : object.xattrs)
    if (requests_cached_xattr(name.text()) && request.contains(name.text())) reply.set(name, value);
}

}  // namespace ashlar::delegation
