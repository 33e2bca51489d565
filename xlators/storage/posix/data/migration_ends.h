// Refuses the requests that must not meet a migration (docs/internals/migration.md).
#pragma once

#include "core/runtime/reached.h"
#include "protocol/cluster/migration.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {

/// Implements linkto_writes::not_if_migrating. `target` is resolved, with its attributes.
/// cost  0, or 1 syscall for a file with the mode of a linkto file or of an end of a migration
inline Result<Void> check_not_migrating(const Brick& brick, const Dict& xdata,
                                        const Target& target) {
  if (!xdata.contains(linkto_writes::not_if_migrating)) return Void{};
  constexpr mode_t migration_bits = S_ISVTX | S_ISGID;
  const struct stat& st = target.before();
  if (!is_linkto(st) && (st.st_mode & migration_bits) != migration_bits) return Void{};
  TRY(const bool has_linkto, target.node().has_xattr(names::linkto));
  if (!has_linkto) return Void{};
  reached("a migrating file refuses a request that cannot be repeated");
  return brick.fail(linkto_writes::refused, "the file is migrating, or has migrated");
}

}  // namespace ashlar::posix
