// glusterfs and glusterfsd: one program that runs a translator graph as a mount, a brick, a
// self-heal daemon or a rebalance process.
#include <fcntl.h>
#include <fmt/format.h>
#include <netdb.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "client/arguments.h"
#include "client/places.h"
#include "core/log/log_settings.h"
#include "core/log/log_writer.h"
#include "core/process/daemon.h"
#include "core/process/exit_cause.h"
#include "core/runtime/idle_memory.h"
#include "core/runtime/io_slabs.h"
#include "core/storage/files.h"
#include "glusterfsd/command_line.h"
#include "glusterfsd/heap_use.h"
#include "glusterfsd/restart/remount.h"
#include "glusterfsd/restart/supervisor.h"
#include "glusterfsd/service.h"
#include "protocol/mount/message.h"

namespace ashlar {
namespace {

std::string default_log_file(const Arguments& arguments) {
  std::string name = arguments.mount_point.empty() ? "glusterfs" : arguments.mount_point;
  if (name.starts_with('/')) name.erase(0, 1);
  std::ranges::replace(name, '/', '-');
  return fmt::format("{}/{}.log", places::log_dir, name.empty() ? "glusterfs" : name);
}

Result<Void> set_oom_score(const std::string& score) {
  if (score.empty()) return Void{};
  const int fd = ::open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
  const bool written =
      fd >= 0 && ::write(fd, score.data(), score.size()) == static_cast<ssize_t>(score.size());
  const Errno code = last_errno();
  if (fd >= 0) ::close(fd);
  if (written) return Void{};
  return fail(code, "glusterfs", fmt::format("--oom-score-adj={} is not accepted", score));
}

bool has_address(const std::string& host, int family) {
  addrinfo hints{};
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return false;
  ::freeaddrinfo(found);
  return true;
}

/// Volfiles make bricks listen on IPv4 by default. If the host's name has only IPv6 addresses, no
/// client could connect, so the brick listens on both families. An explicit --xlator-option comes
/// later in the list and takes precedence.
void choose_address_family(Arguments& arguments) {
  if (!arguments.is_brick() || arguments.volfile_servers.empty()) return;
  const std::string& host = arguments.volfile_servers.front();
  if (has_address(host, AF_INET) || !has_address(host, AF_INET6)) return;
  arguments.overrides.insert(
      arguments.overrides.begin(),
      {.pattern = "*-server", .key = "transport.address-family", .value = "inet6"});
}

/// These files have to outlive the process and need not outlive a reboot, like the pid file.
void place_run_files(Arguments& arguments) {
  if (!arguments.is_brick() || arguments.pid_file.empty()) return;
  arguments.overrides.insert(
      arguments.overrides.begin(),
      {.pattern = "*-server", .key = "request-log", .value = arguments.pid_file + ".requests"});
  arguments.overrides.insert(
      arguments.overrides.begin(),
      {.pattern = "*-index", .key = "sync-flag", .value = arguments.pid_file + ".syncing"});
}

Result<Void> prepare(const Arguments& arguments) {
  const std::string log =
      arguments.log_file.empty() ? default_log_file(arguments) : arguments.log_file;
  if (!log_sink::open_when_possible(log))
    return fail(last_errno(), "glusterfs", fmt::format("cannot write the log {}", log));
  log_sink::set_level(arguments.log_level);
  raise_descriptor_limit();
  return set_oom_score(arguments.oom_score_adj);
}

/// Replaces the arguments of `--restart` or `--resume` with those of the mount's first client.
Result<Void> inherit_mount(Arguments& arguments, Service::Origin& origin) {
  // An inherited descriptor or working directory inside the mount would keep it busy.
  if (arguments.report_fd < 0 && arguments.device_fd < 0) ::closefrom(STDERR_FILENO + 1);
  TRY(origin.succession, Succession::begin(arguments));
  if (::chdir("/") != 0) return fail(last_errno(), "glusterfs", "cannot change the directory to /");
  origin.description = origin.succession->description();
  TRY(Arguments first, arguments_of(origin.description));
  TRY_VOID(check_restartable(first));
  first.foreground = arguments.foreground;
  first.report_fd = arguments.report_fd;
  first.is_supervised = false;
  arguments = std::move(first);
  return Void{};
}

/// Tells the process that has started this one whether it serves.
class StartReport {
 public:
  explicit StartReport(int socket) : socket_(socket) {}

  Daemon daemon;

  void send(const Result<Void>& outcome) {
    // A parent that is gone needs no report.
    if (socket_ && outcome)
      (void)mount_control::send_message(socket_.get(), mount_control::verbs::ok);
    if (socket_ && !outcome) (void)mount_control::send_error(socket_.get(), outcome.error());
    if (outcome)
      daemon.ready();
    else if (!socket_)
      daemon.failed(describe(outcome.error()));
    socket_ = {};
  }

 private:
  Descriptor socket_;
};

/// The pid file of a successor is still locked by its predecessor, so it gets a new one.
bool replace_pid_file(const std::string& path) {
  ::unlink(path.c_str());
  const Result<int> written = write_pid_file(path);
  if (!written) Log("glusterfs").error("cannot write {}", describe(written.error()));
  return written.has_value();
}

/// If the file was removed while this process ran, the name may now belong to another process.
void remove_own_pid_file(const std::string& path) {
  if (read_file(path).value_or("") == std::to_string(::getpid()) + '\n') ::unlink(path.c_str());
}

int serve(const Arguments& arguments, Service::Origin& origin, StartReport& report) {
  bool has_pid_file = !arguments.pid_file.empty() && !origin.succession;
  if (has_pid_file) {
    if (const Result<int> written = write_pid_file(arguments.pid_file); !written) {
      report.send(std::unexpected(written.error()));
      return 1;
    }
  }
  // The process does not fork after this point.
  if (!arguments.is_brick()) io_slabs::share();
  idle_memory::set_heap_trimmer(trim_heap);
  exit_cause::log_crashes();
  if (arguments.is_brick() && has_pid_file) exit_cause::enable(arguments.pid_file);
  if (arguments.is_brick()) log_writer::start();
  // Permissions come with each request, and the bricks apply the umask.
  ::umask(0);
  int status = 1;
  RealLane lane;
  if (arguments.is_brick()) {
    lane.set_busy_poll_time(RealLane::server_busy_poll_time);
    lane.keep_transfers_when_busy();
  }
  lane.spawn([&] {
    Service service(lane, arguments, origin, [&](const Result<Void>& outcome) {
      if (outcome && origin.succession && !arguments.pid_file.empty())
        has_pid_file = replace_pid_file(arguments.pid_file);
      report.send(outcome);
    });
    status = service.run();
    if (service.is_handed_over()) has_pid_file = false;
    lane.stop();
  });
  lane.run();
  if (has_pid_file) remove_own_pid_file(arguments.pid_file);
  return status;
}

int run(int argc, char** argv) {
  const std::vector<std::string> command_line(argv, argv + argc);  // the parser reorders argv
  if (argc > 1 && argv[1] == check_remount_option) return check_remount(command_line);
  Result<Arguments> arguments = parse_arguments(argc, argv);
  if (!arguments) {
    std::fprintf(stderr, "%s: %s\n", argv[0], arguments.error().detail.c_str());
    return 255;
  }
  if (!arguments->answer.empty()) {
    std::fputs(arguments->answer.c_str(), stdout);
    return 0;
  }
  ::signal(SIGUSR2, SIG_IGN);  // GlusterFS monitoring scripts send it to request metrics
  StartReport report(arguments->report_fd);
  Service::Origin origin;
  Result<Void> ready;
  if (!arguments->restart.empty() || !arguments->resume.empty())
    ready = inherit_mount(*arguments, origin);
  else if (!arguments->mount_point.empty())
    origin.description = describe_new_mount(command_line, arguments->mount_point);
  arguments->mount_token = origin.description.token;
  arguments->mount_epoch = origin.description.epoch;
  choose_address_family(*arguments);
  place_run_files(*arguments);
  if (ready) ready = prepare(*arguments);
  if (ready) ready = report.daemon.start(arguments->foreground);
  if (!ready) {
    report.send(ready);
    return 1;
  }
  // The supervisor starts the client with the same command line, and with --report-fd.
  if (arguments->is_supervised && arguments->report_fd < 0)
    return supervise(command_line, *arguments, [&](const auto& outcome) { report.send(outcome); });
  return serve(*arguments, origin, report);
}

}  // namespace
}  // namespace ashlar

int main(int argc, char** argv) { return ashlar::run(argc, argv); }
