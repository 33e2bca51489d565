// Does what our own clients let follow an operation, see protocol/compound_keys.h.
#pragma once

#include "core/xlator.h"
#include "protocol/compound_keys.h"

namespace ashlar::server {

/// What a CREATE asks for beside the file: counters, which it is made with, and a lock, which comes right after it.
class NewFileLock {
 public:
  /// Takes from `op` what is not for the brick below.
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

  /// A file that was there before, or that another one has locked by now, has to be locked the usual way.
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

/// What fails here the client finds out by itself: it hears nothing of it, and asks again.
template <class F>
void do_what_follows(Xlator& brick, Call& call, const F& op, typename F::Reply& reply) {
  if constexpr (AnyOf<F, Inodelk, Finodelk>) {
    if (op.flock.type == Flock::unlock || op.xdata.empty()) return;
    Dict counters = compound_keys::extract(op.xdata, compound_keys::count);
    if (counters.empty()) return;
    const XattropFlags width =
        op.xdata.contains(compound_keys::wide) ? XattropFlags::add64 : XattropFlags::add32;
    Dict xdata = compound_keys::extract(op.xdata, compound_keys::along);
    Result<DictReply> counted = DictReply{};
    if constexpr (std::same_as<F, Finodelk>) {
      Fxattrop add{
          .fd = op.fd, .flags = width, .dict = std::move(counters), .xdata = std::move(xdata)};
      counted = brick.fop(call, add);
    } else {
      Xattrop add{
          .loc = op.loc, .flags = width, .dict = std::move(counters), .xdata = std::move(xdata)};
      counted = brick.fop(call, add);
    }
    if (!counted) return;
    compound_keys::add(reply.xdata, compound_keys::count, counted->dict);
    compound_keys::add(reply.xdata, compound_keys::along, counted->xdata);
  } else if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
    const std::optional<std::string_view> domain = op.xdata.get_text(compound_keys::unlock);
    if (!domain) return;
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
}

}  // namespace ashlar::server
