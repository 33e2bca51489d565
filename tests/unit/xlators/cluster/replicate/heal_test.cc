// Heal: after a brick was away, or copies were damaged, all bricks are equal and nothing is left of
// marks, index entries and locks.
#include "tests/unit/xlators/cluster/replicate/heal_test.h"

#include <filesystem>

#include "tests/unit/xlators/capability.h"

namespace ashlar {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

TEST_F(HealTest, CopiesWrittenData) {
  heals([](GroupClient& c) { make_file(c, c.root(), "f", "old content"); },
        [](GroupClient& c) {
          const FdPtr fd = open_file(c, "f");
          ASSERT_TRUE(fd);
          ASSERT_TRUE(c.write(fd, 4, "CONTENT and more"));
        });
}

/// Nobody looks the file up, and its directory blames nobody.
TEST_F(HealTest, ABrickGetsAFileThatItLacksThoughItsDirectoryIsHealed) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "f", "old");
    this_fiber::sleep_for(3s);
    group.stop(0);
    const FdPtr fd = open_file(client, "f");
    ASSERT_TRUE(fd);
    ASSERT_TRUE(client.write(fd, 0, "new"));
    this_fiber::sleep_for(3s);
    graph->stop();
    const std::string gfid = fd->gfid().text();
    ASSERT_TRUE(fs::remove(group.path(0) + "/f"));
    ASSERT_TRUE(fs::remove(group.path(0) + "/.glusterfs/" + gfid.substr(0, 2) + "/" +
                           gfid.substr(2, 2) + "/" + gfid));
    group.start(0);
    heal_all(group);
    EXPECT_TRUE(fs::exists(group.path(0) + "/f"));
    expect_equal_and_clean(group);
  }));
}

TEST_F(HealTest, CopiesDataInFullToo) {
  heals([](GroupClient& c) { make_file(c, c.root(), "f", std::string(300'000, 'o')); },
        [](GroupClient& c) {
          const FdPtr fd = open_file(c, "f");
          ASSERT_TRUE(fd);
          ASSERT_TRUE(c.write(fd, 150'000, "changed"));
        },
        {{"data-self-heal-algorithm", "full"}, {"data-self-heal-window-size", "1"}});
}

TEST_F(HealTest, ShortensWhatWasTruncated) {
  heals([](GroupClient& c) { make_file(c, c.root(), "f", "long content"); },
        [](GroupClient& c) {
          const FdPtr fd = open_file(c, "f");
          ASSERT_TRUE(fd);
          ASSERT_TRUE(c.send(Ftruncate{.fd = fd, .offset = 4}));
        });
}

/// The kernel takes them from a copy that heal writes, or gives an owner.
TEST_F(HealTest, KeepsCapabilities) {
  const auto set = [](GroupClient& c, const char* file, const char* name, std::string value) {
    Setxattr op{.loc = Loc::of(c.inode(c.lookup(file)->stat))};
    op.dict.set_bytes(DictKey(name), std::move(value));
    ASSERT_TRUE(c.send(op));
  };
  heals(
      [&](GroupClient& c) {
        make_file(c, c.root(), "old", "content");
        set(c, "old", "security.capability", may_use_raw_sockets());
      },
      [&](GroupClient& c) {
        set(c, "old", "user.more", "x");
        make_file(c, c.root(), "small", "content");
        make_file(c, c.root(), "large", std::string(2 << 20, 'x'));
        for (const char* file : {"small", "large"})
          set(c, file, "security.capability", may_use_raw_sockets());
      });
}

TEST_F(HealTest, CopiesAttributesAndXattrs) {
  heals(
      [](GroupClient& c) {
        make_file(c, c.root(), "f", "x");
        Setxattr set{.loc = Loc::of(c.inode(c.lookup("f")->stat))};
        set.dict.set_bytes(DictKey("user.old"), "value");
        ASSERT_TRUE(c.send(set));
      },
      [](GroupClient& c) {
        const InodePtr inode = c.inode(c.lookup("f")->stat);
        Setattr chmod{.loc = Loc::of(inode), .valid = setattr_valid::mode | setattr_valid::uid};
        chmod.stbuf.mode = 0600;
        chmod.stbuf.uid = 1000;
        ASSERT_TRUE(c.send(chmod));
        Setxattr set{.loc = Loc::of(inode)};
        set.dict.set_bytes(DictKey("user.new"), "value");
        ASSERT_TRUE(c.send(set));
        ASSERT_TRUE(c.send(Removexattr{.loc = Loc::of(inode), .name_ = "user.old"}));
      });
}

TEST_F(HealTest, HealsInTheBackgroundWhereTheOptionsWantIt) {
  REQUIRE_BRICKS(simulate(6,
                          {.options = {{"data-self-heal", "on"},
                                       {"metadata-self-heal", "on"},
                                       {"entry-self-heal", "on"}}},
                          [](SimGroup& group) {
                            auto graph = group.start_client();
                            GroupClient client(*graph, 1);
                            this_fiber::sleep_for(1s);
                            make_file(client, client.root(), "f", "old content");
                            group.stop(1);
                            this_fiber::sleep_for(1s);
                            const FdPtr fd = open_file(client, "f");
                            ASSERT_TRUE(client.write(fd, 0, "NEW"));
                            make_file(client, client.root(), "g", "content");
                            this_fiber::sleep_for(3s);
                            group.start(1);
                            settle();
                            for (int round = 0; round < 3; ++round) {
                              ASSERT_TRUE(client.send(Lookup{.loc = Loc::of(client.root())}));
                              ASSERT_TRUE(client.lookup("f"));
                              ASSERT_TRUE(client.lookup("g"));
                              this_fiber::sleep_for(3s);
                            }
                            expect_equal_and_clean(group);
                            graph->stop();
                          }));
}

// --- Split brain --------------------------------------------------------------------------------

/// Heal makes a file, and fills it later. Every brick takes part in changes of its names and modes
/// meanwhile; the kernel believes the size that their answers tell.
TEST_F(HealTest, ChangesOfAFileThatIsNotHealedYetTellItsRightSize) {
  const OptionMap options{{"data-self-heal", "off"}, {"metadata-self-heal", "off"}};
  for (const std::size_t away : {0, 1, 2})
    REQUIRE_BRICKS(simulate(1, {.options = options}, [&](SimGroup& group) {
      SCOPED_TRACE("brick " + std::to_string(away) + " was away");
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      group.stop(away);
      make_file(client, "f", "content");
      this_fiber::sleep_for(3s);
      group.start(away);
      settle();
      ASSERT_TRUE(client.lookup("f"));
      ASSERT_TRUE(std::filesystem::exists(group.path(away) + "/f"));
      const InodePtr inode = client.inode(client.lookup("f")->stat);
      const auto linked =
          client.send(Link{.from = Loc::of(inode), .to = Loc::of(client.root(), "link")});
      ASSERT_TRUE(linked) << describe(linked.error());
      EXPECT_EQ(linked->stat.size, 7u);
      const auto renamed = client.send(
          Rename{.from = Loc::of(client.root(), "f", inode), .to = Loc::of(client.root(), "new")});
      ASSERT_TRUE(renamed) << describe(renamed.error());
      EXPECT_EQ(renamed->stat.size, 7u);
      Setattr set{.loc = Loc::of(inode), .valid = setattr_valid::mode};
      set.stbuf.mode = S_IFREG | 0600;
      const auto changed = client.send(set);
      ASSERT_TRUE(changed) << describe(changed.error());
      EXPECT_EQ(changed->poststat.size, 7u);
      graph->stop();
    }));
}

/// No brick is away, so nothing was marked before the change.
TEST_F(HealTest, MendsWhatAClientLeftHalfDone) {
  for (const std::string wanted : {"mkdir", "unlink", "setattr"})
    REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
      SCOPED_TRACE(wanted);
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "f", "content");
      const InodePtr file = client.inode(client.lookup("f")->stat);
      this_fiber::sleep_for(3s);
      auto refuse_all = [&](bool refuses) {
        for (std::size_t brick = 0; brick < group.size(); ++brick)
          group.network.refuse(SimGroup::host(brick), refuses);
      };
      SimGroup::gate(*graph, 1).before = [&](std::string_view fop) {
        if (fop != wanted) return Errno::ok;
        this_fiber::sleep_for(100ms);
        refuse_all(true);
        for (std::size_t brick = 0; brick < group.size(); ++brick)
          group.network.cut(SimGroup::host(brick));
        return Errno::notconn;
      };
      Mkdir mkdir{.loc = Loc::of(client.root(), "d"), .mode = 0755};
      mkdir.xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
      Setattr chmod{.loc = Loc::of(file), .valid = setattr_valid::mode};
      chmod.stbuf.mode = S_IFREG | 0600;
      const Unlink unlink{.loc = Loc::of(client.root(), "f", file)};
      const bool is_done = wanted == "mkdir"    ? client.send(mkdir).has_value()
                           : wanted == "unlink" ? client.send(unlink).has_value()
                                                : client.send(chmod).has_value();
      EXPECT_FALSE(is_done);
      graph->stop();
      refuse_all(false);
      EXPECT_NE(picture_of(group.path(0)), picture_of(group.path(1)));
      heal_all(group);
      this_fiber::sleep_for(3s);
      expect_equal_and_clean(group);
    }));
}

}  // namespace
}  // namespace ashlar
