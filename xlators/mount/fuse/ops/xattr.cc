// Operations on extended attributes.
#include <sys/xattr.h>

#include "protocol/names/internal_xattrs.h"
#include "xlators/mount/front/xattr_names.h"
#include "xlators/mount/fuse/ops/new_file.h"
#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

constexpr std::size_t value_bytes_max = 64 * 1024;

/// Replies with the size of a value or list if `size` is 0, and otherwise with its bytes.
Result<Void> reply_sized(Request& request, std::string_view bytes, std::size_t size) {
  if (size == 0) {
    request.with([&](fuse_req_t raw) { fuse_reply_xattr(raw, bytes.size()); });
    return Void{};
  }
  if (bytes.size() > size) return fail(Errno::range);
  request.bytes(bytes);
  return Void{};
}

/// Fails if the mount's options exclude xattrs of this name.
Result<Void> allowed(const MountOptions& options, std::string_view name, Errno refusal) {
  if (name.starts_with("system.") && (!options.acl || !is_acl_xattr(name)))
    return fail(Errno::opnotsupp);
  // After ENODATA, ls would ask for the label of every entry.
  if (!options.selinux && name == "security.selinux") return fail(Errno::opnotsupp);
  if (!options.selinux && !options.capability && name == keys::capability.text)
    return fail(refusal);
  return Void{};
}

Result<Void> setxattr(Request& request, fuse_ino_t id, const char* name, const char* value,
                      std::size_t size, int flags) {
  if (request.options().aux_gfid_mount && name == new_file_xattr)
    return create_with_gfid(request, id, {value, size});
  TRY_VOID(allowed(request.options(), name, Errno::opnotsupp));
  TRY_VOID(front::check_changeable(name));
  TRY(InodePtr inode, request.inode(id));
  Setxattr op{.loc = Loc::of(std::move(inode)), .flags = static_cast<std::uint32_t>(flags)};
  op.dict.set_bytes(DictKey(std::string_view(name)), std::string(value, size));
  TRY_VOID(request.send(id, op, [&](FdPtr fd) {
    return Fsetxattr{.fd = std::move(fd), .flags = op.flags, .dict = op.dict};
  }));
  request.done();
  return Void{};
}

/// One attribute, or all when `name` is empty.
Result<Getxattr::Reply> read_xattrs(Request& request, fuse_ino_t id, InodePtr inode,
                                    std::string name) {
  Getxattr op{.loc = Loc::of(std::move(inode)), .name_ = std::move(name)};
  return request.send(id, op,
                      [&](FdPtr fd) { return Fgetxattr{.fd = std::move(fd), .name_ = op.name_}; });
}

Result<Void> getxattr(Request& request, fuse_ino_t id, const char* raw_name, std::size_t size) {
  const std::string_view name = raw_name;
  // The kernel asks for security.capability before the first write after it has fetched attributes.
  TRY_VOID(allowed(request.options(), name, Errno::nodata));
  TRY(InodePtr inode, request.inode(id));
  if (name == "glusterfs.gfid") {
    const Gfid gfid = inode->gfid();
    return reply_sized(request,
                       {reinterpret_cast<const char*>(gfid.bytes.data()), gfid.bytes.size()}, size);
  }
  if (name == "glusterfs.gfid.string") return reply_sized(request, inode->gfid().text(), size);
  const Result<Getxattr::Reply> reply =
      read_xattrs(request, id, std::move(inode), std::string(name));
  // ZFS has no ACLs by default. The kernel would refuse every access after this error.
  if (!reply && reply.error() == Errno::opnotsupp && is_acl_xattr(name)) return fail(Errno::nodata);
  if (!reply) return std::unexpected(reply.error());
  const DictValue* value = reply->dict.find(name);
  if (!value) return fail(Errno::nodata);
  return reply_sized(request, front::shown_value(name, *value), size);
}

Result<Void> listxattr(Request& request, fuse_ino_t id, std::size_t size) {
  TRY(InodePtr inode, request.inode(id));
  TRY(const Getxattr::Reply reply, read_xattrs(request, id, std::move(inode), {}));
  std::string names;
  for (const auto& [key, value] : reply.dict) {
    const std::string_view name = key.text();
    if (xattr_listing::is_hidden(name) || !allowed(request.options(), name, Errno::nodata))
      continue;
    names += name;
    names += '\0';
  }
  if (names.size() > value_bytes_max) return fail(Errno::toobig);
  return reply_sized(request, names, size);
}

Result<Void> removexattr(Request& request, fuse_ino_t id, const char* name) {
  TRY_VOID(allowed(request.options(), name, Errno::opnotsupp));
  TRY_VOID(front::check_changeable(name));
  TRY(InodePtr inode, request.inode(id));
  Removexattr op{.loc = Loc::of(std::move(inode)), .name_ = name};
  TRY_VOID(request.send(
      id, op, [&](FdPtr fd) { return Fremovexattr{.fd = std::move(fd), .name_ = op.name_}; }));
  request.done();
  return Void{};
}

}  // namespace

void add_xattr_operations(fuse_lowlevel_ops& ops) {
  ops.setxattr = operation<&setxattr>;
  ops.getxattr = operation<&getxattr>;
  ops.listxattr = operation<&listxattr>;
  ops.removexattr = operation<&removexattr>;
}

}  // namespace ashlar::fuse
