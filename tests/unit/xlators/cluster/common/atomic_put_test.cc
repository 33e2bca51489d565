// An atomic PUT on replicated and dispersed sets whose bricks or client fail.
#include "protocol/compound/atomic_put.h"

#include <sys/stat.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

enum class SetKind { replica, arbiter, disperse };

class AtomicPutTest : public GroupTest, public testing::WithParamInterface<SetKind> {
 public:
  static constexpr FileTime mtime{.sec = 1'000'000, .nsec = 7};

  void with_client(const std::function<void(SimGroup&, GroupClient&)>& body) {
    const SimGroup::Plan plan{.has_arbiter = GetParam() == SetKind::arbiter,
                              .redundancy = GetParam() == SetKind::disperse ? 1U : 0U,
                              .options = quorum_options(),
                              .has_times = true};
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      body(group, client);
      graph->stop();
    }));
  }
  static OptionMap quorum_options() {
    return GetParam() == SetKind::disperse ? OptionMap{} : OptionMap{{"quorum-type", "auto"}};
  }
  /// Sends it below features/utime, as the replay of a logged file does.
  Result<Put::Reply> put(SimGroup& group, GroupClient& client) const {
    Put op{.loc = Loc::of(client.root(), "f"), .mode = 0600};
    op.data = Payload(IoBuf::copy_of(content));
    op.xdata.set_gfid(keys::gfid_req, client.graph().lane().new_gfid());
    op.xdata.set_int(atomic_put::key, 1);
    compound_keys::add_setattr(op.xdata, {.mtime = mtime, .uid = 500, .mode = 0640},
                               setattr_valid::mtime | setattr_valid::uid | setattr_valid::mode);
    Call call{.pid = 1,
              .time_flags = time_flags::atime | time_flags::mtime | time_flags::ctime,
              .time = client.graph().lane().wall_time()};
    const char* name = group.is_dispersed() ? "vol-disperse-0" : "vol-replicate-0";
    return client.graph().find(name)->fop(call, op);
  }
  static void on_put(GroupClient& client, std::size_t brick, const std::function<Errno()>& action) {
    SimGroup::gate(client.graph(), brick).before = [action](std::string_view name) {
      return name == "put" ? action() : Errno::ok;
    };
  }
  static std::size_t copies(const SimGroup& group) {
    std::size_t count = 0;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      count += std::filesystem::exists(group.path(brick) + "/f") ? 1 : 0;
    return count;
  }
  static void expect_clean(SimGroup& group) {
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << brick;
  }
  void expect_file(SimGroup& group) const {
    auto graph = group.start_client();
    GroupClient reader(*graph, 2);
    settle();
    const Iatt stat = reader.lookup("f").value_or(Lookup::Reply{}).stat;
    EXPECT_EQ(stat.mode, S_IFREG | 0640U);
    EXPECT_EQ(stat.uid, 500U);
    EXPECT_EQ(stat.mtime, mtime);
    EXPECT_EQ(reader.content("f").value_or("?"), content);
    graph->stop();
  }
  /// The file is complete whichever brick is down.
  void expect_redundant(SimGroup& group) const {
    expect_clean(group);
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      SCOPED_TRACE("without brick " + std::to_string(brick));
      group.stop(brick);
      expect_file(group);
      group.start(brick);
    }
  }

  const std::string content = std::string(2500, 'a') + std::string(2501, 'b');
};

INSTANTIATE_TEST_SUITE_P(Sets, AtomicPutTest,
                         testing::Values(SetKind::replica, SetKind::arbiter, SetKind::disperse));

TEST_P(AtomicPutTest, TheFileIsCompleteOnEveryBrickAndCanBeChanged) {
  with_client([&](SimGroup& group, GroupClient& client) {
    const auto made = put(group, client);
    ASSERT_TRUE(made) << describe(made.error());
    EXPECT_EQ(made->stat.size, content.size());
    settle();
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      EXPECT_EQ(std::filesystem::is_empty(group.path(brick) + "/f"), !group.has_data(brick));
      EXPECT_EQ(group.locks(brick), 0U);
    }
    expect_redundant(group);
    settle();
    ASSERT_TRUE(client.write(open_file(client, "f"), content.size(), "more"));
    EXPECT_EQ(client.content("f").value_or("?"), content + "more");
  });
}

TEST_P(AtomicPutTest, ABrickThatDiesDuringThePutIsHealed) {
  for (const std::size_t victim : {0, 2})
    with_client([&](SimGroup& group, GroupClient& client) {
      on_put(client, victim, [&] {
        group.stop(victim);
        return Errno::notconn;
      });
      ASSERT_TRUE(put(group, client));
      expect_file(group);
      group.start(victim);
      settle();
      heal_all(group);
      expect_redundant(group);
    });
}

TEST_P(AtomicPutTest, AFullBrickIsHealedLater) {
  with_client([&](SimGroup& group, GroupClient& client) {
    on_put(client, 1, [] { return Errno::nospc; });
    ASSERT_TRUE(put(group, client));
    settle();
    heal_all(group);
    expect_redundant(group);
  });
}

TEST_P(AtomicPutTest, APutThatMostBricksRefuseLeavesNoFile) {
  for (const Errno code : {Errno::nospc, Errno::opnotsupp})
    with_client([&](SimGroup& group, GroupClient& client) {
      for (const std::size_t brick : {0, 1}) on_put(client, brick, [code] { return code; });
      const auto made = put(group, client);
      ASSERT_FALSE(made);
      EXPECT_EQ(made.error().code, code);
      EXPECT_EQ(copies(group), 0U);
      make_file(client, "f", "other");
      EXPECT_EQ(client.content("f").value_or("?"), "other");
    });
}

TEST_P(AtomicPutTest, APutWhoseClientDiesEndsTheSameOnAllBricks) {
  for (unsigned reached = 1; reached < 7; ++reached)
    with_client([&](SimGroup& group, GroupClient& client) {
      SCOPED_TRACE("reached the bricks " + std::to_string(reached));
      bool is_dead = false;
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        SimGroup::gate(client.graph(), brick).before = [&, brick](std::string_view name) {
          if (name != "put") return is_dead ? Errno::notconn : Errno::ok;
          is_dead = true;
          return (reached >> brick & 1) != 0 ? Errno::ok : Errno::notconn;
        };
      EXPECT_FALSE(put(group, client));
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        group.network.cut(SimGroup::host(brick));
      settle();
      heal_all(group);
      // The arbiter alone has the name but not the data.
      if (GetParam() == SetKind::arbiter && reached == 4) {
        EXPECT_EQ(copies(group), 0U);
      }
      if (copies(group) == 0) return expect_clean(group);
      expect_redundant(group);
    });
}

TEST_P(AtomicPutTest, ASetWithABrickDownRefusesItUnsent) {
  with_client([&](SimGroup& group, GroupClient& client) {
    group.stop(1);
    settle();
    EXPECT_EQ(put(group, client).error().code, Errno::opnotsupp);
    EXPECT_EQ(copies(group), 0U);
  });
}

TEST_P(AtomicPutTest, ASetWithABrickThatLacksTheExtensionRefusesItUnsent) {
  with_client([&](SimGroup& group, GroupClient& client) {
    SimGroup::gate(client.graph(), 1).on_xdata = [](Dict& xdata) {
      xdata.erase(compound_keys::has_steps);
    };
    EXPECT_EQ(put(group, client).error().code, Errno::opnotsupp);
    EXPECT_EQ(copies(group), 0U);
    settle();
    expect_clean(group);
  });
}

TEST_P(AtomicPutTest, DataThatOneBrickLosesWithItsPowerIsRestored) {
  with_client([&](SimGroup& group, GroupClient& client) {
    ASSERT_TRUE(put(group, client));
    group.cut_power(0);
    const std::string path = group.path(0) + "/f";
    const std::string zeros(std::filesystem::file_size(path), '\0');
    std::fstream(path, std::ios::in | std::ios::out) << zeros;
    group.start(0);
    expect_file(group);
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(60s);
    daemon->stop();
    expect_redundant(group);
  });
}

}  // namespace
}  // namespace ashlar
