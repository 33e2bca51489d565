#pragma once

#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// The disks that may fail during one phase of a history, and how.
struct FailingDisks {
  /// Brick N may fail if element N modulo the size is true, so this also covers bricks added later.
  std::vector<bool> pattern;
  bool lose_power = false;  ///< Otherwise they return I/O errors.

  bool includes(std::size_t brick) const { return pattern[brick % pattern.size()]; }
};

/// Makes things go wrong, each at a random suspension point of what runs: connections break or
/// fall silent, bricks, clients and the heal daemon are killed and come again, the net gets slow;
/// where disks are bad they get full or slow, and clocks jump. With FailingDisks, those disks lose
/// power or return errors instead, and the other bricks stay reachable.
class Faults {
 public:
  explicit Faults(Cluster& cluster, std::optional<FailingDisks> disks = {})
      : cluster_(cluster), disks_(std::move(disks)), schedule_(cluster.streams().faults.fork()) {}
  ~Faults() { *self_ = nullptr; }
  Faults(const Faults&) = delete;
  Faults& operator=(const Faults&) = delete;

  /// Schedules `count` faults. Each begins up to `spacing` operations of applications after the
  /// previous one.
  void begin(std::size_t count, std::uint64_t spacing);
  /// No new ones; returns when all are over and mended. Suspends.
  void end();
  /// The brick is away, and others see to its return: it is neither killed nor started here.
  void leave_alone(std::size_t brick) { left_alone_.insert(brick); }

 private:
  using Bricks = std::vector<std::size_t>;

  // Each fault has its own random stream, because faults overlap.
  void plan(std::uint64_t spacing);
  void strike(RandomStream& random);
  /// A while between a millisecond and a quarter of a minute, short ones as likely as long ones.
  void wait(RandomStream& random);
  template <class... Args>
  void say(fmt::format_string<Args...> format, Args&&... args) {
    cluster_.trace().add(Trace::fault, "* {}", fmt::format(format, std::forward<Args>(args)...));
  }

  void kill_brick(RandomStream& random, std::size_t brick);
  void part(RandomStream& random, std::size_t client, std::size_t brick);
  void slow_down(RandomStream& random);
  void spoil_disk(RandomStream& random, std::size_t brick);
  void break_often(RandomStream& random);

  void strike_disks(RandomStream& random, const FailingDisks& disks);
  void cut_power(RandomStream& random, const Bricks& bricks);
  void wait_for_commits(std::uint64_t count, const Bricks& bricks);
  void inject_errors(RandomStream& random, const Bricks& bricks);

  Cluster& cluster_;
  const std::optional<FailingDisks> disks_;
  RandomStream schedule_;
  std::set<std::size_t> left_alone_;
  std::size_t left_ = 0;
  std::size_t under_way_ = 0;
  bool is_over_ = false;
  Condition changed_;
  /// What is planned may come after this object is gone; then it does nothing.
  std::shared_ptr<Faults*> self_ = std::make_shared<Faults*>(this);
};

}  // namespace ashlar::sim
