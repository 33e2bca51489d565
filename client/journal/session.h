// The files of glusterfind: the state of a session, and output that appears only when complete.
#pragma once

#include <cstdint>
#include <cstdio>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "core/result.h"
#include "core/storage/files.h"
#include "protocol/journal/reader.h"

namespace ashlar::journal {

inline constexpr std::string_view sessions_directory = "/var/lib/glusterd/glusterfind";

/// Replaces percent signs, spaces and newlines with %25, %20 and %0A.
std::string escape_path(std::string_view path);

/// Writes a file under a temporary name. A device or a pipe is written directly.
class NewFile {
 public:
  explicit NewFile(const std::string& path);
  ~NewFile();
  NewFile(const NewFile&) = delete;
  NewFile& operator=(const NewFile&) = delete;

  Result<Void> write(std::string_view text);
  /// Gives the file its name, durably.
  Result<Void> commit();

 private:
  std::unexpected<Error> failure(Errno code) const;

  std::string path_, temporary_;
  std::FILE* file_ = nullptr;
  Errno open_error_ = Errno::ok;
};

struct SessionState {
  std::int64_t time_s = 0;
  Position position;
  /// The names in the backup's root. Not known for a session that GlusterFS has created.
  std::optional<std::set<std::string>> top_names;
};

/// The directory SESSION/VOLUME. `status` has the time, as with GlusterFS, and `position` the rest.
/// From `pre` to `post`, the next state is in two files with the suffix `.pre`.
class Session {
 public:
  Session(std::string_view name, std::string_view volume);

  bool exists() const;
  bool has_next() const;
  /// Creates the directory, and excludes other commands for as long as this object lives.
  Result<Void> lock();
  Result<SessionState> load() const;
  Result<Void> store_next(const SessionState& state) const;
  /// Makes the next state the current one.
  Result<Void> advance() const;
  Result<Void> remove() const;

 private:
  const std::string directory_;
  Descriptor lock_;
};

}  // namespace ashlar::journal
