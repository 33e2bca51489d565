// glfs_h_acl_get and glfs_h_acl_set: POSIX ACLs, converted between libacl's form and the xattr's.
#include <acl/libacl.h>

#include <algorithm>

#include "client/libgfapi/calls/names.h"
#include "client/libgfapi/calls/objects.h"
#include "client/libgfapi/calls/xattrs.h"
#include "core/acl.h"

namespace ashlar::gfapi {
namespace {

struct AclFree {
  void operator()(void* object) const { ::acl_free(object); }
};
using AclPtr = std::unique_ptr<std::remove_pointer_t<acl_t>, AclFree>;

const char* name_of(acl_type_t type) {
  if (type == ACL_TYPE_ACCESS) return keys::acl_access.text.data();
  return type == ACL_TYPE_DEFAULT ? keys::acl_default.text.data() : nullptr;
}

/// errors  as acl_create_entry(3) and the like
Result<Void> add_entry(acl_t& list, const Acl::Entry& from) {
  acl_entry_t entry{};
  if (::acl_create_entry(&list, &entry) != 0 ||
      ::acl_set_tag_type(entry, static_cast<acl_tag_t>(from.tag)) != 0)
    return fail(last_errno());
  const id_t id = from.id;
  if ((from.tag == Acl::user || from.tag == Acl::group) && ::acl_set_qualifier(entry, &id) != 0)
    return fail(last_errno());
  acl_permset_t permissions{};
  if (::acl_get_permset(entry, &permissions) != 0 || ::acl_clear_perms(permissions) != 0)
    return fail(last_errno());
  for (const acl_perm_t one : {ACL_READ, ACL_WRITE, ACL_EXECUTE})
    if ((from.perm & one) && ::acl_add_perm(permissions, one) != 0) return fail(last_errno());
  return Void{};
}

Result<acl_t> to_libacl(const Acl& acl) {
  acl_t raw = ::acl_init(static_cast<int>(acl.entries().size()));
  if (!raw) return fail(last_errno());
  for (const Acl::Entry& entry : acl.entries()) {
    const Result<Void> added = add_entry(raw, entry);  // may reallocate the list
    if (added) continue;
    ::acl_free(raw);
    return std::unexpected(added.error());
  }
  return raw;
}

/// errors  inval: `list` is not a valid ACL
Result<Acl> from_libacl(acl_t list) {
  std::vector<Acl::Entry> entries;
  acl_entry_t entry{};
  int got = ::acl_get_entry(list, ACL_FIRST_ENTRY, &entry);
  for (; got == 1; got = ::acl_get_entry(list, ACL_NEXT_ENTRY, &entry)) {
    acl_tag_t tag{};
    acl_permset_t permissions{};
    if (::acl_get_tag_type(entry, &tag) != 0 || ::acl_get_permset(entry, &permissions) != 0)
      return fail(last_errno());
    Acl::Entry& to = entries.emplace_back();
    to.tag = static_cast<std::uint16_t>(tag);
    for (const acl_perm_t one : {ACL_READ, ACL_WRITE, ACL_EXECUTE})
      if (::acl_get_perm(permissions, one) == 1) to.perm |= static_cast<std::uint16_t>(one);
    if (to.tag != Acl::user && to.tag != Acl::group) continue;
    const std::unique_ptr<void, AclFree> id(::acl_get_qualifier(entry));
    if (!id) return fail(last_errno());
    to.id = *static_cast<const id_t*>(id.get());
  }
  if (got < 0) return fail(last_errno());
  std::ranges::sort(entries, {}, [](const Acl::Entry& one) { return std::pair(one.tag, one.id); });
  return Acl(std::move(entries));
}

bool is_in_root(Request& request, const Iatt& object) {
  constexpr std::string_view path_name = "glusterfs.gfidtopath";
  Call own;
  Getxattr ask{.loc = Loc::of(request.inode(object.gfid, object.type())),
               .name_ = std::string(path_name)};
  const Result<Getxattr::Reply> reply = request.send_as(own, ask);
  const auto path = reply ? reply->dict.get_text(path_name) : std::nullopt;
  return path && path->rfind('/') == 0;
}

/// A symbolic link has no ACL. GlusterFS uses that of its target, which it looks up from the root
/// of the volume. That finds the right object only if the link's text is absolute or the link is in
/// the root, so other links count as dangling here.
/// errors  noent: the link is dangling, which NFS-Ganesha accepts as "no ACL"
Result<Iatt> owner_of_acl(Request& request, const Iatt& object) {
  if (!object.is_link()) return object;
  TRY(const std::string text, link_text(request, object));
  if (!text.starts_with('/') && !is_in_root(request, object)) return fail(Errno::noent);
  const Result<ResolvedPath> place =
      request.find_from(Gfid::root(), text.c_str(), Request::Last::follow);
  if (place && place->object) return *place->object;
  if (!place && (place.error() == Errno::notconn || place.error() == Errno::io))
    return std::unexpected(place.error());
  return fail(Errno::noent);
}

/// For an object without an ACL, the access ACL is derived from its mode, and the default ACL of a
/// directory is empty.
Result<acl_t> read_acl(glfs_t* fs, const glfs_object* object, acl_type_t type) {
  const char* name = name_of(type);
  if (!name) return fail(Errno::inval);
  std::uint32_t mode = 0;
  const Result<std::string> value =
      serve_object(fs, object, [&](Request& request, const Iatt& named) -> Result<std::string> {
        TRY(const Iatt target, owner_of_acl(request, named));
        if (type == ACL_TYPE_DEFAULT && !target.is_dir()) return fail(Errno::acces);
        Result<std::string> list = xattr(request, target, name);
        if (list || list.error() != Errno::nodata) return list;
        Stat ask{.loc = Loc::of(request.inode(target.gfid, target.type()))};
        TRY(const Stat::Reply reply, request.send(ask));
        mode = reply.stat.mode;
        return std::string();
      });
  if (!value) return std::unexpected(value.error());
  if (!value->empty()) {
    TRY(const Acl acl, Acl::parse(*value));
    return to_libacl(acl);
  }
  acl_t plain = type == ACL_TYPE_ACCESS ? ::acl_from_mode(mode & 0777) : ::acl_init(0);
  if (!plain) return fail(last_errno());
  return plain;
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

acl_t glfs_h_acl_get(glfs_t* fs, glfs_object_t* object, const acl_type_t type) noexcept {
  return value_of<acl_t>(read_acl(fs, object, type), nullptr);
}

int glfs_h_acl_set(glfs_t* fs, glfs_object_t* object, const acl_type_t type,
                   const acl_t acl) noexcept {
  const char* name = name_of(type);
  if (!name || !acl) return failed(EINVAL);
  const Result<Acl> list = from_libacl(acl);
  if (!list) return failed(list.error());
  const std::string value = list->xattr();
  return status_of(
      serve_object(fs, object, [&](Request& request, const Iatt& named) -> Result<Void> {
        TRY(const Iatt target, owner_of_acl(request, named));
        return set_xattr(request, target, name, value.data(), value.size(), 0);
      }));
}

}  // extern "C"
