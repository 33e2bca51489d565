// Builds fops and interprets their replies.
#include "xlators/protocol/s3/store/files.h"

#include <fcntl.h>
#include <unistd.h>

#include "protocol/brick/salvage_requests.h"
#include "protocol/caller_flags.h"
#include "protocol/s3/locked_objects.h"
#include "xlators/protocol/s3/errors.h"

namespace ashlar::s3 {
namespace {

constexpr std::uint32_t gateway_umask = 022;

/// A brick reports ENOSPC both for a full disk and for xattrs that exceed ext4's one block.
Result<Void> outcome_of_setxattr(const Result<XdataReply>& reply, const Dict& xattrs) {
  if (reply) return Void{};
  if (reply.error() == Errno::toobig || reply.error() == Errno::range ||
      (reply.error() == Errno::nospc && !Files::always_fit(xattrs)))
    return refuse(codes::metadata_too_large,
                  "The metadata, tags or rules do not fit into the xattrs of the bricks' file "
                  "system. Send fewer or shorter ones.");
  return std::unexpected(reply.error());
}

}  // namespace

bool Files::always_fit(const Dict& xattrs) {
  constexpr std::size_t bytes_max = 512;
  std::size_t bytes = 0;
  for (const auto& [name, value] : xattrs) bytes += on_disk(value).size();
  return bytes <= bytes_max;
}

Files Files::housekeeping() const {
  return {*gateway_, *log_, *gfids_, caller_flags::for_housekeeping(call_)};
}

Files Files::unchecked() const {
  Files files = *this;
  files.call_.time_flags |= caller_flags::housekeeping;
  return files;
}

Files Files::privileged() const {
  Files files = *this;
  files.call_.pid = pids::translator;
  return files;
}

Files Files::in_background() const {
  Files files = *this;
  files.call_.priority = Priority::least;
  return files;
}

Dict Files::with_new_gfid(const InodePtr& parent, Dict xdata) const {
  if (xdata.contains(keys::gfid_req)) return xdata;
  const Gfid gfid = gfids_->next(lane());
  xdata.set_gfid(keys::gfid_req, locked_objects::is_marked(parent->gfid())
                                     ? locked_objects::with_mark(gfid)
                                     : gfid);
  return xdata;
}

Result<std::optional<Node>> Files::find(const InodePtr& directory, std::string_view name,
                                        std::span<const KeyName> xattrs) const {
  // A file that was put directly on a brick gets its gfid from the first lookup.
  Lookup op{.loc = Loc::of(directory, name), .xdata = with_new_gfid(directory)};
  for (const KeyName xattr : xattrs) op.xdata.set_int(xattr, 0);
  Result<Lookup::Reply> reply = send(op);
  // ESTALE can also mean that the name was replaced during the lookup.
  for (int retries = 3; retries > 0 && !reply && reply.error() == Errno::stale; --retries)
    reply = send(op);
  if (!reply && is_gone(reply.error())) return std::nullopt;
  if (!reply) return std::unexpected(std::move(reply).error());
  if (!reply->stat.is_valid()) return fail(Errno::io, "s3", describe(op.loc) + " has no gfid");
  return Node{inodes().intern(reply->stat), reply->stat, std::move(reply->xdata)};
}

Result<Void> Files::check_readable(const InodePtr& inode) const {
  return perform(Access{.loc = Loc::of(inode), .mask = R_OK});
}

Result<bool> Files::permits(const InodePtr& inode, std::uint32_t mask) const {
  const Result<Void> outcome = perform(Access{.loc = Loc::of(inode), .mask = mask});
  if (!outcome && outcome.error() != Errno::acces && !is_gone(outcome.error()))
    return std::unexpected(outcome.error());
  return outcome.has_value();
}

Result<Node> Files::make_directory(const InodePtr& parent, std::string_view name,
                                   std::uint32_t mode, Dict xattrs) const {
  TRY(const Mkdir::Reply reply, send(Mkdir{.loc = Loc::of(parent, name),
                                           .mode = mode,
                                           .umask = gateway_umask,
                                           .xdata = with_new_gfid(parent, std::move(xattrs))}));
  return Node{inodes().intern(reply.stat), reply.stat};
}

Result<FdPtr> Files::create(const InodePtr& directory, std::string_view name, std::uint32_t mode,
                            Dict xattrs) const {
  TRY(Create::Reply reply, send(Create{.loc = Loc::of(directory, name),
                                       .flags = O_RDWR | O_CREAT | O_EXCL,
                                       .mode = mode,
                                       .umask = gateway_umask,
                                       .xdata = with_new_gfid(directory, std::move(xattrs))}));
  return std::move(reply.fd);
}

Result<Iatt> Files::create_empty(const InodePtr& directory, std::string_view name) const {
  TRY(const Mknod::Reply reply, send(Mknod{.loc = Loc::of(directory, name),
                                           .mode = S_IFREG | 0600,
                                           .xdata = with_new_gfid(directory)}));
  return reply.stat;
}

Result<Void> Files::remove_own(const InodePtr& directory, std::string_view name, Dict xdata) const {
  Unlink op{.loc = Loc::of(directory, name), .xdata = std::move(xdata)};
  salvage::exempt(op.xdata);
  op.xdata.set_int(recycle::bypass_key, 1);
  TRY_VOID(unless_gone(send(std::move(op))));
  return Void{};
}

Result<FdPtr> Files::open(const InodePtr& file, std::int32_t flags) const {
  TRY(Open::Reply reply, send(Open{.loc = Loc::of(file), .flags = flags}));
  return std::move(reply.fd);
}

Result<Payload> Files::read(const FdPtr& fd, std::uint64_t offset, std::size_t bytes,
                            std::uint32_t flags) const {
  TRY(const Read::Reply reply,
      send(Read{
          .fd = fd, .offset = offset, .size = static_cast<std::uint32_t>(bytes), .flag = flags}));
  return reply.data.slice(0, bytes);
}

Result<Void> Files::sync(const FdPtr& fd) const { return perform(Fsync{.fd = fd}); }

Result<Void> Files::sync(const InodePtr& inode) const {
  const Files own = housekeeping();  // the caller may be allowed to write but not to read
  if (!inode->is_dir()) {
    TRY(const FdPtr fd, own.open(inode, O_RDONLY));
    return own.sync(fd);
  }
  TRY(const Opendir::Reply opened, own.send(Opendir{.loc = Loc::of(inode)}));
  return own.perform(Fsyncdir{.fd = opened.fd});
}

// The sync commits each brick's journal, which has the creation of the directories above too.
Result<Void> Files::sync_path_once(const InodePtr& directory) const {
  if (state_of(directory).is_path_durable) return Void{};
  TRY_VOID(sync(directory));
  state_of(directory).is_path_durable = true;
  return Void{};
}

Result<Void> Files::set_xattrs(const InodePtr& inode, const Dict& xattrs) const {
  return outcome_of_setxattr(send(Setxattr{.loc = Loc::of(inode), .dict = xattrs}), xattrs);
}

Result<Void> Files::set_xattrs(const FdPtr& fd, const Dict& xattrs) const {
  return outcome_of_setxattr(send(Fsetxattr{.fd = fd, .dict = xattrs}), xattrs);
}

Result<Void> Files::replace_xattr(const InodePtr& inode, KeyName name, std::string value) const {
  if (!value.empty()) {
    Dict xattrs;
    xattrs.set_bytes(name, std::move(value));
    return set_xattrs(inode, xattrs);
  }
  return ignore_error(Errno::nodata,
                      send(Removexattr{.loc = Loc::of(inode), .name_ = std::string(name.text)}));
}

Result<Void> Files::read_directory(const InodePtr& directory, const ReadOptions& options,
                                   const std::function<Result<bool>(DirEntry&)>& visit) const {
  Dict xdata;
  if (options.is_plain) xdata.set_int(s3_keys::plain_names, 1);
  for (const KeyName xattr : options.xattrs) xdata.set_int(xattr, 0);
  const auto visit_unless_stopping = [&](DirEntry& entry) -> Result<bool> {
    if (this_fiber::stopping()) return fail(Errno::canceled, "s3");
    return visit(entry);
  };
  const auto read_with = [&](auto request) {
    return FileClient::read_directory(directory, std::move(request), visit_unless_stopping);
  };
  return options.is_plain ? read_with(Readdir{.size = options.batch_bytes, .xdata = xdata})
                          : read_with(Readdirp{.size = options.batch_bytes, .xdata = xdata});
}

Result<Void> Files::with_lock(const InodePtr& directory, std::string_view name,
                              const std::function<Result<Void>(const Files&)>& work,
                              const Dict& xdata, EntrylkCmd command) const {
  Files owner = *this;
  owner.call_.lk_owner = LkOwner::from_number(lane().random() | 1);
  owner.call_.locks_since = never;
  Entrylk op{.loc = Loc::of(directory),
             .volume = lock_domain,
             .basename = std::string(name),
             .cmd = command,
             .xdata = xdata};
  const Result<XdataReply> granted = owner.send(op);
  Files locked = *this;
  locked.call_.locks_since = std::min(call_.locks_since, lane().now());
  Result<Void> outcome = granted ? work(locked) : std::unexpected(granted.error());
  // A request that has failed may still have been granted by some bricks.
  const Shield shield;
  op.cmd = EntrylkCmd::unlock;
  const Result<XdataReply> released = owner.send(op);
  if (granted && !released && !is_gone(released.error()))
    log_->warning("cannot release the lock on a name in {}: {}", describe(op.loc),
                  describe(released.error()));
  return outcome;
}

Result<Void> for_each_in_parallel(std::size_t count,
                                  const std::function<Result<Void>(std::size_t)>& work) {
  constexpr std::size_t fibers_max = 64;
  Result<Void> outcome = Void{};
  std::size_t next = 0;
  Nursery workers;
  for (std::size_t i = 0; i < std::min(count, fibers_max); ++i) {
    workers.spawn([&] {
      while (outcome && next < count)
        if (Result<Void> done = work(next++); !done) outcome = std::move(done);
    });
  }
  workers.join();
  return outcome;
}

}  // namespace ashlar::s3
