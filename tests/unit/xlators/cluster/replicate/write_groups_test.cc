// Overwrites that begin at the same time share one request to each brick.
#include <sys/resource.h>

#include <csignal>
#include <fstream>
#include <iterator>
#include <map>
#include <string>

#include "protocol/disperse/write_ranges.h"
#include "tests/unit/xlators/cluster/common/group_test.h"

namespace ashlar {
namespace {

/// A client that has written the file f, which has eight blocks.
struct Overwriter {
  static constexpr std::size_t block_bytes = 100, blocks = 8;

  explicit Overwriter(SimGroup& bricks)
      : group(bricks), graph(bricks.start_client()), app(*graph, 1) {
    GroupTest::settle();
    make_file(app, "f", "");
    fd = open_file(app, "f");
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      gate(brick).on_xdata = [this, brick](Dict& xdata) {
        groups[brick] += xdata.contains(write_ranges::list) ? 1 : 0;
      };
    EXPECT_TRUE(app.write(fd, 0, content));
  }
  ~Overwriter() {
    fd = {};
    graph->stop();
  }
  Overwriter(const Overwriter&) = delete;
  Overwriter& operator=(const Overwriter&) = delete;

  Gate& gate(std::size_t brick) const { return SimGroup::gate(*graph, brick); }
  /// Writes to these blocks at the same time, and returns the errors by block.
  std::map<std::size_t, Errno> write(const std::vector<std::size_t>& wanted) {
    std::map<std::size_t, Errno> errors;
    parallel(wanted, [&](std::size_t block) {
      const std::string bytes(block_bytes, ++letter);
      const Result<Write::Reply> reply = app.write(fd, block * block_bytes, bytes);
      if (!reply) {
        errors[block] = reply.error().code;
        return Void{};
      }
      EXPECT_EQ(reply->written, block_bytes);
      EXPECT_FALSE(reply->xdata.contains(write_ranges::invited));
      content.resize(std::max(content.size(), (block + 1) * block_bytes));
      content.replace(block * block_bytes, block_bytes, bytes);
      return Void{};
    });
    return errors;
  }
  std::string replica(std::size_t brick) const {
    std::ifstream in(group.path(brick) + "/f", std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  void expect_equal_replicas() const {
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      EXPECT_EQ(replica(brick), group.has_data(brick) ? content : "") << brick;
  }

  SimGroup& group;
  std::unique_ptr<Graph> graph;
  GroupClient app;
  FdPtr fd;
  std::string content = std::string(blocks * block_bytes, '-');
  char letter = 'a';
  std::map<std::size_t, int> groups;  ///< The requests with several ranges, by brick.
};

const std::vector<std::size_t> scattered_blocks = {6, 1, 2, 7, 4, 0};

class WriteGroupsTest : public GroupTest {};

TEST_F(WriteGroupsTest, OverwritesShareRequests) {
  for (const bool has_arbiter : {false, true}) {
    REQUIRE_BRICKS(simulate(1, {.has_arbiter = has_arbiter}, [](SimGroup& group) {
      Overwriter writer(group);
      writer.gate(2).seen.clear();
      EXPECT_TRUE(writer.write(scattered_blocks).empty());
      EXPECT_GE(writer.groups[2], 1);
      EXPECT_LE(std::ranges::count(writer.gate(2).seen, Write::name), 3);
      writer.expect_equal_replicas();
    }));
  }
}

TEST_F(WriteGroupsTest, WritesThatExtendTheFileGoAlone) {
  REQUIRE_BRICKS(simulate(2, {}, [](SimGroup& group) {
    Overwriter writer(group);
    EXPECT_TRUE(writer.write({8, 9, 10, 11}).empty());
    EXPECT_EQ(writer.groups[0], 0);
    writer.expect_equal_replicas();
  }));
}

TEST_F(WriteGroupsTest, AGroupBeyondAnotherClientsTruncationIsRepeatedWriteByWrite) {
  REQUIRE_BRICKS(simulate(3, {}, [](SimGroup& group) {
    Overwriter writer(group);
    const auto graph = group.start_client();
    GroupClient other(*graph, 2);
    settle();
    ASSERT_TRUE(other.send(Ftruncate{.fd = open_file(other, "f"), .offset = 150}));
    writer.content.resize(150);
    settle();
    EXPECT_TRUE(writer.write(scattered_blocks).empty());
    EXPECT_GE(writer.groups[0], 1);
    writer.expect_equal_replicas();
    graph->stop();
  }));
}

TEST_F(WriteGroupsTest, AWriteDoesNotFailWithAnotherOfItsGroup) {
  REQUIRE_BRICKS(simulate(4, {}, [](SimGroup& group) {
    Overwriter writer(group);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      writer.gate(brick).on_bytes = [](std::string_view, std::uint64_t offset, std::uint64_t size) {
        const bool is_refused =
            size > Overwriter::block_bytes || offset == 4 * Overwriter::block_bytes;
        return is_refused ? Errno::dquot : Errno::ok;
      };
    EXPECT_EQ(writer.write(scattered_blocks), (std::map<std::size_t, Errno>{{4, Errno::dquot}}));
    EXPECT_GE(writer.groups[0], 1);
    writer.expect_equal_replicas();
  }));
}

/// The kernel rejects every write beyond RLIMIT_FSIZE, even within the file.
TEST_F(WriteGroupsTest, ARangeThatTheFileSystemRejectsIsNotAcknowledged) {
  REQUIRE_BRICKS(simulate(8, {}, [](SimGroup& group) {
    constexpr std::size_t far_block = 20'000;
    Overwriter writer(group);
    EXPECT_TRUE(writer.write({far_block}).empty());
    rlimit usual{};
    ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &usual), 0);
    const rlimit lowered{.rlim_cur = far_block * Overwriter::block_bytes,
                         .rlim_max = usual.rlim_max};
    const auto handler = std::signal(SIGXFSZ, SIG_IGN);
    EXPECT_EQ(::setrlimit(RLIMIT_FSIZE, &lowered), 0);
    const std::map<std::size_t, Errno> errors = writer.write({1, 2, far_block, 4});
    EXPECT_EQ(::setrlimit(RLIMIT_FSIZE, &usual), 0);
    EXPECT_NE(std::signal(SIGXFSZ, handler), SIG_ERR);
    EXPECT_EQ(errors, (std::map<std::size_t, Errno>{{far_block, Errno::fbig}}));
    EXPECT_GE(writer.groups[0], 1);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      EXPECT_TRUE(writer.replica(brick) == writer.content) << brick;
  }));
}

TEST_F(WriteGroupsTest, ABrickThatFailsAGroupIsBlamedAndHealed) {
  for (const Errno failure : {Errno::io, Errno::notconn}) {
    REQUIRE_BRICKS(simulate(5, {}, [&](SimGroup& group) {
      Overwriter writer(group);
      writer.gate(1).before = [&](std::string_view fop) {
        return fop == Write::name ? failure : Errno::ok;
      };
      EXPECT_TRUE(writer.write(scattered_blocks).empty());
      EXPECT_GE(writer.groups[1], 1);
      EXPECT_NE(writer.replica(1), writer.content);
      const auto daemon = start_daemon(group);
      settle();
      settle();
      writer.expect_equal_replicas();
      daemon->stop();
    }));
  }
}

TEST_F(WriteGroupsTest, NoGroupIsSentUnlessEveryBrickInvitesIt) {
  REQUIRE_BRICKS(simulate(6, {}, [](SimGroup& group) {
    Overwriter writer(group);
    writer.gate(1).on_reply = [](Dict& xdata) { xdata.erase(write_ranges::invited); };
    EXPECT_TRUE(writer.write({3}).empty());
    EXPECT_TRUE(writer.write(scattered_blocks).empty());
    EXPECT_EQ(writer.groups[0], 0);
    writer.expect_equal_replicas();
  }));
}

TEST_F(WriteGroupsTest, ABrickThatHasRestartedMustInviteGroupsAgain) {
  REQUIRE_BRICKS(simulate(7, {}, [](SimGroup& group) {
    Overwriter writer(group);
    settle();
    group.stop(1);
    group.start(1);
    settle();
    writer.gate(1).on_reply = [](Dict& xdata) { xdata.erase(write_ranges::invited); };
    EXPECT_TRUE(writer.write(scattered_blocks).empty());
    EXPECT_EQ(writer.groups[1], 0);
    writer.expect_equal_replicas();
  }));
}

TEST_F(WriteGroupsTest, WritesGatherBehindTwoRequestsOnlyIfProcessorsAreShort) {
  using namespace std::chrono_literals;
  for (const bool is_short : {false, true}) {
    REQUIRE_BRICKS(simulate(9, {}, [&](SimGroup& group) {
      Overwriter writer(group);
      static_cast<SimLane&>(Lane::current()).set_short_of_processors(is_short);
      writer.gate(0).seen.clear();
      writer.gate(0).before = [](std::string_view) {
        this_fiber::sleep_for(100ms);
        return Errno::ok;
      };
      parallel(std::vector<std::size_t>{0, 1, 2, 3, 4, 5, 6, 7}, [&](std::size_t block) {
        this_fiber::sleep_for(5ms * static_cast<int>(block));
        EXPECT_TRUE(writer.write({block}).empty());
        return Void{};
      });
      EXPECT_EQ(std::ranges::count(writer.gate(0).seen, Write::name), is_short ? 3 : 8);
      writer.expect_equal_replicas();
    }));
  }
}

}  // namespace
}  // namespace ashlar
