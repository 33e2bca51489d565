#pragma once

#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "tests/sim/call_fault.h"
#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// The disks that may fail during one phase of a history, and how.
struct FailingDisks {
  /// Brick N may fail if element N modulo the size is true, so this also covers bricks added later.
  std::vector<bool> pattern;
  bool lose_power = false;  ///< Otherwise they return I/O errors.

  bool includes(std::size_t brick) const { return pattern[brick % pattern.size()]; }
};

/// Makes things go wrong: connections break or fall silent, bricks and other processes are killed
/// and come again, disks hang, the net gets slow; where disks are bad they get full or slow, and clocks jump.
/// With FailingDisks, those disks lose power or return errors. Some faults begin at a random
/// suspension point of what runs, and others are aimed at a change that is in flight.
class Faults {
 public:
  explicit Faults(Cluster& cluster, std::optional<FailingDisks> disks = {})
      : cluster_(cluster),
        disks_(std::move(disks)),
        schedule_(cluster.streams().faults.fork()),
        aim_(cluster.streams().faults.fork()) {}
  ~Faults() { *self_ = nullptr; }
  Faults(const Faults&) = delete;
  Faults& operator=(const Faults&) = delete;

  /// Schedules `count` faults. Each begins up to `spacing` operations of applications after the
  /// previous one. The aimed faults come in addition.
  void begin(std::size_t count, std::uint64_t spacing);
  /// No new ones; returns when all are over and mended. Suspends.
  void end();
  /// The brick is away, and others see to its return: it is neither killed nor started here.
  void leave_alone(std::size_t brick) { left_alone_.insert(brick); }
  /// Some renames that replace a file reach only this member of each group, and workers make more
  /// such renames. Call this before begin().
  void split_renames(std::size_t member) { reached_by_renames_ = member; }
  /// For the time after the `returned` bricks were away. If heal removes a name on another brick,
  /// which may be a source, this kills the healer and keeps a third brick of that group down for a
  /// while. Use it instead of begin(). Suspends.
  void interrupt_heal(const std::vector<std::size_t>& returned);

 private:
  using Bricks = std::vector<std::size_t>;

  /// What a fault hits: a brick, a process, or the connection between them.
  struct Target {
    std::shared_ptr<Process> process;
    std::size_t brick = 0;
    bool is_aimed = false;
  };
  using Strike = void (Faults::*)(RandomStream&, const Target&);
  struct Kind {
    Strike strike;
    std::uint64_t weight, aimed_weight;
    /// It can keep a change from other bricks than the target's.
    bool hits_other_bricks = false;
  };

  // Each fault has its own random stream, because faults overlap.
  void plan(std::uint64_t spacing);
  void plan_rot();
  void rot();
  void aim(Process& process, std::size_t brick);
  void aim_at_name(const NameChange& change);
  void pause_without_locks(const NameChange& change);
  void run(const std::string& name, RandomStream& random, const Target& target);
  void strike(RandomStream& random, const Target& target);
  /// A while between a millisecond and a quarter of a minute, short ones as likely as long ones.
  void wait(RandomStream& random);
  template <class... Args>
  void say(fmt::format_string<Args...> format, Args&&... args) {
    cluster_.trace().add(Trace::fault, "* {}", fmt::format(format, std::forward<Args>(args)...));
  }

  void strike_thin_arbiter(RandomStream& random, const Target& target);
  void cut_brick(RandomStream& random, const Target& target);
  void cut_link(RandomStream& random, const Target& target);
  void part_link(RandomStream& random, const Target& target);
  void part_process(RandomStream& random, const Target& target);
  void part(RandomStream& random, const Process& process, const Bricks& bricks);
  void wait_beyond_lag(RandomStream& random);
  void make_brick_lag(RandomStream& random, const Target& target);
  void make_process_vanish(RandomStream& random, const Target& target);
  void kill_process(RandomStream& random, const Target& target);
  void kill_brick(RandomStream& random, const Target& target);
  void slow_down(RandomStream& random, const Target& target);
  void break_often(RandomStream& random, const Target& target);
  void strike_within_fop(RandomStream& random, const Target& target, CallFault::Kind kind);
  void spoil_disk(RandomStream& random, std::size_t brick);

  void strike_disks(RandomStream& random, const Target& target);
  void cut_power(RandomStream& random, const Bricks& bricks, bool is_aimed);
  void wait_for_commits(std::uint64_t count, const Bricks& bricks, Nanos limit);
  void inject_errors(RandomStream& random, const Bricks& bricks);

  Cluster& cluster_;
  const std::optional<FailingDisks> disks_;
  RandomStream schedule_, aim_;
  std::size_t phase_ = 0, aimed_ = 0;
  std::uint64_t aim_odds_ = 0;  ///< One of so many changes of clients meets a fault.
  std::set<std::size_t> left_alone_;
  std::optional<std::size_t> reached_by_renames_;
  std::size_t aimed_at_names_ = 0;
  std::size_t left_ = 0;
  std::size_t under_way_ = 0;
  bool is_over_ = false;
  Condition changed_;
  /// What is planned may come after this object is gone; then it does nothing.
  std::shared_ptr<Faults*> self_ = std::make_shared<Faults*>(this);
};

}  // namespace ashlar::sim
