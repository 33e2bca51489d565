// Finds and runs hook scripts. A failed script is logged and does not fail the operation.
#include "glusterd/services/hooks.h"

#include <sys/stat.h>
#include <unistd.h>

#include "core/lane.h"
#include "glusterd/services/process.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {
namespace {

// A script that hangs must not block the administrator's command forever.
constexpr Nanos script_wait = std::chrono::minutes(10);

bool is_executable_file(const std::string& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 && S_ISREG(status.st_mode) &&
         ::access(path.c_str(), X_OK) == 0;
}

}  // namespace

std::vector<std::string> hook_scripts(const std::string& directory) {
  std::vector<std::string> scripts;
  const Result<std::vector<std::string>> names = list_directory(directory);
  if (!names) return scripts;
  for (const std::string& name : *names) {
    const std::string path = directory + "/" + name;
    if (name.starts_with('S') && is_executable_file(path)) scripts.push_back(path);
  }
  return scripts;
}

void Hooks::run_everywhere(const std::string& phase, const std::string& event,
                           const std::vector<std::string>& arguments) {
  run_local(phase, event, arguments);
  if (others_) others_(phase, event, arguments);
}

void Hooks::run_local(const std::string& phase, const std::string& event,
                      const std::vector<std::string>& arguments) {
  if (phase == "pre") return run({event, phase, arguments});
  queued_.push_back({event, phase, arguments});
  if (is_running_) return;
  is_running_ = true;
  nursery_.spawn([this] { run_queued(); });
}

void Hooks::run_queued() {
  while (!queued_.empty() && !this_fiber::stopping()) {
    const Job job = std::move(queued_.front());
    queued_.pop_front();
    run(job);
  }
  is_running_ = false;
}

void Hooks::run(const Job& job) const {
  std::vector<std::vector<std::string>> commands;
  offload([&] {
    for (const char* name : {"/mounts", "/samba", "/ganesha"})
      if (!shipped_.empty() && is_executable_file(shipped_ + name))
        commands.push_back({shipped_ + name, job.event, job.phase});
    for (const std::string& script : hook_scripts(directory_ + "/" + job.event + "/" + job.phase))
      commands.push_back({script});
  });
  for (std::vector<std::string>& words : commands) {
    const std::string script = words.front();
    words.insert(words.end(), job.arguments.begin(), job.arguments.end());
    const Result<int> status = offload([&] { return run_program(words, script_wait); });
    if (!status) {
      log_.error("hook {}: {}", script, describe(status.error()));
    } else if (*status != 0) {
      log_.error("hook {} ended with status {}", script, *status);
    } else {
      log_.info("ran hook {}", script);
    }
  }
}

}  // namespace ashlar::glusterd
