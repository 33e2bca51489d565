// Which concurrent syncs of a directory share a request to the bricks, and which must not.
#include <vector>

#include "protocol/cluster/directory_sync.h"
#include "protocol/recovery/requests.h"
#include "tapped_volume.h"
#include "xlators/cluster/common/sync_ledger.h"

namespace ashlar::delegation_test {
namespace {

class SharedSyncsTest : public TappedVolumeTest, public testing::WithParamInterface<const char*> {
 public:
  static constexpr std::size_t caller_count = 8;

  void with_directory(BodyRef<App&> body) {
    run(GetParam(), [&] {
      App app = mount("app", "off");
      directory = fill(app, "d", 1);
      body(app);
      directory = {};
    });
  }
  Fsyncdir anonymous() const { return {.fd = directory_sync::fd_for_application(directory)}; }
  Fsyncdir opened(App& app) const {
    return {.fd = app.send(Opendir{.loc = Loc::of(directory)}).fd};
  }
  /// Sends the syncs at once. Returns how many the last brick gets, and sets `failures`.
  std::size_t requests_for(App& app, const std::vector<Fsyncdir>& syncs) {
    failures = 0;
    requests_of(app, [&] {
      Nursery callers;
      for (const Fsyncdir& op : syncs) callers.spawn([&] { failures += !app.attempt(op); });
      callers.join();
    });
    return tap(app, volume.bricks.size() - 1).requests.of("fsyncdir");
  }

  InodePtr directory;
  std::size_t failures = 0;
};
INSTANTIATE_TEST_SUITE_P(Layouts, SharedSyncsTest, testing::Values("replica3", "4+2"));

TEST_P(SharedSyncsTest, CallersThatArriveDuringASyncShareTheNextOne) {
  with_directory([&](App& app) {
    std::vector<Fsyncdir> syncs;
    while (syncs.size() < caller_count)
      syncs.push_back(syncs.size() % 2 ? anonymous() : opened(app));
    EXPECT_EQ(requests_for(app, syncs), 2U);
    EXPECT_EQ(failures, 0U);
  });
}

// The reply of the first sync is late, but the bricks have carried it out before the name was made.
TEST_P(SharedSyncsTest, ASyncThatBeganBeforeAChangeDoesNotCoverIt) {
  with_directory([&](App& app) {
    std::vector<std::string_view> order;
    Tap& brick = tap(app, 0);
    brick.on_reply = [&](std::string_view fop, Dict&) {
      if (fop != "fsyncdir" && fop != "mknod") return;
      order.push_back(fop);
      if (order.size() == 1) this_fiber::sleep_for(10 * round_trip);
    };
    Nursery earlier;
    earlier.spawn([&] { app.send(anonymous()); });
    this_fiber::sleep_for(2 * round_trip);
    app.send(Mknod{.loc = Loc::of(directory, "new"), .mode = S_IFREG | 0600});
    app.send(anonymous());
    EXPECT_EQ(order, (std::vector<std::string_view>{"fsyncdir", "mknod", "fsyncdir"}));
    earlier.join();
    brick.on_reply = {};
  });
}

TEST_P(SharedSyncsTest, AFailedOrPartialSyncIsNotShared) {
  with_directory([&](App& app) {
    const std::vector<Fsyncdir> syncs(caller_count, anonymous());
    tap(app, 0).failing_fop = "fsyncdir";
    tap(app, 0).failure = Errno::notconn;
    EXPECT_GE(requests_for(app, syncs), caller_count);
    EXPECT_EQ(failures, 0U);
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
      tap(app, brick).failing_fop = "fsyncdir";
    requests_for(app, syncs);
    EXPECT_EQ(failures, caller_count);
  });
}

TEST_P(SharedSyncsTest, ACallerThatAsksForAWholeCommitGetsItsOwnReply) {
  with_directory([&](App& app) {
    Fsyncdir whole = anonymous();
    whole.xdata.set_int(whole_commit::key, 1);
    EXPECT_EQ(requests_for(app, std::vector(caller_count, whole)), caller_count);
  });
}

TEST_P(SharedSyncsTest, EachFdThatWasOpenDuringALossReportsIt) {
  with_directory([&](App& app) {
    const std::vector<Fsyncdir> syncs = {anonymous(), anonymous(), opened(app), opened(app)};
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
      ledger::account_of(*directory, *tap(app, brick).children().front())
          .owe_to_open_fds(Error(Errno::io));
    requests_for(app, syncs);
    EXPECT_EQ(failures, 2U);
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
