// Bricks that fail in the middle of an operation, or are away, and what the next lookup mends.
#include <algorithm>
#include <map>

#include "tests/unit/xlators/cluster/distribute/volume_test.h"

namespace ashlar::distribute {
namespace {

using namespace std::chrono_literals;

class DistributeFailure : public VolumeTest {
 public:
  void heal_all(PathClient& user, const std::string& directory) {
    ASSERT_TRUE(user.stat(directory));
    const auto names = user.list(directory);
    ASSERT_TRUE(names) << describe(names.error());
    for (const std::string& name : *names)
      EXPECT_TRUE(user.stat(directory.empty() ? name : directory + "/" + name)) << name;
  }
  void set_on(std::size_t brick, const std::string& path, const char* name,
              const std::string& value) {
    ASSERT_EQ(::setxattr(on_brick(brick, path).c_str(), name, value.data(), value.size(), 0), 0);
  }
};

TEST_F(DistributeFailure, ADirectoryThatABrickLacksIsMadeThere) {
  with(3, [&] {
    PathClient one = client();
    ASSERT_TRUE(one.mkdir("d", 0750));
    ASSERT_TRUE(one.set_xattr("d", "user.color", "red"));
    const std::size_t lacking = (hashed("", "d") + 1) % 3;
    const std::string gfid = xattr_on(lacking, "d", "trusted.gfid");
    std::filesystem::remove(on_brick(lacking, "d"));
    PathClient fresh = client();
    ASSERT_TRUE(fresh.stat("d"));
    ASSERT_TRUE(is_on(lacking, "d"));
    EXPECT_EQ(xattr_on(lacking, "d", "trusted.gfid"), gfid);
    EXPECT_EQ(xattr_on(lacking, "d", "user.color"), "red");
    EXPECT_EQ(std::filesystem::status(on_brick(lacking, "d")).permissions(),
              std::filesystem::perms(0750));
    for (int i = 0; i < 9; ++i) EXPECT_TRUE(fresh.make_file("d/f" + std::to_string(i), "x"));
    EXPECT_EQ(client().list("d")->size(), 9u);
  });
}

/// One that is root's for a moment stays so when its maker dies, and keeps its owner out.
TEST_F(DistributeFailure, ANewCopyOfADirectoryIsNeverRoots) {
  with(2, [&] {
    PathClient maker = client();
    const std::string name = name_on(0, "", "d");
    ASSERT_TRUE(maker.mkdir(name));
    ASSERT_EQ(::chown(on_brick(0, name).c_str(), 5, 6), 0);
    std::filesystem::remove(on_brick(1, name));
    PathClient user = client();
    Nursery nursery;
    nursery.spawn([&] { EXPECT_TRUE(user.stat(name)); });
    struct stat st{};
    for (int i = 0; i < 10'000 && ::stat(on_brick(1, name).c_str(), &st) != 0; ++i)
      this_fiber::sleep_for(5us);
    EXPECT_EQ(std::pair(st.st_uid, st.st_gid), std::pair(5u, 6u));
    nursery.join();
  });
}

TEST_F(DistributeFailure, ADirectoryIsMadeWhereALinktoFileHasItsName) {
  with(3, [&] {
    PathClient one = client();
    ASSERT_TRUE(one.mkdir("d"));
    const std::size_t lacking = (hashed("", "d") + 1) % 3;
    std::filesystem::remove(on_brick(lacking, "d"));
    PathClient beside = client({lacking});
    Mknod linkto{.loc = Loc::of(beside.root(), "d"), .mode = S_IFREG | S_ISVTX};
    linkto.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
    linkto.xdata.set_text(DictKey("trusted.glusterfs.dht.linkto"), "vol-client-0");
    ASSERT_TRUE(beside.send(linkto));
    ASSERT_TRUE(is_linkto_on(lacking, "d"));
    ASSERT_TRUE(client().stat("d"));
    EXPECT_TRUE(std::filesystem::is_directory(on_brick(lacking, "d")));
    EXPECT_EQ(xattr_on(lacking, "d", "trusted.gfid"),
              xattr_on((lacking + 1) % 3, "d", "trusted.gfid"));
  });
}

/// The brick that takes both names may have done it; then the others must not take it back.
TEST_F(DistributeFailure, ADirectoryWhoseRenameIsInDoubtHasOneNameInTheEnd) {
  constexpr int moments = 110;
  with(2, [&] {
    PathClient user = client();
    int failed = 0, happened = 0;
    for (int moment = 0; moment < moments; ++moment) {
      const std::string from = name_on(0, "", "from" + std::to_string(moment) + "-");
      const std::string to = name_on(moment % 2, "", "to" + std::to_string(moment) + "-");
      ASSERT_TRUE(user.mkdir(from));
      ASSERT_TRUE(user.make_file(from + "/f", "x"));
      ASSERT_TRUE(user.mkdir(to));
      Nursery nursery;
      nursery.spawn([&] {
        this_fiber::sleep_for(moment * 50us);
        network->cut("host0");
      });
      failed += !user.rename(from, to);
      nursery.join();
      this_fiber::sleep_for(20s);
      PathClient other = client();
      const bool is_there = is_on(0, to + "/f") || is_on(1, to + "/f");
      happened += is_there;
      EXPECT_EQ(other.content((is_there ? to : from) + "/f"), "x") << moment;
      EXPECT_EQ(bool(other.stat(from)), !is_there) << moment;
      EXPECT_TRUE(other.stat(to)) << moment;
      EXPECT_EQ(is_on(0, from), is_on(1, from)) << moment;
      EXPECT_EQ(xattr_on(0, to, "trusted.gfid"), xattr_on(1, to, "trusted.gfid")) << moment;
      EXPECT_TRUE(other.make_file(to + "/g", "y")) << moment;
    }
    EXPECT_GT(failed, 0);
    EXPECT_GT(happened, 0);
  });
}

/// The renamer loses its locks with a connection, and another client, which takes it for dead, finishes the rename.
TEST_F(DistributeFailure, ARenameThatAnotherClientFinishesIsNotTakenBack) {
  constexpr int moments = 300;
  with(3, [&] {
    PathClient other = client();
    link_suffix = "@renamer";
    leaf_options.clear();  // its requests wait for the next connection
    PathClient user = client();
    int finished = 0;
    for (int moment = 0; moment < moments; ++moment) {
      const std::string from = name_on(0, "", "from" + std::to_string(moment) + "-");
      const std::string to = name_on(moment % 2, "", "to" + std::to_string(moment) + "-");
      ASSERT_TRUE(user.mkdir(from));
      bool was_seen = false;
      Nursery nursery;
      nursery.spawn([&] {
        this_fiber::sleep_for(moment * 30us);
        for (const char* link : {"host0@renamer", "host1@renamer"}) network->cut(link);
        was_seen = bool(other.stat(to));
      });
      const auto renamed = user.rename(from, to);
      nursery.join();
      this_fiber::sleep_for(20s);
      finished += was_seen;
      EXPECT_TRUE(renamed || renamed.error() == Errno::notconn) << moment;
      EXPECT_TRUE(!was_seen || other.stat(to)) << moment;
    }
    EXPECT_GT(finished, 0);
  });
}

TEST_F(DistributeFailure, OneBrickThatHasRenamedADirectoryFollowsTheOthers) {
  with(3, [&] {
    PathClient user = client();
    const std::string from = name_on(0, "", "from"), to = name_on(2, "", "to");
    ASSERT_TRUE(user.mkdir(from));
    PathClient beside = client({2});
    ASSERT_TRUE(beside.rename(from, to));
    EXPECT_FALSE(user.stat(to));
    for (std::size_t brick = 0; brick < 3; ++brick) EXPECT_TRUE(is_on(brick, from)) << brick;
  });
}

TEST_F(DistributeFailure, ALinktoFileIsInNobodysWayOnTheLastSubvolume) {
  with(2, [&] {
    PathClient last = client({0});
    const auto leave = [&](const std::string& name) {
      Mknod linkto{.loc = *last.loc_of(name), .mode = S_IFREG | S_ISVTX};
      linkto.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
      linkto.xdata.set_text(DictKey("trusted.glusterfs.dht.linkto"), "vol-client-1");
      EXPECT_TRUE(last.send(linkto));
      EXPECT_TRUE(is_linkto_on(0, name)) << name;
    };
    for (const char* name : {"file", "opened", "node", "symlink", "dir", "link"}) leave(name);
    EXPECT_TRUE(last.make_file("file", "x"));
    EXPECT_TRUE(last.create("opened", O_RDWR));
    EXPECT_TRUE(last.mknod("node"));
    EXPECT_TRUE(last.symlink("symlink", "file"));
    EXPECT_TRUE(last.mkdir("dir"));
    EXPECT_TRUE(last.link("file", "link"));
    EXPECT_EQ(last.list("")->size(), 6u);
    for (const char* name : {"file", "opened", "node", "symlink", "dir", "link"})
      EXPECT_FALSE(is_linkto_on(0, name)) << name;
    EXPECT_EQ(last.create("file").error(), Errno::exist);
    // A client that does not know yet of a new brick.
    PathClient both = client();
    ASSERT_TRUE(both.mkdir("d"));
    leave("d/moved");
    EXPECT_EQ(last.create("d/moved").error(), Errno::exist);
    EXPECT_TRUE(is_linkto_on(0, "d/moved"));
  });
}

/// No lookup would find one where the old name does not hash to.
TEST_F(DistributeFailure, ARenameThatFailsLeavesNoLinktoFile) {
  constexpr int moments = 25;
  with(2, [&] {
    PathClient user = client();
    int failed = 0;
    for (int moment = 0; moment < moments; ++moment) {
      const std::string from = name_on(0, "", "from" + std::to_string(moment) + "-");
      const std::string to = name_on(1, "", "to" + std::to_string(moment) + "-");
      ASSERT_TRUE(user.make_file(from, "x"));
      Nursery nursery;
      nursery.spawn([&] {
        this_fiber::sleep_for(moment * 200us);
        network->cut("host1");
        bricks[1]->stop();
      });
      failed += !user.rename(from, to);
      nursery.join();
      bricks[1]->start();
      this_fiber::sleep_for(20s);
      EXPECT_FALSE(is_on(1, from)) << moment;
    }
    EXPECT_GT(failed, 0);
  });
}

TEST_F(DistributeFailure, NoNewFileTakesTheNameOfARenameInDoubt) {
  constexpr int moments = 250;
  with(2, [&] {
    PathClient user = client();
    ASSERT_TRUE(user.mkdir("d"));
    int left = 0;
    for (int moment = 0; moment < moments; ++moment) {
      const std::string from = "d/" + name_on(0, "d", "from" + std::to_string(moment) + "-");
      const std::string to = "d/" + name_on(1, "d", "to" + std::to_string(moment) + "-");
      ASSERT_TRUE(user.make_file(from, "x"));
      Nursery nursery;
      nursery.spawn([&] {
        this_fiber::sleep_for(1ms + moment * 40us);
        network->refuse("host0", true);
        network->cut("host0");
      });
      const bool is_done = user.rename(from, to).has_value();
      nursery.join();
      const bool is_left = !is_done && is_on(0, to);
      EXPECT_FALSE(is_left && user.make_file(to, "y")) << moment;
      network->refuse("host0", false);
      this_fiber::sleep_for(20s);
      if (!is_left) continue;
      ++left;
      EXPECT_EQ(user.content(to), "x") << moment;
      EXPECT_FALSE(user.stat(from)) << moment;
    }
    EXPECT_GT(left, 0);
  });
}

/// As the heal of a group leaves the directory that a rename in doubt was to replace, until all its bricks are there.
TEST_F(DistributeFailure, ADirectoryIsThereThoughOneCopyIsSetAside) {
  with(4, [&] {
    const std::string hidden = ".glusterfs-anonymous-inode-test";
    replicas = 2;
    PathClient user = client();
    const std::string name = name_on(0, "", "d");
    ASSERT_TRUE(user.mkdir(name));
    this_fiber::sleep_for(3s);
    replicas = 1;
    for (const std::size_t brick : {0, 1}) {
      PathClient healer = client({brick});
      Mkdir make{.loc = Loc::of(healer.root(), hidden), .mode = 0755};
      make.xdata.set_gfid(keys::gfid_req, Lane::current().new_gfid());
      make.xdata.set_text(keys::internal_fop, "yes");  // the name is reserved
      ASSERT_TRUE(healer.send(make));
      ASSERT_TRUE(healer.rename(name, hidden + "/aside"));
    }
    replicas = 2;
    const auto found = client().stat(name);
    EXPECT_TRUE(found) << describe(found.error());
  });
}

TEST_F(DistributeFailure, WhatARenameInDoubtHasReplacedElsewhereGoes) {
  with(2, [&] {
    PathClient user = client();
    for (int moment = 0; moment < 80; ++moment) {
      const std::string stem = std::to_string(moment) + "-";
      const std::string file = name_on(0, "", stem + "file"), name = name_on(0, "", stem + "name");
      const std::string before = name_on(1, "", stem + "before");
      ASSERT_TRUE(user.make_file(file, "new"));
      ASSERT_TRUE(user.make_file(before, "old"));
      ASSERT_TRUE(user.rename(before, name));
      Nursery nursery;
      nursery.spawn([&] {
        this_fiber::sleep_for(2ms + moment * 40us);
        network->cut("host0");
      });
      const bool is_done = user.rename(file, name).has_value();
      nursery.join();
      this_fiber::sleep_for(20s);
      EXPECT_NE(is_data_on(0, name), is_data_on(1, name)) << moment;
      EXPECT_EQ(user.content(name), is_done || !is_on(0, file) ? "new" : "old") << moment;
    }
  });
}

TEST_F(DistributeFailure, AFileThatLosesOneNameKeepsTheMarksOfItsMove) {
  with(2, [&] {
    PathClient user = client();
    const std::string kept = name_on(0, "", "kept"), lost = name_on(1, "", "lost"),
                      other = name_on(1, "", "other");
    ASSERT_TRUE(user.make_file(kept, "x") && user.link(kept, lost) && user.make_file(other, "y"));
    set_on(0, kept, "trusted.glusterfs.dht.linkto", "vol-client-1");
    ASSERT_EQ(::chmod(on_brick(0, kept).c_str(), S_ISVTX | S_ISGID | 0644), 0);
    ASSERT_TRUE(user.rename(other, lost));
    EXPECT_NE(xattr_on(0, kept, "trusted.glusterfs.dht.linkto"), "");
  });
}

/// The copy where the name hashes to goes last.
TEST_F(DistributeFailure, ADirectoryTakesThePlaceOfOneThatWasHalfRemoved) {
  with(2, [&] {
    ASSERT_TRUE(client().mkdir("d"));
    const std::size_t home = hashed("", "d");
    std::filesystem::remove(on_brick(home, "d"));
    Mkdir make{.loc = {}, .mode = 0755};
    PathClient user = client();
    make.loc = Loc::of(user.root(), "d");
    make.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
    ASSERT_TRUE(user.send(make));
    EXPECT_EQ(xattr_on(0, "d", "trusted.gfid"), xattr_on(1, "d", "trusted.gfid"));
  });
}

/// The client that renamed the file died while the brick with the data did not answer others.
TEST_F(DistributeFailure, ADirectoryTakesTheNameOfALinkThatARenameLeft) {
  with(2, [&] {
    PathClient user = client();
    const std::string file = name_on(0, "", "file"), name = name_on(1, "", "directory");
    ASSERT_TRUE(user.make_file(file, "content"));
    ASSERT_TRUE(user.mkdir(name));
    std::filesystem::remove(on_brick(0, name));
    std::filesystem::create_hard_link(on_brick(0, file), on_brick(0, name));
    PathClient other = client();
    EXPECT_TRUE(other.stat(name)->is_dir());
    EXPECT_TRUE(other.make_file(name + "/f", "x"));
    EXPECT_TRUE(std::filesystem::is_directory(on_brick(0, name)));
    EXPECT_EQ(other.content(file), "content");
  });
}

/// A client that saw the root only while the brick was away learns of its range without being told.
TEST_F(DistributeFailure, ABrickThatComesBackTakesItsNamesAgain) {
  with(3, [&] {
    ASSERT_TRUE(client().make_file("first", "x"));
    const std::string name = name_on(1, "", "f");
    bricks[1]->stop();
    PathClient user = client();
    EXPECT_FALSE(user.make_file(name, "x"));
    bricks[1]->start();
    this_fiber::sleep_for(10s);
    EXPECT_TRUE(user.make_file(name, "x"));
    EXPECT_TRUE(is_data_on(1, name));
  });
}

TEST_F(DistributeFailure, ADirectoryIsListedWithoutTheBrickThatLacksIt) {
  with(3, [&] {
    PathClient user = client();
    bricks[2]->stop();
    const std::string name = name_on(0, "", "d");
    ASSERT_TRUE(user.mkdir(name));
    const InodePtr made = user.inode(*user.stat(name));
    ASSERT_TRUE(user.make_file(name + "/f", "x"));
    bricks[2]->start();
    this_fiber::sleep_for(10s);
    // No lookup by name, which would make the directory there.
    const auto opened = user.send(Opendir{.loc = Loc::of(made)});
    ASSERT_TRUE(opened);
    std::vector<std::string> seen;
    for (std::uint64_t offset = 0;;) {
      const auto listed = user.send(Readdirp{.fd = opened->fd, .offset = offset, .size = 65536});
      ASSERT_TRUE(listed) << describe(listed.error());
      for (const DirEntry& entry : listed->entries) {
        offset = entry.d_off;
        if (entry.name[0] != '.') seen.push_back(entry.name);
      }
      if (listed->at_end || listed->entries.empty()) break;
    }
    EXPECT_EQ(seen, std::vector<std::string>{"f"});
  });
}

TEST_F(DistributeFailure, AListingThatContinuesThroughAnotherFdReportsAMissingBrick) {
  with(2, [&] {
    PathClient user = client();
    ASSERT_TRUE(user.make_file(name_on(1, "", "f"), "x"));
    bricks[0]->stop();
    const auto list_from = [&](std::uint64_t offset) {
      const FdPtr fd = user.send(Opendir{.loc = Loc::of(user.root())}).value().fd;
      return user.send(Readdirp{.fd = fd, .offset = offset, .size = 65536});
    };
    EXPECT_FALSE(list_from(list_from(0).value().entries.back().d_off));
  });
}

TEST_F(DistributeFailure, AListingWithoutABrickEndsWithItsError) {
  with(3, [&] {
    PathClient user = client();
    ASSERT_TRUE(user.mkdir("d"));
    std::vector<std::string> there;
    for (const std::size_t brick : {0, 1, 2}) {
      const std::string name = name_on(brick, "d", "f");
      ASSERT_TRUE(user.make_file("d/" + name, "x"));
      if (brick != 1) there.push_back(name);
    }
    const InodePtr made = user.inode(*user.stat("d"));
    for (const bool is_open_before : {true, false}) {
      auto opened = user.send(Opendir{.loc = Loc::of(made)});
      bricks[1]->stop();
      if (!is_open_before) opened = user.send(Opendir{.loc = Loc::of(made)});
      ASSERT_TRUE(opened);
      std::vector<std::string> seen;
      Result<Readdirp::Reply> listed = Readdirp::Reply{};
      for (std::uint64_t offset = 0;;) {
        listed = user.send(Readdirp{.fd = opened->fd, .offset = offset, .size = 65536});
        if (!listed) break;
        for (const DirEntry& entry : listed->entries) {
          offset = entry.d_off;
          if (entry.name[0] != '.') seen.push_back(entry.name);
        }
        if (listed->at_end || listed->entries.empty()) break;
      }
      ASSERT_FALSE(listed) << "the listing claims to be whole, with " << seen.size() << " names; "
                           << (is_open_before ? "opened before" : "opened after");
      EXPECT_EQ(listed.error(), Errno::notconn);
      EXPECT_EQ(seen, there);
      bricks[1]->start();
      this_fiber::sleep_for(10s);
      EXPECT_EQ(user.list("d")->size(), 3u);
    }
  });
}

/// A client that dies in a rename can leave the new name on the file's brick, while the name leads
/// to the file that it had.
TEST_F(DistributeFailure, ANameThatAHalfRenameLeftGoesWhenItWasListed) {
  with(3, [&] {
    PathClient user = client();
    for (const std::size_t elsewhere : {0, 2}) {
      const std::string file = name_on(elsewhere, "", "file"), name = name_on(1, "", file + "new");
      ASSERT_TRUE(user.make_file(file, "moving"));
      ASSERT_TRUE(user.make_file(name, "old"));
      std::filesystem::create_hard_link(on_brick(elsewhere, file), on_brick(elsewhere, name));
      PathClient other = client();
      EXPECT_EQ(std::ranges::count(*other.list(""), name), 1);
      EXPECT_EQ(other.content(name), "old");
      EXPECT_FALSE(is_on(elsewhere, name));
      EXPECT_EQ(std::ranges::count(*other.list(""), name), 1);
      EXPECT_EQ(other.content(file), "moving");
    }
  });
}

/// Wherever a client dies in a rename: who removes the new name has removed it, and not the file that it was to have.
TEST_F(DistributeFailure, ANameThatIsRemovedAfterHalfARenameStaysSo) {
  with(3, [&] {
    PathClient user = client();
    const auto set_away = [&](bool is_away) {
      for (int brick = 0; brick < 3; ++brick)
        network->black_hole("host" + std::to_string(brick), is_away);
    };
    for (int round = 0; round < 200; ++round) {
      const int moment = round / 2;
      const std::string stem = std::to_string(round) + "-";
      const std::string file = name_on(0, "", stem + "file"), name = name_on(1, "", stem + "name");
      const std::string before = name_on(moment % 2 ? 2 : 1, "", stem + "before");
      ASSERT_TRUE(user.make_file(file, "new"));
      ASSERT_TRUE(user.make_file(before, "old"));
      ASSERT_TRUE(user.rename(before, name));
      PathClient dying = client();
      Nursery nursery;
      nursery.spawn([&] { (void)dying.rename(file, name); });
      this_fiber::sleep_for(std::chrono::microseconds(80 * moment));
      set_away(true);
      for (int brick = 0; brick < 3; ++brick) network->cut("host" + std::to_string(brick));
      nursery.join();
      graphs.back()->stop();
      graphs.pop_back();
      set_away(false);
      this_fiber::sleep_for(1s);
      PathClient other = client();
      // The link may be the last name then.
      if (round % 2) (void)other.unlink(file);
      ASSERT_TRUE(other.unlink(name)) << round;
      for (std::size_t brick = 0; brick < 3; ++brick)
        EXPECT_FALSE(is_on(brick, name)) << round << " on " << brick;
    }
  });
}

/// The layout has changed since, and the name hashes to a brick that has nothing of it.
TEST_F(DistributeFailure, WhetherHalfARenameHappenedTellsTheOldLinktoFile) {
  with(4, [&] {
    PathClient user = client();
    Graph& graph = graph_of_last_client();
    for (const bool has_happened : {false, true}) {
      const std::string name = name_on(3, "", has_happened ? "yes" : "no");
      const auto make_on = [&](std::size_t brick, const Gfid& gfid, std::uint32_t mode) {
        Call call;
        Mknod make{.loc = Loc::of(user.root(), name), .mode = S_IFREG | mode};
        make.xdata.set_gfid(keys::gfid_req, gfid);
        if (mode == S_ISVTX)
          make.xdata.set_text(DictKey("trusted.glusterfs.dht.linkto"), "vol-client-0");
        ASSERT_TRUE(graph.find("vol-client-" + std::to_string(brick))->fop(call, make));
      };
      const Gfid before = lane->new_gfid(), after = lane->new_gfid();
      make_on(0, before, 0644);
      make_on(1, after, 0600);
      make_on(2, has_happened ? after : before, S_ISVTX);
      set_on(0, name, "trusted.glusterfs.dht.linkto", "vol-client-1");
      set_on(0, name, "trusted.glusterfs.dht.move", "r " + after.text());
      const auto found = client().stat(name);
      ASSERT_TRUE(found) << describe(found.error());
      EXPECT_EQ(found->gfid, has_happened ? after : before);
      EXPECT_EQ(is_data_on(0, name), !has_happened);
      EXPECT_TRUE(is_data_on(1, name)) << "it may be all that is left of it";
    }
  });
}

TEST_F(DistributeFailure, AFileWithMarksThatGetsTheModeOfALinktoFileIsNone) {
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(1, "", "name");
    ASSERT_TRUE(user.make_file(name, "content"));
    set_on(1, name, "trusted.glusterfs.dht.linkto", "vol-client-0");
    set_on(1, name, "trusted.glusterfs.dht.move", "r " + lane->new_gfid().text());
    Setattr chmod{.loc = Loc::of(user.inode(*user.stat(name))), .valid = setattr_valid::mode};
    chmod.stbuf.mode = S_ISVTX;
    ASSERT_TRUE(user.send(chmod));
    EXPECT_EQ(client().content(name), "content");
  });
}

TEST_F(DistributeFailure, ANewBrickJoinsWithoutTakingNames) {
  with(3, [&] {
    PathClient one = client({0, 1});
    ASSERT_TRUE(one.mkdir("d"));
    for (int i = 0; i < 9; ++i) ASSERT_TRUE(one.make_file("d/f" + std::to_string(i), "x"));
    const auto before = range_on(0, "d");
    PathClient larger = client();
    heal_all(larger, "");
    heal_all(larger, "d");
    ASSERT_TRUE(range_on(2, "d"));
    EXPECT_FALSE(range_on(2, "d")->takes_part());
    EXPECT_EQ(range_on(0, "d"), before);
    EXPECT_EQ(larger.list("d")->size(), 9u);
  });
}

TEST_F(DistributeFailure, TheFirstNewBrickHidesNothing) {
  with(2, [&] {
    PathClient one = client({0});
    for (int i = 0; i < 9; ++i) ASSERT_TRUE(one.mkdir("d" + std::to_string(i)));
    ASSERT_TRUE(one.make_file("d0/f", "x"));
    PathClient larger = client();
    EXPECT_EQ(larger.list("")->size(), 9u);
    EXPECT_EQ(larger.list("d0")->size(), 1u);
    EXPECT_FALSE(range_on(1, "")->takes_part());
    ASSERT_TRUE(larger.make_file("f", "x"));
    EXPECT_TRUE(is_data_on(0, "f"));
  });
}

/// A client that knows the parent from before the new brick came does not look it up by name again.
TEST_F(DistributeFailure, ADirectoryIsThereAlthoughANewBrickLacksItsParents) {
  with(3, [&] {
    PathClient one = client({0, 1});
    for (const char* path : {"a", "a/b", "a/b/c"}) ASSERT_TRUE(one.mkdir(path));
    const Iatt parent = *one.stat("a/b");
    PathClient larger = client();
    const auto found = larger.send(Lookup{.loc = Loc::of(larger.inode(parent), "c")});
    ASSERT_TRUE(found) << describe(found.error());
    EXPECT_TRUE(found->stat.is_dir());
    EXPECT_TRUE(is_on(2, "a/b/c"));
  });
}

TEST_F(DistributeFailure, AFileLeavesADirectoryThatANewBrickLacks) {
  with(3, [&] {
    PathClient one = client({0, 1});
    ASSERT_TRUE(one.mkdir("old"));
    for (int i = 0; i < 9; ++i) ASSERT_TRUE(one.make_file("old/f" + std::to_string(i), "x"));
    const Iatt old = *one.stat("old");
    PathClient larger = client();
    ASSERT_TRUE(larger.mkdir("new"));
    const InodePtr from = larger.inode(old), to = larger.inode(*larger.stat("new"));
    for (int i = 0; i < 9; ++i) {
      const std::string name = "f" + std::to_string(i);
      const auto renamed =
          larger.send(Rename{.from = Loc::of(from, name), .to = Loc::of(to, name)});
      EXPECT_TRUE(renamed) << describe(renamed.error());
      EXPECT_EQ(larger.content("new/" + name), "x");
    }
  });
}

TEST_F(DistributeFailure, ADirectoryGoesIntoOneThatANewBrickLacks) {
  with(3, [&] {
    const auto old = client({0, 1}).mkdir("old");
    ASSERT_TRUE(old);
    PathClient larger = client();
    ASSERT_TRUE(larger.mkdir("new"));
    const auto renamed = larger.send(Rename{.from = Loc::of(larger.root(), "new"),
                                            .to = Loc::of(larger.inode(old->stat), "new")});
    ASSERT_TRUE(renamed) << describe(renamed.error());
    for (const std::size_t brick : {0, 1, 2}) EXPECT_TRUE(is_on(brick, "old/new")) << brick;
  });
}

TEST_F(DistributeFailure, ARenameByAClientThatDoesNotKnowOfANewBrickStays) {
  with(3, [&] {
    PathClient old = client({0, 1}), user = client();
    ASSERT_TRUE(old.mkdir("before"));
    ASSERT_TRUE(user.stat("before"));
    ASSERT_TRUE(is_on(2, "before"));
    ASSERT_TRUE(old.rename("before", "after"));
    EXPECT_FALSE(user.stat("before"));
    EXPECT_TRUE(user.stat("after"));
    for (std::size_t brick = 0; brick < 3; ++brick)
      EXPECT_TRUE(is_on(brick, "after") && !is_on(brick, "before")) << brick;
  });
}

TEST_F(DistributeFailure, TheRootOfANewBrickIsAsThatOfTheVolume) {
  with(3, [&] {
    PathClient one = client({0, 1});
    ASSERT_TRUE(one.stat(""));
    const InodePtr root = one.inode(*one.stat(""));
    ASSERT_TRUE(one.set_xattr("", "user.team", "blue"));
    Setattr change{.loc = Loc::of(root), .valid = setattr_valid::mode};
    change.stbuf.mode = 02775;
    ASSERT_TRUE(one.send(change));
    ASSERT_TRUE(client().stat(""));
    EXPECT_EQ(std::filesystem::status(on_brick(2, "")).permissions(),
              std::filesystem::perms(02775));
    char value[8] = {};
    EXPECT_EQ(::getxattr(on_brick(2, "").c_str(), "user.team", value, sizeof value), 4);
  });
}

TEST_F(DistributeFailure, ANewBrickGetsTheModeOfTheRootButNoRangeWhileAnotherIsAway) {
  with(3, [&] {
    PathClient one = client({0, 1});
    ASSERT_TRUE(one.send(Setattr{
        .loc = Loc::of(one.root()), .stbuf = {.mode = 01777}, .valid = setattr_valid::mode}));
    bricks[1]->stop();
    EXPECT_EQ(client().stat("")->mode & 07777, 01777u);
    EXPECT_EQ(std::filesystem::status(on_brick(2, "")).permissions(),
              std::filesystem::perms(01777));
    EXPECT_FALSE(range_on(2, ""));
  });
}

TEST_F(DistributeFailure, OwnerAndModeThatDifferAreThoseOfTheMds) {
  with(3, [&] {
    PathClient one = client();
    ASSERT_TRUE(one.mkdir("d", 0755));
    const std::size_t mds = hashed("", "d"), other = (mds + 1) % 3;
    std::filesystem::permissions(on_brick(other, "d"), std::filesystem::perms(0700));
    EXPECT_EQ(client().stat("d")->mode & 07777, 0755u);
    EXPECT_EQ(std::filesystem::status(on_brick(other, "d")).permissions(),
              std::filesystem::perms(0755));
  });
}

TEST_F(DistributeFailure, XattrsThatWereNotSetEverywhereAreCopiedFromTheMds) {
  with(3, [&] {
    PathClient one = client();
    ASSERT_TRUE(one.mkdir("d"));
    const std::size_t mds = hashed("", "d"), other = (mds + 1) % 3;
    ASSERT_TRUE(one.set_xattr("d", "user.a", "1"));
    for (std::size_t brick = 0; brick < 3; ++brick) EXPECT_EQ(xattr_on(brick, "d", "user.a"), "1");
    EXPECT_EQ(xattr_on(mds, "d", "trusted.glusterfs.dht.mds"), std::string(4, '\0'));
    set_on(mds, "d", "user.a", "2");
    set_on(other, "d", "user.b", "left");
    set_on(mds, "d", "trusted.glusterfs.dht.mds", "\xff\xff\xff\xff");
    ASSERT_TRUE(client().stat("d"));
    EXPECT_EQ(xattr_on(other, "d", "user.a"), "2");
    EXPECT_EQ(xattr_on(other, "d", "user.b"), "");
    EXPECT_EQ(xattr_on(mds, "d", "trusted.glusterfs.dht.mds"), std::string(4, '\0'));
  });
}

/// The subvolume that was the MDS has left, and who made the copy that takes its place died before it was complete.
TEST_F(DistributeFailure, ANewMdsHasTheXattrsOfAllCopies) {
  with(3, [&] {
    PathClient one = client();
    ASSERT_TRUE(one.mkdir("d"));
    ASSERT_TRUE(one.set_xattr("d", "user.a", "1"));
    const std::size_t mds = hashed("", "d");
    for (const char* lost : {"user.a", "trusted.glusterfs.dht.mds"})
      ASSERT_EQ(::removexattr(on_brick(mds, "d").c_str(), lost), 0);
    EXPECT_EQ(client().get_xattr("d", "user.a").value_or("none"), "1");
    for (std::size_t brick = 0; brick < 3; ++brick) EXPECT_EQ(xattr_on(brick, "d", "user.a"), "1");
    EXPECT_EQ(xattr_on(mds, "d", "trusted.glusterfs.dht.mds"), std::string(4, '\0'));
  });
}

TEST_F(DistributeFailure, AFileThatIsNotWhereItHashesToGetsItsLinkto) {
  with(3, [&] {
    PathClient one = client();
    ASSERT_TRUE(one.mkdir("d"));
    const std::string file = name_on(0, "d", "a"), lost = name_on(1, "d", "b");
    ASSERT_TRUE(one.make_file("d/" + file, "x"));
    ASSERT_TRUE(one.rename("d/" + file, "d/" + lost));
    ASSERT_TRUE(is_linkto_on(1, "d/" + lost));
    std::filesystem::remove(on_brick(1, "d/" + lost));
    // A layout without a commit hash: not all names need be where they hash to.
    for (std::size_t brick = 0; brick < 3; ++brick) {
      Range range = *range_on(brick, "d");
      range.commit = Range::no_commit;
      set_on(brick, "d", "trusted.glusterfs.dht", range.bytes());
    }
    PathClient fresh = client();
    EXPECT_EQ(fresh.content("d/" + lost), "x");
    EXPECT_TRUE(is_linkto_on(1, "d/" + lost));
  });
}

/// Subvolumes get other names when one leaves the volume.
TEST_F(DistributeFailure, RmdirLeavesALinktoFileThatHasAnOldNameOfItsTarget) {
  with(3, [&] {
    PathClient one = client();
    ASSERT_TRUE(one.mkdir("d"));
    const std::string file = "d/" + name_on(0, "d", "a"), name = "d/" + name_on(1, "d", "b");
    ASSERT_TRUE(one.make_file(file, "x"));
    ASSERT_TRUE(one.rename(file, name));
    for (const char* target : {"vol-client-2", "vol-client-7"}) {
      set_on(1, name, "trusted.glusterfs.dht.linkto", target);
      EXPECT_EQ(one.rmdir("d").error(), Errno::notempty);
      EXPECT_TRUE(is_linkto_on(1, name)) << target;
    }
    EXPECT_EQ(client().content(name), "x");
  });
}

TEST_F(DistributeFailure, ALinktoFileToNothingIsRemovedAndItsNameIsFree) {
  with(3, [&] {
    PathClient one = client();
    ASSERT_TRUE(one.mkdir("d"));
    const std::string file = name_on(0, "d", "a"), stale = name_on(1, "d", "b");
    ASSERT_TRUE(one.make_file("d/" + file, "x"));
    ASSERT_TRUE(one.rename("d/" + file, "d/" + stale));
    std::filesystem::remove(on_brick(0, "d/" + stale));
    PathClient fresh = client();
    EXPECT_EQ(fresh.list("d"), std::vector<std::string>{});
    EXPECT_EQ(fresh.stat("d/" + stale).error(), Errno::noent);
    EXPECT_FALSE(is_on(1, "d/" + stale));
    EXPECT_TRUE(fresh.make_file("d/" + stale, "new"));
    EXPECT_EQ(one.content("d/" + stale), "new");
  });
}

/// What is not out of reach stays; what may be there is not said to be gone, nor is its name given
/// away.
TEST_F(DistributeFailure, ABrickThatIsDownHidesOnlyItsOwnFiles) {
  with(3, [&] {
    PathClient one = client();
    ASSERT_TRUE(one.mkdir("d"));
    std::vector<std::string> names;
    for (std::size_t brick = 0; brick < 3; ++brick) {
      names.push_back(name_on(brick, "d", "f"));
      ASSERT_TRUE(one.make_file("d/" + names.back(), "x"));
    }
    const std::string away = name_on(0, "d", "away"), first = name_on(1, "d", "t");
    ASSERT_TRUE(one.make_file("d/" + first, "far"));
    ASSERT_TRUE(one.rename("d/" + first, "d/" + away));
    const std::string without = "d/" + name_on(0, "d", "without");
    bricks[1]->stop();
    network->cut("host1");
    this_fiber::sleep_for(5s);
    EXPECT_EQ(one.content("d/" + names[0]), "x");
    EXPECT_EQ(one.content("d/" + names[2]), "x");
    EXPECT_EQ(one.stat("d/" + names[1]).error(), Errno::notconn);
    EXPECT_EQ(one.stat("d/" + away).error(), Errno::notconn);
    EXPECT_TRUE(is_linkto_on(0, "d/" + away)) << "its data is only out of sight";
    EXPECT_EQ(one.create("d/" + name_on(1, "d", "new")).error(), Errno::notconn);
    EXPECT_TRUE(one.create("d/" + name_on(0, "d", "new")));
    EXPECT_FALSE(one.rmdir("d"));
    EXPECT_FALSE(one.rename("d", "e"));
    ASSERT_TRUE(one.mkdir(without)) << "a directory needs no brick but its hashed one";
    for (int i = 0; i < 6; ++i)
      EXPECT_TRUE(one.make_file(without + "/f" + std::to_string(i), "x")) << i;
    bricks[1]->start();
    this_fiber::sleep_for(10s);
    EXPECT_EQ(one.content("d/" + names[1]), "x");
    EXPECT_EQ(one.content("d/" + away), "far");
    PathClient fresh = client();
    heal_all(fresh, "d");
    EXPECT_TRUE(is_on(1, without));
    EXPECT_EQ(fresh.list(without)->size(), 6u);
    for (int i = 0; i < 6; ++i) EXPECT_EQ(fresh.content(without + "/f" + std::to_string(i)), "x");
  });
}

INSTANTIATE_TEST_SUITE_P(Seeds, DistributeFailure, testing::Range(1, 61));

/// A brick dies at a random moment of a change and comes back: what was acknowledged holds, and
/// what was not is either done or not; nothing is in between once it was looked up.
TEST_P(DistributeFailure, ABrickThatDiesInTheMiddleLosesNothing) {
  const auto seed = static_cast<std::uint64_t>(GetParam());
  with(
      3,
      [&] {
        PathClient one = client();
        ASSERT_TRUE(one.mkdir("d"));
        std::map<std::string, std::string> files;  // acknowledged: name and content
        for (int i = 0; i < 6; ++i) {
          const std::string name = "keep" + std::to_string(i);
          ASSERT_TRUE(one.make_file("d/" + name, name));
          files[name] = name;
        }
        const std::size_t victim = one.draw(3);
        Nursery nursery;
        nursery.spawn([&] {
          this_fiber::sleep_for(std::chrono::microseconds(one.draw(20000)));
          network->cut("host" + std::to_string(victim));
          bricks[victim]->stop();
        });
        for (int step = 0; step < 40; ++step) {
          const std::string from = "keep" + std::to_string(one.draw(6));
          const std::string to = "to" + std::to_string(step);
          if (one.draw(3) == 0) {
            static_cast<void>(one.mkdir("d/dir" + std::to_string(step)));  // may fail
          } else if (files.contains(from)) {
            if (one.rename("d/" + from, "d/" + to)) files[to] = files[from];
            files.erase(from);  // after an error it may have either name
          }
        }
        nursery.join();
        bricks[victim]->start();
        this_fiber::sleep_for(10s);
        PathClient fresh = client();
        heal_all(fresh, "d");
        for (const auto& [name, content] : files)
          EXPECT_EQ(fresh.content("d/" + name).value_or("lost"), content) << name;
        std::multiset<std::string> contents;
        const auto listed = fresh.list("d");
        ASSERT_TRUE(listed);
        for (const std::string& name : *listed)
          if (const auto stat = fresh.stat("d/" + name); stat && !stat->is_dir())
            contents.insert(fresh.content("d/" + name).value_or("lost"));
        for (int i = 0; i < 6; ++i) EXPECT_GE(contents.count("keep" + std::to_string(i)), 1u) << i;
        EXPECT_EQ(contents.count("lost"), 0u);
      },
      seed);
}

}  // namespace
}  // namespace ashlar::distribute
