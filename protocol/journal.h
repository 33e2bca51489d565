// The records of the change journal, and the requests with which a trusted client reads them from
// one brick. protocol/journal/reader.h reads a whole volume. See docs/internals/change-journal.md.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/iatt.h"
#include "core/wire_errno.h"
#include "protocol/keys.h"

namespace ashlar::journal {

/// The operation numbers of IPC. A brick whose journal is off fails them with ENODATA.
inline constexpr std::uint32_t read_ipc = 0x41534a01;    ///< ReadRequest and ReadReply.
inline constexpr std::uint32_t scan_ipc = 0x41534a02;    ///< ScanRequest and ScanReply.
inline constexpr std::uint32_t status_ipc = 0x41534a03;  ///< The reply's xdata has the counters.
constexpr bool is_request(std::uint32_t op) { return op >= read_ipc && op <= status_ipc; }

/// A set of byte ranges of a file.
class Ranges {
 public:
  static constexpr std::uint64_t infinity = std::numeric_limits<std::uint64_t>::max();

  /// Adds the bytes [begin, end).
  void add(std::uint64_t begin, std::uint64_t end);
  void add(const Ranges& other);
  /// The end of each range by its beginning. The ranges neither overlap nor touch.
  const std::map<std::uint64_t, std::uint64_t>& ends() const { return ends_; }
  friend bool operator==(const Ranges&, const Ranges&) = default;

 private:
  std::map<std::uint64_t, std::uint64_t> ends_;
};

/// An object is new, or its attributes, xattrs or data may have changed.
struct ObjectChange {
  Ranges data;               ///< Empty if only attributes or xattrs have changed.
  bool is_migration = true;  ///< Only rebalance has touched the object.

  void merge(const ObjectChange& other) {
    data.add(other.data);
    is_migration = is_migration && other.is_migration;
  }
};
using ObjectChanges = std::map<Gfid, ObjectChange>;

struct Name {
  Gfid parent;
  std::string name;
  friend auto operator<=>(const Name&, const Name&) = default;
};

/// A fop that may have changed what one name leads to, or two names for a rename.
struct NameChange {
  /// `create` includes mknod and symlink. `rename_link` is a link as the first step of a rename.
  enum class Fop : std::uint8_t { create, mkdir, link, rename_link, unlink, rmdir, rename };

  Fop fop = Fop::create;
  Name name;  ///< For a rename, the new name.
  /// For a rename, the old name. For `rename_link`, only its parent. Otherwise empty.
  Name old_name;
  Gfid gfid;                  ///< Null for an unlink and after a failure.
  bool is_directory = false;  ///< The object is known to be a directory.
  Errno error = Errno::ok;    ///< A fop that has failed may still have had an effect.

  /// Heal, rebalance, or a client's own work such as a linkto file, and not a user's request.
  bool is_internal = false;
  std::uint32_t uid = 0;
  std::int32_t pid = 0;
  std::uint64_t client = 0;  ///< Identifies the client process; the same on all bricks.
  std::string host;          ///< The name that the client gives for its host.
  FileTime client_time;      ///< The same on all bricks; zero if the client sends no time.
  FileTime brick_time;
  std::uint32_t brick = 0;  ///< Not stored. The reader sets it to the index of the brick.
};

struct Records {
  std::vector<NameChange> names;  ///< In the order of each brick.
  ObjectChanges objects;
};

/// A place in the journal of one brick. Times are seconds since 1970 by the brick's clock.
struct Cursor {
  /// The changes before this time have been read.
  std::int64_t time_s = 0;
  /// If `journal` is 0, the brick finds the place by `time_s`. The time 0 then means the whole
  /// brick, and `latest_s` the end of the journal.
  std::uint64_t journal = 0, segment = 0, segment_id = 0, offset = 0;
  /// The gaps up to the beginning of this segment have been reported.
  std::uint64_t reported_segment = 0;

  static constexpr std::int64_t latest_s = std::numeric_limits<std::int64_t>::max();
  friend bool operator==(const Cursor&, const Cursor&) = default;
};

struct ReadRequest {
  Cursor cursor;
  std::int64_t until_s = Cursor::latest_s;  ///< Later records are not wanted.
};

struct ReadReply {
  /// Records are missing at the cursor, for the changes from `since_s` to `until_s`.
  struct Gap {
    std::int64_t since_s = 0, until_s = 0;  ///< `since_s` is 0 if anything may have changed.
    /// Where to continue after a scan. It leads again through the records of the changes that a
    /// power loss may have undone.
    Cursor rewound;
  };

  std::string records;  ///< Encoded; see decode_records().
  Cursor cursor;        ///< After the records, or after the gap.
  /// No record is left of a change that was acknowledged before the request.
  bool at_end = false;
  std::optional<Gap> gap;  ///< A reply with a gap has no records.
};

/// A scan visits the directories and then the other objects, each in the order of their gfids. A
/// step of the scan covers the gfids that begin with the same two bytes.
inline constexpr std::uint32_t steps_per_pass = 65536, scan_steps = 2 * steps_per_pass;

struct ScanRequest {
  std::int64_t since_s = 0;
  std::uint32_t first_step = 0, end_step = scan_steps;
};

struct ScanReply {
  std::vector<Gfid> gfids;     ///< All from the pass of the first step.
  std::uint32_t end_step = 0;  ///< The first step that was not made.
};

}  // namespace ashlar::journal
