// The queue of requests that wait for memory.
#include "xlators/protocol/s3/http/memory_budget.h"

#include "xlators/protocol/s3/errors.h"

namespace ashlar::s3 {

MemoryBudget::Reservation::~Reservation() {
  if (budget_ == nullptr) return;
  budget_->used_bytes_ -= bytes_;
  budget_->wake_first();
}

void MemoryBudget::wake_first() {
  if (!waiters_.empty()) waiters_.front().notify_all();
}

Result<MemoryBudget::Reservation> MemoryBudget::reserve(std::size_t bytes) {
  if (bytes >= waiting_bytes_min) {
    const auto own = waiters_.emplace(waiters_.end());
    const Wake wake = own->wait_until(
        [&] { return own == waiters_.begin() && used_bytes_ + bytes <= bytes_max_; },
        lane_.now() + std::chrono::seconds(60));
    waiters_.erase(own);
    wake_first();
    if (wake != Wake::signaled)
      return refuse(codes::slow_down, "The gateway has too many transfers. Try again later.");
  }
  used_bytes_ += bytes;
  return Reservation(*this, bytes);
}

}  // namespace ashlar::s3
