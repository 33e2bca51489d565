// The fops that change the length, the owner or the xattrs of an object, and statfs.
#include <fcntl.h>

#include <algorithm>
#include <cstdint>
#include <limits>

#include "protocol/disperse_keys.h"
#include "protocol/inode_keys.h"
#include "protocol/quota_keys.h"
#include "xlators/features/accounting/accounting.h"

namespace ashlar::quota {
namespace {

template <class F>
concept XattrCounting = AnyOf<F, Xattrop, Fxattrop>;
template <class F>
concept XattrSetting = AnyOf<F, Setxattr, Fsetxattr>;

std::uint64_t saturating_sum(std::uint64_t a, std::uint64_t b) {
  return a + std::min(b, std::numeric_limits<std::uint64_t>::max() - a);
}

/// Leaves out the frequent requests that cannot alter a charge.
template <class F>
bool may_alter_charge(const F& op) {
  if constexpr (std::same_as<F, Open>) {
    return (op.flags & O_TRUNC) != 0;
  } else if constexpr (AnyOf<F, Setattr, Fsetattr>) {
    using namespace setattr_valid;
    return (op.valid & (mode | uid | gid | size)) != 0;
  } else if constexpr (XattrCounting<F>) {
    return op.xdata.contains(disperse_keys::roll_back) ||
           std::ranges::any_of(
               op.dict, [](const Dict::Entry& one) { return is_relevant(one.first.text()); });
  } else {
    return true;
  }
}

/// The end of the range that the request writes or allocates; 0 if there is none.
template <class F>
std::uint64_t end_of(const F& op, const Charge& file) {
  if constexpr (std::same_as<F, Write>) {
    const bool appends = !op.fd->is_anonymous() && (op.fd->flags() & O_APPEND) != 0;
    return op.data.empty() ? 0 : saturating_sum(appends ? file.length : op.offset, op.data.size());
  } else if constexpr (AnyOf<F, Truncate, Ftruncate>) {
    return op.offset;
  } else if constexpr (std::same_as<F, Fallocate>) {
    return (op.flags & FALLOC_FL_KEEP_SIZE) != 0 ? 0 : saturating_sum(op.offset, op.size);
  } else if constexpr (std::same_as<F, Zerofill>) {
    return saturating_sum(op.offset, op.size);
  } else if constexpr (std::same_as<F, CopyFileRange>) {
    return saturating_sum(op.off_out, op.size);
  } else {
    return 0;
  }
}

/// The charge of `file` if the request succeeds, as far as it grows.
template <class F>
Charge grown_by(const F& op, Charge file) {
  file.length = std::max(file.length, end_of(op, file));
  if constexpr (XattrCounting<F>) {
    const std::uint64_t added = leading_number(op.dict.get_bytes(shard_size_xattr).value_or(""));
    if (op.flags == XattropFlags::add64 && static_cast<std::int64_t>(added) > 0)
      file.sharded_length = saturating_sum(file.sharded_length, added);
  } else if constexpr (XattrSetting<F>) {
    // A client announces new shards before it fills them, and records the new length afterwards.
    const std::uint64_t last =
        leading_number(op.dict.get_bytes(shard_keys::reach_key).value_or(""));
    if (last != 0 && file.shard_block_bytes != 0)
      file.sharded_length = std::max(file.sharded_length, last * file.shard_block_bytes + 1);
  }
  return file;
}

/// The charge after a successful request, if its reply tells it.
template <class F>
std::optional<Charge> charge_after(const F& op, const typename F::Reply& reply, Charge charge) {
  if (!charge.exists()) return charge;  // unlinked, but still open
  if constexpr (requires { reply.poststat; }) {
    charge.set_attributes(reply.poststat);
    return charge;
  } else if constexpr (XattrCounting<F>) {
    if (op.flags != XattropFlags::add64 || op.xdata.contains(disperse_keys::roll_back)) return {};
    charge.set_xattrs(reply.dict);
    return charge;
  } else {
    return std::nullopt;
  }
}

}  // namespace

Result<Void> Accounting::check(const Call& call, const Dict& xdata, const Charge& before,
                               const Charge& after) {
  if (call.is_internal()) return Void{};
  return quota_->enforcer().check(before, after, xdata.contains(quota_keys::accepted));
}

template <ChangesObject F>
Result<typename F::Reply> Accounting::track(Call& call, F& op) {
  if (!may_alter_charge(op)) return next(call, op);
  InodePtr inode;
  if constexpr (std::same_as<F, CopyFileRange>)
    inode = op.to ? op.to->inode() : InodePtr();
  else if constexpr (FdFop<F>)
    inode = op.fd ? op.fd->inode() : InodePtr();
  else
    inode = op.loc.inode ? op.loc.inode : find_named(op.loc);
  if (!inode) return next(call, op);  // the child rejects it
  Change change(tracker(), inode);
  const Charge grown = grown_by(op, change.charge());
  TRY_VOID(check_kept_file(call, op.xdata, inode, change.charge(), grown));
  if (grown.usage().bytes > change.charge().usage().bytes) {
    TRY_VOID(check(call, op.xdata, change.charge(), grown));
    change.expect(grown);
  }
  Result<typename F::Reply> reply = next(call, op);
  change.finish(reply ? charge_after(op, *reply, change.charge()) : std::nullopt);
  return reply;
}

#define ASHLAR_TRACK(F) template Result<F::Reply> Accounting::track(Call&, F&);
// clang-format off
ASHLAR_TRACK(Write) ASHLAR_TRACK(Truncate) ASHLAR_TRACK(Ftruncate) ASHLAR_TRACK(Fallocate)
ASHLAR_TRACK(Zerofill) ASHLAR_TRACK(CopyFileRange) ASHLAR_TRACK(Open) ASHLAR_TRACK(Setattr)
ASHLAR_TRACK(Fsetattr) ASHLAR_TRACK(Setxattr) ASHLAR_TRACK(Fsetxattr) ASHLAR_TRACK(Removexattr)
ASHLAR_TRACK(Fremovexattr) ASHLAR_TRACK(Xattrop) ASHLAR_TRACK(Fxattrop)
// clang-format on
#undef ASHLAR_TRACK

                Result<Statfs::Reply> Accounting::track(Call& call, Statfs& op) {
  TRY(Statfs::Reply reply, next(call, op));
  if (!options_.deem_statfs || !op.loc.inode || call.pid == pids::rebalance ||
      op.xdata.contains(quota_keys::ignore_deem_statfs))
    return reply;
  const Charge charge = tracker().charge_of(op.loc.inode);
  const Gfid directory = charge.is_directory() ? op.loc.gfid() : charge.parent;
  if (quota_->enforcer().show_limit(directory, reply.statfs))
    reply.xdata.set_int(quota_keys::deem_statfs, 1);
  return reply;
}

}  // namespace ashlar::quota
