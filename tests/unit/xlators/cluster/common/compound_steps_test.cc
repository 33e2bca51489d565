// Locks and attributes that travel with other requests: races, failures and older bricks.
#include <sys/stat.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "protocol/compound_keys.h"
#include "tests/unit/xlators/cluster/common/archiver.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// The parameter is the redundancy of a dispersed set of three bricks, or 0 for replica 3.
class CompoundStepsTest : public GroupTest, public testing::WithParamInterface<std::size_t> {
 public:
  /// `one` and `two` are different clients.
  void with_clients(const std::function<void(SimGroup&, Archiver& one, Archiver& two)>& body) {
    REQUIRE_BRICKS(simulate(1, with_new_files({.redundancy = GetParam()}), [&](SimGroup& group) {
      auto first = group.start_client(), second = group.start_client();
      Archiver one(*first, 1), two(*second, 2);
      one.warm_up();
      body(group, one, two);
      first->stop();
      second->stop();
    }));
  }
  static struct stat stored(const SimGroup& group, std::size_t brick, const std::string& name) {
    struct stat st{};
    EXPECT_EQ(::stat((group.path(brick) + "/" + name).c_str(), &st), 0) << name;
    return st;
  }
  static bool are_equal(const SimGroup& group, const std::string& name) {
    std::set<std::tuple<mode_t, uid_t, off_t>> seen;
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      const struct stat st = stored(group, brick, name);
      seen.emplace(st.st_mode, st.st_uid, st.st_size);
    }
    return seen.size() == 1;
  }
  static void expect_clean(SimGroup& group) {
    settle();
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << brick;
      EXPECT_EQ(group.locks(brick), 0u) << brick;
    }
  }
  static InodePtr inode_of(Archiver& client, const std::string& name) {
    return client.inode(client.lookup(name).value().stat);
  }
  /// Takes or releases the lock for a change of attributes, on the first brick only.
  static void lock_first_brick(SimGroup& group, Archiver& client, const InodePtr& file,
                               std::uint32_t type) {
    Inodelk op{.loc = Loc::of(file),
               .volume = group.is_dispersed() ? "vol-disperse-0" : "vol-replicate-0",
               .flock = {.type = type}};
    if (!group.is_dispersed()) op.flock.start = std::numeric_limits<std::int64_t>::max() - 1;
    Call call{.lk_owner = LkOwner::from_number(9)};
    ASSERT_TRUE(SimGroup::gate(client.graph(), 0).fop(call, op));
  }
  static void fail_on(Archiver& client, std::size_t brick, std::string_view fop, Errno code) {
    SimGroup::gate(client.graph(), brick).before = [fop, code](std::string_view name) {
      return fop.empty() || name == fop ? code : Errno::ok;
    };
  }
};

INSTANTIATE_TEST_SUITE_P(ReplicatedAndDispersed, CompoundStepsTest, testing::Values(0, 1));

TEST_P(CompoundStepsTest, RacingChangesOfModeEndAlikeWithoutHeal) {
  with_clients([](SimGroup& group, Archiver& one, Archiver& two) {
    const InodePtr for_one = inode_of(one, "w1"), for_two = inode_of(two, "w1");
    for (int round = 0; round < 10; ++round) {
      Nursery both;
      both.spawn([&] { EXPECT_TRUE(one.chmod(for_one, 0600)); });
      both.spawn([&] { EXPECT_TRUE(two.chmod(for_two, 0666)); });
      both.join();
      EXPECT_TRUE(are_equal(group, "w1")) << round;
      expect_clean(group);
    }
  });
}

TEST_P(CompoundStepsTest, AChangeOnSomeBricksIsCompletedOrHealed) {
  enum Outcome : std::uint8_t { completes, client_dies, repetition_fails };
  for (const Outcome outcome : {completes, client_dies, repetition_fails})
    with_clients([outcome](SimGroup& group, Archiver& one, Archiver& two) {
      SCOPED_TRACE(static_cast<int>(outcome));
      const InodePtr file = inode_of(one, "w1"), same = inode_of(two, "w1");
      this_fiber::sleep_for(1s);
      lock_first_brick(group, two, same, Flock::write);
      Nursery changing;
      changing.spawn([&] { EXPECT_EQ(one.chmod(file, 0600).has_value(), outcome == completes); });
      this_fiber::sleep_for(100ms);
      EXPECT_FALSE(are_equal(group, "w1"));
      for (std::size_t brick = 0; brick < 3; ++brick) {
        if (outcome == repetition_fails) fail_on(one, brick, "setattr", Errno::perm);
        if (outcome != client_dies) continue;
        fail_on(one, brick, "", Errno::notconn);
        group.network.cut(SimGroup::host(brick));
      }
      if (outcome != client_dies) lock_first_brick(group, two, same, Flock::unlock);
      changing.join();
      this_fiber::sleep_for(2s);
      if (outcome != completes) heal_all(group);
      EXPECT_TRUE(are_equal(group, "w1"));
      expect_clean(group);
    });
}

TEST_P(CompoundStepsTest, ANameThatAnotherClientAddsToANewDirectoryIsFound) {
  with_clients([](SimGroup& group, Archiver& one, Archiver& two) {
    const InodePtr directory = one.inode(one.mkdir(one.root(), "d").value().stat);
    const std::size_t sent = SimGroup::gate(one.graph(), 0).count;
    EXPECT_FALSE(one.lookup(directory, "f"));
    EXPECT_EQ(SimGroup::gate(one.graph(), 0).count, sent);
    two.extract(inode_of(two, "d"), "f");
    one.expect_extracted(directory, "f");
    EXPECT_EQ(one.mkdir(one.root(), "d").error(), Errno::exist);
    expect_clean(group);
  });
}

TEST_P(CompoundStepsTest, OlderBricksGetSeparateRequests) {
  with_clients([](SimGroup& group, Archiver& one, Archiver& two) {
    SimGroup::gate(two.graph(), 1).on_xdata = [](Dict& xdata) {
      xdata.erase(compound_keys::has_steps);
      EXPECT_FALSE(xdata.contains(compound_keys::lock_first));
      EXPECT_FALSE(xdata.contains(compound_keys::then_setattr));
    };
    const InodePtr directory = make_directory(two, two.root(), "d");
    for (const char* name : {"a", "b", "c"}) two.extract(directory, name);
    one.expect_extracted(inode_of(one, "d"), "c");
    EXPECT_TRUE(are_equal(group, "d/c"));
    expect_clean(group);
  });
}

TEST_P(CompoundStepsTest, HeldChangesArriveAsTheyWereReported) {
  with_clients([](SimGroup& group, Archiver& one, Archiver& two) {
    FdPtr fd;
    std::string name;
    const std::vector<std::function<void()>> triggers = {
        [&] { EXPECT_TRUE(one.send(Flush{.fd = fd})); },
        [&] { EXPECT_TRUE(one.send(Fsync{.fd = fd})); },
        [&] { EXPECT_EQ(one.send(Fstat{.fd = fd}).value().stat.size, 7u); },
        [&] { EXPECT_EQ(one.lookup(name).value().stat.uid, Archiver::user); },
        [&] {
          EXPECT_TRUE(
              one.send(Rename{.from = Loc::of(one.root(), "w2"), .to = Loc::of(one.root(), "x")}));
        },
        [&] {
          EXPECT_TRUE(one.send(Lk{.fd = open_file(one, "w1"),
                                  .cmd = LockCmd::setlk,
                                  .flock = {.type = Flock::unlock}}));
        },
        [&] { this_fiber::sleep_for(110ms); }};
    for (const auto& trigger : triggers) {
      name += "f";
      fd = one.begin_file(one.root(), name);
      const Iatt reported = one.restore_attributes(fd->inode());
      EXPECT_EQ(stored(group, 0, name).st_size, 0) << name;
      trigger();
      two.expect_extracted(two.root(), name);
      EXPECT_EQ(two.lookup(name).value().stat.ctime, reported.ctime) << name;
      EXPECT_EQ(reported.size, 7u);
    }
    expect_clean(group);
  });
}

TEST_P(CompoundStepsTest, AModeIsNotHeldWithoutATimeOrPastALaterWrite) {
  with_clients([](SimGroup& group, Archiver& one, Archiver&) {
    const FdPtr plain = one.begin_file(one.root(), "plain");
    ASSERT_TRUE(one.chmod(plain->inode(), 0600));
    EXPECT_EQ(stored(group, 0, "plain").st_mode, S_IFREG | 0600u);
    const FdPtr fd = one.begin_file(one.root(), "f");
    one.restore_attributes(fd->inode());
    ASSERT_TRUE(one.write(fd, 7, "secret"));
    EXPECT_EQ(stored(group, 0, "f").st_mode, S_IFREG | Archiver::mode);
    EXPECT_NE(one.send(Fstat{.fd = fd}).value().stat.mtime, Archiver::mtime);
    EXPECT_EQ(one.content("f").value_or("?"), "contentsecret");
  });
}

TEST_P(CompoundStepsTest, CloseReportsWhatTheBricksRefuse) {
  for (const std::string_view refused : {"write", "fsetattr"})
    with_clients([refused](SimGroup&, Archiver& one, Archiver&) {
      const FdPtr fd = one.create(one.root(), "f", O_WRONLY | O_EXCL).value().fd;
      if (refused == "write") {
        ASSERT_TRUE(one.write(fd, 0, "content"));
      }
      one.restore_attributes(fd->inode());
      for (std::size_t brick = 0; brick < 3; ++brick) fail_on(one, brick, refused, Errno::nospc);
      const auto closed = one.send(Flush{.fd = fd});
      EXPECT_TRUE(!closed && closed.error() == Errno::nospc) << refused;
    });
}

TEST_P(CompoundStepsTest, ABrickThatMissesTheWriteOrItsSetattrIsHealed) {
  for (const bool misses_write : {false, true})
    with_clients([misses_write](SimGroup& group, Archiver& one, Archiver& two) {
      const FdPtr fd = one.begin_file(one.root(), "f");
      one.restore_attributes(fd->inode());
      if (misses_write) fail_on(one, 1, "", Errno::notconn);
      SimGroup::gate(one.graph(), 1).on_xdata = compound_keys::take_setattr;
      ASSERT_TRUE(one.send(Flush{.fd = fd}));
      // The brick has missed the unlock too, and releases the lock only with the connection.
      if (misses_write) group.network.cut(SimGroup::host(1));
      two.expect_extracted(two.root(), "f");
      group.network.cut(SimGroup::host(1));
      this_fiber::sleep_for(3s);
      heal_all(group);
      EXPECT_TRUE(are_equal(group, "f"));
      expect_clean(group);
    });
}

TEST_P(CompoundStepsTest, BricksRejectMalformedSteps) {
  with_clients([](SimGroup& group, Archiver& one, Archiver&) {
    Call call;
    Setattr set{.loc = Loc::of(inode_of(one, "w1")), .valid = setattr_valid::mode};
    set.xdata.set_bytes(compound_keys::lock_first, "short");
    EXPECT_EQ(SimGroup::gate(one.graph(), 0).fop(call, set).error(), Errno::inval);
    Write write{.fd = Fd::anonymous(set.loc.inode, O_RDWR), .data = Payload(IoBuf::copy_of("x"))};
    write.xdata.set_int(compound_keys::then_setattr, 1);
    EXPECT_EQ(SimGroup::gate(one.graph(), 0).fop(call, write).error(), Errno::inval);
    EXPECT_TRUE(are_equal(group, "w1"));
  });
}

}  // namespace
}  // namespace ashlar
