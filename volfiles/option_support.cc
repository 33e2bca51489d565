// Refuses, explains or leaves out the options on which Ashlar does not act.
#include "volfiles/option_support.h"

#include <fmt/format.h>

#include <map>

#include "volfiles/option_value.h"

namespace ashlar {
namespace {

/// Administrators set the type and the count with two commands, in either order.
bool lacks_quorum_count(const Volume& volume) {
  return effective_value(volume, "cluster.quorum-type") == "fixed" &&
         !volume.options.contains("cluster.quorum-count");
}

/// The option if `volume set` stored it and it asks for an unbuilt feature, else nullptr.
const VolumeOption* unbuilt_option(const std::string& key, const std::string& value) {
  const VolumeOption* option = is_user_key(key) ? nullptr : find_option(key);
  const bool is_unbuilt =
      option != nullptr && option->scope == OptionScope::volume && enables_unbuilt(*option, value);
  return is_unbuilt ? option : nullptr;
}

}  // namespace

bool enables_unbuilt(const VolumeOption& option, std::string_view value) {
  return option.support == OptionSupport::not_built && !is_default(option, value);
}

Result<Void> check_is_built(const VolumeOption& option, std::string_view value) {
  if (!enables_unbuilt(option, value)) return Void{};
  return fail(Errno::opnotsupp, "option",
              fmt::format("{} {} is not supported by this version of glusterd. {}", option.key,
                          value, option.reason));
}

std::string option_note(const VolumeOption& option, const Volume* volume) {
  if (option.support == OptionSupport::unnecessary)
    return fmt::format("{} has no effect. {}", option.key, option.reason);
  if (volume == nullptr || option.support != OptionSupport::works) return "";
  if (option.xlators == "cluster/disperse" && !has_type(*volume, VolumeType::disperse))
    return fmt::format("{} has no effect. Volume {} is not dispersed.", option.key, volume->name);
  if (option.xlators == "cluster/replicate" && !has_type(*volume, VolumeType::replicate))
    return fmt::format("{} has no effect. Volume {} is not replicated.", option.key, volume->name);
  if (option.key == "diagnostics.trace-sample" &&
      parse_integer(effective_value(*volume, option.key)) > 0 &&
      !volume->options.contains("diagnostics.trace-url"))
    return "Traces are discarded until diagnostics.trace-url is set.";
  if (option.key == "cluster.spare-after" &&
      parse_time_s(effective_value(*volume, option.key)).value_or(0) > 0)
    return "cluster.spare-after also turns on server quorum for this volume.";
  if (option.key.starts_with("s3.tls-") &&
      volume->options.contains("s3.tls-certificate") != volume->options.contains("s3.tls-key"))
    return "The S3 gateway speaks plain HTTP until s3.tls-certificate and s3.tls-key are both set.";
  if ((option.key == "cluster.quorum-type" || option.key == "cluster.quorum-count") &&
      !volume->thin_arbiters.empty())
    return fmt::format("{} has no effect. The thin arbiter of volume {} decides its quorum.",
                       option.key, volume->name);
  if (option.key == "cluster.quorum-type" && lacks_quorum_count(*volume))
    return "cluster.quorum-type fixed has no effect until cluster.quorum-count is set.";
  return "";
}

Volume with_effective_options(Volume volume) {
  std::erase_if(volume.options, [](const auto& setting) {
    const VolumeOption* option = unbuilt_option(setting.first, setting.second);
    return option != nullptr && !option->blocks_start;
  });
  if (lacks_quorum_count(volume)) volume.options.erase("cluster.quorum-type");
  return volume;
}

Result<Void> check_may_serve(const Volume& volume) {
  for (const auto& [key, value] : volume.options) {
    const VolumeOption* option = unbuilt_option(key, value);
    if (option == nullptr || !option->blocks_start) continue;
    return fail(Errno::opnotsupp, "option",
                fmt::format("option {0} is {1}. {2} To use the volume without it, run 'gluster "
                            "volume set {3} {0} off'",
                            key, value, option->reason, volume.name));
  }
  return Void{};
}

}  // namespace ashlar
