// The client's side of a thin arbiter. See docs/internals/thin-arbiter.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "core/sync.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/replicate/quorum.h"
#include "xlators/cluster/replicate/thin_arbiter/id_file.h"

namespace ashlar::replicate {

/// Obtains the thin arbiter's vote for one of the two children, which is then a quorum by itself.
///
/// The thin arbiter votes for a child by recording the other one as stale, and never records both.
/// This process relies on that record only for the time of a lease, which it renews while it holds
/// a notify lock. The self-heal daemon clears the record only after it has held the whole notify
/// lock for longer than that, so no two processes ever rely on different votes.
///
/// One fiber sends all requests. Callers wait for it, and give up after a timeout.
class ThinArbiter final : public Voter {
 public:
  static constexpr Nanos lease_time = std::chrono::seconds(3);

  /// is_daemon  this is the self-heal daemon, which needs no vote and clears the record
  ThinArbiter(ChildGroup& group, Xlator& link, std::string file_name, const CounterNames& names,
              bool is_daemon);

  void start(Nursery& nursery);
  /// Handles the events of the connection to the thin arbiter. Returns false for those of others.
  bool handle(const Xlator& from, const Event& event);
  /// Tells a child that has just connected whether this process reaches the thin arbiter.
  void child_connected(std::size_t child);

  bool is_up() const { return is_up_; }
  /// The child that was stale when the record was last read, or none.
  ChildSet last_stale() const { return stale_; }
  Vote vote() const override;
  /// Grows when a lease begins and the other child may have had the vote since the previous one.
  std::uint64_t term() const override { return term_; }
  /// The value of HealProgress::thin_arbiter. Only the daemon reads the record often enough.
  std::uint64_t state_for_report() const;
  bool may_vote_for(std::size_t child) const override {
    return is_up_ && !file_.is_missing() && !stale_.contains(child);
  }

  /// Has the other child recorded as stale, unless `child` is. vote() shows the outcome.
  /// cost  0 under a lease; else 1 round trip to the child and 4 to the thin arbiter. Suspends.
  void request_vote(std::size_t child) override;
  /// Must succeed before heal removes blame from the root directory. Only that blame keeps the vote
  /// from a new brick, until the brick is recorded as stale or lacks nothing any more.
  /// root            the changelogs of the root directory
  /// has_root_names  heal has just made the names in that directory equal
  /// errors          again: the blame must stay
  /// cost            0 unless a brick is new; then as request_vote(), and 4 round trips. Suspends.
  Result<Void> guard_new_brick(const Witnesses& root, bool has_root_names);
  /// Reads the record, so that vote() shows an existing vote. Unless `must_be_fresh`, a record
  /// without a vote is read only once a second. Waits for a daemon that is clearing the record.
  /// cost  0 under a lease; else 2 round trips to the thin arbiter. Suspends.
  void inquire(bool must_be_fresh = false) override;

 private:
  void await_vote(std::size_t child);
  void serve();
  Nanos search_time() const { return is_up_ && !file_.is_known() ? search_at_ : never; }
  void find_or_create_record();
  void keep_informed(std::size_t child);
  void wait_for_next_round(Nanos timeout);
  Result<Void> consult(std::optional<std::size_t> wanted);
  Result<Void> take_notify_lock();
  Result<Witness> record_as_stale(std::size_t child);
  void learn(const Witness& record);
  void release();

  // clearing.cc
  Result<Void> clear_if_healed();
  Result<Void> clear_locked();
  bool is_healed();
  bool are_names_decided();
  bool is_healed_below_root();

  ChildGroup& group_;
  Xlator& link_;
  const CounterNames& names_;
  IdFile file_;
  const bool is_daemon_;
  const IdFile::Lock own_lock_;

  bool is_up_ = false;
  bool has_reported_ = false;
  std::uint32_t session_ = 0;  ///< Grows with each connect and disconnect.
  ChildSet uninformed_;        ///< The children that have not been told the current `is_up_`.

  Nanos search_at_{0};  ///< When to look for the id file again while it is not known.
  Errno search_error_ = Errno::ok;

  ChildSet stale_;
  bool is_locked_ = false;     ///< This process holds `own_lock_`.
  bool must_release_ = false;  ///< A daemon waits for that lock, or its connection has ended.
  /// This process has raised the counter under that lock. GlusterFS's daemon clears a counter that
  /// has not changed during its sweep, so reading it is not enough before a change.
  bool has_counted_ = false;
  Nanos read_at_ = Nanos::min();  ///< When `stale_` was last read.
  Nanos lease_ends_{0};
  std::uint64_t term_ = 0;
  ChildSet stale_in_term_;
  Nanos renewed_at_{0};      ///< When the last lease began.
  Nanos clean_until_{0};     ///< The record was without a vote a second before this time.
  Nanos retry_at_{0};        ///< An inquiry has failed, and none is made before this time.
  Nanos refused_until_{0};   ///< The same for a request for the vote.
  Nanos clearing_until_{0};  ///< A daemon has the notify lock, and should release it by then.

  std::optional<std::size_t> wanted_;
  bool is_inquired_ = false;
  std::uint64_t rounds_begun_ = 0, rounds_ended_ = 0;
  Condition changed_;

  // The daemon's schedule.
  Nanos clear_at_{0};
  Nanos clear_pause_{0};
  std::uint32_t cleared_in_ = 0;  ///< The group's generation when the record was last cleared.
};

}  // namespace ashlar::replicate
