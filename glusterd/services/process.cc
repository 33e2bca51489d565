// Spawns child processes and reads process state from /proc.
#include "glusterd/services/process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>

#include "core/storage/files.h"
#include "core/text/text_parts.h"
#include "glusterd/store/file_ops.h"

extern char** environ;

namespace ashlar::glusterd {
namespace {

class SpawnSetup {
 public:
  /// `output` becomes the child's descriptor `stream`, unless it is negative.
  SpawnSetup(int output, int stream) {
    ::posix_spawn_file_actions_init(&actions_);
    ::posix_spawn_file_actions_addopen(&actions_, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    ::posix_spawn_file_actions_addopen(&actions_, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    ::posix_spawn_file_actions_adddup2(&actions_, STDOUT_FILENO, STDERR_FILENO);
    if (output >= 0) ::posix_spawn_file_actions_adddup2(&actions_, output, stream);
    ::posix_spawn_file_actions_addclosefrom_np(&actions_, STDERR_FILENO + 1);
    ::posix_spawnattr_init(&attributes_);
    sigset_t none, all;
    ::sigemptyset(&none);
    ::sigfillset(&all);
    ::posix_spawnattr_setsigmask(&attributes_, &none);
    ::posix_spawnattr_setsigdefault(&attributes_, &all);
    ::posix_spawnattr_setflags(&attributes_,
                               POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  }
  ~SpawnSetup() {
    ::posix_spawnattr_destroy(&attributes_);
    ::posix_spawn_file_actions_destroy(&actions_);
  }
  SpawnSetup(const SpawnSetup&) = delete;
  SpawnSetup& operator=(const SpawnSetup&) = delete;

  int spawn(pid_t& pid, char* const* argv) const {
    return ::posix_spawnp(&pid, argv[0], &actions_, &attributes_, argv, environ);
  }

 private:
  posix_spawn_file_actions_t actions_;
  posix_spawnattr_t attributes_;
};

// Waits for a child to exit. Returns false on timeout.
bool wait_for_end(pid_t pid, Nanos timeout) {
  const int fd = static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
  if (fd < 0) return true;  // without a pidfd, waitpid waits with no timeout
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
  pollfd wait{.fd = fd, .events = POLLIN, .revents = 0};
  int ready = 0;
  do {
    ready = ::poll(&wait, 1, static_cast<int>(std::min<std::int64_t>(ms, INT32_MAX)));
  } while (ready < 0 && errno == EINTR);
  ::close(fd);
  return ready != 0;
}

int reap(pid_t pid) {
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
  }
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

Result<int> spawn_and_wait(const std::vector<std::string>& arguments, Nanos timeout, int output,
                           int stream) {
  std::vector<std::string> words = arguments;
  std::vector<char*> argv;
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  pid_t pid = 0;
  if (const int error = SpawnSetup(output, stream).spawn(pid, argv.data()); error != 0) {
    return fail(static_cast<Errno>(error), "glusterd",
                fmt::format("cannot run {}", arguments.front()));
  }
  if (wait_for_end(pid, timeout)) return reap(pid);
  ::kill(pid, SIGKILL);
  reap(pid);
  return fail(Errno::timedout, "glusterd",
              fmt::format("{} did not end in {} s and was killed", arguments.front(),
                          std::chrono::duration_cast<std::chrono::seconds>(timeout).count()));
}

}  // namespace

Result<int> run_program(const std::vector<std::string>& arguments, Nanos timeout) {
  return spawn_and_wait(arguments, timeout, -1, STDOUT_FILENO);
}

Result<ProgramEnd> run_for_errors(const std::vector<std::string>& arguments, Nanos timeout) {
  const Descriptor errors(::memfd_create("errors", MFD_CLOEXEC));
  if (!errors) return fail(last_errno());
  TRY(const int status, spawn_and_wait(arguments, timeout, errors.get(), STDERR_FILENO));
  if (status == 0) return ProgramEnd{};
  TRY(const std::string text, read_file(fmt::format("/proc/self/fd/{}", errors.get())));
  const auto lines = nonempty_parts<std::string>(text, '\n');
  return ProgramEnd{.status = status, .last_error = lines.empty() ? "" : lines.back()};
}

Result<std::string> program_output(const std::vector<std::string>& arguments, Nanos timeout) {
  const Descriptor output(::memfd_create("output", MFD_CLOEXEC));
  if (!output) return fail(last_errno());
  TRY(const int status, spawn_and_wait(arguments, timeout, output.get(), STDOUT_FILENO));
  if (status != 0)
    return fail(Errno::io, {},
                fmt::format("{} has exited with status {}", arguments.front(), status));
  return read_file(fmt::format("/proc/self/fd/{}", output.get()));
}

std::optional<pid_t> read_pid_file(const std::string& path) {
  const Result<std::string> text = read_file(path);
  if (!text) return std::nullopt;
  pid_t pid = 0;
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), pid);
  if (error != std::errc{} || pid <= 0) return std::nullopt;
  return pid;
}

bool is_process_alive(pid_t pid) {
  const Result<std::string> stat = read_file(fmt::format("/proc/{}/stat", pid));
  if (!stat) return false;
  // The name in parentheses may contain any character. The state follows the last ')'.
  const std::size_t close = stat->rfind(')');
  const char state =
      close != std::string::npos && close + 2 < stat->size() ? (*stat)[close + 2] : 'Z';
  return state != 'Z' && state != 'X';
}

bool is_process_exiting(pid_t pid) {
  if (is_process_alive(pid)) return false;
  const Result<std::vector<std::string>> threads =
      list_directory(fmt::format("/proc/{}/task", pid));
  return threads && threads->size() > 1;
}

std::vector<std::string> process_arguments(pid_t pid) {
  std::vector<std::string> words;
  const Result<std::string> text = read_file(fmt::format("/proc/{}/cmdline", pid));
  if (!text) return words;
  for (std::string_view rest = *text; !rest.empty();) words.emplace_back(take_until(rest, '\0'));
  return words;
}

std::string argument_after(const std::vector<std::string>& arguments, std::string_view option) {
  const auto found = std::ranges::find(arguments, option);
  if (found == arguments.end() || found + 1 == arguments.end()) return "";
  return *(found + 1);
}

}  // namespace ashlar::glusterd
