// Runs one heal-path at a time, and limits how often reconnecting clients cause a run.
#include "glusterfsd/path_healer.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <mutex>

#include "protocol/brick/path_heal.h"
#include "protocol/mount/spawn.h"
#include "volfiles/volfile_names.h"

namespace ashlar {

void PathHealer::attach(Xlator& top, const Arguments& arguments) {
  auto* requester = dynamic_cast<path_heal::Requester*>(&top);
  const Result<VolfileId> id = parse_volfile_id(arguments.volfile_id);
  if (requester == nullptr || arguments.volfile_servers.empty()) return;
  if (!id || id->kind != VolfileKind::brick || !id->snapshot.empty()) return;
  server_ = arguments.volfile_servers.front();
  volume_ = id->volume;
  requester->set_path_healer([this](const std::string& path) { return heal(path); });
}

/// See path_heal::Requester::Healer. A slow attempt continues after the handshake has stopped
/// waiting for it.
bool PathHealer::heal(const std::string& path) {
  using std::chrono::seconds;
  static constexpr seconds handshake_wait(10), retry_pause(1), absence_lifetime(60);
  constexpr std::size_t attempts_max = 1024;
  std::erase_if(attempts_, [this](const auto& one) { return one.second->expires <= lane_.now(); });
  if (!attempts_.contains(path)) {
    if (attempts_.size() == attempts_max || nursery_.is_closing()) return true;
    attempts_[path] = std::make_shared<Attempt>();
    nursery_.spawn([this, path, own = attempts_[path]] {
      const std::lock_guard one_at_a_time(running_);
      if (!this_fiber::stopping()) own->may_exist = run_program(path);
      own->expires = lane_.now() + (own->may_exist ? retry_pause : absence_lifetime);
      attempt_ended_.notify_all();
    });
  }
  const std::shared_ptr<Attempt> attempt = attempts_.at(path);
  attempt_ended_.wait_until([&] { return attempt->expires != never; },
                            lane_.now() + handshake_wait);
  return attempt->may_exist;
}

/// Returns false if the volume lacks the directory or the program is not installed. Suspends.
bool PathHealer::run_program(const std::string& path) {
  constexpr Nanos run_time_max = std::chrono::minutes(2), pause = std::chrono::milliseconds(10);
  const Result<pid_t> child = offload([&] {
    return mount_control::spawn_with_descriptors({ASHLAR_HEAL_PATH_PROGRAM, server_, volume_, path},
                                                 STDERR_FILENO + 1, {});
  });
  if (!child) {
    log_.error("cannot heal {}: {}", path, describe(child.error()));
    return child.error() != Errno::noent;
  }
  const Nanos end = lane_.now() + run_time_max;
  int status = 0;
  while (::waitpid(*child, &status, WNOHANG) == 0) {
    if (lane_.now() < end && this_fiber::sleep_for(pause) != Wake::canceled) continue;
    ::kill(*child, SIGKILL);
    offload([&] { return ::waitpid(*child, &status, 0); });
    break;
  }
  if (WIFEXITED(status) && WEXITSTATUS(status) == path_heal::exit_absent) return false;
  if (status != 0) log_.warning("cannot heal {}; see heal-path.log", path);
  return true;
}

}  // namespace ashlar
