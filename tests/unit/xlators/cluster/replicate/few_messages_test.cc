// Where one message does the work of several, and what is left when somebody dies in between.
#include <fcntl.h>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class FewMessagesTest : public GroupTest {
 public:
  /// The fops that each child saw since the last call.
  static std::vector<std::string> take_seen(Graph& client) {
    std::vector<std::string> all;
    for (std::size_t brick = 0; brick < 3; ++brick) {
      std::string text;
      for (const std::string& name : SimGroup::gate(client, brick).seen)
        text += (text.empty() ? "" : " ") + name;
      SimGroup::gate(client, brick).seen.clear();
      all.push_back(text);
    }
    return all;
  }
  static std::vector<std::string> on_all(const std::string& text) { return {text, text, text}; }
  static bool is_marked(const SimGroup& group, std::size_t brick, const std::string& name) {
    return xattrs_of(group.path(brick) + "/" + name).find("trusted.afr.dirty") != std::string::npos;
  }
  /// Bricks show that they join messages when data is written for the first time.
  static void get_acquainted(GroupClient& client) {
    make_file(client, "first", "x");
    this_fiber::sleep_for(3s);
    take_seen(client.graph());
  }
};

TEST_F(FewMessagesTest, ANewFileComesWithLockAndMark) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    get_acquainted(client);
    auto made = client.create("f");
    ASSERT_TRUE(made) << describe(made.error());
    for (std::size_t brick = 0; brick < 3; ++brick) {
      EXPECT_TRUE(is_marked(group, brick, "f")) << brick;
      EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << brick;
    }
    this_fiber::sleep_for(10ms);
    take_seen(*graph);
    ASSERT_TRUE(client.write(made->fd, 0, "hello"));
    EXPECT_EQ(take_seen(*graph), on_all("write"));
    ASSERT_TRUE(client.send(Flush{.fd = made->fd}));
    made->fd = {};
    this_fiber::sleep_for(10ms);
    for (const std::string& seen : take_seen(*graph))  // the two are sent independently
      EXPECT_TRUE(seen == "flush fxattrop" || seen == "fxattrop flush") << seen;
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

TEST_F(FewMessagesTest, FilesThatStayEmptyAreMadeWithoutThem) {
  REQUIRE_BRICKS(simulate(2, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    get_acquainted(client);
    make_file(client, "empty", "");
    this_fiber::sleep_for(3s);
    ASSERT_TRUE(client.create("f"));
    EXPECT_FALSE(is_marked(group, 0, "f"));
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

TEST_F(FewMessagesTest, AFileThatWasThereIsNotLocked) {
  REQUIRE_BRICKS(simulate(3, {}, [](SimGroup& group) {
    auto first = group.start_client(), second = group.start_client();
    GroupClient one(*first, 1), two(*second, 2);
    this_fiber::sleep_for(1s);
    get_acquainted(one);
    get_acquainted(two);
    make_file(one, "f", "one");
    auto opened = two.create("f");
    ASSERT_TRUE(opened) << describe(opened.error());
    ASSERT_TRUE(two.write(opened->fd, 3, "two"));
    EXPECT_EQ(one.content("f").value_or("?"), "onetwo");
    opened->fd = {};
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    first->stop();
    second->stop();
  }));
}

/// The mark has no entry in the index as long as all goes well.
TEST_F(FewMessagesTest, AMarkIsFoundWhenABrickOrTheClientDies) {
  for (const bool client_dies : {false, true})
    REQUIRE_BRICKS(simulate(4, {}, [&](SimGroup& group) {
      SCOPED_TRACE(client_dies ? "the client dies" : "a brick dies");
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      get_acquainted(client);
      auto made = client.create("f");
      ASSERT_TRUE(made);
      ASSERT_TRUE(client.write(made->fd, 0, "hello"));
      if (client_dies) {
        for (std::size_t brick = 0; brick < 3; ++brick) {
          SimGroup::gate(*graph, brick).before = [](std::string_view) { return Errno::notconn; };
          group.network.cut(SimGroup::host(brick));
        }
      } else {
        group.stop(1);
        group.start(1);
      }
      this_fiber::sleep_for(100ms);
      const std::vector<std::string> marked = {"dirty/" + made->stat.gfid.text()};
      EXPECT_EQ(index_of(group.path(1)), marked);
      made->fd = {};
      graph->stop();
      heal_all(group);
      expect_equal_and_clean(group);
    }));
}

/// A lock of the whole directory names none of them.
TEST_F(FewMessagesTest, ANameIsHealedWhenTheClientDiesInALockedDirectory) {
  REQUIRE_BRICKS(simulate(7, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    get_acquainted(client);
    for (const char* name : {"a", "b", "c"}) make_file(client, name, "");
    bool is_dead = false;
    for (std::size_t brick = 0; brick < 3; ++brick)
      SimGroup::gate(*graph, brick).before = [&is_dead, brick](std::string_view fop) {
        return is_dead || (brick > 0 && fop == "unlink") ? Errno::notconn : Errno::ok;
      };
    SimGroup::gate(*graph, 0).after = [&](std::string_view fop) {
      is_dead |= fop == "unlink";
      return is_dead ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(client.send(Unlink{.loc = Loc::of(client.root(), "b")}));
    EXPECT_TRUE(is_dead);
    for (std::size_t brick = 0; brick < 3; ++brick) group.network.cut(SimGroup::host(brick));
    this_fiber::sleep_for(100ms);
    graph->stop();
    heal_all(group);
    expect_equal_and_clean(group);
  }));
}

TEST_F(FewMessagesTest, OneBrickTellsWhoBelievesItForASecond) {
  REQUIRE_BRICKS(simulate(5, {.has_times = true}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "hello");
    this_fiber::sleep_for(3s);
    const auto count_lookups = [&](bool may_be_old) {
      Lookup op{.loc = Loc::of(client.root(), "f")};
      if (may_be_old) op.xdata.set_int(lookup_keys::may_be_old, 1);
      take_seen(*graph);
      const auto found = client.send(op);
      EXPECT_EQ(found ? found->stat.size : 0, 5u);
      std::size_t count = 0;
      for (const std::string& seen : take_seen(*graph)) count += seen.find("lookup") != seen.npos;
      return count;
    };
    EXPECT_EQ(count_lookups(true), 3u) << "nobody knows whether anything waits for heal";
    EXPECT_EQ(count_lookups(true), 1u);
    EXPECT_EQ(count_lookups(false), 3u);
    this_fiber::sleep_for(2s);
    EXPECT_EQ(count_lookups(true), 3u);
    // While a brick blames another, all are asked.
    group.stop(2);
    auto opened = open_file(client, "f");
    ASSERT_TRUE(opened);
    ASSERT_TRUE(client.write(opened, 0, "HELLO"));
    opened = {};
    group.start(2);
    settle();
    EXPECT_EQ(count_lookups(true), 3u);
    EXPECT_EQ(count_lookups(true), 3u);
    heal_all(group);
    EXPECT_EQ(count_lookups(true), 3u);
    EXPECT_EQ(count_lookups(true), 1u);
    graph->stop();
  }));
}

/// Who makes many files looks each name up first.
TEST_F(FewMessagesTest, OneBrickTellsThatANameIsAbsentInALockedDirectory) {
  REQUIRE_BRICKS(simulate(6, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const auto directory = client.mkdir(client.root(), "d");
    ASSERT_TRUE(directory);
    const InodePtr d = client.inode(directory->stat);
    this_fiber::sleep_for(2s);  // the lock that came with the directory expires
    std::vector<std::size_t> counts;
    for (const char* name : {"a", "b", "c", "d", "e"}) {
      take_seen(*graph);
      EXPECT_EQ(client.lookup(d, name).error().code, Errno::noent);
      std::size_t count = 0;
      for (const std::string& seen : take_seen(*graph)) count += seen.find("lookup") != seen.npos;
      counts.push_back(count);
      make_file(client, d, name, "");
    }
    EXPECT_EQ(counts, (std::vector<std::size_t>{3, 3, 3, 1, 1}));
    graph->stop();
  }));
}

/// After some absent names the client lists the directory that only it changes.
TEST_F(FewMessagesTest, AbsentNamesOfAListedDirectoryCostNothing) {
  REQUIRE_BRICKS(simulate(7, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    auto second = group.start_client();
    GroupClient client(*graph, 1), other(*second, 2);
    this_fiber::sleep_for(1s);
    const auto directory = client.mkdir(client.root(), "d");
    ASSERT_TRUE(directory);
    const InodePtr d = client.inode(directory->stat);
    this_fiber::sleep_for(2s);  // the lock that came with the directory expires
    make_file(client, d, "old", "");
    const auto count_lookups = [&](const std::string& name) {
      take_seen(*graph);
      EXPECT_EQ(client.lookup(d, name).error().code, Errno::noent) << name;
      std::size_t count = 0;
      for (const std::string& seen : take_seen(*graph)) count += seen.find("lookup") != seen.npos;
      return count;
    };
    constexpr int many = 20;
    for (int number = 0; number < many; ++number) {
      (void)count_lookups(std::to_string(number));
      make_file(client, d, std::to_string(number), "");
    }
    EXPECT_EQ(count_lookups("never"), 0u);
    for (int number = 0; number < many; ++number)
      EXPECT_TRUE(client.lookup(d, std::to_string(number))) << number;
    EXPECT_TRUE(client.lookup(d, "old"));
    // Somebody else wants the directory: from then on nothing is known.
    make_file(other, other.inode(other.lookup(other.root(), "d")->stat), "theirs", "");
    EXPECT_TRUE(client.lookup(d, "theirs"));
    EXPECT_GT(count_lookups("never"), 0u);
    graph->stop();
    second->stop();
  }));
}

TEST_F(FewMessagesTest, ASmallFileIsHealedInOnePiece) {
  REQUIRE_BRICKS(simulate(7, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "content");
    this_fiber::sleep_for(3s);
    group.stop(1);
    ASSERT_TRUE(client.write(open_file(client, "f"), 0, "CONTENT"));
    ASSERT_TRUE(client.send(Setattr{.loc = Loc::of(client.inode(client.lookup("f")->stat)),
                                    .stbuf = {.mode = 0600},
                                    .valid = setattr_valid::mode}));
    this_fiber::sleep_for(3s);
    group.start(1);
    auto daemon =
        group.start_client({{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
    settle();
    const std::vector<std::string> seen = take_seen(*daemon);
    EXPECT_NE(seen[1].find("inodelk lookup write fsync fxattrop"), std::string::npos) << seen[1];
    EXPECT_NE(seen[0].find("inodelk lookup fsync fxattrop"), std::string::npos) << seen[0];
    EXPECT_NE(seen[2].find("inodelk lookup fxattrop"), std::string::npos) << seen[2];
    daemon->stop();
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

TEST_F(FewMessagesTest, OfALargeFileOnlyWhatDiffersIsCopied) {
  REQUIRE_BRICKS(simulate(8, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", std::string(3 << 20, 'x'));
    this_fiber::sleep_for(3s);
    group.stop(1);
    const FdPtr file = open_file(client, "f");
    for (const std::uint64_t offset : {4096u, 600u << 10, 2500u << 10})
      ASSERT_TRUE(client.write(file, offset, "changed"));
    this_fiber::sleep_for(3s);
    group.start(1);
    auto daemon =
        group.start_client({{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
    settle();
    const std::vector<std::string>& seen = SimGroup::gate(*daemon, 1).seen;
    EXPECT_EQ(std::ranges::count(seen, "rchecksum"), 3) << "one for each MiB";
    EXPECT_EQ(std::ranges::count(seen, "write"), 3) << "one for each change";
    daemon->stop();
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

TEST_F(FewMessagesTest, NewFilesThatGetXattrsComeWithThatLockToo) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    get_acquainted(client);
    for (const std::string name : {"a", "b", "c"}) {
      const FdPtr fd = client.create(name).value().fd;
      this_fiber::sleep_for(10ms);
      take_seen(*graph);
      Fsetxattr set{.fd = fd};
      set.dict.set_text(DictKey("user.DOSATTRIB"), "1");
      ASSERT_TRUE(client.send(set));
      const auto seen = take_seen(*graph);
      EXPECT_EQ(seen == on_all("fsetxattr"), name != "a") << name << ": " << seen[0];
      ASSERT_TRUE(client.write(fd, 0, "hello") && client.send(Flush{.fd = fd}));
    }
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar
