// Looks up volume options in the generated table, and suggests keys for misspelt ones.
#include "volfiles/volume_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <set>
#include <vector>

#include "volfiles/option_value.h"

namespace ashlar {
namespace {

constexpr auto table = std::to_array<VolumeOption>({
#include "volfiles/volume_options.inc"
});

std::string_view before_dot(std::string_view key) { return key.substr(0, key.find('.')); }

std::string_view after_dot(std::string_view key) {
  const std::size_t dot = key.find('.');
  return dot == std::string_view::npos ? key : key.substr(dot + 1);
}

// Levenshtein: insertions, deletions and substitutions that turn `a` into `b`.
std::size_t distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (std::size_t i = 0; i < a.size(); ++i) {
    std::size_t diagonal = row[0]++;
    for (std::size_t j = 0; j < b.size(); ++j) {
      const std::size_t substituted = diagonal + (a[i] == b[j] ? 0 : 1);
      diagonal = row[j + 1];
      row[j + 1] = std::min({substituted, row[j] + 1, diagonal + 1});
    }
  }
  return row.back();
}

// The candidates nearest to `word`, all at the same distance, in their order.
std::vector<std::string_view> nearest(std::string_view word,
                                      const std::set<std::string_view>& candidates) {
  std::vector<std::string_view> best;
  std::size_t best_distance = 0;
  for (const std::string_view candidate : candidates) {
    const std::size_t d = distance(word, candidate);
    if (!best.empty() && d > best_distance) continue;
    if (!best.empty() && d < best_distance) best.clear();
    best_distance = d;
    best.push_back(candidate);
  }
  return best;
}

// The only default that depends on the volume.
std::optional<std::string_view> default_for(const Volume& volume, const VolumeOption& option) {
  if (option.key == "cluster.quorum-type" &&
      std::ranges::any_of(geometries_of(volume),
                          [](const Geometry& one) { return one.replica >= 3; })) {
    return "auto";
  }
  return option.default_value;
}

const VolumeOption* find_exact(std::string_view key) {
  const auto found = std::ranges::find(table, key, &VolumeOption::key);
  return found == table.end() ? nullptr : &*found;
}

}  // namespace

std::span<const VolumeOption> volume_options() { return table; }

const VolumeOption* find_option(std::string_view key) {
  if (const VolumeOption* option = find_exact(key)) return option;
  const VolumeOption* found = nullptr;
  for (const VolumeOption& option : table) {
    if (after_dot(option.key) != key) continue;
    if (found != nullptr) return nullptr;
    found = &option;
  }
  return found;
}

std::string suggest_option(std::string_view key) {
  // Long keys resemble no option, and computing the distance takes time in their length.
  key = key.substr(0, 256);
  std::set<std::string_view> same_ending;
  for (const VolumeOption& option : table) {
    if (after_dot(option.key) == key) same_ending.insert(option.key);
  }
  if (same_ending.size() > 1) {
    return fmt::format("Did you mean {} or {}?", *same_ending.begin(),
                       *std::next(same_ending.begin()));
  }
  std::set<std::string_view> prefixes;
  for (const VolumeOption& option : table) prefixes.insert(before_dot(option.key));
  const std::string_view prefix = nearest(before_dot(key), prefixes).front();
  std::set<std::string_view> endings;
  for (const VolumeOption& option : table) {
    if (before_dot(option.key) == prefix) endings.insert(after_dot(option.key));
  }
  const std::vector<std::string_view> best = nearest(after_dot(key), endings);
  if (best.size() == 1) return fmt::format("Did you mean {}.{}?", prefix, best[0]);
  return fmt::format("Did you mean {}.{} or ...{}?", prefix, best[0], best[1]);
}

std::string effective_value(const Volume& volume, std::string_view key) {
  if (const auto set = volume.options.find(std::string(key)); set != volume.options.end()) {
    return set->second;
  }
  const VolumeOption* option = find_exact(key);
  return option == nullptr ? std::string() : std::string(default_for(volume, *option).value_or(""));
}

std::vector<std::pair<std::string, std::string>> unstored_access_options(const Volume& volume) {
  std::vector<std::pair<std::string, std::string>> options;
  for (const char* key : {"auth.allow", "server.allow-insecure"})
    if (!volume.options.contains(key)) options.emplace_back(key, effective_value(volume, key));
  if (!is_enabled(volume, "server.allow-insecure") &&
      !volume.options.contains("client.bind-insecure"))
    options.emplace_back("client.bind-insecure", "off");
  return options;
}

bool is_default(const VolumeOption& option, std::string_view value) {
  const std::string_view usual = option.default_value.value_or("off");
  const std::optional<bool> is_on = parse_boolean(value);
  return value == usual || (is_on && is_on == parse_boolean(usual));
}

bool has_explicit_bitrot(const Volume& volume) {
  return volume.options.contains("features.bitrot") && is_enabled(volume, "features.bitrot");
}

bool is_enabled(const Volume& volume, std::string_view key) {
  if (const std::optional<bool> value = parse_boolean(effective_value(volume, key))) return *value;
  const VolumeOption* option = find_exact(key);
  if (option == nullptr) return false;
  return parse_boolean(option->default_value.value_or("")).value_or(false);
}

}  // namespace ashlar
