// features/locks: transfers POSIX locks to another fd when a client changes its graph, and to
// another brick when rebalance migrates a file.
#include "rpc/codec/xdr.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

/// GlusterFS's flag for a mandatory lock in GETACTIVELK.
constexpr std::uint32_t mandatory_flag = 1;

/// Serializes a dictionary in GlusterFS's classic format, without the XDR length.
std::string serialized(const Dict& dict) {
  XdrWriter out;
  xdr::write_dict_blob(out, dict);
  XdrReader in(out.view());
  return std::string(in.bytes());
}

Dict parsed(std::string_view bytes, bool& ok) {
  XdrWriter out;
  out.bytes(bytes);
  XdrReader in(out.view());
  Dict dict;
  xdr::read_dict_blob(in, dict);
  ok = in.ok();
  return dict;
}

}  // namespace

Result<DictReply> Locks::get_lockinfo(Fd& fd) {
  DictReply reply;
  InodeLocks* locks = find_locks(*fd.inode());
  if (!locks) return reply;
  TRY_VOID(await_return(*locks, lane().now() + recall_timeout));
  const std::uint64_t number = fd_number(fd);
  if (number == 0 || !locks->posix.has_lock_of_fd(number)) return reply;
  TRY(const std::string key, lockinfo_key());
  Dict info;
  info.set_uint(DictKey(key), number);
  reply.dict.set_bytes(lock_keys::lockinfo, serialized(info));
  return reply;
}

/// Transfers the locks of the fd that `lockinfo` names to `fd`. A value without an entry of this
/// brick asks for nothing, as for a replica that was added after the locks were granted.
/// errors  nolck: the fd that it names has no locks here any more
Result<Void> Locks::set_lockinfo(const Call& call, Fd& fd, std::string_view lockinfo) {
  bool ok = false;
  const Dict info = parsed(lockinfo, ok);
  if (!ok)
    return raise(Errno::inval,
                 fmt::format("the value of {} is not a dictionary; pass the value that "
                             "was read from the old file descriptor",
                             lock_keys::lockinfo.text));
  TRY(const std::string key, lockinfo_key());
  const auto former = static_cast<std::uint64_t>(info.get_int(key).value_or(0));
  InodeLocks* locks = find_locks(*fd.inode());
  if (former == 0) return Void{};
  if (!locks || !locks->posix.has_lock_of_fd(former))
    return raise(Errno::nolck,
                 "the locks of the old file descriptor were released, or lost with a connection or "
                 "a restart of the brick; acquire them again");
  const std::uint64_t number = assign_fd_number(fd);
  locks->posix.for_each_granted([&](PosixLock& lock) {
    if (lock.fd_number != former) return;
    lock.fd_number = number;
    lock.holder.client = call.client;
  });
  return Void{};
}

/// Returns a key that differs between the bricks of a volume.
Result<std::string> Locks::lockinfo_key() {
  TRY(const std::string place, pathinfo());
  return place.substr(0, place.rfind(':'));
}

Result<std::string> Locks::pathinfo() {
  constexpr std::string_view name = "trusted.glusterfs.pathinfo";
  Call call = own_call();
  Getxattr ask{.loc = Loc::of(inodes().root()), .name_ = std::string(name)};
  TRY(const Getxattr::Reply reply, next(call, ask));
  return std::string(reply.dict.get_text(name).value_or(""));
}

Result<Setxattr::Reply> Locks::begin_migration(const Call& call, Inode& inode) {
  if (call.pid != pids::rebalance || !call.client)
    return raise(Errno::inval, "only rebalance may migrate POSIX locks");
  InodeLocks& locks = locks_of(inode);
  if (locks.migrator)
    return raise(Errno::inval, "the file's POSIX locks are already being migrated");
  locks.migrator = call.client;
  list(locks);
  return Setxattr::Reply{};
}

Result<Setxattr::Reply> Locks::end_migration(Inode& inode, bool is_migrated) {
  InodeLocks& locks = locks_of(inode);
  locks.migrator = {};
  locks.is_migrated = locks.is_migrated || is_migrated;
  locks.migration_ended.wake_all();
  list(locks);
  return Setxattr::Reply{};
}

Errno Locks::wait_for_migration(InodeLocks& locks) {
  while (locks.migrator)
    if (locks.migration_ended.wait() == Wake::canceled) return Errno::intr;
  return locks.is_migrated ? Errno::remote : Errno::ok;
}

Result<Getactivelk::Reply> Locks::fop(Call&, Getactivelk& op) {
  if (!op.loc.inode) return raise(Errno::inval);
  Getactivelk::Reply reply;
  InodeLocks* locks = find_locks(*op.loc.inode);
  if (!locks) return reply;
  TRY_VOID(await_return(*locks, lane().now() + recall_timeout));
  if (locks->posix.delegation)
    return raise(Errno::again, "the client that grants the file's POSIX locks does not answer");
  for (const PosixLock& lock : locks->posix.granted())
    reply.locks.push_back({.flock = lock.flock(),
                           .client_uid = lock.holder.client ? lock.holder.client->uid() : "",
                           .lk_flags = lock.is_mandatory ? mandatory_flag : 0});
  return reply;
}

Result<Setactivelk::Reply> Locks::fop(Call&, Setactivelk& op) {
  if (!op.loc.inode) return raise(Errno::inval);
  InodeLocks& locks = locks_of(*op.loc.inode);
  const Nanos now = lane().now();
  for (const ActiveLock& active : op.locks) {
    const Result<ByteRange> range = ByteRange::of_posix(active.flock.start, active.flock.len);
    if (!range || active.flock.type > Flock::write)
      return raise(Errno::inval, "a migrated lock has an invalid range or type");
    locks.posix.set({.holder = {.client = ClientPtr(new Client(active.client_uid)),
                                .owner = active.flock.lk_owner,
                                .pid = static_cast<std::int32_t>(active.flock.pid)},
                     .range = *range,
                     .is_write = active.flock.type == Flock::write,
                     .is_mandatory = (active.lk_flags & mandatory_flag) != 0,
                     .asked_at = now,
                     .granted_at = now});
  }
  list(locks);
  return Setactivelk::Reply{};
}

}  // namespace ashlar::locks
