// What the last change of a name told of its directory, and when that is not to be believed.
#include "xlators/mount/fuse/cache/recent_parents.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

namespace ashlar::fuse {
namespace {

using namespace std::chrono_literals;

class RecentParentsTest : public testing::Test {
 public:
  static Iatt directory(std::uint32_t nlink, std::uint8_t number = 1) {
    Iatt stat{.gfid = Gfid::reserved(number)};
    stat.mode = S_IFDIR | 0755;
    stat.nlink = nlink;
    return stat;
  }
  std::uint32_t links(Nanos oldest = 0ns, std::uint8_t number = 1) const {
    Nanos began{0};
    const Iatt* stat = parents.find(Gfid::reserved(number), oldest, began);
    return stat ? stat->nlink : 0;
  }
  RecentParents parents;
};

TEST_F(RecentParentsTest, TellsTheLastChange) {
  EXPECT_EQ(links(), 0u);
  parents.changed(directory(3), 10ms, 20ms);
  parents.changed(directory(4), 30ms, 40ms);
  EXPECT_EQ(links(), 4u);
  EXPECT_EQ(links(29ms), 4u);
  EXPECT_EQ(links(30ms), 0u) << "too old";
}

TEST_F(RecentParentsTest, KnowsNothingOfChangesThatCrossed) {
  parents.changed(directory(3), 10ms, 30ms);
  parents.changed(directory(4), 20ms, 40ms);
  EXPECT_EQ(links(), 0u);
  parents.changed(directory(5), 50ms, 60ms);
  EXPECT_EQ(links(), 5u);
}

TEST_F(RecentParentsTest, ForgetsWhatWasOvertaken) {
  parents.changed(directory(3), 10ms, 20ms);
  parents.outdated(Gfid::reserved(1), 30ms);
  EXPECT_EQ(links(), 0u);
  parents.changed(directory(4), 25ms, 35ms);
  EXPECT_EQ(links(), 0u) << "it began before the directory changed";
}

}  // namespace
}  // namespace ashlar::fuse
