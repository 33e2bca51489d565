#include "xlators/cluster/stripe/layout.h"

#include <gtest/gtest.h>

namespace ashlar::stripe {
namespace {

/// Byte by byte: where is it, and how long are pieces then?
TEST(StripeLayout, AgreesWithCountingBytes) {
  for (const bool coalesces : {true, false}) {
    const Layout layout{.chunk_size = 4, .count = 3, .coalesces = coalesces};
    std::vector<std::uint64_t> sizes(3);
    for (std::uint64_t size = 0; size < 60; ++size) {
      std::uint64_t furthest = 0;
      for (std::size_t child = 0; child < 3; ++child) {
        if (coalesces) {
          EXPECT_EQ(layout.piece_size(child, size), sizes[child]) << size;
        }
        furthest = std::max(furthest, layout.file_size(child, sizes[child]));
      }
      EXPECT_EQ(furthest, size);
      const std::size_t child = layout.child_of(size);
      EXPECT_EQ(child, size / 4 % 3);
      EXPECT_EQ(layout.offset_in_piece(size), coalesces ? sizes[child] : size);
      sizes[child] = layout.offset_in_piece(size) + 1;
    }
  }
}

TEST(StripeLayout, AsksEachChildOnceWhereChunksFollowEachOther) {
  const Layout layout{.chunk_size = 4, .count = 2, .coalesces = true};
  const Plan requests = plan(layout, 2, 15);  // 2-3 | 4-7 | 8-11 | 12-15 | 16
  ASSERT_EQ(requests.extents.size(), 2u);
  EXPECT_EQ(requests.extents[0].offset, 2u);
  EXPECT_EQ(requests.extents[0].size, 7u);
  EXPECT_EQ(requests.extents[1].offset, 0u);
  EXPECT_EQ(requests.extents[1].size, 8u);
  ASSERT_EQ(requests.parts.size(), 5u);
  EXPECT_EQ(requests.parts[2].extent, 0u);
  EXPECT_EQ(requests.parts[2].place, 2u);
  EXPECT_EQ(plan({.chunk_size = 4, .count = 2}, 2, 15).extents.size(), 5u);
  EXPECT_TRUE(plan(layout, 7, 0).extents.empty());
}

}  // namespace
}  // namespace ashlar::stripe
