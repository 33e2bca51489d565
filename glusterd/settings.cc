// Parses glusterd's command line and its volfile.
#include "glusterd/settings.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>

#include "glusterd/store/file_ops.h"
#include "volfiles/option_value.h"
#include "volfiles/volfile.h"

namespace ashlar::glusterd {
namespace {

constexpr std::string_view default_volfile = "/etc/glusterfs/glusterd.vol";

template <class... Args>
std::unexpected<Error> wrong_setting(fmt::format_string<Args...> text, Args&&... args) {
  return fail(Errno::inval, "glusterd", fmt::format(text, std::forward<Args>(args)...));
}

Result<std::string> directory_value(const std::string& key, std::string value) {
  if (!value.starts_with('/'))
    return wrong_setting("option {} {}: give an absolute path", key, value);
  while (value.size() > 1 && value.ends_with('/')) value.pop_back();
  return value;
}

Result<std::uint16_t> port_value(const std::string& key, const std::string& value) {
  const auto port = parse_integer(value);
  if (port && *port >= 1 && *port <= UINT16_MAX) return static_cast<std::uint16_t>(*port);
  return wrong_setting("option {} {}: give a port from 1 to 65535", key, value);
}

Result<bool> boolean_value(const std::string& key, const std::string& value) {
  if (const auto parsed = parse_boolean(value)) return *parsed;
  return wrong_setting("option {} {}: give on or off", key, value);
}

Result<bool> set_directory(Settings& settings, const std::string& key, const std::string& value) {
  std::string* target = key == "working-directory"   ? &settings.working_directory
                        : key == "run-directory"     ? &settings.run_directory
                        : key == "logging-directory" ? &settings.log_directory
                        : key == "cluster-test-mode" ? &settings.log_directory
                        : key == "glusterd-sockfile" ? &settings.socket_path
                        : key == "groups-directory"  ? &settings.groups_directory
                        : key == "hooks-directory"   ? &settings.hooks_directory
                                                     : nullptr;
  if (target == nullptr) return false;
  TRY(*target, directory_value(key, value));
  return true;
}

Result<bool> set_port(Settings& settings, const std::string& key, const std::string& value) {
  std::uint16_t* target = key == "base-port"                      ? &settings.base_port
                          : key == "max-port"                     ? &settings.max_port
                          : key == "transport.socket.listen-port" ? &settings.listen_port
                          : key == "monitoring-port"              ? &settings.monitoring_port
                                                                  : nullptr;
  if (target == nullptr) return false;
  TRY(*target, port_value(key, value));
  return true;
}

Result<bool> set_http_option(Settings& settings, const std::string& key, const std::string& value) {
  const std::pair<std::string_view, std::string*> targets[] = {
      {"webhook-ca-file", &settings.webhook_http.ca_file},
      {"webhook-proxy", &settings.webhook_http.proxy},
      {"webhook-no-proxy", &settings.webhook_http.no_proxy},
      {"trace-ca-file", &settings.trace_http.ca_file},
      {"trace-proxy", &settings.trace_http.proxy},
      {"trace-no-proxy", &settings.trace_http.no_proxy},
      {"trace-headers-file", &settings.trace_http.headers_file}};
  for (const auto& [name, target] : targets) {
    if (name != key) continue;
    TRY(*target, key.ends_with("-file") ? directory_value(key, value) : Result<std::string>(value));
    return true;
  }
  return false;
}

/// Splits at commas and blanks. An empty value is the address that stands for all.
std::vector<std::string> address_list(const std::string& value) {
  std::vector<std::string> addresses;
  for (std::size_t at = value.find_first_not_of(", "); at != std::string::npos;) {
    const std::size_t end = value.find_first_of(", ", at);
    std::string address = value.substr(at, end - at);
    if (std::ranges::count(addresses, address) == 0) addresses.push_back(std::move(address));
    at = value.find_first_not_of(", ", end);
  }
  if (addresses.empty()) addresses.emplace_back();
  return addresses;
}

/// The KEY and VALUE of `--xlator-option NAME.KEY=VALUE`. NAME may be a pattern.
struct Override {
  std::string key;
  std::string value;
};

Result<std::vector<Override>> read_overrides(const std::vector<std::string>& texts) {
  std::vector<Override> overrides;
  for (const std::string& text : texts) {
    const std::size_t dot = text.find('.');
    const std::size_t equals = text.find('=');
    if (dot == std::string::npos || equals == std::string::npos || dot > equals) {
      return wrong_setting("--xlator-option {}: give NAME.OPTION=VALUE", text);
    }
    if (::fnmatch(text.substr(0, dot).c_str(), "management", 0) != 0) {
      return wrong_setting("--xlator-option {}: glusterd has one volume, called management", text);
    }
    overrides.push_back({text.substr(dot + 1, equals - dot - 1), text.substr(equals + 1)});
  }
  return overrides;
}

Result<Void> read_volfile(Settings& settings, const std::string& given) {
  const std::string path = given.empty() ? std::string(default_volfile) : given;
  const Result<std::string> text = read_file(path);
  if (!text && given.empty() && text.error() == Errno::noent) return Void{};
  if (!text) return std::unexpected(text.error());
  TRY(const Volfile volfile, parse_volfile(*text, path));
  for (const VolumeBlock& block : volfile.volumes) {
    if (block.type != "mgmt/glusterd") {
      return wrong_setting("{}: volume {} has type {}; glusterd runs mgmt/glusterd only", path,
                           block.name, block.type);
    }
    for (const VolfileOption& option : block.options)
      TRY_VOID(set_management_option(settings, option.key, option.value));
  }
  return Void{};
}

struct Flags {
  bool no_daemon = false, debug = false, version = false, logdir = false, statedumpdir = false,
       xlatordir = false;
  std::string log_level = "INFO", logger = "gluster-log", volfile;
  std::vector<std::string> xlator_options;
  std::string ignored_value;
  bool ignored_flag = false;
};

void declare(CLI::App& app, Flags& flags, Settings& settings) {
  app.set_help_flag("-?,--help,-h", "Give this help list");
  app.add_flag("-N,--no-daemon", flags.no_daemon, "Run in foreground");
  app.add_flag("--debug", flags.debug, "Foreground, log level DEBUG, log to the terminal");
  app.add_option("-f,--volfile", flags.volfile, "File with the options of volume management");
  app.add_option("-l,--log-file", settings.log_file, "File to log to");
  app.add_option("-L,--log-level", flags.log_level,
                 "DEBUG, INFO, WARNING, ERROR, CRITICAL, TRACE or NONE");
  app.add_option("-p,--pid-file", settings.pid_file, "File that takes the process id");
  app.add_option("--xlator-option", flags.xlator_options,
                 "NAME.OPTION=VALUE, over the volfile; NAME is management")
      ->expected(1)
      ->take_all();
  app.add_flag("-V,--version", flags.version, "Print the version");
  app.add_flag("--print-logdir", flags.logdir, "Print the log directory");
  app.add_flag("--print-statedumpdir", flags.statedumpdir, "Print the state dump directory");
  app.add_flag("--print-xlatordir", flags.xlatordir, "Print the translator directory");
  app.add_option("--logger", flags.logger, "gluster-log (the log file) or syslog");
  app.add_flag("--localtime-logging", settings.logs_local_time, "Log in local time instead of UTC");
  // Accepted for compatibility and ignored: the log has one format, and there is one thread pool.
  for (const char* name : {"--log-format", "--log-buf-size", "--log-flush-timeout"})
    app.add_option(name, flags.ignored_value)->group("");
  app.add_flag("--global-threading", flags.ignored_flag)->group("");
}

std::string information(const Flags& flags, const Settings& settings) {
  if (flags.version) {
    return fmt::format("glusterfs 10.3\nAshlar {}, MIT licence, without any warranty.\n",
                       ASHLAR_VERSION);
  }
  if (flags.logdir) return settings.log_directory + "\n";
  if (flags.statedumpdir) return settings.run_directory + "\n";
  if (flags.xlatordir) return settings.xlator_path + "\n";
  return "";
}

Settings built_in_settings() {
  Settings settings;
  const auto from_environment = [](const char* name, const char* otherwise) {
    const char* value = std::getenv(name);
    return std::string(value != nullptr ? value : otherwise);
  };
  settings.brick_program = from_environment("ASHLAR_GLUSTERFSD", ASHLAR_SBINDIR "/glusterfsd");
  settings.client_program = from_environment("ASHLAR_GLUSTERFS", ASHLAR_SBINDIR "/glusterfs");
  settings.xlator_path = ASHLAR_XLATOR_DIR;
  settings.groups_directory = ASHLAR_GROUPS_DIR;
  settings.hooks_directory = ASHLAR_HOOKS_DIR;
  return settings;
}

}  // namespace

Result<Void> set_management_option(Settings& settings, const std::string& key,
                                   const std::string& value) {
  TRY(const bool is_directory_key, set_directory(settings, key, value));
  if (is_directory_key) return Void{};
  TRY(const bool is_port, set_port(settings, key, value));
  if (is_port) return Void{};
  TRY(const bool is_http_key, set_http_option(settings, key, value));
  if (is_http_key) return Void{};
  if (key == "transport.socket.bind-address") {
    settings.bind_address = value;
  } else if (key == "monitoring-address") {
    settings.monitoring_addresses = address_list(value);
  } else if (key == "transport.address-family") {
    TRY(settings.family, parse_address_family(value));
  } else if (key == "transport-type" && value != "socket" && value != "socket,rdma") {
    TRY_VOID(check_transport_type(value));
  } else if (key == "upgrade") {
    TRY(settings.upgrades_only, boolean_value(key, value));
  } else if (key == "brick-program") {
    TRY(settings.brick_program, directory_value(key, value));
  } else if (key == "client-program") {
    TRY(settings.client_program, directory_value(key, value));
  } else if (key == "allow-every-volume-type") {
    TRY(settings.allows_every_type, boolean_value(key, value));
  }
  return Void{};
}

Result<ParsedArguments> parse_arguments(const std::vector<std::string>& arguments) {
  ParsedArguments parsed{.settings = built_in_settings()};
  Settings& settings = parsed.settings;
  Flags flags;
  CLI::App app("glusterd: the management daemon", "glusterd");
  declare(app, flags, settings);
  std::vector<std::string> backwards(arguments.rbegin(), arguments.rend());
  try {
    app.parse(std::move(backwards));
  } catch (const CLI::ParseError& error) {
    const bool is_help = error.get_exit_code() == 0;
    return ParsedArguments{.is_done = true,
                           .exit_code = is_help ? 0 : 1,
                           .text = is_help ? app.help() : std::string(error.what()) + "\n"};
  }
  if (!parse_log_level(flags.log_level, settings.log_level)) {
    return wrong_setting(
        "--log-level {}: give DEBUG, INFO, WARNING, ERROR, CRITICAL, TRACE or NONE",
        flags.log_level);
  }
  if (flags.logger != "gluster-log" && flags.logger != "syslog")
    return wrong_setting("--logger {}: give gluster-log or syslog", flags.logger);
  settings.logs_to_syslog = flags.logger == "syslog";
  settings.stays_in_foreground = flags.no_daemon || flags.debug;
  if (flags.debug) settings.log_level = LogLevel::debug;
  TRY_VOID(read_volfile(settings, flags.volfile));
  TRY(const std::vector<Override> overrides, read_overrides(flags.xlator_options));
  for (const Override& one : overrides)
    TRY_VOID(set_management_option(settings, one.key, one.value));
  if (settings.base_port > settings.max_port) {
    return wrong_setting("option base-port {} is above max-port {}", settings.base_port,
                         settings.max_port);
  }
  if (flags.debug && settings.log_file.empty()) settings.log_file = "-";
  if (settings.log_file.empty()) settings.log_file = settings.log_directory + "/glusterd.log";
  parsed.text = information(flags, settings);
  parsed.is_done = !parsed.text.empty();
  return parsed;
}

}  // namespace ashlar::glusterd
