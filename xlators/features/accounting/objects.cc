// The fops that change the allocation, the owner or the xattrs of an object, and statfs.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <vector>

#include "protocol/disperse/write_ranges.h"
#include "xlators/features/accounting/accounting.h"
#include "xlators/features/accounting/holes.h"

namespace ashlar::quota {
namespace {

template <class F>
concept XattrCounting = AnyOf<F, Xattrop, Fxattrop>;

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

/// The bytes of a file from `start` up to `end`.
struct ByteRange {
  std::uint64_t start = 0, end = 0;

  static ByteRange of(std::uint64_t offset, std::uint64_t size) {
    return {offset, saturating_sum(offset, size)};
  }
  /// The file system allocates whole blocks, which usually have the size of a page.
  ByteRange pages() const {
    constexpr std::uint64_t page = 4096;
    return {start / page * page, saturating_sum(end, page - 1) / page * page};
  }
  std::uint64_t size() const { return end - start; }
};

/// The ranges that the request writes or allocates. Space that is reserved beyond the end of a file
/// counts only when the file grows into it, but it has to fit when it is requested.
template <class F>
std::vector<ByteRange> allocated_by(const F& op, const Charge& file) {
  std::vector<ByteRange> ranges;
  const auto add = [&](std::uint64_t offset, std::uint64_t size) {
    if (size > 0) ranges.push_back(ByteRange::of(offset, size));
  };
  if constexpr (std::same_as<F, Write>) {
    const bool appends = !op.fd->is_anonymous() && (op.fd->flags() & O_APPEND) != 0;
    for (const write_ranges::Range& range : write_ranges::of(op))
      add(appends ? file.length : range.offset, range.size);
  } else if constexpr (AnyOf<F, Fallocate, Zerofill>) {
    add(op.offset, op.size);
  } else if constexpr (std::same_as<F, CopyFileRange>) {
    add(op.off_out, op.size);
  }
  return ranges;
}

/// The bytes of `ranges`, in whole pages, for which the file at `path` has no space. Blocks.
Result<std::uint64_t> bytes_to_allocate(const std::string& path,
                                        const std::vector<ByteRange>& ranges) {
  std::uint64_t total = 0;
  for (const ByteRange& range : ranges) {
    TRY(const std::uint64_t bytes, unallocated_bytes(path, range.pages().start, range.pages().end));
    total += bytes;
  }
  return total;
}

/// The charge of `file` if the request succeeds, as far as it grows. The ranges that the request
/// allocates are taken to be holes.
template <class F>
Charge grown_by(const F& op, Charge file) {
  for (const ByteRange& range : allocated_by(op, file)) {
    file.length = std::max(file.length, range.end);
    file.allocated = saturating_sum(file.allocated, range.pages().size());
  }
  if constexpr (XattrCounting<F>) {
    const std::string_view sizes = op.dict.get_bytes(shard_size_xattr).value_or("");
    const std::uint64_t added = leading_number(sizes);
    if (op.flags == XattropFlags::add64 && static_cast<std::int64_t>(added) >= 0) {
      file.sharded_length = saturating_sum(file.sharded_length, added);
      file.sharded_blocks += sharded_blocks_in(sizes);
    }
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

bool Accounting::fits(const Call& call, const Dict& xdata, const Charge& before,
                      const Charge& after) {
  return call.is_internal() ||
         enforcer().has_room(before, after, xdata.contains(quota_keys::accepted));
}

Result<Void> Accounting::check(const Call& call, const Dict& xdata, const Charge& before,
                               const Charge& after) {
  if (!fits(call, xdata, before, after)) return enforcer().refuse();
  return Void{};
}

void Accounting::add_room(const InodePtr& inode, Dict& xdata) {
  const Admission admission(*this);
  if (!quota_ || enforcer().limits().empty()) return;
  const Charge file = tracker().charge_of(inode);
  if (const std::optional<std::int64_t> room = enforcer().room_for(file))
    xdata.set_int(quota_keys::room, *room);
}

/// Checks the growth that the request may cause, and enters it provisionally. Suspends only if that
/// growth does not fit and the file is sparse.
/// errors  dquot · that with which the file could not be read
template <ChangesObject F>
Result<Void> Accounting::admit(const Call& call, const F& op, Change& change) {
  const std::vector<ByteRange> ranges = allocated_by(op, change.charge());
  if (!ranges.empty() && !call.is_internal() && !enforcer().limits().empty())
    TRY_VOID(change.loaded());
  Charge grown = grown_by(op, change.charge());
  if constexpr (XattrCounting<F>) {
    const Charge& before = change.charge();
    Charge judged = grown;
    const bool extends = grown.sharded_length > before.sharded_length;
    if (extends && grown.sharded_blocks == before.sharded_blocks)
      judged.sharded_blocks += change.state().refused_blocks;
    const bool has_room = fits(call, op.xdata, before, judged);
    if (extends)
      change.state().refused_blocks = has_room ? 0 : judged.sharded_blocks - before.sharded_blocks;
    if (!has_room) return enforcer().refuse();
  } else if (!fits(call, op.xdata, change.charge(), grown)) {
    // An overwrite needs no room, but only the file system knows where the holes are.
    if (!S_ISREG(grown.mode) || change.charge().hole_bytes() == 0) return enforcer().refuse();
    const std::string path = handle_path(options_.directory, change.gfid());
    TRY(const std::uint64_t needed, offload([&] { return bytes_to_allocate(path, ranges); }));
    grown = grown_by(op, change.charge());
    grown.allocated = saturating_sum(change.charge().allocated, needed);
    TRY_VOID(check(call, op.xdata, change.charge(), grown));
  }
  if (grown.usage().bytes > change.charge().usage().bytes) change.expect(grown);
  return Void{};
}

template <ChangesObject F>
Result<typename F::Reply> Accounting::track(Call& call, F& op) {
  if (!may_alter_charge(op)) return next(call, op);
  InodePtr inode(effects_of(op).object);
  if constexpr (LocFop<F>)
    if (!inode) inode = find_named(op.loc);
  if (!inode) return next(call, op);  // the child rejects it
  Change change(tracker(), inode);
  TRY_VOID(check_kept_file(call, op.xdata, inode, change.charge(), grown_by(op, change.charge())));
  TRY_VOID(admit(call, op, change));
  Result<typename F::Reply> reply = next(call, op);
  change.finish(reply ? charge_after(op, *reply, change.charge()) : std::nullopt);
  return reply;
}

#define ASHLAR_TRACK(F) template Result<F::Reply> Accounting::track(Call&, F&);
// clang-format off
ASHLAR_TRACK(Write) ASHLAR_TRACK(Truncate) ASHLAR_TRACK(Ftruncate) ASHLAR_TRACK(Fallocate)
ASHLAR_TRACK(Zerofill) ASHLAR_TRACK(CopyFileRange) ASHLAR_TRACK(Open) ASHLAR_TRACK(Setattr)
ASHLAR_TRACK(Fsetattr) ASHLAR_TRACK(Setxattr) ASHLAR_TRACK(Fsetxattr) ASHLAR_TRACK(Removexattr)
ASHLAR_TRACK(Fremovexattr) ASHLAR_TRACK(Xattrop) ASHLAR_TRACK(Fxattrop) ASHLAR_TRACK(Discard)
// clang-format on
#undef ASHLAR_TRACK

                    Result<Statfs::Reply> Accounting::track(Call& call, Statfs& op) {
  TRY(Statfs::Reply reply, next(call, op));
  if (!options_.deem_statfs || !op.loc.inode || call.pid == pids::rebalance ||
      op.xdata.contains(quota_keys::ignore_deem_statfs))
    return reply;
  const Charge charge = tracker().charge_of(op.loc.inode);
  const Gfid directory = charge.is_directory() ? op.loc.gfid() : charge.parent;
  if (enforcer().show_limit(directory, reply.statfs))
    reply.xdata.set_int(quota_keys::deem_statfs, 1);
  return reply;
}

/// A failed write-back can leave the file shorter, or with holes.
Result<Fsync::Reply> Accounting::track(Call& call, Fsync& op) {
  if (!op.fd) return next(call, op);
  const InodePtr inode = op.fd->inode();
  tracker().charge_of(inode);  // the charge must be loaded while it still matches the ledger
  Result<Fsync::Reply> reply = next(call, op);
  if (!reply) Change(tracker(), inode).finish(std::nullopt);
  return reply;
}

}  // namespace ashlar::quota
