// Computes the names and gfids of objects in the trash, and compares paths.
#include "names.h"

#include <limits.h>
#include <xxhash.h>

#include <algorithm>
#include <ranges>

#include "core/text/text_parts.h"
#include "core/text/units.h"

namespace ashlar::trash {

std::string kept_name(std::string_view name, FileTime when, unsigned attempt) {
  std::string tail = units::local_time_text(when.sec, "_%Y-%m-%d_%H%M%S");
  if (attempt > 0) tail += "_" + std::to_string(attempt + 1);
  return std::string(name.substr(0, NAME_MAX - tail.size())) + tail;
}

Gfid gfid_of(std::string_view path) {
  return Gfid::from_random(XXH64(path.data(), path.size(), 0), XXH64(path.data(), path.size(), 1));
}

bool is_within(std::string_view path, std::string_view folder) {
  const std::vector<std::string_view> parts = nonempty_parts(path, '/'),
                                      prefix = nonempty_parts(folder, '/');
  return !prefix.empty() && std::ranges::mismatch(parts, prefix).in2 == prefix.end();
}

bool is_within_any(std::string_view path, std::string_view folders) {
  return std::ranges::any_of(std::views::split(folders, ','), [&](const auto folder) {
    return is_within(path, std::string_view(folder.begin(), folder.end()));
  });
}

}  // namespace ashlar::trash
