// The hint with which delegations spare replicate the assessment of an object.
#include <string>

#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class AgreementTest : public TappedVolumeTest, public testing::WithParamInterface<const char*> {
 public:
  /// `holder` has listed the directory d, and has not looked its files up on the bricks. Each has
  /// the value "old" in the xattr trusted.x, which is not cached.
  void share(const std::function<void(App& holder, App& other)>& body) {
    use_fast_network();
    run("replica3", [&] {
      App other = mount("other", "off");
      fill(other, "d", files);
      for (int i = 0; i < files; ++i) set_xattr(other, other.at(path(i)), "trusted.x", "old");
      App holder = mount("holder", GetParam());
      holder.list(holder.root());
      holder.list(holder.at("d").inode);
      body(holder, other);
    });
  }
  static std::string path(std::size_t file) { return "d/f" + std::to_string(file); }
  static std::string value(App& app, const Loc& file) {
    const Getxattr::Reply reply = app.send(Getxattr{.loc = file, .name_ = "trusted.x"});
    return std::string(reply.dict.get_bytes("trusted.x").value_or("none"));
  }
  /// Makes the first brick the one that is read, unless it is known to be stale.
  void prefer_first_brick() { volume.options["cluster.read-subvolume-index"] = "0"; }

  static constexpr int files = 6;
};
INSTANTIATE_TEST_SUITE_P(Modes, AgreementTest, testing::Values("read", "write"));

TEST_P(AgreementTest, ListedFilesAreReadAndChangedWithoutALookup) {
  share([&](App& holder, App& other) {
    const Requests reads = requests_of(holder, [&] {
      for (int i = 0; i < files; ++i) EXPECT_EQ(value(holder, holder.at(path(i))), "old");
    });
    EXPECT_EQ(reads.total(), files * 1u) << reads.text();
    const Requests changes = requests_of(holder, [&] {
      for (int i = 0; i < files; ++i) holder.chmod(holder.at(path(i)).inode, 0600);
    });
    EXPECT_EQ(changes.of("lookup"), 0u) << changes.text();
    // The first change has a lock request of its own, which asks the bricks what they support.
    EXPECT_LE(changes.total() - changes.of("lease"), files * 6u + 3) << changes.text();
    for (int i = 0; i < files; ++i) EXPECT_EQ(other.stat(path(i)).mode & 0777, 0600u);
  });
}

TEST_P(AgreementTest, AFailedOpenOnTheBricksIsRepeatedBeforeTheFileIsRemoved) {
  share([&](App& holder, App& other) {
    const FdPtr fd = holder.send(Open{.loc = holder.at(path(0))}).fd;
    for (const char* failing : {"open", ""}) {
      for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
        tap(holder, brick).failing_fop = failing;
      this_fiber::sleep_for(1200ms);
    }
    other.send(Unlink{.loc = other.name(path(0))});
    EXPECT_EQ(holder.read(fd), "x");
  });
}

TEST_P(AgreementTest, TheHintEndsWithTheDelegation) {
  prefer_first_brick();
  share([&](App& holder, App& other) {
    const Loc file = holder.at(path(0));
    EXPECT_EQ(value(holder, file), "old");
    tap(other, 0).failing_fop = "setxattr";
    set_xattr(other, other.at(path(0)), "trusted.x", "new");
    EXPECT_EQ(value(holder, file), "new");
  });
}

TEST_P(AgreementTest, TheHintEndsWithTheLease) {
  prefer_first_brick();
  share([&](App& holder, App& other) {
    const Loc file = holder.at(path(0));
    this_fiber::sleep_for(5s);  // the bricks do not tell an idle holder of a recall
    tap(other, 0).failing_fop = "setxattr";
    set_xattr(other, other.at(path(0)), "trusted.x", "new");
    EXPECT_EQ(value(holder, file), "new");
  });
}

TEST_P(AgreementTest, TheHoldersOwnBlameTakesPrecedence) {
  prefer_first_brick();
  share([&](App& holder, App&) {
    tap(holder, 0).failing_fop = "setxattr";
    set_xattr(holder, holder.at(path(0)), "trusted.x", "new");
    EXPECT_EQ(value(holder, holder.at(path(0))), "new");
    this_fiber::sleep_for(2s);
    holder.graph().inodes().set_lru_max(0);  // replicate forgets the file
    EXPECT_EQ(value(holder, holder.at(path(0))), "new");
    EXPECT_EQ(counter(holder, "recalls"), 0u);
  });
}

TEST_P(AgreementTest, AChangeWhileABrickIsDownIsNotReadFromItLater) {
  prefer_first_brick();
  share([&](App& holder, App& other) {
    const Loc file = holder.at(path(0));
    stop_brick(0);
    set_xattr(holder, file, "trusted.x", "new");
    start_brick(0);
    this_fiber::sleep_for(10s);
    holder.list(holder.at("d").inode);
    EXPECT_EQ(value(holder, file), "new");
    EXPECT_EQ(value(other, other.at(path(0))), "new");
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
