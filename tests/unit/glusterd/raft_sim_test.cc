// Random histories of a pool: whatever happens to nodes and messages, all carry out the same steps,
// nothing that was carried out anywhere is lost, and once the faults end the pool goes on.
//
// ASHLAR_SEEDS=FIRST-LAST chooses the histories; a failure names its seed.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "raft_pool.h"

namespace ashlar::raft {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// One history. Which faults there are is drawn, too.
class History {
 public:
  explicit History(std::uint64_t seed) : pool_(seed, 1 + seed % 5) {
    pool_.faults.loss = pool_.chance(0.5) ? 0.1 : 0;
    pool_.faults.twice = pool_.chance(0.5) ? 0.1 : 0;
    pool_.faults.delay_max = milliseconds(pool_.chance(0.5) ? 400 : 5);
    has_crashes_ = pool_.chance(0.7);
    has_cuts_ = pool_.chance(0.5);
    has_changes_ = pool_.chance(0.5);
  }

  std::vector<std::string> run() {
    for (int i = 0; i < 150 && pool_.complaints.empty(); ++i) {
      pool_.run_for(milliseconds(pool_.draw(400)));
      act();
    }
    end_well();
    return pool_.complaints;
  }

 private:
  void act() {
    pool_.propose(fmt::format("c{}", ++commands_));
    if (has_crashes_ && pool_.chance(0.3)) crash_or_start();
    if (has_cuts_ && pool_.chance(0.1)) {
      pool_.heal();
      if (pool_.chance(0.6)) cut_in_two();
    }
    if (has_changes_ && pool_.chance(0.1)) change();
  }

  SimNode& any() { return *pool_.nodes[pool_.draw(pool_.nodes.size())]; }

  void crash_or_start() {
    SimNode& node = any();
    if (!node.is_up()) {
      node.start();
    } else if (pool_.chance(0.5)) {
      node.crash();
    } else {
      node.crash_after(1 + static_cast<int>(pool_.draw(8)));
    }
  }

  void cut_in_two() {
    std::vector<bool> side;
    for (std::size_t i = 0; i < pool_.nodes.size(); ++i) side.push_back(pool_.chance(0.5));
    for (std::size_t i = 0; i < side.size(); ++i)
      for (std::size_t j = 0; j < i; ++j)
        if (side[i] != side[j]) pool_.cut(pool_.nodes[i]->id(), pool_.nodes[j]->id());
  }

  void change() {
    SimNode* const leader = pool_.leader();
    if (leader == nullptr) return;
    if (pool_.nodes.size() < 12 && pool_.chance(0.6)) {
      pool_.join();
      return;
    }
    const Member* member = leader->raft().members().find(any().id());
    if (member == nullptr || leader->raft().members().count(Role::voter) < 2) return;
    Member gone = *member;
    gone.role = Role::removed;
    (void)leader->raft().change(gone);  // refused when it is not the time for it
    leader->settle();
  }

  void complain(const std::string& text) { pool_.complaints.push_back(text); }

  void end_well() {
    if (!pool_.complaints.empty()) return;
    pool_.faults = {};
    pool_.heal();
    for (const auto& node : pool_.nodes) {
      node->crash_after(-1);
      if (!node->is_up()) node->start();
    }
    std::uint64_t furthest = 0;
    for (const auto& node : pool_.nodes) furthest = std::max(furthest, node->applied());
    const auto is_done = [&] { return pool_.leader() != nullptr && have_all("last"); };
    for (int i = 0; i < 60 && !is_done(); ++i) {
      pool_.propose("last");
      pool_.run_until(is_done, seconds(1));
    }
    if (!pool_.complaints.empty()) return;
    if (!is_done()) return complain("the pool does not go on after the faults" + pool_.describe());
    if (pool_.leader()->applied() < furthest) complain("steps were lost");
  }

  bool have_all(const std::string& command) {
    const Members members = pool_.leader()->raft().members();
    return std::ranges::all_of(pool_.nodes, [&](const auto& node) {
      const Member* member = members.find(node->id());
      return member == nullptr || member->role == Role::removed || node->has_applied(command);
    });
  }

  SimPool pool_;
  int commands_ = 0;
  bool has_crashes_, has_cuts_, has_changes_;
};

TEST(RaftSimulation, EveryHistoryIsOneHistory) {
  std::uint64_t first = 1, last = 12;
  if (const char* seeds = std::getenv("ASHLAR_SEEDS")) {
    ASSERT_EQ(std::sscanf(seeds, "%lu-%lu", &first, &last), 2) << "ASHLAR_SEEDS=FIRST-LAST";
  }
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    const std::vector<std::string> complaints = History(seed).run();
    ASSERT_TRUE(complaints.empty())
        << "ASHLAR_SEEDS=" << seed << "-" << seed << ": " << complaints.front();
  }
}

}  // namespace
}  // namespace ashlar::raft
