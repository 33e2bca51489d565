// Limits what all clients together can make a server hold (docs/internals/overload.md).
#pragma once

#include <array>
#include <cstddef>
#include <list>
#include <memory>
#include <optional>

#include "core/fiber.h"
#include "rpc/budget_claim.h"

namespace ashlar {

/// The calls and the bytes that the connections of one server may hold in each CallState.
///
/// A limit has two halves. Any connection may use the first. The second is divided equally among
/// the trusted connections, so that a few busy or stopped clients cannot shut out the others.
/// Beyond that, a connection without a working call may always begin a small one.
///
/// Invariant: no connection waits for room that it could have.
class CallBudget {
 public:
  struct Amount {
    std::size_t calls = 0;
    std::size_t bytes = 0;
  };
  static constexpr std::size_t state_count = 4;
  using Amounts = std::array<Amount, state_count>;  ///< By CallState.

  static constexpr Amounts default_limits = {{{.calls = 4096, .bytes = 128 << 20},
                                              {.calls = 2048, .bytes = 64 << 20},
                                              {.calls = 4096, .bytes = 64 << 20},
                                              {.calls = 8192, .bytes = 16 << 20}}};
  /// The bytes of a call up to this size are not counted. The limit on calls bounds them.
  static constexpr std::size_t small_bytes_max = 16 << 10;
  /// A larger call counts as this much, so that a single one cannot use up the budget.
  static constexpr std::size_t counted_bytes_max = 32 << 20;

  explicit CallBudget(const Amounts& limits = default_limits) : limits_(limits) {}
  CallBudget(const CallBudget&) = delete;
  CallBudget& operator=(const CallBudget&) = delete;

  /// The number of connections for which the process has fibers, even when the budget is used up.
  std::size_t connections_max() const;
  Amount used(CallState state) const { return used_[std::to_underlying(state)]; }
  std::size_t waiting_connections() const { return waiting_.size(); }

 private:
  friend class BudgetAccount;
  bool has_more_room_than(Amount working_before) const;
  /// `working_before`: stop once that room is used again. Without it, all connections are examined.
  void admit_waiting(std::optional<Amount> working_before);

  const Amounts limits_;
  Amounts used_{};
  std::size_t accounts_ = 0;
  std::list<BudgetAccount*> waiting_;  ///< In the order of their arrival.
};

/// One connection's part of a CallBudget. It must outlive its claims.
class BudgetAccount {
 public:
  explicit BudgetAccount(std::shared_ptr<CallBudget> budget);
  ~BudgetAccount();
  BudgetAccount(const BudgetAccount&) = delete;
  BudgetAccount& operator=(const BudgetAccount&) = delete;

  /// Asks for room for one working call. Returns an empty claim if the request has to wait, and
  /// then await() or withdraw() must follow. `is_trusted`: the connection may use its share.
  BudgetClaim request(std::size_t bytes, bool is_trusted);
  /// Returns the claim that was requested, or an empty one after the deadline, a cancellation or
  /// withdraw(). Suspends.
  BudgetClaim await(Nanos deadline);
  void withdraw();
  bool is_waiting() const { return place_.has_value(); }
  /// Records a message that is already allocated, so it succeeds even beyond the budget.
  BudgetClaim record(std::size_t bytes);

 private:
  friend class BudgetClaim;
  friend class CallBudget;
  using Amount = CallBudget::Amount;

  bool has_room(CallState state, std::size_t bytes) const;
  void admit_if_possible();
  void add(CallState state, std::size_t bytes);
  void remove(CallState state, std::size_t bytes);

  const std::shared_ptr<CallBudget> budget_;
  CallBudget::Amounts own_{};
  bool is_trusted_ = false;
  std::size_t wanted_bytes_ = 0;
  std::optional<std::list<BudgetAccount*>::iterator> place_;
  BudgetClaim granted_;
  WaitQueue reader_;
};

}  // namespace ashlar
