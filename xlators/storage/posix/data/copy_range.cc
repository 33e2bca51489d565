// copy_file_range, and the question whether the brick can share extents.
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>

#include "protocol/cluster/clones.h"
#include "xlators/storage/posix/data/data.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

/// One end of a copy. O_DIRECT would refuse a range that is not aligned, so such a file is opened
/// again without that flag.
class CopyEnd {
 public:
  static Result<CopyEnd> of(const Target& target) {
    const int flags = ::fcntl(target.fd(), F_GETFL);
    if (flags < 0) return fail(last_errno());
    if ((flags & O_DIRECT) == 0) return CopyEnd(target, {});
    const std::string path = fmt::format("/proc/self/fd/{}", target.fd());
    Descriptor buffered(::open(path.c_str(), (flags & ~O_DIRECT & ~O_NOFOLLOW) | O_CLOEXEC));
    if (!buffered) return fail(last_errno());
    return CopyEnd(target, std::move(buffered));
  }

  int fd() const { return buffered_ ? buffered_.get() : target_->fd(); }
  DataFile data(const Brick& brick) const {
    return {brick, target_->gfid(), Node::of_fd(fd()), target_->before().st_ino};
  }

 private:
  CopyEnd(const Target& target, Descriptor buffered)
      : target_(&target), buffered_(std::move(buffered)) {}

  const Target* target_;
  Descriptor buffered_;
};

/// Copies the bytes of the request from `done` to `size`, and verifies them. Returns how far it has
/// come.
Result<std::uint64_t> copy_through_memory(const DataFile& from, const DataFile& to,
                                          const CopyFileRange& op, std::uint64_t done,
                                          std::uint64_t size) {
  const IoBuf buffer = IoBuf::allocate(std::min<std::uint64_t>(size - done, 1 << 20));
  while (done < size) {
    auto part = buffer.bytes().first(std::min<std::uint64_t>(buffer.size(), size - done));
    bitrot::Unconfirmed unconfirmed;
    const ssize_t got = from.read(part, op.off_in + done, &unconfirmed);
    if (got < 0) return fail(static_cast<Errno>(-got));
    if (got == 0) break;
    part = part.first(static_cast<std::size_t>(got));
    TRY_VOID(as_result(to.write_all(part, op.off_out + done)));
    if (!unconfirmed.empty() || from.awaits_confirmation())
      TRY_VOID(
          as_result(to.unconfirm(from, bitrot::Blocks::of_bytes(op.off_out + done, part.size()))));
    done += part.size();
  }
  return done;
}

/// Copies less than the request only if the source ends. After an error, the destination may have
/// any part of the range.
Result<std::uint64_t> copy_whole_range(const Brick& brick, const Target& from, const Target& to,
                                       const CopyFileRange& op) {
  const auto source_bytes = static_cast<std::uint64_t>(from.before().st_size);
  const std::uint64_t size =
      std::min<std::uint64_t>(op.size, source_bytes - std::min(source_bytes, op.off_in));
  if ((to.open_flags() & O_APPEND) != 0) return fail(Errno::badf);
  if (size == 0) return 0;
  if (from.gfid() == to.gfid() && op.off_in < op.off_out + size && op.off_out < op.off_in + size)
    return fail(Errno::inval);
  TRY(const CopyEnd source, CopyEnd::of(from));
  TRY(const CopyEnd destination, CopyEnd::of(to));
  const DataFile read = source.data(brick), written = destination.data(brick);
  const Epochs::Change running(brick.checksums().epochs());
  if (!running.keeps_checksums()) return written.clone(read, op.off_in, op.off_out, size);
  // A checksum can be taken over only for a whole block.
  const bool is_aligned = (op.off_in | op.off_out) % bitrot::block_bytes == 0;
  const std::uint64_t whole = is_aligned ? size - size % bitrot::block_bytes : 0;
  if (whole > 0) {
    TRY(const std::uint64_t cloned, written.clone(read, op.off_in, op.off_out, whole));
    if (cloned < whole || whole == size) return cloned;
  }
  return copy_through_memory(read, written, op, whole, size);
}

/// Clones one empty file without a name into another. Returns nothing if the files cannot be
/// created, as on a full disk. Blocks.
std::optional<bool> try_sharing(const Brick& brick) {
  const auto create = [&] {
    return Descriptor(::openat(brick.private_dir(), ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  };
  const Descriptor from = create(), to = create();
  if (!from || !to) return std::nullopt;
  return ::ioctl(to.get(), FICLONE, from.get()) == 0;
}

}  // namespace

/// Runs in the thread pool, because it may copy a lot. cost  7 syscalls
/// errors  xdev: a file may be migrating · io: the source may have lost data that other bricks have
Result<CopyFileRange::Reply> Posix::serve(Call& call, CopyFileRange& op) {
  if (!op.from || !op.to) return raise(Errno::badf);
  if (std::max(op.off_in, op.off_out) > static_cast<std::uint64_t>(INT64_MAX) - op.size)
    return raise(Errno::inval);
  TRY_VOID(check_space(call, op.xdata));
  Target from(*this, op.from);
  Target to(*this, op.to);
  const bool is_atomic = op.xdata.contains(keys::write_update_atomic);
  const bool is_locked = op.xdata.contains(clones::locked_key);
  CopyFileRange::Reply reply;
  auto copy = [&]() -> Result<Void> {
    std::unique_lock<std::mutex> lock;
    if (is_atomic) lock = std::unique_lock(to.object().update);
    TRY_VOID(from.resolve_open());
    TRY_VOID(to.resolve_open());
    if (!S_ISREG(from.before().st_mode) || !S_ISREG(to.before().st_mode))
      return fail(Errno::inval, name());
    if (!is_locked && clones::may_migrate(from.before().st_mode | to.before().st_mode))
      return fail(Errno::xdev, name());
    reply.prestat = to.iatt();
    const Errno allowed = check_overwrite(to.node(), op.xdata);
    if (allowed != Errno::ok) return fail(allowed, name());
    const Result<std::uint64_t> copied = copy_whole_range(*brick_, from, to, op);
    if (!copied) return fail(copied.error().code, name());
    reply.copied = static_cast<std::uint32_t>(*copied);
    TRY(reply.stat, from.iatt_after(call, call.time_flags & time_flags::atime));
    TRY(reply.poststat,
        to.iatt_after(call, call.time_flags & (time_flags::ctime | time_flags::mtime)));
    return Void{};
  };
  TRY_VOID(offload(copy, call.priority));
  check_write_back(from.gfid());
  // The other bricks of the set would have other bytes in the destination, and nobody would know.
  if (is_locked && writeback_errors_.may_have_lost(from.gfid()))
    return raise(Errno::io, "a write-back has failed, so the source of the copy may be damaged");
  return reply;
}

/// cost  1 syscall, and 5 more the first time. May suspend.
Ipc::Reply Posix::report_clone_support(const Call& call, const Ipc& op) {
  using clones::Support;
  if (writeback_errors_.may_have_lost(op.xdata.get_gfid(clones::source_key).value_or(Gfid::null())))
    return clones::answer(Support::none);
  if (!shares_extents_)
    shares_extents_ = offload([this] { return try_sharing(*brick_); }, call.priority);
  if (!shares_extents_.value_or(false)) return clones::answer(Support::copies);
  // XFS reports its block size here, and ZFS its record size.
  return clones::answer(Support::shares, offload_brief([this] {
                          struct statfs found{};
                          return ::fstatfs(brick_->private_dir(), &found) == 0
                                     ? static_cast<std::uint64_t>(found.f_bsize)
                                     : clones::block_bytes;
                        }));
}

}  // namespace ashlar::posix
