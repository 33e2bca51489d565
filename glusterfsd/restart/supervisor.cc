// The loop of the supervisor, and the limits after which it gives up.
#include "glusterfsd/restart/supervisor.h"

#include <fmt/format.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/wait.h>

#include <chrono>
#include <climits>
#include <csignal>
#include <deque>

#include "glusterfsd/restart/description.h"
#include "glusterfsd/restart/state_files.h"
#include "protocol/mount/holder.h"
#include "protocol/mount/state_directory.h"
#include "protocol/mount/successor.h"

namespace ashlar {
namespace {

using mount_control::Holder;
using SupervisorClock = std::chrono::steady_clock;

constexpr std::size_t crashes_max = 5;
constexpr auto crash_period = std::chrono::minutes(1), unserved_max = std::chrono::minutes(10);
constexpr auto resume_interval = std::chrono::seconds(1);

volatile std::sig_atomic_t is_end_requested = 0, is_log_rotated = 0;

void catch_supervisor_signals() {
  struct sigaction action{};
  action.sa_handler = [](int signal) {
    if (signal == SIGHUP) is_log_rotated = 1;
    if (signal == SIGTERM || signal == SIGINT) is_end_requested = 1;
  };
  // A handler, unlike SIG_IGN, is not inherited by the clients.
  for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGPIPE})
    ::sigaction(signal, &action, nullptr);
}

/// The path stays valid after an upgrade, and then names the new program.
Result<std::string> own_program() {
  std::string path(PATH_MAX, '\0');
  const ssize_t length = ::readlink("/proc/self/exe", path.data(), path.size());
  if (length < 0) return fail(last_errno(), "glusterfs", "cannot read /proc/self/exe");
  return path.substr(0, static_cast<std::size_t>(length));
}

class Supervisor {
 public:
  Supervisor(std::string program, std::string mount_point, Holder holder)
      : program_(std::move(program)),
        mount_point_(std::move(mount_point)),
        holder_(std::move(holder)) {}

  int run() {
    Result<Void> going_on;
    while (going_on) {
      const Holder::State state = holder_.update(1000);
      while (::waitpid(-1, nullptr, WNOHANG) > 0) continue;
      if (std::exchange(is_log_rotated, 0) != 0) log_sink::reopen();
      if (state == Holder::State::gone) break;
      if (state == Holder::State::served)
        on_served();
      else
        going_on = on_unserved(state == Holder::State::crashed);
    }
    if (!going_on) {
      log_.error("{} is not resumed, and its programs get ENOTCONN: {}", mount_point_,
                 describe(going_on.error()));
      holder_.abandon();
    }
    // A client that has ended by itself has removed the directory.
    if (const Result<StateFiles> files = StateFiles::lock(holder_.mount_id())) files->remove();
    return going_on || was_asked_to_end_ ? 0 : 1;
  }

 private:
  void on_served() {
    unserved_since_.reset();
    if (std::exchange(is_end_requested, 0) == 0) return;
    was_asked_to_end_ = true;
    if (const Result<pid_t> client = mount_control::client_pid(holder_.mount_id()))
      ::kill(*client, SIGTERM);
    else
      log_.error("cannot pass the signal to the client: {}", describe(client.error()));
  }

  Result<Void> on_unserved(bool has_crashed) {
    if (is_end_requested != 0 || was_asked_to_end_) {
      was_asked_to_end_ = true;
      const Result<std::string> mounted = mount_control::find_mount(mount_point_);
      if (mounted && *mounted == holder_.mount_id()) ::umount2(mount_point_.c_str(), MNT_DETACH);
      return fail(Errno::canceled, "glusterfs", "the supervisor was asked to exit");
    }
    const SupervisorClock::time_point now = SupervisorClock::now();
    if (!unserved_since_) {
      unserved_since_ = next_attempt_ = now;
      if (has_crashed) TRY_VOID(count_crash(now));
    }
    if (now < next_attempt_) return Void{};
    const Result<pid_t> client =
        mount_control::start_resumption(program_, holder_.mount_id(), holder_.device());
    if (client) {
      log_.info("process {} has resumed {}", *client, mount_point_);
      unserved_since_.reset();
      return Void{};
    }
    if (client.error() == mount_control::not_resumable || now - *unserved_since_ >= unserved_max)
      return std::unexpected(client.error());
    log_.warning("cannot resume {} yet: {}", mount_point_, describe(client.error()));
    next_attempt_ = SupervisorClock::now() + resume_interval;
    return Void{};
  }

  Result<Void> count_crash(SupervisorClock::time_point now) {
    log_.warning("the client of {} has ended unexpectedly", mount_point_);
    std::erase_if(crashes_, [&](const auto& time) { return now - time > crash_period; });
    crashes_.push_back(now);
    if (crashes_.size() < crashes_max) return Void{};
    return fail(Errno::io, "glusterfs",
                "the client has crashed five times within a minute; unmount the volume and mount "
                "it again");
  }

  const std::string program_, mount_point_;
  Holder holder_;
  const Log log_{"supervisor"};
  std::deque<SupervisorClock::time_point> crashes_;
  std::optional<SupervisorClock::time_point> unserved_since_;
  SupervisorClock::time_point next_attempt_;
  bool was_asked_to_end_ = false;
};

Result<Holder> hold_new_mount(const std::string& mount_point) {
  TRY(std::string mount_id, mount_control::find_mount(mount_point));
  return Holder::hold(std::move(mount_id));
}

Result<Supervisor> start_supervised(std::vector<std::string> command_line,
                                    const Arguments& arguments) {
  TRY_VOID(check_restartable(arguments));
  TRY(const std::string program, own_program());
  const std::string mount_point = resolved_path(arguments.mount_point);
  command_line.front() = program;
  TRY(const pid_t client, mount_control::start_client(std::move(command_line)));
  Result<Holder> holder = hold_new_mount(mount_point);
  if (holder) return Supervisor(program, mount_point, *std::move(holder));
  ::kill(client, SIGTERM);
  ::waitpid(client, nullptr, 0);
  return fail(holder.error().code, "glusterfs",
              fmt::format("cannot supervise the mount, which needs the right to write to {}: {}",
                          mount_control::mounts_directory, holder.error().detail));
}

}  // namespace

int supervise(std::vector<std::string> command_line, const Arguments& arguments,
              const std::function<void(const Result<Void>&)>& report) {
  catch_supervisor_signals();
  Result<Supervisor> supervisor = start_supervised(std::move(command_line), arguments);
  report(supervisor ? Result<Void>() : std::unexpected(supervisor.error()));
  return supervisor ? supervisor->run() : 1;
}

}  // namespace ashlar
