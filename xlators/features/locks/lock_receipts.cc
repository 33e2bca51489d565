// Issues and revokes the receipts of POSIX locks, and converts them to and from text.
#include "xlators/features/locks/lock_receipts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>

namespace ashlar::locks {
namespace {

constexpr int connection_bits = 31;

}  // namespace

void LockReceipts::load(std::string_view saved, std::uint32_t seconds) {
  std::istringstream words{std::string(saved)};
  if (State state; words >> std::hex >> state.epoch >> state.granting_epoch) {
    for (Receipt receipt = 0; words >> receipt;) state.revoked.push_back(receipt);
    inherited_ = std::move(state);
  }
  current_ = inherited_;
  current_.epoch = std::max(inherited_.epoch + 1, seconds);
}

std::string LockReceipts::save() {
  is_saved_ = true;
  return fmt::format("{:x} {:x} {:x}", current_.epoch, current_.granting_epoch,
                     fmt::join(current_.revoked, " "));
}

LockReceipts::Receipt LockReceipts::issue() {
  connections_ = (connections_ + 1) % (1U << connection_bits);
  return Receipt{current_.epoch} << connection_bits | connections_;
}

void LockReceipts::record_lost(const Gfid& file, const LockSummary& lock, Receipt receipt,
                               Nanos now) {
  if (lost_.size() == lost_max) {
    // A lock that is no longer watched counts as taken.
    for (const auto& [gfid, lost] : std::exchange(lost_, {})) revoke(lost.receipt);
  }
  lost_.emplace(file, Lost{.lock = lock, .receipt = receipt, .lost_at = now});
}

bool LockReceipts::has_lost_since(const Gfid& file, Nanos time) const {
  const auto [first, end] = lost_.equal_range(file);
  return std::any_of(first, end, [&](const auto& entry) { return entry.second.lost_at > time; });
}

void LockReceipts::record_granted(const Gfid& file, const LockSummary& lock, bool is_reclaim) {
  if (!is_reclaim && current_.granting_epoch != current_.epoch) {
    current_.granting_epoch = current_.epoch;
    std::erase_if(current_.revoked,
                  [&](Receipt receipt) { return receipt >> connection_bits < current_.epoch; });
    is_saved_ = false;
  }
  for (auto [at, end] = lost_.equal_range(file); at != end;) {
    const LockSummary& lost = at->second.lock;
    const bool is_own = lost.is_delegation ? is_reclaim && lost.claimant == lock.claimant
                                           : lost.owner == lock.owner;
    const bool is_over =
        lost.range.overlaps(lock.range) && (is_own ? is_reclaim : lost.is_write || lock.is_write);
    if (is_over && !is_own) revoke(at->second.receipt);
    at = is_over ? lost_.erase(at) : std::next(at);
  }
}

void LockReceipts::revoke(Receipt receipt) {
  std::vector<Receipt>& revoked = current_.revoked;
  if (std::ranges::find(revoked, receipt) != revoked.end()) return;
  if (revoked.size() >= revoked_max) revoked.erase(revoked.begin());
  revoked.push_back(receipt);
  is_saved_ = false;
}

bool LockReceipts::is_valid(Receipt receipt) const {
  return receipt >> connection_bits >= inherited_.granting_epoch &&
         std::ranges::find(inherited_.revoked, receipt) == inherited_.revoked.end();
}

}  // namespace ashlar::locks
