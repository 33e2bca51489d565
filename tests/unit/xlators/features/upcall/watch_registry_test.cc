#include "xlators/features/upcall/watch_registry.h"

#include <gtest/gtest.h>

#include <map>

namespace ashlar {
namespace {

using namespace std::chrono_literals;
constexpr std::size_t slot = 3;

class WatchRegistryTest : public testing::Test {
 public:
  WatchRegistry make(std::size_t max) {
    return WatchRegistry(
        slot, [this](const Watch& watch) { lost.push_back(watch.client->uid()); }, max);
  }
  InodePtr inode(std::uint8_t number) { return inodes.intern(Gfid::reserved(number)); }
  static std::string others(const WatchRegistry& registry, const WatchedObject& object,
                            const Client* cause, Nanos oldest) {
    std::string told;
    registry.for_others(object, cause, oldest,
                        [&](const ClientPtr& client) { told += client->uid(); });
    return told;
  }

  InodeTable inodes{100};
  ClientPtr a{new Client("a")}, b{new Client("b")}, c{new Client("c")};
  std::vector<std::string> lost;
};

TEST_F(WatchRegistryTest, NamesTheOthersThatLookedSince) {
  WatchRegistry registry = make(10);
  WatchedObject& object = registry.object_of(*inode(20));
  registry.renew(object, a, 1s);
  registry.renew(object, b, 2s);
  registry.renew(object, c, 3s);
  EXPECT_EQ(others(registry, object, nullptr, 0s), "abc");
  EXPECT_EQ(others(registry, object, b.get(), 0s), "ac");
  EXPECT_EQ(others(registry, object, nullptr, 3s), "c");
  inodes.drop_slots();
}

TEST_F(WatchRegistryTest, RenewsAWatchInsteadOfAddingOne) {
  WatchRegistry registry = make(10);
  WatchedObject& object = registry.object_of(*inode(20));
  registry.renew(object, a, 1s);
  registry.renew(object, a, 9s);
  EXPECT_EQ(registry.size(), 1u);
  EXPECT_EQ(others(registry, object, nullptr, 9s), "a");
  inodes.drop_slots();
}

TEST_F(WatchRegistryTest, ReapsWhatWasNotRenewed) {
  WatchRegistry registry = make(10);
  WatchedObject& object = registry.object_of(*inode(20));
  registry.renew(object, a, 1s);
  registry.renew(object, b, 2s);
  registry.renew(object, a, 3s);
  registry.reap(3s);
  EXPECT_EQ(others(registry, object, nullptr, 0s), "a");
  EXPECT_EQ(registry.size(), 1u);
  EXPECT_TRUE(lost.empty());
  inodes.drop_slots();
}

TEST_F(WatchRegistryTest, DropsTheOldestBeyondItsBoundAndSaysSo) {
  WatchRegistry registry = make(2);
  registry.renew(registry.object_of(*inode(20)), a, 1s);
  registry.renew(registry.object_of(*inode(21)), b, 2s);
  registry.renew(registry.object_of(*inode(22)), c, 3s);
  EXPECT_EQ(registry.size(), 2u);
  EXPECT_EQ(lost, std::vector<std::string>{"a"});
  inodes.drop_slots();
}

TEST_F(WatchRegistryTest, SaysWhoWatchedAnInodeThatLeavesTheTable) {
  WatchRegistry registry = make(10);
  registry.renew(registry.object_of(*inode(20)), a, 1s);
  registry.renew(registry.object_of(*inode(20)), b, 1s);
  inodes.forget(Gfid::reserved(20));
  EXPECT_EQ(registry.size(), 0u);
  EXPECT_EQ(lost, (std::vector<std::string>{"a", "b"}));
}

TEST_F(WatchRegistryTest, LetsGoOfAClientAtOnce) {
  WatchRegistry registry = make(100);
  for (std::uint8_t number = 20; number < 30; ++number) {
    registry.renew(registry.object_of(*inode(number)), a, 1s);
    registry.renew(registry.object_of(*inode(number)), b, 1s);
  }
  registry.drop_client(*a);
  EXPECT_EQ(registry.size(), 10u);
  EXPECT_EQ(others(registry, registry.object_of(*inode(25)), nullptr, 0s), "b");
  registry.drop_client(*a);
  EXPECT_TRUE(lost.empty());
  inodes.drop_slots();
}

TEST_F(WatchRegistryTest, MayHoldTheLastReferenceToAClient) {
  WatchRegistry registry = make(10);
  registry.renew(registry.object_of(*inode(20)), a, 1s);
  registry.renew(registry.object_of(*inode(21)), a, 1s);
  a = {};
  registry.reap(never);
  EXPECT_EQ(registry.size(), 0u);
  inodes.drop_slots();
}

TEST(WatchedObjectTest, KnowsTheLastChangeByAnotherClient) {
  InodeTable inodes(10);
  WatchRegistry registry(slot, [](const Watch&) {});
  WatchedObject& object = registry.object_of(*inodes.root());
  const ClientPtr a(new Client("a")), b(new Client("b"));
  EXPECT_EQ(object.last_change_by_other(a.get()), 0u);
  object.record_change(a.get(), 5);
  object.record_change(a.get(), 6);
  EXPECT_EQ(object.last_change_by_other(a.get()), 0u);
  EXPECT_EQ(object.last_change_by_other(b.get()), 6u);
  object.record_change(b.get(), 7);
  object.record_change(b.get(), 8);
  EXPECT_EQ(object.last_change_by_other(a.get()), 8u);
  EXPECT_EQ(object.last_change_by_other(b.get()), 6u);
  inodes.drop_slots();
}

}  // namespace
}  // namespace ashlar
