// A client loses its locks in the middle of an operation, and another client takes them.
#include <sys/xattr.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <functional>
#include <string>
#include <utility>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/distribute/gated_volume.h"

namespace ashlar::distribute {
namespace {

using namespace std::chrono_literals;

class LostLocks : public GatedVolumeTest {
 public:
  /// A hook for a Gate. At the first `fop`, the gated client loses its connections to the first
  /// `lost` bricks, and goes on after `meanwhile` has run and it has reconnected.
  std::function<Errno(std::string_view)> lose_at(std::string_view fop, std::size_t lost,
                                                 std::function<void()> meanwhile) {
    has_lost = false;
    return [=, this, meanwhile = std::move(meanwhile)](std::string_view seen) {
      if (seen != fop || std::exchange(has_lost, true)) return Errno::ok;
      for (std::size_t brick = 0; brick < lost; ++brick)
        network->cut("host" + std::to_string(brick) + "@gated");
      meanwhile();
      this_fiber::sleep_for(10s);
      return Errno::ok;
    };
  }
  /// A directory whose name is locked on brick 0, and which brick 1 lacks.
  std::string incomplete_directory(PathClient& user) {
    std::string name = name_on(0, "", "d");
    EXPECT_TRUE(user.mkdir(name));
    std::filesystem::remove(on_brick(1, name));
    return name;
  }
  /// A request for a new object that goes to brick 1, behind a linkto file.
  template <class F>
  F on_second_brick(PathClient& user, const std::string& name) {
    F op{.loc = Loc::of(user.root(), name)};
    op.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
    op.xdata.set_gfid(georep::keys::future_parent, Gfid::root());
    op.xdata.set_bytes(georep::keys::future_name, name_on(1, "", "future"));
    return op;
  }
  Result<Create::Reply> create_on_second_brick(PathClient& user, const std::string& name,
                                               std::int32_t flags = O_EXCL) {
    auto op = on_second_brick<Create>(user, name);
    op.flags = O_RDWR | O_CREAT | flags;
    op.mode = 0644;
    return user.send(op);
  }
  /// Renames a new file on brick 0 to the name, which removes a stale linkto file.
  void take_name(PathClient& other, const std::string& name) {
    const std::string first = name_on(0, "", "first");
    EXPECT_TRUE(other.make_file(first, "other"));
    EXPECT_TRUE(other.rename(first, name));
  }
  template <class Reply>
  static Errno outcome_of(const Result<Reply>& reply) {
    return reply ? Errno::ok : reply.error().code;
  }

  bool has_lost = false;
};

TEST_F(LostLocks, AnUnlinkDoesNotRemoveTheLinktoFileOfALaterFile) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string name = name_on(0, "", "name"), far = name_on(1, "", "far");
    const auto put = [&](const char* text) {
      EXPECT_TRUE(other.make_file(far, text));
      EXPECT_TRUE(other.rename(far, name));
    };
    put("old");
    gate(1).after = lose_at("unlink", 2, [&] { put("new"); });
    EXPECT_TRUE(user.unlink(name));
    EXPECT_TRUE(is_linkto_on(0, name));
    EXPECT_EQ(client().content(name).value_or(""), "new");
  });
}

TEST_F(LostLocks, AHealerGivesARenamedDirectoryNoSecondName) {
  for (const std::size_t lost : {1U, 2U})
    with(2, [&] {
      PathClient user = client(), healer = gated_client();
      const std::string name = incomplete_directory(user);
      gate(1).before = lose_at("mkdir", lost, [&] { EXPECT_TRUE(user.rename(name, "renamed")); });
      (void)healer.stat(name);  // it overlaps the rename, so either answer is right
      EXPECT_TRUE(has_lost);
      EXPECT_FALSE(is_on_any_brick(name));
      EXPECT_TRUE(is_on(0, "renamed") && is_on(1, "renamed"));
    });
}

TEST_F(LostLocks, AHealerDoesNotBringARemovedDirectoryBack) {
  for (const bool is_in_flight : {false, true})
    with(2, [&] {
      PathClient user = client(), healer = gated_client();
      const std::string name = incomplete_directory(user);
      const auto remove = [&] { EXPECT_TRUE(client().rmdir(name)); };
      if (is_in_flight)
        gate(1).before = lose_at("mkdir", 2, remove);
      else
        gate(0).after = lose_at("getxattr", 1, remove);
      EXPECT_FALSE(healer.stat(name));
      EXPECT_TRUE(has_lost);
      EXPECT_FALSE(is_on_any_brick(name));
    });
}

TEST_F(LostLocks, AnRmdirKeepsTheLastCopyWhileAHealedCopyIsUnreachable) {
  for (const bool is_in_flight : {false, true})
    with(2, [&] {
      PathClient user = gated_client();
      const std::string name = name_on(0, "", "d");
      ASSERT_TRUE(user.mkdir(name));
      (is_in_flight ? gate(0).before : gate(1).after) = lose_at("rmdir", 1, [&] {
        EXPECT_TRUE(client().stat(name));
        gate(1).before = [](std::string_view) { return Errno::notconn; };
      });
      EXPECT_EQ(outcome_of(user.rmdir(name)), Errno::notconn);
      EXPECT_TRUE(has_lost && is_on(0, name) && is_on(1, name));
    });
}

/// The linkto file looks stale until the rename has moved the data to its name.
TEST_F(LostLocks, AnRmdirKeepsTheLinktoFileOfARenameInProgress) {
  with(2, [&] {
    PathClient renamer = gated_client();
    Gate& data = gate(0);
    PathClient remover = gated_client();
    ASSERT_TRUE(renamer.mkdir("d"));
    const std::string file = name_on(0, "", "a"), name = "d/" + name_on(1, "d", "b");
    ASSERT_TRUE(renamer.make_file(file, "x"));
    gate(1).before = [](std::string_view fop) {
      if (fop == "unlink") this_fiber::sleep_for(2s);
      return Errno::ok;
    };
    Nursery removal;
    data.before = [&](std::string_view fop) {
      if (fop != "rename") return Errno::ok;
      removal.spawn([&] { EXPECT_EQ(outcome_of(remover.rmdir("d")), Errno::notempty); });
      this_fiber::sleep_for(1s);
      return Errno::ok;
    };
    EXPECT_TRUE(renamer.rename(file, name));
    removal.join();
    EXPECT_TRUE(is_linkto_on(1, name));
    EXPECT_EQ(client().content(name), "x");
  });
}

TEST_F(LostLocks, AnRmdirStartsAgainUnderANewLock) {
  for (const bool is_applied : {false, true})
    with(2, [&] {
      PathClient user = gated_client();
      const std::string name = name_on(0, "", "d");
      ASSERT_TRUE(user.mkdir(name));
      const auto lose =
          lose_at("rmdir", 1, [&] { EXPECT_NE(client().stat(name).has_value(), is_applied); });
      (is_applied ? gate(0).after : gate(0).before) = [this, lose](std::string_view fop) {
        const bool was_lost = has_lost;
        lose(fop);
        return has_lost == was_lost ? Errno::ok : Errno::notconn;
      };
      EXPECT_TRUE(user.rmdir(name));
      EXPECT_TRUE(has_lost && !is_on_any_brick(name));
    });
}

TEST_F(LostLocks, AHealStartsAgainUnderANewLock) {
  with(2, [&] {
    PathClient user = client(), healer = gated_client();
    const std::string name = incomplete_directory(user);
    gate(1).before = lose_at("mkdir", 2, [] {});
    EXPECT_TRUE(healer.stat(name));
    EXPECT_TRUE(has_lost && is_on(1, name));
  });
}

TEST_F(LostLocks, AMkdirIsCompletedUnderANewLock) {
  with(3, [&] {
    PathClient user = gated_client();
    const std::string name = name_on(0, "", "d");
    gate(0).after = lose_at("mkdir", 1, [] {});
    ASSERT_TRUE(user.mkdir(name));
    EXPECT_TRUE(has_lost && is_on(1, name) && is_on(2, name));
    for (int i = 0; i < 9; ++i) EXPECT_TRUE(user.make_file(name + "/" + std::to_string(i), "x"));
  });
}

TEST_F(LostLocks, AMkdirDoesNotTakeANameThatHashesElsewhereByNow) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    ASSERT_TRUE(other.mkdir("d"));
    const std::string name = "d/" + name_on(0, "d", "name");
    gate(0).before = lose_at("mkdir", 2, [&] {
      const std::array swapped = {range_on(1, "d")->bytes(), range_on(0, "d")->bytes()};
      for (const std::size_t brick : {0, 1})
        EXPECT_EQ(::setxattr(on_brick(brick, "d").c_str(), "trusted.glusterfs.dht",
                             swapped[brick].data(), swapped[brick].size(), 0),
                  0);
      EXPECT_TRUE(other.make_file(name, "content"));
    });
    EXPECT_EQ(outcome_of(user.mkdir(name)), Errno::exist);
    EXPECT_TRUE(has_lost);
    EXPECT_FALSE(is_on(0, name));
    EXPECT_EQ(client().content(name).value_or("nothing"), "content");
  });
}

TEST_F(LostLocks, ARenameStartsAgainBeforeItsCommitPoint) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string from = name_on(0, "", "from"), to = name_on(1, "", "to");
    ASSERT_TRUE(other.make_file(from, "first"));
    gate(1).after = lose_at("mknod", 2, [&] {
      EXPECT_TRUE(other.unlink(from));
      EXPECT_TRUE(other.make_file(from, "second"));
    });
    EXPECT_TRUE(user.rename(from, to));
    EXPECT_TRUE(has_lost);
    EXPECT_EQ(other.content(to), "second");
  });
}

TEST_F(LostLocks, ARenameWithinASubvolumeDoesNotMoveAnotherClientsLinktoFile) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string from = name_on(0, "", "from"), to = name_on(0, "", "to");
    const std::string far = name_on(1, "", "far");
    for (const std::string& name : {from, to, far}) ASSERT_TRUE(other.make_file(name, name));
    gate(0).before = lose_at("rename", 2, [&] { EXPECT_TRUE(other.rename(far, from)); });
    EXPECT_TRUE(user.rename(from, to));
    EXPECT_TRUE(has_lost);
    EXPECT_EQ(client().content(to).value_or(""), far);
  });
}

TEST_F(LostLocks, ADurableUnlinkSparesTheNextFileOfItsName) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string name = name_on(0, "", "f");
    ASSERT_TRUE(other.make_file(name, "first"));
    gate(0).before = lose_at("fsyncdir", 1, [&] { EXPECT_TRUE(other.make_file(name, "second")); });
    Unlink op{.loc = Loc::of(user.root(), name, user.inode(user.stat(name).value()))};
    op.xdata.set_int(unlink_keys::durable_unlink, 1);
    EXPECT_TRUE(user.send(op));
    EXPECT_EQ(other.content(name).value_or(""), "second");
  });
}

TEST_F(LostLocks, ANewNameIsWithdrawnIfAnotherClientHasTakenIt) {
  for (const std::string_view fop : {"create", "symlink", "link"})
    with(2, [&] {
      SCOPED_TRACE(fop);
      PathClient other = client(), user = gated_client();
      const std::string name = name_on(0, "", "name"), file = name_on(1, "", "file");
      ASSERT_TRUE(user.make_file(file, "own"));
      auto symlink = on_second_brick<Symlink>(user, name);
      symlink.linkname = "target";
      gate(1).before = lose_at(fop, 1, [&] { take_name(other, name); });
      const Errno outcome = fop == "create" ? outcome_of(create_on_second_brick(user, name))
                            : fop == "link" ? outcome_of(user.link(file, name))
                                            : outcome_of(user.send(symlink));
      EXPECT_TRUE(has_lost);
      EXPECT_EQ(outcome, Errno::exist);
      EXPECT_FALSE(is_on(1, name));
      EXPECT_EQ(user.content(name), "other");
      EXPECT_EQ(user.content(file), "own");
    });
}

TEST_F(LostLocks, ACreateThatIsNotExclusiveOpensTheFileThatHasTakenItsName) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string name = name_on(0, "", "name");
    gate(1).before = lose_at("create", 1, [&] { take_name(other, name); });
    const auto opened = create_on_second_brick(user, name, 0);
    ASSERT_TRUE(has_lost && opened);
    EXPECT_EQ(user.read(opened->fd, 0, 100), "other");
    EXPECT_FALSE(is_on(1, name));
  });
}

TEST_F(LostLocks, ACreateSucceedsIfItHasLostOnlyItsLinktoFile) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string name = name_on(0, "", "name");
    gate(1).before = lose_at("create", 1, [&] { EXPECT_FALSE(other.stat(name)); });
    EXPECT_TRUE(create_on_second_brick(user, name));
    EXPECT_TRUE(has_lost && is_linkto_on(0, name) && is_data_on(1, name));
  });
}

TEST_F(LostLocks, AHiddenLinkIsKeptIfItIsTheLastNameOfItsFile) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string name = name_on(0, "", "name"), file = name_on(1, "", "file");
    ASSERT_TRUE(user.make_file(file, "own"));
    gate(1).before = lose_at("link", 1, [&] { take_name(other, name); });
    gate(1).after = [&](std::string_view fop) {
      EXPECT_TRUE(fop != "link" || other.unlink(file));
      return Errno::ok;
    };
    const Gfid own = user.stat(file).value().gfid;
    EXPECT_EQ(outcome_of(user.link(file, name)), Errno::notconn);
    EXPECT_TRUE(has_lost);
    EXPECT_EQ(other.content("lost+found/" + own.text()), "own");
  });
}

TEST_F(LostLocks, ABrickGivesADirectoryASecondNameOnlyForSelfHeal) {
  with(2, [&] {
    PathClient user = gated_client();
    const auto made = user.mkdir("first");
    ASSERT_TRUE(made);
    const auto mkdir = [&](const std::string& name, std::int32_t pid) {
      Mkdir op{.loc = Loc::of(user.root(), name), .mode = 0755};
      op.xdata.set_gfid(keys::gfid_req, made->stat.gfid);
      const auto reply = send_to_brick(0, op, {.pid = pid});
      return reply ? Errno::ok : reply.error().code;
    };
    EXPECT_EQ(mkdir("first", pids::rebalance), Errno::exist);
    EXPECT_EQ(mkdir("second", pids::rebalance), Errno::busy);
    EXPECT_EQ(mkdir("second", 1), Errno::busy);
    EXPECT_FALSE(is_on(0, "second"));
    EXPECT_EQ(mkdir("second", pids::self_heal), Errno::ok);
  });
}

}  // namespace
}  // namespace ashlar::distribute
