// A log of entries that survives a crash of the process, but not a power loss.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/log.h"
#include "core/storage/record_file.h"
#include "core/sync.h"

namespace ashlar::name_votes {

/// Appends to one of two preallocated files, so that it works on a full disk. When that file is
/// full, it writes the entries that are still needed to the other one. Nothing is synced.
///
/// The files are either complete or absent. If a write fails, as on a full copy-on-write file
/// system, the log removes them, and creates them again later. A crash in between loses the entries
/// and the ID, as a power loss does.
class RecordLog {
 public:
  using Entries = std::vector<std::string>;

  /// `snapshot` returns the entries that replace all earlier ones. It must not suspend.
  RecordLog(std::function<Entries()> snapshot, const Log& log)
      : snapshot_(std::move(snapshot)), log_(log) {}

  /// Returns the entries. If the files were written under another `cache_epoch`, they may be
  /// incomplete, and the log starts empty with the ID `new_id`. Suspends.
  /// errors  fbig: a file is larger than any real log · those of open(2) and read(2)
  Result<Entries> open(const std::string& path_prefix, const std::string& cache_epoch,
                       std::uint64_t new_id);
  std::uint64_t id() const { return header_.id; }
  /// Whether open() has found no earlier log, not even an outdated one.
  bool is_first() const { return is_first_; }
  void add(std::string entry) { unwritten_.push_back(std::move(entry)); }
  /// Writes all entries that were added. cost  1 syscall, or none. Suspends.
  /// errors  the files can be neither written nor removed
  Result<Void> flush();
  /// Continues under another ID, after open() has failed or has returned unusable entries.
  void start_anew(std::uint64_t new_id) {
    header_.id = new_id;
    state_ = State::incomplete;
  }

 private:
  struct Header {
    std::uint64_t id = 0;
    std::uint64_t generation = 0;  ///< Selects the file, and is a part of each entry's checksum.
    std::uint64_t epoch_digest = 0;
  };

  enum class State : std::uint8_t { opened, complete, incomplete, absent };

  Result<std::vector<std::byte>> open_file(std::size_t number);
  Result<Void> remove_files();
  std::string frame(const Entries& entries, std::uint64_t generation) const;
  Entries parse(std::string_view bytes) const;
  Errno write(std::uint64_t generation, std::size_t offset, std::string_view bytes) const;
  Errno rewrite();
  Errno store(const Entries& added);

  const std::function<Entries()> snapshot_;
  const Log& log_;
  std::array<std::optional<RecordFile>, 2> files_;
  std::vector<std::string> paths_;
  Header header_;
  Entries unwritten_;
  std::size_t end_ = 0, limit_ = 0;
  bool is_first_ = false;
  State state_ = State::opened;
  Nanos recreate_at_{0};
  Mutex writing_;
};

}  // namespace ashlar::name_votes
