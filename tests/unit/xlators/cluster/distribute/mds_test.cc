// Changes of a directory's attributes while its MDS role moves, or while it is removed.
#include "tests/unit/xlators/cluster/distribute/gated_volume.h"
#include "xlators/cluster/distribute/distribute.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

class DirectoryMds : public GatedVolumeTest {
 public:
  /// Tells the last client that brick 0 is being removed.
  Distribute& decommission_first_brick() {
    auto& distribute = static_cast<Distribute&>(*graph_of_last_client().find(dht));
    EXPECT_TRUE(distribute.reconfigure(
        {{"rebalance-cmd", "5"}, {"decommissioned-bricks", "vol-client-0"}}));
    return distribute;
  }
  bool is_mds(std::size_t brick, const std::string& path) const {
    return !xattr_on(brick, path, "trusted.glusterfs.dht.mds").empty();
  }
};

TEST_F(DirectoryMds, AnInterruptedRebalanceDoesNotLeaveTwo) {
  with(2, [&] {
    log_sink::set_level(LogLevel::none);
    ASSERT_TRUE(client().stat(""));
    const std::string name = name_on(0, "", "d");
    ASSERT_TRUE(client().mkdir(name));
    gated_client();
    bool is_interrupted = false;
    gate(0).before = [&](std::string_view fop) {
      is_interrupted = is_interrupted || fop == "removexattr";
      return fop == "removexattr" ? Errno::notconn : Errno::ok;
    };
    Rebalance(decommission_first_brick().rebalance_parts(), Rebalance::Command::start_force).run();
    gate(0).before = {};
    EXPECT_TRUE(is_interrupted);
    EXPECT_FALSE(is_mds(0, name) && is_mds(1, name));
  });
}

/// The client's counter marks the old MDS again, and the new one would undo the change.
TEST_F(DirectoryMds, AChangeThatMissesTheNewOneFails) {
  with(2, [&] {
    ASSERT_TRUE(client().stat(""));
    const std::string name = name_on(0, "", "d");
    PathClient user = gated_client();
    ASSERT_TRUE(user.mkdir(name));
    const auto directory = user.stat(name);
    ASSERT_TRUE(directory);
    Setxattr change{.loc = Loc::of(user.inode(*directory))};
    change.dict.set_bytes(DictKey("user.colour"), "red");
    decommission_first_brick();
    client();
    Rebalance(decommission_first_brick().rebalance_parts(), Rebalance::Command::start_force).run();
    ASSERT_TRUE(is_mds(1, name));
    gate(1).before = [](std::string_view) { return Errno::notconn; };
    const auto changed = user.send(change);
    gate(1).before = {};
    EXPECT_TRUE(!changed && changed.error() == Errno::notconn);
  });
}

TEST_F(DirectoryMds, AChangeOfADirectoryThatIsRemovedMeanwhileReportsNoOutage) {
  with(2, [&] {
    ASSERT_TRUE(client().stat(""));
    const std::string name = name_on(0, "", "d");
    PathClient remover = client(), user = gated_client();
    ASSERT_TRUE(user.mkdir(name));
    const auto directory = user.stat(name);
    ASSERT_TRUE(directory);
    gate(1).before = [&](std::string_view fop) {
      if (fop == "setattr") {
        EXPECT_TRUE(remover.rmdir(name));
      }
      return Errno::ok;
    };
    Setattr change{.loc = Loc::of(user.inode(*directory)), .valid = setattr_valid::mode};
    change.stbuf.mode = 0700;
    const auto changed = user.send(change);
    gate(1).before = {};
    EXPECT_TRUE(!changed && (changed.error() == Errno::noent || changed.error() == Errno::stale));
  });
}

/// The rename has replaced the MDS and a second copy, but not yet the third.
TEST_F(DirectoryMds, AChangeOfADirectoryThatARenameIsReplacingReportsNoOutage) {
  for (const bool sets_xattr : {false, true})
    with(3, [&] {
      ASSERT_TRUE(client().stat(""));
      const std::string from = name_on(2, "", "s"), to = name_on(0, "", "d");
      PathClient renamer = gated_client();
      Gate& last_copy = gate(2);
      PathClient user = gated_client();
      ASSERT_TRUE(renamer.mkdir(from) && user.mkdir(to));
      const auto directory = user.stat(to);
      ASSERT_TRUE(directory);
      last_copy.before = [](std::string_view fop) {
        if (fop == Rename::name) this_fiber::sleep_for(std::chrono::seconds(4));
        return Errno::ok;
      };
      Nursery renaming;
      gate(1).before = [&](std::string_view fop) {
        if (fop != Setattr::name && fop != Setxattr::name) return Errno::ok;
        renaming.spawn([&] { EXPECT_TRUE(renamer.rename(from, to)); });
        this_fiber::sleep_for(std::chrono::seconds(2));
        return Errno::ok;
      };
      const Loc loc = Loc::of(user.inode(*directory));
      Setxattr label{.loc = loc};
      label.dict.set_bytes(DictKey("user.colour"), "red");
      const Setattr chmod{.loc = loc, .stbuf = {.mode = 0700}, .valid = setattr_valid::mode};
      const auto code_of = [](const auto& reply) { return reply ? Errno::ok : reply.error().code; };
      const Errno code = sets_xattr ? code_of(user.send(label)) : code_of(user.send(chmod));
      renaming.join();
      gate(1).before = last_copy.before = {};
      EXPECT_TRUE(code == Errno::noent || code == Errno::stale) << static_cast<int>(code);
    });
}

}  // namespace
}  // namespace ashlar::distribute
