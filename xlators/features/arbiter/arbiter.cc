// features/arbiter: a brick that keeps everything of a file but its data.
//
// Place     brick graph of an arbiter brick, right above storage/posix. One child.
// Promise   changes of data succeed with the file's current attributes, but never reach the child,
//           so files stay empty. Reads of data fail with nosys. All other fops pass, so that
//           locks and replicate's changelog xattrs are exact.
#include "core/xlator.h"
#include "protocol/cluster/clones.h"
#include "protocol/local_file.h"

namespace ashlar {
namespace {

/// Changes of data whose reply is the attributes before and after.
template <class F>
concept DataChange = AnyOf<F, Truncate, Ftruncate, Fallocate, Discard, Zerofill>;
/// Fops whose reply depends on file data.
template <class F>
concept DataRead = AnyOf<F, Read, Seek, Rchecksum>;

}  // namespace

class Arbiter final : public EveryFopXlator<Arbiter> {
 public:
  using EveryFopXlator<Arbiter>::EveryFopXlator;

  /// Suspends. cost  data changes: one (f)stat of the brick's file; others: none
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (AnyOf<F, Write, CopyFileRange>) {
      return acknowledge(call, op);
    } else if constexpr (DataChange<F>) {
      TRY(Iatt stat, attributes(call, op));
      return typename F::Reply{.prestat = stat, .poststat = stat};
    } else if constexpr (DataRead<F>) {
      return raise(Errno::nosys, "an arbiter brick keeps no data");
    } else {
      if (asks_for_local_file(op)) return raise(Errno::opnotsupp, "an arbiter brick keeps no data");
      if constexpr (AnyOf<F, Ipc>)
        if (clones::is_query(op)) return clones::answer(clones::Support::shares);
      if constexpr (AnyOf<F, Put>) op.data = {};
      return next(call, op);
    }
  }

 private:
  Result<Write::Reply> acknowledge(Call& call, Write& op) {
    TRY(const Iatt stat, attributes(call, op));
    // A linkto file must refuse the write as it does on the other bricks.
    if (stat.mode == (S_IFREG | S_ISVTX)) {
      Write without_data{.fd = op.fd, .xdata = op.xdata};
      TRY_VOID(next(call, without_data));
    }
    Write::Reply reply{
        .written = static_cast<std::uint32_t>(op.data.size()), .prestat = stat, .poststat = stat};
    // Replicate need not flush what was appended: there is nothing here that could be lost.
    if (op.xdata.contains(keys::write_is_append)) {
      reply.xdata.set_uint(keys::write_is_append, 1);
      reply.xdata.set_int(write_ranges::invited, 1);
    }
    const std::uint64_t fds = op.fd->inode()->open_fds();
    for (const KeyName& count : {keys::open_fd_count, keys::open_active_fd_count})
      if (op.xdata.contains(count)) reply.xdata.set_uint(count, fds);
    return reply;
  }

  /// Replicate has limited the range to the size of the source.
  Result<CopyFileRange::Reply> acknowledge(Call& call, CopyFileRange& op) {
    TRY(const Iatt source, attributes(call, Fstat{.fd = op.from}));
    TRY(const Iatt stat, attributes(call, Fstat{.fd = op.to}));
    return CopyFileRange::Reply{
        .copied = op.size, .stat = source, .prestat = stat, .poststat = stat};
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
