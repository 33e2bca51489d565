// What glusterd is told at its start: the command line and /etc/glusterfs/glusterd.vol.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/log.h"
#include "core/result.h"
#include "rpc/transport/transport.h"

namespace ashlar::glusterd {

struct Settings {
  std::string working_directory = "/var/lib/glusterd";
  std::string run_directory = "/var/run/gluster";
  std::string log_directory = "/var/log/glusterfs";
  std::string socket_path = "/var/run/glusterd.socket";
  std::string bind_address;  // empty: every address
  std::uint16_t listen_port = 24007;
  std::uint16_t base_port = 49152;  // where bricks listen
  std::uint16_t max_port = 60999;
  std::uint16_t monitoring_port = 0;  // 0: monitoring systems ask over the unix socket alone
  std::string monitoring_address = "127.0.0.1";
  AddressFamily family = AddressFamily::any;
  std::string pid_file;
  std::string log_file;  // empty: glusterd.log in the log directory
  LogLevel log_level = LogLevel::info;
  bool stays_in_foreground = false;
  /// Write every volfile anew and end (`--xlator-option *.upgrade=on -N`).
  bool upgrades_only = false;
  std::string brick_program;     // glusterfsd
  std::string client_program;    // glusterfs
  std::string xlator_path;       // as for XlatorLoader
  std::string groups_directory;  // option groups that came with this release
  /// Create volumes also when their xlators are not built.
  bool allows_every_type = false;
};

/// How the start goes on.
struct ParsedArguments {
  Settings settings;
  bool is_done = false;  // --help, --version, a wrong option: `text` is printed, `exit_code` given
  int exit_code = 0;
  std::string text;
};

/// Reads the command line, then the volfile it names (or the default one, when it is there), whose
/// options yield to `--xlator-option`. Blocks.
/// errors  inval: a value that does not fit, a volfile that does not parse; names the culprit
/// source  `spec/glusterd.md` §1, §24
Result<ParsedArguments> parse_arguments(const std::vector<std::string>& arguments);

/// Applies one option of the `management` volume. Options that only GlusterFS has use for are
/// accepted.
/// errors  inval: a value that does not fit · opnotsupp: an option that asks for what is not built
Result<Void> set_management_option(Settings& settings, const std::string& key,
                                   const std::string& value);

}  // namespace ashlar::glusterd
