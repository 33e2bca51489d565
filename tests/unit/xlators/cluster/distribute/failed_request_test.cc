// Each request of an operation fails in turn. An error must never pass for an answer.
#include <functional>
#include <string>
#include <utility>

#include "tests/unit/xlators/cluster/distribute/move_test.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

class FailedRequest : public MoveTest {
 public:
  /// Runs `body` on a new volume for each request that follows its call of arm().
  void sweep(std::size_t count, const std::function<void()>& body) {
    for (number_ = 0; number_ == 0 || std::exchange(has_failed_, false); ++number_) {
      SCOPED_TRACE(fmt::format("request {}", number_));
      with(count, body);
    }
    EXPECT_TRUE(IsSkipped() || number_ > 1);
  }
  /// Affects the gated client, except for its locks.
  void arm() {
    left_ = number_;
    for (std::size_t brick = 0; brick < bricks.size(); ++brick)
      gate(brick).before = [this](std::string_view fop) {
        if (fop.ends_with("lk") || left_-- != 0) return Errno::ok;
        has_failed_ = true;
        return Errno::io;
      };
  }

 private:
  int number_ = 0, left_ = 0;
  bool has_failed_ = false;
};

/// A brick of GlusterFS returns the bytes before a bad sector, and fails the read that begins there.
TEST_F(FailedRequest, AShortReadDoesNotPassForTheEndOfTheFile) {
  for (const std::size_t count : {1, 2})
    with(count, [&] {
      PathClient user = gated_client();
      ASSERT_TRUE(user.make_file("f", "good bad"));
      for (std::size_t brick = 0; brick < count; ++brick) {
        gate(brick).on_read = [](const Read&, Read::Reply& reply) {
          reply.data = reply.data.slice(0, 4);
          reply.at_end = false;
        };
        gate(brick).on_bytes = [](std::string_view, std::uint64_t offset, std::uint64_t) {
          return offset == 4 ? Errno::io : Errno::ok;
        };
      }
      const Result<std::string> content = user.content("f");
      EXPECT_TRUE(!content && content.error() == Errno::io) << count;
    });
}

TEST_F(FailedRequest, ADirectoryWithOneCopyIsNotReportedAsMissing) {
  sweep(2, [&] {
    ASSERT_TRUE(client({0}).mkdir("d"));
    PathClient user = gated_client();
    arm();
    const auto found = user.stat("d");
    EXPECT_TRUE(found || found.error() == Errno::io);
  });
}

TEST_F(FailedRequest, ALockIsGrantedOnlyWhereTheFileIs) {
  sweep(2, [&] {
    PathClient user = gated_client(), other = client();
    const File file = make(other, "content");
    const FdPtr fd = open(user, file.name);
    ASSERT_TRUE(move(other, graph_of_last_client(), file.name));
    arm();
    const bool is_granted = user.lock(fd, Flock::write).has_value();
    EXPECT_NE(other.lock(open(other, file.name), Flock::write, LockCmd::setlk).has_value(),
              is_granted);
  });
}

TEST_F(FailedRequest, AChmodDoesNotMakeBothEndsOfAMigrationTheFile) {
  sweep(2, [&] {
    PathClient maker = client();
    const File file = make(maker, "");
    mark(file.source, file, "s 0640", "vol-client-1");
    mark(file.target, file, "t 0640 0", "vol-client-0");
    PathClient user = gated_client();
    const Loc loc = Loc::of(user.inode(user.stat(file.name).value()));
    arm();
    if (!user.send(Setattr{.loc = loc, .stbuf = {.mode = 0600}, .valid = setattr_valid::mode}))
      return;
    EXPECT_FALSE(is_data_on(file.source, file.name));
  });
}

TEST_F(FailedRequest, TheLeftoverOfAFailedCreateDoesNotGetTheName) {
  sweep(3, [&] {
    PathClient maker = client(), user = gated_client();
    const File file = make(maker, "content");
    Mknod leftover{.loc = Loc::of(user.root(), file.name), .mode = S_IFREG | 0644};
    leftover.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
    ASSERT_TRUE(send_to_brick(2, leftover));
    arm();
    (void)move(user, graph_of_last_client(), file.name);  // it may fail
    EXPECT_EQ(client().stat(file.name).value().gfid, file.gfid);
  });
}

TEST_F(FailedRequest, ARebalanceHidesNoFileThatStays) {
  sweep(2, [&] {
    PathClient small = client({0});
    ASSERT_TRUE(small.make_file("a", "x"));
    for (const char* name : {"b", "c", "d"}) ASSERT_TRUE(small.link("a", name));
    gated_client();
    auto& distribute = static_cast<Distribute&>(*graph_of_last_client().find(dht));
    OptionMap options = dht_options;
    options.insert({{"rebalance-cmd", "5"}, {"commit-hash", "4242"}});
    ASSERT_TRUE(distribute.reconfigure(options));
    arm();
    Rebalance(distribute.rebalance_parts(), Rebalance::Command::start_force).run();
    PathClient fresh = client();
    EXPECT_FALSE(fresh.stat("none"));
    for (const char* name : {"a", "b", "c", "d"}) EXPECT_TRUE(fresh.stat(name)) << name;
  });
}

}  // namespace
}  // namespace ashlar::distribute
