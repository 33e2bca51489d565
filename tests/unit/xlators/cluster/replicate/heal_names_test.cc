// Heal of names: what was made, moved and removed while a brick was away, or only half carried out.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <filesystem>

#include "tests/unit/xlators/cluster/replicate/heal_test.h"
#include "tests/unit/xlators/cluster/replicate/linkto_files.h"

namespace ashlar {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

TEST_F(HealTest, MakesAndRemovesNames) { heals(make_names, change_names); }

TEST_F(HealTest, MakesAndRemovesNamesThatTheBricksNoted) {
  heals(make_names, change_names, {{"granular-entry-heal", "on"}});
}

/// Nothing comes of the second change, but the first one is owed still.
TEST_F(HealTest, AnUnchangedNameStaysNotedForWhatItMissedBefore) {
  for (const char* optimistic : {"on", "off"})
    heals([](GroupClient&) {},
          [](GroupClient& c) {
            const auto directory = c.mkdir(c.root(), "d");
            ASSERT_TRUE(directory);
            make_file(c, c.inode(directory->stat), "f", "content");
            this_fiber::sleep_for(3s);
            const Loc place = Loc::of(c.root(), "d", c.inode(directory->stat));
            EXPECT_EQ(c.send(Rmdir{.loc = place}).error().code, Errno::notempty);
          },
          {{"granular-entry-heal", "on"}, {"optimistic-change-log", optimistic}});
}

TEST_F(HealTest, MovesDirectories) {
  heals(
      [](GroupClient& c) {
        const auto directory = c.mkdir(c.root(), "d");
        ASSERT_TRUE(directory);
        make_file(c, c.inode(directory->stat), "inner", "content");
      },
      [](GroupClient& c) {
        ASSERT_TRUE(c.send(Rename{.from = Loc::of(c.root(), "d", c.inode(c.lookup("d")->stat)),
                                  .to = Loc::of(c.root(), "moved")}));
      });
}

TEST_F(HealTest, HealsANameWhenItIsLookedUp) {
  REQUIRE_BRICKS(simulate(5, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "gone", "x");
    group.stop(2);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "new", "content");
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "gone")}));
    group.start(2);
    settle();
    EXPECT_EQ(client.lookup("gone").error().code, Errno::noent);
    EXPECT_FALSE(fs::exists(group.path(2) + "/gone"));
    EXPECT_TRUE(client.lookup("new"));
    EXPECT_TRUE(fs::exists(group.path(2) + "/new"));
    EXPECT_EQ(client.content("new").value_or("?"), "content") << "its data is not there yet";
    heal_all(group);
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

/// Changes go to the new copy at once, and its brick checks permissions.
TEST_F(HealTest, WhatALookupMakesHasItsOwner) {
  REQUIRE_BRICKS(simulate(5, {.options = {{"metadata-self-heal", "off"}}}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(2);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "file", "content");
    ASSERT_TRUE(client.mkdir(client.root(), "directory"));
    for (const char* name : {"file", "directory"})
      ASSERT_TRUE(client.send(Setattr{.loc = Loc::of(client.inode(client.lookup(name)->stat)),
                                      .stbuf = {.uid = 5, .gid = 6},
                                      .valid = setattr_valid::uid | setattr_valid::gid}));
    group.start(2);
    settle();
    for (const char* name : {"file", "directory"}) {
      ASSERT_TRUE(client.lookup(name));
      struct stat st{};
      ASSERT_EQ(::stat((group.path(2) + "/" + name).c_str(), &st), 0);
      EXPECT_EQ(std::pair(st.st_uid, st.st_gid), std::pair(5u, 6u)) << name;
    }
    graph->stop();
  }));
}

ino_t ino_on(const std::string& brick, const std::string& path) {
  struct stat st{};
  return ::lstat((brick + "/" + path).c_str(), &st) == 0 ? st.st_ino : 0;
}

/// One client knows the brick's copy for a good one, and has it open; another one heals its name.
TEST_F(HealTest, AFileThatHealRenamesKeepsItsDataAndItsReaders) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client({{"read-subvolume", SimGroup::child(1)}});
    auto healer = group.start_client();
    GroupClient client(*graph, 1), other(*healer, 2);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "content");
    const InodePtr f = client.inode(client.lookup("f")->stat);
    this_fiber::sleep_for(3s);
    group.stop(1);
    ASSERT_TRUE(client.send(
        Rename{.from = Loc::of(client.root(), "f", f), .to = Loc::of(client.root(), "g")}));
    this_fiber::sleep_for(3s);
    group.start(1);
    settle();
    const auto opened = client.send(Open{.loc = Loc::of(f), .flags = O_RDWR});
    ASSERT_TRUE(opened) << describe(opened.error());
    std::string content = "content";
    std::size_t looks = 0;
    SimGroup::gate(*healer, 1).after = [&](std::string_view fop) {
      if (fop == "lookup") return Errno::ok;
      ++looks;
      EXPECT_EQ(client.read(Fd::anonymous(f, O_RDONLY)).value_or("?"), content) << "after " << fop;
      EXPECT_EQ(client.read(opened->fd).value_or("?"), content) << "after " << fop;
      return Errno::ok;
    };
    EXPECT_EQ(other.lookup("f").error().code, Errno::noent);
    EXPECT_FALSE(std::filesystem::exists(group.path(1) + "/f"));
    ASSERT_TRUE(client.write(opened->fd, 0, "CON"));
    content = "CONtent";
    EXPECT_TRUE(other.lookup("g"));
    EXPECT_TRUE(std::filesystem::exists(group.path(1) + "/g"));
    EXPECT_GT(looks, 3u);
    SimGroup::gate(*healer, 1).after = {};
    EXPECT_EQ(client.content("g").value_or("?"), "CONtent");
    heal_all(group);
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    healer->stop();
    graph->stop();
  }));
}

/// Renamed and removed directories: what is still there is moved on the brick, not copied.
TEST_F(HealTest, MovesWhatWasRenamed) {
  for (const std::size_t away : {0, 1, 2})
    REQUIRE_BRICKS(simulate(1 + away, {}, [&](SimGroup& group) {
      SCOPED_TRACE("brick " + std::to_string(away) + " was away");
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      const auto directory = [&](const InodePtr& parent, const std::string& name) {
        EXPECT_TRUE(client.mkdir(parent, name));
        return client.inode(client.lookup(parent, name)->stat);
      };
      const InodePtr a = directory(client.root(), "a"), b = directory(client.root(), "b");
      const InodePtr inner = directory(a, "inner"), gone = directory(a, "gone");
      make_file(client, inner, "x", "content of x");
      make_file(client, gone, "y", "content of y");
      make_file(client, gone, "z", "content of z");
      this_fiber::sleep_for(3s);
      const std::string& brick = group.path(away);
      const ino_t inner_ino = ino_on(brick, "a/inner"), x_ino = ino_on(brick, "a/inner/x");
      const ino_t y_ino = ino_on(brick, "a/gone/y");
      group.stop(away);
      const auto move = [&](const InodePtr& from, const std::string& name, const InodePtr& to) {
        const InodePtr moved = client.inode(client.lookup(from, name)->stat);
        EXPECT_TRUE(
            client.send(Rename{.from = Loc::of(from, name, moved), .to = Loc::of(to, name)}));
      };
      move(a, "inner", b);
      move(gone, "y", b);
      ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(gone, "z")}));
      ASSERT_TRUE(client.send(Rmdir{.loc = Loc::of(a, "gone")}));
      make_file(client, inner, "new", "made meanwhile");
      this_fiber::sleep_for(3s);
      group.start(away);
      settle();
      heal_all(group);
      this_fiber::sleep_for(15s);  // the landfill is emptied every 10 s
      expect_equal_and_clean(group);
      EXPECT_EQ(ino_on(brick, "b/inner"), inner_ino);
      EXPECT_EQ(ino_on(brick, "b/inner/x"), x_ino);
      EXPECT_EQ(ino_on(brick, "b/y"), y_ino);
      graph->stop();
    }));
}

/// Set aside with what it lacks noted, and removed by clients before it got a name again.
TEST_F(HealTest, WhatNobodyWantsAnyMoreGoes) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "content");
    ASSERT_TRUE(client.mkdir(client.root(), "d"));
    const InodePtr f = client.inode(client.lookup("f")->stat),
                   d = client.inode(client.lookup("d")->stat);
    this_fiber::sleep_for(3s);
    const auto rename = [&](const std::string& from, const std::string& to, const InodePtr& inode) {
      EXPECT_TRUE(client.send(
          Rename{.from = Loc::of(client.root(), from, inode), .to = Loc::of(client.root(), to)}));
    };
    group.stop(0);
    ASSERT_TRUE(client.write(open_file(client, "f"), 0, "CON"));
    make_file(client, d, "inner", "content");
    rename("f", "g", f);
    rename("d", "e", d);
    this_fiber::sleep_for(3s);
    group.start(0);
    settle();
    // The brick that was away blames another one in turn: its index names them.
    group.stop(2);
    ASSERT_TRUE(client.write(open_file(client, "g"), 0, "con"));
    make_file(client, d, "outer", "content");
    this_fiber::sleep_for(3s);
    group.start(2);
    settle();
    EXPECT_FALSE(client.lookup("f"));
    EXPECT_FALSE(client.lookup("d"));
    EXPECT_TRUE(has_anonymous_inodes(group.path(0)));
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "g")}));
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(d, "inner")}));
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(d, "outer")}));
    ASSERT_TRUE(client.send(Rmdir{.loc = Loc::of(client.root(), "e")}));
    heal_all(group);
    this_fiber::sleep_for(15s);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

/// Distribute gives the linkto file of a symbolic link its gfid; one takes the other's place when it moves.
TEST_F(HealTest, AnObjectOfAnotherTypeMayHaveTheSameGfid) {
  constexpr Gfid gfid{.bytes = {7, 7, 7}};
  const auto make_linkto = [&](GroupClient& c, const char* name) {
    Mknod make{.loc = Loc::of(c.root(), name), .mode = S_IFREG | S_ISVTX};
    make.xdata.set_gfid(keys::gfid_req, gfid);
    make.xdata.set_text(DictKey("trusted.glusterfs.dht.linkto"), "vol-client-9");
    ASSERT_TRUE(c.send(make));
  };
  const auto make_link = [&](GroupClient& c, const char* name) {
    Symlink make{.loc = Loc::of(c.root(), name), .linkname = "somewhere"};
    make.xdata.set_gfid(keys::gfid_req, gfid);
    ASSERT_TRUE(c.send(make));
  };
  const auto remove = [](GroupClient& c, const char* name) {
    ASSERT_TRUE(c.send(Unlink{.loc = Loc::of(c.root(), name)}));
  };
  for (const char* const name : {"same", "another"}) {
    heals([&](GroupClient& c) { make_linkto(c, "same"); },
          [&](GroupClient& c) {
            remove(c, "same");
            make_link(c, name);
          });
    heals([&](GroupClient& c) { make_link(c, "same"); },
          [&](GroupClient& c) {
            remove(c, "same");
            make_linkto(c, name);
          });
  }
}

/// Of a link that is known by its gfid only, nobody tells which brick is behind.
TEST_F(HealTest, ALinkOrPipeIsFoundWhereABrickHasItsLinktoFile) {
  for (const std::size_t away : {std::size_t{0}, std::size_t{2}})
    for (const std::uint32_t type : {S_IFLNK, S_IFIFO})
      REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("brick {} was away, type {:o}", away, type));
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        const Loc by_gfid = Loc::of(client.inode(replace_linkto(group, client, away, type)));
        group.start(away);
        settle();
        const auto found =
            client.send(Lookup{.loc = type == S_IFLNK ? Loc::of(client.root(), "link") : by_gfid});
        ASSERT_TRUE(found) << describe(found.error());
        EXPECT_EQ(found->stat.type(), type);
        graph->stop();
      }));
}

/// One brick had the file still that lay here before, with its old counters, and gave it the name.
TEST_F(HealTest, ALinktoFileIsNeverInSplitBrain) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    constexpr const char* linkto = "trusted.glusterfs.dht.linkto";
    Mknod make{.loc = Loc::of(client.root(), "f"), .mode = S_IFREG | S_ISVTX};
    make.xdata.set_gfid(keys::gfid_req, client.graph().lane().new_gfid());
    make.xdata.set_text(DictKey(linkto), "vol-replicate-9");
    const auto made = client.send(make);
    ASSERT_TRUE(made);
    settle();
    ASSERT_EQ(::removexattr((group.path(0) + "/f").c_str(), linkto), 0);
    for (std::size_t brick = 0; brick < 3; ++brick) {
      Xattrop blame{.loc = Loc::of(client.inode(made->stat)), .flags = XattropFlags::add32};
      for (const std::size_t other : {(brick + 1) % 3, (brick + 2) % 3})
        blame.dict.set_bytes(DictKey("trusted.afr.vol-client-" + std::to_string(other)),
                             std::string("\0\0\0\0\0\0\0\1\0\0\0\0", 12));
      Call call;
      ASSERT_TRUE(SimGroup::gate(*graph, brick).fop(call, blame));
    }
    heal_all(group);
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    EXPECT_GT(::getxattr((group.path(0) + "/f").c_str(), linkto, nullptr, 0), 0);
    graph->stop();
  }));
}

/// Distribute lists what has no such xattr as a file.
TEST_F(HealTest, ALinktoFileIsOneFromItsFirstMoment) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(1);
    constexpr const char* linkto = "trusted.glusterfs.dht.linkto";
    Mknod make{.loc = Loc::of(client.root(), "f"), .mode = S_IFREG | S_ISVTX};
    make.xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
    make.xdata.set_text(DictKey(linkto), "vol-client-9");
    ASSERT_TRUE(client.send(make));
    this_fiber::sleep_for(3s);
    group.start(1);
    settle();
    ssize_t size_when_made = 0;
    SimGroup::gate(*graph, 1).after = [&](std::string_view fop) {
      if (fop == "mknod")
        size_when_made = ::getxattr((group.path(1) + "/f").c_str(), linkto, nullptr, 0);
      return Errno::ok;
    };
    ASSERT_TRUE(client.lookup("f"));
    EXPECT_EQ(size_when_made, 13);
    heal_all(group);
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

/// The brick goes while changes are under way that it took part in when they began.
TEST_F(HealTest, KnowsTheNamesThatChangedWhenABrickWasLost) {
  for (int seed = 1; seed <= 20; ++seed)
    REQUIRE_BRICKS(simulate(static_cast<std::uint64_t>(seed),
                            {.options = {{"granular-entry-heal", "on"}}}, [&](SimGroup& group) {
                              auto graph = group.start_client();
                              GroupClient client(*graph, 1);
                              this_fiber::sleep_for(1s);
                              const InodePtr d = make_directory(client, client.root(), "d");
                              const auto name = [](int i) { return "f" + std::to_string(i); };
                              for (int i = 0; i < 20; ++i) make_file(client, d, name(i), "");
                              {
                                Nursery work;
                                work.spawn([&] {
                                  for (int i = 0; i < 20; ++i)
                                    EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(d, name(i))}))
                                        << name(i);
                                });
                                work.spawn([&] {
                                  for (int i = 20; i < 40; ++i) make_file(client, d, name(i), "");
                                });
                                this_fiber::sleep_for(Nanos(Lane::current().random() % 20'000'000));
                                group.stop(2);
                                work.join();
                              }
                              group.start(2);
                              settle();
                              heal_all(group);
                              this_fiber::sleep_for(3s);
                              expect_equal_and_clean(group);
                              graph->stop();
                            }));
}

/// What a brick that is behind takes for two names of one file are two files by now.
TEST_F(HealTest, ARenamedNameDoesNotComeBack) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr d = make_directory(client, client.root(), "d");
    make_file(client, "f", "content");
    const InodePtr f = client.inode(client.lookup("f")->stat);
    ASSERT_TRUE(client.send(Link{.from = Loc::of(f), .to = Loc::of(d, "link")}));
    this_fiber::sleep_for(3s);
    group.stop(0);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(d, "link")}));
    this_fiber::sleep_for(3s);
    group.start(0);
    settle();
    ASSERT_TRUE(
        client.send(Rename{.from = Loc::of(client.root(), "f", f), .to = Loc::of(d, "link")}));
    heal_all(group);
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    EXPECT_EQ(client.lookup("f").error().code, Errno::noent);
    EXPECT_EQ(client.content(d, "link").value_or(""), "content");
    graph->stop();
  }));
}

TEST_F(HealTest, ANameOfAnotherObjectIsStaleThoughABrickLacksIt) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "first");
    const InodePtr first = client.inode(client.lookup("f")->stat);
    group.stop(0);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
    make_file(client, "f", "second");
    group.start(0);
    settle();
    const auto found = client.send(Lookup{.loc = Loc::of(client.root(), "f", first)});
    ASSERT_FALSE(found);
    EXPECT_EQ(found.error().code, Errno::stale) << describe(found.error());
    EXPECT_EQ(client.content("f").value_or(""), "second");
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar
