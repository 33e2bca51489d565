// Decides when to acquire and when to return the delegation of a directory.
#pragma once

#include <cstdint>
#include <set>
#include <unordered_map>

#include "cache.h"
#include "core/xlator.h"
#include "deferred_opens.h"
#include "fetcher.h"
#include "leases.h"

namespace ashlar::delegation {

enum class Mode : std::uint8_t { off, read };

class Directories {
 public:
  Directories(Xlator& self, Nursery& nursery, Cache& cache, Fetcher& fetcher, DeferredOpens& opens);

  Leases& leases() { return leases_; }
  Mode mode() const { return mode_; }
  void set_mode(Mode mode);

  /// Acquires and lists the directory, unless that is done or was refused recently. Suspends.
  /// cost  1 round trip, and that of Fetcher::read_entries
  void acquire(const Gfid& gfid, std::size_t limit = entries_max);
  /// Whether acquire() would send anything.
  bool may_acquire(const Gfid& gfid) const;
  /// Lists a delegated directory again. Suspends.
  void list_again(const Gfid& gfid);
  /// A lookup in the directory had to go to the bricks. After several, acquires it in the
  /// background.
  void count_miss(const Gfid& gfid);

  /// Registers the delegation of a directory that this client is about to create. Returns 0 if it
  /// is not worth asking for.
  Id expect_new(const Gfid& parent, const Gfid& gfid);
  /// Sends its ACQUIRE, which needs no listing. Suspends.
  bool acquire_new(Id id, const Loc& name, const Gfid& gfid);

  /// Removes the directory from the cache at once, and returns its delegation as soon as nothing
  /// relies on it.
  void drop(const Gfid& gfid);
  void drop_all();
  /// Drops directories until the cache is within its capacity.
  void trim();

  void dump(StateDump& out) const;

 private:
  /// Of a directory that is not delegated.
  struct History {
    std::uint32_t misses = 0;
    Nanos pause{0}, paused_until = Nanos::min();
  };

  History& history_of(const Gfid& gfid);
  void pause(const Gfid& gfid);
  Directory& add(const Gfid& gfid);
  bool list(Id id);
  void set_idle(Id id);
  bool recalled(Id id, bool is_contended);
  void drop_expired();

  Xlator& self_;
  Nursery& nursery_;
  const Log log_;
  Cache& cache_;
  Fetcher& fetcher_;
  DeferredOpens& opens_;
  Leases leases_;
  Mode mode_ = Mode::off;
  std::unordered_map<Gfid, History, GfidHash> histories_;
  std::set<Id> returning_;  ///< Dropped, but still needed on the bricks.
  Nanos last_mkdir_ = Nanos::min();
  bool has_expiry_timer_ = false;
  Condition idle_;
  std::uint64_t grants_ = 0, refusals_ = 0, recalls_ = 0;
};

}  // namespace ashlar::delegation
