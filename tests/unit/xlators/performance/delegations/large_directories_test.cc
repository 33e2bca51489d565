// Directories that are delegated only while a program lists them. With the smallest cache, a few
// hundred entries are that many.
#include <algorithm>

#include "protocol/delegation.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class LargeDirectoryTest : public TappedVolumeTest {
 public:
  static constexpr std::size_t entry_count = 520;

  void with_directory(BodyRef<App&, App&> body) {
    volume.options["performance.delegation-cache-size"] = "1MB";
    run("2", [&] {
      use_fast_network();
      App other = mount("other", "off");
      fill(other, "top", 0);
      const InodePtr inner = fill(other, "top/d", 0);
      for (std::size_t i = 0; i < entry_count; ++i)
        other.send(Mknod{.loc = Loc::of(inner, std::to_string(i)), .mode = S_IFREG | 0644});
      this_fiber::sleep_for(5s);
      App app = mount("app");
      directory = app.at("top/d").inode;
      body(app, other);
      directory = {};
    });
  }
  void look_up_all(App& app) const {
    for (std::size_t i = 0; i < entry_count; ++i)
      app.send(Lookup{.loc = Loc::of(directory, std::to_string(i))});
  }
  /// As du does.
  void examine(App& app) const {
    EXPECT_EQ(app.list(directory).size(), entry_count);
    look_up_all(app);
  }

  InodePtr directory;
};

TEST_F(LargeDirectoryTest, LookupsAloneDoNotFetchItAndAListingDoes) {
  with_directory([&](App& app, App&) {
    look_up_all(app);
    EXPECT_LT(counter(app, "objects"), 10U);
    // Neither those attempts nor that of the prefetcher keep the listing from its own.
    const Requests sent = requests_of(app, [&] {
      app.names("top");
      examine(app);
    });
    EXPECT_LE(sent.total(), entry_count / 20) << sent.text();
    EXPECT_LE(counter(app, "metadata-bytes") + counter(app, "content-bytes"), 1U << 20);
  });
}

TEST_F(LargeDirectoryTest, ARecallDuringTheListingLeavesNothingStale) {
  with_directory([&](App& app, App& other) {
    bool has_changed = false;
    tap(app, 0).on_reply = [&](std::string_view fop, Dict&) {
      if (fop == "readdirp" && !std::exchange(has_changed, true))
        other.chmod(other.at("top/d/7").inode, 0600);
    };
    EXPECT_EQ(app.list(directory).size(), entry_count);
    EXPECT_GE(counter(app, "recalls"), 1U);
    EXPECT_EQ(app.stat("top/d/7").mode & 0777, 0600U);
    tap(app, 0).on_reply = {};
    // The lookups that follow the listing get the delegation back.
    this_fiber::sleep_for(2s);
    EXPECT_LE(requests_of(app, [&] { look_up_all(app); }).total(), entry_count / 5);
  });
}

TEST_F(LargeDirectoryTest, BricksWithALowerLimitRefuseItAndAreNotAskedAgainAtOnce) {
  with_directory([&](App& app, App&) {
    for (const std::size_t brick : {0, 1})
      tap(app, brick).on_request = [](std::string_view, Dict& xdata) {
        if (xdata.contains(delegation::limit_key)) xdata.set_uint(delegation::limit_key, 100);
      };
    examine(app);
    EXPECT_LT(counter(app, "objects"), 10U);
    const std::uint64_t refusals = counter(app, "refusals");
    EXPECT_EQ(app.list(directory).size(), entry_count);
    EXPECT_EQ(counter(app, "refusals"), refusals);
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
