// The calls for extended attributes, real and virtual.
#include "client/libgfapi/calls/xattrs.h"

#include <linux/limits.h>

#include <cstring>

#include "protocol/names/internal_xattrs.h"
#include "xlators/mount/front/xattr_names.h"

namespace ashlar::gfapi {
namespace {

Result<Void> check_name(const char* name) {
  if (!name || *name == '\0') return fail(Errno::inval);
  if (std::strlen(name) > XATTR_NAME_MAX) return fail(Errno::nametoolong);
  return Void{};
}

Result<Void> check_name_to_change(const char* name) {
  TRY_VOID(check_name(name));
  return front::check_changeable(name);
}

std::string_view bytes_of(const Gfid& gfid) {
  return {reinterpret_cast<const char*>(gfid.bytes.data()), gfid.bytes.size()};
}

/// Directories and O_PATH descriptors are addressed by inode, because some translators cannot
/// handle their descriptors.
template <class ByFd, class ByLoc>
auto send_to(Request& request, const FdPtr& fd, ByFd by_fd, ByLoc by_loc) {
  if (!fd->inode()->is_dir() && !(fd->flags() & O_PATH)) {
    by_fd.fd = fd;
    return request.send(by_fd);
  }
  by_loc.loc = Loc::of(fd->inode());
  return request.send(by_loc);
}

Result<std::string> value_in(const Result<DictReply>& reply, std::string_view name) {
  if (!reply) return std::unexpected(reply.error());
  const DictValue* value = reply->dict.find(name);
  if (!value) return fail(Errno::nodata);
  return front::shown_value(name, *value);
}

Result<std::string> names_in(const Result<DictReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  std::string names;
  for (const auto& [key, value] : reply->dict) {
    if (xattr_listing::is_hidden(key.text())) continue;
    names += key.text();
    names += '\0';
  }
  return names;
}

Dict entry(const char* name, const void* value, std::size_t size) {
  Dict dict;
  dict.set_bytes(DictKey(std::string_view(name)),
                 std::string(static_cast<const char*>(value), size));
  return dict;
}

}  // namespace

Result<std::string> xattr(Request& request, const Iatt& object, const char* name) {
  TRY_VOID(check_name(name));
  if (name == std::string_view("glusterfs.gfid")) return std::string(bytes_of(object.gfid));
  if (name == std::string_view("glusterfs.gfid.string")) return object.gfid.text();
  Getxattr get{.loc = Loc::of(request.inode(object.gfid, object.type())), .name_ = name};
  return value_in(request.send(get), name);
}

Result<std::string> xattr_names(Request& request, const Iatt& object) {
  Getxattr get{.loc = Loc::of(request.inode(object.gfid, object.type()))};
  return names_in(request.send(get));
}

Result<Void> set_xattr(Request& request, const Iatt& object, const char* name, const void* value,
                       std::size_t size, int flags) {
  TRY_VOID(check_name_to_change(name));
  if (!value && size > 0) return fail(Errno::inval);
  Setxattr set{.loc = Loc::of(request.inode(object.gfid, object.type())),
               .flags = static_cast<std::uint32_t>(flags),
               .dict = entry(name, value, size)};
  TRY_VOID(request.send(set));
  return Void{};
}

Result<Void> remove_xattr(Request& request, const Iatt& object, const char* name) {
  TRY_VOID(check_name_to_change(name));
  Removexattr remove{.loc = Loc::of(request.inode(object.gfid, object.type())), .name_ = name};
  TRY_VOID(request.send(remove));
  return Void{};
}

ssize_t copy_out(const Result<std::string>& value, void* buffer, std::size_t size) {
  if (!value) return failed(value.error());
  if (buffer && size > 0) {
    if (value->size() > size) return failed(ERANGE);
    std::memcpy(buffer, value->data(), value->size());
  }
  return static_cast<ssize_t>(value->size());
}

namespace {

/// Resolves the path and runs `body(Request&, const Iatt&)` on its object.
template <class F>
auto at_path(glfs_t* fs, const char* path, bool follow, F&& body)
    -> std::invoke_result_t<F&, Request&, const Iatt&> {
  if (!fs) return fail(Errno::inval);
  return fs->serve_name([&](Request& request) -> std::invoke_result_t<F&, Request&, const Iatt&> {
    TRY(const Iatt object, request.object_at(path, follow));
    return body(request, object);
  });
}

ssize_t get_at(glfs_t* fs, const char* path, bool follow, const char* name, void* value,
               size_t size) {
  return copy_out(
      at_path(fs, path, follow,
              [&](Request& request, const Iatt& object) { return xattr(request, object, name); }),
      value, size);
}
ssize_t list_at(glfs_t* fs, const char* path, bool follow, void* value, size_t size) {
  return copy_out(at_path(fs, path, follow, xattr_names), value, size);
}
int set_at(glfs_t* fs, const char* path, bool follow, const char* name, const void* value,
           size_t size, int flags) {
  return status_of(at_path(fs, path, follow, [&](Request& request, const Iatt& object) {
    return set_xattr(request, object, name, value, size, flags);
  }));
}
int remove_at(glfs_t* fs, const char* path, bool follow, const char* name) {
  return status_of(at_path(fs, path, follow, [&](Request& request, const Iatt& object) {
    return remove_xattr(request, object, name);
  }));
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

ssize_t glfs_getxattr(glfs_t* fs, const char* path, const char* name, void* value,
                      size_t size) noexcept {
  return get_at(fs, path, true, name, value, size);
}
ssize_t glfs_lgetxattr(glfs_t* fs, const char* path, const char* name, void* value,
                       size_t size) noexcept {
  return get_at(fs, path, false, name, value, size);
}
ssize_t glfs_fgetxattr(glfs_fd_t* fd, const char* name, void* value, size_t size) noexcept {
  return copy_out(serve_file(fd,
                             [&](Request& request, const FdPtr& open) -> Result<std::string> {
                               TRY_VOID(check_name(name));
                               return value_in(send_to(request, open, Fgetxattr{.name_ = name},
                                                       Getxattr{.name_ = name}),
                                               name);
                             }),
                  value, size);
}

ssize_t glfs_listxattr(glfs_t* fs, const char* path, void* value, size_t size) noexcept {
  return list_at(fs, path, true, value, size);
}
ssize_t glfs_llistxattr(glfs_t* fs, const char* path, void* value, size_t size) noexcept {
  return list_at(fs, path, false, value, size);
}
ssize_t glfs_flistxattr(glfs_fd_t* fd, void* value, size_t size) noexcept {
  return copy_out(serve_file(fd,
                             [&](Request& request, const FdPtr& open) -> Result<std::string> {
                               return names_in(send_to(request, open, Fgetxattr{}, Getxattr{}));
                             }),
                  value, size);
}

int glfs_setxattr(glfs_t* fs, const char* path, const char* name, const void* value, size_t size,
                  int flags) noexcept {
  return set_at(fs, path, true, name, value, size, flags);
}
int glfs_lsetxattr(glfs_t* fs, const char* path, const char* name, const void* value, size_t size,
                   int flags) noexcept {
  return set_at(fs, path, false, name, value, size, flags);
}
int glfs_fsetxattr(glfs_fd_t* fd, const char* name, const void* value, size_t size,
                   int flags) noexcept {
  return status_of(serve_file(fd, [&](Request& request, const FdPtr& open) -> Result<Void> {
    TRY_VOID(check_name_to_change(name));
    if (!value && size > 0) return fail(Errno::inval);
    const auto bits = static_cast<std::uint32_t>(flags);
    TRY_VOID(send_to(request, open, Fsetxattr{.flags = bits, .dict = entry(name, value, size)},
                     Setxattr{.flags = bits, .dict = entry(name, value, size)}));
    return Void{};
  }));
}

int glfs_removexattr(glfs_t* fs, const char* path, const char* name) noexcept {
  return remove_at(fs, path, true, name);
}
int glfs_lremovexattr(glfs_t* fs, const char* path, const char* name) noexcept {
  return remove_at(fs, path, false, name);
}
int glfs_fremovexattr(glfs_fd_t* fd, const char* name) noexcept {
  return status_of(serve_file(fd, [&](Request& request, const FdPtr& open) -> Result<Void> {
    TRY_VOID(check_name_to_change(name));
    TRY_VOID(send_to(request, open, Fremovexattr{.name_ = name}, Removexattr{.name_ = name}));
    return Void{};
  }));
}

}  // extern "C"
