// Starts a notifier thread and passes jobs to it.
#include "xlators/mount/fuse/cache/notifier_thread.h"

#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <algorithm>
#include <mutex>

#include "xlators/mount/fuse/restart/device.h"

namespace ashlar::fuse {
namespace {

struct NotifierEnds {
  int socket, device;
};

/// Gives the calling thread a table with only these two and the standard streams. Returns false,
/// and changes nothing, before Linux 5.9.
bool keep_only(NotifierEnds ends) {
  const auto low = static_cast<unsigned>(std::min(ends.socket, ends.device));
  const auto high = static_cast<unsigned>(std::max(ends.socket, ends.device));
  if (::close_range(high + 1, ~0u, CLOSE_RANGE_UNSHARE) != 0) return false;
  if (low + 1 < high) ::close_range(low + 1, high - 1, 0);
  if (low > STDERR_FILENO + 1) ::close_range(STDERR_FILENO + 1, low - 1, 0);
  return true;
}

}  // namespace

struct NotifierThread::Shared {
  Job exchange_job(Job next) {
    const std::lock_guard lock(mutex);
    return std::exchange(job, std::move(next));
  }

  NotifierEnds ends{};  ///< Does not change after the thread has started.
  std::mutex mutex;
  Job job;
};

NotifierThread::NotifierThread(RealLane& lane, Descriptor socket)
    : shared_(std::make_shared<Shared>()),
      socket_(std::move(socket)),
      watch_(lane, socket_.get()) {}

/// Takes ownership of `argument`, which points to a shared_ptr<Shared>.
void* NotifierThread::serve(void* argument) {
  const std::unique_ptr<std::shared_ptr<Shared>> owner(
      static_cast<std::shared_ptr<Shared>*>(argument));
  Shared& shared = **owner;
  const NotifierEnds ends = shared.ends;
  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);  // the handlers write to a descriptor of the lane
  ::pthread_setname_np(::pthread_self(), "invalidator");
  const char has_own_table = keep_only(ends) ? 1 : 0;
  char ready = 0;
  while (::syscall(SYS_write, ends.socket, &has_own_table, sizeof has_own_table) == 1 &&
         ::syscall(SYS_read, ends.socket, &ready, sizeof ready) == 1)
    shared.exchange_job({})(ends.device);
  ::syscall(SYS_close, ends.device);
  ::syscall(SYS_close, ends.socket);
  return nullptr;
}

std::unique_ptr<NotifierThread> NotifierThread::start(RealLane& lane, int device) {
  int pair[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) return nullptr;
  std::unique_ptr<NotifierThread> made(new NotifierThread(lane, Descriptor(pair[0])));
  // With a clone, the thread does not keep the client's requests alive. A socket has no clone.
  const Result<Descriptor> clone = clone_device(device);
  const NotifierEnds ends{.socket = pair[1],
                          .device = ::fcntl(clone ? clone->get() : device, F_DUPFD_CLOEXEC, 0)};
  made->shared_->ends = ends;
  auto* const owner = new std::shared_ptr(made->shared_);
  pthread_t thread{};
  const bool is_started =
      ends.device >= 0 && ::pthread_create(&thread, nullptr, &serve, owner) == 0;
  if (is_started)
    ::pthread_detach(thread);
  else
    delete owner;
  const Shield shield;  // the first answer says whether the thread has its own copies of `ends`
  if (!is_started || made->await_answer() == 1) {
    ::close(ends.socket);
    if (ends.device >= 0) ::close(ends.device);
  }
  return is_started ? std::move(made) : nullptr;
}

bool NotifierThread::run(Job job) {
  shared_->exchange_job(std::move(job));
  const char ready = 1;
  return ::send(socket_.get(), &ready, sizeof ready, MSG_NOSIGNAL) == 1 && await_answer() >= 0;
}

int NotifierThread::await_answer() {
  while (watch_.wait_readable() != Wake::canceled) {
    char answer = 0;
    const ssize_t got = ::recv(socket_.get(), &answer, 1, MSG_DONTWAIT);
    if (got == 1) return answer;
    if (got == 0 || errno != EAGAIN) break;
  }
  return -1;
}

}  // namespace ashlar::fuse
