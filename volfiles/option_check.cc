// Validates the keys and values of `volume set`. Most refusals use GlusterFS's wording.
#include <fmt/format.h>

#include <algorithm>

#include "volfiles/option_lists.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar {
namespace {

using Checked = Result<Void>;

template <class... Args>
std::unexpected<Error> refuse(fmt::format_string<Args...> text, Args&&... args) {
  return fail(Errno::inval, "option", fmt::format(text, std::forward<Args>(args)...));
}

// The option's name in messages: as in GlusterFS, the xlator's option and not the volume's key.
std::string_view message_name(const VolumeOption& option) {
  std::string_view name = option.xlator_option;
  if (option.xlators == "mgmt/glusterd" || name.starts_with("ashlar.")) return option.key;
  if (option.key == "diagnostics.brick-log-level") return "log-level";
  if (option.key == "diagnostics.client-log-level") return "log-level";
  return name;
}

// Values are stored in line-based files, so they must not contain control characters.
Checked check_characters(std::string_view key, std::string_view value) {
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < 0x20; };
  if (std::ranges::none_of(value, is_control)) return Void{};
  return refuse("the value of option {} contains control characters; remove them", key);
}

Checked check_range(const VolumeOption& option, std::string_view value, std::int64_t number) {
  if (number >= option.minimum && number <= option.maximum) return Void{};
  const std::string maximum =
      option.maximum == option_no_maximum ? "inf" : std::to_string(option.maximum);
  return refuse("'{}' in 'option {} {}' is out of range [{} - {}]", number, message_name(option),
                value, option.minimum, maximum);
}

Checked check_number(const VolumeOption& option, std::string_view value) {
  if (const auto number = parse_integer(value)) return check_range(option, value, *number);
  return refuse("invalid number format \"{}\" in option \"{}\"", value, message_name(option));
}

Checked check_size(const VolumeOption& option, std::string_view value) {
  const auto bytes = parse_size(value);
  if (!bytes) {
    return refuse("invalid number format \"{}\" in option \"{}\"", value, message_name(option));
  }
  return check_range(option, value,
                     static_cast<std::int64_t>(std::min<std::uint64_t>(
                         *bytes, static_cast<std::uint64_t>(option_no_maximum))));
}

Checked check_time(const VolumeOption& option, std::string_view value) {
  const auto seconds = parse_time_s(value);
  if (!seconds) {
    return refuse("invalid time format \"{}\" in \"option {}\"", value, message_name(option));
  }
  return check_range(option, value,
                     static_cast<std::int64_t>(std::min<std::uint64_t>(
                         *seconds, static_cast<std::uint64_t>(option_no_maximum))));
}

Checked check_percent(const VolumeOption& option, std::string_view value) {
  const auto percent = parse_percent(value);
  if (!percent) {
    return refuse("invalid number format \"{}\" in option \"{}\"", value, message_name(option));
  }
  if (*percent <= 100) return Void{};
  return refuse("'{:f}' in 'option {} {}' is out of range [0 - 100]", *percent,
                message_name(option), value);
}

Checked check_boolean(const VolumeOption& option, std::string_view value) {
  if (parse_boolean(value)) return Void{};
  if (option.is_special) {
    return refuse("Error, Validation Failed: '{}' is not a valid boolean value for {}", value,
                  option.key);
  }
  return refuse("option {} {}: '{}' is not a valid boolean value", message_name(option), value,
                value);
}

Checked check_listed(const VolumeOption& option, std::string_view value) {
  if (lists(option.values, value)) return Void{};
  std::string values;
  for (const char c : option.values) values += c == ',' ? std::string(", ") : std::string(1, c);
  return refuse("option {} {}: '{}' is not valid (possible options are {}.)", message_name(option),
                value, value, values);
}

Checked check_path(const VolumeOption& option, std::string_view value) {
  if (value.starts_with('/')) return Void{};
  return refuse("option {} {}: '{}' is not an absolute path name", message_name(option), value,
                value);
}

Checked check_throttle(const VolumeOption& option, std::string_view value) {
  if (const auto threads = parse_integer(value); threads && *threads >= 1) return Void{};
  return check_listed(option, value);
}

Checked check_priorities(const VolumeOption& option, std::string_view value) {
  while (!value.empty()) {
    const std::string_view item = value.substr(0, value.find(','));
    const std::size_t colon = item.rfind(':');
    if (colon == std::string_view::npos || colon == 0 || !parse_integer(item.substr(colon + 1))) {
      return refuse("option {}: '{}' is not PATTERN:PRIORITY, like *.jpg:1", message_name(option),
                    item);
    }
    value.remove_prefix(std::min(item.size() + 1, value.size()));
  }
  return Void{};
}

Checked check_dot_name(const VolumeOption& option, std::string_view value) {
  const auto is_allowed = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' ||
           c == '_';
  };
  if (value.size() >= 2 && value.size() <= 255 && value.front() == '.' &&
      std::ranges::all_of(value.substr(1), is_allowed)) {
    return Void{};
  }
  return refuse(
      "option {}: '{}' is not a dot followed by 1 to 254 letters, digits, '-' or '_', like .snaps",
      message_name(option), value);
}

// Whether `item` can be a host name, address, range or pattern. Anything else matches no client.
bool is_address_like(std::string_view item) {
  constexpr std::string_view others = ".:-_*?[]/";
  if (item.starts_with('!')) item.remove_prefix(1);
  return !item.empty() && std::ranges::all_of(item, [&](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           others.find(c) != std::string_view::npos;
  });
}

Checked check_address_list(const VolumeOption& option, std::string_view list, char separator) {
  while (!list.empty()) {
    const std::string_view item = list.substr(0, list.find(separator));
    const std::size_t open = item.find('(');
    if (separator == ',' && item.starts_with('/') && open != std::string_view::npos &&
        item.ends_with(')')) {
      const std::string_view inner = item.substr(open + 1, item.size() - open - 2);
      if (Checked fits = check_address_list(option, inner, '|'); !fits) return fits;
    } else if (!is_address_like(item) && !(separator == ',' && item.starts_with('/'))) {
      return refuse("option {}: '{}' is not an address, a host name or a pattern of them",
                    option.key, item);
    }
    list.remove_prefix(std::min(item.size() + 1, list.size()));
  }
  return Void{};
}

Checked check_transport(const VolumeOption& option, std::string_view value) {
  if (value == "tcp" || value == "rdma" || value == "tcp,rdma" || value == "rdma,tcp") {
    return Void{};
  }
  return refuse("option {}: '{}' is not a transport (tcp, rdma or tcp,rdma)", option.key, value);
}

Checked check_value(const VolumeOption& option, std::string_view value) {
  switch (option.type) {
    case OptionType::boolean:
      return check_boolean(option, value);
    case OptionType::integer:
      return check_number(option, value);
    case OptionType::size:
      return check_size(option, value);
    case OptionType::percent:
      return check_percent(option, value);
    case OptionType::percent_or_size:
      return value.ends_with('%') ? check_percent(option, value) : check_size(option, value);
    case OptionType::time:
      return check_time(option, value);
    case OptionType::enumeration:
      return check_listed(option, value);
    case OptionType::path:
      return check_path(option, value);
    case OptionType::throttle:
      return check_throttle(option, value);
    case OptionType::priorities:
      return check_priorities(option, value);
    case OptionType::addresses:
      if (option.key == "auth.ssl-allow") return Void{};  // common names of certificates
      return check_address_list(option, value, ',');
    case OptionType::dot_name:
      return check_dot_name(option, value);
    case OptionType::transport:
      return check_transport(option, value);
    case OptionType::command:
      return refuse("{} cannot be set; use the command `{}`", option.key, option.values);
    case OptionType::read_only:
      return refuse("{} cannot be set; it only reports what the cluster supports", option.key);
    case OptionType::string:
    case OptionType::xlator:
    case OptionType::xlator_key:
    case OptionType::any:
      break;
  }
  return Void{};
}

// Refuses a key that only another command may set, in GlusterFS's wording.
std::unexpected<Error> refuse_command(const VolumeOption& option, std::string_view value) {
  if (option.key == "features.quota" || option.key == "features.inode-quota") {
    return refuse(
        " 'gluster volume set <VOLNAME> {} {}' is deprecated. Use 'gluster volume {} <VOLNAME> "
        "enable' instead.",
        option.key, value, option.xlator_option);
  }
  if (option.key == "cluster.granular-entry-heal") {
    return refuse(
        " 'gluster volume set <VOLNAME> {} {{enable, disable}}' is not supported. Use 'gluster "
        "volume heal <VOLNAME> granular-entry-heal {{enable, disable}}' instead.",
        option.key);
  }
  std::string command(option.values);  // volume bitrot scrub-throttle (lazy,normal,aggressive)
  if (option.key == "features.bitrot") command += " (enable,disable)";
  if (option.key == "features.scrub") command += " (pause,resume)";
  std::ranges::replace(command, '(', '{');
  std::ranges::replace(command, ')', '}');
  std::ranges::replace(command, ',', '|');
  constexpr std::string_view verb = "volume bitrot";
  if (command.starts_with(verb)) command.insert(verb.size(), " <VOLNAME>");
  return refuse(" 'gluster volume set <VOLNAME> {}' is invalid command. Use 'gluster {}' instead.",
                option.key, command);
}

std::string_view type_word(VolumeType type) {
  switch (type) {
    case VolumeType::replicate:
      return "replicate";
    case VolumeType::disperse:
      return "disperse";
    case VolumeType::distribute:
      break;
  }
  return "distribute";
}

Checked check_volume_type(const VolumeOption& option, const Volume& volume) {
  if (option.only_type.empty()) return Void{};
  for (const Geometry& geometry : geometries_of(volume))
    if (option.only_type == type_word(geometry.type)) return Void{};
  if (option.key.find("self-heal") != std::string_view::npos) {
    return refuse("Volume {} is not of {} type", volume.name, option.only_type);
  }
  return refuse("Cannot set {} for a non-{} volume.", option.key, option.only_type);
}

std::unexpected<Error> unknown(std::string_view key) {
  return refuse("option : {} does not exist\n{}", key, suggest_option(key));
}

}  // namespace

Result<std::string> validate_option(const VolumeOption& option, std::string_view value) {
  TRY(std::string stored, stored_form(option, value));
  if (stored.empty()) {
    return refuse("option {} has no value; give one, or use `volume reset`", option.key);
  }
  TRY_VOID(check_characters(option.key, stored));
  TRY_VOID(check_value(option, stored));
  return stored;
}

Result<OptionSetting> validate_volume_setting(const Volume& volume, std::string_view key,
                                              std::string_view value) {
  if (is_user_key(key)) {
    TRY_VOID(check_characters("user.*", key));
    TRY_VOID(check_characters("user.*", value));
    return OptionSetting{std::string(key), std::string(value)};
  }
  const VolumeOption* option = find_option(key);
  if (option == nullptr) return unknown(key);
  if (option->key == "cluster.op-version") {
    return refuse("Option \"{}\" is not valid for a single volume", option->key);
  }
  if (option->scope == OptionScope::cluster) return refuse("Not a valid option for single volume");
  if (option->scope == OptionScope::command) return refuse_command(*option, value);
  TRY_VOID(check_volume_type(*option, volume));
  TRY(std::string stored, validate_option(*option, value));
  return OptionSetting{std::string(option->key), std::move(stored)};
}

Result<OptionSetting> validate_cluster_setting(std::string_view key, std::string_view value) {
  const VolumeOption* option = find_option(key);
  if (option == nullptr) return unknown(key);
  if (option->scope != OptionScope::cluster) return refuse("Not a valid option for all volumes");
  TRY(std::string stored, validate_option(*option, value));
  return OptionSetting{std::string(option->key), std::move(stored)};
}

}  // namespace ashlar
