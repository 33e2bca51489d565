// Two new replicas are a majority that lacks every object. Operations must succeed during heal.
#include <filesystem>

#include "tests/unit/xlators/cluster/common/group_test.h"

namespace ashlar {
namespace {

class NewReplicasTest : public GroupTest {
 public:
  /// The client's inodes of "top/d" and "top/d/f", as a mount keeps them across a graph switch.
  struct Cached {
    InodePtr directory, file;
  };
  using Operation = std::function<void(GroupClient&, const Cached&)>;

  /// Runs the operation in every order with heal, and with a rename of the directory above.
  void in_every_order(const Operation& operation) {
    for_each_request("heal overtakes the operation", [&](SimGroup& group, std::size_t request) {
      return interrupt_operation(group, request, operation, start_daemon);
    });
    for_each_request("a rename overtakes the operation", [&](SimGroup& group, std::size_t request) {
      return interrupt_operation(group, request, operation, rename_top);
    });
    for_each_request("the operation overtakes heal", [&](SimGroup& group, std::size_t request) {
      return interrupt_heal(group, request, operation);
    });
  }

 private:
  using Rival = std::function<std::unique_ptr<Graph>(SimGroup&)>;

  /// `run` returns false if there is no such request.
  void for_each_request(const char* order, const std::function<bool(SimGroup&, std::size_t)>& run) {
    bool has_more = true;
    for (std::size_t request = 0; has_more && !HasFailure(); ++request) {
      SCOPED_TRACE(fmt::format("{} before request {}", order, request));
      REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) { has_more = run(group, request); }));
    }
  }

  static std::unique_ptr<Graph> rename_top(SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 3);
    settle();
    const InodePtr top = client.inode(client.lookup(client.root(), "top").value().stat);
    EXPECT_TRUE(client.send(
        Rename{.from = Loc::of(client.root(), "top", top), .to = Loc::of(client.root(), "moved")}));
    return graph;
  }

  /// The rival starts before a request of the operation, which goes on when the rival has finished
  /// or has to wait for a lock.
  static bool interrupt_operation(SimGroup& group, std::size_t request, const Operation& operation,
                                  const Rival& start_rival) {
    const auto [directory, file] = fill_first_brick(group);
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    settle();
    std::unique_ptr<Graph> rival;
    Nursery rivals;
    bool is_delayed = false;
    std::size_t sent = 0;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*graph, brick).before = [&, brick](std::string_view) {
        if (brick == 0 && sent++ == request) {
          is_delayed = true;
          rivals.spawn([&] { rival = start_rival(group); });
          this_fiber::sleep_for(std::chrono::seconds(10));
          is_delayed = false;
        }
        while (is_delayed && this_fiber::sleep_for(std::chrono::seconds(1)) != Wake::canceled) {
        }
        return Errno::ok;
      };
    operation(client, {client.inode(directory), client.inode(file)});
    request = SIZE_MAX;  // no rival may start while the client stops
    settle();
    rivals.join();
    graph->stop();
    if (rival) rival->stop();
    return rival != nullptr;
  }

  /// Heal pauses for a second before one of its requests to the last brick, and the operation
  /// starts then.
  static bool interrupt_heal(SimGroup& group, std::size_t request, const Operation& operation) {
    const auto [directory, file] = fill_first_brick(group);
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    settle();
    const auto daemon = start_daemon(group);
    Nursery operations;
    bool has_started = false;
    std::size_t sent = 0;
    const Cached cached{client.inode(directory), client.inode(file)};
    SimGroup::gate(*daemon, group.size() - 1).before = [&](std::string_view fop) {
      if (fop != Mkdir::name && fop != Mknod::name && fop != Entrylk::name) return Errno::ok;
      if (sent++ == request) {
        has_started = true;
        operations.spawn([&] { operation(client, cached); });
        this_fiber::sleep_for(std::chrono::seconds(1));
      }
      return Errno::ok;
    };
    settle();
    request = SIZE_MAX;
    operations.join();
    settle();
    graph->stop();
    daemon->stop();
    return has_started;
  }

  static std::pair<Iatt, Iatt> fill_first_brick(SimGroup& group) {
    group.stop(1);
    group.stop(2);
    const auto graph = group.start_client({{"quorum-type", "none"}});
    GroupClient client(*graph, 2);
    settle();
    const Iatt top = client.mkdir(client.root(), "top").value().stat;
    const Iatt directory = client.mkdir(client.inode(top), "d").value().stat;
    make_file(client, client.inode(directory), "f", "content");
    const Iatt file = client.lookup(client.inode(directory), "f").value().stat;
    settle();
    graph->stop();
    group.start_all();
    EXPECT_FALSE(std::filesystem::exists(group.path(1) + "/top"));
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

TEST_F(NewReplicasTest, ARenameSucceedsDuringHeal) {
  in_every_order([](GroupClient& client, const Cached& cached) {
    expect_success(client.send(Rename{.from = Loc::of(cached.directory, "f", cached.file),
                                      .to = Loc::of(cached.directory, "g")}));
  });
}

TEST_F(NewReplicasTest, AnUnlinkSucceedsDuringHeal) {
  in_every_order([](GroupClient& client, const Cached& cached) {
    expect_success(client.send(Unlink{.loc = Loc::of(cached.directory, "f", cached.file)}));
  });
}

TEST_F(NewReplicasTest, ALinkSucceedsDuringHeal) {
  in_every_order([](GroupClient& client, const Cached& cached) {
    resolve(client, cached.file);
    expect_success(
        client.send(Link{.from = Loc::of(cached.file), .to = Loc::of(cached.directory, "g")}));
  });
}

TEST_F(NewReplicasTest, ACreateSucceedsDuringHeal) {
  in_every_order([](GroupClient& client, const Cached& cached) {
    expect_success(client.create(cached.directory, "g"));
  });
}

TEST_F(NewReplicasTest, AWriteSucceedsDuringHeal) {
  in_every_order([](GroupClient& client, const Cached& cached) {
    expect_success(client.write(Fd::anonymous(cached.file, O_RDWR), 0, "C"));
  });
}

TEST_F(NewReplicasTest, AnOpenSucceedsDuringHeal) {
  in_every_order([](GroupClient& client, const Cached& cached) {
    expect_success(client.send(Open{.loc = Loc::of(cached.file), .flags = O_RDWR}));
  });
}

TEST_F(NewReplicasTest, ALookupSucceedsDuringHeal) {
  in_every_order([](GroupClient& client, const Cached& cached) {
    resolve(client, cached.directory);
    expect_success(client.lookup(cached.directory, "f"));
  });
}

TEST_F(NewReplicasTest, AListingSucceedsDuringHeal) {
  in_every_order([](GroupClient& client, const Cached& cached) {
    resolve(client, cached.directory);
    const auto names = client.list(cached.directory);
    ASSERT_TRUE(names) << describe(names.error());
    EXPECT_EQ(*names, std::vector<std::string>{"f"});
  });
}

TEST_F(NewReplicasTest, AReadSucceedsDuringHeal) {
  in_every_order([](GroupClient& client, const Cached& cached) {
    const auto content = client.read(Fd::anonymous(cached.file, O_RDONLY));
    ASSERT_TRUE(content) << describe(content.error());
    EXPECT_EQ(*content, "content");
  });
}

}  // namespace
}  // namespace ashlar
