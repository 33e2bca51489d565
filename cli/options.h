// Global options of the gluster command (`spec/cli.md` §1).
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
  bool json = false;  ///< goes before xml
  bool script_mode = false;
  bool wignore = false;            ///< create, add-brick: as a trailing "force"
  bool wignore_partition = false;  ///< reset-brick: the root file system is fine
  bool no_log = false;             ///< heal info: the helper writes no log
  bool inet6 = false;
  std::string socket_path{cli_protocol::default_socket};
  std::string remote_host;
  std::string log_file{"/var/log/glusterfs/cli.log"};  ///< "-" is standard error
  std::string log_level{"INFO"};                       ///< upper case
  std::optional<std::chrono::seconds> timeout;         ///< unset: by command
};

/// Why the options cannot be used: the text, its stream and the exit code.
struct OptionError {
  std::string out;
  std::string err;
  int exit_code = 255;
};

/// Takes the options out of `arguments` (without the program's name), wherever they stand, adds
/// them to `options` and returns the command's words. Everything after "--" is a word.
std::expected<Words, OptionError> take_options(std::span<const std::string> arguments,
                                               Options& options);

}  // namespace ashlar::cli
