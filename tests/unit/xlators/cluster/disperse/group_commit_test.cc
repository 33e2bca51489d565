// Group commit: which writes share a request, and what happens when that request fails.
#include <fcntl.h>

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"
#include "tests/unit/xlators/grouped_write.h"

namespace ashlar::group_commit {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t brick_count = 6, stripe_bytes = 2048, file_bytes = 64 * stripe_bytes;
const SimGroup::Plan four_and_two{.bricks = brick_count, .redundancy = 2, .has_times = true};

std::string noise(std::size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(Lane::current().random());
  return bytes;
}

/// Writes of `size` bytes at `shift` in every third stripe.
WriteParts scattered(std::size_t count, std::size_t size = 2 * stripe_bytes,
                     std::size_t shift = 0) {
  WriteParts parts;
  for (std::size_t i = 0; i < count; ++i) parts[3 * i * stripe_bytes + shift] = noise(size);
  return parts;
}

/// One client with an open file, whose lock it holds.
struct Scene {
  explicit Scene(SimGroup& bricks)
      : group(bricks), graph(group.start_client({{"background-heals", "0"}})), client(*graph, 1) {
    this_fiber::sleep_for(1s);
    make_file(client, "f", content);
    fd = open_file(client, "f");
    EXPECT_TRUE(client.write(fd, 0, content));
    for (std::size_t brick = 0; brick < brick_count; ++brick) gate(brick).seen.clear();
  }
  Scene(const Scene&) = delete;
  Scene& operator=(const Scene&) = delete;
  ~Scene() {
    fd = {};
    graph->stop();
  }

  Gate& gate(std::size_t brick) { return SimGroup::gate(*graph, brick); }
  /// The requests with this name that the last brick has got.
  std::ptrdiff_t count(const char* name) {
    return std::ranges::count(gate(brick_count - 1).seen, name);
  }
  /// Sends the writes while an fsync is under way, so that they all wait. `adapt` may change each
  /// of them, and gets its number.
  std::vector<Result<Write::Reply>> send(
      const WriteParts& parts,
      const std::function<void(std::size_t, Call&, Write&)>& adapt = [](auto, auto&, auto&) {}) {
    Nursery syncing;
    const std::ptrdiff_t syncs = count("fsync");
    syncing.spawn([&] { EXPECT_TRUE(client.send(Fsync{.fd = fd, .datasync = true})); });
    while (count("fsync") == syncs) this_fiber::sleep_for(1us);
    auto replies = parallel(parts, [&](const WriteParts::value_type& part) {
      Call call{.pid = 1, .lk_owner = LkOwner::from_number(1)};
      Write op{.fd = fd, .offset = part.first, .data = Payload(IoBuf::copy_of(part.second))};
      adapt(std::distance(parts.begin(), parts.find(part.first)), call, op);
      return graph->top().fop(call, op);
    });
    syncing.join();
    return replies;
  }
  /// As send(), and expects that all succeed.
  template <class... Adapt>
  void write(const WriteParts& parts, Adapt... adapt) {
    for (const auto& reply : send(parts, adapt...)) EXPECT_TRUE(reply) << describe(reply.error());
    content = with_parts(content, parts);
  }
  bool has_content() { return client.read(fd, 0, 8 << 20) == content; }

  SimGroup& group;
  std::unique_ptr<Graph> graph;
  GroupClient client;
  std::string content = noise(file_bytes);
  FdPtr fd;
};

Result<std::string> read_anew(SimGroup& group) {
  auto graph = group.start_client({{"background-heals", "0"}});
  GroupClient client(*graph, 2);
  this_fiber::sleep_for(1s);
  Result<std::string> content = client.content("f");
  graph->stop();
  return content;
}

class GroupCommitTest : public GroupTest {
 public:
  void with_scene(const std::function<void(Scene&)>& body) {
    REQUIRE_BRICKS(simulate(1, four_and_two, [&](SimGroup& group) {
      Scene scene(group);
      body(scene);
    }));
  }
};

/// Each request writes one xattr, the version.
TEST_F(GroupCommitTest, SixteenWritersNeedLessThanOneRequestForEachWrite) {
  with_scene([](Scene& scene) {
    constexpr std::ptrdiff_t rounds = 10, writers = 16;
    parallel(scattered(writers), [&](const WriteParts::value_type& part) {
      this_fiber::sleep_for(Nanos(Lane::current().random() % 1'000'000));
      for (std::ptrdiff_t round = 0; round < rounds; ++round) {
        const std::string bytes = noise(part.second.size());
        EXPECT_TRUE(scene.client.write(scene.fd, part.first, bytes));
        scene.content.replace(part.first, bytes.size(), bytes);
      }
      return Void{};
    });
    EXPECT_LE(scene.count("write") * std::ptrdiff_t{brick_count}, rounds * writers);
    EXPECT_TRUE(scene.has_content());
  });
}

TEST_F(GroupCommitTest, PartialStripesAreMergedAndTheFileGrows) {
  with_scene([](Scene& scene) {
    const WriteParts parts = scattered(30, 3000, 100);
    scene.write(parts);
    EXPECT_LT(scene.count("write"), 10);
    EXPECT_GT(scene.content.size(), file_bytes);
    EXPECT_TRUE(scene.has_content());
  });
}

TEST_F(GroupCommitTest, OnlyOneReplyShowsTheGrowth) {
  with_scene([](Scene& scene) {
    std::uint64_t bytes = 0, blocks = 0;
    const auto before = scene.client.send(Fstat{.fd = scene.fd});
    for (const auto& reply : scene.send(scattered(8, 2 * stripe_bytes, file_bytes))) {
      ASSERT_TRUE(reply);
      bytes += reply->poststat.size - reply->prestat.size;
      blocks += reply->poststat.blocks - reply->prestat.blocks;
    }
    EXPECT_EQ(scene.count("write"), 1);
    const auto after = scene.client.send(Fstat{.fd = scene.fd});
    EXPECT_EQ(bytes, after->stat.size - before->stat.size);
    EXPECT_EQ(blocks, after->stat.blocks - before->stat.blocks);
  });
}

TEST_F(GroupCommitTest, WritesToOneStripeAndAppendsGoOneAtATime) {
  with_scene([](Scene& scene) {
    scene.write({{0, "first"}, {100, "second"}, {200, "third"}});
    EXPECT_EQ(scene.count("write"), 3);
    const FdPtr appending =
        scene.client.send(Open{.loc = Loc::of(scene.fd->inode()), .flags = O_RDWR | O_APPEND})->fd;
    const std::string line = noise(stripe_bytes);
    const WriteParts lines = {{0, line}, {stripe_bytes, line}, {2 * stripe_bytes, line}};
    scene.send(lines, [&](std::size_t, Call&, Write& op) { op.fd = appending; });
    EXPECT_EQ(scene.count("write"), 6);
    scene.content += line + line + line;
    EXPECT_TRUE(scene.has_content());
  });
}

TEST_F(GroupCommitTest, OnlyWritesOfOneCallerAndDescriptorShareARequest) {
  with_scene([](Scene& scene) {
    const FdPtr other = open_file(scene.client, "f");
    const auto requests_if = [&](const std::function<void(Call&, Write&)>& differ) {
      const std::ptrdiff_t before = scene.count("write");
      scene.write(scattered(8), [&](std::size_t number, Call& call, Write& op) {
        if (number % 2 == 1) differ(call, op);
      });
      return scene.count("write") - before;
    };
    EXPECT_EQ(requests_if([](Call& call, Write&) { call.pid = 2; }), 1) << "another thread";
    EXPECT_EQ(requests_if([](Call& call, Write&) { call.pid = pids::rebalance; }), 2);
    EXPECT_EQ(requests_if([](Call& call, Write&) { call.uid = 7; }), 2);
    EXPECT_EQ(requests_if([](Call& call, Write&) { call.gid = 7; }), 2);
    EXPECT_EQ(requests_if([](Call& call, Write&) { call.lk_owner = {}; }), 2);
    EXPECT_EQ(requests_if([](Call&, Write& op) { op.flag = O_DSYNC; }), 2);
    EXPECT_EQ(requests_if([&](Call&, Write& op) { op.fd = other; }), 2);
    const auto as_shard = [](Call&, Write& op) { op.fd = Fd::anonymous(op.fd->inode(), O_RDWR); };
    EXPECT_EQ(requests_if(as_shard), 2);
    EXPECT_TRUE(scene.has_content());
  });
}

TEST_F(GroupCommitTest, SynchronousWritesShareASyncAndItsFailure) {
  with_scene([](Scene& scene) {
    const auto synchronous = [](std::size_t, Call&, Write& op) { op.flag = O_SYNC; };
    scene.write(scattered(8), synchronous);
    EXPECT_EQ(scene.count("write"), 1);
    EXPECT_EQ(scene.count("fsync"), 2) << "one before the group, and one after it";
    for (std::size_t brick = 0; brick < 3; ++brick)
      scene.gate(brick).before = [&](std::string_view name) {
        return name == "fsync" && scene.count("write") > 1 ? Errno::io : Errno::ok;
      };
    for (const auto& reply : scene.send(scattered(8), synchronous)) EXPECT_FALSE(reply);
  });
}

TEST_F(GroupCommitTest, AGroupHasLimits) {
  with_scene([](Scene& scene) {
    scene.write(scattered(write_ranges::count_max + 1));
    EXPECT_EQ(scene.count("write"), 2);
    EXPECT_TRUE(scene.has_content());
  });
}

TEST_F(GroupCommitTest, ABrickOfAnEarlierReleaseGetsSingleWrites) {
  with_scene([](Scene& scene) {
    scene.gate(2).on_reply = [](Dict& xdata) {
      xdata.erase(write_ranges::supported);
      xdata.erase(std::string(compound_keys::along).append(write_ranges::supported.text));
    };
    settle();
    scene.group.stop(2);
    scene.group.start(2);
    settle();
    scene.write(scattered(8));
    EXPECT_EQ(scene.count("write"), 8);
    EXPECT_TRUE(scene.has_content());
  });
}

TEST_F(GroupCommitTest, TheOptionParallelWritesTurnsGroupsOff) {
  SimGroup::Plan plan = four_and_two;
  plan.options = {{"parallel-writes", "off"}};
  REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
    Scene scene(group);
    scene.write(scattered(8));
    EXPECT_EQ(scene.count("write"), 8);
    EXPECT_TRUE(scene.has_content());
  }));
}

TEST_F(GroupCommitTest, BricksThatFailAGroupAreHealed) {
  with_scene([](Scene& scene) {
    scene.gate(0).on_bytes = [](auto, auto, auto) { return Errno::nospc; };
    scene.gate(1).on_bytes = [](auto, auto, auto) { return Errno::io; };
    scene.write(scattered(8));
    EXPECT_EQ(scene.count("write"), 1);
    heal_all(scene.group);
    scene.group.stop(4);
    scene.group.stop(5);
    EXPECT_TRUE(read_anew(scene.group) == scene.content);
  });
}

/// The bricks lose their unsynced data when their sync fails, and the client learns of that later.
TEST_F(GroupCommitTest, OldBytesFromABrickWhoseSyncFailsAreNotWrittenBack) {
  with_scene([](Scene& scene) {
    for (const std::size_t brick : {0, 3}) {  // each read uses one of them
      scene.gate(brick).before = [](std::string_view name) {
        if (name != "fsync") return Errno::ok;
        this_fiber::sleep_for(100ms);
        return Errno::io;
      };
      scene.gate(brick).on_read = [](const Read& op, Read::Reply& reply) {
        reply.data = Payload(IoBuf::copy_of(std::string(op.size, '\0')));
      };
    }
    scene.write(scattered(4, 100, 50));
    EXPECT_TRUE(read_anew(scene.group) == scene.content);
  });
}

TEST_F(GroupCommitTest, ABrickThatIsBeingHealedGetsTheGroups) {
  SimGroup::Plan plan = four_and_two;
  plan.options = {{"ashlar.heal-at-once", "off"}};
  REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
    Scene scene(group);
    group.stop(0);
    scene.write({{0, noise(file_bytes)}});
    group.start(0);
    settle();
    auto daemon = start_daemon(group);
    SimGroup::gate(*daemon, 0).before = [](std::string_view name) {
      return name == "write" ? Errno::io : Errno::ok;  // the heal begins, but does not finish
    };
    settle();
    daemon->stop();
    int groups = 0;
    scene.gate(0).on_xdata = [&](Dict& xdata) {
      groups += xdata.contains(write_ranges::list) && !xdata.contains(disperse_keys::write_base);
    };
    int all_groups = 0;
    scene.gate(1).on_xdata = [&](Dict& xdata) { all_groups += xdata.contains(write_ranges::list); };
    scene.write(scattered(8));
    EXPECT_GT(all_groups, 0);
    EXPECT_EQ(groups, all_groups);
    settle();
    heal_all(group);
    group.stop(4);
    group.stop(5);
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

TEST_F(GroupCommitTest, AWriteThatTheBricksRefuseDoesNotFailTheOthers) {
  with_scene([](Scene& scene) {
    WriteParts parts = scattered(4);
    const std::string after = with_parts(scene.content, parts);
    parts[file_bytes] = noise(stripe_bytes);
    for (std::size_t brick = 0; brick < 3; ++brick)
      scene.gate(brick).on_bytes = [](auto name, std::uint64_t offset, std::uint64_t size) {
        const bool is_group = size > 2 * 512, extends = offset >= file_bytes / 4;
        return name == "write" && (is_group || extends) ? Errno::nospc : Errno::ok;
      };
    const auto replies = scene.send(parts);
    for (std::size_t i = 0; i < 4; ++i) EXPECT_TRUE(replies[i]) << i;
    EXPECT_EQ(replies.back().error().code, Errno::nospc);
    EXPECT_EQ(scene.count("write"), 1 + 5);
    EXPECT_TRUE(read_anew(scene.group) == after);
  });
}

TEST_F(GroupCommitTest, TheGroupOfADeadClientStaysOrGoesAsAWhole) {
  for (std::size_t reached = 1; reached < brick_count; ++reached)
    with_scene([&](Scene& scene) {
      bool is_dead = false;
      for (std::size_t brick = 0; brick < brick_count; ++brick)
        scene.gate(brick).before = [&, brick](std::string_view name) {
          is_dead |= name == "write";
          return !is_dead || (name == "write" && brick < reached) ? Errno::ok : Errno::notconn;
        };
      const WriteParts parts = scattered(25);
      scene.send(parts);
      EXPECT_EQ(scene.count("write"), 1);
      for (std::size_t brick = 0; brick < brick_count; ++brick) {
        scene.gate(brick).before = [](auto) { return Errno::notconn; };
        scene.group.stop(brick);
      }
      scene.group.start_all();
      const std::string expected = reached >= 4 ? with_parts(scene.content, parts) : scene.content;
      EXPECT_TRUE(read_anew(scene.group) == expected) << reached;
    });
}

/// Two bricks are behind, and a third is lost during the version bump of a setattr.
TEST_F(GroupCommitTest, AQueuedWriteDoesNotFollowAVersionBumpThatIsInDoubt) {
  with_scene([](Scene& scene) {
    scene.group.stop(0);
    scene.group.stop(1);
    settle();
    scene.write({{0, noise(stripe_bytes)}});
    bool is_lost = false;
    scene.gate(2).before = [&](std::string_view name) {
      if (is_lost) return Errno::notconn;
      const bool is_bump = name.ends_with("xattrop");
      is_lost = is_bump;
      this_fiber::sleep_for(is_bump ? 100ms : 10ms);
      return is_bump ? Errno::notconn : Errno::ok;
    };
    Nursery other;
    other.spawn([&] {
      this_fiber::sleep_for(5ms);
      EXPECT_FALSE(scene.client.send(
          Fsetattr{.fd = scene.fd, .stbuf = {.mode = 0600}, .valid = setattr_valid::mode}));
    });
    for (const auto& reply : scene.send(scattered(2))) EXPECT_FALSE(reply);
    other.join();
    settle();
    scene.group.stop(2);
    scene.gate(2).before = {};
    scene.group.start_all();
    const Result<std::string> content = read_anew(scene.group);
    ASSERT_TRUE(content) << describe(content.error());
    EXPECT_TRUE(*content == scene.content);
  });
}

/// As above, but the third brick also misses a truncation, which then wants to leave it behind.
TEST_F(GroupCommitTest, AVersionBumpDoesNotFollowOneThatIsInDoubt) {
  with_scene([](Scene& scene) {
    scene.group.stop(0);
    scene.group.stop(1);
    settle();
    scene.write({{0, noise(stripe_bytes)}});
    bool is_lost = false;
    scene.gate(2).before = [&](std::string_view name) {
      is_lost |= name == "ftruncate";
      if (name == "ftruncate") {
        EXPECT_FALSE(scene.client.send(
            Fsetattr{.fd = scene.fd, .stbuf = {.mode = 0600}, .valid = setattr_valid::mode}));
      }
      return is_lost ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(scene.client.send(Ftruncate{.fd = scene.fd, .offset = file_bytes}));
    EXPECT_TRUE(is_lost);
    settle();
    scene.group.stop(2);
    scene.gate(2).before = {};
    scene.group.start_all();
    const Result<std::string> content = read_anew(scene.group);
    ASSERT_TRUE(content) << describe(content.error());
    EXPECT_TRUE(*content == scene.content);
  });
}

TEST_F(GroupCommitTest, FsyncReportsThatTooManyFragmentsWereTorn) {
  with_scene([](Scene& scene) {
    for (std::size_t brick = 0; brick < 3; ++brick) {
      scene.gate(brick).on_bytes = [](auto, auto, auto) { return Errno::io; };
      scene.gate(brick).on_reply = [](Dict& xdata) {
        xdata.set_int(write_ranges::not_restored, 1);
      };
    }
    for (const auto& reply : scene.send(scattered(4))) EXPECT_FALSE(reply);
    EXPECT_EQ(scene.count("write"), 1) << "the torn fragments are not written again";
    EXPECT_FALSE(scene.client.send(Fsync{.fd = scene.fd}));
  });
}

}  // namespace
}  // namespace ashlar::group_commit
