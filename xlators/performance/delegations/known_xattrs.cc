// Repeats what a brick's file system does with plain xattrs and with extended ACLs.
#include "known_xattrs.h"

#include <utility>
#include <vector>

#include "core/acl.h"

namespace ashlar::delegation {
namespace {

/// Returns nothing for an xattr that a translator or the kernel interprets in other ways.
std::optional<std::string> stored_value(std::string_view name, std::string value) {
  if (!is_cached_xattr(name) || name.contains(".ashlar.") || value.empty()) return {};
  if (name.starts_with("user.") || name == "security.NTACL") return value;
  if (name != keys::acl_access.text) return {};
  const Result<Acl> list = Acl::parse(value);
  if (!list || !list->has_mask()) return {};  // the mode replaces such a list
  std::vector<Acl::Entry> entries = list->entries();
  for (Acl::Entry& entry : entries)
    if (entry.tag != Acl::user && entry.tag != Acl::group) entry.id = Acl::Entry().id;
  return Acl(std::move(entries)).xattr();
}

Dict as_complete_reply(Dict xattrs, xattr_listing::Uncached uncached) {
  xattrs.set_int(xattrs_key, static_cast<std::int64_t>(uncached));
  xattrs.set_int(keys::mdata, 1);
  return xattrs;
}

}  // namespace

std::optional<Dict> xattrs_after_set(const Object& file, const Dict& values) {
  constexpr std::size_t xattr_bytes_max = 16 << 10;  // as much as a brick returns for one object
  if (!file.stat.is_regular() || file.xattr_state != Object::Xattrs::cached ||
      !file.has_stored_times)
    return {};
  Dict xattrs = file.xattrs;
  std::size_t bytes = file.xattr_bytes;
  for (const auto& [name, value] : values) {
    std::optional<std::string> stored = stored_value(name.text(), on_disk(value));
    if (!stored) return {};
    bytes += stored->size();
    xattrs.set_bytes(name, *std::move(stored));
  }
  if (bytes > xattr_bytes_max) return {};
  return as_complete_reply(std::move(xattrs), file.uncached_xattrs);
}

std::optional<Dict> inherited_xattrs(const Object& parent, const Iatt& file) {
  const Result<Acl> list = Acl::parse(parent.xattrs.get_bytes(keys::acl_default).value_or(""));
  if (!list || !file.is_regular()) return {};
  const Acl::Inherited inherited = list->inherit(file.mode);
  if (inherited.mode != file.mode) return {};
  Dict xattrs;
  if (list->has_mask()) xattrs.set_bytes(keys::acl_access, inherited.access.xattr());
  return as_complete_reply(std::move(xattrs), parent.uncached_xattrs);
}

}  // namespace ashlar::delegation
