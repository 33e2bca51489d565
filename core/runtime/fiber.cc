// Fibers on Boost.Context, wait queues, and the part of Lane that switches between fibers.
#include "core/fiber.h"

#include <cxxabi.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/context/fiber.hpp>
#include <cstring>
#include <fstream>

#include "core/check.h"
#include "core/lane.h"
#include "core/runtime/fiber_limit.h"
#include "core/runtime/invariant.h"
#include "core/sync.h"

#if defined(__SANITIZE_ADDRESS__)
#define ASHLAR_ASAN
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define ASHLAR_ASAN
#endif
#endif

#if defined(__SANITIZE_THREAD__)
#define ASHLAR_TSAN
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define ASHLAR_TSAN
#endif
#endif

#if defined(ASHLAR_ASAN)
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>
#endif
#if defined(ASHLAR_TSAN)
#include <sanitizer/tsan_interface.h>
#endif

namespace ashlar {

/// A sleeping fiber in a WaitQueue; lives on the fiber's stack.
struct Waiter {
  Fiber& fiber;
  WaitQueue* queue;
  Waiter* before = nullptr;
  Waiter* after = nullptr;
  Wake result = Wake::signaled;
  bool has_timer = false;
  std::multimap<Nanos, Waiter*>::iterator timer = {};
};

namespace {

#if defined(ASHLAR_ASAN)
/// The red zones around variables make frames several times larger.
constexpr std::size_t mapped_stack_bytes = 8 * Fiber::stack_bytes;
#else
constexpr std::size_t mapped_stack_bytes = Fiber::stack_bytes;
#endif

/// Stack with an inaccessible page below it. Pages are touched as they are used, so a stack costs
/// what it needs.
class GuardedStack {
 public:
  boost::context::stack_context allocate() {
    const std::size_t page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
    const std::size_t bytes = mapped_stack_bytes + page;
    void* base = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
    check(base != MAP_FAILED && ::mprotect(base, page, PROT_NONE) == 0,
          "the process has memory and mappings (vm.max_map_count) for another stack");
    boost::context::stack_context stack;
    stack.size = bytes;
    stack.sp = static_cast<char*>(base) + bytes;
    return stack;
  }
  void deallocate(boost::context::stack_context& stack) {
    void* base = static_cast<char*>(stack.sp) - stack.size;
#if defined(ASHLAR_ASAN)
    // Its frames may not have been unwound normally, and another mapping may reuse these addresses.
    __asan_unpoison_memory_region(base, stack.size);
#endif
    ::munmap(base, stack.size);
  }
};

/// The C++ runtime's record of caught exceptions is per thread; a fiber carries its own across
/// switches, or two fibers would rethrow each other's exceptions.
using ExceptionGlobals = std::array<std::byte, 16>;

void swap_exception_globals(ExceptionGlobals& other) {
  auto* globals = reinterpret_cast<std::byte*>(abi::__cxa_get_globals());
  ExceptionGlobals mine;
  std::memcpy(mine.data(), globals, mine.size());
  std::memcpy(globals, other.data(), other.size());
  other = mine;
}

}  // namespace

std::size_t fibers_max() {
  static const std::size_t count = [] {
    constexpr std::size_t default_mappings = 65530, other_mappings = 4096;
    std::size_t mappings = 0;
    if (!(std::ifstream("/proc/sys/vm/max_map_count") >> mappings)) mappings = default_mappings;
    return (mappings - std::min(mappings, other_mappings)) / 2;
  }();
  return count;
}

struct Fiber::Impl {
  boost::context::fiber context;  ///< Where to go on; empty while it runs.
  boost::context::fiber caller;   ///< The context that resumed it; empty while it sleeps.
  ExceptionGlobals exceptions{};
  Task on_left;  ///< Set when it leaves a thread that lost the lane; run once its stack is free.
  bool quit = false;
#if defined(ASHLAR_ASAN)
  void* fake_stack = nullptr;         ///< Of the fiber, while it sleeps.
  void* caller_fake_stack = nullptr;  ///< Of the resumer, while the fiber runs.
  const void* stack_bottom = nullptr;
  const void* caller_bottom = nullptr;
  std::size_t caller_size = 0;
#endif
#if defined(ASHLAR_TSAN)
  void* tsan = nullptr;
  void* tsan_caller = nullptr;
#endif

  // ThreadSanitizer keeps a call stack for each fiber, on which calls and returns must match. The
  // resumer therefore announces both directions of a switch, from one frame.
  [[gnu::always_inline]] void before_resume() {
#if defined(ASHLAR_ASAN)
    __sanitizer_start_switch_fiber(&caller_fake_stack, stack_bottom, mapped_stack_bytes);
#endif
#if defined(ASHLAR_TSAN)
    tsan_caller = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(tsan, 0);
#endif
  }
  [[gnu::always_inline]] void after_resume() {
#if defined(ASHLAR_TSAN)
    __tsan_switch_to_fiber(tsan_caller, 0);
#endif
#if defined(ASHLAR_ASAN)
    __sanitizer_finish_switch_fiber(caller_fake_stack, nullptr, nullptr);
#endif
  }
  void entered() {
#if defined(ASHLAR_ASAN)
    __sanitizer_finish_switch_fiber(fake_stack, &caller_bottom, &caller_size);
#endif
  }
  void before_leave([[maybe_unused]] bool for_good = false) {
#if defined(ASHLAR_ASAN)
    __sanitizer_start_switch_fiber(for_good ? nullptr : &fake_stack, caller_bottom, caller_size);
#endif
  }
};

Fiber::Fiber(Lane& lane) : lane_(lane), impl_(std::make_unique<Impl>()) {
#if defined(ASHLAR_TSAN)
  impl_->tsan = __tsan_create_fiber(0);
#endif
  GuardedStack allocator;
  boost::context::stack_context stack = allocator.allocate();
#if defined(ASHLAR_ASAN)
  impl_->stack_bottom = static_cast<char*>(stack.sp) - mapped_stack_bytes;
#endif
#if defined(ASHLAR_TSAN)
  impl_->before_resume();  // Boost enters the new stack once, and leaves a frame there
#endif
  impl_->context = boost::context::fiber(std::allocator_arg,
                                         boost::context::preallocated(stack.sp, stack.size, stack),
                                         allocator, [this](boost::context::fiber&& caller) {
                                           impl_->entered();
                                           impl_->caller = std::move(caller);
                                           Lane::fiber_main(*this);
                                           impl_->before_leave(true);
                                           return std::move(impl_->caller);
                                         });
#if defined(ASHLAR_TSAN)
  impl_->after_resume();
#endif
}

Fiber::~Fiber() {
#if defined(ASHLAR_TSAN)
  __tsan_destroy_fiber(impl_->tsan);
#endif
}

void Fiber::request_cancel() {
  cancel_requested_ = true;
  if (!waiting_ || shields_ > 0) return;
  waiting_->result = Wake::canceled;
  waiting_->queue->remove(*waiting_);
  lane_.make_ready(*this);
}

Shield::Shield() : fiber_(this_fiber::get()) { ++fiber_.shields_; }
Shield::~Shield() { --fiber_.shields_; }

NoSuspend::NoSuspend() : fiber_(this_fiber::exists() ? &this_fiber::get() : nullptr) {
  if (fiber_) ++fiber_->no_suspend_;
}
NoSuspend::~NoSuspend() {
  if (fiber_) --fiber_->no_suspend_;
}

WaitQueue::~WaitQueue() { check(first_ == nullptr, "nobody waits on a queue that goes away"); }

Wake WaitQueue::wait(Nanos deadline) {
  Fiber& fiber = this_fiber::get();
  if (fiber.stopping()) return Wake::canceled;
  Waiter waiter{.fiber = fiber, .queue = this, .before = last_};
  (last_ ? last_->after : first_) = &waiter;
  last_ = &waiter;
  if (deadline != never) {
    waiter.has_timer = true;
    waiter.timer = fiber.lane_.timers_.emplace(deadline, &waiter);
  }
  fiber.waiting_ = &waiter;
  fiber.lane_.suspend(fiber);
  return waiter.result;
}

void WaitQueue::remove(Waiter& waiter) {
  (waiter.before ? waiter.before->after : first_) = waiter.after;
  (waiter.after ? waiter.after->before : last_) = waiter.before;
  if (waiter.has_timer) waiter.fiber.lane_.timers_.erase(waiter.timer);
  waiter.fiber.waiting_ = nullptr;
}

bool WaitQueue::wake_one() {
  if (!first_) return false;
  Fiber& fiber = first_->fiber;
  remove(*first_);
  fiber.lane_.make_ready(fiber);
  return true;
}

void WaitQueue::wake_all() {
  while (wake_one()) {
  }
}

namespace this_fiber {

Fiber& get() {
  Lane* lane = Lane::current_slot();
  check(lane && lane->running_, "called on a fiber");
  return *lane->running_;
}

bool exists() {
  Lane* lane = Lane::current_slot();
  return lane && lane->running_;
}

bool stopping() { return get().stopping(); }

void yield() {
  Fiber& fiber = get();
  fiber.lane().make_ready(fiber);
  fiber.lane().suspend(fiber);
}

Wake sleep_until(Nanos deadline) {
  WaitQueue nobody;
  return nobody.wait(deadline);
}

Wake sleep_for(Nanos duration) { return sleep_until(Lane::current().now() + duration); }

}  // namespace this_fiber

// --- Lane: the part that switches ---------------------------------------------------------------

Lane::~Lane() {
  check(live_fibers_ == 0, "no fiber outlives its lane");
  for (Fiber* fiber : free_) {
    fiber->impl_->quit = true;
    resume(*fiber);
  }
}

// Never inlined: a fiber may resume on another thread, and the compiler must not keep the address
// of a thread's variable across a switch.
[[gnu::noinline]] Lane*& Lane::current_slot() {
  static thread_local Lane* lane = nullptr;
  return lane;
}

Lane& Lane::current() {
  Lane* lane = current_slot();
  check(lane != nullptr, "called on a lane");
  return *lane;
}

Fiber& Lane::spawn(Task task) {
  Fiber* fiber = nullptr;
  if (!free_.empty()) {
    fiber = free_.back();
    free_.pop_back();
    unused_fibers_ = std::min(unused_fibers_, free_.size());
  } else {
    fiber = fibers_.emplace_back(std::make_unique<Fiber>(*this)).get();
  }
  fiber->task_ = std::move(task);
  ++live_fibers_;
  make_ready(*fiber);
  return *fiber;
}

void Lane::make_ready(Fiber& fiber) {
  fiber.next_ready_ = nullptr;
  (ready_last_ ? ready_last_->next_ready_ : ready_first_) = &fiber;
  ready_last_ = &fiber;
  ++ready_count_;
}

Fiber* Lane::take_ready() {
  Fiber* fiber = ready_first_;
  if (!fiber) return nullptr;
  ready_first_ = fiber->next_ready_;
  if (!ready_first_) ready_last_ = nullptr;
  --ready_count_;
  return fiber;
}

bool Lane::resume(Fiber& fiber) {
  Fiber::Impl& impl = *fiber.impl_;
  running_ = &fiber;
  swap_exception_globals(impl.exceptions);
  impl.before_resume();
  boost::context::fiber left = std::move(impl.context).resume();
  impl.after_resume();
  swap_exception_globals(impl.exceptions);
  impl.context = std::move(left);
  if (impl.on_left) {
    // Another thread has the lane: nothing of the lane may be touched here.
    std::exchange(impl.on_left, {})();
    return false;
  }
  running_ = nullptr;
  return true;
}

void Lane::suspend(Fiber& fiber) {
  invariant(fiber.no_suspend_ == 0, "code marked NoSuspend does not suspend");
  Fiber::Impl& impl = *fiber.impl_;
  impl.before_leave();
  boost::context::fiber back = std::move(impl.caller).resume();
  impl.caller = std::move(back);
  impl.entered();
}

void Lane::fiber_main(Fiber& fiber) {
  while (!fiber.impl_->quit) {
    fiber.task_();
    fiber.task_ = {};
    Lane& lane = fiber.lane_;
    lane.recycle(fiber);
    lane.suspend(fiber);
  }
}

void Lane::recycle(Fiber& fiber) {
  check(fiber.shields_ == 0 && fiber.no_suspend_ == 0, "a task leaves its fiber as it found it");
  if (fiber.nursery_) fiber.nursery_->ended(fiber);
  fiber.cancel_requested_ = false;
  --live_fibers_;
  free_.push_back(&fiber);
}

bool Lane::release_idle_fibers() {
  constexpr std::size_t kept = 32, released_min = 64;
  constexpr Nanos idle_time = std::chrono::seconds(5);
  if (free_.size() < kept + released_min) {
    fiber_release_due_ = never;
    return false;
  }
  const bool has_watched = fiber_release_due_ != never;
  if (has_watched && now() < fiber_release_due_) return false;
  const bool releases = has_watched && unused_fibers_ >= kept + released_min;
  if (releases) {
    // Fibers are taken from the end, so those at the beginning have been idle longest.
    const auto end = free_.begin() + static_cast<std::ptrdiff_t>(unused_fibers_ - kept);
    std::for_each(free_.begin(), end, [this](Fiber* fiber) {
      fiber->impl_->quit = true;
      resume(*fiber);
    });
    free_.erase(free_.begin(), end);
    std::erase_if(fibers_, [](const auto& fiber) { return fiber->impl_->quit; });
  }
  unused_fibers_ = free_.size();
  fiber_release_due_ = now() + idle_time;
  return releases;
}

void Lane::leave_thread(Fiber& fiber, Task on_left) {
  fiber.impl_->on_left = std::move(on_left);
  suspend(fiber);
}

void Lane::fire_timers() {
  const Nanos time = now();
  while (!timers_.empty() && timers_.begin()->first <= time) {
    Waiter& waiter = *timers_.begin()->second;
    Fiber& fiber = waiter.fiber;
    waiter.result = Wake::timed_out;
    waiter.queue->remove(waiter);
    make_ready(fiber);
  }
}

Nanos Lane::next_timer() const { return timers_.empty() ? never : timers_.begin()->first; }

}  // namespace ashlar
