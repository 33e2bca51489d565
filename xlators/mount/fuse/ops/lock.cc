// POSIX locks and flock(2). Both are sent to the bricks as LK.
#include <fcntl.h>
#include <sys/file.h>

#include "protocol/cluster/lock_delegation.h"
#include "xlators/mount/front/posix_forms.h"
#include "xlators/mount/fuse/identity/ancestry.h"
#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

/// A blocking LK in flight on its own fiber. If the FUSE request stops waiting, the fiber
/// continues, and releases the lock if it is granted later.
struct BlockedLock {
  Graph& graph;
  Call call;
  FdPtr fd;
  Flock flock;
  Dict xdata;
  Result<Lk::Reply> reply = fail(Errno::intr);
  bool is_done = false;
  bool is_abandoned = false;
  Condition changed;
};

Result<Flock> to_protocol(const struct flock& lock, const Request& request) {
  return front::to_flock(lock, static_cast<std::uint32_t>(fuse_req_ctx(request.raw())->pid));
}

void record_lock(Request& request, fuse_ino_t id, const fuse_file_info& info, const Flock& lock) {
  if (Node* node = request.bridge().nodes_.find(id))
    request.bridge().record_lock(*node, info.fh, lock);
}

void release_lock(BlockedLock& blocked) {
  Lk op{.fd = blocked.fd, .cmd = LockCmd::setlk, .flock = blocked.flock};
  op.flock.type = Flock::unlock;
  // No caller is waiting for the result. An unreachable brick drops the lock with the connection.
  (void)blocked.graph.top().fop(blocked.call, op);
}

void run_blocked(BlockedLock& blocked) {
  Lk op{.fd = blocked.fd, .cmd = LockCmd::setlkw, .flock = blocked.flock, .xdata = blocked.xdata};
  blocked.reply = blocked.graph.top().fop(blocked.call, op);
  blocked.is_done = true;
  if (blocked.is_abandoned && blocked.reply) release_lock(blocked);
  blocked.changed.notify_all();
}

/// Asks the brick, through a virtual xattr, to fail the blocked LK with EINTR. Returns false if no
/// brick supports that. Suspends.
bool interrupt_on_bricks(const BlockedLock& blocked) {
  Fgetxattr op{.fd = blocked.fd,
               .name_ = fmt::format("glusterfs.intrlk.tposix.kblocked.{},{}-{}", SEEK_SET,
                                    blocked.flock.start, blocked.flock.len)};
  op.xdata.set_int(lock_keys::same_owner, 1);
  Call call = blocked.call;
  return blocked.graph.top().fop(call, op).has_value();
}

/// Interrupts the blocked LK, or else abandons it. The interrupt is repeated, because the request
/// may not be waiting on any brick yet. Suspends.
void withdraw(const std::shared_ptr<BlockedLock>& blocked) {
  constexpr Nanos interval = std::chrono::milliseconds(100);
  const auto is_done = [&] { return blocked->is_done; };
  while (interrupt_on_bricks(*blocked))
    if (blocked->changed.wait_until(is_done, blocked->graph.lane().now() + interval) !=
        Wake::timed_out)
      return;
  if (blocked->is_done) return;
  blocked->is_abandoned = true;
  blocked->changed.notify_all();
}

struct Interrupt {
  Request& request;
  std::shared_ptr<BlockedLock> blocked;
};

// libfuse holds a mutex of the request here: nothing may suspend.
void on_interrupt(fuse_req_t, void* data) {
  auto& interrupt = *static_cast<Interrupt*>(data);
  interrupt.request.spawn_background([blocked = interrupt.blocked] { withdraw(blocked); });
}

/// Waits for the lock without a time limit, and repeats the request after a graph switch or a
/// pause. Suspends.
Result<Lk::Reply> wait_for_lock(Request& request, fuse_ino_t id, const fuse_file_info& info,
                                const Flock& lock) {
  for (;;) {
    TRY_VOID(request.bridge().pause_.hold_back(request));
    TRY(FdPtr fd, request.fd(&info));
    std::shared_ptr<BlockedLock> blocked(new BlockedLock{.graph = request.graph(),
                                                         .call = request.call(),
                                                         .fd = std::move(fd),
                                                         .flock = lock,
                                                         .xdata = request.bridge().lock_xdata()});
    std::list<WaitingLock>& waiting = request.bridge().waiting_locks_;
    const auto place = waiting.emplace(waiting.end());
    place->fiber = &request.spawn_background([blocked] { run_blocked(*blocked); });
    place->withdraw = [&] {
      // The pause asks again until the request has ended, or gives up.
      request.spawn_background([blocked] {
        if (!blocked->is_done) interrupt_on_bricks(*blocked);
      });
    };
    Interrupt interrupt{.request = request, .blocked = blocked};
    fuse_req_interrupt_func(request.raw(), &on_interrupt, &interrupt);
    {
      Shield shield;
      blocked->changed.wait_until([&] { return blocked->is_done || blocked->is_abandoned; });
    }
    fuse_req_interrupt_func(request.raw(), nullptr, nullptr);
    const bool moved = place->moved;
    const bool is_paused = place->is_withdrawn && !blocked->reply &&
                           blocked->reply.error() == Errno::intr &&
                           !fuse_req_interrupted(request.raw());
    waiting.erase(place);
    if (blocked->is_abandoned) return fail(Errno::intr);
    if (!moved && !is_paused) return blocked->reply;
    if (blocked->reply) release_lock(*blocked);
    // A request that waits has given up its owner's locks on the range.
    Flock given_up = lock;
    given_up.type = Flock::unlock;
    record_lock(request, id, info, given_up);
    // The old graph can be destroyed while this request waits for the next one.
    blocked.reset();
    interrupt.blocked.reset();
    if (moved) request.change_graph();
  }
}

/// Makes the kernel adopt the size of a file that has grown. copy_file_range(2), sendfile(2),
/// splice(2) and page faults use the size that it has, even after an invalidation. The size is read
/// again, because a truncation may have passed while the kernel dropped its pages.
/// Suspends; cost 1 round trip
Result<Void> extend_in_kernel(Request& request, fuse_ino_t id, const fuse_file_info& info) {
  Bridge& bridge = request.bridge();
  TRY(FdPtr fd, request.fd(&info));
  Fstat op{.fd = std::move(fd)};
  TRY(const Fstat::Reply now, request.send(op));
  if (now.stat.size == 0) return Void{};
  const std::uint64_t last = now.stat.size - 1;
  // A cached last page has zeros beyond the old size, which must not become part of the file.
  bridge.invalidator_.at_once({{.node = id, .what = Invalidator::What::data, .offset = last},
                               {.node = id, .what = Invalidator::What::last_byte, .offset = last},
                               {.node = id, .what = Invalidator::What::data, .offset = last}});
  if (Node* node = bridge.nodes_.find(id)) node->stat.size = std::max(node->stat.size, last + 1);
  return Void{};
}

/// Brings the kernel's pages and size of a file that was just locked up to date. The pages stay if
/// the file is provably unchanged. Suspends; cost 1 round trip if the file is open for reading or
/// has current pages, and 1 more if it has grown
Result<Void> revalidate(Request& request, fuse_ino_t id, const fuse_file_info& info) {
  Bridge& bridge = request.bridge();
  Node* node = bridge.nodes_.find(id);
  if (!node) return Void{};
  // With its write-back cache on, the kernel is the authority on sizes.
  const bool needs_size = node->readable_handles > 0 && !bridge.options_.kernel_writeback_cache;
  const bool may_keep_pages = node->may_have_pages && node->pages.are_pages_current();
  Result<Fstat::Reply> now = fail(Errno::canceled);
  if (needs_size || may_keep_pages) {
    TRY(FdPtr fd, request.fd(&info));
    Fstat op{.fd = std::move(fd)};
    now = request.send(op);
  }
  if (node = bridge.nodes_.find(id); !node) return Void{};
  if (now) node->pages.observe(now->stat);
  const bool is_longer =
      now && needs_size && now->stat.size > 0 &&
      (std::exchange(node->may_seem_shorter, false) || now->stat.size > node->stat.size);
  if (node->may_have_pages && !(now && node->pages.are_pages_current())) bridge.drop_pages(id);
  if (needs_size && !now) return std::unexpected(now.error());
  return is_longer ? extend_in_kernel(request, id, info) : Void{};
}

/// Invalidates what the kernel has cached from before a lock was granted. That is unnecessary if it
/// was done for an earlier lock, and no other client has locked or changed the file since.
/// Suspends.
void refresh_caches(Request& request, fuse_ino_t id, const fuse_file_info& info,
                    const Lk::Reply& granted) {
  Bridge& bridge = request.bridge();
  Node* node = bridge.nodes_.find(id);
  if (node && !node->may_seem_shorter &&
      lock_delegation::keeps_cache(granted.xdata, node->revalidated_at))
    return bridge.cache_.lock_granted_again();
  const Nanos began = bridge.lane_.now();
  bridge.lock_granted(id);
  const Result<Void> current = revalidate(request, id, info);
  // The lock is held by now, and a program that got an error would not release it.
  if (!current)
    bridge.log_.warning("cannot read the size of a file that was just locked: {}",
                        describe(current.error()));
  if (node = bridge.nodes_.find(id); !node) return;
  if (current)
    node->revalidated_at = std::max(node->revalidated_at, began);
  else
    node->may_seem_shorter = true;
}

/// Takes or releases a lock without waiting for its holder, and records that. Suspends.
Result<Lk::Reply> try_lock(Request& request, fuse_ino_t id, const fuse_file_info& info,
                           const Flock& lock) {
  TRY(FdPtr fd, request.fd(&info));
  // A released lock must not be reclaimed, even if the bricks never receive this request.
  if (lock.type == Flock::unlock) record_lock(request, id, info, lock);
  Lk op{.fd = std::move(fd),
        .cmd = LockCmd::setlk,
        .flock = lock,
        .xdata = request.bridge().lock_xdata()};
  TRY(Lk::Reply reply, request.send(op));
  if (lock.type != Flock::unlock) record_lock(request, id, info, lock);
  return reply;
}

/// The mapping lock precedes the end of a write lock, so that no other client gets in between.
Result<Void> change_lock(Request& request, fuse_ino_t id, const fuse_file_info& info,
                         const Flock& lock, bool wait) {
  Bridge& bridge = request.bridge();
  const SharedMappings::Change change(bridge.shared_mappings_, id, lock);
  const std::uint64_t returns = bridge.mapped_writes_.begin_request(id, lock);
  bridge.shared_mappings_.update(request.graph(), id);
  Lk::Reply reply;
  if (wait && lock.type != Flock::unlock) {
    TRY(reply, wait_for_lock(request, id, info, lock));
    record_lock(request, id, info, lock);
  } else {
    TRY(reply, bridge.lock_requests_.run([&] { return try_lock(request, id, info, lock); }));
  }
  if (lock.type != Flock::unlock) {
    bridge.mapped_writes_.lock_granted(id, reply, returns);
    refresh_caches(request, id, info, reply);
  }
  return Void{};
}

Result<Void> set_lock(Request& request, fuse_ino_t id, const fuse_file_info& info, Flock lock,
                      bool wait) {
  request.set_lock_owner(info.lock_owner);
  lock.lk_owner = request.call().lk_owner;
  if (Node* node = request.bridge().nodes_.find(id)) {
    if (node->locks) TRY_VOID(node->locks->check_room_for(front::LockRecord::of(lock, info.fh)));
    node->was_locked = true;
  }
  const Result<Void> changed = change_lock(request, id, info, lock, wait);
  request.bridge().shared_mappings_.update(request.graph(), id);
  TRY_VOID(changed);
  request.done();
  return Void{};
}

Result<Void> getlk(Request& request, fuse_ino_t id, fuse_file_info* info, struct flock* wanted) {
  request.set_lock_owner(info->lock_owner);
  TRY(FdPtr fd, request.fd(info));
  TRY(Flock lock, to_protocol(*wanted, request));
  lock.lk_owner = request.call().lk_owner;
  Lk op{.fd = std::move(fd),
        .cmd = LockCmd::getlk,
        .flock = request.bridge().shared_mappings_.without_own_lock(id, lock)};
  TRY(Lk::Reply reply, request.send(op));
  const struct flock found = front::to_posix(reply.flock);
  request.with([&](fuse_req_t raw) { fuse_reply_lock(raw, &found); });
  return Void{};
}

Result<Void> setlk(Request& request, fuse_ino_t id, fuse_file_info* info, struct flock* wanted,
                   int sleep) {
  TRY(const Flock lock, to_protocol(*wanted, request));
  return set_lock(request, id, *info, lock, sleep != 0);
}

/// Such a lock belongs to the open file. A script leaves the call to flock(1), which ends at once,
/// so the holder is the process that has opened the file, if the caller descends from it. Suspends.
std::int32_t holder_of_flock(std::int32_t opener, std::int32_t caller) {
  if (opener <= 0 || opener == caller) return caller;
  return offload([&] {
    return descends_from(caller, {&opener, 1}) ? ProcessIds::of_thread(opener).process : caller;
  });
}

Result<Void> flock(Request& request, fuse_ino_t id, fuse_file_info* info, int operation_bits) {
  struct flock whole{};
  switch (operation_bits & ~LOCK_NB) {
    case LOCK_SH:
      whole.l_type = F_RDLCK;
      break;
    case LOCK_EX:
      whole.l_type = F_WRLCK;
      break;
    case LOCK_UN:
      whole.l_type = F_UNLCK;
      break;
    default:
      return fail(Errno::inval);
  }
  TRY(const Flock lock, to_protocol(whole, request));
  if (const Handle* handle = request.bridge().find_handle(info->fh);
      handle && handle->fd && whole.l_type != F_UNLCK)
    request.call().pid = holder_of_flock(handle->fd->pid(), request.call().pid);
  return set_lock(request, id, *info, lock, (operation_bits & LOCK_NB) == 0);
}

}  // namespace

Dict Bridge::lock_xdata() const {
  Dict xdata;
  if (recorder_.can_reclaim_locks()) xdata.set_int(lock_keys::keep, 1);
  return xdata;
}

void Bridge::record_lock(Node& node, std::uint64_t handle, const Flock& lock) {
  if (!node.locks) node.locks = std::make_unique<front::LockRecords>();
  node.locks->set(front::LockRecord::of(lock, handle));
  if (node.locks->empty()) node.locks.reset();
  recorder_.locks_changed(node);
}

void add_lock_operations(fuse_lowlevel_ops& ops) {
  ops.getlk = operation<&getlk>;
  ops.setlk = operation<&setlk>;
  ops.flock = operation<&flock>;
}

}  // namespace ashlar::fuse
