// Bricks come and go at random while clients work. Nobody ever sees a state that cannot be, what
// was answered stays, and in the end heal makes all bricks equal and leaves nothing behind.
#include <fcntl.h>

#include "tests/unit/xlators/cluster/common/chaos_workers.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// What group, how hasty its clients, and which run of it.
struct Chaos {
  std::string name;
  SimGroup::Plan plan;
  Nanos pause_max = 40ms;  ///< Between what a client does.
  int steps = 60;
  int share = 0;  ///< Of the seeds, in percent.
  std::uint64_t seed = 0;

  friend void PrintTo(const Chaos& chaos, std::ostream* out) { *out << chaos.name; }
};

class ChaosTest : public GroupTest, public testing::WithParamInterface<Chaos> {
 public:
  static void work(SimGroup& group, const Chaos& chaos) {
    const OptionMap healer = {
        {"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}, {"heal-timeout", "5"}};
    std::vector<std::unique_ptr<Graph>> graphs;
    for (const OptionMap& options : {OptionMap{}, OptionMap{}, OptionMap{}, healer})
      graphs.push_back(group.start_client(options));
    const GroupClient first(*graphs[0], 1), second(*graphs[1], 2), witness(*graphs[2], 3);
    this_fiber::sleep_for(1s);
    Writer writer(first, "blocks", chaos.pause_max),
        other_writer(second, "others", chaos.pause_max);
    Namer namer(first, "n", chaos.pause_max), other_namer(second, "m", chaos.pause_max);
    {
      Nursery trouble, workers;
      trouble.spawn([&] { disturb(group); });
      workers.spawn([&] { writer.run(chaos.steps); });
      workers.spawn([&] { other_writer.run(chaos.steps); });
      workers.spawn([&] { namer.run(chaos.steps); });
      workers.spawn([&] { other_namer.run(chaos.steps); });
      workers.join();
      trouble.close();
    }
    this_fiber::sleep_for(60s);
    writer.check_from(witness);
    other_writer.check_from(witness);
    namer.check_from(witness);
    other_namer.check_from(witness);
    this_fiber::sleep_for(20s);
    expect_equal_and_clean(group);
    for (auto& graph : graphs) graph->stop();
  }
};

/// ASHLAR_SEEDS in the environment asks for more.
int seeds() {
  const char* wanted = std::getenv("ASHLAR_SEEDS");
  return wanted ? std::atoi(wanted) : 200;
}

std::vector<Chaos> all_chaos() {
  const std::vector<Chaos> kinds = {
      {.name = "replica_3", .plan = {}, .share = 40},
      {.name = "arbiter", .plan = {.has_arbiter = true}, .share = 20},
      {.name = "replica_2_auto",
       .plan = {.bricks = 2, .options = {{"quorum-type", "auto"}}},
       .share = 15},
      {.name = "replica_2_fixed",
       .plan = {.bricks = 2, .options = {{"quorum-type", "fixed"}, {"quorum-count", "2"}}},
       .share = 10},
      // Bricks go while the removal of marks is put off.
      {.name = "idle", .plan = {}, .pause_max = 2s, .steps = 20, .share = 15},
  };
  std::vector<Chaos> all;
  for (Chaos chaos : kinds)
    for (int seed = 1; seed <= std::max(1, seeds() * chaos.share / 100); ++seed) {
      chaos.seed = static_cast<std::uint64_t>(seed);
      all.push_back(chaos);
    }
  return all;
}

INSTANTIATE_TEST_SUITE_P(Seeds, ChaosTest, testing::ValuesIn(all_chaos()), [](const auto& chaos) {
  return chaos.param.name + "_seed_" + std::to_string(chaos.param.seed);
});

TEST_P(ChaosTest, LosesNothingAndHeals) {
  const Chaos& chaos = GetParam();
  REQUIRE_BRICKS(simulate(chaos.seed, chaos.plan, [&](SimGroup& group) { work(group, chaos); }));
}

}  // namespace
}  // namespace ashlar
