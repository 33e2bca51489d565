// The asynchronous calls (glfs_*_async): they return at once and complete in a callback.
#include <atomic>
#include <cstring>
#include <limits>
#include <memory>

#include "client/libgfapi/calls/attributes.h"
#include "client/libgfapi/calls/io.h"
#include "client/libgfapi/calls/offset_use.h"

namespace ashlar::gfapi {
namespace {

/// The result of a call, for its callback.
struct Completion {
  std::int64_t bytes = 0;
  Iatt prestat, poststat;
  Payload data;             ///< To be copied to `into`.
  std::vector<iovec> into;  ///< The program's buffers.
  bool fills_up = false;    ///< If the file ends in the last sector, the rest of that is zeroed.
};

constexpr std::size_t sector_bytes = 512;

/// Zeroes the rest of a short read. QEMU reads whole sectors and treats a short count as an error.
std::int64_t fill_up(std::span<const iovec> into, std::size_t got) {
  std::size_t skipped = 0;
  for (const iovec& segment : into) {
    const std::size_t start = got > skipped ? std::min(got - skipped, segment.iov_len) : 0;
    std::memset(static_cast<std::byte*>(segment.iov_base) + start, 0, segment.iov_len - start);
    skipped += segment.iov_len;
  }
  return static_cast<std::int64_t>(skipped);
}

/// Copies the data out and invokes the program's callback. Must not run on a fiber.
void call_back(glfs_fd_t* file, const Result<Completion>& outcome, glfs_io_cbk callback,
               void* data) {
  if (!outcome) {
    errno = static_cast<int>(outcome.error().code);
    return callback(file, -1, nullptr, nullptr, data);
  }
  std::int64_t count = outcome->bytes;
  if (!outcome->into.empty()) {
    const std::size_t got = scatter(outcome->data, outcome->into);
    const bool ends_in_last_sector = size_of(outcome->into) - got < sector_bytes;
    count = outcome->fills_up && ends_in_last_sector ? fill_up(outcome->into, got)
                                                     : static_cast<std::int64_t>(got);
  }
  struct glfs_stat before, after;
  to_glfs_stat(outcome->prestat, &before);
  to_glfs_stat(outcome->poststat, &after);
  callback(file, count, before.glfs_st_mask ? &before : nullptr,
           after.glfs_st_mask ? &after : nullptr, data);
}

/// Marks a thread that is submitting a call. If the thread runs the lane itself and the call
/// completes before the submission returns, the callback runs on that thread, as in GlusterFS.
class Submission {
 public:
  Submission() : around_(current()) {
    // A nested submission completes on the callback thread. Otherwise a callback that submits
    // another call could recurse without limit.
    if (!around_) serial_ = ++submissions;
    current() = this;
  }
  ~Submission() { current() = around_; }
  Submission(const Submission&) = delete;
  Submission& operator=(const Submission&) = delete;

  std::uint64_t serial() const { return serial_; }
  /// Called on the lane. Returns the submission with this serial number if the submitting thread is
  /// the one that is running the lane, else null.
  static Submission* here(std::uint64_t serial) {
    Submission* at = current();
    return at && serial != 0 && at->serial_ == serial ? at : nullptr;
  }
  void answer(Task callback) { answer_ = std::move(callback); }
  void call_back() {
    if (answer_) std::exchange(answer_, {})();
  }

 private:
  // Never inlined: a fiber may resume on another thread, so the address must not be cached.
  [[gnu::noinline]] static Submission*& current() {
    static thread_local Submission* submission = nullptr;
    return submission;
  }
  static inline std::atomic<std::uint64_t> submissions = 0;

  Submission* const around_;
  std::uint64_t serial_ = 0;
  Task answer_;
};

/// Starts `body(Request&, const FdPtr&, glfs_fd&)` without waiting for it. Its Result<Completion>
/// goes to the callback.
template <class F>
int start(glfs_fd_t* given, glfs_io_cbk callback, void* data, F body) {
  FileUse file(given);
  if (!file) return failed(EBADF);
  if (!callback) return failed(EINVAL);
  const SessionUse use(*file->instance);
  if (!use) return failed(EIO);
  Submission submission;
  Caller caller = Caller::with_open_file();
  const uid_t user = caller.thread_user;
  use->thread.start(
      [session = use.get(), callback, data, file = std::move(file), body = std::move(body),
       caller = std::move(caller), serial = submission.serial()]() mutable {
        Request request(*session->volume, caller);
        auto outcome = [&]() -> Result<Completion> {
          TRY(const FdPtr fd, request.use(*file));
          return body(request, fd, *file);
        }();
        Task answer = [callback, data, file = std::move(file), outcome = std::move(outcome)] {
          call_back(&*file, outcome, callback, data);
        };
        if (Submission* here = Submission::here(serial))
          here->answer(std::move(answer));
        else
          session->callbacks.post(std::move(answer));
      },
      user);
  submission.call_back();
  return 0;
}

constexpr std::int64_t here = -1;  // use and advance the file's own offset

int start_read(glfs_fd_t* file, std::vector<iovec> into, std::int64_t offset, glfs_io_cbk callback,
               void* data, bool may_fill_up = false) {
  const std::size_t size = size_of(into);
  const bool fills_up = may_fill_up && size > 0 && size % sector_bytes == 0;
  return start(file, callback, data,
               [into = std::move(into), offset, size, fills_up](
                   Request& request, const FdPtr& fd, glfs_fd& open) mutable -> Result<Completion> {
                 std::atomic<std::int64_t> given = offset;
                 OffsetUse use(offset == here ? open.offset : given, size);
                 Result<Read::Reply> outcome =
                     read_range(request, fd, static_cast<std::uint64_t>(use.start()), size);
                 use.end_read(outcome ? outcome->data.size() : 0);
                 TRY(Read::Reply reply, std::move(outcome));
                 return Completion{.poststat = reply.stat,
                                   .data = std::move(reply.data),
                                   .into = std::move(into),
                                   .fills_up = fills_up};
               });
}

int start_write(glfs_fd_t* file, std::span<const iovec> from, std::int64_t offset, int flags,
                glfs_io_cbk callback, void* data) {
  return start(file, callback, data,
               [payload = gather(from), offset, flags](Request& request, const FdPtr& fd,
                                                       glfs_fd& open) -> Result<Completion> {
                 std::atomic<std::int64_t> given = offset;
                 OffsetUse use(offset == here ? open.offset : given, payload.size());
                 Result<Written> outcome = write_range(
                     request, fd, static_cast<std::uint64_t>(use.start()), payload, flags);
                 use.end_write(outcome ? static_cast<std::int64_t>(outcome->end) : use.start());
                 TRY(const Written written, std::move(outcome));
                 return Completion{.bytes = static_cast<std::int64_t>(written.bytes),
                                   .prestat = written.prestat,
                                   .poststat = written.poststat};
               });
}

/// As start(), for a `change(Request&, const FdPtr&)` that returns a Result<PrePostReply>.
template <class F>
int start_change(glfs_fd_t* file, glfs_io_cbk callback, void* data, F change) {
  return start(file, callback, data,
               [change](Request& request, const FdPtr& fd, glfs_fd&) -> Result<Completion> {
                 TRY(const PrePostReply reply, change(request, fd));
                 return Completion{.prestat = reply.prestat, .poststat = reply.poststat};
               });
}

bool is_range(std::int64_t offset, std::size_t size) {
  return offset >= 0 &&
         size <= static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max() - offset);
}

std::vector<iovec> copy_of(const iovec* iov, int count) { return {iov, iov + std::max(count, 0)}; }

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

int glfs_read_async(glfs_fd_t* fd, void* buf, size_t count, int, glfs_io_cbk fn,
                    void* data) noexcept {
  return start_read(fd, {{.iov_base = buf, .iov_len = count}}, here, fn, data);
}
int glfs_readv_async(glfs_fd_t* fd, const struct iovec* iov, int count, int, glfs_io_cbk fn,
                     void* data) noexcept {
  return start_read(fd, copy_of(iov, count), here, fn, data);
}
int glfs_pread_async(glfs_fd_t* fd, void* buf, size_t count, off_t offset, int, glfs_io_cbk fn,
                     void* data) noexcept {
  if (!is_range(offset, count)) return failed(EINVAL);
  return start_read(fd, {{.iov_base = buf, .iov_len = count}}, offset, fn, data);
}
int glfs_preadv_async(glfs_fd_t* fd, const struct iovec* iov, int count, off_t offset, int,
                      glfs_io_cbk fn, void* data) noexcept {
  std::vector<iovec> into = copy_of(iov, count);
  if (!is_range(offset, size_of(into))) return failed(EINVAL);
  return start_read(fd, std::move(into), offset, fn, data, true);
}

int glfs_write_async(glfs_fd_t* fd, const void* buf, size_t count, int flags, glfs_io_cbk fn,
                     void* data) noexcept {
  const iovec one{.iov_base = const_cast<void*>(buf), .iov_len = count};
  return start_write(fd, {&one, 1}, here, flags, fn, data);
}
int glfs_writev_async(glfs_fd_t* fd, const struct iovec* iov, int count, int flags, glfs_io_cbk fn,
                      void* data) noexcept {
  return start_write(fd, copy_of(iov, count), here, flags, fn, data);
}
int glfs_pwrite_async(glfs_fd_t* fd, const void* buf, int count, off_t offset, int flags,
                      glfs_io_cbk fn, void* data) noexcept {
  if (count < 0 || !is_range(offset, static_cast<std::size_t>(count))) return failed(EINVAL);
  const iovec one{.iov_base = const_cast<void*>(buf), .iov_len = static_cast<std::size_t>(count)};
  return start_write(fd, {&one, 1}, offset, flags, fn, data);
}
int glfs_pwritev_async(glfs_fd_t* fd, const struct iovec* iov, int count, off_t offset, int flags,
                       glfs_io_cbk fn, void* data) noexcept {
  const std::vector<iovec> from = copy_of(iov, count);
  if (!is_range(offset, size_of(from))) return failed(EINVAL);
  return start_write(fd, from, offset, flags, fn, data);
}

int glfs_fsync_async(glfs_fd_t* fd, glfs_io_cbk fn, void* data) noexcept {
  return start_change(
      fd, fn, data, [](Request& request, const FdPtr& open) { return sync(request, open, false); });
}
int glfs_fdatasync_async(glfs_fd_t* fd, glfs_io_cbk fn, void* data) noexcept {
  return start_change(
      fd, fn, data, [](Request& request, const FdPtr& open) { return sync(request, open, true); });
}
int glfs_ftruncate_async(glfs_fd_t* fd, off_t length, glfs_io_cbk fn, void* data) noexcept {
  return start_change(fd, fn, data, [=](Request& request, const FdPtr& open) {
    return truncate_file(request, open, length);
  });
}
int glfs_discard_async(glfs_fd_t* fd, off_t offset, size_t len, glfs_io_cbk fn,
                       void* data) noexcept {
  return start_change(fd, fn, data, [=](Request& request, const FdPtr& open) {
    return punch(request, open, offset, static_cast<std::int64_t>(len));
  });
}
int glfs_zerofill_async(glfs_fd_t* fd, off_t offset, off_t len, glfs_io_cbk fn,
                        void* data) noexcept {
  return start_change(fd, fn, data, [=](Request& request, const FdPtr& open) {
    return zero(request, open, offset, len);
  });
}

}  // extern "C"
