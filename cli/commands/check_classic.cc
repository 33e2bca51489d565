// Starts glusterd as a child process and reads its reply from a pipe.
#include "cli/commands/check_classic.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <filesystem>

namespace ashlar::cli {

Result<Reply> run_classic_check(const std::string& directory) {
  std::error_code error;
  const std::filesystem::path self = std::filesystem::read_symlink("/proc/self/exe", error);
  if (error) return fail(static_cast<Errno>(error.value()), "cli", "cannot read /proc/self/exe");
  std::string program = self.parent_path() / "glusterd", option = "--check-classic",
              path = directory;
  const std::array<char*, 4> arguments = {program.data(), option.data(), path.data(), nullptr};

  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(last_errno(), "cli", "cannot create a pipe");
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
  pid_t child = 0;
  const int failed =
      ::posix_spawn(&child, program.c_str(), &actions, nullptr, arguments.data(), environ);
  ::posix_spawn_file_actions_destroy(&actions);
  ::close(ends[1]);
  std::string printed;
  std::array<char, 1024> chunk{};
  for (ssize_t size = 0; (size = ::read(ends[0], chunk.data(), chunk.size())) > 0;)
    printed.append(chunk.data(), static_cast<std::size_t>(size));
  ::close(ends[0]);
  if (failed != 0) return fail(static_cast<Errno>(failed), "cli", "cannot run " + program);
  ::waitpid(child, nullptr, 0);
  if (Result<Reply> reply = cli_protocol::decode_reply(printed)) return reply;
  return fail(Errno::inval, "cli", program + " printed no result; it must be Ashlar's glusterd");
}

}  // namespace ashlar::cli
