// A failed request is no reason for heal to remove a name.
#include <sys/xattr.h>

#include <climits>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/common/lost_journals.h"

namespace ashlar {
namespace {

class HealEvidenceTest : public GroupTest {
 public:
  /// Looks `path` up, while the requests of the type `failing` fail from the one with the number
  /// `first` to that with `last`. Returns whether any has failed.
  static bool look_up_with_errors(SimGroup& group, const std::string& path, std::size_t brick,
                                  std::string_view failing, Errno code, int first = 0,
                                  int last = INT_MAX) {
    int count = 0;
    ScriptedClient user(group);
    SimGroup::gate(*user.graph, brick).before = [&](std::string_view fop) {
      if (fop != failing) return Errno::ok;
      const int number = count++;
      return number >= first && number <= last ? code : Errno::ok;
    };
    (void)user.find(path);  // only its effect on the bricks matters
    settle();
    return count > first;
  }
  static bool has(const SimGroup& group, std::size_t brick, const std::string& path) {
    return std::filesystem::exists(group.path(brick) + "/" + path);
  }
};

/// The stale brick of two can become the only source, so it must never lack both names.
TEST_F(HealEvidenceTest, ARenamedFileKeepsANameWhicheverRequestFails) {
  REQUIRE_BRICKS(simulate(1, {.bricks = 2}, [](SimGroup& group) {
    for (const std::string failing : {"lookup", "getxattr"})
      for (int number = 0;; ++number) {
        const std::string name = failing + std::to_string(number);
        ScriptedClient(group).run("put " + name);
        group.stop(1);
        ScriptedClient(group).run(fmt::format("mv {0} {0}.new", name));
        group.start(1);
        if (!look_up_with_errors(group, name, 0, failing, Errno::nomem, number, number)) break;
        EXPECT_TRUE(has(group, 1, name) || has(group, 1, name + ".new")) << name;
      }
  }));
}

TEST_F(HealEvidenceTest, ADirectoryWithADamagedHandleKeepsItsContents) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    ScriptedClient(group).run("mkdir a, put a/x");
    group.stop(2);
    ScriptedClient(group).run("mv a b");
    group.start(2);
    EXPECT_TRUE(look_up_with_errors(group, "a", 2, "readdirp", Errno::inval));
    EXPECT_FALSE(has(group, 2, "a"));
    EXPECT_TRUE(ScriptedClient(group).find("b"));
    EXPECT_TRUE(has(group, 2, "b/x"));
  }));
}

TEST_F(HealEvidenceTest, ARenamedFileThatCannotBeLockedKeepsAName) {
  REQUIRE_BRICKS(simulate(1, {.redundancy = 1}, [](SimGroup& group) {
    group.stop(2);
    ScriptedClient(group).run("put x");
    std::filesystem::rename(group.path(0) + "/x", group.path(0) + "/y");
    const std::array<char, 16> version = {0, 0, 1};
    ASSERT_EQ(::lsetxattr((group.path(0) + "/y").c_str(), "trusted.ec.version", version.data(),
                          version.size(), 0),
              0);
    group.start(2);
    heal_all(group);
    for (const std::size_t brick : {0U, 1U})
      EXPECT_TRUE(has(group, brick, "x") || has(group, brick, "y"));
  }));
}

TEST_F(HealEvidenceTest, ADirectoryThatMayBeInTheTrashStaysIfItsPathCannotBeRead) {
  REQUIRE_BRICKS(simulate(1, {.redundancy = 1}, [](SimGroup& group) {
    ScriptedClient user(group);
    Gate& first = SimGroup::gate(*user.graph, 0);
    Call call;
    Mkdir make{.loc = Loc::of(user.client.root(), "new"), .mode = 0755};
    make.xdata.set_gfid(keys::gfid_req, Gfid::reserved(0x77));
    ASSERT_TRUE(first.fop(call, make));
    first.before = [](std::string_view fop) { return fop == "getxattr" ? Errno::io : Errno::ok; };
    Lookup look{.loc = Loc::of(user.client.root(), "new")};
    look.xdata.set_int(lookup_keys::for_certain, 1);
    EXPECT_FALSE(user.client.send(look));
    EXPECT_TRUE(has(group, 0, "new"));
  }));
}

}  // namespace
}  // namespace ashlar
