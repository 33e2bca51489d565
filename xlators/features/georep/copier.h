// Copier: makes the data and the attributes of one object equal on the secondary.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "xlators/features/georep/site.h"
#include "xlators/features/georep/source.h"

namespace ashlar::georep {

/// Whether the object or the name itself is too large for a volume, so that waiting does not help.
bool exceeds_limit(const Error& error);

struct Copied {
  std::optional<Error> omission = {};  ///< Why some xattrs are missing. All else is copied.
};

class Copier {
 public:
  using BeforeWrite = std::function<Result<Void>()>;

  Copier(Site& primary, Site& secondary) : primary_(primary), secondary_(secondary) {}

  /// Copies the chunks in `ranges` that differ, then the size, attributes and xattrs, and syncs the
  /// object. Suspends.
  /// source, target  the object on both sites, as it was after the changes in `ranges`
  /// before_write    is called before each change of the data or the size
  /// was_interrupted an earlier copy may have ended within a write
  Result<Copied> copy(const Source& source, const Iatt& target, Ranges ranges,
                      const BeforeWrite& before_write, bool was_interrupted);

  std::uint64_t bytes_sent() const { return bytes_sent_; }

 private:
  struct Files {
    FdPtr source, target;
    std::uint64_t target_bytes = 0;
    const BeforeWrite& before_write;
    bool was_interrupted = false;
  };
  Result<Void> copy_data(const Files& files, const Iatt& source, const Iatt& target,
                         const Ranges& ranges);
  Result<bool> copy_window(const Files& files, std::uint64_t offset, std::size_t size);
  std::uint64_t skip_holes(const Files& files, std::uint64_t offset);
  Result<Copied> copy_xattrs(const Source& source);
  Result<Void> set_xattrs(const Loc& loc, const Dict& xattrs);

  Site& primary_;
  Site& secondary_;
  Semaphore large_windows_{16};  // bounds the memory
  std::uint64_t bytes_sent_ = 0;
};

}  // namespace ashlar::georep
