// Linkto files that hold data, as a power loss leaves them after a move that was not synced.
#include <fstream>

#include "tests/unit/xlators/cluster/distribute/move_test.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

class LastCopy : public MoveTest {
 public:
  /// Makes the file on the brick look like a linkto file that points to brick `peer`.
  void disguise(std::size_t brick, const std::string& name, int peer, std::string_view mark = {}) {
    const std::string path = on_brick(brick, name), target = "vol-client-" + std::to_string(peer);
    const auto set = [&](const char* key, std::string_view value) {
      EXPECT_EQ(::setxattr(path.c_str(), key, value.data(), value.size(), 0), 0);
    };
    set("trusted.glusterfs.dht.linkto", target);
    if (!mark.empty()) set("trusted.glusterfs.dht.move", mark);
    EXPECT_EQ(::chmod(path.c_str(), 01000), 0);
  }
  /// The contents of all files in /lost+found.
  static std::string lost_and_found(PathClient user) {
    std::string all;
    for (const std::string& name : user.list("lost+found").value_or(std::vector<std::string>()))
      all += user.content("lost+found/" + name).value_or("?");
    return all;
  }
  /// Runs `act` on a new client of a volume of one brick, then of two. Directory "d" has only the last copy `path`.
  void with_last_copy(const std::function<void(PathClient&, const std::string& path)>& act) {
    for (const std::size_t count : {std::size_t{1}, std::size_t{2}})
      with(count, [&] {
        SCOPED_TRACE(testing::Message() << count << " bricks");
        PathClient maker = client();
        ASSERT_TRUE(maker.mkdir("d"));
        const std::string path = "d/" + name_on(0, "d", "f");
        ASSERT_TRUE(maker.make_file(path, "precious"));
        disguise(0, path, 1, "t 0640 8");
        PathClient user = client();
        act(user, path);
        EXPECT_TRUE(is_data_on(0, path));
        EXPECT_EQ(user.content(path).value_or(""), "precious");
      });
  }
};

TEST_F(LastCopy, ALookupRecoversItWithItsMode) {
  with_last_copy([](PathClient& user, const std::string& path) {
    EXPECT_EQ(user.stat(path).value_or(Iatt{}).mode, S_IFREG | 0640u);
  });
}

TEST_F(LastCopy, AListingShowsIt) {
  with_last_copy([](PathClient& user, const std::string& path) {
    EXPECT_EQ(user.list("d").value(), std::vector{path.substr(2)});
  });
}

TEST_F(LastCopy, ItsDirectoryIsNotEmpty) {
  with_last_copy([](PathClient& user, const std::string&) {
    EXPECT_EQ(user.rmdir("d").error().code, Errno::notempty);
  });
}

TEST_F(LastCopy, ItsNameIsTaken) {
  with_last_copy([](PathClient& user, const std::string& path) {
    EXPECT_EQ(user.create(path).error().code, Errno::exist);
  });
  with_last_copy([](PathClient& user, const std::string& path) {
    EXPECT_EQ(user.mkdir(path).error().code, Errno::exist);
  });
}

TEST_F(LastCopy, WithoutARoleItGoesToLostAndFound) {
  const std::vector<std::function<bool(PathClient&, const std::string&)>> uses = {
      [](PathClient& user, const std::string& path) { return is_gone(user.stat(path)); },
      [](PathClient& user, const std::string&) { return user.list("d").value().empty(); },
      [](PathClient& user, const std::string&) { return user.rmdir("d").has_value(); },
      [](PathClient& user, const std::string& path) { return user.create(path).has_value(); }};
  for (const std::size_t count : {1U, 2U})
    for (std::size_t use = 0; use < uses.size(); ++use)
      with(
          count,
          [&] {
            SCOPED_TRACE(testing::Message() << count << " bricks, use " << use);
            PathClient maker = client(), user = client();
            ASSERT_TRUE(maker.mkdir("d"));
            const std::string path = "d/" + name_on(0, "d", "f");
            ASSERT_TRUE(maker.make_file(path, "doubtful"));
            disguise(0, path, 1);
            EXPECT_TRUE(uses[use](user, path));
            EXPECT_EQ(lost_and_found(client()), "doubtful");
          },
          use + 1);
}

TEST_F(LastCopy, WithoutARoleItComesBackUnderNoneOfItsNames) {
  with(2, [&] {
    PathClient user = client();
    const std::vector names = {name_on(0, "", "f"), name_on(0, "", "g")};
    ASSERT_TRUE(user.make_file(names[0], "doubtful"));
    ASSERT_TRUE(user.link(names[0], names[1]));
    disguise(0, names[0], 1);
    for (const auto& found :
         parallel(names, [&](const std::string& name) { return user.stat(name); }))
      EXPECT_TRUE(is_gone(found));
    EXPECT_EQ(lost_and_found(client()), "doubtful");
  });
}

TEST_F(LastCopy, ItStaysWhileLostAndFoundIsOpenToOtherUsers) {
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(0, "", "f");
    ASSERT_TRUE(user.make_file(name, "doubtful"));
    ASSERT_TRUE(user.mkdir("lost+found", 0777));
    disguise(0, name, 1);
    EXPECT_EQ(user.stat(name).error().code, Errno::io);
    ASSERT_TRUE(user.rmdir("lost+found"));
    EXPECT_TRUE(is_gone(user.stat(name)));
    EXPECT_EQ(lost_and_found(client()), "doubtful");
  });
}

TEST_F(LastCopy, ItLeavesABrickThatIsRemoved) {
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(1, "", "f");
    ASSERT_TRUE(user.make_file(name, "precious"));
    disguise(1, name, 0, "t 0640 8");
    const std::string without_role = name_on(1, "", "g");
    ASSERT_TRUE(user.make_file(without_role, "doubtful"));
    disguise(1, without_role, 0);
    auto& distribute = static_cast<Distribute&>(*graph_of_last_client().find(dht));
    ASSERT_TRUE(distribute.reconfigure(
        {{"rebalance-cmd", "5"}, {"decommissioned-bricks", "vol-client-1"}}));
    Rebalance task(distribute.rebalance_parts(), Rebalance::Command::start_force);
    task.run();
    EXPECT_EQ(task.counters().failures, 0u);
    EXPECT_EQ(client({0}).content(name).value_or(""), "precious");
    EXPECT_EQ(lost_and_found(client({0})), "doubtful");
  });
}

TEST_F(LastCopy, TheSourceIsPreferredAndHasItsModeAgain) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "precious");
    std::ofstream(on_brick(file.target, file.name)) << "an unfinished copy";
    disguise(file.source, file.name, 1, "s 0751");
    EXPECT_EQ(client().stat(file.name).value_or(Iatt{}).mode, S_IFREG | 0751u);
    check(file, file.name, client());
  });
}

TEST_F(LastCopy, ItIsKeptWhileASubvolumeIsDown) {
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(0, "", "f");
    ASSERT_TRUE(user.make_file(name, "precious"));
    disguise(0, name, 7);
    bricks[1]->stop();
    this_fiber::sleep_for(std::chrono::seconds(1));
    EXPECT_EQ(user.stat(name).error().code, Errno::notconn);
    EXPECT_TRUE(is_linkto_on(0, name));
  });
}

TEST_F(LastCopy, ADisposableCopyIsRemoved) {
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(0, "", "f");
    ASSERT_TRUE(user.make_file(name, "out of date"));
    disguise(0, name, 1, MigrationState::encode_disposable());
    EXPECT_EQ(client().stat(name).error().code, Errno::noent);
    EXPECT_FALSE(is_on(0, name));
  });
}

TEST_F(LastCopy, ACopyOfAFileThatHasAnotherNameIsRemoved) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "precious");
    std::ofstream(on_brick(file.target, file.name)) << "unfinished";
    const std::string other = name_on(file.source, "", "other");
    std::filesystem::rename(on_brick(file.source, file.name), on_brick(file.source, other));
    EXPECT_EQ(client().stat(file.name).error().code, Errno::noent);
    EXPECT_EQ(client().content(other).value_or(""), "precious");
  });
}

/// A descriptor from before a migration keeps a linkto file open, and has written to it.
TEST_F(LastCopy, AnOpenLinktoFileThatARenameLeavesDoesNotBringTheFileBack) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "data");
    const auto idle = user.send(
        Open{.loc = Loc::of(user.inode({.gfid = file.gfid, .mode = S_IFREG})), .flags = O_RDWR});
    ASSERT_TRUE(idle);
    const std::string data = on_brick(file.target, file.name);
    ASSERT_EQ(::chmod(data.c_str(), 0644), 0);
    ASSERT_EQ(::removexattr(data.c_str(), "trusted.glusterfs.dht.linkto"), 0);
    disguise(file.source, file.name, static_cast<int>(file.target));
    PathClient other = client();
    const std::string renamed = name_on(file.target, "", "renamed");
    ASSERT_TRUE(other.rename(file.name, renamed));
    ASSERT_TRUE(is_on(file.source, file.name));
    ASSERT_TRUE(other.unlink(renamed));
    const auto names = client().list("");
    ASSERT_TRUE(names);
    EXPECT_EQ(std::ranges::count(*names, file.name), 0);
    EXPECT_EQ(lost_and_found(client()), "data");
  });
}

}  // namespace
}  // namespace ashlar::distribute
