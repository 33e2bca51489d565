// SimLane: the deterministic lane of unit tests and the simulator.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/lane.h"
#include "core/runtime/random_stream.h"

namespace ashlar {

/// A lane with virtual time and a seeded scheduler: the next fiber is drawn at random among the
/// ready ones, and time jumps to the next timer when none is ready. One seed, one history.
class SimLane final : public Lane {
 public:
  /// The scheduler and random() draw from one stream.
  explicit SimLane(std::uint64_t seed) : random_(seed) {}
  /// The scheduler has its own stream, so calls of random() do not change its decisions.
  SimLane(RandomStream random, RandomStream scheduler) : random_(random), scheduler_(scheduler) {}

  void post(Task task) override;
  Nanos now() const override { return now_; }
  FileTime wall_time() const override;
  /// Shifts the wall clock. Monotonic time is not affected.
  void shift_clock(std::chrono::seconds by) { clock_shift_ += by; }
  /// What boot_id() in core/process.h returns on this lane.
  const std::string& boot_id() const { return boot_id_; }
  void set_boot_id(std::string id) { boot_id_ = std::move(id); }
  bool is_short_of_processors() override { return is_short_of_processors_; }
  void set_short_of_processors(bool is_short) { is_short_of_processors_ = is_short; }
  std::uint64_t random() override { return random_.next(); }
  /// Runs the work at once, between two random delays of virtual time.
  void run_offloaded(Priority priority, Task& work) override;
  void run_offloaded_brief(Task& work) override;
  /// Runs until stop(), or until no fiber is ready and no timer is set.
  void run() override;
  void stop() override { stop_ = true; }

  /// A number that depends on every scheduling decision and every draw so far; equal for equal
  /// histories.
  std::uint64_t trace_hash() const { return trace_hash_; }
  /// How often a fiber was resumed.
  std::uint64_t switches() const { return switches_; }
  /// Starts the task on a new fiber after so many more fiber switches. A test can thus intervene
  /// between any two steps of the code under test.
  void spawn_after(std::uint64_t switches, Task task);

 private:
  Fiber* take_ready() override;
  RandomStream& scheduler() { return scheduler_ ? *scheduler_ : random_; }

  RandomStream random_;
  std::optional<RandomStream> scheduler_;
  std::string boot_id_ = "00000000-0000-4000-8000-000000000000";
  Nanos now_{0};
  std::chrono::seconds clock_shift_{0};
  std::uint64_t trace_hash_ = 0;
  std::uint64_t switches_ = 0;
  std::multimap<std::uint64_t, Task> due_at_switch_;
  bool is_short_of_processors_ = false;
  bool stop_ = false;
};

}  // namespace ashlar
