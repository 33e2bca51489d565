// LockGuard: keeps a client that has lost a POSIX lock from overwriting the work of the lock's next
// holder. A lock often guards other files than its own. See docs/internals/locks.md.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "core/inode.h"
#include "core/lane.h"
#include "core/runtime/reached.h"
#include "core/sync.h"
#include "protocol/cluster/held_locks.h"

namespace ashlar {

/// Invariant: once the client has lost a lock, no data reaches a brick through a descriptor that
/// was open before. One for each graph that has been asked for a lock. On the lane.
class LockGuard final : public Slot {
 public:
  /// The processes that held the lost locks of one descriptor, which keeps this until it is closed.
  using Holders = std::shared_ptr<const std::vector<std::int32_t>>;

  static LockGuard& of(InodeTable& inodes) {
    return inodes.root()->slots().get_or_make<LockGuard>(slot_index);
  }
  static LockGuard* find(InodeTable& inodes) {
    return inodes.root()->slots().get<LockGuard>(slot_index);
  }

  // --- For the translators that keep locks ---

  /// `has_doubt` tells whether another client may have had one of the translator's locks.
  void watch(const void* keeper, const std::function<bool()>& has_doubt) {
    keepers_.try_emplace(keeper, has_doubt);
  }
  /// Holds back writes until no lock is in doubt. The hold ends in any case after some time,
  /// because the bricks of a lock may stay down while those of the other files work.
  void brick_connected(const Lane& lane) { holds_until_ = lane.now() + hold_time; }
  [[nodiscard]] Holders record_loss(const client::HeldLocks& lost) {
    ++losses_;
    stale_writes_ += std::exchange(current_writes_, 0);
    std::vector<std::int32_t> pids;
    for (const client::HeldLocks::Held& lock : lost.all()) pids.push_back(lock.pid);
    const Holders holders = std::make_shared<const std::vector<std::int32_t>>(std::move(pids));
    holders_.emplace_back(holders);
    return holders;
  }
  /// Call this right before a change of data is sent to a brick. May suspend.
  Result<Void> admit(const Lane& lane) {
    constexpr Nanos poll_interval = std::chrono::milliseconds(20);
    const auto has_doubt = [](const auto& keeper) { return keeper.second(); };
    while (stale_writes_ == 0 && lane.now() < holds_until_) {
      if (std::ranges::none_of(keepers_, has_doubt)) {
        holds_until_ = Nanos::min();
        break;
      }
      reached("client: a write waits until the client's locks are reclaimed");
      if (this_fiber::sleep_for(poll_interval) == Wake::canceled) return fail(Errno::canceled);
    }
    if (stale_writes_ > 0) return std::unexpected(refusal());
    return Void{};
  }

  // --- For the senders of applications' writes ---

  static void record_open(Fd& fd) {
    if (const LockGuard* guard = find(fd.inode()->table()); guard && guard->losses_ > 0)
      fd.slots().get_or_make<OpenedAfter>(slot_index).losses = guard->losses_;
  }
  static bool predates_loss(Fd& fd) {
    const LockGuard* guard = find(fd.inode()->table());
    if (!guard || guard->losses_ == 0 || fd.is_anonymous()) return false;
    const auto* opened = fd.slots().get<OpenedAfter>(slot_index);
    return opened == nullptr || opened->losses < guard->losses_;
  }
  /// Runs `write`, which changes data through the descriptor. The bricks' translators cannot tell
  /// one request from another, so after a loss they refuse all, and new ones wait here until the
  /// earlier ones have ended. Suspends.
  template <class Write>
  static auto send(Fd& fd, Write write) -> decltype(write()) {
    LockGuard* const guard = find(fd.inode()->table());
    if (!guard) return write();
    if (guard->ended_.wait_until([&] { return guard->stale_writes_ == 0 || predates_loss(fd); }) ==
        Wake::canceled)
      return fail(Errno::canceled);
    if (predates_loss(fd)) return std::unexpected(refusal());
    const std::uint64_t losses = guard->losses_;
    ++guard->current_writes_;
    auto reply = write();
    if (losses == guard->losses_)
      --guard->current_writes_;
    else if (--guard->stale_writes_ == 0)
      guard->ended_.notify_all();
    return reply;
  }
  /// The processes that have lost a lock, and have not closed its descriptor yet.
  std::vector<std::int32_t> former_holders() {
    std::erase_if(holders_, [](const auto& weak) { return weak.expired(); });
    std::vector<std::int32_t> pids;
    for (const auto& weak : holders_) pids.append_range(*weak.lock());
    return pids;
  }

  static Error refusal() {
    return {Errno::badfd, "client",
            "this client has lost a POSIX lock, whose next holder may have changed the file; open "
            "the file again"};
  }

 private:
  struct OpenedAfter final : Slot {
    std::uint64_t losses = 0;
  };
  /// No translator has this index; see also Ledger::slot_index.
  static constexpr std::size_t slot_index = UINT32_MAX - 4;
  /// Several attempts to connect fit into it.
  static constexpr Nanos hold_time = std::chrono::seconds(15);

  std::map<const void*, std::function<bool()>> keepers_;
  std::vector<Holders::weak_type> holders_;
  Nanos holds_until_ = Nanos::min();
  std::uint64_t losses_ = 0;
  std::size_t current_writes_ = 0, stale_writes_ = 0;  ///< Begun after the last loss, and before.
  Condition ended_;
};

}  // namespace ashlar
