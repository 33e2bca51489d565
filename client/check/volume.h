// The subvolumes and bricks of the graph on which a volume check runs.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "core/xlator.h"
#include "protocol/check/messages.h"

namespace ashlar::fsck {

struct Brick {
  Xlator* xlator = nullptr;
  Xlator* subvolume = nullptr;  ///< The child of distribute that it belongs to.
  Xlator* set = nullptr;        ///< Its replicate or disperse translator, if it has one.
  std::string name = {};        ///< HOST:/path
  bool is_usable = false;       ///< It was up at the start, and understands the check.
  std::int64_t commit_hash = 0;
  std::int64_t started_ns = 0;  ///< See started_key; 0 if the brick does not tell.
};

/// Each subvolume may have another geometry, so everything is taken from the graph. All methods
/// that send requests suspend.
class Volume {
 public:
  explicit Volume(Xlator& top);

  /// Contacts every brick, and returns what keeps the check from being complete.
  std::vector<std::string> connect();
  /// Takes the lock that admits one check at a time. errors  busy
  Result<Void> lock();
  void unlock();
  /// From now on, requests fail on bricks that have reconnected. Such a brick has dropped the
  /// check's locks, and may have changed since it was scanned.
  void pin_connections() { call_.locks_since = top_.lane().now(); }
  /// Fails unless every brick is still up, verified and writable, and no rebalance has begun.
  Result<Void> confirm_bricks();

  /// Returns what each brick has under the gfid, in the order of bricks(). Unusable bricks have
  /// nothing.
  Result<std::vector<Probe>> probe(const Gfid& gfid);
  /// Whether the object has a stale replica or fragment, or is in split brain.
  Result<bool> awaits_heal(const Gfid& gfid);

  Xlator& top() const { return top_; }
  Xlator& distribute() const { return *distribute_; }
  const std::vector<Brick>& bricks() const { return bricks_; }
  const std::vector<Xlator*>& stripes() const { return stripes_; }
  const Call& call() const { return call_; }
  bool is_sharded() const { return is_sharded_; }
  bool is_read_only() const { return is_read_only_; }
  bool has_all_bricks() const;
  /// The value of a translator's option in the volfile; empty if it is not set.
  std::string option(const Xlator& xlator, std::string_view key) const;

 private:
  void add_bricks(Xlator& xlator, Brick above);
  Result<Void> look_at(Brick& brick, const Call& call);
  Result<Void> send_lock(const Brick& brick, std::uint32_t type);

  Xlator& top_;
  Xlator* distribute_;
  Call call_;
  std::vector<Brick> bricks_;
  std::vector<Xlator*> sets_, stripes_;
  std::vector<const Brick*> locked_;
  LkOwner lock_owner_;
  bool is_sharded_ = false, is_read_only_ = false;
};

}  // namespace ashlar::fsck
