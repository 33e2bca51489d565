#pragma once

#include <sys/sysmacros.h>

#include <functional>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {

inline void change_names(GroupClient& c) {
  make_file(c, c.root(), "new", "new content");
  const auto directory = c.mkdir(c.root(), "dir");
  ASSERT_TRUE(directory) << describe(directory.error());
  make_file(c, c.inode(directory->stat), "inner", "inner content");
  const auto deeper = c.mkdir(c.inode(directory->stat), "deeper");
  ASSERT_TRUE(deeper);
  make_file(c, c.inode(deeper->stat), "innermost", "");
  ASSERT_TRUE(c.send(Unlink{.loc = Loc::of(c.root(), "gone")}));
  ASSERT_TRUE(
      c.send(Rmdir{.loc = Loc::of(c.root(), "gonedir", c.inode(c.lookup("gonedir")->stat))}));
  ASSERT_TRUE(c.send(Rename{.from = Loc::of(c.root(), "from", c.inode(c.lookup("from")->stat)),
                            .to = Loc::of(c.root(), "to")}));
  Symlink link{.loc = Loc::of(c.root(), "symlink"), .linkname = "somewhere"};
  link.xdata.set_gfid(keys::gfid_req, c.graph().lane().new_gfid());
  ASSERT_TRUE(c.send(link));
  Mknod device{
      .loc = Loc::of(c.root(), "device"), .dev = ::makedev(8, 300), .mode = S_IFBLK | 0600};
  device.xdata.set_gfid(keys::gfid_req, c.graph().lane().new_gfid());
  ASSERT_TRUE(c.send(device));
  ASSERT_TRUE(c.send(
      Link{.from = Loc::of(c.inode(c.lookup("to")->stat)), .to = Loc::of(c.root(), "hardlink")}));
}

inline void make_names(GroupClient& c) {
  make_file(c, c.root(), "gone", "x");
  make_file(c, c.root(), "from", "moved content");
  ASSERT_TRUE(c.mkdir(c.root(), "gonedir"));
}

class HealTest : public GroupTest {
 public:
  /// Makes `before` with all bricks, then `change` without `away`; heals; all are equal then.
  void heals(const std::function<void(GroupClient&)>& before,
             const std::function<void(GroupClient&)>& change, OptionMap options = {}) {
    for (const std::size_t away : {std::size_t{0}, std::size_t{2}})
      REQUIRE_BRICKS(
          simulate(1 + away, {.options = options, .has_times = true}, [&](SimGroup& group) {
            SCOPED_TRACE("brick " + std::to_string(away) + " was away");
            auto graph = group.start_client();
            GroupClient client(*graph, 1);
            this_fiber::sleep_for(std::chrono::seconds(1));
            before(client);
            this_fiber::sleep_for(std::chrono::seconds(3));
            group.stop(away);
            this_fiber::sleep_for(std::chrono::seconds(1));
            change(client);
            this_fiber::sleep_for(std::chrono::seconds(3));
            EXPECT_NE(picture_of(group.path(1)), picture_of(group.path(away)));
            group.start(away);
            settle();
            heal_all(group);
            this_fiber::sleep_for(std::chrono::seconds(3));
            expect_equal_and_clean(group);
            graph->stop();
          }));
  }
};

}  // namespace ashlar
