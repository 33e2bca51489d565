// The retention and the legal hold of a version, and a bucket's default retention
// (docs/reference/s3-object-lock.md). The functions that read XML may suspend.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/iatt.h"
#include "core/result.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

enum class RetentionMode : std::uint8_t { governance, compliance };

struct Retention {
  RetentionMode mode = RetentionMode::governance;
  FileTime until;

  /// Returns nothing for an empty document, which removes a retention.
  /// errors  MalformedXML · InvalidArgument: the date is past, or only one of both is given
  static Result<std::optional<Retention>> from_xml(std::string_view document, FileTime now);
  std::string to_xml() const;
  /// Adds the headers with which requests and replies carry it.
  void add_to(Fields& headers) const;
  friend bool operator==(const Retention&, const Retention&) = default;
};

/// errors  MalformedXML
Result<bool> legal_hold_from_xml(std::string_view document);
std::string legal_hold_to_xml(bool is_on);
void add_legal_hold(Fields& headers, bool is_on);

/// The retention of the uploads that ask for none.
struct DefaultRetention {
  RetentionMode mode = RetentionMode::governance;
  std::int64_t period = 0;
  bool is_in_years = false;  ///< Otherwise the period is in days.

  /// Reads an ObjectLockConfiguration, which need not have a default.
  /// errors  MalformedXML · InvalidRetentionPeriod
  static Result<std::optional<DefaultRetention>> from_xml(std::string_view document);
  static std::string to_xml(const std::optional<DefaultRetention>& retention);
  Retention starting_at(FileTime now) const;
  friend bool operator==(const DefaultRetention&, const DefaultRetention&) = default;
};

struct ObjectLock {
  std::optional<Retention> retention;
  std::optional<bool> is_held;  ///< Missing unless a legal hold was ever set or lifted.

  /// Reads the x-amz-object-lock-* headers. errors  InvalidArgument
  static Result<ObjectLock> from_headers(const Fields& headers, FileTime now);
  /// A value that does not decode is the strongest lock.
  static ObjectLock from_xattr(std::optional<std::string_view> xattr);
  /// Returns nothing if it is empty.
  std::optional<std::string> to_xattr() const;

  /// Decides whether `wanted` may replace the retention. Returns the end of the retention in
  /// seconds since 1970 if the change is permitted only because that time has passed.
  /// errors  AccessDenied
  Result<std::optional<std::int64_t>> check_retention(const std::optional<Retention>& wanted,
                                                      FileTime now, bool bypasses_governance) const;
  /// As check_retention, for the removal of the version.
  Result<std::optional<std::int64_t>> check_removal(FileTime now, bool bypasses_governance) const;

  friend bool operator==(const ObjectLock&, const ObjectLock&) = default;
};

}  // namespace ashlar::s3
