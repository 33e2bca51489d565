// Short-circuit reads: reading a brick's file directly (docs/internals/local-transport.md).
#pragma once

#include <sys/types.h>

#include <optional>
#include <span>

#include "core/fops.h"
#include "core/lane.h"
#include "core/pace.h"

namespace ashlar::client {

/// Reads one file of a brick on this host without a request to the brick.
class LocalReader {
 public:
  /// Takes ownership of the descriptors: of the file, and of its checksum file or -1. `pace`
  /// measures the brick's disk and must outlive the reader.
  LocalReader(int descriptor, int sums_descriptor, bool is_direct, Pace& pace, Nanos good_until);
  ~LocalReader();
  LocalReader(const LocalReader&) = delete;
  LocalReader& operator=(const LocalReader&) = delete;

  bool is_good(Nanos now) const { return now < good_until_; }
  void expire() { good_until_ = Nanos(0); }
  /// The reply has no attributes. An empty result means that the caller must read through the
  /// brick: the data could not be verified, or the read failed, the file is migrating or has
  /// checksums and a new length, after which the reader is no longer good. Suspends.
  /// cost  2 system calls from the page cache; else 1 more, in the pool unless the disk is fast;
  ///       1 more with checksums
  /// may_wait  if false, the result is also empty unless the disk is certainly not needed
  std::optional<Read::Reply> read(const Read& op, Priority priority, bool may_wait);

 private:
  bool is_intact(std::span<const std::byte> data, const Read& op) const;

  const int descriptor_, sums_descriptor_;
  const off_t checked_length_;  ///< With checksums: the length when the brick handed the file over.
  const bool is_direct_;
  Pace& pace_;
  Nanos good_until_;
};

}  // namespace ashlar::client
