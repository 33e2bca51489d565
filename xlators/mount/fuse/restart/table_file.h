// The file in which a client records the nodeids, handles and locks that the kernel knows. See
// docs/internals/client-restart.md.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <memory>
#include <vector>

#include "core/gfid.h"
#include "core/storage/files.h"

namespace ashlar::fuse {

/// The version of the files `table` and `stop`. A client must read that of the release before it.
inline constexpr std::uint32_t table_format = 1;

// Every record has 64 bytes. It begins with its kind, which is 0 in a free slot.

/// The first record.
struct TableHeader {
  static constexpr std::uint32_t is_stopped = 1;  ///< The file `stop` belongs to this table.
  static constexpr std::uint32_t is_held = 2;     ///< A holder has asked for the descriptor.
  /// The graph acknowledges changes whose loss no handle could report.
  static constexpr std::uint32_t may_lose_closed_files = 4;
  static constexpr std::uint32_t is_incomplete = 8;  ///< The file could not grow.

  std::uint32_t format = table_format, flags = 0;
  std::uint64_t generation = 0;  ///< The highest that any node has had.
  std::array<std::uint64_t, 6> unused{};
};

struct NodeRow {
  static constexpr std::uint32_t own_kind = 1;
  static constexpr std::uint32_t is_aux_dir = 1, is_root_alias = 2, has_setid = 4, is_dirty = 8,
                                 has_lost_writes = 16;

  std::uint32_t kind = own_kind, flags = 0;
  std::uint64_t id = 0, generation = 0, nlookup = 0;
  Gfid gfid;
  std::uint64_t type = 0, unused = 0;
};

struct HandleRow {
  static constexpr std::uint32_t own_kind = 2;
  static constexpr std::uint32_t is_dir = 1, was_flushed = 2, writes_directly = 4,
                                 has_lost_writes = 8, awaits_brick = 16;

  std::uint32_t kind = own_kind, flags = 0;
  std::uint64_t id = 0, node = 0;
  std::int32_t open_flags = 0, pid = 0;
  Errno broken = Errno::ok, write_error = Errno::ok;
  std::array<std::uint64_t, 3> unused{};
};

struct LockRow {
  static constexpr std::uint32_t own_kind = 3;

  std::uint32_t kind = own_kind, type = 0;
  std::uint64_t node = 0, handle = 0, owner = 0;
  std::int64_t start = 0, end = 0;
  std::uint64_t pid = 0, unused = 0;
};

/// A mapped array of records. An update is a few stores without a system call, and the process may
/// be killed between any two of them: a new record becomes valid with its last store, and the words
/// of an existing record are independent of each other.
class TableFile {
 public:
  /// The place of a record; 0 means none.
  using Place = std::uint32_t;

  /// Creates an empty table under a temporary name in the open `directory`. Blocks.
  static Result<std::unique_ptr<TableFile>> create(int directory);
  ~TableFile();
  TableFile(const TableFile&) = delete;
  TableFile& operator=(const TableFile&) = delete;

  /// Replaces the directory's table with this one. Blocks.
  /// errors  nospc: a record did not fit · those of rename(2)
  Result<Void> publish(int directory) const;

  /// Overwrites the record at `place`, or adds it and sets `place` if that is 0. If the file cannot
  /// grow, the header gets the flag `is_incomplete` instead.
  template <class Row>
  void store(Place& place, const Row& row) {
    if (place == 0) place = allocate();
    if (place != 0) write(place, std::bit_cast<Words>(row));
  }
  /// Frees the place, unless it is 0, and sets it to 0.
  void erase(Place& place);
  void set_flag(std::uint32_t flag, bool is_set);
  void set_generation(std::uint64_t generation);

 private:
  using Words = std::array<std::uint64_t, 8>;

  explicit TableFile(Descriptor file) : file_(std::move(file)) {}
  Errno grow();
  Place allocate();
  void write(Place place, const Words& words);

  Descriptor file_;
  Words* records_ = nullptr;
  std::size_t capacity_ = 0;
  Place used_ = 1;
  std::vector<Place> free_;
  TableHeader header_;
};

struct TableContents {
  TableHeader header;
  std::vector<NodeRow> nodes;
  std::vector<HandleRow> handles;
  std::vector<LockRow> locks;
};

/// Reads the table in the open `directory`. Blocks.
/// errors  mount_control::not_resumable: it is missing, incomplete or damaged · proto: it has a
///         newer format · those of read(2)
Result<TableContents> read_table(int directory);

/// Returns a file of the open `directory`. Blocks.
Result<std::string> read_state_file(int directory, const char* name);

}  // namespace ashlar::fuse
