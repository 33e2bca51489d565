// The data path of disperse.
#pragma once

#include "xlators/cluster/common/hedged_reads.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

/// Reads and writes a file's bytes as stripes, encoded in fragments on the bricks. The caller holds
/// the file's lock, and keeps conflicting fops out of the range.
class StripeIo {
 public:
  explicit StripeIo(Group& group) : group_(group) {}

  struct ReadResult {
    IoBuf data;
    Iatt stat;  ///< The attributes of one fragment.
  };
  /// Reads bytes [begin, end). Both are stripe-aligned, and `end` is not beyond the last stripe.
  /// cost  1 round trip; 1 more when a brick fails. Suspends.
  /// errors  io, notconn: too few fragments can be read · the bricks'
  Result<ReadResult> read(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t begin,
                          std::uint64_t end, HedgedReads* hedges = nullptr);

  /// Decodes into `data` the fragments of `bytes` bytes that `up_to_date` sent with a lookup.
  /// Returns false if too few came.
  bool decode_inline(const Answers<Lookup>& answers, ChildSet up_to_date, std::uint64_t bytes,
                     std::byte* data) const;

  /// A write of `data` at `offset`, after which the file has `size` bytes.
  struct Change {
    std::uint64_t offset = 0;
    Payload data;
    std::uint64_t size = 0;
    std::uint32_t flags = 0;     ///< As Write::flag.
    Dict setattr = {};           ///< The keys of compound_keys::add_setattr(), or none.
    bool asks_for_room = false;  ///< Whether the bricks are asked for quota_keys::room.
  };
  /// Writes to enough bricks, or to none. The caller holds `held.writing`. Returns the attributes
  /// of one fragment before and after.
  /// cost  1 round trip; 1 more for each partial stripe that is not cached. Suspends.
  /// errors  as read()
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
  struct Runs;
  Answers<Read> read_fragments(Call& call, HeldLock& held, const Read& op, ChildSet left,
                               std::size_t count, HedgedReads* hedges);
  Result<IoBuf> stripe(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t offset);
  Result<Runs> divide(Call& call, HeldLock& held, const FdPtr& fd, const Change& change);
  void remember(HeldLock& held, const Runs& parts) const;
  Result<PrePostReply> evaluate_write(HeldLock& held, const Answers<Write>& answers,
                                      std::uint64_t bytes, std::uint64_t size, std::uint64_t step);

  Group& group_;
};

}  // namespace ashlar::disperse
