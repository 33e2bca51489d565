#include "tests/sim/faults.h"

namespace ashlar::sim {

using namespace std::chrono_literals;

void Faults::begin(std::size_t count, std::uint64_t spacing) {
  left_ = count;
  plan(spacing);
}

void Faults::plan(std::uint64_t spacing) {
  constexpr std::uint64_t switches_max = 500;  // about those of one or two operations
  if (left_ == 0 || is_over_) return;
  --left_;
  const std::uint64_t operations = schedule_.below(spacing);
  const std::uint64_t switches = 1 + schedule_.below(switches_max);
  auto fault = [self = self_, spacing, random = schedule_.fork()]() mutable {
    Faults* faults = *self;
    if (!faults || faults->is_over_) return;
    faults->plan(spacing);
    ++faults->under_way_;
    faults->strike(random);
    --faults->under_way_;
    faults->changed_.notify_all();
  };
  cluster_.progress.spawn_after(operations, switches, std::move(fault));
}

void Faults::end() {
  is_over_ = true;
  changed_.notify_all();
  changed_.wait_until([&] { return under_way_ == 0; });
  cluster_.network.faults = {};
}

void Faults::wait(RandomStream& random) {
  const Nanos length(random.below(1ull << (20 + random.below(15))));
  changed_.wait_until([&] { return is_over_; }, cluster_.lane().now() + length);
}

void Faults::strike(RandomStream& random) {
  if (disks_) return strike_disks(random, *disks_);
  const std::vector<std::size_t> bricks = cluster_.volume().bricks();
  const std::size_t brick = bricks[random.below(bricks.size())];
  const std::size_t client = random.below(Cluster::clients);
  if (cluster_.shape().has_bad_disks && random.below(2) == 0) return spoil_disk(random, brick);
  switch (random.below(12)) {
    case 0:
    case 1:
      say("the connections to brick {} break", brick);
      return cluster_.network.cut(Cluster::host(brick));
    case 2:
      say("the connection of client {} to brick {} breaks", client, brick);
      return cluster_.network.cut(cluster_.link(client, brick));
    case 3:
    case 4:
      return part(random, client, brick);
    case 5:
      if (!cluster_.may_kill_clients()) return;
      say("client {} is killed", client);
      return cluster_.replace_client(client);
    case 6:
      say("the heal daemon is killed");
      return cluster_.replace_daemon();
    case 7:
      return slow_down(random);
    case 8:
      return break_often(random);
    default:
      return kill_brick(random, brick);
  }
}

void Faults::kill_brick(RandomStream& random, std::size_t brick) {
  if (left_alone_.contains(brick)) return;
  say("brick {} is killed", brick);
  cluster_.kill_brick(brick);
  wait(random);
  say("brick {} comes again", brick);
  cluster_.start_brick(brick);
}

void Faults::part(RandomStream& random, std::size_t client, std::size_t brick) {
  const bool is_silent = random.below(3) == 0;
  say("client {} does not reach brick {}{}", client, brick, is_silent ? ", silently" : "");
  const std::string link = cluster_.link(client, brick);
  cluster_.part(link, is_silent);
  wait(random);
  say("client {} reaches brick {} again", client, brick);
  cluster_.reunite(link);
}

void Faults::slow_down(RandomStream& random) {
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

void Faults::break_often(RandomStream& random) {
  say("connections break often");
  cluster_.network.faults.cut_one_in = 50 + random.below(200);
  wait(random);
  say("connections break no more");
  cluster_.network.faults.cut_one_in = 0;
}

// --- Power loss and I/O errors ------------------------------------------------------------------

/// A fault hits one of the disks that may fail, or all of them at once.
void Faults::strike_disks(RandomStream& random, const FailingDisks& disks) {
  Bricks bricks = cluster_.volume().bricks();
  std::erase_if(bricks, [&](std::size_t brick) { return !disks.includes(brick); });
  if (bricks.empty()) return;
  const std::size_t one = bricks[random.below(bricks.size())];
  if (random.one_in(3)) bricks = {one};
  if (!disks.lose_power) return inject_errors(random, bricks);
  switch (random.below(8)) {
    case 0:
      return kill_brick(random, one);
    case 1:
      say("the heal daemon is killed");
      return cluster_.replace_daemon();
    default:
      return cut_power(random, bricks);
  }
}

void Faults::cut_power(RandomStream& random, const Bricks& bricks) {
  constexpr std::uint64_t changes_max = 30;
  say("the journals of bricks {} commit", fmt::join(bricks, ", "));
  RandomStream commits = random.fork();
  for (const std::size_t brick : bricks)
    cluster_.file_system(brick).expect_power_loss(commits.below(2) * commits.below(changes_max));
  if (cluster_.shape().fails_after_sync)
    wait_for_commits(1 + random.below(changes_max), bricks);
  else
    wait(random);
  say("bricks {} lose power", fmt::join(bricks, ", "));
  Nursery at_once;
  for (const std::size_t brick : bricks)
    at_once.spawn([this, brick] { cluster_.cut_power(brick); });
  at_once.join();
  wait(random);
  say("bricks {} start again", fmt::join(bricks, ", "));
  for (const std::size_t brick : bricks) cluster_.start_brick(brick);
}

void Faults::wait_for_commits(std::uint64_t count, const Bricks& bricks) {
  const auto seen = std::make_shared<std::uint64_t>(0);
  for (const std::size_t brick : bricks)
    cluster_.file_system(brick).on_commit = [self = self_, seen] {
      ++*seen;
      if (*self) (*self)->changed_.notify_all();
    };
  changed_.wait_until([&] { return is_over_ || *seen >= count; }, cluster_.lane().now() + 10s);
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
  }
  for (const std::size_t brick : bricks) cluster_.file_system(brick).set_errors(errors);
  // An error has an effect only if an operation meets it, so this fault lasts longer than others.
  for (int i = 0; i < 3; ++i) wait(random);
  say("the disks of bricks {} work again", fmt::join(bricks, ", "));
  for (const std::size_t brick : bricks) cluster_.file_system(brick).set_errors({});
}

}  // namespace ashlar::sim
