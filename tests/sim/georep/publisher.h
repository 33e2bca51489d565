// Publisher: an application that only ever shows whole files under their final names.
#pragma once

#include <cstdint>
#include <string>

#include "core/graph.h"
#include "core/runtime/random_stream.h"

namespace ashlar::sim {

/// The contents of a file show whether it is whole. All members suspend.
class Publisher {
 public:
  explicit Publisher(RandomStream& random) : random_(random) {}

  /// Replaces files by rename, and adds one under a new name.
  /// is_slow  it pauses, so that a worker sees the temporary files while they are written
  Result<Void> publish_files(Graph& client, bool is_slow);
  /// Replaces a directory with another, and removes the old one.
  Result<Void> publish_directory(Graph& client);
  /// Overwrites one file in place.
  Result<Void> edit(Graph& client);

  /// Fails if a replaced file is missing, or a published file is not whole.
  /// is_directory_parked  the directory may be in the middle of its replacement
  Result<Void> check(Graph& client, bool is_directory_parked) const;
  /// Fails if the file that edit() writes is not whole.
  static Result<Void> check_edited(Graph& client);

 private:
  Result<Void> write(Graph& client, const Loc& loc, bool is_slow);

  RandomStream& random_;
  std::uint64_t versions_ = 0, added_ = 0;
};

}  // namespace ashlar::sim
