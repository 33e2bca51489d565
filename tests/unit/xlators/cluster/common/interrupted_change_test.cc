// What clients see of a change of attributes or of the size that has reached only some bricks.
#include <fcntl.h>
#include <sys/xattr.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

class InterruptedChange : public GroupTest {};

void fail_change_on(Graph& graph, std::size_t brick, std::string_view fop, Errno code) {
  SimGroup::gate(graph, brick).before = [=](std::string_view seen) {
    return seen == fop ? code : Errno::ok;
  };
}

Fsetxattr set_label(const FdPtr& fd) {
  Fsetxattr op{.fd = fd};
  op.dict.set_bytes(DictKey("user.label"), "new");
  return op;
}

std::string size_and_mode(const Iatt& stat) { return fmt::format("{} {:o}", stat.size, stat.mode); }

std::string view_by_fd(GroupClient& client, const FdPtr& fd) {
  const bool has_label = client.send(Fgetxattr{.fd = fd, .name_ = "user.label"}).has_value();
  const Iatt stat = client.send(Fstat{.fd = fd}).value().stat;
  EXPECT_EQ(client.read(fd).value().size(), stat.size);
  return size_and_mode(stat) + (has_label ? " labelled" : "");
}

/// Uses the attributes in the listing if it has any, as a mount does.
std::string view_by_name(GroupClient& client, const FdPtr&) {
  const FdPtr root = client.send(Opendir{.loc = Loc::of(client.root())}).value().fd;
  const Readdirp::Reply listed = client.send(Readdirp{.fd = root, .size = 4096}).value();
  for (const DirEntry& entry : listed.entries)
    if (entry.name == "f" && entry.stat.is_valid()) return size_and_mode(entry.stat);
  Lookup look{.loc = Loc::of(client.root(), "f")};
  look.xdata.set_int(lookup_keys::may_be_old, 1);
  return size_and_mode(client.send(look).value().stat);
}

/// The reader prefers the second brick, and the change reaches only the brick `reached`.
void expect_final_view(SimGroup& group, std::string_view fop, std::size_t reached,
                       std::string (*view)(GroupClient&, const FdPtr&)) {
  SCOPED_TRACE(fmt::format("{} on brick {}, dispersed {}", fop, reached, group.is_dispersed()));
  const auto one = group.start_client(), other = group.start_client();
  GroupClient writer(*one, 1), reader(*other, 2);
  GroupTest::settle();
  make_file(writer, "f", "content");
  FdPtr changed = open_file(writer, "f"), viewed = open_file(reader, "f");
  GroupTest::settle();
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    if (brick != reached) fail_change_on(*one, brick, fop, Errno::notconn);
  const Fsetattr chmod{.fd = changed, .stbuf = {.mode = 0600}, .valid = setattr_valid::mode};
  EXPECT_FALSE(fop == "fsetattr"    ? writer.send(chmod).has_value()
               : fop == "fsetxattr" ? writer.send(set_label(changed)).has_value()
                                    : writer.send(Ftruncate{.fd = changed}).has_value());
  GroupTest::settle();
  const std::string first = view(reader, viewed);
  for (std::size_t i = 0; i < group.size(); ++i) EXPECT_EQ(view(reader, viewed), first);
  heal_all(group);
  GroupTest::settle();
  EXPECT_EQ(view(reader, viewed), first);
  one->stop();
  other->stop();
}

TEST_F(InterruptedChange, HealKeepsWhatAReaderOfReplicasHasSeen) {
  const SimGroup::Plan plan{.options = {{"read-subvolume-index", "1"}}, .has_times = true};
  for (const std::string_view fop : {"fsetattr", "fsetxattr", "ftruncate"})
    for (const auto view : {view_by_fd, view_by_name})
      REQUIRE_BRICKS(
          simulate(1, plan, [&](SimGroup& group) { expect_final_view(group, fop, 1, view); }));
}

TEST_F(InterruptedChange, HealKeepsWhatAReaderOfFragmentsHasSeen) {
  for (const std::size_t reached : {0U, 1U, 2U})
    REQUIRE_BRICKS(simulate(1, {.redundancy = 1}, [&](SimGroup& group) {
      expect_final_view(group, "fsetxattr", reached, view_by_fd);
    }));
}

/// Only the first replica has the label, and only its dirty counter shows the difference.
void heal_label_after_failure(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  make_file(client, "f", "");
  Fxattrop dirty{.fd = Fd::anonymous(open_file(client, "f")->inode(), O_RDWR)};
  dirty.dict.set_bytes(DictKey("trusted.afr.dirty"), std::string("\0\0\0\0\0\0\0\1\0\0\0\0", 12));
  Fsetxattr label = set_label(dirty.fd);
  GroupTest::settle();
  Xlator& first = SimGroup::gate(*graph, 0);
  Call call;
  EXPECT_TRUE(first.fop(call, dirty) && first.fop(call, label));
  const auto daemon = GroupTest::start_daemon(group);
  fail_change_on(*daemon, 1, "setxattr", Errno::nospc);
  this_fiber::sleep_for(std::chrono::seconds(30));
  daemon->stop();
  heal_all(group);
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    EXPECT_EQ(::getxattr((group.path(brick) + "/f").c_str(), "user.label", nullptr, 0), 3) << brick;
  graph->stop();
}

TEST_F(InterruptedChange, AHealThatFailsOnAnUnblamedReplicaIsRepeated) {
  for (const std::size_t bricks : {2U, 3U})
    REQUIRE_BRICKS(simulate(1, {.bricks = bricks}, heal_label_after_failure));
}

/// The interrupted write has reached one replica, whose sector is unreadable until heal writes.
void heal_from_unreadable_source(SimGroup& group, std::size_t bad) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  make_file(client, "f", "old");
  SimGroup::gate(*graph, bad).after = [](std::string_view fop) {
    return fop == Write::name ? Errno::notconn : Errno::ok;
  };
  fail_change_on(*graph, 1 - bad, Write::name, Errno::notconn);
  EXPECT_FALSE(client.write(open_file(client, "f"), 0, "new"));
  graph->stop();
  const auto daemon = GroupTest::start_daemon(group);
  bool has_written = false;
  for (const std::size_t brick : {0U, 1U})
    SimGroup::gate(*daemon, brick).on_bytes = [&, brick](std::string_view fop, auto, auto) {
      has_written |= fop == Write::name;
      return brick == bad && !has_written ? Errno::io : Errno::ok;
    };
  this_fiber::sleep_for(std::chrono::seconds(30));
  daemon->stop();
  std::string first, second;
  std::ifstream(group.path(0) + "/f") >> first;
  std::ifstream(group.path(1) + "/f") >> second;
  EXPECT_TRUE(first == "old" || first == "new") << first;
  EXPECT_EQ(first, second);
}

TEST_F(InterruptedChange, TheSourceGetsWhatHealHasReadFromAPeerInItsPlace) {
  for (const std::size_t bad : {0U, 1U})
    REQUIRE_BRICKS(simulate(1, {.bricks = 2},
                            [&](SimGroup& group) { heal_from_unreadable_source(group, bad); }));
}

/// Only the arbiter has the current names, and the brick that could serve them rejects its heal.
void list_while_heal_fails(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  group.stop(0);
  GroupTest::settle();
  make_file(client, "f", "");
  GroupTest::settle();
  group.stop(1);
  group.start(0);
  GroupTest::settle();
  fail_change_on(*graph, 0, "entrylk", Errno::notconn);
  const FdPtr root = client.send(Opendir{.loc = Loc::of(client.root())}).value().fd;
  EXPECT_FALSE(client.send(Readdir{.fd = root, .size = 4096}));
  const auto attempts = std::ranges::count(SimGroup::gate(*graph, 0).seen, "entrylk");
  EXPECT_GT(attempts, 1);
  EXPECT_LT(attempts, 50);
  graph->stop();
}

TEST_F(InterruptedChange, AClientBacksOffFromAHealThatCannotFinish) {
  REQUIRE_BRICKS(simulate(1, {.has_arbiter = true}, list_while_heal_fails));
}

/// The brick that has the new name can record nothing, and the other has dropped out of the lock.
void create_on_full_bricks(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  fail_change_on(*graph, 0, "xattrop", Errno::nospc);
  fail_change_on(*graph, 1, "create", Errno::nospc);
  EXPECT_FALSE(client.create(client.root(), "f"));
  graph->stop();
  heal_all(group);
  EXPECT_EQ(std::filesystem::exists(group.path(0) + "/f"),
            std::filesystem::exists(group.path(1) + "/f"));
}

TEST_F(InterruptedChange, HealFindsANameThatNoBrickCouldIndex) {
  REQUIRE_BRICKS(simulate(1, {.bricks = 2, .options = {{"granular-entry-heal", "on"}}},
                          create_on_full_bricks));
}

/// While `body` runs, no brick can add an entry to its indices.
void without_indices(SimGroup& group, const std::function<void()>& body) {
  std::vector<std::string> paths;
  paths.reserve(group.size());
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    paths.push_back(group.path(brick) + "/.glusterfs/indices/" +
                    (group.is_dispersed() ? "xattrop" : "dirty"));
  for (const std::string& path : paths) {
    std::filesystem::rename(path, path + ".away");
    std::ofstream{path};
  }
  body();
  for (const std::string& path : paths) {
    std::filesystem::remove(path);
    std::filesystem::rename(path + ".away", path);
  }
}

void label_without_indices(SimGroup& group, bool restarts) {
  SCOPED_TRACE(fmt::format("dispersed {}, restarts {}", group.is_dispersed(), restarts));
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  make_file(client, "f", "content");
  GroupTest::settle();
  without_indices(group, [&] {
    for (const std::size_t brick : {1U, 2U})
      fail_change_on(*graph, brick, "fsetxattr", Errno::nospc);
    EXPECT_FALSE(client.send(set_label(open_file(client, "f"))));
    GroupTest::settle();
    graph->stop();
    if (restarts) group.stop_all();
  });
  if (restarts) group.start_all();
  GroupTest::settle();
  heal_all(group);
  const auto label_size = [&](std::size_t brick) {
    return ::getxattr((group.path(brick) + "/f").c_str(), "user.label", nullptr, 0);
  };
  EXPECT_EQ(label_size(0), label_size(1));
}

TEST_F(InterruptedChange, HealFindsAChangeThatNoBrickCouldMarkAtFirst) {
  for (const bool restarts : {false, true})
    REQUIRE_BRICKS(
        simulate(1, {}, [&](SimGroup& group) { label_without_indices(group, restarts); }));
  REQUIRE_BRICKS(
      simulate(1, {.redundancy = 1}, [](SimGroup& group) { label_without_indices(group, false); }));
}

/// A failed chmod to the present mode leaves a later ctime on one brick, and no other difference.
void heal_later_ctime(SimGroup& group, std::size_t reached) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  make_file(client, "f", "content");
  GroupTest::settle();
  const FdPtr fd = open_file(client, "f");
  const auto stat_on = [&](std::size_t brick) {
    Call call;
    Lookup look{.loc = Loc::of(fd->inode())};
    return static_cast<Xlator&>(SimGroup::gate(*graph, brick)).fop(call, look).value().stat;
  };
  const Iatt before = stat_on(reached);
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    if (brick != reached) fail_change_on(*graph, brick, "fsetattr", Errno::notconn);
  EXPECT_FALSE(client.send(Fsetattr{.fd = fd, .stbuf = before, .valid = setattr_valid::mode}));
  const FileTime later = stat_on(reached).ctime;
  EXPECT_GT(later, before.ctime);
  heal_all(group);
  for (std::size_t brick = 0; brick < group.size(); ++brick) EXPECT_EQ(stat_on(brick).ctime, later);
  graph->stop();
}

TEST_F(InterruptedChange, HealGivesAllReplicasTheLatestCtime) {
  for (const std::size_t reached : {0U, 2U})
    REQUIRE_BRICKS(simulate(1, {.has_times = true},
                            [&](SimGroup& group) { heal_later_ctime(group, reached); }));
}

TEST_F(InterruptedChange, TheRefusalOfOneOfTwoReplicasStandsIfTheOtherIsLost) {
  REQUIRE_BRICKS(simulate(1, {.bricks = 2}, [](SimGroup& group) {
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    settle();
    make_file(client, "f", "");
    fail_change_on(*graph, 0, "fsetxattr", Errno::perm);
    SimGroup::gate(*graph, 1).after = [](std::string_view fop) {
      return fop == "fsetxattr" ? Errno::notconn : Errno::ok;
    };
    const auto reply = client.send(set_label(open_file(client, "f")));
    EXPECT_EQ(reply ? Errno::ok : reply.error().code, Errno::perm);
    graph->stop();
    heal_all(group);
    EXPECT_LT(::getxattr((group.path(1) + "/f").c_str(), "user.label", nullptr, 0), 0);
  }));
}

TEST_F(InterruptedChange, OnlyTheRefusalOfAQuorumReachesTheApplication) {
  for (const std::size_t redundancy : {0U, 1U})
    REQUIRE_BRICKS(simulate(1, {.redundancy = redundancy}, [](SimGroup& group) {
      const auto graph = group.start_client();
      GroupClient client(*graph, 1);
      settle();
      make_file(client, "f", "");
      const auto outcome = [&] {
        const auto reply = client.send(set_label(open_file(client, "f")));
        return reply ? Errno::ok : reply.error().code;
      };
      fail_change_on(*graph, 0, "fsetxattr", Errno::notconn);
      fail_change_on(*graph, 1, "fsetxattr", Errno::perm);
      EXPECT_EQ(outcome(), Errno::io);
      fail_change_on(*graph, 2, "fsetxattr", Errno::perm);
      EXPECT_EQ(outcome(), Errno::perm);
      graph->stop();
    }));
}

}  // namespace
}  // namespace ashlar
