// glusterd: the management daemon.
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <memory>

#include "core/log/log_settings.h"
#include "core/process/daemon.h"
#include "core/process/exit_cause.h"
#include "core/runtime/real_lane.h"
#include "glusterd/doctor/check_inherited.h"
#include "glusterd/glusterd.h"
#include "glusterd/settings.h"

namespace ashlar::glusterd {
namespace {

Result<Void> open_log(const Settings& settings) {
  if (!log_sink::open_when_possible(settings.log_file))
    return fail(last_errno(), "glusterd", "cannot write the log " + settings.log_file);
  log_sink::set_level(settings.log_level);
  log_sink::set_uses_syslog(settings.logs_to_syslog);
  log_sink::set_uses_local_time(settings.logs_local_time);
  std::error_code error;
  std::filesystem::create_directories(settings.log_directory, error);
  if (error)
    Log("management").warning("cannot make {}: {}", settings.log_directory, error.message());
  return Void{};
}

int serve(const Settings& settings, Daemon& daemon) {
  int status = 0;
  exit_cause::log_crashes();
  RealLane lane;
  lane.spawn([&] {
    const auto glusterd = std::make_unique<Glusterd>(lane, settings);  // large for a fiber's stack
    const Result<Void> served = glusterd->run([&] { daemon.ready(); });
    if (!served) {
      const std::string reason = describe(served.error());
      Log("management").error("cannot start: {}", reason);
      daemon.failed("glusterd: " + reason);
      status = 1;
    }
    lane.stop();
  });
  lane.run();
  return status;
}

int run(const std::vector<std::string>& arguments) {
  if (arguments.size() == 2 && arguments[0] == "--check-classic") {
    const cli_protocol::Reply reply{.data = findings_json(check_classic(arguments[1]))};
    return std::puts(cli_protocol::encode(reply).c_str()) < 0 ? 1 : 0;
  }
  Result<ParsedArguments> parsed = parse_arguments(arguments);
  if (!parsed) {
    std::fprintf(stderr, "glusterd: %s\n", parsed.error().detail.c_str());
    return 1;
  }
  if (parsed->is_done) {
    std::fputs(parsed->text.c_str(), parsed->exit_code == 0 ? stdout : stderr);
    return parsed->exit_code;
  }
  const Settings& settings = parsed->settings;
  ::umask(022);
  // Scripts written for GlusterFS send these signals to all of its processes to request statedumps
  // and metrics.
  ::signal(SIGUSR1, SIG_IGN);
  ::signal(SIGUSR2, SIG_IGN);
  Daemon daemon;
  Result<Void> started = open_log(settings);
  if (started) started = daemon.start(settings.stays_in_foreground);
  int pid_file = -1;
  if (started && !settings.pid_file.empty()) {
    Result<int> written = write_pid_file(settings.pid_file);
    if (written) {
      pid_file = *written;
    } else {
      started = std::unexpected(written.error());
    }
  }
  if (!started) {
    daemon.failed("glusterd: " + describe(started.error()));
    return 1;
  }
  const int status = serve(settings, daemon);
  if (pid_file >= 0) ::unlink(settings.pid_file.c_str());
  return status;
}

}  // namespace
}  // namespace ashlar::glusterd

int main(int argc, char** argv) {
  return ashlar::glusterd::run(std::vector<std::string>(argv + 1, argv + argc));
}
