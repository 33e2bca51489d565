// The FUSE operations on .meta. The kernel checks permissions against the modes of the entries.
#include "xlators/mount/fuse/meta/operations.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "xlators/mount/fuse/meta/tree.h"

namespace ashlar::fuse {
namespace {

MetaNodes& meta_nodes(Request& request) { return request.bridge().meta_; }

/// errors  stale: the entry belonged to an earlier graph
Result<MetaEntry> meta_entry(Request& request, fuse_ino_t id) {
  const std::string* path = meta_nodes(request).path_of(id);
  std::optional<MetaEntry> entry;
  if (path) entry = find_meta_entry(request.bridge(), request.graph(), *path);
  if (!entry) return fail(Errno::stale);
  return *std::move(entry);
}

/// Files have the size 0, as in /proc.
struct stat meta_stat(Request& request, fuse_ino_t id, std::uint32_t mode) {
  const FileTime now = request.bridge().lane_.wall_time();
  return request.bridge().to_stat({.ino = id,
                                   .atime = now,
                                   .mtime = now,
                                   .ctime = now,
                                   .nlink = 1,
                                   .uid = ::geteuid(),
                                   .gid = ::getegid(),
                                   .blksize = 4096,
                                   .mode = mode});
}

Result<Void> reply_with_meta_entry(Request& request, const std::string& path) {
  const std::optional<MetaEntry> found = find_meta_entry(request.bridge(), request.graph(), path);
  if (!found) return fail(Errno::noent);
  fuse_entry_param entry{};
  // The kernel caches the target of a link by nodeid, so each graph has its own nodeids for links.
  entry.ino = meta_nodes(request).id_of(path, S_ISLNK(found->mode) ? request.graph().id() : 0);
  entry.attr = meta_stat(request, entry.ino, found->mode);
  request.with([&](fuse_req_t raw) { fuse_reply_entry(raw, &entry); });
  return Void{};
}

Result<Void> meta_lookup(Request& request, fuse_ino_t parent, const char* name) {
  const std::string* path = meta_nodes(request).path_of(parent);
  if (!path) return fail(Errno::stale);
  return reply_with_meta_entry(request, *path + '/' + name);
}

Result<Void> meta_getattr(Request& request, fuse_ino_t id, fuse_file_info*) {
  TRY(const MetaEntry entry, meta_entry(request, id));
  struct stat attributes = meta_stat(request, id, entry.mode);
  // Without a handle the kernel reads through its pages. It asks for the attributes before each
  // read, stops at this size, and drops the pages because the time has changed.
  if (request.bridge().skips_opens_ && S_ISREG(entry.mode) && entry.text) {
    std::string content = entry.text();
    attributes.st_size = static_cast<off_t>(content.size());
    meta_nodes(request).set_latest(id, std::move(content));
  }
  request.with([&](fuse_req_t raw) { fuse_reply_attr(raw, &attributes, 0); });
  return Void{};
}

/// Accepts only the truncation with which a shell opens a file for writing.
Result<Void> meta_setattr(Request& request, fuse_ino_t id, struct stat*, int to_set,
                          fuse_file_info* info) {
  TRY(const MetaEntry entry, meta_entry(request, id));
  if (!entry.write || (to_set & FUSE_SET_ATTR_SIZE) == 0) return fail(Errno::perm);
  return meta_getattr(request, id, info);
}

Result<Void> meta_readlink(Request& request, fuse_ino_t id) {
  TRY(const MetaEntry entry, meta_entry(request, id));
  if (!S_ISLNK(entry.mode)) return fail(Errno::inval);
  request.with([&](fuse_req_t raw) { fuse_reply_readlink(raw, entry.text().c_str()); });
  return Void{};
}

Result<Void> meta_open(Request& request, fuse_ino_t id, fuse_file_info* info) {
  TRY(const MetaEntry entry, meta_entry(request, id));
  if ((info->flags & O_ACCMODE) != O_RDONLY && !entry.write) return fail(Errno::acces);
  info->fh = meta_nodes(request).open(entry.text ? entry.text() : std::string());
  info->direct_io = !entry.children;
  request.with([&](fuse_req_t raw) {
    if (fuse_reply_open(raw, info) != 0) meta_nodes(request).close(info->fh);
  });
  return Void{};
}

Result<Void> meta_read(Request& request, fuse_ino_t id, std::size_t size, off_t offset,
                       fuse_file_info* info) {
  const std::string* content = request.lacks_handle(info)
                                   ? meta_nodes(request).latest_of(id)
                                   : meta_nodes(request).content_of(info->fh);
  if (!content) return fail(Errno::badf);
  const std::size_t start = std::min(static_cast<std::size_t>(offset), content->size());
  request.bytes(std::string_view(*content).substr(start, size));
  return Void{};
}

Result<Void> meta_write(Request& request, fuse_ino_t id, const char* data, std::size_t size, off_t,
                        fuse_file_info*) {
  TRY(const MetaEntry entry, meta_entry(request, id));
  if (!entry.write) return fail(Errno::badf);
  TRY_VOID(entry.write({data, size}));
  request.with([&](fuse_req_t raw) { fuse_reply_write(raw, size); });
  return Void{};
}

Result<Void> meta_flush(Request& request, fuse_ino_t, fuse_file_info*) {
  request.done();
  return Void{};
}

Result<Void> meta_release(Request& request, fuse_ino_t, fuse_file_info* info) {
  meta_nodes(request).close(info->fh);
  request.done();
  return Void{};
}

template <bool is_plus>
Result<Void> meta_readdir(Request& request, fuse_ino_t id, std::size_t size, off_t offset,
                          fuse_file_info*) {
  TRY(const MetaEntry directory, meta_entry(request, id));
  if (!directory.children) return fail(Errno::notdir);
  const std::string prefix = *meta_nodes(request).path_of(id) + '/';
  std::string space(size, '\0');
  std::size_t used = 0;
  off_t position = 0;
  for (const auto& [name, child] : directory.children()) {
    if (++position <= offset) continue;
    fuse_entry_param entry{};  // with the nodeid 0, the kernel takes only the name
    entry.attr = meta_stat(request, meta_nodes(request).id_of(prefix + name), child.mode);
    char* const room = space.data() + used;
    const std::size_t left = size - used;
    const std::size_t needed =
        is_plus ? fuse_add_direntry_plus(request.raw(), room, left, name.c_str(), &entry, position)
                : fuse_add_direntry(request.raw(), room, left, name.c_str(), &entry.attr, position);
    if (needed > left) break;
    used += needed;
  }
  request.bytes(std::string_view(space).substr(0, used));
  return Void{};
}

Result<Void> meta_getxattr(Request&, fuse_ino_t, const char*, std::size_t) {
  return fail(Errno::nodata);
}

Result<Void> meta_listxattr(Request& request, fuse_ino_t, std::size_t size) {
  if (size == 0)
    request.with([](fuse_req_t raw) { fuse_reply_xattr(raw, 0); });
  else
    request.bytes({});
  return Void{};
}

/// Makes `handler` serve one operation for the entries of .meta. The function that serves all other
/// nodes is the same in every mount, so one copy of its address is enough.
template <auto member, auto handler>
void divert_to_meta(fuse_lowlevel_ops& ops) {
  if (!(ops.*member)) return;
  static const auto ordinary = ops.*member;
  ops.*member = [](fuse_req_t raw, fuse_ino_t id, auto... arguments) {
    (MetaNodes::owns(id) ? operation<handler> : ordinary)(raw, id, arguments...);
  };
}

}  // namespace

Result<Void> reply_with_meta_directory(Request& request) {
  return reply_with_meta_entry(request, {});
}

void add_meta_operations(fuse_lowlevel_ops& ops) {
  using Ops = fuse_lowlevel_ops;
  divert_to_meta<&Ops::lookup, &meta_lookup>(ops);
  divert_to_meta<&Ops::getattr, &meta_getattr>(ops);
  divert_to_meta<&Ops::setattr, &meta_setattr>(ops);
  divert_to_meta<&Ops::readlink, &meta_readlink>(ops);
  divert_to_meta<&Ops::open, &meta_open>(ops);
  divert_to_meta<&Ops::read, &meta_read>(ops);
  divert_to_meta<&Ops::write, &meta_write>(ops);
  divert_to_meta<&Ops::flush, &meta_flush>(ops);
  divert_to_meta<&Ops::release, &meta_release>(ops);
  divert_to_meta<&Ops::opendir, &meta_open>(ops);
  divert_to_meta<&Ops::readdir, &meta_readdir<false>>(ops);
  divert_to_meta<&Ops::readdirplus, &meta_readdir<true>>(ops);
  divert_to_meta<&Ops::releasedir, &meta_release>(ops);
  divert_to_meta<&Ops::getxattr, &meta_getxattr>(ops);
  divert_to_meta<&Ops::listxattr, &meta_listxattr>(ops);
}

}  // namespace ashlar::fuse
