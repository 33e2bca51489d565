#include "xlators/mount/fuse/identity/credentials.h"

#include <gtest/gtest.h>
#include <linux/capability.h>

namespace ashlar::fuse {
namespace {

constexpr std::string_view status =
    "Name:\tsh\nUid:\t0\t7\t0\t7\nGid:\t0\t8\t0\t8\nGroups:\t5 4000000000 "
    "\nCapEff:\t000000000000000a\n";

TEST(Credentials, AreReadFromTheStatusOfTheProcess) {
  const Credentials found = Credentials::parse(status, 7, 8);
  EXPECT_EQ(found.groups, (std::vector<std::uint32_t>{5, 4000000000}));
  EXPECT_TRUE(found.has(CAP_DAC_OVERRIDE));
  EXPECT_TRUE(found.has(CAP_FOWNER));
  EXPECT_FALSE(found.has(CAP_CHOWN));
  EXPECT_FALSE(found.is_ordinary());
}

TEST(Credentials, AreUnknownWhenTheProcessHasOtherIdsThanTheRequest) {
  for (const Credentials& found :
       {Credentials::parse(status, 0, 8), Credentials::parse(status, 7, 0),
        Credentials::parse("", 7, 8)}) {
    EXPECT_FALSE(found.is_known);
    EXPECT_FALSE(found.is_ordinary());
    EXPECT_FALSE(found.has(CAP_DAC_OVERRIDE));
  }
}

TEST(Credentials, InAUserNamespaceCapabilitiesCoverMappedIdsOnly) {
  Credentials found = Credentials::parse(status, 7, 8);
  const IdMap map =
      IdMap::parse("         0          7          1\n         1     100000      65536\n");
  found.user_namespace = {.uids = map, .gids = map};
  EXPECT_FALSE(found.has(CAP_FOWNER));
  EXPECT_TRUE(found.has_over(CAP_FOWNER, 7, 165535));
  EXPECT_FALSE(found.has_over(CAP_FOWNER, 7, 165536));
  EXPECT_FALSE(found.has_over(CAP_FOWNER, 0, 7));
  EXPECT_FALSE(found.has_over(CAP_CHOWN, 7, 7));
}

}  // namespace
}  // namespace ashlar::fuse
