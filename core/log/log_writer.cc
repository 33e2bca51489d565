// The thread that writes the log file.
#include "core/log/log_writer.h"

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "core/storage/files.h"

namespace ashlar::log_writer {
namespace {

class Writer {
 public:
  bool write(int fd, std::string_view text) {
    constexpr std::size_t pending_bytes_max = std::size_t{1} << 20;
    std::unique_lock lock(mutex_);
    // The caller may close its descriptor before the text is written.
    if (fd_ < 0) fd_ = ::fcntl(fd, F_DUPFD_CLOEXEC, 3);
    if (fd_ < 0) return false;
    if (pending_.size() < pending_bytes_max) pending_ += text;
    if (std::exchange(is_busy_, true)) return true;
    changed_.notify_all();
    changed_.wait_for(lock, std::chrono::seconds(1), [this] { return !is_busy_; });
    return true;
  }

  [[noreturn]] void run() {
    std::unique_lock lock(mutex_);
    for (;;) {
      changed_.wait(lock, [this] { return fd_ >= 0; });
      const std::string text = std::exchange(pending_, {});
      const int fd = std::exchange(fd_, -1);
      lock.unlock();
      static_cast<void>(write_all(fd, text));  // there is nowhere to report an error
      ::close(fd);
      lock.lock();
      is_busy_ = fd_ >= 0;
      changed_.notify_all();
    }
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::string pending_;
  int fd_ = -1;  ///< Where `pending_` goes; -1 while nothing is pending.
  bool is_busy_ = false;
};

std::atomic<Writer*> writer = nullptr;

}  // namespace

void start() {
  auto* started = new Writer;  // never destroyed: threads may log to the end
  std::thread([started] { started->run(); }).detach();
  writer = started;
}

bool write(int fd, std::string_view text) {
  Writer* started = writer;
  return started && started->write(fd, text);
}

}  // namespace ashlar::log_writer
