// fsync and fsyncdir (spec/brick.md §12, §11.3).
#include <unistd.h>

#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {

/// In the pool. Times not written yet go to the disk with the data.
/// cost  3 syscalls, 1 more when times are due
///
/// batch-fsync makes no difference here: requests of many fibers wait in the pool at the same time,
/// and the file system's journal joins them.
Result<Fsync::Reply> Posix::fop(Call& call, Fsync& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  return offload(
      [&]() -> Result<Fsync::Reply> {
        TRY_VOID(target.resolve_open());
        Fsync::Reply reply{.prestat = target.iatt()};
        const Errno flushed = target.object().times.flush(target.node());
        if (flushed != Errno::ok && flushed != Errno::noent) return fail(flushed, name());
        const Errno synced = target.node().sync(op.datasync != 0);
        if (synced != Errno::ok) return fail(synced, name());
        TRY(reply.poststat, target.iatt_now());
        return reply;
      },
      call.priority);
}

/// In the pool. Release 10 answers without a sync; POSIX programs that ask for one mean it.
/// cost  2 syscalls, 1 more when times are due
Result<Fsyncdir::Reply> Posix::fop(Call& call, Fsyncdir& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  return offload(
      [&]() -> Result<Fsyncdir::Reply> {
        TRY_VOID(target.resolve());
        if (!target.is_dir()) return fail(Errno::notdir, name());
        const Errno flushed = target.object().times.flush(target.node());
        if (flushed != Errno::ok && flushed != Errno::noent) return fail(flushed, name());
        const Errno synced = target.node().sync(op.datasync != 0);
        if (synced != Errno::ok) return fail(synced, name());
        return Fsyncdir::Reply{};
      },
      call.priority);
}

}  // namespace ashlar::posix
