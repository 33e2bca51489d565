// features/locks: inodelk, finodelk, entrylk, fentrylk.
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

/// Replicate's and disperse's metadata lock gets a domain of its own, so that it does not conflict
/// with data locks on the whole file.
std::string range_domain_name(std::string_view volume, const Flock& flock) {
  std::string name(volume);
  if (flock.start == ByteRange::infinity - 1 && flock.len == 0) name += ":metadata";
  return name;
}

Result<LockAction> action_of(LockCmd cmd, std::uint32_t type) {
  if (cmd != LockCmd::setlk && cmd != LockCmd::setlkw) return fail(Errno::opnotsupp);
  if (type > Flock::unlock) return fail(Errno::inval);
  if (type == Flock::unlock) return LockAction::unlock;
  return cmd == LockCmd::setlkw ? LockAction::lock : LockAction::try_lock;
}

Result<LockAction> action_of(EntrylkCmd cmd) {
  switch (cmd) {
    case EntrylkCmd::lock:
      return LockAction::lock;
    case EntrylkCmd::lock_nb:
      return LockAction::try_lock;
    case EntrylkCmd::unlock:
      return LockAction::unlock;
  }
  return fail(Errno::inval);
}

}  // namespace

Result<Inodelk::Reply> Locks::fop(Call& call, Inodelk& op) {
  if (!op.loc.inode) return raise(Errno::inval);
  return inodelk(call, *op.loc.inode, op.volume, op.cmd, op.flock);
}

Result<Finodelk::Reply> Locks::fop(Call& call, Finodelk& op) {
  if (!op.fd) return raise(Errno::badf);
  return inodelk(call, *op.fd->inode(), op.volume, op.cmd, op.flock);
}

Result<Entrylk::Reply> Locks::fop(Call& call, Entrylk& op) {
  if (!op.loc.inode) return raise(Errno::inval);
  return entrylk(call, *op.loc.inode, op.volume, op.cmd, {std::move(op.basename), op.type});
}

Result<Fentrylk::Reply> Locks::fop(Call& call, Fentrylk& op) {
  if (!op.fd) return raise(Errno::badf);
  return entrylk(call, *op.fd->inode(), op.volume, op.cmd, {std::move(op.basename), op.type});
}

Result<XdataReply> Locks::inodelk(const Call& call, Inode& inode, std::string_view volume,
                                  LockCmd cmd, const Flock& flock) {
  const Result<LockAction> what = action_of(cmd, flock.type);
  if (!what) return raise(what.error().code);
  const Result<ByteRange> range = ByteRange::of_inode(flock.start, flock.len);
  if (!range) return raise(range.error().code);
  return ask<RangeExtent>(call, inode, range_domain_name(volume, flock), *what,
                          {.range = *range, .is_write = flock.type == Flock::write});
}

Result<XdataReply> Locks::entrylk(const Call& call, Inode& inode, std::string_view volume,
                                  EntrylkCmd cmd, NameExtent extent) {
  const Result<LockAction> what = action_of(cmd);
  if (!what) return raise(what.error().code);
  return ask<NameExtent>(call, inode, volume, *what, std::move(extent));
}

template <class Extent>
Result<XdataReply> Locks::ask(const Call& call, Inode& inode, std::string_view domain_name,
                              LockAction what, Extent extent) {
  trace("REQUEST", call, inode, what, extent, domain_name);
  if (what == LockAction::unlock) return release(call, inode, domain_name, extent);
  InodeLocks& locks = locks_of(inode);
  auto& domain = locks.domain<Extent>(domain_name);
  const Nanos now = lane().now();
  LockIn<Extent> wanted{
      .holder = Holder::of(call), .extent = extent, .asked_at = now, .granted_at = now};
  if (domain_name != domain.name) wanted.alias = domain_name;
  Errno outcome = try_acquire(locks, domain, wanted);
  if (outcome == Errno::again && what == LockAction::lock) {
    trace("BLOCKED", call, inode, what, extent, domain_name);
    outcome = wait(locks, domain, std::move(wanted));
  }
  trace(outcome == Errno::ok ? "GRANTED" : "TRYAGAIN", call, inode, what, extent, domain_name);
  if (outcome != Errno::ok) return raise(outcome);
  return XdataReply{};
}

template <class Extent>
Result<XdataReply> Locks::release(const Call& call, Inode& inode, std::string_view domain,
                                  const Extent& extent) {
  constexpr std::uint64_t monkey_odds = 100;
  if (options_.is_monkey && lane().random() % monkey_odds == 0) {
    log_.warning("monkey-unlocking: an unlock of <gfid:{}> by {} is ignored", inode.gfid().text(),
                 call.lk_owner.hex());
    return XdataReply{};
  }
  InodeLocks* locks = find_locks(inode);
  auto* found = locks ? locks->find_domain<Extent>(domain) : nullptr;
  if (!found || !found->release(Holder::of(call), extent)) return raise(Errno::inval);
  serve_waiting<Extent>(*locks);
  return XdataReply{};
}

template <class Extent>
Errno Locks::try_acquire(InodeLocks& locks, LockDomain<Extent>& domain, LockIn<Extent>& wanted) {
  if constexpr (std::same_as<Extent, RangeExtent>)
    wanted.is_deferred = !is_open_to(locks, wanted.holder);
  if (!wanted.is_deferred && domain.may_grant(wanted, domain.waiting.end())) {
    domain.grant(wanted);
    list(locks);
    return Errno::ok;
  }
  std::vector<Event> notices;
  collect_notices(locks, domain, wanted, notices);
  send(notices);
  if (!revoke(locks, domain, wanted)) return Errno::again;
  // Requests that were waiting come first. This one may still be granted after them.
  domain.grant_waiting(lane().now(), locks.removals == 0);
  const bool may_grant = !wanted.is_deferred && domain.may_grant(wanted, domain.waiting.end());
  if (may_grant) domain.grant(wanted);
  list(locks);
  return may_grant ? Errno::ok : Errno::again;
}

template <class Extent>
Errno Locks::wait(InodeLocks& locks, LockDomain<Extent>& domain, LockIn<Extent> wanted) {
  Ticket ticket;
  wanted.ticket = &ticket;
  const auto place = domain.waiting.insert(domain.waiting.end(), std::move(wanted));
  list(locks);
  if (ticket.wait() == Wake::signaled) return ticket.outcome();
  domain.waiting.erase(place);
  serve_waiting<Extent>(locks);  // later requests may have waited only for this one
  return Errno::intr;
}

template <class Extent>
void Locks::serve_waiting(InodeLocks& locks) {
  std::vector<Event> notices;
  for (auto& domain : locks.domains<Extent>()) {
    if (domain.waiting.empty()) continue;
    domain.grant_waiting(lane().now(), locks.removals == 0);
    for (const auto& waiting : domain.waiting) collect_notices(locks, domain, waiting, notices);
  }
  if constexpr (std::same_as<Extent, RangeExtent>) locks.range_locks_changed.wake_all();
  list(locks);
  send(notices);
}

template <class Extent>
void Locks::drop_of_client(InodeLocks& locks, const ClientPtr& client) {
  const auto is_its_own = [&](const auto& lock) {
    return is_same_client(lock.holder.client, client);
  };
  std::size_t dropped = 0;
  for (auto& domain : locks.domains<Extent>())
    dropped += domain.drop_waiting(Errno::again, is_its_own) + domain.drop_granted(is_its_own);
  if (dropped > 0) serve_waiting<Extent>(locks);
}

template void Locks::serve_waiting<RangeExtent>(InodeLocks&);
template void Locks::serve_waiting<NameExtent>(InodeLocks&);
template void Locks::drop_of_client<RangeExtent>(InodeLocks&, const ClientPtr&);
template void Locks::drop_of_client<NameExtent>(InodeLocks&, const ClientPtr&);

}  // namespace ashlar::locks
