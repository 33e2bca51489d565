// glusterd's startup settings, from the command line and /etc/glusterfs/glusterd.vol.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/log.h"
#include "core/result.h"
#include "rpc/transport/transport.h"

namespace ashlar::glusterd {

/// How glusterd reaches one kind of HTTP server. An empty string means that a setting is not used.
struct HttpSettings {
  std::string ca_file;       // authorities that are trusted in addition to the system's
  std::string proxy;         // a URL
  std::string no_proxy;      // the hosts that are reached directly, separated by commas
  std::string headers_file;  // further request headers, one on each line
};

struct Settings {
  std::string working_directory = "/var/lib/glusterd";
  std::string run_directory = "/var/run/gluster";
  std::string log_directory = "/var/log/glusterfs";
  std::string socket_path = "/var/run/glusterd.socket";
  std::string bind_address;  // empty: every address
  std::uint16_t listen_port = 24007;
  std::uint16_t base_port = 49152;  // the port range for bricks
  std::uint16_t max_port = 60999;
  std::uint16_t monitoring_port = 0;  // 0: serve metrics on the unix socket only
  std::vector<std::string> monitoring_addresses = {"127.0.0.1"};
  HttpSettings webhook_http, trace_http;
  AddressFamily family = AddressFamily::any;
  std::string pid_file;
  std::string log_file;  // empty: glusterd.log in the log directory
  LogLevel log_level = LogLevel::info;
  bool logs_to_syslog = false;
  bool logs_local_time = false;  // whatever cluster.localtime-logging says
  bool stays_in_foreground = false;
  /// Regenerate every volfile and exit (`--xlator-option *.upgrade=on -N`).
  bool upgrades_only = false;
  std::string brick_program;     // glusterfsd
  std::string client_program;    // glusterfs
  std::string xlator_path;       // as for XlatorLoader
  std::string groups_directory;  // option groups that came with this release
  std::string hooks_directory;   // hook scripts that came with this release
  /// Allow volumes whose translators are not built.
  bool allows_every_type = false;
};

/// The result of parsing the command line.
struct ParsedArguments {
  Settings settings;
  bool is_done = false;  // print `text` and exit with `exit_code` (--help, --version, bad option)
  int exit_code = 0;
  std::string text;
};

/// Parses the command line, then the volfile that it names, or the default volfile if that exists.
/// `--xlator-option` overrides the volfile. Blocks.
/// errors  inval: an invalid value or volfile, which the message names
Result<ParsedArguments> parse_arguments(const std::vector<std::string>& arguments);

/// Applies one option of the `management` volume. Options that only GlusterFS uses are ignored.
/// errors  inval: an invalid value · opnotsupp: the option requests a feature that is not built
Result<Void> set_management_option(Settings& settings, const std::string& key,
                                   const std::string& value);

/// The PEM file with this node's key and certificate chain. glusterd creates it if it is missing.
inline std::string console_certificate_path(const Settings& settings) {
  return settings.working_directory + "/console.pem";
}

}  // namespace ashlar::glusterd
