// Proves that tests/platforms/arm64 runs its programs on the platform that it names.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <string>
#include <type_traits>

namespace ashlar {
namespace {

TEST(Arm64, DiffersFromX86WhereTheOtherTestsNeedIt) {
  EXPECT_TRUE(std::is_unsigned_v<char>);
  EXPECT_EQ(O_DIRECT, 0200000);
}

TEST(Arm64, HasPagesOfTheSizeThatWasAskedFor) {
  EXPECT_STREQ(std::to_string(::getpagesize()).c_str(), std::getenv("ASHLAR_PAGE_BYTES"));
}

}  // namespace
}  // namespace ashlar
