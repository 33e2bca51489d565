// I/O buffers on a system with pages of 64 KiB, which this program imitates.
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "core/iobuf.h"
#include "core/runtime/io_slabs.h"

namespace {

constexpr std::size_t page_bytes = std::size_t{64} << 10;
std::size_t removals = 0;

}  // namespace

extern "C" [[gnu::visibility("default")]] int getpagesize() noexcept { return page_bytes; }

/// As in Linux, the address must be that of a page, and the length is rounded up to whole pages.
extern "C" [[gnu::visibility("default")]] int madvise(void* address, std::size_t length,
                                                      int advice) noexcept {
  if (advice == MADV_REMOVE) {
    if (reinterpret_cast<std::uintptr_t>(address) % page_bytes != 0) {
      errno = EINVAL;
      return -1;
    }
    length = (length + page_bytes - 1) / page_bytes * page_bytes;
    ++removals;
  }
  return static_cast<int>(::syscall(SYS_madvise, address, length, advice));
}

namespace ashlar {
namespace {

/// Frees every other buffer, more than the pool keeps, and returns how many of the rest are intact.
std::size_t intact_neighbors(std::size_t buffer_bytes, std::size_t pairs) {
  io_slabs::share();
  std::vector<IoBuf> freed, kept;
  for (std::size_t pair = 0; pair < pairs; ++pair) {
    freed.push_back(IoBuf::allocate(buffer_bytes));
    kept.push_back(IoBuf::allocate(buffer_bytes));
    kept.back().data()[0] = std::byte{1};
  }
  freed.clear();
  return static_cast<std::size_t>(
      std::ranges::count_if(kept, [](const IoBuf& one) { return one.data()[0] == std::byte{1}; }));
}

TEST(IoBufOnLargePages, FreeingABufferLeavesItsNeighborsAlone) {
  EXPECT_EQ(intact_neighbors(page_bytes / 2, 1200), 1200U);
}

TEST(IoBufOnLargePages, BuffersOfAWholePageAreStillGivenBack) {
  const std::size_t before = removals;
  EXPECT_EQ(intact_neighbors(page_bytes, 600), 600U);
  EXPECT_GT(removals, before);
}

TEST(IoBufPools, TheLargestBlocksAreKeptUntilTheyAreIdle) {
  using namespace std::chrono_literals;
  constexpr std::size_t bytes = 3 << 20;
  constexpr auto nothing_kept = std::chrono::nanoseconds::max();
  EXPECT_EQ(IoBuf::release_idle_blocks(10s), nothing_kept);
  IoBuf::allocate(bytes).data()[bytes - 1] = std::byte{7};
  EXPECT_EQ(IoBuf::release_idle_blocks(10s), 11s);
  EXPECT_EQ(IoBuf::allocate(bytes).data()[bytes - 1], std::byte{7});
  EXPECT_EQ(IoBuf::release_idle_blocks(11s), 12s);
  EXPECT_EQ(IoBuf::release_idle_blocks(12s), nothing_kept);
}

}  // namespace
}  // namespace ashlar
