// An owning wrapper for a file descriptor.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <utility>

namespace ashlar {

/// Owns a socket's file descriptor.
class Socket {
 public:
  explicit Socket(int fd = -1) : fd_(fd) {}
  Socket(Socket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Socket& operator=(Socket&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~Socket() {
    if (fd_ >= 0) ::close(fd_);
  }
  int fd() const { return fd_; }
  bool is_open() const { return fd_ >= 0; }

 private:
  int fd_;
};

/// Returns errno. It is never inlined: a fiber may resume on another thread, but the compiler
/// assumes that errno has one address throughout a function.
[[gnu::noinline]] inline int errno_now() {
  asm volatile("");  // keeps the compiler from treating the function as pure
  return errno;
}

}  // namespace ashlar
