// Operations on attributes: getattr, setattr, readlink, access.
#include <unistd.h>

#include "xlators/mount/front/posix_forms.h"
#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

Result<Void> attributes_of_aux_dir(Request& request, const Node& node) {
  struct stat attributes{};
  attributes.st_ino = Gfid::reserved(0x0d).ino();
  attributes.st_mode = S_IFDIR | 0555;
  attributes.st_nlink = 2;
  (void)node;
  request.with([&](fuse_req_t raw) {
    fuse_reply_attr(raw, &attributes, request.options().attribute_timeout_s);
  });
  return Void{};
}

/// Answers for an object that was removed, unless it is a directory that is not open.
///
/// The kernel also asks for a file's attributes to check permissions before an open. ESTALE would
/// use up the one retry of that call, which the open itself needs (see PathRetries). A file
/// handle, however, must become stale.
bool answer_for_removed(Request& request, fuse_ino_t id) {
  Bridge& bridge = request.bridge();
  const Node* node = bridge.nodes_.find(id);
  if (!node || !node->stat.is_valid()) return false;
  if (node->open_handles == 0 && (node->is_dir() || request.options().nfs_export)) return false;
  if (!node->is_dir() && bridge.cache_.has_name(*node))
    bridge.invalidator_.entry_timeout(node->cached_name.parent, node->cached_name.name);
  request.attributes_of_removed(*node);
  return true;
}

Result<Void> getattr(Request& request, fuse_ino_t id, fuse_file_info* info) {
  if (const Node* node = request.bridge().nodes_.find(id);
      node && node->kind == Node::Kind::aux_gfid_dir)
    return attributes_of_aux_dir(request, *node);
  if (request.lacks_handle(info)) info = nullptr;
  if (!info && request.reply_from_recent_parents(id)) return Void{};
  Result<Stat::Reply> reply = fail(Errno::badf);
  if (info) {
    TRY(FdPtr fd, request.fd(info));
    Fstat op{.fd = std::move(fd)};
    reply = request.send(op);
  } else {
    TRY(InodePtr inode, request.inode(id));
    Stat op{.loc = Loc::of(std::move(inode))};
    // A directory's descriptor would return nothing that its inode does not.
    reply = op.loc.inode->is_dir()
                ? request.send(op)
                : request.send(id, op, [](FdPtr fd) { return Fstat{.fd = std::move(fd)}; });
  }
  if (is_gone(reply) && answer_for_removed(request, id)) return Void{};
  if (is_gone(reply)) return std::unexpected(request.gone_error(id, std::move(reply).error()));
  if (!reply) return std::unexpected(std::move(reply).error());
  request.attributes(reply->stat, id);
  return Void{};
}

Result<Iatt> truncate(Request& request, fuse_ino_t id, std::uint64_t size, fuse_file_info* info) {
  if (!info) {
    // Translators that split files truncate the parts through descriptors, for which bricks do not
    // check permissions.
    TRY(InodePtr inode, request.inode(id));
    Access may_write{.loc = Loc::of(std::move(inode)), .mask = W_OK};
    const Result<Access::Reply> allowed = request.send(may_write);
    // A removed file is truncated below through a descriptor that is open for writing.
    if (!allowed && !is_gone(allowed)) return std::unexpected(allowed.error());
  }
  TRY_VOID(request.drop_setid(id));
  Result<PrePostReply> reply = fail(Errno::badf);
  if (info) {
    TRY(FdPtr fd, request.fd(info));
    Ftruncate op{.fd = std::move(fd), .offset = size};
    reply = request.send(op);
  } else {
    TRY(InodePtr inode, request.inode(id));
    Truncate op{.loc = Loc::of(std::move(inode)), .offset = size};
    // The kernel truncates without a handle for open(O_TRUNC), too.
    reply = request.send(id, op,
                         [&](FdPtr fd) { return Ftruncate{.fd = std::move(fd), .offset = size}; });
  }
  if (!reply) return std::unexpected(std::move(reply).error());
  if (Node* node = request.bridge().nodes_.find(id)) node->stat.size = size;
  return reply->poststat;
}

/// Converts the kernel's setattr request: fills `stbuf` and returns the setattr_valid bits.
std::uint32_t wanted_of(const struct stat& attributes, int to_set, FileTime now, Iatt& stbuf) {
  std::uint32_t valid = 0;
  if (to_set & FUSE_SET_ATTR_MODE) {
    valid |= setattr_valid::mode;
    stbuf.mode = attributes.st_mode & 07777;
  }
  if (to_set & FUSE_SET_ATTR_UID) {
    valid |= setattr_valid::uid;
    stbuf.uid = attributes.st_uid;
  }
  if (to_set & FUSE_SET_ATTR_GID) {
    valid |= setattr_valid::gid;
    stbuf.gid = attributes.st_gid;
  }
  if (to_set & FUSE_SET_ATTR_ATIME_NOW) {
    valid |= setattr_valid::atime | setattr_valid::atime_now;
    stbuf.atime = now;
  } else if (to_set & FUSE_SET_ATTR_ATIME) {
    valid |= setattr_valid::atime;
    stbuf.atime = front::to_file_time(attributes.st_atim);
  }
  if (to_set & FUSE_SET_ATTR_MTIME_NOW) {
    valid |= setattr_valid::mtime | setattr_valid::mtime_now;
    stbuf.mtime = now;
  } else if (to_set & FUSE_SET_ATTR_MTIME) {
    valid |= setattr_valid::mtime;
    stbuf.mtime = front::to_file_time(attributes.st_mtim);
  }
  if (to_set & FUSE_SET_ATTR_CTIME) {
    valid |= setattr_valid::ctime;
    stbuf.ctime = front::to_file_time(attributes.st_ctim);
  }
  return valid;
}

Result<Void> setattr(Request& request, fuse_ino_t id, struct stat* attributes, int to_set,
                     fuse_file_info* info) {
  Iatt stbuf;
  const std::uint32_t valid = wanted_of(*attributes, to_set, request.bridge().server_time(), stbuf);
  Iatt result;
  if (to_set & FUSE_SET_ATTR_SIZE) {
    TRY(result, truncate(request, id, static_cast<std::uint64_t>(attributes->st_size), info));
  }
  // An empty request is either chown(-1, -1), which must still update the ctime, or precedes a
  // write to a file with set-ID bits, which Request::drop_setid handles.
  const Node* node = request.bridge().nodes_.find(id);
  const bool is_void_chown = to_set == 0 && node && !node->has_setid;
  if (valid != 0 || is_void_chown) {
    Result<PrePostReply> reply = fail(Errno::badf);
    if (info) {
      TRY(FdPtr fd, request.fd(info));
      Fsetattr op{.fd = std::move(fd), .stbuf = stbuf, .valid = valid};
      reply = request.send(op);
    } else {
      TRY(InodePtr inode, request.inode(id));
      Setattr op{.loc = Loc::of(std::move(inode)), .stbuf = stbuf, .valid = valid};
      reply = request.send(id, op, [&](FdPtr fd) {
        return Fsetattr{.fd = std::move(fd), .stbuf = stbuf, .valid = valid};
      });
    }
    if (!reply) return std::unexpected(std::move(reply).error());
    result = reply->poststat;
    if (Node* changed = request.bridge().nodes_.find(id))
      request.bridge().recorder_.change_acknowledged(request.graph(), *changed);
  }
  // The request had nothing that the protocol can set, or the brick returned no attributes.
  if (!result.is_valid()) return getattr(request, id, info);
  request.attributes(result, id);
  return Void{};
}

Result<Void> readlink(Request& request, fuse_ino_t id) {
  TRY(InodePtr inode, request.inode(id));
  std::optional<std::string> target =
      request.bridge().retries_.link_target(request.thread(), inode->gfid());
  if (!target) {
    Readlink op{.loc = Loc::of(std::move(inode)), .size = 4096};
    Result<Readlink::Reply> reply = request.send(op);
    if (is_gone(reply)) return fail(Errno::stale);
    if (!reply) return std::unexpected(std::move(reply).error());
    target = std::move(reply->path);
  }
  request.with([&](fuse_req_t raw) { fuse_reply_readlink(raw, target->c_str()); });
  return Void{};
}

Result<Void> access(Request& request, fuse_ino_t id, int mask) {
  TRY(InodePtr inode, request.inode(id));
  Access op{.loc = Loc::of(std::move(inode)), .mask = static_cast<std::uint32_t>(mask)};
  TRY_VOID(request.send(op));
  request.done();
  return Void{};
}

}  // namespace

void add_attr_operations(fuse_lowlevel_ops& ops) {
  ops.getattr = operation<&getattr>;
  ops.setattr = operation<&setattr>;
  ops.readlink = operation<&readlink>;
  ops.access = operation<&access>;
}

}  // namespace ashlar::fuse
