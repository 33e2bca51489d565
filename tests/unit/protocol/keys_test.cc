// What the table of keys allows a client with a read-only grant.
#include <gtest/gtest.h>

#include <set>

#include "protocol/keys/rows.h"

namespace ashlar::key_table {
namespace {

// A further key widens what such a client can ask of a brick, so it needs a change here too.
TEST(KeyTable, LetsReadOnlyClientsSendOnlyTheseKeysWithAnXattrop) {
  std::set<std::string_view> allowed;
  for (const Row& row : rows)
    if (is_for_read_only(row.text)) allowed.insert(row.text);
  const std::set<std::string_view> expected = {"ashlar.groups",
                                               "ashlar.lost-writes",
                                               "ashlar.names.decided",
                                               "ashlar.names.rejections",
                                               "ashlar.no-hurry",
                                               "ashlar.skip-blame-sync",
                                               "ashlar.trace",
                                               "ashlar.unlock",
                                               "ashlar.unlock-start",
                                               "ashlar.unverified-since",
                                               "ashlar.unverified-token",
                                               "ashlar.whole-writes"};
  EXPECT_EQ(allowed, expected);
}

TEST(KeyTable, RefusesKeysWithoutARow) {
  EXPECT_FALSE(is_for_read_only("ashlar.unlock-"));
  EXPECT_FALSE(is_for_read_only(""));
}

}  // namespace
}  // namespace ashlar::key_table
