#pragma once

#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

/// A file's bytes, as stripes that lie in fragments on the bricks. Works under a tenure, whose caller
/// keeps others away from the bytes.
class StripeIo {
 public:
  explicit StripeIo(Group& group) : group_(group) {}

  struct ReadResult {
    IoBuf data;
    Iatt stat;  ///< Of one fragment.
  };
  /// Bytes [begin, end), both a stripe's; end is not behind the last stripe of the file.
  /// cost  1 round trip; 1 more when a brick fails. Suspends.
  /// errors  io, notconn: fewer bricks than needed have it · what bricks say
  Result<ReadResult> read(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t begin,
                          std::uint64_t end);

  /// What fragments of `bytes` bytes make that came along with lookups of `up_to_date`, to `data`. False: too few came. cost  none
  bool decode_inline(const Answers<Lookup>& answers, ChildSet up_to_date, std::uint64_t bytes,
                     std::byte* data) const;

  /// What is to be written: `data` at `offset`, after which the file has `size` bytes.
  struct Change {
    std::uint64_t offset = 0;
    Payload data;
    std::uint64_t size = 0;
    std::uint32_t flags = 0;  ///< As Write::flag.
  };
  /// On enough bricks, or on none; the caller holds `held.writing`. Gives the attributes of one
  /// fragment before and after.
  /// cost  1 round trip; 1 more for each stripe that is written in part and not remembered. Suspends.
  /// errors  as read() · what bricks say
  Result<PrePostReply> write(Call& call, HeldLock& held, const FdPtr& fd, const Change& change);

  /// Makes all fragments as long as those of a file of this size.
  /// cost  1 round trip. Suspends. errors  notconn: too few bricks did it · what bricks say
  Result<PrePostReply> cut(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t size);
  /// Before the file gets longer: what a writer that went left behind its end must not come back.
  /// cost  0, or 1 round trip. Suspends. errors  as cut()
  Result<Void> truncate_stale_tail(Call& call, HeldLock& held, const FdPtr& fd);

 private:
  struct Runs;
  Result<IoBuf> stripe(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t offset);
  Result<Runs> divide(Call& call, HeldLock& held, const FdPtr& fd, const Change& change);
  void remember(HeldLock& held, const Runs& parts) const;
  Result<PrePostReply> evaluate_write(HeldLock& held, const Answers<Write>& answers,
                                      std::uint64_t bytes, std::uint64_t size, std::uint64_t step);

  Group& group_;
};

}  // namespace ashlar::disperse
