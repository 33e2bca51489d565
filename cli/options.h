// The command-line options of the gluster command; docs/man/gluster.8 describes them.
#pragma once

#include <chrono>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "protocol/cli_protocol.h"

namespace ashlar::cli {

using Words = std::vector<std::string>;

struct Options {
  /// What to print instead of running a command.
  enum class Show { nothing, help, version, log_directory, statedump_directory };
  Show show = Show::nothing;
  bool xml = false;
  bool json = false;  ///< takes precedence over xml
  bool script_mode = false;
  bool reads_commands = false;     ///< the command line has no command, so they come from the input
  bool wignore = false;            ///< create, add-brick: as a trailing "force"
  bool wignore_partition = false;  ///< accepted for GlusterFS scripts; unused
  bool no_log = false;             ///< accepted for GlusterFS scripts; unused
  bool inet6 = false;
  std::string socket_path{cli_protocol::default_socket};
  std::string remote_host;
  std::string log_file{"/var/log/glusterfs/cli.log"};  ///< "-" is standard error
  std::string log_level{"INFO"};                       ///< upper case
  std::optional<std::chrono::seconds> timeout;         ///< unset: the command's own default
};

/// Why the options cannot be used: the text, its stream and the exit code.
struct OptionError {
  std::string out;
  std::string err;
  int exit_code = 255;
};

/// Extracts the options from any position in `arguments` (without the program's name), adds them
/// to `options` and returns the command's words. Everything after "--" is a word.
std::expected<Words, OptionError> take_options(std::span<const std::string> arguments,
                                               Options& options);

}  // namespace ashlar::cli
