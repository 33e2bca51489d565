// How many files a rebalance moves, and how even the volume is afterwards.
#include "xlators/cluster/distribute/layout/planner.h"

#include <gtest/gtest.h>

#include <tuple>

#include "tests/unit/xlators/cluster/distribute/model_volume.h"
#include "xlators/cluster/distribute/layout/space.h"

namespace ashlar::distribute {
namespace {

using Weights = std::vector<std::uint32_t>;

void expect_cheap_and_even(ModelVolume& volume, const ModelVolume::Moved& moved, double ideal) {
  EXPECT_LE(moved.all.files, 1.25 * ideal);
  EXPECT_LE(moved.all.bytes, 1.25 * ideal);
  EXPECT_LE(volume.fullest().files, 1.1);
  EXPECT_LE(volume.fullest().bytes, 1.15);
  EXPECT_EQ(volume.rebalance().layouts, 0u) << "the next rebalance changes nothing";
}

TEST(Planner, GrowthMovesOnlyTheShareOfTheNewSubvolumes) {
  const std::tuple<Weights, std::uint32_t, std::size_t> cases[] = {
      {Weights(11, 1), 1, 1}, {Weights(4, 1), 1, 1},     {Weights(8, 1), 1, 3},
      {Weights(4, 1), 1, 4},  {Weights(1, 1), 1, 5},     {Weights(11, 1), 4, 1},
      {Weights(4, 8), 1, 1},  {{1, 2, 4, 1, 2, 4}, 3, 1}};
  for (const auto& [weights, weight, count] : cases) {
    SCOPED_TRACE(testing::PrintToString(std::tuple(weights, weight, count)));
    ModelVolume volume(ModelVolume::software_tree(), weights);
    volume.add(weight, count);
    const double ideal = static_cast<double>(count) * volume.share_of(weights.size());
    expect_cheap_and_even(volume, volume.rebalance(), ideal);
  }
}

TEST(Planner, RepeatedGrowthDoesNotDrift) {
  ModelVolume volume(ModelVolume::software_tree(), Weights(4, 1));
  for (int count = 5; count <= 12; ++count) {
    SCOPED_TRACE(count);
    volume.add(1);
    expect_cheap_and_even(volume, volume.rebalance(), 1.0 / count);
    EXPECT_LE(volume.widest(), 4);
  }
}

TEST(Planner, ProcessesNeedNotKnowOfEachOther) {
  ModelVolume volume(ModelVolume::software_tree(), Weights(11, 1));
  volume.add(1);
  const auto in_turns = [](std::size_t directory) { return directory * directory / 7 % 3; };
  expect_cheap_and_even(volume, volume.rebalance(3, in_turns), 1.0 / 12);
}

TEST(Planner, AProcessCanContinueTheWorkOfAnother) {
  ModelVolume volume(ModelVolume::software_tree(), Weights(11, 1));
  volume.add(1);
  const auto after_restarts = [](std::size_t directory) { return directory / 400; };
  expect_cheap_and_even(volume, volume.rebalance(3, after_restarts), 1.0 / 12);
}

TEST(Planner, ManySmallDirectoriesMakeAnEvenVolume) {
  ModelVolume volume(ModelVolume::tree_of(std::vector<std::size_t>(1500, 4)), Weights(4, 1));
  volume.add(1);
  expect_cheap_and_even(volume, volume.rebalance(), 0.2);
}

TEST(Planner, RemovalMovesNoFilesOfOtherSubvolumes) {
  for (const Weights& weights :
       {Weights(12, 1), Weights(3, 1), Weights(2, 1), Weights{1, 9, 1, 4, 4}}) {
    for (const bool has_grown : {false, true}) {
      SCOPED_TRACE(testing::PrintToString(std::tuple(weights, has_grown)));
      ModelVolume volume(ModelVolume::software_tree(), weights);
      if (has_grown) volume.add(1);
      volume.rebalance();
      volume.remove(1);
      const ModelVolume::Moved moved = volume.rebalance();
      EXPECT_GT(moved.all.files, 0.05);
      EXPECT_EQ(moved.off_usable.files, 0);
      EXPECT_EQ(volume.rebalance().layouts, 0u);
    }
  }
}

TEST(Planner, ShuffledRangesSpreadTheFilesOfASubvolumeThatLeaves) {
  const auto fullest_after_removal = [](bool is_shuffled) {
    ModelVolume volume(ModelVolume::tree_of(std::vector<std::size_t>(500, 20)), Weights(8, 1),
                       is_shuffled);
    volume.remove(3);
    volume.rebalance();
    return volume.fullest().files;
  };
  EXPECT_GT(fullest_after_removal(false), 1.25);
  EXPECT_LT(fullest_after_removal(true), 1.05);
}

TEST(Planner, ANewSubvolumeReplacesOneThatLeaves) {
  ModelVolume volume(ModelVolume::software_tree(), Weights(6, 1));
  volume.add(1);
  volume.remove(2);
  const ModelVolume::Moved moved = volume.rebalance();
  EXPECT_EQ(moved.off_usable.files, 0);
  expect_cheap_and_even(volume, moved, 1.0 / 6);
}

/// Removes one of eight subvolumes that can each grow by `room` times what they hold.
ModelVolume::Moved remove_with_room(ModelVolume& volume, double room, std::size_t processes = 1) {
  for (auto& one : volume.goal.subvolumes) {
    one.used_bytes = volume.goal.volume.bytes / 8;
    one.room_bytes = room * one.used_bytes;
  }
  volume.remove(3);
  return volume.rebalance(processes, [&](std::size_t i) { return i / 3 % processes; });
}

TEST(Planner, NeighborsTakeOverOnlyWhatFits) {
  const ModelVolume::Tree many = ModelVolume::tree_of(std::vector<std::size_t>(300, 100));
  for (const ModelVolume::Tree& tree : {many, ModelVolume::tree_of({30000})}) {
    for (const std::size_t processes : {1u, 3u}) {
      SCOPED_TRACE(testing::PrintToString(std::tuple(tree.size(), processes)));
      ModelVolume roomy(tree, Weights(8, 1)), tight = roomy;
      EXPECT_EQ(remove_with_room(roomy, 1.2, processes).off_usable.files, 0);
      EXPECT_TRUE(remove_with_room(tight, 0.35, processes).lacked_room);
      EXPECT_LT(tight.fullest().bytes * 8 / 7, 1.45);
    }
  }
  ModelVolume shuffled(many, Weights(8, 1), true);
  EXPECT_EQ(remove_with_room(shuffled, 0.35).off_usable.files, 0);
}

TEST(Planner, ADirectoryWithMostOfTheVolumeGetsEqualRangesOnlyForGrowth) {
  ModelVolume volume(ModelVolume::tree_of({20000}), Weights(11, 1));
  volume.add(1);
  EXPECT_LT(volume.rebalance().all.files, 0.29) << "the new subvolume is in the middle";
  EXPECT_NEAR(volume.widest(), 1, 0.001);
  volume.remove(0);
  EXPECT_EQ(volume.rebalance().off_usable.files, 0);
  EXPECT_EQ(volume.rebalance().layouts, 0u);
}

TEST(Planner, RestoresEqualRangesOnRequest) {
  ModelVolume volume(ModelVolume::tree_of(std::vector<std::size_t>(50, 10)), Weights(4, 1000));
  volume.add(1000);
  volume.rebalance();
  EXPECT_GT(volume.widest(), 1.2);
  volume.goal.subvolumes[0].weight = 3000;
  volume.goal.wants_equal_ranges = true;
  EXPECT_EQ(volume.rebalance().layouts, 50u);
  EXPECT_NEAR(volume.widest(), 1, 0.001);
  volume.goal.subvolumes[0].weight = 3010;
  EXPECT_EQ(volume.rebalance().layouts, 0u) << "the reported size of a file system may vary";
}

TEST(Planner, EveryResultIsCompleteAndCanStay) {
  std::mt19937 random(7);  // NOLINT(bugprone-random-generator-seed): failures must repeat
  const auto weight = [&] {
    const std::uint32_t weights[] = {1, 1000, 1000, 1000, 2500, 0xffffffff};
    return random() % 50 == 0 ? 0 : weights[random() % std::size(weights)];
  };
  for (int round = 0; round < 300 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    Weights weights(1 + random() % 8);
    // assign_ranges is not exact enough for 1 MiB beside 4 PiB, so these sizes are added later.
    std::ranges::generate(weights, [&] { return std::min(weight(), 1'000'000u); });
    ModelVolume volume(ModelVolume::tree_of({0, 1, 30}), weights, round % 2 == 0);
    ASSERT_FALSE(volume.tree().front().layout.anomalies().needs_ranges());
    for (int step = 0; step < 4; ++step) {
      volume.add(weight(), random() % 4);
      for (auto& one : volume.goal.subvolumes) {
        one.is_usable = random() % 5 != 0 || &one == &volume.goal.subvolumes.back();
        one.room_bytes = random() % 5 == 0 ? 0 : 1e9;
      }
      volume.goal.wants_equal_ranges = random() % 5 == 0;
      volume.rebalance();
      for (const ModelVolume::Directory& directory : volume.tree()) {
        EXPECT_FALSE(directory.layout.anomalies().needs_ranges());
        for (std::size_t child = 0; child < directory.layout.size(); ++child)
          EXPECT_EQ(directory.layout[child].range.takes_part(),
                    volume.goal.subvolumes[child].is_usable);
      }
      EXPECT_EQ(volume.rebalance().layouts, 0u);
    }
  }
}

/// One letter for each subvolume: "u" if it is usable, otherwise "-".
/// The last subvolume has no range yet.
std::string roles_with_free_percent(const std::vector<double>& percentages) {
  ModelVolume volume(ModelVolume::tree_of({0}), Weights(percentages.size() - 1, 1));
  volume.add(1);
  std::vector<Space> spaces;
  spaces.reserve(percentages.size());
  for (const double percent : percentages)
    spaces.push_back({.is_known = true, .available_percent = percent});
  std::string roles;
  for (const auto& one : SpaceLimits().subvolumes_for(volume.tree().front().layout, spaces,
                                                      std::vector<bool>(spaces.size())))
    roles += one.is_usable ? 'u' : '-';
  return roles;
}

TEST(Planner, FullSubvolumesLoseTheirRangesUnlessMostAreFull) {
  EXPECT_EQ(roles_with_free_percent({15, 15, 15, 15}), "uuuu");
  EXPECT_EQ(roles_with_free_percent({5, 50, 20, 50}), "-uuu");
  EXPECT_EQ(roles_with_free_percent({5, 5, 5, 100}), "uuuu");
  EXPECT_EQ(roles_with_free_percent({5, 5, 50, 5}), "uuu-");
  EXPECT_EQ(roles_with_free_percent({5, 5, 5, 5}), "uuuu");
}

TEST(Planner, RoomEndsAboveTheLimitOfFreeSpace) {
  const Space half{.is_known = true, .available_bytes = 5000, .available_percent = 50};
  EXPECT_EQ(SpaceLimits().room_bytes(half), 3500);
  EXPECT_EQ((SpaceLimits{.disk_is_percent = false, .disk = 2000}.room_bytes(half)), 2500);
  EXPECT_EQ(SpaceLimits{.disk = 48}.room_bytes(half), 0);
}

TEST(Histogram, CountsTheFilesOfARange) {
  Histogram files;
  files.add(0, 10);
  files.add(0x80000000, 200);
  files.add(0xffffffff, 3000);
  EXPECT_EQ(files.total().files, 3);
  EXPECT_EQ(files.between(0, 0x80000000).bytes, 10);
  EXPECT_EQ(files.between(0x80000000, hash_values).bytes, 3200);
}

}  // namespace
}  // namespace ashlar::distribute
