// features/locks: log lines of option trace.
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

std::string locker_text(const Call& call) {
  return fmt::format("Pid={}, lk-owner={}, Client={}, Frame={}", call.pid, call.lk_owner.hex(),
                     call.client ? call.client->uid() : "-", call.id);
}

std::string_view type_text(std::uint32_t type) {
  return type == Flock::unlock ? "UNLOCK" : type == Flock::write ? "WRITE" : "READ";
}

std::string lock_text(LockAction ask, const RangeExtent& extent, std::string_view domain) {
  const std::uint32_t type = ask == LockAction::unlock ? Flock::unlock
                             : extent.is_write         ? Flock::write
                                                       : Flock::read;
  return fmt::format("lock=INODELK, cmd={}, type={}, domain: {}, start={}, len={}",
                     ask == LockAction::lock ? "SETLKW" : "SETLK", type_text(type), domain,
                     extent.range.start, extent.range.len());
}

std::string lock_text(LockAction ask, const NameExtent& extent, std::string_view domain) {
  return fmt::format("lock=ENTRYLK, cmd={}, type={}, basename={}, domain: {}",
                     ask == LockAction::unlock ? "ENTRYLK_UNLOCK"
                     : ask == LockAction::lock ? "ENTRYLK_LOCK"
                                               : "ENTRYLK_LOCK_NB",
                     type_text(static_cast<std::uint32_t>(extent.type)), extent.name, domain);
}

}  // namespace

template <class Extent>
void Locks::trace(std::string_view what, const Call& call, const Inode& inode, LockAction ask,
                  const Extent& extent, std::string_view domain) const {
  if (!options_.is_traced) return;
  log_.info("[{}] Locker = {{{}}} Lockee = {{gfid={}}} Lock = {{{}}}", what, locker_text(call),
            inode.gfid().text(), lock_text(ask, extent, domain));
}

void Locks::trace(std::string_view what, const Call& call, const Lk& op) const {
  if (!options_.is_traced) return;
  log_.info(
      "[{}] Locker = {{{}}} Lockee = {{gfid={}}} Lock = {{lock=FCNTL, cmd={}, type={}, start={}, "
      "len={}}}",
      what, locker_text(call), op.fd->gfid().text(), op.cmd == LockCmd::setlkw ? "SETLKW" : "SETLK",
      type_text(op.flock.type), op.flock.start, op.flock.len);
}

template void Locks::trace<RangeExtent>(std::string_view, const Call&, const Inode&, LockAction,
                                        const RangeExtent&, std::string_view) const;
template void Locks::trace<NameExtent>(std::string_view, const Call&, const Inode&, LockAction,
                                       const NameExtent&, std::string_view) const;

}  // namespace ashlar::locks
