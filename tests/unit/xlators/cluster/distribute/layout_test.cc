#include "xlators/cluster/distribute/layout/layout.h"

#include <gtest/gtest.h>

#include <random>

#include "xlators/cluster/distribute/layout/hash.h"

namespace ashlar::distribute {
namespace {

using Bounds = std::vector<std::pair<std::uint32_t, std::uint32_t>>;

Layout fresh(std::size_t count) {
  Layout layout(count);
  for (std::size_t child = 0; child < count; ++child) layout[child].presence = Presence::no_range;
  return layout;
}

Assignment assignment(std::size_t count, std::string_view key) {
  Assignment how{.start = hash_of(key), .commit = 0};
  for (std::size_t child = 0; child < count; ++child)
    how.names.push_back("v-client-" + std::to_string(child));
  return how;
}

Bounds bounds_of(const Layout& layout) {
  Bounds bounds;
  for (std::size_t child = 0; child < layout.size(); ++child)
    bounds.emplace_back(layout[child].range.start, layout[child].range.stop);
  return bounds;
}

void all_present(Layout& layout) {
  for (std::size_t child = 0; child < layout.size(); ++child)
    if (layout[child].presence == Presence::no_range) layout[child].presence = Presence::present;
}

Layout made_of(const Bounds& bounds) {
  Layout layout(bounds.size());
  for (std::size_t child = 0; child < bounds.size(); ++child)
    layout[child] = {.presence = Presence::present,
                     .range = {.start = bounds[child].first, .stop = bounds[child].second}};
  return layout;
}

/// source  docs/internals/distribution.md
TEST(Layout, AssignsTheRangesOfTheTestVectors) {
  struct Vector {
    std::string path;
    std::vector<std::uint32_t> weights;
    std::size_t spread;
    Bounds bounds;
  };
  const Vector vectors[] = {
      {"/dir1", {1, 1}, 0, {{0x7fffffff, 0xffffffff}, {0, 0x7ffffffe}}},
      {"/dir1",
       {1, 1, 1},
       0,
       {{0, 0x55555554}, {0x55555555, 0xaaaaaaa9}, {0xaaaaaaaa, 0xffffffff}}},
      {"/", {1, 1, 1}, 0, {{0xaaaaaaaa, 0xffffffff}, {0, 0x55555554}, {0x55555555, 0xaaaaaaa9}}},
      {"/dir1/dir2",
       {1, 1, 1, 1},
       0,
       {{0x3fffffff, 0x7ffffffd},
        {0x7ffffffe, 0xbffffffc},
        {0xbffffffd, 0xffffffff},
        {0, 0x3ffffffe}}},
      {"/dir1",
       {1000, 2000, 1000},
       0,
       {{0, 0x3ffffffe}, {0x3fffffff, 0xbffffffd}, {0xbffffffe, 0xffffffff}}},
      {"/dir1", {1, 1, 1, 1}, 2, {{0, 0}, {0, 0x7ffffffe}, {0x7fffffff, 0xffffffff}, {0, 0}}},
  };
  for (const Vector& vector : vectors) {
    Layout layout = fresh(vector.weights.size());
    Assignment how = assignment(layout.size(), vector.path);
    how.weights = vector.weights;
    how.spread = vector.spread;
    assign_ranges(layout, how);
    EXPECT_EQ(bounds_of(layout), vector.bounds) << vector.path << " x" << vector.weights.size();
    how.weights.clear();
    if (vector.weights[0] == 1) {
      assign_ranges(layout, how);
      EXPECT_EQ(bounds_of(layout), vector.bounds) << "without weights";
    }
  }
}

/// The list is sorted by the bytes of the names, so client-10 stands before client-2.
TEST(Layout, CountsTheStartInTheOrderOfTheNames) {
  Layout layout = fresh(11);
  Assignment how = assignment(11, "x");
  how.start = 2;  // client-0, client-1, client-10
  assign_ranges(layout, how);
  EXPECT_EQ(layout[10].range.start, 0u);
  EXPECT_TRUE(layout[10].range.takes_part());
}

TEST(Layout, LeavesOutSubvolumesThatLeaveOrAreFull) {
  Layout layout = fresh(4);
  layout[1].presence = Presence::excluded;
  layout[2].presence = Presence::no_space;
  assign_ranges(layout, assignment(4, "/dir1"));
  EXPECT_FALSE(layout[1].range.takes_part());
  EXPECT_FALSE(layout[2].range.takes_part());
  all_present(layout);
  EXPECT_FALSE(layout.anomalies().needs_ranges());
}

TEST(Layout, TakesFullSubvolumesWhenThereAreNoOthers) {
  Layout layout = fresh(2);
  layout[0].presence = Presence::no_space;
  layout[1].presence = Presence::excluded;
  assign_ranges(layout, assignment(2, "/dir1"));
  EXPECT_EQ(bounds_of(layout), (Bounds{{0, 0xffffffff}, {0, 0}}));
}

TEST(Layout, SharesEquallyWhenASizeIsUnknown) {
  Layout layout = fresh(2);
  Assignment how = assignment(2, "/dir1");
  how.weights = {1000, 0};
  assign_ranges(layout, how);
  EXPECT_EQ(bounds_of(layout), (Bounds{{0x7fffffff, 0xffffffff}, {0, 0x7ffffffe}}));
}

TEST(Layout, CoversTheRingWhateverTheWeights) {
  std::mt19937 random(7);
  for (int round = 0; round < 5000; ++round) {
    const std::size_t count = 1 + random() % 12;
    Layout layout = fresh(count);
    Assignment how = assignment(count, std::to_string(round));
    for (std::size_t child = 0; child < count; ++child)
      how.weights.push_back(random() % 5 == 0 ? 1
                                              : static_cast<std::uint32_t>(random() % 100'000'000));
    how.spread = random() % (count + 1);
    assign_ranges(layout, how);
    all_present(layout);
    EXPECT_FALSE(layout.anomalies().needs_ranges()) << "round " << round;
    for (const std::uint32_t place : {0u, 1u, 0x7fffffffu, 0xfffffffeu, 0xffffffffu})
      EXPECT_TRUE(layout.child_at(place)) << "round " << round;
  }
}

/// Names would have to move again, though the shares are the same.
TEST(Layout, StaysWhenItIsAssignedAnew) {
  const std::size_t count = 5;
  const std::vector<std::size_t> order = {0, 1, 2, 3, 4};
  Bounds bounds = bounds_of([&] {
    Layout layout = fresh(count);
    assign_ranges(layout, assignment(count, "/"));
    return layout;
  }());
  std::ranges::sort(bounds);
  do {
    const Layout old = made_of(bounds);
    Layout layout = fresh(count);
    assign_ranges(layout, assignment(count, "/dir1"));
    keep_in_place(layout, old, order);
    EXPECT_EQ(bounds_of(layout), bounds);
  } while (std::ranges::next_permutation(bounds).found && !HasFailure());
}

TEST(Layout, FindsHolesAndOverlaps) {
  EXPECT_FALSE(made_of({{0, 9}, {10, 0xffffffff}}).anomalies().needs_ranges());
  EXPECT_FALSE(made_of({{10, 0xffffffff}, {0, 0}, {0, 9}}).anomalies().needs_ranges());
  EXPECT_EQ(made_of({{0, 9}, {11, 0xffffffff}}).anomalies().holes, 1);
  EXPECT_EQ(made_of({{0, 10}, {10, 0xffffffff}}).anomalies().overlaps, 1);
  EXPECT_EQ(made_of({{0, 9}, {10, 0xfffffffe}}).anomalies().holes, 1);
  EXPECT_EQ(made_of({{1, 9}, {10, 0xffffffff}}).anomalies().holes, 1);
  EXPECT_EQ(made_of({{0, 0}, {0, 0}}).anomalies().holes, 1);
  EXPECT_EQ(fresh(3).anomalies().holes, 1);
}

TEST(Layout, CountsWhoIsMissingOrUnknown) {
  Layout layout = made_of({{0, 9}, {10, 0xffffffff}, {0, 0}});
  layout[2].presence = Presence::missing;
  EXPECT_EQ(layout.anomalies().missing, 1);
  EXPECT_FALSE(layout.anomalies().forbids_heal());
  layout[2].presence = Presence::down;
  EXPECT_TRUE(layout.anomalies().forbids_heal());
  layout[2].presence = Presence::failed;
  EXPECT_TRUE(layout.anomalies().forbids_heal());
}

TEST(Layout, FindsTheChildOfAPlace) {
  const Layout layout = made_of({{10, 0xffffffff}, {0, 0}, {0, 9}});
  EXPECT_EQ(layout.child_at(0), 2u);
  EXPECT_EQ(layout.child_at(9), 2u);
  EXPECT_EQ(layout.child_at(10), 0u);
  EXPECT_EQ(layout.child_at(0xffffffff), 0u);
  EXPECT_FALSE(made_of({{0, 9}, {11, 0xffffffff}}).child_at(10));
}

TEST(Layout, HasACommitHashOnlyWhenAllAgree) {
  Layout layout = made_of({{0, 9}, {10, 0xffffffff}});
  layout[0].range.commit = layout[1].range.commit = 77;
  EXPECT_EQ(layout.commit(), 77u);
  layout[1].range.commit = 78;
  EXPECT_EQ(layout.commit(), Range::no_commit);
  layout[1] = {.presence = Presence::missing};
  EXPECT_EQ(layout.commit(), Range::no_commit);
}

TEST(Range, IsSixteenBigEndianBytesOnTheDisk) {
  const Range range{.commit = 0x01020304, .type = 1, .start = 0x55555555, .stop = 0xaaaaaaa9};
  const std::string bytes("\x01\x02\x03\x04\0\0\0\x01\x55\x55\x55\x55\xaa\xaa\xaa\xa9", 16);
  EXPECT_EQ(range.bytes(), bytes);
  EXPECT_EQ(Range::parse(bytes), range);
  EXPECT_FALSE(Range::parse(bytes.substr(1)));
  EXPECT_FALSE(Range::parse(""));
}

TEST(Layout, WeighsSubvolumesInChunksOfOneMebibyte) {
  EXPECT_EQ(weight_of(4096, 256), 1u);
  EXPECT_EQ(weight_of(4096, 257), 2u);
  EXPECT_EQ(weight_of(4096, 0), 0u);
  EXPECT_EQ(weight_of(0, 5), 0u);
  EXPECT_EQ(weight_of(4 << 20, 5), 5u);
}

}  // namespace
}  // namespace ashlar::distribute
