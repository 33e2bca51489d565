// What the special forms of a listing return (docs/internals/protocol-extensions.md).
#pragma once

#include <dirent.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/fiber.h"
#include "core/fops.h"
#include "core/text/text_parts.h"
#include "protocol/keys.h"

namespace ashlar::listing_keys {

/// What a digest covers: the names of the entries, or also the sizes of the regular files.
enum class Digest : std::uint8_t { names = 1, names_and_sizes = 2 };

}  // namespace ashlar::listing_keys

// A READDIR for the next few names of a large directory, in the order of S3's keys. See
// docs/internals/s3.md.
namespace ashlar::sorted_window {

/// The name, with a slash after that of a directory. Sort keys compare as bytes.
inline std::string sort_key(const DirEntry& entry) {
  return entry.d_type == DT_DIR ? entry.name + '/' : entry.name;
}

}  // namespace ashlar::sorted_window

// Lets a listing learn which names a migration has removed from a brick while the listing was in
// progress (docs/internals/distribution.md).
namespace ashlar::removed_names {

/// Times are ages, so the clocks of the brick and the client need not agree.
struct Report {
  struct Removal {
    Nanos age{0};
    std::string name;
  };
  /// How far back `removals` is complete. It is less than the requested period if the brick has
  /// started since, or has forgotten some names.
  Nanos period{0};
  std::vector<Removal> removals;

  /// The period, then each age and name. Each of these fields ends with a slash.
  std::string encode() const {
    std::string text = std::to_string(period.count()) + '/';
    for (const Removal& removal : removals)
      text.append(std::to_string(removal.age.count())).append("/").append(removal.name) += '/';
    return text;
  }

  /// Returns nothing if the text is damaged.
  static std::optional<Report> decode(std::string_view text) {
    const auto read_field = [&](std::string_view& field) {
      const std::size_t end = text.find('/');
      if (end == 0 || end == std::string_view::npos) return false;
      field = text.substr(0, end);
      text.remove_prefix(end + 1);
      return true;
    };
    const auto read_time = [&](Nanos& time) {
      std::string_view field;
      std::int64_t count = 0;
      if (!read_field(field) || !parse_whole(field, count)) return false;
      time = Nanos(count);
      return true;
    };
    Report report;
    if (!read_time(report.period)) return std::nullopt;
    while (!text.empty()) {
      Nanos age{0};
      std::string_view name;
      if (!read_time(age) || !read_field(name)) return std::nullopt;
      report.removals.push_back({.age = age, .name = std::string(name)});
    }
    return report;
  }
};

}  // namespace ashlar::removed_names
