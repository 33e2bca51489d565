// The line between the xattrs of a volume and those of applications.
#include "protocol/names/internal_xattrs.h"

#include <gtest/gtest.h>

namespace ashlar {
namespace {

TEST(InternalXattrs, CoverTheStateOfBricksAndTranslators) {
  for (const char* name :
       {"trusted.gfid", "trusted.gfid2path.0123", "trusted.pgfid.0123", "trusted.afr.dirty",
        "trusted.ec.version", "trusted.glusterfs.dht", "trusted.ashlar.posix-locks",
        "trusted.bit-rot.version", "trusted.distribute.linkinfo", "trusted.SGI_ACL_FILE",
        "trusted.v-stripe-0.stripe-size", "trusted.v-stripe-0.stripe-coalesce"})
    EXPECT_TRUE(is_internal_xattr(name)) << name;
}

TEST(InternalXattrs, LeaveSimilarNamesToApplications) {
  for (const char* name :
       {"trusted.gfids", "trusted.economy", "trusted.raid.stripe-width", "user.raid.stripe-size",
        "trusted.glusterfs.selinux", "security.capability"})
    EXPECT_FALSE(is_internal_xattr(name)) << name;
}

TEST(InternalXattrs, HaveTheTraitsOfEachMatchingPrefix) {
  using namespace xattr_prefixes;
  const auto traits_of = [](std::string_view name) {
    unsigned traits = 0;
    for (const unsigned trait : {hidden, internal, local, unchecked, required, unjournaled})
      if (has_trait(name, trait)) traits |= trait;
    return traits;
  };
  constexpr unsigned of_translator = hidden | internal | local | unchecked | required;
  EXPECT_EQ(traits_of("trusted.glusterfs.mdata"), of_translator);
  EXPECT_EQ(traits_of("trusted.glusterfs.dht.linkto"), of_translator | unjournaled);
  EXPECT_EQ(traits_of("trusted.ashlar.found-as"), internal | unchecked | required);
  EXPECT_EQ(traits_of("trusted.SGI_ACL_FILE"), internal | local);
  EXPECT_EQ(traits_of("trusted.economy"), 0U);
  EXPECT_EQ(traits_of("user.trusted.afr.x"), 0U);
}

}  // namespace
}  // namespace ashlar
