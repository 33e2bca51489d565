// The bridge on a machine with pages of 64 KiB. This program replaces getpagesize() for libfuse.
#include "tests/unit/xlators/mount/fuse/fuse_test.h"

extern "C" [[gnu::visibility("default")]] int getpagesize() noexcept { return 64 << 10; }

namespace ashlar {
namespace {

TEST_F(FuseTest, TheKernelIsOfferedNoLargerWritesThanTheBuffersHold) {
  with({}, [&] { EXPECT_EQ(handshake.max_write, 1u << 20); });
}

}  // namespace
}  // namespace ashlar
