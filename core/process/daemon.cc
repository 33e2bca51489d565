// Daemonization, pid files and the descriptor limit.
#include "core/process/daemon.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

namespace ashlar {
namespace {

/// Runs in the parent: waits for the child's report, prints a failure, and exits.
[[noreturn]] void wait_for_child(int fd, pid_t child) {
  std::string said;
  char buffer[512];
  for (ssize_t got; (got = ::read(fd, buffer, sizeof buffer)) > 0;)
    said.append(buffer, static_cast<std::size_t>(got));
  if (!said.empty() && said[0] == '0') std::_Exit(0);
  if (!said.empty()) {
    std::fprintf(stderr, "%s\n", said.c_str() + 1);
    std::_Exit(1);
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  std::fprintf(stderr, "the process ended before it was up; see its log\n");
  std::_Exit(1);
}

}  // namespace

std::size_t raise_descriptor_limit() {
  for (const rlim_t wanted : {rlim_t{1048576}, rlim_t{65536}}) {
    const rlimit limit{.rlim_cur = wanted, .rlim_max = wanted};
    if (::setrlimit(RLIMIT_NOFILE, &limit) == 0) return wanted;
  }
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
  // Without the right to raise the hard limit, up to it.
  const rlimit most{.rlim_cur = limit.rlim_max, .rlim_max = limit.rlim_max};
  return ::setrlimit(RLIMIT_NOFILE, &most) == 0 ? most.rlim_cur : limit.rlim_cur;
}

Result<Void> Daemon::start(bool foreground) {
  if (foreground) return Void{};
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return fail(last_errno(), "daemon", "cannot create a pipe");
  const pid_t child = ::fork();
  if (child < 0) return fail(last_errno(), "daemon", "cannot fork");
  if (child > 0) {
    ::close(ends[1]);
    wait_for_child(ends[0], child);
  }
  ::close(ends[0]);
  pipe_ = ends[1];
  ::setsid();
  const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  for (int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) ::dup2(null, fd);
  ::close(null);
  return Void{};
}

void Daemon::report(char status, const std::string& text) {
  if (pipe_ < 0) {
    if (status != '0') std::fprintf(stderr, "%s\n", text.c_str());
    return;
  }
  const std::string message = status + text;
  // A parent that is gone needs no report.
  [[maybe_unused]] const ssize_t written = ::write(pipe_, message.data(), message.size());
  ::close(pipe_);
  pipe_ = -1;
}

void Daemon::ready() { report('0', {}); }
void Daemon::failed(const std::string& reason) { report('1', reason); }

Result<int> write_pid_file(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
  if (fd < 0) return fail(last_errno(), "pid file", path);
  if (::flock(fd, LOCK_EX | LOCK_NB) != 0) {
    ::close(fd);
    return fail(Errno::again, "pid file",
                fmt::format("{} belongs to a running process; stop it first", path));
  }
  const std::string text = fmt::format("{}\n", ::getpid());
  // Writing before truncating keeps a pid in the first line at all times.
  if (::pwrite(fd, text.data(), text.size(), 0) != static_cast<ssize_t>(text.size()) ||
      ::ftruncate(fd, static_cast<off_t>(text.size())) != 0) {
    const Errno code = last_errno();
    ::close(fd);
    return fail(code, "pid file", path);
  }
  return fd;
}

}  // namespace ashlar
