// The client's side of the lead of two replicas. See docs/internals/two-replicas.md.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/sync.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/replicate/changelog.h"
#include "xlators/cluster/replicate/quorum.h"

namespace ashlar::replicate {

/// Holds the lead of one child, which is then a quorum by itself. The other brick waits for as long
/// as the hold lasts. The hold ends with its connection, so it needs no lease.
class LeadHold final : public Voter {
 public:
  LeadHold(ChildGroup& group, const CounterNames& names) : group_(group), names_(names) {}

  /// is_daemon  this is the self-heal daemon, which never makes a brick take the lead
  void configure(bool is_enabled, bool is_daemon);
  /// `lock_holders` returns SetLocks::holders().
  void start(Nursery& nursery, std::function<std::vector<ChildSet>()> lock_holders);
  /// Must be called after a child has connected or disconnected.
  void child_changed();

  Vote vote() const override;
  std::uint64_t term() const override { return term_; }
  bool may_vote_for(std::size_t child) const override;
  /// cost  0 with a hold; else 2 round trips, and the brick's wait for its partner
  void request_vote(std::size_t child) override;
  /// cost  0 with a hold; else up to 3 round trips
  void inquire(bool must_be_fresh = false) override;
  /// The child whose changes an administrator has given up by forcing the other one to lead.
  ChildSet given_up() const;
  /// Logs the remedy if the leader is alone and has no verified copy, once for each connection.
  void report_unverified_leader();

 private:
  struct Hold {
    std::size_t child;
    bool is_paired, is_forced;
    bool is_older;  ///< The brick knows no holds, and would log each renewal as an error.
  };

  Result<bool> ask(std::size_t child, bool is_needed);
  Result<Void> acquire(std::size_t child, bool is_needed);
  void send_release(std::size_t child);
  void renew_regularly();
  bool is_in_use(std::size_t child) const;
  std::string describe_wait(std::size_t child) const;

  ChildGroup& group_;
  const CounterNames& names_;
  Nursery* nursery_ = nullptr;
  std::function<std::vector<ChildSet>()> lock_holders_;
  bool is_enabled_ = false, is_daemon_ = false, is_renewing_ = false;
  bool has_reported_unverified_ = false;

  /// Orders the requests for holds and their releases. A lagging child must not delay the other.
  std::array<Mutex, 2> asking_;
  std::optional<Hold> hold_;
  std::uint32_t session_ = 0;  ///< Of the held child.
  std::uint64_t term_ = 0;
  ChildSet refusers_;  ///< They have refused the last request on their present connections.
  std::array<std::uint64_t, 2> requests_{};  ///< Counts the requests to each child that have begun.
  Nanos wanted_at_{0}, inquire_after_{0};
};

}  // namespace ashlar::replicate
