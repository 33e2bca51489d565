// A bucket's lifecycle rules, and when they remove what (docs/reference/s3-lifecycle.md). Times are
// seconds since 1970.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/result.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

/// How the rules count days.
struct RuleDay {
  /// For tests: the length of a day, with which due times are not rounded. 0 means real days.
  std::int64_t shortened_s = 0;

  /// Returns the first midnight UTC that is at least so many days after the start.
  std::int64_t due_s(std::int64_t start_s, std::int64_t days) const;
};

/// What a filter tests of a version.
struct RuleSubject {
  std::string_view key;
  std::uint64_t size = 0;
  const Fields* tags =
      nullptr;  ///< Null if they are not known yet, in which case any may be there.
};

/// All of its conditions must hold.
struct RuleFilter {
  std::vector<std::string> prefixes;
  Fields tags;
  std::vector<std::uint64_t> greater_than, less_than;  ///< Bounds on the size.

  bool tests_only_key() const { return tags.empty() && greater_than.empty() && less_than.empty(); }
  bool matches(const RuleSubject& subject) const;
};

struct LifecycleRule {
  std::string id;
  RuleFilter filter;
  /// Of the current version.
  std::optional<std::int64_t> days, date_s;
  bool expires_markers = false;
  bool expires_all_versions = false;  ///< The old versions go when `days` make the current one due.
  std::optional<std::int64_t> old_days;
  std::int64_t old_versions_kept = 0;
  std::optional<std::int64_t> upload_days;
};

struct Expiry {
  std::int64_t due_s = 0;
  std::string_view rule_id;
};

/// Each function that returns an Expiry returns the earliest one of all rules, if any applies.
struct Lifecycle {
  /// The rules in the form in which they were sent, each with an ID.
  std::string xml;
  std::vector<LifecycleRule> rules;  ///< Only the enabled ones.

  /// May suspend.
  /// errors  MalformedXML · InvalidArgument · InvalidRequest · NotImplemented: a transition
  static Result<Lifecycle> parse(std::string_view document);

  /// changed_s  the later of the file's mtime and ctime
  std::optional<Expiry> of_current(const RuleSubject& version, std::int64_t changed_s,
                                   RuleDay day) const;
  /// As of_current, for the rules that remove all versions of the key.
  std::optional<Expiry> of_all_versions(const RuleSubject& current, std::int64_t changed_s,
                                        RuleDay day) const;
  /// newer_count  the old versions of the key that are newer, without markers
  std::optional<Expiry> of_old(const RuleSubject& version, std::int64_t since_s,
                               std::size_t newer_count, RuleDay day) const;
  /// For a delete marker with nothing below it.
  /// is_latest  it is the only entry of its key · has_versions  there are versions above it
  std::optional<Expiry> of_marker(std::string_view key, std::int64_t created_s, bool is_latest,
                                  bool has_versions, RuleDay day) const;
  std::optional<Expiry> of_upload(std::string_view key, std::int64_t initiated_s,
                                  RuleDay day) const;

  /// Returns prefixes, of which none begins with another, below which all keys lie whose versions
  /// or markers a rule can remove.
  std::vector<std::string> prefixes_to_walk() const;
};

}  // namespace ashlar::s3
