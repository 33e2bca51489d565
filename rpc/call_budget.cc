// The rule by which a server admits calls, and the queue of connections that wait for room.
#include "rpc/call_budget.h"

#include <algorithm>

#include "core/check.h"
#include "core/runtime/fiber_limit.h"

namespace ashlar {
namespace {

enum class Room : std::uint8_t { none, for_shares, for_all };

Room room_in(std::size_t limit, std::size_t used) {
  if (used < limit / 2) return Room::for_all;
  return used < limit ? Room::for_shares : Room::none;
}

std::size_t counted_bytes(std::size_t bytes) {
  return bytes <= CallBudget::small_bytes_max ? 0 : std::min(bytes, CallBudget::counted_bytes_max);
}

}  // namespace

// --- CallBudget ---------------------------------------------------------------------------------

std::size_t CallBudget::connections_max() const {
  // A connection has a reader, a writer and a timer, and may always have one call.
  constexpr std::size_t fibers_per_connection = 4, connections_min = 256;
  std::size_t fibers = fibers_max();
  for (const Amount& limit : limits_) fibers -= std::min(fibers, limit.calls);
  return std::max(fibers / fibers_per_connection, connections_min);
}

bool CallBudget::has_more_room_than(Amount working_before) const {
  const Amount& limit = limits_[std::to_underlying(CallState::working)];
  const Amount now = used(CallState::working);
  return room_in(limit.calls, now.calls) > room_in(limit.calls, working_before.calls) ||
         room_in(limit.bytes, now.bytes) > room_in(limit.bytes, working_before.bytes);
}

void CallBudget::admit_waiting(std::optional<Amount> working_before) {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    if (working_before && !has_more_room_than(*working_before)) return;
    (*next++)->admit_if_possible();
  }
}

// --- BudgetAccount ------------------------------------------------------------------------------

BudgetAccount::BudgetAccount(std::shared_ptr<CallBudget> budget) : budget_(std::move(budget)) {
  ++budget_->accounts_;
}

BudgetAccount::~BudgetAccount() {
  withdraw();
  check(std::ranges::all_of(own_, [](Amount own) { return own.calls + own.bytes == 0; }),
        "claims end before their account");
  --budget_->accounts_;
  budget_->admit_waiting(std::nullopt);  // the shares have grown
}

bool BudgetAccount::has_room(CallState state, std::size_t bytes) const {
  const auto index = std::to_underlying(state);
  const auto has_room_for = [&](std::size_t Amount::* unit) {
    const std::size_t limit = budget_->limits_[index].*unit;
    const Room room = room_in(limit, budget_->used_[index].*unit);
    if (room != Room::for_shares) return room == Room::for_all;
    const std::size_t share = std::max<std::size_t>(limit / 2 / budget_->accounts_, 1);
    return is_trusted_ && own_[index].*unit < share;
  };
  const bool is_first = state == CallState::working && own_[index].calls == 0;
  return (is_first || has_room_for(&Amount::calls)) && (bytes == 0 || has_room_for(&Amount::bytes));
}

BudgetClaim BudgetAccount::request(std::size_t bytes, bool is_trusted) {
  check(!is_waiting() && !granted_, "a connection requests one claim at a time");
  is_trusted_ = is_trusted;
  wanted_bytes_ = counted_bytes(bytes);
  if (has_room(CallState::working, wanted_bytes_)) return record(bytes);
  place_ = budget_->waiting_.insert(budget_->waiting_.end(), this);
  return {};
}

BudgetClaim BudgetAccount::await(Nanos deadline) {
  if (is_waiting()) reader_.wait(deadline);
  return std::move(granted_);
}

void BudgetAccount::withdraw() {
  if (is_waiting()) budget_->waiting_.erase(*std::exchange(place_, std::nullopt));
  granted_ = {};
  reader_.wake_all();
}

BudgetClaim BudgetAccount::record(std::size_t bytes) {
  return {*this, CallState::working, counted_bytes(bytes)};
}

void BudgetAccount::admit_if_possible() {
  if (!is_waiting() || !has_room(CallState::working, wanted_bytes_)) return;
  withdraw();
  granted_ = record(wanted_bytes_);
}

void BudgetAccount::add(CallState state, std::size_t bytes) {
  for (CallBudget::Amounts* amounts : {&own_, &budget_->used_}) {
    ++(*amounts)[std::to_underlying(state)].calls;
    (*amounts)[std::to_underlying(state)].bytes += bytes;
  }
}

/// Other connections can gain room only if the total falls below a threshold.
void BudgetAccount::remove(CallState state, std::size_t bytes) {
  const Amount working_before = budget_->used(CallState::working);
  for (CallBudget::Amounts* amounts : {&own_, &budget_->used_}) {
    --(*amounts)[std::to_underlying(state)].calls;
    (*amounts)[std::to_underlying(state)].bytes -= bytes;
  }
  budget_->admit_waiting(working_before);
  admit_if_possible();
}

// --- BudgetClaim --------------------------------------------------------------------------------

BudgetClaim::BudgetClaim(BudgetAccount& account, CallState state, std::size_t bytes)
    : account_(&account), state_(state), bytes_(bytes) {
  account.add(state, bytes);
}

BudgetClaim::~BudgetClaim() {
  if (account_ != nullptr) account_->remove(state_, bytes_);
}

bool BudgetClaim::move_to(CallState state) {
  if (account_ == nullptr || state == state_) return true;
  if (!account_->has_room(state, bytes_)) return false;
  *this = BudgetClaim(*account_, state, bytes_);
  return true;
}

void BudgetClaim::resize(std::size_t bytes) {
  if (account_ != nullptr && counted_bytes(bytes) != bytes_)
    *this = BudgetClaim(*account_, state_, counted_bytes(bytes));
}

}  // namespace ashlar
