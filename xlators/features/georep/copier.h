// Copier: makes the data and the attributes of one object equal on the secondary.
#pragma once

#include <cstdint>
#include <string_view>

#include "xlators/features/georep/site.h"

namespace ashlar::georep {

/// False for the xattrs that describe how one volume stores the object.
bool is_copied_xattr(std::string_view name);

class Copier {
 public:
  Copier(Site& primary, Site& secondary) : primary_(primary), secondary_(secondary) {}

  /// Copies the chunks in `ranges` that differ, then the size, attributes and xattrs, and syncs the
  /// object. Suspends.
  /// source, target  the attributes on both sites, which were read after the changes in `ranges`
  Result<Void> copy(const Iatt& source, const Iatt& target, Ranges ranges);

  std::uint64_t bytes_sent() const { return bytes_sent_; }

 private:
  struct Files {
    FdPtr source, target;
    std::uint64_t target_bytes = 0;
  };
  Result<Void> copy_data(const Iatt& source, const Iatt& target, const Ranges& ranges);
  Result<bool> copy_window(const Files& files, std::uint64_t offset, std::size_t size);
  std::uint64_t skip_holes(const Files& files, std::uint64_t offset);
  Result<Void> copy_xattrs(const Iatt& object);

  Site& primary_;
  Site& secondary_;
  Semaphore large_windows_{16};  // bounds the memory
  std::uint64_t bytes_sent_ = 0;
};

}  // namespace ashlar::georep
