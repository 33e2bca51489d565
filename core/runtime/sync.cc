// Mutex, Semaphore and Nursery for fibers.
#include "core/sync.h"

#include "core/check.h"

namespace ashlar {

void Mutex::lock() {
  if (try_lock()) return;
  Shield shield;
  waiters_.wait();  // unlock() hands the mutex over, so it is ours when we wake
}

bool Mutex::try_lock() {
  if (locked_) return false;
  locked_ = true;
  return true;
}

void Mutex::unlock() {
  check(locked_, "a mutex is unlocked by its holder");
  if (!waiters_.wake_one()) locked_ = false;
}

Wake Semaphore::acquire(Nanos deadline) {
  if (permits_ > 0) {
    --permits_;
    return Wake::signaled;
  }
  return waiters_.wait(deadline);
}

void Semaphore::release() {
  if (permits_ < 0 || !waiters_.wake_one()) ++permits_;
}

void Semaphore::resize(std::ptrdiff_t difference) {
  permits_ += difference;
  while (permits_ > 0 && waiters_.wake_one()) --permits_;
}

Nursery::~Nursery() { check(count_ == 0, "a nursery is joined before it goes away"); }

Fiber& Nursery::spawn(Task task) {
  Fiber& fiber = Lane::current().spawn(std::move(task));
  fiber.nursery_ = this;
  fiber.sibling_before_ = nullptr;
  fiber.sibling_after_ = first_;
  if (first_) first_->sibling_before_ = &fiber;
  first_ = &fiber;
  ++count_;
  if (closing_) fiber.request_cancel();
  return fiber;
}

void Nursery::ended(Fiber& fiber) {
  (fiber.sibling_before_ ? fiber.sibling_before_->sibling_after_ : first_) = fiber.sibling_after_;
  if (fiber.sibling_after_) fiber.sibling_after_->sibling_before_ = fiber.sibling_before_;
  fiber.nursery_ = nullptr;
  if (--count_ == 0) empty_.wake_all();
}

void Nursery::join() {
  if (count_ == 0) return;
  Shield shield;
  while (count_ > 0) empty_.wait();
}

void Nursery::close() {
  closing_ = true;
  for (Fiber* fiber = first_; fiber; fiber = fiber->sibling_after_) fiber->request_cancel();
  join();
}

}  // namespace ashlar
