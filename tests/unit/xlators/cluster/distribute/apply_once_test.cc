// Appends and additions take effect exactly once, although their file migrates.
#include <fcntl.h>

#include <chrono>
#include <functional>
#include <string>

#include "protocol/encoding/big_endian.h"
#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/distribute/move_test.h"

namespace ashlar::distribute {
namespace {

class ApplyOnce : public MoveTest {
 public:
  /// Runs `body` on a volume of two plain, two replicated and two dispersed subvolumes.
  void on_each_layout(const std::function<void()>& body) {
    for (const std::string type : {"", "cluster/replicate", "cluster/disperse"}) {
      SCOPED_TRACE(type);
      replicas = type.empty() ? 1 : 3;
      if (!type.empty()) group_type = type;
      if (type == "cluster/disperse") group_options = {{"redundancy", "1"}};
      with(2 * replicas, body);
    }
  }
  static FdPtr open_log(PathClient& user, const File& file) {
    const Loc loc = Loc::of(user.inode(user.stat(file.name).value()));
    return user.send(Open{.loc = loc, .flags = O_WRONLY | O_APPEND}).value().fd;
  }
  static Result<DictReply> add(PathClient& user, const FdPtr& fd, std::uint64_t amount) {
    Fxattrop op{.fd = fd, .flags = XattropFlags::add64};
    op.dict.set_bytes(DictKey("user.count"), to_big_endian(amount));
    return user.send(op);
  }
  /// The gated client finds bricks of GlusterFS.
  void pretend_older_bricks() {
    for (std::size_t brick = 0; brick < bricks.size(); ++brick) {
      gate(brick).on_xdata = [](Dict& xdata) { xdata.erase(linkto_writes::not_if_migrating); };
      gate(brick).before = [](std::string_view fop) {
        return fop == Ipc::name ? Errno::opnotsupp : Errno::ok;
      };
    }
  }
  void cut_source() {
    for (std::size_t brick = 0; brick < replicas; ++brick)
      network->cut("host" + std::to_string(brick) + "@gated");
  }

  /// Two clients append equal records, and add to a counter, for as long as the file migrates.
  void race(PathClient& one, PathClient& two, PathClient& mover, Graph& graph, Nanos delay) {
    const File file = make(one, "old", 0, replicas);
    std::uint64_t rounds = 0;
    bool is_over = false;
    Nursery writers;
    for (PathClient* user : {&one, &two})
      writers.spawn([&, user] {
        for (const FdPtr fd = open_log(*user, file); !is_over; ++rounds) {
          const auto written = user->write(fd, 0, "line");
          ASSERT_TRUE(written) << describe(written.error());
          const auto added = add(*user, fd, 1);
          ASSERT_TRUE(added) << describe(added.error());
        }
      });
    this_fiber::sleep_for(delay);
    const auto moved = move(mover, graph, file.name);
    is_over = true;
    writers.join();
    ASSERT_TRUE(moved) << describe(moved.error());
    EXPECT_TRUE(is_data_on(replicas, file.name));
    std::string expected = file.content;
    for (std::uint64_t i = 0; i < rounds; ++i) expected += "line";
    const std::string found = read_all(mover, file.name).value_or("");
    EXPECT_EQ(found.size(), expected.size());
    EXPECT_TRUE(found == expected);
    const auto sum = add(mover, open_log(mover, file), 0);
    EXPECT_EQ(from_big_endian(sum.value().dict.get_bytes("user.count").value_or("")), rounds);
  }
};

TEST_F(ApplyOnce, WhileTheFileMigrates) {
  for (const bool is_older : {false, true}) {
    group_options = {};
    on_each_layout([&] {
      PathClient one = gated_client(), two = client(), mover = client();
      if (is_older) pretend_older_bricks();
      for (int moment = 0; moment < 5 && !HasFailure(); ++moment)
        race(one, two, mover, graph_of_last_client(), moment * std::chrono::microseconds(730));
    });
  }
}

TEST_F(ApplyOnce, TheRequestLogIsFinalAlthoughTheFileHasMigrated) {
  with(2, [&] {
    PathClient user = gated_client(), holder = client(), mover = client();
    int resolved = 0;
    for (int moment = 0; moment < 30; ++moment) {
      const File file = make(user, "first");
      const FdPtr fd = open_log(user, file), held = open_log(holder, file);
      ASSERT_TRUE(user.write(fd, 0, " second"));
      bool is_waiting = true;
      Nursery fault;
      fault.spawn([&] {
        this_fiber::sleep_for(moment * std::chrono::microseconds(20));
        const bool is_applied = std::filesystem::file_size(on_brick(0, file.name)) > 12;
        resolved += is_applied && is_waiting;
        cut_source();
        EXPECT_TRUE(move(mover, graph_of_last_client(), file.name));
      });
      const bool is_acknowledged = user.write(fd, 0, " third").has_value();
      is_waiting = false;
      fault.join();
      this_fiber::sleep_for(std::chrono::seconds(1));
      const std::string found = mover.content(file.name).value_or("");
      EXPECT_TRUE(found == "first second third" || (!is_acknowledged && found == "first second"))
          << found;
    }
    EXPECT_GT(resolved, 0) << "no reply was lost";
  });
}

TEST_F(ApplyOnce, ARequestWhoseRepliesAreLostIsNotRepeatedOnTheTarget) {
  on_each_layout([&] {
    PathClient user = gated_client(), mover = client();
    const File file = make(user, "first", 0, replicas);
    const FdPtr fd = open_log(user, file);
    std::size_t arrived = 0;
    for (std::size_t brick = 0; brick < replicas; ++brick)
      gate(brick).after = [&](std::string_view fop) {
        if (fop != Write::name || arrived == replicas) return Errno::ok;
        if (++arrived == replicas) {
          cut_source();
          EXPECT_TRUE(move(mover, graph_of_last_client(), file.name));
        }
        this_fiber::sleep_for(std::chrono::seconds(10));
        return Errno::notconn;
      };
    EXPECT_FALSE(user.write(fd, 0, " second"));
    EXPECT_EQ(mover.content(file.name).value_or(""), "first second");
  });
}

}  // namespace
}  // namespace ashlar::distribute
