// The brick's side of compound operations: the second step that a client attaches to a fop
// (protocol/compound_keys.h).
#pragma once

#include <fcntl.h>

#include "core/xlator.h"
#include "protocol/brick/deleted_files.h"
#include "protocol/caller_flags.h"
#include "protocol/compound_keys.h"

namespace ashlar::server {

/// The compound part of a CREATE: initial counters of the file, and a lock that is taken right
/// after the file is created.
class NewFileLock {
 public:
  /// Removes the compound keys from `op` and turns its counters into initial xattrs.
  static std::optional<NewFileLock> take_from(Create& op) {
    const std::optional<std::string_view> domain = op.xdata.get_text(compound_keys::lock);
    if (!domain) return {};
    NewFileLock lock(std::string(*domain), compound_keys::owner_of(op.xdata));
    op.xdata.erase(compound_keys::lock);
    op.xdata.erase(compound_keys::lock_owner);
    for (const auto& [name, value] : compound_keys::extract(op.xdata, compound_keys::count)) {
      op.xdata.erase(std::string(compound_keys::count) + std::string(name.text()));
      op.xdata.set(name, value);
    }
    return lock;
  }

  /// Takes the lock. If the file existed already or another client has locked it, the reply lacks
  /// the key and the client locks the file with a request of its own.
  void apply(Xlator& brick, const Call& caller, const Create& op, Create::Reply& reply) const {
    if (op.xdata.get_gfid(keys::gfid_req) != reply.stat.gfid || owner_.is_null()) return;
    Call call{.pid = caller.pid, .lk_owner = owner_, .client = caller.client};
    Finodelk lock{.fd = reply.fd, .volume = domain_, .cmd = LockCmd::setlk};
    lock.flock.type = Flock::write;
    if (brick.fop(call, lock)) reply.xdata.set_int(compound_keys::lock, 1);
  }

 private:
  NewFileLock(std::string domain, const LkOwner& owner)
      : domain_(std::move(domain)), owner_(owner) {}

  std::string domain_;
  LkOwner owner_;
};

/// The caller of a step that the client would send as its own work, not the user's.
inline Call housekeeping_of(Call call) {
  call.time_flags = caller_flags::housekeeping | (call.time_flags & deleted_files::reaching_flag);
  return call;
}

/// Runs the step that is attached to a successful fop. If the step fails, the reply lacks its keys,
/// and the client repeats it as a separate request.
/// errors  that of the step after an FSYNC
template <class F>
Result<Void> run_compound_step(Xlator& brick, Call& call, const F& op, typename F::Reply& reply) {
  if constexpr (AnyOf<F, Inodelk, Finodelk, Fsync>) {
    if (op.xdata.empty()) return Void{};
    if constexpr (!std::same_as<F, Fsync>)
      if (op.flock.type == Flock::unlock) return Void{};
    Dict counters = compound_keys::extract(op.xdata, compound_keys::count);
    if (counters.empty()) return Void{};
    const XattropFlags width =
        op.xdata.contains(compound_keys::wide) ? XattropFlags::add64 : XattropFlags::add32;
    Dict xdata = compound_keys::extract(op.xdata, compound_keys::along);
    Result<DictReply> counted = DictReply{};
    if constexpr (std::same_as<F, Fsync>) {
      // The XATTROP may sync, and must not consume a write-back error of the application's fd.
      Fxattrop add{.fd = Fd::anonymous(op.fd->inode(), O_RDWR),
                   .flags = width,
                   .dict = std::move(counters),
                   .xdata = std::move(xdata)};
      Call own = housekeeping_of(call);
      counted = brick.fop(own, add);
      // The brick reports a write-back error only once, so the client could not find it again.
      if (!counted) {
        counted.error().xdata.set_int(sync_keys::only_step_failed, 1);
        return std::unexpected(std::move(counted).error());
      }
    } else if constexpr (std::same_as<F, Finodelk>) {
      Fxattrop add{
          .fd = op.fd, .flags = width, .dict = std::move(counters), .xdata = std::move(xdata)};
      counted = brick.fop(call, add);
    } else {
      Xattrop add{
          .loc = op.loc, .flags = width, .dict = std::move(counters), .xdata = std::move(xdata)};
      counted = brick.fop(call, add);
    }
    if (!counted) return Void{};
    compound_keys::add(reply.xdata, compound_keys::count, counted->dict);
    compound_keys::add(reply.xdata, compound_keys::along, counted->xdata);
  } else if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
    const std::optional<std::string_view> domain = op.xdata.get_text(compound_keys::unlock);
    if (!domain) return Void{};
    const Flock range{.type = Flock::unlock,
                      .start = op.xdata.get_int(compound_keys::unlock_start).value_or(0)};
    Result<XdataReply> unlocked = XdataReply{};
    if constexpr (std::same_as<F, Fxattrop>) {
      Finodelk end{.fd = op.fd, .volume = std::string(*domain), .flock = range};
      unlocked = brick.fop(call, end);
    } else {
      Inodelk end{.loc = op.loc, .volume = std::string(*domain), .flock = range};
      unlocked = brick.fop(call, end);
    }
    if (unlocked) reply.xdata.set_int(compound_keys::unlock, 1);
  }
  return Void{};
}

}  // namespace ashlar::server
