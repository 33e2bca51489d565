#pragma once

#include <linux/fuse.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstring>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "core/check.h"
#include "core/runtime/real_lane.h"

namespace ashlar {

/// The other end of /dev/fuse: sends requests as the kernel does and receives the replies, over a
/// socket that keeps message borders.
class KernelSide {
 public:
  struct Answer {
    int error = 0;  ///< 0 or a positive errno.
    std::string body;

    template <class T>
    T as() const {
      T value{};
      std::memcpy(&value, body.data(), std::min(sizeof value, body.size()));
      return value;
    }
  };

  explicit KernelSide(RealLane& lane) {
    int ends[2];
    check(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) == 0,
          "the system gives a socket pair");
    const int bytes = 4 << 20;
    for (int end : ends) ::setsockopt(end, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
    fd_ = ends[0];
    daemon_end_ = ends[1];
    watch_ = std::make_unique<FdWatch>(lane, fd_);
  }
  ~KernelSide() { hang_up(); }

  /// The end that the bridge takes over.
  int daemon_end() const { return daemon_end_; }
  void hang_up() {
    watch_.reset();
    if (fd_ >= 0) ::close(std::exchange(fd_, -1));
  }

  template <class T>
  static std::string bytes_of(const T& value) {
    return {reinterpret_cast<const char*>(&value), sizeof value};
  }
  /// Names travel with their terminating NUL.
  static std::string name(std::string_view text) { return std::string(text) + '\0'; }

  /// Sends a request and gives its number; does not wait.
  std::uint64_t send(fuse_opcode opcode, std::uint64_t nodeid, const std::string& arguments) {
    fuse_in_header header{};
    header.len = static_cast<std::uint32_t>(sizeof header + arguments.size());
    header.opcode = opcode;
    header.unique = next_unique_ += 2;
    header.nodeid = nodeid;
    header.uid = 1000;
    header.gid = 100;
    header.pid = static_cast<std::uint32_t>(::getpid());
    send_raw(bytes_of(header) + arguments);
    return header.unique;
  }
  void send_raw(const std::string& message) {
    check(::send(fd_, message.data(), message.size(), 0) == static_cast<ssize_t>(message.size()),
          "the socket takes the message");
  }
  /// The reply to that request. Suspends.
  Answer receive(std::uint64_t unique) {
    while (!answers_.contains(unique)) receive_one();
    return std::move(answers_.extract(unique).mapped());
  }
  Answer ask(fuse_opcode opcode, std::uint64_t nodeid, const std::string& arguments) {
    return receive(send(opcode, nodeid, arguments));
  }
  bool has_answer(std::uint64_t unique) const { return answers_.contains(unique); }
  /// The next notification, which carries no request's number. Suspends.
  Answer receive_notification() { return receive(0); }

 private:
  void receive_one() {
    std::string message(2 << 20, '\0');
    ssize_t got;
    while ((got = ::recv(fd_, message.data(), message.size(), 0)) < 0) watch_->wait_readable();
    fuse_out_header header{};
    check(got >= static_cast<ssize_t>(sizeof header), "a reply has a header");
    std::memcpy(&header, message.data(), sizeof header);
    check(header.len == static_cast<std::size_t>(got), "a reply is as long as it says");
    message.resize(static_cast<std::size_t>(got));
    // A notification's code stands where a reply has its error.
    answers_[header.unique] = {.error = header.unique == 0 ? header.error : -header.error,
                               .body = message.substr(sizeof header)};
  }

  int fd_ = -1;
  int daemon_end_ = -1;
  std::unique_ptr<FdWatch> watch_;
  std::uint64_t next_unique_ = 0;
  std::map<std::uint64_t, Answer> answers_;
};

}  // namespace ashlar
