// Measures how long the calling thread waits for a processor.
#include "core/runtime/processor_wait.h"

#include <fcntl.h>
#include <unistd.h>

#include <charconv>
#include <string_view>

namespace ashlar {
namespace {

/// Parses /proc/thread-self/schedstat: time on a processor, time spent waiting for one, time
/// slices.
/// source  the kernel's Documentation/scheduler/sched-stats.rst
Nanos waited_of(std::string_view schedstat) {
  const std::string_view waited =
      schedstat.substr(std::min(schedstat.find(' ') + 1, schedstat.size()));
  Nanos::rep nanoseconds = 0;
  std::from_chars(waited.begin(), waited.end(), nanoseconds);
  return Nanos(nanoseconds);
}

}  // namespace

ProcessorWait::ProcessorWait() : fd_(::open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC)) {}

ProcessorWait::~ProcessorWait() {
  if (fd_ >= 0) ::close(fd_);
}

bool ProcessorWait::is_long(Nanos now) {
  constexpr Nanos between_looks = std::chrono::milliseconds(5);
  if (fd_ < 0 || now - looked_at_ < between_looks) return is_long_;
  char text[96];
  const ssize_t got = ::pread(fd_, text, sizeof text, 0);
  if (got <= 0) return is_long_;
  const Nanos waited = waited_of({text, static_cast<std::size_t>(got)});
  is_long_ = waited - waited_ >= (now - looked_at_) / 8;
  looked_at_ = now;
  waited_ = waited;
  return is_long_;
}

}  // namespace ashlar
