// Starts a program and waits for its end.
#include "cli/commands/programs.h"

#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>

#include "cli/libexec_dir.h"

namespace ashlar::cli {

Result<int> run_libexec_program(std::string_view name, std::vector<std::string> words) {
  words.insert(words.begin(), fmt::format("{}/{}", ASHLAR_LIBEXEC_DIR, name));
  std::vector<char*> arguments(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  std::fflush(stdout);
  pid_t child = 0;
  int status = 0;
  auto code = static_cast<Errno>(
      ::posix_spawn(&child, arguments[0], nullptr, nullptr, arguments.data(), environ));
  if (code == Errno::ok && ::waitpid(child, &status, 0) != child) code = last_errno();
  if (code != Errno::ok)
    return fail(code, {}, fmt::format("cannot run {}: {}", words[0], describe(code)));
  if (WIFSIGNALED(status))
    return fail(Errno::intr, {},
                fmt::format("{} has received signal {}", words[0], WTERMSIG(status)));
  return WEXITSTATUS(status);
}

}  // namespace ashlar::cli
