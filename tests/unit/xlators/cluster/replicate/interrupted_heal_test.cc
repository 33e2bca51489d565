// The heal of a failed rename is itself interrupted, and then another brick fails.
#include <sys/xattr.h>

#include <chrono>
#include <cstring>
#include <filesystem>
#include <string>

#include "protocol/names/replace_condition.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class InterruptedHealTest : public GroupTest {
 public:
  /// Renames "a/from" over the file "to" in the directory `place`. Only brick 1 carries that out.
  /// As a replica, it also blames brick 0.
  static void fail_rename(SimGroup& group, const std::string& place) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr source = make_directory(client, client.root(), "a");
    const InodePtr target = place == "a" ? source : make_directory(client, client.root(), "b");
    make_file(client, source, "from", "new");
    make_file(client, target, "to", "old");
    this_fiber::sleep_for(3s);
    for (const std::size_t brick : {0U, 2U})
      SimGroup::gate(*graph, brick).before = [is_lost = false](std::string_view fop) mutable {
        is_lost = is_lost || fop == "rename";
        return is_lost ? Errno::notconn : Errno::ok;
      };
    EXPECT_FALSE(client.send(Rename{.from = Loc::of(source, "from"), .to = Loc::of(target, "to")}));
    this_fiber::sleep_for(3s);
    graph->stop();
    if (group.is_dispersed()) return;
    const std::string blame = "trusted.afr." + SimGroup::child(0);
    for (const std::string& directory : {std::string("a"), place})
      EXPECT_EQ(::setxattr((group.path(1) + "/" + directory).c_str(), blame.c_str(),
                           "\0\0\0\0\0\0\0\0\0\0\0\1", counter_bytes, 0),
                0);
  }

  /// A client heals the new name, and dies after `changes` changes of names on brick 1. Returns false
  /// if the heal needs no more than that.
  static bool interrupt_heal(SimGroup& group, const std::string& place, int changes) {
    auto graph = group.start_client();
    GroupClient client(*graph, 2);
    this_fiber::sleep_for(1s);
    bool is_dead = false;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*graph, brick).before = [&, brick](std::string_view fop) {
        const bool is_change =
            fop == "rename" || fop == "unlink" || fop == "link" || fop == "mknod";
        is_dead = is_dead || (brick == 1 && is_change && changes-- == 0);
        return is_dead ? Errno::notconn : Errno::ok;
      };
    if (const auto directory = client.lookup(place))
      (void)client.lookup(client.inode(directory->stat), "to");
    this_fiber::sleep_for(1s);
    graph->stop();
    return is_dead;
  }

  /// Without all bricks, a name may be unavailable, but no answer may show a lost file.
  static void expect_no_loss(SimGroup& group, const std::string& place, bool are_all_up) {
    auto graph = group.start_client();
    GroupClient client(*graph, 3);
    this_fiber::sleep_for(1s);
    bool is_known = true;
    const auto content = [&](const std::string& directory, const std::string& name) {
      const auto parent = client.lookup(directory);
      const Result<std::string> text = parent ? client.content(client.inode(parent->stat), name)
                                              : std::unexpected(parent.error());
      is_known = is_known && (text || text.error() == Errno::noent);
      return text.value_or("");
    };
    const std::string from = content("a", "from"), to = content(place, "to");
    EXPECT_TRUE(is_known || !are_all_up);
    const bool is_undone = from == "new" && to == "old";
    EXPECT_TRUE(!is_known || to == "new" || is_undone) << "from: " << from << ", to: " << to;
    graph->stop();
  }

  /// Leaves the files as a volume with storage.gfid2path off has them.
  static void remove_back_references(const SimGroup& group) {
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      for (const auto& entry : std::filesystem::recursive_directory_iterator(group.path(brick))) {
        std::string names(4096, '\0');
        const ssize_t size = ::llistxattr(entry.path().c_str(), names.data(), names.size());
        for (const char* name = names.data(); name < names.data() + size;
             name += std::strlen(name) + 1)
          if (std::string_view(name).starts_with("trusted.gfid2path."))
            ::lremovexattr(entry.path().c_str(), name);
      }
  }

  void interrupt_at_each_step(const SimGroup::Plan& plan, const std::string& place,
                              bool has_back_references = true) {
    int changes = 0;
    for (bool is_interrupted = true; is_interrupted; ++changes) {
      SCOPED_TRACE("after " + std::to_string(changes) + " changes");
      REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
        fail_rename(group, place);
        if (!has_back_references) remove_back_references(group);
        is_interrupted = interrupt_heal(group, place, changes);
        group.stop(2);
        auto daemon = start_daemon(group);
        this_fiber::sleep_for(16s);
        daemon->stop();
        expect_no_loss(group, place, false);
        group.start(2);
        heal_all(group);
        expect_no_loss(group, place, true);
      }));
    }
    EXPECT_GT(changes, 1) << "the lookup has healed nothing";
  }

 private:
  static constexpr std::size_t counter_bytes = 12;
};

TEST_F(InterruptedHealTest, ReplicasKeepBothFiles) {
  interrupt_at_each_step({}, "a");
  interrupt_at_each_step({}, "b");
}

TEST_F(InterruptedHealTest, ReplicasKeepBothFilesWithoutAnonymousInodesOrBackReferences) {
  for (const std::string place : {"a", "b"})
    for (const std::string are_anonymous : {"yes", "no"})
      for (const bool has_back_references : {false, true}) {
        if (are_anonymous == "yes" && has_back_references) continue;
        SCOPED_TRACE(fmt::format("to {}, anonymous inodes: {}, back references: {}", place,
                                 are_anonymous, has_back_references));
        interrupt_at_each_step({.options = {{"use-anonymous-inode", are_anonymous}}}, place,
                               has_back_references);
      }
}

TEST_F(InterruptedHealTest, FragmentsKeepBothFiles) {
  interrupt_at_each_step({.redundancy = 1}, "b");
}

// Another healer links the file into the hidden directory just before heal moves it there.
TEST_F(InterruptedHealTest, AnOldNameGoesAlthoughTheFileIsAlreadySetAside) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "from", "content");
    const std::string gfid = client.lookup("from")->stat.gfid.text();
    group.stop(2);
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(client.send(
        Rename{.from = Loc::of(client.root(), "from"), .to = Loc::of(client.root(), "to")}));
    group.start(2);
    this_fiber::sleep_for(10s);
    const std::filesystem::path brick = group.path(2);
    int links = 0;
    SimGroup::gate(*graph, 2).before = [&](std::string_view fop) {
      for (const auto& entry : std::filesystem::directory_iterator(brick))
        if (fop == "rename" && entry.path().string().contains("anonymous-inode"))
          links += ::link((brick / "from").c_str(), (entry.path() / gfid).c_str()) == 0 ? 1 : 0;
      return Errno::ok;
    };
    EXPECT_FALSE(client.lookup("from"));
    this_fiber::sleep_for(1s);
    EXPECT_EQ(links, 1);
    EXPECT_FALSE(std::filesystem::exists(brick / "from"));
    graph->stop();
  }));
}

using ConditionalUnlinkTest = GroupTest;

TEST_F(ConditionalUnlinkTest, SparesAnotherFileAndTellsWhenItWasNotSent) {
  for (const std::size_t redundancy : {0U, 1U})
    REQUIRE_BRICKS(simulate(1, {.redundancy = redundancy}, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      const auto unlink = [&](const Gfid& expected) {
        Unlink op{.loc = Loc::of(client.root(), "name")};
        op.xdata.set_gfid(replace_condition::key, expected);
        return client.send(op);
      };
      for (const std::size_t brick : {0U, 1U}) {
        make_file(client, "name", "content");
        const auto refused = unlink(graph->lane().new_gfid());
        ASSERT_TRUE(!refused && replace_condition::is_refusal(refused.error()));
        EXPECT_TRUE(unlink(client.lookup("name")->stat.gfid));
        group.stop(brick);
        this_fiber::sleep_for(1s);
      }
      EXPECT_TRUE(unlink(Gfid::null()).error().xdata.contains(rename_keys::not_sent));
      graph->stop();
    }));
}

}  // namespace
}  // namespace ashlar
