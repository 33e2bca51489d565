// Evaluates the conditions of feature_exclusions.toml for a volume.
#include "volfiles/feature_exclusions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>

#include "core/check.h"
#include "core/text/text_parts.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar {
namespace {

struct Exclusion {
  std::string_view feature;  ///< Its title.
  std::string_view cause;    ///< A condition.
  std::string_view clause;   ///< Describes a cause that is not an option.
  std::string_view needs;    ///< Comma list of the conditions under which the feature is wanted.
};

constexpr auto exclusions = std::to_array<Exclusion>({
#include "volfiles/feature_exclusions.inc"
});

/// The key or the property that a condition tests.
std::string_view subject_of(std::string_view condition) {
  return condition.substr(0, condition.find_first_of("!="));
}

/// Such a key is user.xlator.NAME, and its value names the translator below.
bool loads_own_translator(const Volume& volume) {
  return std::ranges::any_of(volume.options, [](const auto& setting) {
    return setting.first.starts_with("user.xlator.") && split_at(setting.first, '.').size() == 3 &&
           setting.second != "client";
  });
}

bool has_property(const VolumeFeatures& features, std::string_view name) {
  const Volume& volume = features.volume;
  if (name == "striped") return volume.stripe > 1;
  if (name == "dispersed") return has_type(volume, VolumeType::disperse);
  if (name == "replicated") return has_type(volume, VolumeType::replicate);
  if (name == "undispersed")
    return has_type(volume, VolumeType::replicate) || has_type(volume, VolumeType::distribute);
  if (name == "rdma") return volume.transport == VolumeTransport::rdma;
  if (name == "user-xattrs") return volume.xattr_form == XattrForm::user;
  if (name == "own-translator") return loads_own_translator(volume);
  check(name == "s3", "feature_exclusions.toml names only known properties and options");
  return features.has_s3_gateway;
}

bool is_met(const VolumeFeatures& features, std::string_view condition) {
  const std::string_view key = subject_of(condition);
  const VolumeOption* option = key.contains('.') ? find_option(key) : nullptr;
  if (option == nullptr) return has_property(features, key);
  const std::string value = effective_value(features.volume, key);
  // A debug translator switches features off only if it is on the bricks.
  if (option->type == OptionType::xlator_key && value == "client") return false;
  if (key == condition) return !value.empty() && !is_default(*option, value);
  const bool is_listed = std::ranges::any_of(
      split_at(condition.substr(condition.find('=') + 1), '|'), [&](std::string_view listed) {
        if (option->type == OptionType::size) return parse_size(value) == parse_size(listed);
        if (option->type == OptionType::boolean)
          return parse_boolean(value) == parse_boolean(listed);
        return value == listed;
      });
  return is_listed != condition.contains('!');
}

std::vector<std::string_view> conditions_of(const Exclusion& exclusion) {
  std::vector<std::string_view> conditions = split_at(exclusion.needs, ',');
  conditions.push_back(exclusion.cause);
  return conditions;
}

bool applies(const Exclusion& exclusion, const VolumeFeatures& features) {
  return std::ranges::all_of(conditions_of(exclusion), [&](std::string_view condition) {
    return is_met(features, condition);
  });
}

/// Write delegations switch nothing off while the volume has no delegations at all.
bool is_in_force(const Exclusion& exclusion, const VolumeFeatures& features) {
  const auto ends_delegations = [&](const Exclusion& other) {
    return other.feature == "delegations" && applies(other, features);
  };
  return applies(exclusion, features) && (exclusion.cause != "performance.delegations=write" ||
                                          std::ranges::none_of(exclusions, ends_delegations));
}

std::string describe_cause(const Exclusion& exclusion, const Volume& volume) {
  if (!exclusion.clause.empty()) return std::string(exclusion.clause);
  const std::string_view key = subject_of(exclusion.cause);
  std::string value = effective_value(volume, key);
  if (value == "enable" || value == "disable") value = value == "enable" ? "on" : "off";
  return fmt::format("{} is {}", key, value);
}

}  // namespace

std::vector<std::string> exclusion_notes(const VolumeFeatures* before, const VolumeFeatures& after,
                                         std::span<const std::string_view> keys) {
  const auto was_set = [&](std::string_view condition) {
    return std::ranges::find(keys, subject_of(condition)) != keys.end();
  };
  std::map<std::string, std::vector<std::string_view>> by_cause;
  for (const Exclusion& exclusion : exclusions) {
    const bool is_known = before != nullptr && is_in_force(exclusion, *before) &&
                          std::ranges::none_of(conditions_of(exclusion), was_set);
    if (!is_known && is_in_force(exclusion, after))
      by_cause[describe_cause(exclusion, after.volume)].push_back(exclusion.feature);
  }
  std::vector<std::string> notes;
  notes.reserve(by_cause.size());
  for (auto& [cause, titles] : by_cause) {
    const std::string_view last = titles.back();
    titles.pop_back();
    notes.push_back(fmt::format("{}, which switches off {}{}{}.", cause, fmt::join(titles, ", "),
                                titles.empty() ? "" : " and ", last));
  }
  return notes;
}

}  // namespace ashlar
