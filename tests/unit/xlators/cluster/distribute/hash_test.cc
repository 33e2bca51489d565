#include "xlators/cluster/distribute/layout/hash.h"

#include <gtest/gtest.h>

#include <string>

#include "xlators/cluster/distribute/layout/name_rules.h"

namespace ashlar::distribute {
namespace {

/// source  docs/internals/distribution.md
TEST(DistributeHash, GivesEveryNameThePlaceThatGlusterFsGivesIt) {
  const std::pair<std::string, std::uint32_t> vectors[] = {
      {"", 0x884774a2},
      {"a", 0x3a17e4e6},
      {"ab", 0xc3af40d9},
      {"abc", 0xba8bd29a},
      {"abcd", 0xd89627f6},
      {"file1", 0xa787fa82},
      {"file.txt", 0xc7426d64},
      {"hello world", 0xdab8aad1},
      {"0123456789abcdef", 0x6ecb5ada},
      {"0123456789abcdefg", 0x7f5d9903},
      {".hidden", 0x209c6459},
      {"directory-with-a-longer-name.tar.gz", 0x544e3f0e},
      {"00000000-0000-0000-0000-000000000001", 0x6a963703},
      {"/", 0x8619bd58},
      {"/dir1", 0xc8cb193d},
      {"/dir1/dir2", 0x5200a3e7},
      {"na\u00efve-\u00e4", 0x86e4e5c6},
      {"\u65e5\u672c\u8a9e.txt", 0xb065afb9},
      {std::string(255, 'x'), 0x8ca66f57},
  };
  for (const auto& [name, place] : vectors) EXPECT_EQ(hash_of(name), place) << name;
}

Log quiet() { return Log("test"); }

TEST(NameRules, HashesTheNameThatATemporaryNameOfRsyncStandsFor) {
  const NameRules rules;
  EXPECT_EQ(rules.hashed_part(".foo.txt.Ab12Cd"), "foo.txt");
  EXPECT_EQ(rules.hash(".foo.txt.Ab12Cd"), hash_of("foo.txt"));
  for (const char* plain : {"foo.txt", ".hidden", ".a.", "a.b.c", "."})
    EXPECT_EQ(rules.hashed_part(plain), plain);
}

TEST(NameRules, UsesTheFirstRuleThatMatchesAndNotTheSecondOnTopOfIt) {
  const NameRules rules("^(.+)\\.part$", NameRules::rsync_default, quiet());
  EXPECT_EQ(rules.hashed_part(".foo.x.part"), ".foo.x");
  EXPECT_EQ(rules.hashed_part(".foo.txt.Ab12Cd"), "foo.txt");
  EXPECT_EQ(rules.hash("big.part"), hash_of("big"));
}

TEST(NameRules, HasNoRuleWhenTheOptionSaysNone) {
  const NameRules rules("none", "none", quiet());
  EXPECT_EQ(rules.hashed_part(".foo.txt.Ab12Cd"), ".foo.txt.Ab12Cd");
  EXPECT_EQ(rules.hash(".foo.txt.Ab12Cd"), hash_of(".foo.txt.Ab12Cd"));
}

TEST(NameRules, IgnoresAnExpressionThatIsWrong) {
  const NameRules rules("(", "^x(.+)$", quiet());
  EXPECT_EQ(rules.hashed_part("xyz"), "yz");
}

TEST(NameRules, IgnoresAMatchOfTheWholeName) {
  const NameRules rules("^(.*)$", "none", quiet());
  EXPECT_EQ(rules.hashed_part("abc"), "abc");
}

}  // namespace
}  // namespace ashlar::distribute
