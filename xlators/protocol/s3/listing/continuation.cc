// Continuation tokens and remembered markers.
#include "xlators/protocol/s3/listing/continuation.h"

#include <fmt/core.h>

#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {

std::string Continuation::encode() const {
  return to_base64(fmt::format("{:016x}{:08x}{}", began.sec, began.nsec, last_key));
}

std::optional<Continuation> Continuation::decode(std::string_view token) {
  const std::string text = from_base64(token).value_or("");
  if (text.size() <= 24) return {};
  const auto sec = parse_number(text.substr(0, 16), 16),
             nsec = parse_number(text.substr(16, 8), 16);
  if (!sec || !nsec) return {};
  return Continuation{{static_cast<std::int64_t>(*sec), static_cast<std::uint32_t>(*nsec)},
                      text.substr(24)};
}

void RecentMarkers::remember(const std::string& marker, FileTime began) {
  expire();
  // If two listings have reached the same marker, the later beginning is right for both.
  const auto [entry, is_new] = began_.emplace(marker, began);
  entry->second = std::max(entry->second, began);
  if (is_new) by_age_.emplace_back(lane_.now(), marker);
}

std::optional<FileTime> RecentMarkers::recall(const std::string& marker) {
  expire();
  const auto found = began_.find(marker);
  if (found == began_.end()) return {};
  return found->second;
}

void RecentMarkers::expire() {
  constexpr std::size_t markers_max = 4096;
  while (!by_age_.empty() && (by_age_.size() > markers_max ||
                              by_age_.front().first + std::chrono::minutes(1) < lane_.now())) {
    began_.erase(by_age_.front().second);
    by_age_.pop_front();
  }
}

}  // namespace ashlar::s3
