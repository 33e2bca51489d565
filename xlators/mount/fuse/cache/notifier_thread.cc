// Starts a notifier thread and passes jobs to it. The thread shares only a socket with the lane.
#include "xlators/mount/fuse/cache/notifier_thread.h"

#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>

#include <algorithm>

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

void* serve_notifications(void* argument) {
  const NotifierEnds ends = *static_cast<const NotifierEnds*>(argument);
  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);  // the handlers write to a descriptor of the lane
  ::pthread_setname_np(::pthread_self(), "invalidator");
  const char has_own_table = keep_only(ends) ? 1 : 0;
  void* address = nullptr;
  while (::send(ends.socket, &has_own_table, 1, MSG_NOSIGNAL) == 1 &&
         ::recv(ends.socket, static_cast<void*>(&address), sizeof address, 0) == sizeof address) {
    const std::unique_ptr<NotifierThread::Job> job(static_cast<NotifierThread::Job*>(address));
    (*job)(ends.device);
  }
  ::close(ends.device);
  ::close(ends.socket);
  return nullptr;
}

}  // namespace

std::unique_ptr<NotifierThread> NotifierThread::start(RealLane& lane, int device) {
  int pair[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) return nullptr;
  std::unique_ptr<NotifierThread> made(new NotifierThread(lane, Descriptor(pair[0])));
  // With a clone, the thread does not keep the client's requests alive. A socket has no clone.
  const Result<Descriptor> clone = clone_device(device);
  NotifierEnds ends{.socket = pair[1],
                    .device = ::fcntl(clone ? clone->get() : device, F_DUPFD_CLOEXEC, 0)};
  pthread_t thread{};
  const bool is_started =
      ends.device >= 0 && ::pthread_create(&thread, nullptr, &serve_notifications, &ends) == 0;
  if (is_started) ::pthread_detach(thread);
  const Shield shield;  // the thread reads `ends`
  if (!is_started || made->await_answer() == 1) {
    ::close(ends.socket);
    if (ends.device >= 0) ::close(ends.device);
  }
  return is_started ? std::move(made) : nullptr;
}

bool NotifierThread::run(Job job) {
  auto* owned = new Job(std::move(job));
  void* const address = owned;
  if (::send(socket_.get(), static_cast<const void*>(&address), sizeof address, MSG_NOSIGNAL) < 0) {
    delete owned;
    return false;
  }
  return await_answer() >= 0;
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
