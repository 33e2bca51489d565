// Separates the options of the gluster command from the words of the command.
#include "cli/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "cli/commands/help.h"
#include "core/text/units.h"

namespace ashlar::cli {
namespace {

constexpr std::array<std::string_view, 7> log_levels = {"TRACE", "DEBUG",    "INFO", "WARNING",
                                                        "ERROR", "CRITICAL", "NONE"};

OptionError unrecognized(std::string_view option) {
  return {.out = fmt::format("unrecognized option {}\n{}", option, usage_block()),
          .err = "",
          .exit_code = 255};
}

std::string upper(std::string_view text) {
  std::string result(text);
  std::ranges::transform(result, result.begin(), [](unsigned char c) { return std::toupper(c); });
  return result;
}

/// Applies an option that has no value. Returns false if `name` is not such an option.
bool take_flag(std::string_view name, Options& options) {
  using Show = Options::Show;
  if (name == "help")
    options.show = Show::help;
  else if (name == "version")
    options.show = Show::version;
  else if (name == "print-logdir")
    options.show = Show::log_directory;
  else if (name == "print-statedumpdir")
    options.show = Show::statedump_directory;
  else if (name == "xml")
    options.xml = true;
  else if (name == "json")
    options.json = true;
  else if (name == "wignore")
    options.wignore = true;
  else if (name == "wignore-partition")
    options.wignore_partition = true;
  else if (name == "nolog")
    options.no_log = true;
  else if (name == "inet6")
    options.inet6 = true;
  else
    return false;
  return true;
}

bool take_mode(std::string_view value, Options& options) {
  options.script_mode = value == "script";
  return value == "script" || value == "interactive";
}

bool take_log_level(std::string_view value, Options& options) {
  options.log_level = upper(value);
  return std::ranges::find(log_levels, options.log_level) != log_levels.end();
}

/// Applies an option that has a value. Returns false if `name` is unknown or `value` is invalid.
bool take_setting(std::string_view name, std::string_view value, Options& options) {
  if (name == "mode") return take_mode(value, options);
  if (name == "log-level") return take_log_level(value, options);
  if (name == "log-file")
    options.log_file = value;
  else if (name == "glusterd-sock")
    options.socket_path = value;
  else if (name == "remote-host")
    options.remote_host = value;
  else
    return false;
  return true;
}

std::expected<void, OptionError> take_timeout(std::string_view value, Options& options) {
  const std::int64_t seconds = units::parse_whole_seconds(value).value_or(0);
  if (seconds <= 0 || seconds > INT32_MAX)
    return std::unexpected(OptionError{
        .out = "", .err = "timeout value should be a positive integer\n", .exit_code = 254});
  options.timeout = std::chrono::seconds(seconds);
  return {};
}

/// TLS to a remote glusterd is not built. Refusing is safer than silently connecting without it.
OptionError no_secure_management() {
  return {.out = "",
          .err = "--secure-mgmt is not supported yet: run gluster on a node of the cluster\n",
          .exit_code = 1};
}

std::expected<void, OptionError> take_option(std::string_view option, Options& options) {
  const std::string_view text = option.substr(2);
  const std::size_t equals = text.find('=');
  const std::string_view name = text.substr(0, equals);
  if (equals == std::string_view::npos) {
    if (take_flag(name, options)) return {};
    return std::unexpected(unrecognized(option));
  }
  const std::string_view value = text.substr(equals + 1);
  if (name == "timeout") return take_timeout(value, options);
  if (name == "secure-mgmt") {
    const std::string wanted = upper(value);
    if (wanted == "OFF" || wanted == "NO" || wanted == "0" || wanted == "FALSE") return {};
    return std::unexpected(no_secure_management());
  }
  if (take_setting(name, value, options)) return {};
  return std::unexpected(unrecognized(option));
}

/// Values of `geo-replication config` may look like options, so no options are extracted there.
bool is_geo_replication_config(std::span<const std::string> arguments) {
  return arguments.size() > 2 && arguments[0] == "volume" && arguments[1] == "geo-replication" &&
         std::ranges::find(arguments, "config") != arguments.end();
}

}  // namespace

std::expected<Words, OptionError> take_options(std::span<const std::string> arguments,
                                               Options& options) {
  if (is_geo_replication_config(arguments)) return Words(arguments.begin(), arguments.end());
  Words words;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == "--") {
      words.insert(words.end(), arguments.begin() + static_cast<std::ptrdiff_t>(i) + 1,
                   arguments.end());
      break;
    }
    const bool is_argument = arguments[i] == "--watch" && !words.empty() && words[0] == "health";
    if (is_argument || !arguments[i].starts_with("--")) {
      words.push_back(arguments[i]);
      continue;
    }
    if (auto taken = take_option(arguments[i], options); !taken)
      return std::unexpected(std::move(taken).error());
  }
  return words;
}

}  // namespace ashlar::cli
