// Clients that continue a request after a whole migration has overtaken it.
#include <fcntl.h>

#include <chrono>
#include <fstream>
#include <functional>
#include <string>

#include "tests/unit/xlators/cluster/distribute/move_test.h"

namespace ashlar::distribute {
namespace {

class LateClient : public MoveTest {
 public:
  /// Returns a descriptor on the complete target of a migration, which is then cancelled.
  FdPtr open_obsolete_target(PathClient& user, std::int32_t flags) {
    PathClient maker = client();
    file = make(maker, "old");
    std::ofstream(on_brick(file.target, file.name)) << "old";
    mark(file.source, file, "s 0640", "vol-client-1");
    mark(file.target, file, "t 0640 3", "vol-client-0");
    const Loc loc = Loc::of(user.inode(user.stat(file.name).value()));
    FdPtr fd = user.send(Open{.loc = loc, .flags = flags}).value().fd;
    EXPECT_EQ(::chmod(on_brick(file.source, file.name).c_str(), 0640), 0);
    return fd;
  }
  /// A hook for a Gate. At the first `fop`, the gated client loses its connections to the first
  /// `lost` bricks, and another client migrates the file.
  std::function<Errno(std::string_view)> migrate_at(std::string_view fop, std::size_t lost) {
    has_migrated = false;
    return [=, this](std::string_view seen) {
      if (seen != fop || std::exchange(has_migrated, true)) return Errno::ok;
      for (std::size_t brick = 0; brick < lost; ++brick)
        network->cut("host" + std::to_string(brick) + "@gated");
      PathClient mover = client();
      EXPECT_TRUE(move(mover, graph_of_last_client(), file.name));
      EXPECT_TRUE(is_data_on(file.target, file.name));
      this_fiber::sleep_for(std::chrono::seconds(10));
      return Errno::ok;
    };
  }
  void discard_target() {
    mark(file.target, file, "x", "vol-client-0");
    EXPECT_EQ(::chmod(on_brick(file.target, file.name).c_str(), S_ISVTX), 0);
  }
  void expect_content(const char* content) {
    EXPECT_TRUE(has_migrated);
    file.content = content;
    check(file, file.name, client());
  }

  File file;
  bool has_migrated = false;
};

TEST_F(LateClient, DoesNotDiscardTheFileAfterItHasLostTheCopyLock) {
  for (const std::size_t lost : {1U, 2U})
    with(2, [&] {
      PathClient user = gated_client();
      const FdPtr fd = open_obsolete_target(user, O_RDWR);
      gate(file.target).before = migrate_at("setattr", lost);
      EXPECT_TRUE(user.write(fd, 3, "new"));
      expect_content("oldnew");
    });
}

TEST_F(LateClient, RepeatsAWriteThatWasDiscardedWithAnEarlierTarget) {
  for (const std::int32_t flags : {O_RDWR, O_WRONLY | O_APPEND})
    with(2, [&] {
      PathClient user = gated_client();
      const FdPtr fd = open_obsolete_target(user, flags);
      gate(file.target).after = migrate_at("write", 0);
      EXPECT_TRUE(user.write(fd, 3, "new"));
      expect_content("oldnew");
    });
}

TEST_F(LateClient, RepeatsATruncationThatWasDiscardedWithAnEarlierTarget) {
  with(2, [&] {
    PathClient user = gated_client();
    const FdPtr fd = open_obsolete_target(user, O_RDWR);
    gate(file.target).after = migrate_at("ftruncate", 0);
    EXPECT_TRUE(user.send(Ftruncate{.fd = fd, .offset = 1}));
    expect_content("o");
  });
}

TEST_F(LateClient, RepeatsAWriteThatReachedALinktoFileBeforeTheFileArrivedThere) {
  with(2, [&] {
    PathClient user = gated_client();
    const FdPtr fd = Fd::anonymous(open_obsolete_target(user, O_RDWR)->inode(), O_RDWR);
    discard_target();
    gate(file.target).after = migrate_at("write", 0);
    EXPECT_TRUE(user.write(fd, 3, "new"));
    expect_content("oldnew");
  });
}

TEST_F(LateClient, DoesNotPutAnAppendToADiscardedTargetOverAnotherClientsData) {
  with(2, [&] {
    PathClient user = gated_client();
    const FdPtr fd = open_obsolete_target(user, O_WRONLY | O_APPEND);
    gate(file.target).after = [&](std::string_view fop) {
      if (fop != "write") return Errno::ok;
      discard_target();
      PathClient other = client();
      EXPECT_TRUE(other.write(open(other, file.name), 3, "other"));
      return Errno::ok;
    };
    EXPECT_TRUE(user.write(fd, 3, "new"));
    EXPECT_EQ(client().content(file.name).value_or(""), "oldothernew");
  });
}

TEST_F(LateClient, FailsAWriteThatNeverCatchesUpWithTheFile) {
  with(2, [&] {
    PathClient user = gated_client();
    file = make(user, "old");
    const FdPtr fd = open(user, file.name);
    for (const std::size_t brick : {0U, 1U})
      gate(brick).before = [&, brick](std::string_view fop) {
        if (fop != "write") return Errno::ok;
        PathClient mover = client();
        const std::string away = name_on(1 - brick, "", "away");
        EXPECT_TRUE(mover.rename(std::exchange(file.name, away), away));
        EXPECT_TRUE(move(mover, graph_of_last_client(), away));
        return Errno::ok;
      };
    EXPECT_FALSE(user.write(fd, 3, "new"));
    EXPECT_EQ(client().content(file.name).value_or(""), "old");
  });
}

TEST_F(LateClient, LeavesNoLockOnTheRetiredSource) {
  for (const bool reaches_target : {true, false})
    with(2, [&] {
      PathClient user = gated_client();
      file = make(user, "old");
      const FdPtr fd = open(user, file.name);
      gate(file.source).before = migrate_at("lk", 0);
      gate(file.target).before = [=](std::string_view) {
        return reaches_target ? Errno::ok : Errno::notconn;
      };
      Lk lock{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}};
      EXPECT_EQ(user.send(lock).has_value(), reaches_target);
      lock.flock.lk_owner = LkOwner::from_number(99);
      EXPECT_TRUE(send_to_brick(file.source, lock, {.lk_owner = lock.flock.lk_owner}));
      expect_content("old");
    });
}

}  // namespace
}  // namespace ashlar::distribute
