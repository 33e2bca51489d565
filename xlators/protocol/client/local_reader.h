#pragma once

#include <optional>

#include "core/fops.h"
#include "core/lane.h"
#include "core/pace.h"

namespace ashlar::client {

/// Reads a file of a brick on this host without asking the brick.   source docs/internals/local-transport.md
class LocalReader {
 public:
  /// Takes the descriptor. `pace`: of the brick's disk; outlives it.
  LocalReader(int descriptor, bool is_direct, Pace& pace, Nanos good_until);
  ~LocalReader();
  LocalReader(const LocalReader&) = delete;
  LocalReader& operator=(const LocalReader&) = delete;

  bool is_good(Nanos now) const { return now < good_until_; }
  /// The reply has no attributes. Nothing: the brick must be asked, which tells what is wrong, or
  /// where the file has gone. Suspends.
  /// cost  from the page cache 2 system calls; else 1 more, in the pool unless the disk is quick
  std::optional<Read::Reply> read(const Read& op, Priority priority);

 private:
  const int descriptor_;
  const bool is_direct_;
  Pace& pace_;
  const Nanos good_until_;
};

}  // namespace ashlar::client
