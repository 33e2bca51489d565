// What one call or one queued reply holds of a server's CallBudget.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

namespace ashlar {

class BudgetAccount;
class CallBudget;

/// Each state has a budget of its own, so that calls that wait for a message cannot use up the
/// room which that message needs.
enum class CallState : std::uint8_t {
  working,           ///< It ends without a further message from any client.
  delayed,           ///< It waits for a rate limit, an earlier write or relayed data.
  awaiting_message,  ///< It waits for an outcome, or for the return of a delegation or a lease.
  blocked_lock,
};

/// Returns its part of the budget when it is destroyed. An empty claim belongs to a connection that
/// has no budget. No function suspends.
class BudgetClaim {
 public:
  BudgetClaim() = default;
  BudgetClaim(BudgetClaim&& other) noexcept
      : account_(std::exchange(other.account_, nullptr)),
        state_(other.state_),
        bytes_(other.bytes_) {}
  BudgetClaim& operator=(BudgetClaim other) noexcept {
    std::swap(account_, other.account_);
    std::swap(state_, other.state_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~BudgetClaim();

  explicit operator bool() const { return account_ != nullptr; }
  /// Returns false, and changes nothing, if the budget of that state has no room.
  bool move_to(CallState state);
  /// Records memory that is already allocated, so it succeeds even beyond the budget.
  void resize(std::size_t bytes);

 private:
  friend class BudgetAccount;
  BudgetClaim(BudgetAccount& account, CallState state, std::size_t bytes);

  BudgetAccount* account_ = nullptr;
  CallState state_ = CallState::working;
  std::size_t bytes_ = 0;
};

}  // namespace ashlar
