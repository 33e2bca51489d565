#include "tests/sim/faults.h"

#include <array>

#include "core/runtime/reached.h"
#include "tests/sim/tap.h"

namespace ashlar::sim {

using namespace std::chrono_literals;

void Faults::begin(std::size_t count, std::uint64_t spacing) {
  phase_ = ++cluster_.fault_phases;
  cluster_.may_be_behind = true;
  cluster_.lock_model.expect_losses();
  aim_odds_ = std::array{12, 24, 48}[aim_.below(3)] * cluster_.shape().replica;
  cluster_.on_change = [this](Process& process, std::size_t brick) { aim(process, brick); };
  cluster_.before_name_change = [this](const NameChange& change) { aim_at_name(change); };
  cluster_.are_renames_split = reached_by_renames_.has_value();
  left_ = count;
  plan(spacing);
  if (cluster_.shape().has_rot) plan_rot();
}

/// Strikes again and again, a few operations apart.
void Faults::plan_rot() {
  constexpr std::uint64_t operations_max = 12, switches_max = 500;
  RandomStream& random = cluster_.streams().rot;
  const std::uint64_t operations = 1 + random.below(operations_max);
  cluster_.progress.spawn_after(operations, 1 + random.below(switches_max), [self = self_] {
    if (Faults* faults = *self; faults && !faults->is_over_) {
      faults->plan_rot();
      ++faults->under_way_;
      faults->rot();
      --faults->under_way_;
      faults->changed_.notify_all();
    }
  });
}

/// A disk that changes bytes counts as one of those that fail.
void Faults::rot() {
  std::optional<std::size_t> member;
  if (cluster_.shape().guarantee == Guarantee::redundancy) {
    member = 0;
    while (!disks_->includes(*member)) ++*member;
  }
  cluster_.rot.strike(cluster_, cluster_.streams().rot, member);
}

void Faults::plan(std::uint64_t spacing) {
  constexpr std::uint64_t switches_max = 500;  // about those of one or two operations
  if (left_ == 0 || is_over_) return;
  const std::uint64_t operations = schedule_.below(spacing);
  const std::uint64_t switches = 1 + schedule_.below(switches_max);
  auto fault = [self = self_, spacing, number = left_--, random = schedule_.fork()]() mutable {
    Faults* faults = *self;
    if (!faults || faults->is_over_) return;
    faults->plan(spacing);
    const Cluster& cluster = faults->cluster_;
    const Bricks bricks = cluster.volume().bricks();
    const bool hits_daemon = random.one_in(4) && cluster.daemon();
    const std::size_t client = random.below(Cluster::clients);
    faults->run(fmt::format("fault{}.{}", faults->phase_, number), random,
                {.process = hits_daemon ? cluster.daemon() : cluster.client(client),
                 .brick = bricks[random.below(bricks.size())]});
  };
  cluster_.progress.spawn_after(operations, switches, std::move(fault));
}

void Faults::aim(Process& process, std::size_t brick) {
  constexpr std::size_t aimed_max = 10;
  constexpr std::uint64_t switches_max = 24;
  const bool is_client = process.user == Volume::User::client;
  if (aimed_ == aimed_max || !aim_.one_in(aim_odds_ * (is_client ? 1 : 2))) return;
  const Target target{.process = process.shared_from_this(), .brick = brick, .is_aimed = true};
  const std::uint64_t switches = aim_.below(switches_max * cluster_.shape().replica);
  cluster_.lane().spawn_after(
      switches, [self = self_, target, number = ++aimed_, random = aim_.fork()]() mutable {
        if (Faults* faults = *self; faults && !faults->is_over_)
          faults->run(fmt::format("aimed{}.{}", faults->phase_, number), random, target);
      });
}

void Faults::run(const std::string& name, RandomStream& random, const Target& target) {
  if (!cluster_.selection().admits(name)) return;
  reached("a fault occurs");
  ++under_way_;
  if (cluster_.shape().has_rot) rot();
  strike(random, target);
  if (cluster_.shape().has_rot) rot();
  --under_way_;
  changed_.notify_all();
}

void Faults::end() {
  is_over_ = true;
  cluster_.on_change = {};
  cluster_.before_name_change = {};
  cluster_.are_renames_split = false;
  changed_.notify_all();
  changed_.wait_until([&] { return under_way_ == 0; });
  cluster_.network.faults = {};
  say("all faults are over");
}

void Faults::wait(RandomStream& random) {
  const Nanos length(random.below(1ull << (20 + random.below(15))));
  changed_.wait_until([&] { return is_over_; }, cluster_.lane().now() + length);
}

void Faults::strike(RandomStream& random, const Target& target) {
  static constexpr std::array kinds = {
      Kind{&Faults::cut_brick, 2, 1},      Kind{&Faults::cut_link, 1, 2},
      Kind{&Faults::part_link, 2, 2},      Kind{&Faults::part_process, 0, 4, true},
      Kind{&Faults::kill_process, 2, 4},   Kind{&Faults::kill_brick, 3, 3},
      Kind{&Faults::slow_down, 1, 0},      Kind{&Faults::break_often, 1, 0, true},
      Kind{&Faults::make_brick_lag, 2, 2}, Kind{&Faults::make_process_vanish, 1, 1, true}};
  const Shape& shape = cluster_.shape();
  if (shape.has_thin_arbiter && (!disks_ || shape.has_network_faults) && random.one_in(4))
    return strike_thin_arbiter(random, target);
  if (disks_ && (!shape.has_network_faults || random.one_in(target.is_aimed ? 3 : 1)))
    return strike_disks(random, target);
  if (shape.has_bad_disks && random.one_in(3)) return spoil_disk(random, target.brick);
  if (shape.dies_within_fops && random.one_in(3))
    return strike_within_fop(random, target, CallFault::Kind::death);
  if (shape.lacks_space && random.one_in(3))
    return strike_within_fop(random, target, CallFault::Kind::full);
  // A brick that misses a change counts as failed, so only those may whose disks may fail.
  const bool is_confined = shape.guarantee == Guarantee::redundancy;
  if (is_confined && (!disks_->includes(target.brick) || random.one_in(2)))
    return kill_process(random, target);
  std::vector<Strike> choices = {&Faults::part_link, &Faults::kill_process};
  for (std::size_t kind = 0; kind < kinds.size(); ++kind)
    if (cluster_.selection().has_fault(kind) && !(is_confined && kinds[kind].hits_other_bricks))
      choices.insert(choices.end(), target.is_aimed ? kinds[kind].aimed_weight : kinds[kind].weight,
                     kinds[kind].strike);
  (this->*choices[random.below(choices.size())])(random, target);
}

void Faults::strike_thin_arbiter(RandomStream& random, const Target& target) {
  ThinArbiterHost& arbiter = *cluster_.thin_arbiter();
  if (random.one_in(2)) {
    const std::string link = Cluster::link_to_thin_arbiter(*target.process);
    const bool is_silent = random.one_in(2);
    say("{} does not reach the thin arbiter{}", target.process->name,
        is_silent ? ", silently" : "");
    cluster_.part(link, is_silent);
    is_silent ? wait_beyond_lag(random) : wait(random);
    say("{} reaches the thin arbiter again", target.process->name);
    return cluster_.reunite(link);
  }
  arbiter.expect_power_loss();
  wait(random);
  say("the thin arbiter loses power");
  arbiter.cut_power();
  wait(random);
  say("the thin arbiter comes again");
  arbiter.start();
}

void Faults::cut_brick(RandomStream&, const Target& target) {
  say("the connections to brick {} break", target.brick);
  cluster_.network.cut(Cluster::host(target.brick));
}

void Faults::cut_link(RandomStream&, const Target& target) {
  say("the connection of {} to brick {} breaks", target.process->name, target.brick);
  cluster_.network.cut(Cluster::link(*target.process, target.brick));
}

void Faults::part_link(RandomStream& random, const Target& target) {
  part(random, *target.process, {target.brick});
}

void Faults::part_process(RandomStream& random, const Target& target) {
  part(random, *target.process, cluster_.volume().bricks());
}

void Faults::part(RandomStream& random, const Process& process, const Bricks& bricks) {
  const bool is_silent = random.one_in(4);
  say("{} does not reach bricks {}{}", process.name, fmt::join(bricks, ", "),
      is_silent ? ", silently" : "");
  for (const std::size_t brick : bricks) cluster_.part(Cluster::link(process, brick), is_silent);
  wait(random);
  say("{} reaches bricks {} again", process.name, fmt::join(bricks, ", "));
  for (const std::size_t brick : bricks) cluster_.reunite(Cluster::link(process, brick));
}

/// Most of these last longer than network.lag-timeout.
void Faults::wait_beyond_lag(RandomStream& random) {
  const Nanos length = 4s + std::chrono::milliseconds(random.below(8000));
  changed_.wait_until([&] { return is_over_; }, cluster_.lane().now() + length);
}

void Faults::make_brick_lag(RandomStream& random, const Target& target) {
  const auto kind = static_cast<Cluster::Lag>(random.below(Cluster::kinds_of_lag));
  cluster_.begin_lag(target.brick, kind);
  wait_beyond_lag(random);
  cluster_.end_lag(target.brick, kind);
}

void Faults::make_process_vanish(RandomStream& random, const Target& target) {
  const Bricks bricks = cluster_.volume().bricks();
  say("{} vanishes", target.process->name);
  for (const std::size_t brick : bricks) cluster_.part(Cluster::link(*target.process, brick), true);
  wait_beyond_lag(random);
  say("{} reaches the bricks again", target.process->name);
  for (const std::size_t brick : bricks) cluster_.reunite(Cluster::link(*target.process, brick));
}

void Faults::kill_process(RandomStream&, const Target& target) {
  say("{} is killed", target.process->name);
  cluster_.crash(*target.process);
}

void Faults::kill_brick(RandomStream& random, const Target& target) {
  if (left_alone_.contains(target.brick)) return;
  say("brick {} is killed", target.brick);
  cluster_.kill_brick(target.brick);
  wait(random);
  say("brick {} comes again", target.brick);
  cluster_.start_brick(target.brick);
}

void Faults::strike_within_fop(RandomStream& random, const Target& target, CallFault::Kind kind) {
  constexpr std::uint64_t calls_max = 12;  // about those of one operation
  bool has_struck = false;
  const CallFault fault(cluster_, {target.brick}, kind, 1 + random.below(calls_max),
                        [&](std::size_t) {
                          has_struck = true;
                          changed_.notify_all();
                        });
  changed_.wait_until([&] { return is_over_ || has_struck; });
  if (!has_struck) return;
  if (kind == CallFault::Kind::death) return kill_brick(random, target);
  wait(random);
  say("the disk of brick {} has space again", target.brick);
}

void Faults::slow_down(RandomStream& random, const Target&) {
  say("the net is slow");
  cluster_.network.faults.delay_max = 20ms;
  wait(random);
  say("the net is quick again");
  cluster_.network.faults.delay_max = SimNetwork::Faults().delay_max;
}

void Faults::spoil_disk(RandomStream& random, std::size_t brick) {
  DiskFaults& disk = cluster_.disk(brick);
  switch (random.below(3)) {
    case 0:
      say("the disk of brick {} is full", brick);
      disk.is_full = true;
      break;
    case 1:
      say("the disk of brick {} is slow", brick);
      disk.delay = Nanos(random.below(1ull << (20 + random.below(11))));
      break;
    default: {
      const auto by = std::chrono::seconds(random.below(200'000)) - 100'000s;
      say("all clocks jump by {} s", by.count());
      return cluster_.lane().shift_clock(by);
    }
  }
  wait(random);
  say("the disk of brick {} is well again", brick);
  disk = {};
}

void Faults::break_often(RandomStream& random, const Target&) {
  say("connections break often");
  cluster_.network.faults.cut_one_in = 50 + random.below(200);
  wait(random);
  say("connections break no more");
  cluster_.network.faults.cut_one_in = 0;
}

// --- Renames, and the heal of names -------------------------------------------------------------

void Faults::aim_at_name(const NameChange& change) {
  constexpr std::size_t aimed_max = 4;
  const std::size_t replica = cluster_.shape().replica;
  const bool splits = change.replaces_file && change.pid >= 0 && reached_by_renames_ &&
                      change.brick % replica != reached_by_renames_;
  // Replicate and disperse take a lock of their own for the request, after any pause.
  const bool pauses = change.fop == Mkdir::name && change.pid == pids::rebalance && replica == 1 &&
                      !cluster_.paused_directory && !disks_;
  if ((!splits && !pauses) || aimed_at_names_ == aimed_max || (pauses && aim_.one_in(3)) ||
      !cluster_.selection().admits(fmt::format("name{}.{}", phase_, ++aimed_at_names_)))
    return;
  ++under_way_;
  if (pauses) {
    pause_without_locks(change);
  } else {
    reached("a rename that replaces a file is kept from a brick");
    cut_link(aim_, {.process = change.process->shared_from_this(), .brick = change.brick});
  }
  --under_way_;
  changed_.notify_all();
}

/// As when the host of a process is suspended. Workers prefer to rename the directory meanwhile.
void Faults::pause_without_locks(const NameChange& change) {
  reached("a process pauses before it copies a directory, and loses its locks");
  say("{} pauses, and its connections break", change.process->name);
  for (const std::size_t brick : cluster_.volume().bricks())
    cluster_.network.cut(Cluster::link(*change.process, brick));
  cluster_.paused_directory = change.new_directory;
  changed_.wait_until([&] { return is_over_; }, cluster_.lane().now() + 1s);
  cluster_.paused_directory.reset();
}

void Faults::interrupt_heal(const Bricks& returned) {
  std::optional<Target> healer;
  cluster_.after_removal = [&](const NameChange& change) {
    if (healer || change.pid != pids::self_heal || std::ranges::count(returned, change.brick) > 0 ||
        aim_.one_in(4))
      return;
    healer = Target{.process = change.process->shared_from_this(), .brick = change.brick};
    changed_.notify_all();
  };
  changed_.wait_until([&] { return healer.has_value(); }, cluster_.lane().now() + 10s);
  cluster_.after_removal = {};
  if (!healer || !cluster_.selection().admits(fmt::format("heal{}", cluster_.fault_phases))) return;
  reached("a healer dies between two changes of a brick that was not away");
  const std::size_t replica = cluster_.shape().replica;
  std::size_t third = healer->brick / replica * replica;
  while (third == healer->brick || std::ranges::count(returned, third) > 0) ++third;
  Nursery at_once;
  at_once.spawn([&] { kill_process(aim_, *healer); });
  say("brick {} is killed", third);
  cluster_.kill_brick(third);
  at_once.join();
  this_fiber::sleep_for(20s);
  say("brick {} comes again", third);
  cluster_.start_brick(third);
}

// --- Power loss and I/O errors ------------------------------------------------------------------

/// A fault hits one of the disks that may fail, or all of them at once.
void Faults::strike_disks(RandomStream& random, const Target& target) {
  Bricks bricks = cluster_.volume().bricks();
  std::erase_if(bricks, [&](std::size_t brick) { return !disks_->includes(brick); });
  if (bricks.empty()) return;
  const std::size_t other = bricks[random.below(bricks.size())];
  const std::size_t one = std::ranges::count(bricks, target.brick) > 0 ? target.brick : other;
  if (random.one_in(3)) bricks = {one};
  if (!disks_->lose_power) return inject_errors(random, bricks);
  if (random.one_in(8)) return kill_brick(random, {.brick = one});
  cut_power(random, bricks, target.is_aimed);
}

void Faults::cut_power(RandomStream& random, const Bricks& bricks, bool is_aimed) {
  constexpr std::uint64_t changes_max = 30;
  constexpr std::uint64_t commits_max = 6;
  if (!is_aimed) wait(random);
  say("the journals of bricks {} commit", fmt::join(bricks, ", "));
  RandomStream commits = random.fork();
  for (const std::size_t brick : bricks)
    cluster_.file_system(brick).expect_power_loss(commits.below(2) * commits.below(changes_max));
  // Only what follows the last commit is lost, and each commit is costly to record.
  const bool follows_sync = cluster_.shape().fails_after_sync;
  const Nanos limit = is_aimed && !follows_sync
                          ? Nanos(random.below(3'000'000))
                          : Nanos(random.below(1ull << (23 + random.below(10))));
  wait_for_commits((1 + random.below(commits_max)) * bricks.size(), bricks,
                   follows_sync ? 10s : limit);
  if (!follows_sync) this_fiber::sleep_for(Nanos(random.below(2'000'000)));
  say("bricks {} lose power", fmt::join(bricks, ", "));
  Nursery at_once;
  for (const std::size_t brick : bricks)
    at_once.spawn([this, brick] { cluster_.cut_power(brick); });
  at_once.join();
  wait(random);
  say("bricks {} start again", fmt::join(bricks, ", "));
  for (const std::size_t brick : bricks) cluster_.start_brick(brick);
}

void Faults::wait_for_commits(std::uint64_t count, const Bricks& bricks, Nanos limit) {
  const auto seen = std::make_shared<std::uint64_t>(0);
  for (const std::size_t brick : bricks)
    cluster_.file_system(brick).on_commit = [self = self_, seen] {
      ++*seen;
      if (*self) (*self)->changed_.notify_all();
    };
  changed_.wait_until([&] { return is_over_ || *seen >= count; }, cluster_.lane().now() + limit);
}

void Faults::inject_errors(RandomStream& random, const Bricks& bricks) {
  const int code = random.one_in(2) ? EIO : ENOSPC;
  FileSystem::Errors errors;
  switch (random.below(3)) {
    case 0:
      say("bricks {} have bad sectors", fmt::join(bricks, ", "));
      errors.has_bad_sectors = true;
      break;
    case 1:
      say("writes on bricks {} fail with errno {}", fmt::join(bricks, ", "), code);
      errors.write = code;
      break;
    default:
      say("write-back on bricks {} fails with errno {}", fmt::join(bricks, ", "), code);
      errors.write_back = code;
      errors.fails_in_background = random.one_in(2);
  }
  for (const std::size_t brick : bricks) cluster_.file_system(brick).set_errors(errors);
  // An error has an effect only if an operation meets it, so this fault lasts longer than others.
  for (int i = 0; i < 3; ++i) wait(random);
  say("the disks of bricks {} work again", fmt::join(bricks, ", "));
  for (const std::size_t brick : bricks) cluster_.file_system(brick).set_errors({});
}

}  // namespace ashlar::sim
