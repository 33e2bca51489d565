// Where one message does the work of several, or a few bricks answer for all.
#include "core/reply_attributes.h"
#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

const SimGroup::Plan any_four_of_six{.bricks = 6, .redundancy = 2};

/// The fops that each brick saw since the last call, by name.
std::vector<std::string> take_seen(Graph& client) {
  std::vector<std::string> all;
  for (std::size_t brick = 0; brick < 6; ++brick) {
    std::string text;
    std::vector<std::string> seen = std::exchange(SimGroup::gate(client, brick).seen, {});
    std::ranges::sort(seen);
    for (const std::string& name : seen) text += (text.empty() ? "" : " ") + name;
    all.push_back(text);
  }
  return all;
}
std::size_t take_lookups(Graph& client) {
  std::size_t count = 0;
  for (const std::string& seen : take_seen(client)) count += seen.find("lookup") != seen.npos;
  return count;
}
std::vector<std::string> on_all(const std::string& text) { return std::vector(6, text); }

class FewMessagesTest : public GroupTest {};

TEST_F(FewMessagesTest, ANewFileComesWithLockAndMark) {
  REQUIRE_BRICKS(simulate(1, any_four_of_six, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "first", "x");  // bricks show what they can do
    this_fiber::sleep_for(3s);
    make_file(client, "second", "x");
    this_fiber::sleep_for(100ms);
    take_seen(*graph);
    auto made = client.create("f");
    ASSERT_TRUE(made) << describe(made.error());
    EXPECT_EQ(take_seen(*graph), on_all("create"));
    for (std::size_t brick = 0; brick < 6; ++brick)
      EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << brick;
    ASSERT_TRUE(client.write(made->fd, 0, "hello"));
    EXPECT_EQ(take_seen(*graph), on_all("write"));
    ASSERT_TRUE(client.send(Flush{.fd = made->fd}));
    made->fd = {};
    this_fiber::sleep_for(10ms);
    EXPECT_EQ(take_seen(*graph), on_all("flush fxattrop"));
    EXPECT_EQ(client.content("f").value_or("?"), "hello");
    this_fiber::sleep_for(3s);
    for (std::size_t brick = 0; brick < 6; ++brick) EXPECT_EQ(group.locks(brick), 0u);
    graph->stop();
  }));
}

TEST_F(FewMessagesTest, AMarkIsFoundWhenABrickDies) {
  REQUIRE_BRICKS(simulate(2, any_four_of_six, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "first", "x");
    auto made = client.create("f");
    ASSERT_TRUE(made);
    ASSERT_TRUE(client.write(made->fd, 0, "hello"));
    group.stop(1);
    group.start(1);
    this_fiber::sleep_for(100ms);
    const std::vector<std::string> there = index_of(group.path(1));
    EXPECT_EQ(std::ranges::count_if(there,
                                    [&](const std::string& entry) {
                                      return entry.ends_with(made->stat.gfid.text());
                                    }),
              1);
    made->fd = {};
    graph->stop();
  }));
}

TEST_F(FewMessagesTest, OneBrickTellsThatANameIsAbsentInALockedDirectory) {
  REQUIRE_BRICKS(simulate(3, any_four_of_six, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    std::vector<std::size_t> counts;
    for (const char* name : {"a", "b", "c"}) {
      take_seen(*graph);
      EXPECT_EQ(client.lookup(name).error().code, Errno::noent);
      counts.push_back(take_lookups(*graph));
      ASSERT_TRUE(client.create(name));
    }
    EXPECT_EQ(counts, (std::vector<std::size_t>{6, 1, 1}));
    graph->stop();
  }));
}

TEST_F(FewMessagesTest, NoBrickTellsAloneThatANameIsAbsentAfterAChangeInDoubt) {
  for (const std::size_t done_by : {0u, 1u, 2u})
    REQUIRE_BRICKS(simulate(
        4, {.redundancy = 1, .options = {{"background-heals", "0"}}}, [&](SimGroup& group) {
          auto graph = group.start_client();
          GroupClient client(*graph, 1);
          this_fiber::sleep_for(1s);
          make_file(client, "f", "hello");
          for (std::size_t brick = 0; brick < group.size(); ++brick)
            SimGroup::gate(*graph, brick).before = [=](std::string_view fop) {
              return fop == "rename" && brick != done_by ? Errno::notconn : Errno::ok;
            };
          EXPECT_FALSE(client.send(
              Rename{.from = Loc::of(client.root(), "f"), .to = Loc::of(client.root(), "g")}));
          make_file(client, "other", "");
          EXPECT_FALSE(client.lookup("absent"));
          EXPECT_TRUE(client.lookup("f")) << done_by;
          graph->stop();
        }));
}

TEST_F(FewMessagesTest, SomeBricksAnswerACallerThatCachesForASecond) {
  REQUIRE_BRICKS(simulate(4, any_four_of_six, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "hello");
    this_fiber::sleep_for(3s);
    const auto count_lookups = [&](bool may_be_old, std::int64_t content) {
      Lookup op{.loc = Loc::of(client.root(), "f")};
      if (may_be_old) op.xdata.set_int(lookup_keys::may_be_old, 1);
      if (content > 0) op.xdata.set_int(keys::content, content);
      take_seen(*graph);
      const auto found = client.send(op);
      EXPECT_EQ(found ? found->stat.size : 0, 5u);
      if (found && content > 0) {
        EXPECT_EQ(found->xdata.get_bytes(keys::content).value_or("?"), "hello");
      }
      return take_lookups(*graph);
    };
    EXPECT_EQ(count_lookups(true, 0), 6u) << "nobody knows whether anything waits for heal";
    EXPECT_EQ(count_lookups(true, 0), 3u) << "one more than may be wrong";
    EXPECT_EQ(count_lookups(true, 65536), 4u) << "as many as the file needs";
    EXPECT_EQ(count_lookups(false, 0), 6u);
    this_fiber::sleep_for(2s);
    EXPECT_EQ(count_lookups(true, 0), 6u);
    // While a brick lacks something, all are asked.
    group.stop(2);
    const FdPtr fd = open_file(client, "f");
    ASSERT_TRUE(fd && client.write(fd, 0, "HELLO"));
    ASSERT_TRUE(client.send(Flush{.fd = fd}));
    group.start(2);
    settle();
    EXPECT_EQ(count_lookups(true, 0), 6u);
    EXPECT_EQ(count_lookups(true, 0), 6u);
    graph->stop();
  }));
}

TEST_F(FewMessagesTest, TheOtherBricksAreAskedLaterAndHealedIfTheyDiffer) {
  for (const bool is_damaged : {false, true})
    REQUIRE_BRICKS(simulate(4, any_four_of_six, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "f", "hello");
      this_fiber::sleep_for(3s);
      Lookup op{.loc = Loc::of(client.root(), "f")};
      op.xdata.set_int(lookup_keys::may_be_old, 1);
      ASSERT_TRUE(client.send(op));
      take_seen(*graph);
      ASSERT_TRUE(client.send(op));
      const std::vector<std::string> first = take_seen(*graph);
      const auto unasked = static_cast<std::size_t>(std::ranges::find(first, "") - first.begin());
      ASSERT_LT(unasked, group.size());
      const std::string fragment = group.path(unasked) + "/f";
      if (is_damaged) std::filesystem::resize_file(fragment, 0);
      settle();
      EXPECT_EQ(take_lookups(*graph), is_damaged ? 6U : 3U);
      EXPECT_EQ(std::filesystem::file_size(fragment), 512U);
      graph->stop();
    }));
}

TEST_F(FewMessagesTest, ClientsThatHaveJustWrittenAFileSoonShareItsLockForReading) {
  REQUIRE_BRICKS(simulate(4, any_four_of_six, [](SimGroup& group) {
    const std::array graphs = {group.start_client(), group.start_client({}, "@other")};
    GroupClient one(*graphs[0], 1), other(*graphs[1], 2);
    this_fiber::sleep_for(1s);
    make_file(one, "f", "hello");
    const FdPtr fd = open_file(one, "f"), other_fd = open_file(other, "f");
    const auto read_in_turn = [&] {
      for (int round = 0; round < 3; ++round) EXPECT_TRUE(one.read(fd) && other.read(other_fd));
    };
    ASSERT_TRUE(other.write(other_fd, 0, "j") && one.write(fd, 1, "a"));
    read_in_turn();
    take_seen(*graphs[0]);
    read_in_turn();
    for (const std::string& seen : take_seen(*graphs[0])) EXPECT_FALSE(seen.contains("lk")) << seen;
    for (const auto& graph : graphs) graph->stop();
  }));
}

TEST_F(FewMessagesTest, NoReplyShowsTheModeOfTwoWrongFragments) {
  const SimGroup::Plan plan{.bricks = 6, .redundancy = 2, .options = {{"background-heals", "0"}}};
  REQUIRE_BRICKS(simulate(5, plan, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    for (std::size_t first = 0; first < 6; ++first) {
      const std::string name = std::to_string(first);
      make_file(client, name, "hello");
      this_fiber::sleep_for(3s);
      const std::uint32_t mode = client.lookup(name).value().stat.mode;
      for (const std::size_t brick : {first, (first + 1) % 6})
        ASSERT_EQ(::chmod((group.path(brick) + "/" + name).c_str(), 0751), 0);
      const auto check = [&](const auto& op) {
        const auto reply = client.send(op);
        ASSERT_TRUE(reply) << op.name;
        EXPECT_EQ(attributes_in(*reply)->mode, mode) << op.name << " of " << name;
      };
      Lookup look{.loc = Loc::of(client.root(), name)};
      look.xdata.set_int(lookup_keys::may_be_old, 1);
      check(look);
      const auto listed = client.send(Readdirp{.fd = Fd::anonymous(client.root(), O_RDONLY)});
      for (const DirEntry& entry : listed.value().entries)
        EXPECT_TRUE(!entry.stat.is_regular() || entry.stat.mode == mode) << entry.name;
      const FdPtr fd = open_file(client, name);
      check(Read{.fd = fd, .size = 5});
      check(Write{.fd = fd, .data = Payload(IoBuf::copy_of("x"))});
      check(Fstat{.fd = fd});
      check(Fsync{.fd = fd});
      check(Ftruncate{.fd = fd, .offset = 3});
      check(Fallocate{.fd = fd, .size = 10});
      check(Fsetattr{.fd = fd, .valid = setattr_valid::mtime});
    }
    graph->stop();
  }));
}

TEST_F(FewMessagesTest, ASeriesOfOverwrittenFilesIsSyncedTogether) {
  REQUIRE_BRICKS(simulate(1, any_four_of_six, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const std::vector<std::string> names = {"a", "b", "c", "d"};
    for (const std::string& name : names) {
      make_file(client, name, "old content");
      ASSERT_TRUE(client.send(Fsync{.fd = open_file(client, name)}));
    }
    this_fiber::sleep_for(3s);
    take_seen(*graph);
    const auto syncs = [&] { return std::ranges::count(SimGroup::gate(*graph, 0).seen, "fsync"); };
    for (const std::string& name : names) {
      const FdPtr fd = open_file(client, name);
      ASSERT_TRUE(client.write(fd, 0, "new") && client.send(Flush{.fd = fd}));
    }
    this_fiber::sleep_for(100ms);
    EXPECT_EQ(syncs(), 1);
    const auto other_graph = group.start_client();
    this_fiber::sleep_for(100ms);
    EXPECT_EQ(GroupClient(*other_graph, 2).content("b").value_or(""), "new content");
    EXPECT_EQ(syncs(), 2);
    this_fiber::sleep_for(1s);
    EXPECT_EQ(syncs(), 4);
    other_graph->stop();
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar
