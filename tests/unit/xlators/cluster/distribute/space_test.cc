#include "xlators/cluster/distribute/layout/space.h"

#include <gtest/gtest.h>

namespace ashlar::distribute {
namespace {

using namespace std::chrono_literals;

Space space_of(std::uint64_t available_gib, double percent) {
  return {.is_known = true, .available_bytes = available_gib << 30, .available_percent = percent};
}

TEST(Space, WhatIsKnownIsGoodUntilASubvolumeMayBeFull) {
  const auto percent = SpaceLimits::parse("10%", 5);
  const auto bytes = SpaceLimits::parse("20GB", 5);
  ASSERT_TRUE(percent && bytes);
  // 100 GiB in all, of which 10 must stay free: at 2 GiB/s.
  EXPECT_EQ(percent->time_left(space_of(40, 40)), 15s);
  EXPECT_EQ(percent->time_left(space_of(10, 10)), 0s);
  EXPECT_EQ(bytes->time_left(space_of(40, 40)), 10s);
  EXPECT_EQ(percent->time_left(space_of(9, 9)), std::nullopt) << "it is full";
  EXPECT_EQ(percent->time_left(Space{}), std::nullopt) << "nobody knows";
}

}  // namespace
}  // namespace ashlar::distribute
