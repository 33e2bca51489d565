// The simulated lane: virtual time and a seeded scheduler.
#include "core/runtime/sim_lane.h"

#include "core/check.h"

namespace ashlar {

void SimLane::post(Task task) { spawn(std::move(task)); }

FileTime SimLane::wall_time() const {
  constexpr std::int64_t epoch_s = 1'700'000'000;  // some day in 2023, the same in every run
  const auto seconds = std::chrono::floor<std::chrono::seconds>(now_);
  return {.sec = epoch_s + (seconds + clock_shift_).count(),
          .nsec = static_cast<std::uint32_t>((now_ - seconds).count())};
}

void SimLane::run_offloaded(Priority, Task& work) {
  Shield shield;
  this_fiber::sleep_for(Nanos(scheduler().below(100'000)));
  work();
  this_fiber::sleep_for(Nanos(scheduler().below(100'000)));
}

void SimLane::run_offloaded_brief(Task& work) {
  Priority priority = Priority::normal;
  run_offloaded(priority, work);
}

void SimLane::spawn_after(std::uint64_t switches, Task task) {
  due_at_switch_.emplace(switches_ + switches, std::move(task));
}

Fiber* SimLane::take_ready() {
  if (!has_ready()) return nullptr;
  for (; !due_at_switch_.empty() && due_at_switch_.begin()->first <= switches_;
       due_at_switch_.erase(due_at_switch_.begin()))
    spawn(std::move(due_at_switch_.begin()->second));
  ++switches_;
  const std::size_t skip = scheduler().below(ready_count_);
  for (const std::uint64_t fact :
       {std::uint64_t{skip}, static_cast<std::uint64_t>(now_.count()), random_.state()})
    trace_hash_ = (trace_hash_ ^ fact) * 0x100000001b3ull;
  for (std::size_t i = 0; i < skip; ++i) make_ready(*Lane::take_ready());
  return Lane::take_ready();
}

void SimLane::run() {
  check(current_slot() == nullptr, "a thread runs one lane");
  current_slot() = this;
  while (!stop_) {
    if (Fiber* fiber = take_ready()) {
      resume(*fiber);
      continue;
    }
    const Nanos next = next_timer();
    if (next == never) break;
    now_ = std::max(now_, next);
    fire_timers();
  }
  stop_ = false;
  current_slot() = nullptr;
}

}  // namespace ashlar
