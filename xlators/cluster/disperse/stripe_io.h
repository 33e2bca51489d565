// The data path of disperse.
#pragma once

#include <span>
#include <vector>

#include "protocol/disperse/write_ranges.h"
#include "xlators/cluster/common/hedged_reads.h"
#include "xlators/cluster/disperse/compare.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

/// Reads and writes a file's bytes as stripes, encoded in fragments on the bricks. The caller holds
/// the file's lock, and keeps conflicting fops out of the range.
class StripeIo {
 public:
  explicit StripeIo(Group& group) : group_(group) {}

  struct ReadResult {
    IoBuf data;
    Iatt stat;                 ///< The attributes of one fragment.
    bool is_disputed = false;  ///< Another fragment has another owner or mode.
  };
  /// Reads bytes [begin, end). Both are stripe-aligned, and `end` is not beyond the last stripe.
  /// Only an application's read has `hedges`. Any other is encoded again, and therefore compares
  /// all fragments of a file whose checksums are not confirmed yet.
  /// cost  1 round trip; 1 more when a brick fails. Suspends.
  /// errors  io, notconn: too few fragments can be read · the bricks'
  Result<ReadResult> read(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t begin,
                          std::uint64_t end, HedgedReads* hedges = nullptr);

  /// Decodes into `data` the fragments of `bytes` bytes that `up_to_date` sent with a lookup.
  /// Returns false if too few came.
  bool decode_inline(const Answers<Lookup>& answers, ChildSet up_to_date, std::uint64_t bytes,
                     std::byte* data) const;

  /// The whole stripes that a write changes, as the bricks store them.
  struct Encoded {
    write_ranges::Range in_fragment;
    std::vector<IoBuf> fragments;           ///< Indexed by child.
    std::vector<HeldLock::Stripe> partial;  ///< The stripes that the write covers only in part.
    ChildSet members;                       ///< Of the lock, before the partial stripes were read.

    /// A brick that has dropped out since may have returned wrong bytes, because a concurrent sync
    /// had failed there. The write must then be encoded again.
    bool is_outdated(const HeldLock& held) const {
      return !partial.empty() && held.members() != members;
    }
  };
  /// Encodes a write for the members and the bricks being healed. Other stripes of the file may
  /// change meanwhile, so the caller need not hold `held.writing`; see Encoded::is_outdated().
  /// cost  1 round trip for each partial stripe that is not cached. Suspends.
  /// errors  as read()
  Result<Encoded> encode(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t offset,
                         const Payload& data);

  /// What a WRITE to the bricks carries besides its data.
  struct Extras {
    std::uint32_t flags = 0;     ///< As Write::flag.
    Dict setattr = {};           ///< The keys of compound_keys::add_setattr(), or none.
    Dict caller_keys = {};       ///< Those of the caller's xdata that the bricks need.
    bool asks_for_room = false;  ///< Whether the bricks are asked for quota_keys::room.
  };
  /// Writes all `parts` to enough bricks, or none of them, and sets the file's size to `size`.
  /// Several parts must be in ascending order, and need bricks in Group::range_writers(). The
  /// caller holds `held.writing`. Returns the attributes of one fragment before and after.
  /// cost  1 round trip, and that of HeldLock::base_for_write; up to 3 more, with a sync, after a
  ///       checkpoint. Suspends.
  /// errors  notconn: too few bricks are left · the bricks'
  Result<PrePostReply> send(Call& call, HeldLock& held, const FdPtr& fd,
                            std::span<const Encoded* const> parts, std::uint64_t size,
                            const Extras& extras);

  /// A write of `data` at `offset`, after which the file has `size` bytes.
  struct Change {
    std::uint64_t offset = 0;
    Payload data;
    std::uint64_t size = 0;
  };
  /// encode() and send() for one change. The caller holds `held.writing`. Suspends.
  Result<PrePostReply> write(Call& call, HeldLock& held, const FdPtr& fd, const Change& change);

  /// Truncates all fragments to the length for a file of this size.
  /// cost  1 round trip. Suspends.
  /// errors  notconn: too few bricks did it · what bricks say
  Result<PrePostReply> cut(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t size);
  /// Must precede any growth of the file, so that the data that a dead writer left beyond the end
  /// does not reappear.
  /// cost  0, or 1 round trip. Suspends.
  /// errors  as cut()
  Result<Void> truncate_stale_tail(Call& call, HeldLock& held, const FdPtr& fd);

 private:
  struct Attempt {
    bool only_if_fresh = false;  ///< See keys::only_if_fresh.
    bool needs_sync = false;     ///< The result: a checkpoint has begun since the earlier writes.
  };
  Result<PrePostReply> send_once(Call& call, HeldLock& held, const FdPtr& fd,
                                 std::span<const Encoded* const> parts, std::uint64_t size,
                                 const Extras& extras, Attempt& attempt);
  Answers<Read> read_fragments(Call& call, HeldLock& held, const Read& op, ChildSet left,
                               std::size_t count, HedgedReads* hedges);
  Result<Comparison> compare_members(Call& call, HeldLock& held, const Read& op, ChildSet read);
  Result<IoBuf> stripe(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t offset);
  Result<Payload> whole_stripes(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t offset,
                                const Payload& data, std::vector<HeldLock::Stripe>& partial);
  void remember(HeldLock& held, const Encoded& part) const;
  Result<PrePostReply> evaluate_write(HeldLock& held, const Answers<Write>& answers,
                                      std::uint64_t bytes, std::uint64_t size, std::uint64_t step);

  Group& group_;
};

}  // namespace ashlar::disperse
