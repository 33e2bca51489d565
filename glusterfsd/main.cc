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
#include "core/daemon.h"
#include "core/exit_cause.h"
#include "core/io_slabs.h"
#include "core/log_writer.h"
#include "glusterfsd/command_line.h"
#include "glusterfsd/service.h"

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

Result<Void> prepare(const Arguments& arguments) {
  const std::string log =
      arguments.log_file.empty() ? default_log_file(arguments) : arguments.log_file;
  if (!log_sink::open(log))
    return fail(last_errno(), "glusterfs", fmt::format("cannot write the log {}", log));
  log_sink::set_level(arguments.log_level);
  raise_descriptor_limit();
  return set_oom_score(arguments.oom_score_adj);
}

int run(int argc, char** argv) {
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
  choose_address_family(*arguments);
  Daemon daemon;
  Result<Void> ready = prepare(*arguments);
  if (ready) ready = daemon.start(arguments->foreground);
  int pid_file = -1;
  if (ready && !arguments->pid_file.empty()) {
    Result<int> written = write_pid_file(arguments->pid_file);
    if (written)
      pid_file = *written;
    else
      ready = std::unexpected(written.error());
  }
  if (!ready) {
    daemon.failed(describe(ready.error()));
    return 1;
  }
  // The process does not fork after this point.
  if (!arguments->is_brick()) io_slabs::share();
  if (arguments->is_brick() && pid_file >= 0) exit_cause::enable(arguments->pid_file);
  if (arguments->is_brick()) log_writer::start();
  // Permissions come with each request, and the bricks apply the umask.
  ::umask(0);
  int status = 1;
  RealLane lane;
  if (arguments->is_brick()) {
    lane.set_busy_poll_time(RealLane::server_busy_poll_time);
    lane.keep_transfers_when_busy();
  }
  lane.spawn([&] {
    Service service(lane, *arguments, daemon);
    status = service.run();
    lane.stop();
  });
  lane.run();
  if (pid_file >= 0) ::unlink(arguments->pid_file.c_str());
  return status;
}

}  // namespace
}  // namespace ashlar

int main(int argc, char** argv) { return ashlar::run(argc, argv); }
