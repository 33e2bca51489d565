// features/arbiter: a brick that keeps everything of a file but its data.
//
// Place     brick graph of an arbiter brick, right above storage/posix. One child.
// Promise   changes of data are answered as done, with the file's attributes as they are, and never
//           reach the child: files stay empty. Reads of data fail with nosys. All else passes, so
//           that locks and replicate's marks are exact.   source `spec/brick.md` §18.19
#include "core/xlator.h"
#include "protocol/local_file.h"

namespace ashlar {
namespace {

/// Changes of data whose reply is the attributes before and after.
template <class F>
concept DataChange = AnyOf<F, Truncate, Ftruncate, Fallocate, Discard, Zerofill>;
/// Fops whose answer is made of data.
template <class F>
concept DataRead = AnyOf<F, Read, Seek, Rchecksum, CopyFileRange>;

}  // namespace

class Arbiter final : public EveryFopXlator<Arbiter> {
 public:
  using EveryFopXlator<Arbiter>::EveryFopXlator;

  /// Suspends. cost  data changes: one (f)stat of the brick's file; others: none
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (AnyOf<F, Write>) {
      return acknowledge(call, op);
    } else if constexpr (DataChange<F>) {
      TRY(Iatt stat, attributes(call, op));
      return typename F::Reply{.prestat = stat, .poststat = stat};
    } else if constexpr (DataRead<F>) {
      return raise(Errno::nosys, "an arbiter brick keeps no data");
    } else {
      if (asks_for_local_file(op)) return raise(Errno::opnotsupp, "an arbiter brick keeps no data");
      if constexpr (AnyOf<F, Put>) op.data = {};
      return next(call, op);
    }
  }

 private:
  Result<Write::Reply> acknowledge(Call& call, Write& op) {
    TRY(const Iatt stat, attributes(call, op));
    Write::Reply reply{
        .written = static_cast<std::uint32_t>(op.data.size()), .prestat = stat, .poststat = stat};
    // Replicate need not flush what was appended: there is nothing here that could be lost.
    if (op.xdata.contains(keys::write_is_append)) reply.xdata.set_uint(keys::write_is_append, 1);
    const std::uint64_t fds = op.fd->inode()->open_fds();
    for (const KeyName& count : {keys::open_fd_count, keys::open_active_fd_count})
      if (op.xdata.contains(count)) reply.xdata.set_uint(count, fds);
    return reply;
  }

  template <class F>
  Result<Iatt> attributes(Call& call, const F& op) {
    if constexpr (FdFop<F>) {
      Fstat fstat{.fd = op.fd};
      TRY(const Fstat::Reply reply, next(call, fstat));
      return reply.stat;
    } else {
      Stat stat{.loc = op.loc};
      TRY(const Stat::Reply reply, next(call, stat));
      return reply.stat;
    }
  }
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::Arbiter, "features/arbiter")
