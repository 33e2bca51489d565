// Two new replicas are a majority that lacks every object. Operations must succeed during heal.
#include <filesystem>

#include "tests/unit/xlators/cluster/common/group_test.h"

namespace ashlar {
namespace {

class NewReplicasTest : public GroupTest {
 public:
  /// The client's inodes of "d" and "d/f", as a mount keeps them across a graph switch.
  struct Cached {
    InodePtr directory, file;
  };
  using Operation = std::function<void(GroupClient&, const Cached&)>;

  /// Runs the operation once for each of its requests, and lets heal work before that request.
  void with_heal_before_each_request(const Operation& operation) {
    bool has_healed = true;
    for (std::size_t request = 0; has_healed; ++request) {
      SCOPED_TRACE(fmt::format("heal runs before request {}", request));
      REQUIRE_BRICKS(simulate(
          1, {}, [&](SimGroup& group) { has_healed = run_once(group, request, operation); }));
    }
  }

 private:
  /// Returns false if the operation has ended before that request.
  static bool run_once(SimGroup& group, std::size_t request, const Operation& operation) {
    const auto [directory, file] = fill_first_brick(group);
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    settle();
    std::unique_ptr<Graph> daemon;
    bool is_delayed = false;
    std::size_t sent = 0;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*graph, brick).before = [&, brick](std::string_view) {
        if (brick == 0 && sent++ == request) {
          is_delayed = true;
          daemon = start_daemon(group);
          settle();
          is_delayed = false;
        }
        while (is_delayed && this_fiber::sleep_for(std::chrono::seconds(1)) != Wake::canceled) {
        }
        return Errno::ok;
      };
    operation(client, {client.inode(directory), client.inode(file)});
    request = SIZE_MAX;  // no daemon may start while the client stops
    settle();
    graph->stop();
    if (daemon) daemon->stop();
    return daemon != nullptr;
  }

  static std::pair<Iatt, Iatt> fill_first_brick(SimGroup& group) {
    group.stop(1);
    group.stop(2);
    const auto graph = group.start_client({{"quorum-type", "none"}});
    GroupClient client(*graph, 2);
    settle();
    const Iatt directory = client.mkdir(client.root(), "d").value().stat;
    make_file(client, client.inode(directory), "f", "content");
    const Iatt file = client.lookup(client.inode(directory), "f").value().stat;
    settle();
    graph->stop();
    group.start_all();
    EXPECT_FALSE(std::filesystem::exists(group.path(1) + "/d"));
    return {directory, file};
  }
};

template <class Reply>
void expect_success(const Result<Reply>& reply) {
  ASSERT_TRUE(reply) << describe(reply.error());
}

/// Looks up an inode of the old graph, as a mount does before it uses that inode in the new one.
void resolve(GroupClient& client, const InodePtr& inode) {
  expect_success(client.send(Lookup{.loc = Loc::of(inode)}));
}

TEST_F(NewReplicasTest, ARenameSucceedsIfHealOvertakesIt) {
  with_heal_before_each_request([](GroupClient& client, const Cached& cached) {
    expect_success(client.send(Rename{.from = Loc::of(cached.directory, "f", cached.file),
                                      .to = Loc::of(cached.directory, "g")}));
  });
}

TEST_F(NewReplicasTest, AnUnlinkSucceedsIfHealOvertakesIt) {
  with_heal_before_each_request([](GroupClient& client, const Cached& cached) {
    expect_success(client.send(Unlink{.loc = Loc::of(cached.directory, "f", cached.file)}));
  });
}

TEST_F(NewReplicasTest, ALinkSucceedsIfHealOvertakesIt) {
  with_heal_before_each_request([](GroupClient& client, const Cached& cached) {
    resolve(client, cached.file);
    expect_success(
        client.send(Link{.from = Loc::of(cached.file), .to = Loc::of(cached.directory, "g")}));
  });
}

TEST_F(NewReplicasTest, ACreateSucceedsIfHealOvertakesIt) {
  with_heal_before_each_request([](GroupClient& client, const Cached& cached) {
    expect_success(client.create(cached.directory, "g"));
  });
}

TEST_F(NewReplicasTest, AWriteSucceedsIfHealOvertakesIt) {
  with_heal_before_each_request([](GroupClient& client, const Cached& cached) {
    expect_success(client.write(Fd::anonymous(cached.file, O_RDWR), 0, "C"));
  });
}

TEST_F(NewReplicasTest, AnOpenSucceedsIfHealOvertakesIt) {
  with_heal_before_each_request([](GroupClient& client, const Cached& cached) {
    expect_success(client.send(Open{.loc = Loc::of(cached.file), .flags = O_RDWR}));
  });
}

TEST_F(NewReplicasTest, ALookupSucceedsIfHealOvertakesIt) {
  with_heal_before_each_request([](GroupClient& client, const Cached& cached) {
    resolve(client, cached.directory);
    expect_success(client.lookup(cached.directory, "f"));
  });
}

TEST_F(NewReplicasTest, AListingSucceedsIfHealOvertakesIt) {
  with_heal_before_each_request([](GroupClient& client, const Cached& cached) {
    resolve(client, cached.directory);
    const auto names = client.list(cached.directory);
    ASSERT_TRUE(names) << describe(names.error());
    EXPECT_EQ(*names, std::vector<std::string>{"f"});
  });
}

TEST_F(NewReplicasTest, AReadSucceedsIfHealOvertakesIt) {
  with_heal_before_each_request([](GroupClient& client, const Cached& cached) {
    const auto content = client.read(Fd::anonymous(cached.file, O_RDONLY));
    ASSERT_TRUE(content) << describe(content.error());
    EXPECT_EQ(*content, "content");
  });
}

}  // namespace
}  // namespace ashlar
