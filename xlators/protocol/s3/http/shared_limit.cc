// Counts what each caller holds.
#include "xlators/protocol/s3/http/shared_limit.h"

namespace ashlar::s3 {

SharedLimit::Claim::~Claim() {
  if (amount_ == 0) return;
  const auto held = limit_->used_by_.find(caller_);
  held->second -= amount_;
  if (held->second == 0) limit_->used_by_.erase(held);
  limit_->used_ -= amount_;
  limit_->released_.notify_all();
}

void SharedLimit::Claim::swap(Claim& other) noexcept {
  std::swap(limit_, other.limit_);
  std::swap(caller_, other.caller_);
  std::swap(amount_, other.amount_);
}

bool SharedLimit::has_room(const std::string& caller, std::size_t amount) const {
  if (used_ + amount > total_) return false;
  const auto held = used_by_.find(caller);
  return held == used_by_.end() || held->second < 3 * (total_ - used_ - amount);
}

SharedLimit::Claim SharedLimit::take(const std::string& caller, std::size_t amount) {
  Claim claim;
  if (amount == 0) return claim;
  used_ += amount;
  used_by_[caller] += amount;
  claim.limit_ = this;
  claim.caller_ = caller;
  claim.amount_ = amount;
  return claim;
}

Wake SharedLimit::wait_for_room(const std::string& caller, std::size_t amount, Nanos deadline) {
  return released_.wait_until([&] { return has_room(caller, amount); }, deadline);
}

}  // namespace ashlar::s3
