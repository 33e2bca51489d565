// The open of a regular file, which is where close-to-open consistency is enforced.
//
// The kernel opens by inode number and may have taken that number, the size and the pages from its
// caches. So a lookup of the file's name accompanies every open. It reaches all replicas, and on
// its way it refreshes what the translators have cached. If the name leads elsewhere by now, or the
// size has changed, the open fails with ESTALE, which makes the kernel look the path up again and
// repeat the call (see PathRetries). No other way can also make the kernel's size smaller, and
// appends, sendfile(2) and page faults use it without asking.
//
// An NFS server opens by file handle, and passes ESTALE on to its client. With the option
// nfs-export, an open therefore verifies only the file itself. The kernel caches no names of files
// then, so an open by path has just looked up the name and the size.
#include <fcntl.h>

#include "protocol/keys.h"
#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

/// The names through which the kernel may have reached the file: at most two, see KernelCache.
std::vector<Loc> names_to_verify(Request& request, const Node& node, const InodePtr& inode) {
  std::vector<EntryName> names = {{.parent = node.parent, .name = node.name}};
  if (request.bridge().cache_.has_name(node) && node.cached_name != names.front())
    names.push_back(node.cached_name);
  std::vector<Loc> locs;
  for (const EntryName& name : names) {
    const Node* parent = request.bridge().nodes_.find(name.parent);
    if (!parent || !parent->inode || !parent->inode->is_dir()) continue;
    locs.push_back(
        Loc::of(request.graph().inodes().intern(parent->inode->gfid(), S_IFDIR), name.name, inode));
  }
  return locs;
}

/// The file's attributes as of now. Suspends.
/// errors  noent, stale: one of the names no longer leads to the file
Result<Lookup::Reply> verify_file(Graph& graph, Call call, const InodePtr& inode,
                                  std::vector<Loc> names) {
  std::optional<Lookup::Reply> reply;
  for (Loc& name : names) {
    Lookup op{.loc = std::move(name)};
    Result<Lookup::Reply> found = graph.top().fop(call, op);
    if (is_gone(found)) return std::unexpected(found.error());
    // The caller may be unable to search a directory that it did not come through.
    if (found) reply = *std::move(found);
  }
  if (reply) return *std::move(reply);
  Lookup op{.loc = Loc::of(inode)};
  return graph.top().fop(call, op);
}

/// Opens the file and checks that the kernel's view of it is current. Suspends.
/// is_final  the kernel will not try again, so only the file itself has to exist
/// content_serial  receives the file's content_keys::serial, if it has one
/// errors    noent, stale: the kernel's view is out of date · those of the open
/// cost      1 round trip, for the lookup and the open side by side
Result<FdPtr> open_verified(Request& request, fuse_ino_t id, int flags, bool is_final,
                            std::uint64_t& content_serial) {
  Bridge& bridge = request.bridge();
  TRY(const InodePtr inode, request.inode(id));
  std::vector<Loc> names;
  if (const Node* node = bridge.nodes_.find(id); node && !is_final)
    names = names_to_verify(request, *node, inode);
  Result<Lookup::Reply> found = fail(Errno::canceled);
  Nursery verifier;
  verifier.spawn([&, call = request.call()] {
    found = verify_file(request.graph(), call, inode, std::move(names));
  });
  Open op{.loc = Loc::of(inode), .flags = flags};
  Result<Open::Reply> opened = request.send(op);
  verifier.join();
  if (!found) return std::unexpected(std::move(found).error());
  if (!opened) return std::unexpected(std::move(opened).error());
  Node* node = bridge.nodes_.find(id);
  if (!node) return fail(Errno::stale);
  const Iatt& stat = found->stat;
  node->pages.observe(stat);
  content_serial =
      static_cast<std::uint64_t>(found->xdata.get_int(content_keys::serial).value_or(0));
  // With its write-back cache on, the kernel ignores the sizes that it is given.
  const bool is_resized = (stat.size != node->stat.size || node->had_short_read) &&
                          !bridge.options_.kernel_writeback_cache;
  const bool has_new_rights =
      stat.mode != node->stat.mode || stat.uid != node->stat.uid || stat.gid != node->stat.gid;
  if ((is_resized || has_new_rights) && !is_final) return fail(Errno::stale);
  return std::move(opened->fd);
}

Result<FdPtr> open_unverified(Request& request, fuse_ino_t id, int flags) {
  TRY(InodePtr inode, request.inode(id));
  Open op{.loc = Loc::of(std::move(inode)), .flags = flags};
  TRY(Open::Reply opened, request.send(op));
  return std::move(opened.fd);
}

Result<Void> open_file(Request& request, fuse_ino_t id, fuse_file_info* info) {
  Bridge& bridge = request.bridge();
  if (bridge.skips_opens_) return fail(Errno::nosys);  // the kernel then never asks again
  const int flags = flags_for_bricks(request.options(), info->flags & ~(O_CREAT | O_EXCL));
  const PathRetries::Attempt attempt = bridge.retries_.take(request.thread(), id, flags);
  info->fh = attempt.handle;
  std::uint64_t content_serial = 0;
  if (info->fh == 0) {
    const bool is_final = attempt.was_refused || request.options().nfs_export;
    Result<FdPtr> fd = attempt.was_looked_up
                           ? open_unverified(request, id, flags)
                           : open_verified(request, id, flags, is_final, content_serial);
    if (is_gone(fd) && attempt.was_refused) {
      // A retry without a lookup opens no name, but a link in /proc/PID/fd. The bricks cannot open
      // a removed file again, so the new handle shares the descriptor of an existing one.
      fd = request.open_fd(id, flags);
      if (!*fd) return fail(Errno::noent);
    }
    if (is_gone(fd)) {
      bridge.retries_.begin_open(request.thread(), id, flags);
      return fail(Errno::stale);
    }
    if (!fd) return std::unexpected(std::move(fd).error());
    info->fh = bridge.add_handle(id, *std::move(fd), false, request.graph()).id;
  }
  choose_caching(bridge, *info);
  info->keep_cache = bridge.prepare_caches_for_open(id, content_serial);
  request.opened(*info);
  return Void{};
}

}  // namespace

int flags_for_bricks(const MountOptions& options, int flags) {
  if (!options.kernel_writeback_cache) return flags;
  // The kernel fills its pages itself: it reads what was opened for writing, and it knows where
  // the end is.
  if ((flags & O_ACCMODE) == O_WRONLY) flags = (flags & ~O_ACCMODE) | O_RDWR;
  return flags & ~O_APPEND;
}

/// The page cache copies each write into pages that the next open drops, and splits it at page
/// boundaries. Another client's append could land between the parts, so appends always bypass it.
/// Before Linux 6.6, such a descriptor cannot have a shared mapping.
/// Other write-only descriptors use it if someone will read the pages. They cannot be mapped.
void choose_caching(Bridge& bridge, fuse_file_info& info) {
  const MountOptions& options = bridge.options_;
  info.direct_io = options.direct_io == MountOptions::DirectIo::on;
  Handle* handle = bridge.find_handle(info.fh);
  if (options.direct_io != MountOptions::DirectIo::automatic || !handle) return;
  // With the kernel's write-back cache, all handles are readable, and the kernel finds the end.
  const bool appends = (info.flags & O_APPEND) != 0;
  if (handle->is_readable && (!appends || options.kernel_writeback_cache)) return;
  const Node* node = bridge.nodes_.find(handle->node);
  // Only a write through the pages makes the kernel remove the file's capabilities.
  const bool needs_pages = (node && node->readable_handles > 0) || options.capability ||
                           options.selinux ||
                           options.fopen_keep_cache == MountOptions::KeepCache::on;
  // For O_DIRECT the kernel bypasses the pages by itself, and keeps them coherent.
  handle->writes_directly = appends || (!needs_pages && (info.flags & O_DIRECT) == 0);
  info.direct_io = handle->writes_directly;
}

void add_open_operation(fuse_lowlevel_ops& ops) { ops.open = operation<&open_file>; }

}  // namespace ashlar::fuse
