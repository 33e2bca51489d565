#include "xlators/features/shard/format.h"

#include <gtest/gtest.h>

namespace ashlar::shard {
namespace {

TEST(ShardFormat, SplitsWhereBlocksBegin) {
  EXPECT_TRUE(split(5, 0, 10).empty());
  EXPECT_EQ(split(5, 5, 10), (std::vector<Part>{{.block = 0, .offset = 5, .size = 5, .start = 5}}));
  EXPECT_EQ(split(15, 20, 10),
            (std::vector<Part>{{.block = 1, .offset = 5, .size = 5, .start = 15},
                               {.block = 2, .offset = 0, .size = 10, .start = 20},
                               {.block = 3, .offset = 0, .size = 5, .start = 30}}));
}

TEST(ShardFormat, TheLastBlockOfAFullOneIsItself) {
  EXPECT_EQ(last_block(0, 10), 0u);
  EXPECT_EQ(last_block(10, 10), 0u);
  EXPECT_EQ(last_block(11, 10), 1u);
}

TEST(ShardFormat, SizesAreFourBigEndianNumbers) {
  const std::string xattr = Sizes{.size = 0x0102, .blocks = 3}.encode();
  ASSERT_EQ(xattr.size(), 32u);
  EXPECT_EQ(xattr.substr(0, 8), std::string("\0\0\0\0\0\0\1\2", 8));
  EXPECT_EQ(xattr.substr(16, 8), std::string("\0\0\0\0\0\0\0\3", 8));
  EXPECT_EQ(Sizes::parse(xattr), (Sizes{.size = 0x0102, .blocks = 3}));
  EXPECT_FALSE(Sizes::parse(xattr.substr(1)));
}

TEST(ShardFormat, ABlockSizeOfNothingIsNone) {
  EXPECT_EQ(parse_block_size(encode_block_size(1 << 22)), 1u << 22);
  EXPECT_FALSE(parse_block_size(encode_block_size(0)));
  EXPECT_FALSE(parse_block_size("4194304"));
}

TEST(ShardFormat, ShardsAreNamedByGfidAndIndex) {
  EXPECT_EQ(shard_name(*Gfid::parse("0A0B0C0D-0102-0304-0506-070809101112"), 12),
            "0a0b0c0d-0102-0304-0506-070809101112.12");
  EXPECT_EQ(directory_gfid.text(), "be318638-e8a0-4c6d-977d-7a937aa84806");
  EXPECT_EQ(markers_gfid.text(), "77dd5a45-dbf5-4592-b31b-b440382302e9");
}

}  // namespace
}  // namespace ashlar::shard
