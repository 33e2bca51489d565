// The versions of one key, as they follow from its file and from the names in its history directory
// (docs/internals/s3-versions.md). No stored pointer says which version is the latest.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "xlators/protocol/s3/model/metadata.h"

namespace ashlar::s3 {

inline constexpr std::string_view null_id = "null";
inline constexpr std::size_t versions_max = 100'000;
inline constexpr std::int64_t second_ns = 1'000'000'000;

/// Returns nanoseconds since 1970, within the range that the name of an entry can have.
std::int64_t to_nanoseconds(FileTime time);
/// Returns the ID of a version that is not the null version. It changes with the file's data.
std::string digest_id(const Gfid& gfid, std::uint64_t size, FileTime mtime);
bool is_digest_id(std::string_view text);
/// Returns the ID of a key's current version. xattr  the file's metadata
std::string current_version_id(const Iatt& stat, std::optional<std::string_view> xattr);

/// A version of an object, or a delete marker.
struct Version {
  /// Of its entry in the history. Empty for the current file and for an implied marker.
  std::string name;
  std::int64_t order_ns = 0;  ///< Newer versions have higher values.
  std::int64_t since_ns = 0;  ///< When an old version stopped being current.
  bool is_marker = false;
  /// The newest version for which this is true has the ID "null", and any other has `digest`.
  bool may_be_null = false;
  std::string digest;
  Iatt stat;  ///< Not valid for an implied marker.
  bool has_acl = false;
  ObjectMetadata metadata;  ///< Only what a listing shows.

  /// stat  of a regular file
  static Version of_file(const Iatt& stat, std::optional<std::string_view> xattr);
  /// Returns nothing unless the name is that of an old version or of a marker.
  static std::optional<Version> of_entry(std::string_view name, const Iatt& stat,
                                         std::optional<std::string_view> xattr);
  static Version marker(std::int64_t order_ns, bool is_null);
  /// Returns the entry that the current version becomes when it is replaced or deleted.
  Version retired(std::int64_t now_ns) const;

  bool is_current() const { return name.empty() && !is_marker; }
};

/// Each change invalidates all pointers to versions.
class History {
 public:
  History() = default;
  /// entries  those of the history directory, in any order
  History(std::optional<Version> current, std::deque<Version> entries, std::int64_t now_ns);

  /// The newest first. They begin with the current file or an implied marker, if there is one.
  const std::deque<Version>& versions() const { return versions_; }
  /// The names of the entries that an interrupted request has left. They are second names of
  /// versions.
  const std::vector<std::string>& surplus() const { return surplus_; }
  /// These two return null if there is no such version.
  const Version* current() const;
  const Version* find(std::string_view id) const;
  /// version  an element of versions()
  std::string_view id_of(const Version& version) const;
  std::int64_t highest_order_ns() const { return versions_.empty() ? 0 : versions_[0].order_ns; }

  void set_current(std::optional<Version> current);
  /// The entry must be newer than all others.
  void add_entry(Version entry);
  void remove_entry(std::string_view name);
  void forget_surplus() { surplus_.clear(); }

 private:
  /// Removes the version that is no entry from versions_, and returns it if it is the current file.
  std::optional<Version> take_latest();
  void put_latest(std::optional<Version> current);

  std::deque<Version> versions_;
  std::vector<std::string> surplus_;
  std::int64_t now_ns_ = 0;
};

}  // namespace ashlar::s3
