// Decides when to acquire and when to return the delegation of a directory.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>

#include "cache.h"
#include "core/xlator.h"
#include "deferred_opens.h"
#include "fetcher.h"
#include "leases.h"
#include "protocol/brick/disk_waits.h"

namespace ashlar::delegation {

enum class Mode : std::uint8_t { off, read, write };

class Directories {
 public:
  Directories(Xlator& self, Nursery& nursery, Cache& cache, Fetcher& fetcher, DeferredOpens& opens,
              ChangeLog& changes, std::function<void(const Event&)> send_upcall);

  Leases& leases() { return leases_; }
  Mode mode() const { return mode_; }
  void set_mode(Mode mode);
  /// For a program that has a cache of its own. A brick reports the changes of an object only for
  /// some time after a request for it, and it does not see the requests that a delegation answers.
  /// So the end of a delegation invalidates all that it has covered.
  void set_sends_upcalls(bool sends_upcalls);

  /// Acquires and lists the directory, unless that is done or was refused recently. Suspends.
  /// limit  the most entries on one brick; above unlisted_entries_max it counts only while a
  ///        program lists the directory
  /// cost   that of the Fetcher's listing
  void acquire(const Gfid& gfid, std::size_t limit = entries_max);
  /// As acquire(), for a program that begins a listing. An attempt that is under way may have a
  /// lower limit, so it is awaited first.
  void acquire_for_listing(const Gfid& gfid);
  /// A program reads entries of the directory.
  void record_listing(const Gfid& gfid) { history_of(gfid).listed_at = self_.lane().now(); }
  /// Whether acquire() would send anything.
  bool may_acquire(const Gfid& gfid) const;
  /// Precedes a change that could be logged. From the second change of a series on, it acquires the
  /// directory or upgrades its delegation. Suspends.
  void acquire_for_writing(const Gfid& gfid);
  /// Whether upgrade() would send anything.
  bool may_upgrade(const Directory& directory) const;
  /// Turns a read delegation into a write delegation. Suspends; cost  1 round trip
  void upgrade(const Gfid& gfid);
  /// Lists a delegated directory again. Suspends.
  void list_again(const Gfid& gfid);
  /// A lookup in the directory had to go to the bricks. After several, acquires it in the
  /// background. While the client misses often, one is enough for a small directory.
  void count_miss(const Gfid& gfid);
  /// Takes note if the reply to a lookup says that the brick waits for its disk.
  void record_disk_wait(const Dict& reply) { disk_waits_.read(reply, self_.lane().now()); }
  /// Waits briefly if an earlier miss is acquiring the directory as a small one. Suspends then.
  void wait_for_short_listing(const Gfid& gfid);

  /// A lookup on the bricks has found the directory in `parent`.
  void found_in(const Gfid& gfid, const Gfid& parent) { history_of(gfid).parent = parent; }
  /// Acquires the small directories on the path to this one, in the background.
  void acquire_ancestors(const Gfid& gfid);

  /// Registers the delegation of a directory that this client is about to create. Returns 0 if it
  /// is not worth asking for.
  Id expect_new(const Gfid& parent, const Gfid& gfid);
  /// This client is adding a name to the directory.
  void record_new_entry(const Gfid& directory);
  /// Runs `send`, which sends `op`. The ACQUIRE needs no listing. It is attached to `op`.
  /// Suspends.
  bool acquire_new(Id id, Mkdir& op, bool is_write, const std::function<void()>& send);
  /// Holds a directory whose mkdir is being logged. Other clients can reach it only through its
  /// parent, whose write delegation protects it until the returned function has acquired it.
  decltype(Record::acquire) hold_logged(const Gfid& gfid);

  /// Adds the hint that the object's replicas agree to a request, if a delegation shows that.
  void add_agreement(const Gfid& object, Dict& xdata) const;

  /// Removes the directory from the cache at once, and returns its delegation as soon as nothing
  /// relies on it.
  void drop(const Gfid& gfid);
  void drop_all();
  /// Drops directories until the cache is within its capacity.
  void trim();

  void dump(StateDump& out) const;

 private:
  /// Clients that share a busy directory must not take turns acquiring it.
  struct Pause {
    Nanos length{0}, until = Nanos::min();
    void extend(Nanos now);
  };
  struct History {
    std::uint32_t misses = 0;
    bool has_tried_short_listing = false;
    Pause read, write;
    Pause unlisted;  ///< Does not apply while a program lists the directory.
    Nanos listed_at = Nanos::min();
    Gfid parent;
    /// Set while the directory is empty, if this client has created it.
    enum class New : std::uint8_t { no, delegated, not_delegated } is_new = New::no;
  };
  static constexpr std::uint32_t empty_allowed_min = 8, empty_allowed_max = 1024;

  History& history_of(const Gfid& gfid);
  bool is_being_listed(const Gfid& gfid) const;
  void pause(const Gfid& gfid, Pause History::* kind = &History::read);
  /// The size up to which the directory may be cached now.
  std::size_t size_limit(const Gfid& gfid) const;
  void forget_misses(const Gfid& gfid);
  bool count_miss_of_client();
  void begin_short_listing(const Gfid& gfid);
  void list_siblings(const Gfid& gfid);
  bool wants_write(const Gfid& gfid) const;
  /// listed  if not null, the ACQUIRE may be attached to a listing, which is then stored here
  bool request(Id id, const Gfid& gfid, std::size_t limit, bool is_write,
               std::optional<Fetcher::Pages>* listed = nullptr);
  void wait_until_idle(const Gfid& gfid);
  void forget_predicted_sizes();
  Directory& add(const Gfid& gfid);
  bool list(Id id, std::size_t limit, std::optional<Fetcher::Pages> listed = {});
  void end_listing(Id id, const Gfid& gfid);
  void set_idle(Id id);
  bool recalled(Id id, bool is_contended);
  void drop_expired();
  void send_upcalls(const Directory& directory);

  Xlator& self_;
  Nursery& nursery_;
  const Log log_;
  Cache& cache_;
  Fetcher& fetcher_;
  DeferredOpens& opens_;
  ChangeLog& changes_;
  const std::function<void(const Event&)> send_upcall_;
  Leases leases_;
  Mode mode_ = Mode::off;
  std::unordered_map<Gfid, History, GfidHash> histories_;
  std::deque<Nanos> miss_times_;  ///< The latest misses in any directory.
  disk_waits::Reports disk_waits_;
  /// The short listings that are under way, and until when lookups wait for each.
  std::map<Gfid, Nanos> short_listings_;
  Gfid searched_parent_;  ///< The parent of the last directories that misses have listed.
  std::uint32_t searched_siblings_ = 0;  ///< The number of these directories.
  std::set<Id> returning_;               ///< Dropped, but still needed on the bricks.
  std::set<Id> unconfirmed_;  ///< Logged directories that the bricks have not granted yet.
  Nanos last_mkdir_ = Nanos::min(), last_change_ = Nanos::min(), writing_until_ = Nanos::min();
  /// How many directories this client has created since it last began to fill one, and how many of
  /// those get a delegation.
  std::uint32_t empty_directories_ = 0, empty_allowed_ = empty_allowed_min;
  bool has_expiry_timer_ = false;
  bool sends_upcalls_ = false, has_renewal_timer_ = false;
  Condition idle_;
  std::uint64_t grants_ = 0, refusals_ = 0, recalls_ = 0;
};

}  // namespace ashlar::delegation
