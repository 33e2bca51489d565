// Fills the cache with the replies of ordinary fops.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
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
  /// Fetches the target of a symbolic link. After a failure it stays unknown.
  void fetch_target(const Gfid& gfid);

  /// A whole directory, as the cluster translators have listed it.
  struct Pages {
    Tick sent = 0;
    /// errors  again: there are too many, the replicas differ, or the ACQUIRE was refused ·
    ///         those of the child
    Result<std::vector<DirEntry>> entries;
    /// The attributes and xattrs of the directory itself, if they came with the listing.
    std::optional<Lookup::Reply> directory;
    /// Only one long listing is in memory at a time, because the cache's size does not cover it.
    std::unique_lock<Mutex> turn = {};
  };
  /// limit       the most entries that the caller accepts
  /// acquire     the keys of an ACQUIRE that is attached to the listing
  /// is_refused  ends such a listing early
  /// cost        1 round trip for each page
  Pages read_pages(const Gfid& directory, std::size_t limit, const Dict& acquire = {},
                   const std::function<bool()>& is_refused = {});
  /// Returns the entries, each with its gfid.
  /// errors  again: a name is listed twice · those of the pages and of the child
  /// cost    up to 2 round trips if there are subdirectories
  Result<std::vector<DirEntry>> complete(const Gfid& directory, Pages pages);

 private:
  Result<Void> append_pages(const Readdirp& first, std::size_t limit,
                            const std::function<bool()>& is_refused, Pages& pages);
  Result<Void> complete_entries(const InodePtr& directory, std::vector<DirEntry>& entries);
  Result<Void> complete_entry(const InodePtr& directory, DirEntry& entry);
  void read_content(const Gfid& gfid, std::uint64_t size);

  Xlator& self_;
  Cache& cache_;
  ChangeLog& log_;
  Condition fetched_;
  Mutex long_listing_;
};

}  // namespace ashlar::delegation
