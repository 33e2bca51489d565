// The brick's table of delegations when many clients hold the same directory.
#include "xlators/features/delegations/table.h"

#include <gtest/gtest.h>

#include <numeric>
#include <string>
#include <vector>

#include "core/runtime/sim_lane.h"

namespace ashlar::delegation {
namespace {

class DelegationTable : public testing::Test {
 public:
  static constexpr HolderId stranger = 100'000;
  static constexpr Key first_entry = 1000;

  /// Makes the calls of an ACQUIRE. The delegation has the id of its holder.
  bool grant(HolderId id, std::vector<Key> entries, bool as_write = false, Key of = 0) {
    Holder& holder = table.add_holder(id);
    holder.lease_end = lane.now() + lease_time;
    Delegation* delegation = table.add(holder, id);
    if (!delegation) return false;
    delegation->directory = of == 0 ? object_key(directory) : of;
    entries.push_back(delegation->directory);
    if (table.cover(*delegation, {delegation->directory}, false) &&
        table.cover(*delegation, std::move(entries), as_write))
      return true;
    table.remove(holder, id);
    return false;
  }
  static std::vector<Key> entries(std::size_t count, Key first = first_entry) {
    std::vector<Key> keys(count);
    std::iota(keys.begin(), keys.end(), first);
    return keys;
  }
  /// Returns whether the change must wait.
  bool change(Key key, HolderId sender = stranger) {
    Touched touched;
    touched.add(key);
    return table.recall_others(sender, touched, true) > lane.now();
  }
  bool is_recalled(HolderId id) { return table.find(id)->recalled.contains(id); }
  void end_lease(HolderId id, Nanos ago = {}) { table.find(id)->lease_end = lane.now() - ago; }
  std::size_t counter(const std::string& name) const {
    StateDump dump;
    dump.line("");
    table.dump(dump);
    return std::stoul(dump.text().substr(dump.text().find("\n" + name + "=") + name.size() + 2));
  }

  const Gfid directory = Gfid::from_random(7, 7);
  SimLane lane{1};
  Table table{lane, [](const ClientPtr&) {}};
};

TEST_F(DelegationTable, ReadersOfOneDirectoryShareItsKeys) {
  for (HolderId id = 1; id <= 300; ++id) ASSERT_TRUE(grant(id, entries(1000)));
  EXPECT_EQ(counter("delegations"), 300u);
  EXPECT_EQ(counter("covered"), 1001u);
  for (HolderId id = 1; id <= 300; ++id) {
    EXPECT_TRUE(change(first_entry + 999));
    EXPECT_EQ(counter("recalls"), 300u);
    table.remove(*table.find(id), id);
  }
  EXPECT_FALSE(change(first_entry + 999));
  EXPECT_EQ(counter("covered"), 0u);
}

TEST_F(DelegationTable, AChangeWaitsForTheOneHolderThatIsNotIdle) {
  for (HolderId id = 1; id <= 9; ++id) ASSERT_TRUE(grant(id, entries(10)));
  for (HolderId id = 1; id <= 9; ++id)
    if (id != 5) end_lease(id);
  EXPECT_FALSE(change(first_entry, 5));
  EXPECT_FALSE(is_recalled(5));
  EXPECT_EQ(counter("delegations"), 1u);
  EXPECT_TRUE(change(first_entry));
  end_lease(5);
  EXPECT_FALSE(change(first_entry));
  EXPECT_EQ(counter("recalls-timed-out"), 1u);
}

TEST_F(DelegationTable, ANewEntryIsCoveredOnlyForItsCreator) {
  for (HolderId id = 1; id <= 3; ++id) ASSERT_TRUE(grant(id, entries(10)));
  const Gfid made = Gfid::from_random(8, 8);
  table.cover_entry(2, directory, made);
  EXPECT_TRUE(change(object_key(made)));
  EXPECT_TRUE(is_recalled(2));
  EXPECT_FALSE(is_recalled(1) || is_recalled(3));
  EXPECT_TRUE(change(first_entry));
  EXPECT_TRUE(is_recalled(1) && is_recalled(3));
}

TEST_F(DelegationTable, ListingsWithTheSameDigestStayApart) {
  ASSERT_TRUE(grant(1, {10, 40}));
  ASSERT_TRUE(grant(2, {20, 30}));
  EXPECT_TRUE(change(20));
  EXPECT_TRUE(is_recalled(2));
  EXPECT_FALSE(is_recalled(1));
}

TEST_F(DelegationTable, AReaderBecomesAWriterOnlyWhenTheOthersAreIdle) {
  for (HolderId id = 1; id <= 3; ++id) ASSERT_TRUE(grant(id, entries(10)));
  end_lease(1);
  EXPECT_FALSE(table.cover(*table.find(2, 2), entries(10), true));
  end_lease(3);
  EXPECT_TRUE(table.cover(*table.find(2, 2), entries(10), true));
  EXPECT_TRUE(table.holds_for_writing(2, object_key(directory)));
  EXPECT_TRUE(is_recalled(1) && is_recalled(3));
  EXPECT_FALSE(grant(4, entries(10)));
}

TEST_F(DelegationTable, AFullTableDropsOnlyTheLongestIdleHolder) {
  HolderId id = 1;
  while (grant(id, entries(unlisted_entries_max, id << 20), false, id)) ++id;
  end_lease(3);
  end_lease(7, lease_time);
  EXPECT_TRUE(grant(id, entries(10), false, id));
  EXPECT_TRUE(is_recalled(7));
  EXPECT_EQ(counter("recalls"), 1u);
}

}  // namespace
}  // namespace ashlar::delegation
