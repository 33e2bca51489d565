// Fills the cache with the replies of ordinary fops.
#pragma once

#include <vector>

#include "cache.h"
#include "change_log.h"
#include "core/xlator.h"

namespace ashlar::delegation {

/// A reply is cached only if its request was sent after the grant, and this client has not changed
/// the object since. All functions suspend. They ask as root; Answers checks permissions.
class Fetcher {
 public:
  Fetcher(Xlator& self, Cache& cache, ChangeLog& log) : self_(self), cache_(cache), log_(log) {}

  /// Passes on a caller's lookup, and caches what it returns.
  Result<Lookup::Reply> look_up(Call& call, Lookup& op);
  /// Fetches the attributes and xattrs of a covered object, unless they are known or cannot be
  /// cached. After a failure they stay unknown, and the caller's own fop gets the error.
  /// cost  0 or 1 round trip
  void fetch_attributes(const Gfid& gfid);
  /// The same for the data of a small file. Waits if another fiber is fetching it.
  /// name  with the name, a lookup reaches only the subvolume that has the file
  void fetch_content(const Gfid& gfid, const std::string& name, bool is_prefetch);
  /// Reads a whole directory, with the gfid of every entry.
  /// errors  again: a name is listed twice, there are too many, or the replicas differ ·
  ///         those of the child
  /// cost    1 round trip, and up to 2 more if it has subdirectories
  Result<std::vector<DirEntry>> read_entries(const Gfid& directory);

 private:
  Result<Void> complete_entries(const InodePtr& directory, std::vector<DirEntry>& entries);
  Result<Void> complete_entry(const InodePtr& directory, DirEntry& entry);
  void read_content(const Gfid& gfid, std::uint64_t size);

  Xlator& self_;
  Cache& cache_;
  ChangeLog& log_;
  Condition fetched_;
};

}  // namespace ashlar::delegation
