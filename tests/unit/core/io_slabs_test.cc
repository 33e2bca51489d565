#include "core/runtime/io_slabs.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "core/iobuf.h"

namespace ashlar {
namespace {

// One test: slabs are in use for the rest of the process.
TEST(IoSlabs, HoldBuffersFromTheirFirstUseOn) {
  const IoBuf before = IoBuf::copy_of("before");
  EXPECT_FALSE(io_slabs::find(before.data(), before.size()));
  {
    const IoBuf pooled = IoBuf::allocate(10'000);
  }
  io_slabs::use();
  io_slabs::use();
  EXPECT_EQ(before.text(), "before");
  std::vector<IoBuf> buffers;
  for (std::size_t size = 1; size <= 2 << 20; size = size * 3 + 1)
    for (int i = 0; i < 5; ++i) buffers.push_back(IoBuf::allocate(size));
  for (const IoBuf& buffer : buffers) {
    const auto slab = io_slabs::find(buffer.data(), buffer.size());
    ASSERT_TRUE(slab) << buffer.size();
    EXPECT_EQ(slab->memory.size(), io_slabs::slab_bytes);
    EXPECT_GE(buffer.data(), slab->memory.data());
    EXPECT_LE(buffer.data() + buffer.size(), slab->memory.data() + slab->memory.size());
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(buffer.data()) % 4096, 0u);
    std::fill_n(buffer.data(), buffer.size(), std::byte{1});
  }
  const std::byte* last = buffers.back().data();
  buffers.pop_back();
  EXPECT_EQ(IoBuf::allocate(1'000'000).data(), last) << "blocks are used again";
  const IoBuf large = IoBuf::allocate(3 << 20);
  EXPECT_FALSE(io_slabs::find(large.data(), large.size()));
  EXPECT_FALSE(io_slabs::find(buffers[0].data(), io_slabs::slab_bytes + 1));
}

}  // namespace
}  // namespace ashlar
