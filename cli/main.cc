// main() of the gluster command: connects the program to the real console, log and glusterd.
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cli/connection.h"
#include "cli/events_api.h"
#include "cli/program.h"
#include "cli/shell/console.h"
#include "core/log.h"

namespace {

using ashlar::cli::Options;

bool open_log(const Options& options) {
  ashlar::LogLevel level = ashlar::LogLevel::info;
  ashlar::parse_log_level(options.log_level, level);
  ashlar::log_sink::set_level(level);
  if (ashlar::log_sink::open(options.log_file)) return true;
  // A user who cannot write the default log may still run commands. Only --log-file must work.
  if (options.log_file != Options{}.log_file) return false;
  ashlar::log_sink::set_level(ashlar::LogLevel::none);
  return true;
}

std::unique_ptr<ashlar::cli::Server> connect_to_server(const Options& options) {
  using ashlar::cli::Connection;
  return std::make_unique<Connection>(
      options.socket_path, options.remote_host,
      options.inet6 ? Connection::Family::inet6 : Connection::Family::any);
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  ashlar::cli::StandardConsole console;
  const bool is_events_api = std::string_view(argv[0]).ends_with("gluster-eventsapi");
  const auto run = is_events_api ? ashlar::cli::run_events_api : ashlar::cli::run_program;
  return run(arguments, {.console = console,
                         .is_terminal = console.is_terminal(),
                         .open_log = open_log,
                         .connect = connect_to_server});
}
