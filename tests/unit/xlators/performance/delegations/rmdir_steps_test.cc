// The requests of an rmdir on a volume with several replica sets, and the locks that they carry.
#include <sys/xattr.h>

#include <string>

#include "protocol/keys.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class RmdirStepsTest : public TappedVolumeTest, public testing::WithParamInterface<const char*> {
 public:
  /// The directories d0 to d4 are empty. `app` has listed them, and has removed another one.
  void share(const std::string& layout, const std::function<void(App& app, App& other)>& body) {
    use_fast_network();
    run(layout, [&] {
      // The root has its times from the machine's clock, and the simulated one must not be slower.
      lane.shift_clock(std::chrono::years(100));
      App other = mount("other", "off");
      for (int i = 0; i <= directories; ++i) other.mkdir(other.name(path(i)));
      App app = mount("app", GetParam());
      app.walk(app.root(), {});
      app.send(removal(app, directories));
      body(app, other);
      this_fiber::sleep_for(3s);
      EXPECT_FALSE(has_locks());
    });
  }
  static std::string path(int directory) { return "d" + std::to_string(directory); }
  static Rmdir removal(App& app, int directory) {
    return {.loc = Loc::of(app.root(), path(directory), app.at(path(directory)).inode)};
  }
  bool has_locks() {
    StateDump dump;
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
      if (brick_graph(brick)) brick_graph(brick)->find("v-locks")->dump(dump);
    return dump.text().contains("(ACTIVE)");
  }

  static constexpr int directories = 5;
};
INSTANTIATE_TEST_SUITE_P(Modes, RmdirStepsTest, testing::Values("off", "read", "write"));

TEST_P(RmdirStepsTest, EachBrickGetsALookupAndTheRmdir) {
  share("4x3", [&](App& app, App& other) {
    std::vector<Rmdir> removals;
    removals.reserve(directories);
    for (int i = 0; i < directories; ++i) removals.push_back(removal(app, i));
    const Requests requests = requests_of(app, [&] {
      for (const Rmdir& one : removals) app.send(one);
    });
    // One listing in each set, beside which each brick shows that it has lost no name. The namespace
    // lock takes 12 requests, the check of the layout 3, and the xattrs 1. The parent is locked in
    // each set, at most twice.
    constexpr std::size_t bricks = 12, each = 3 * bricks + 4 + 16;
    EXPECT_LE(requests.total() - requests.of("lease"), directories * each + 4 * bricks)
        << requests.text();
    EXPECT_EQ(requests.of("opendir"), 0u);
    EXPECT_EQ(other.list(other.root()).size(), 0u);
  });
}

TEST_P(RmdirStepsTest, AnEarlierBrickGetsSeparateRequests) {
  share("2x3", [&](App& app, App& other) {
    tap(app, 4).on_request = [](std::string_view fop, Dict& xdata) {
      xdata.erase(compound_keys::before_rmdir);
      xdata.erase(compound_keys::then_unlock);
      if (fop == "lookup") xdata.erase(compound_keys::lock_first);
    };
    app.send(removal(app, 0));
    const Rmdir second = removal(app, 1);
    EXPECT_EQ(requests_of(app, [&] { app.send(second); }).of("opendir"), 6u);
    EXPECT_EQ(other.error_of(path(0)), Errno::noent);
    EXPECT_EQ(other.error_of(path(1)), Errno::noent);
  });
}

TEST_P(RmdirStepsTest, AnotherClientsEntriesAndLocksAreRespected) {
  share("2x3", [&](App& app, App& other) {
    for (int i = 0; i < 2; ++i)
      for (const char* name : {"/a", "/b"}) other.create(other.name(path(i) + name), "x");
    for (const char* name : {"/a", "/b"}) other.send(Unlink{.loc = other.name(path(0) + name)});
    EXPECT_TRUE(has_locks());
    app.send(removal(app, 0));
    const auto refused = app.attempt(removal(app, 1));
    EXPECT_TRUE(!refused && refused.error() == Errno::notempty);
    EXPECT_EQ(other.error_of(path(0)), Errno::noent);
    EXPECT_EQ(other.names(path(1)), (Names{"a", "b"}));
  });
}

TEST_P(RmdirStepsTest, TheCopiesAreRestoredAfterAFailure) {
  share("2x3", [&](App& app, App& other) {
    for (int set = 0; set < 2; ++set) {
      set_xattr(other, other.at(path(set)), "user.a", "one");
      for (int brick = 0; brick < 6; ++brick)
        tap(app, brick).failing_fop = brick / 3 == set ? "rmdir" : "";
      // Under a write delegation, the sync reports the failure.
      const FdPtr root = app.send(Opendir{.loc = Loc::of(app.root())}).fd;
      EXPECT_FALSE(app.attempt(removal(app, set)) && app.attempt(Fsyncdir{.fd = root}));
      for (const Brick& brick : volume.bricks)
        EXPECT_EQ(::getxattr((brick.path + "/" + path(set)).c_str(), "user.a", nullptr, 0), 3);
      for (const char* name : {"/a", "/b", "/c"}) app.create(app.name(path(set) + name), "x");
      EXPECT_EQ(other.names(path(set)), (Names{"a", "b", "c"}));
    }
  });
}

TEST_P(RmdirStepsTest, AReplicaThatFailsOrIsDownIsBlamed) {
  share("2x3", [&](App& app, App& other) {
    tap(app, 0).failing_fop = "rmdir";
    app.send(removal(app, 0));
    EXPECT_EQ(other.error_of(path(0)), Errno::noent);
    tap(app, 0).failing_fop = "";
    stop_brick(3);
    app.send(removal(app, 1));
    start_brick(3);
    this_fiber::sleep_for(10s);
    EXPECT_EQ(other.error_of(path(1)), Errno::noent);
    EXPECT_EQ(other.list(other.root()).size(), 3u);
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
