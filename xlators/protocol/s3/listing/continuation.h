// Tells a later page of a listing when the listing began, so that it can use cached names.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "core/lane.h"

namespace ashlar::s3 {

/// The continuation token of ListObjectsV2. Any gateway can read it.
struct Continuation {
  FileTime began;
  std::string last_key;

  std::string encode() const;
  static std::optional<Continuation> decode(std::string_view token);
};

/// ListObjects has only the last key, so the gateway remembers the markers that it has returned.
class RecentMarkers {
 public:
  explicit RecentMarkers(Lane& lane) : lane_(lane) {}

  /// marker  includes whatever else identifies the listing
  void remember(const std::string& marker, FileTime began);
  /// Returns when the listing began, if its marker was returned within the last minute.
  std::optional<FileTime> recall(const std::string& marker);

 private:
  void expire();

  Lane& lane_;
  std::map<std::string, FileTime> began_;
  std::deque<std::pair<Nanos, std::string>> by_age_;
};

}  // namespace ashlar::s3
