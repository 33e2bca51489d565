// posix_spawn is used because the callers have threads.
#include "protocol/mount/spawn.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>

#include <csignal>

#include "protocol/mount/message.h"

namespace ashlar::mount_control {

Result<pid_t> spawn_with_descriptors(std::vector<std::string> words, int first,
                                     const std::vector<int>& inherited) {
  const int end = first + static_cast<int>(inherited.size());
  // Copies above the target numbers cannot be overwritten by an earlier dup2.
  std::vector<Descriptor> copies;
  for (const int descriptor : inherited)
    if (!copies.emplace_back(::fcntl(descriptor, F_DUPFD_CLOEXEC, end)))
      return fail(last_errno(), "mount", fmt::format("cannot run {}", words.front()));
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);

  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  for (const Descriptor& copy : copies)
    ::posix_spawn_file_actions_adddup2(&actions, copy.get(), first++);
  ::posix_spawn_file_actions_addclosefrom_np(&actions, end);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t none;
  ::sigemptyset(&none);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int error =
      ::posix_spawnp(&child, arguments[0], &actions, &attributes, arguments.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  if (error == 0) return child;
  return fail(static_cast<Errno>(error), "mount", fmt::format("cannot run {}", words.front()));
}

}  // namespace ashlar::mount_control
