#include "tests/sim/operator.h"

#include <array>
#include <sstream>

#include "tests/sim/check.h"
#include "tests/sim/copies.h"
#include "tests/sim/racers.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

/// Switches of fibers after which who moves files is dead at the latest.
constexpr std::uint64_t life_max = 6000;

/// What glusterd is told, see glusterfsd/admin/rebalance_ops.cc. Nothing: it has not begun.
std::string ask(Process& mover) {
  Call call{.pid = pids::rebalance};
  Getxattr status{.loc = Loc::of(mover.graph()->inodes().root()),
                  .name_ = "ashlar.rebalance.status"};
  const auto reply = mover.graph()->top().fop(call, status);
  return reply ? std::string(reply->dict.get_text(status.name_).value_or("")) : "";
}

struct Status {
  int word = 0;
  std::uint64_t files = 0, bytes = 0, scanned = 0, failures = 0, skipped = 0;

  explicit Status(const std::string& text) {
    std::istringstream(text) >> word >> files >> bytes >> scanned >> failures >> skipped;
  }
  bool is_running() const { return word <= 1; }
  bool is_complete() const { return word == 3 && failures == 0; }
};

bool is_at_work(Process& mover) {
  return mover.graph() && !mover.is_killed && Status(ask(mover)).is_running();
}

}  // namespace

/// Commands follow the applications' operations, because time passes quickly while those wait.
void Operator::work() {
  constexpr std::uint64_t operations_max = 30;
  for (std::uint64_t left = 2 + plan_.below(2); left > 0; --left) {
    const auto is_due = std::make_shared<bool>(false);
    cluster_.progress.spawn_after(plan_.below(operations_max), 0, [this, is_due] {
      if (is_due.use_count() == 1) return;  // the operator has stopped waiting
      *is_due = true;
      due_.notify_all();
    });
    due_.wait_until([&] { return *is_due || is_over_; });
    if (is_over_) break;
    act();
  }
  join();
}

void Operator::act() {
  random_ = plan_.fork();
  const Volume& volume = cluster_.volume();
  if (volume.leaving()) {
    if (draw(4) != 0) return take_out();
    say("group {} is to stay", *volume.leaving());
    return cluster_.let_stay();
  }
  if (cluster_.shape().has_classes && draw(4) != 0) {
    change_policy();
    crawl_whole(Volume::User::class_run);
    return;
  }
  const std::uint64_t what = draw(5);
  if (what < 2 && volume.groups().size() <= cluster_.shape().groups) return grow();
  if (what < 4 && volume.groups().size() > 1) return shrink();
  rebalance();
}

void Operator::migrate_all(bool to_cold) {
  random_ = plan_.fork();
  if (!cluster_.shape().has_classes) {
    rebalance();
    return;
  }
  classes::Policy policy;
  policy.rules.push_back({.class_name = to_cold ? "cold" : "default", .pattern = "*"});
  say("all files belong to {}", policy.rules.back().class_name);
  cluster_.set_policy(std::move(policy));
  crawl_whole(Volume::User::class_run);
}

/// Gives some directories a class, and replaces the rules.
void Operator::change_policy() {
  const auto any_class = [&] { return draw(2) == 0 ? "cold" : "default"; };
  classes::Policy policy;
  const std::size_t brick = cluster_.volume().bricks().front();
  for (const auto& [path, copy] : copies_on(cluster_.path(brick))) {
    const std::optional<Gfid> gfid = gfid_of(copy);
    if (!copy.is_dir || !gfid || path.starts_with('.') || draw(3) != 0) continue;
    policy.directories.push_back({.gfid = *gfid, .path = path, .class_name = any_class()});
    say("/{} gets the class {}", path, policy.directories.back().class_name);
  }
  for (std::uint64_t count = draw(3); count > 0; --count) {
    classes::Rule& rule = policy.rules.emplace_back();
    rule.class_name = draw(4) == 0 ? "default" : "cold";
    rule.pattern = std::array{"*", "*a", "*b"}[draw(3)];
    if (draw(3) == 0) rule.larger_than_bytes = draw(3) * cluster_.volume().block_bytes();
    say("files named {} with more than {} bytes belong to {}", rule.pattern,
        rule.larger_than_bytes ? std::to_string(*rule.larger_than_bytes) : "any", rule.class_name);
  }
  // Every other run takes most files off their hashed subvolume, and the next brings them back.
  moves_all_ = !moves_all_;
  if (moves_all_) {
    policy.rules.push_back({.class_name = "cold", .pattern = "*"});
    say("all other files belong to cold");
  }
  cluster_.set_policy(std::move(policy));
}

void Operator::grow() {
  say("a group is added");
  cluster_.add_group();
  rebalance();
}

void Operator::shrink() {
  const auto& groups = cluster_.volume().groups();
  const std::size_t group = groups[draw(groups.size())];
  const Shape& shape = cluster_.shape();
  const auto is_of_class = [&](std::size_t one) {
    return shape.is_cold(one) == shape.is_cold(group);
  };
  if (std::ranges::count_if(groups, is_of_class) == 1) return;  // glusterd refuses
  say("group {} is to leave", group);
  cluster_.let_leave(group);
  take_out();
}

/// As glusterd does it: only when all files have moved away.
void Operator::take_out() {
  const std::size_t group = *cluster_.volume().leaving();
  if (!rebalance()) return;
  check_left(cluster_, group, [&](const std::string& path) {
    if (path.starts_with(race_directory)) return true;  // its own model is checked at the end
    return std::ranges::any_of(domains_.all(), [&](const Domain& domain) {
      return path.starts_with(domain.name) &&
             domain.may([&](const State& state) { return !state.find(path); });
    });
  });
  say("group {} leaves", group);
  cluster_.remove_leaving();
}

/// True: nothing is left to move.
bool Operator::rebalance() {
  if (cluster_.volume().groups().size() == 1) return true;  // glusterd refuses
  const Cluster::Processes shares =
      cluster_.shape().has_shares ? move_shares() : Cluster::Processes{};
  const bool is_done = crawl_whole();
  for (const auto& share : shares)
    while (is_at_work(*share)) this_fiber::sleep_for(20ms);
  cluster_.end(shares);
  return is_done;
}

/// Some die, and some work on when this returns, as on a node that glusterd does not reach.
Cluster::Processes Operator::move_shares() {
  using enum Volume::User;
  Cluster::Processes shares;
  for (const Volume::User user : {first_share, other_share, other_share}) {
    shares.push_back(cluster_.start_mover(user, draw(2) == 0 ? cluster_.new_task() : ""));
    say("{} moves files", shares.back()->name);
    if (!is_over_ && draw(4) == 0) plan_death(shares.back());
  }
  for (const auto& share : shares)
    if (share == shares.front() || draw(2) == 0)
      while (is_at_work(*share)) this_fiber::sleep_for(20ms);
  return shares;
}

bool Operator::crawl_whole(Volume::User user) {
  constexpr int lives_max = 8;
  const std::string task = user == Volume::User::mover && draw(4) != 0 ? cluster_.new_task() : "";
  for (int life = 0; life < lives_max; ++life) {
    const std::shared_ptr<Process> mover = cluster_.start_mover(user, task);
    say("{} moves files", mover->name);
    if (!is_over_ && !cluster_.is_calm && draw(3) == 0) plan_death(mover);
    do {
      this_fiber::sleep_for(20ms);
      last_status_ = ask(*mover);
    } while (!mover->is_killed && Status(last_status_).is_running());
    if (mover->is_killed) {
      dead_.spawn([this, mover] { cluster_.end({mover}); });
      continue;
    }
    cluster_.end({mover});
    say("{} ends: {}", mover->name, last_status_);
    const Status status(last_status_);
    return status.is_complete() && (status.skipped == 0 || !cluster_.volume().leaving());
  }
  return false;
}

void Operator::plan_death(const std::shared_ptr<Process>& mover) {
  cluster_.lane().spawn_after(1 + draw(life_max), [this, mover] {
    if (!mover->graph() || mover->is_killed) return;
    say("{} is killed", mover->name);
    cluster_.kill(*mover);
  });
}

void Operator::finish() {
  constexpr int attempts_max = 10;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    if (cluster_.volume().leaving()) take_out();
    // A run alone must bring every file to its class, and leave every name reachable.
    const bool has_classes = cluster_.shape().has_classes;
    if (!cluster_.volume().leaving() &&
        (has_classes ? crawl_whole(Volume::User::class_run) : rebalance()))
      return;
    this_fiber::sleep_for(10s);
    if (attempt >= attempts_max / 2) cluster_.rot.restore_lost_bytes(cluster_);
  }
  cluster_.trace().wrong("files do not come to where they belong: {}", last_status_);
}

}  // namespace ashlar::sim
