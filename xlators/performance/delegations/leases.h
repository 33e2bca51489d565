// The client's side of RENEW and ACQUIRE, which reach every brick that is connected.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "brick_sets.h"
#include "core/xlator.h"
#include "protocol/delegation.h"

namespace ashlar::delegation {

/// The cache may answer only while the client has a running lease of every brick to which it is
/// connected, and each set has enough such bricks. Leases are renewed only while the cache is in
/// use.
class Leases {
 public:
  struct Hooks {
    /// A brick has recalled the delegation. Returns true if give_back() will follow or has just
    /// been called, and false if the delegation is unknown.
    /// is_contended  the recall came while the client was using its cache
    std::function<bool(Id id, bool is_contended)> recalled;
    /// A connection has begun or ended, or a quorum has changed, so no delegation counts any
    /// longer.
    std::function<void()> lost;
  };

  /// The bricks are the children of `self` after the first.
  Leases(Xlator& self, Nursery& nursery, Hooks hooks);

  /// errors  as BrickSets::parse
  Result<Void> set_spare_bricks(const std::string& option);

  /// Whether the cache may answer now. After an idle period this suspends for one round trip.
  bool use();
  /// Renews the leases that are about to end, in the background.
  void refresh();
  /// The same for the bricks that are connected, even if others are not.
  void keep_alive();
  bool are_running() const { return lane_.now() < valid_until_; }
  Nanos valid_until() const { return valid_until_; }
  /// Whether enough bricks are connected and, as far as is known, all of those support delegations.
  bool are_possible() const;
  std::size_t brick_count() const { return bricks_.size(); }
  bool have_all_bricks() const { return std::ranges::all_of(bricks_, &Brick::is_up); }

  /// Sends the ACQUIRE to every brick, and returns true if all have granted it. It returns false
  /// at once while a brick is down. Suspends.
  /// cost  1 round trip
  bool acquire(const Lease& request);
  /// Runs `send`, which sends fops with the attached ACQUIRE of this id through the cluster
  /// translators. Returns true if every connected brick has granted it, and none has refused it.
  /// Suspends.
  bool acquire_attached(Id id, const std::function<void()>& send);
  /// Whether a brick has refused the ACQUIRE that acquire_attached() is sending.
  bool is_refused(Id id) const;
  /// Runs `work` while every connected brick keeps other clients from the object (claim_key).
  /// Suspends; cost  1 round trip more than `work`
  /// errors  notconn: a brick has refused the claim · those of `work`
  Result<Void> with_claim(const Gfid& object, const std::function<Result<Void>()>& work);
  /// Returns a delegation: at once to bricks that wait for one, and otherwise with the next RENEW.
  void give_back(Id id);
  /// Has the bricks admit the fops of `next` under this graph's delegations, which keep other
  /// clients waiting until the log is drained. Suspends.
  void share_with(Graph& next);
  /// Returns everything, for good. Suspends for at most a second.
  void end();

  /// Handles an event of a brick's protocol/client.
  void notify(const Xlator& from, const Event& event);

 private:
  struct Brick {
    Xlator* xlator = nullptr;
    bool is_up = false;
    bool is_renewing = false, must_renew = false, has_recalls = false, has_asked = false;
    /// Counts the events after which the reply to an earlier RENEW gives no lease.
    std::uint64_t generation = 0;
    Nanos sent_at = Nanos::min(), valid_until = Nanos::min(), retry_at = Nanos::min();
    Id last_id = 0;  ///< The brick was not asked for any later delegation.
    std::vector<Id> returned;
    std::optional<std::int64_t> holder;  ///< See generation::holder_key.
  };

  /// What the bricks have answered to an attached ACQUIRE. A brick may get it more than once.
  struct Decisions {
    std::set<std::size_t> granted;
    bool is_refused = false;
  };

  void record_decision(std::size_t brick, const Dict& decision);
  void record_request(Id id);
  void count_bricks();
  void find_earliest_end();
  void expire(Brick& brick);
  void start_renewal(Brick& brick);
  void renew(Brick& brick);
  void check_clock();

  Lane& lane_;
  Nursery& nursery_;
  const Hooks hooks_;
  std::vector<Brick> bricks_;
  BrickSets sets_;
  bool has_enough_bricks_ = false;
  std::map<Id, Decisions> decisions_;
  std::set<Id> claims_;          ///< These stay in force after a recall, until their work is done.
  Id last_claim_ = Id{1} << 62;  ///< Beyond the ids of directories.
  Nanos valid_until_ = Nanos::min();  ///< The earliest end of a lease.
  Nanos wall_offset_{0};
  bool has_ended_ = false;
  Condition renewed_;
};

}  // namespace ashlar::delegation
