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

/// errno of the call just made. Never inlined: a fiber that has waited may go on on another thread, and the compiler
/// takes the address of errno for the same throughout a function.
[[gnu::noinline]] inline int errno_now() {
  asm volatile("");  // or it would be taken for a function of constant value
  return errno;
}

}  // namespace ashlar
