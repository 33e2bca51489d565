// A change that waits for a brick's disk must not take effect after another client's later change.
#include <fcntl.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "protocol/fops/effects.h"
#include "tests/unit/sim/sim_brick.h"

namespace ashlar {
namespace {

/// Delays the next change, as a file system does that wakes its writers in any order.
class DelayingDisk final : public EveryFopXlator<DelayingDisk> {
 public:
  using EveryFopXlator<DelayingDisk>::EveryFopXlator;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (is_change(op) && std::exchange(delays_next, false)) {
      const Shield shield;
      is_waiting = true;
      this_fiber::sleep_for(std::chrono::seconds(3));
      is_waiting = false;
    }
    return next(call, op);
  }

  bool delays_next = false, is_waiting = false;
};

class ChangeOrderTest : public testing::Test {
 public:
  /// Runs `body` on a brick that has the files "f" and "g".
  void on_brick(const std::function<void()>& body) {
    if (!directory_.exists()) GTEST_SKIP() << "needs root";
    static const XlatorModule module = {xlator_abi_hash(), "test/disk",
                                        &XlatorFactory<DelayingDisk>::make,
                                        &XlatorFactory<DelayingDisk>::options};
    loader_.add(module);
    const OptionMap storage = {{"directory", directory_.path()}, {"health-check-interval", "0"}};
    lane_.spawn([&] {
      graph_ = start_graph(lane_, loader_,
                           {{"storage", "storage/posix", storage, {}},
                            {"disk", "test/disk", {}, {"storage"}},
                            {"locks", "features/locks", {}, {"disk"}}});
      f = SimClient(*graph_, 1).create("f", O_RDWR, lane_.new_gfid()).value().fd;
      g = SimClient(*graph_, 1).create("g", O_RDWR, lane_.new_gfid()).value().fd;
      body();
      f = g = {};
      graph_->stop();
      graph_.reset();
      lane_.stop();
    });
    lane_.run();
  }

  /// Sends `later` while the disk delays `earlier`, and returns whether `later` has ended first.
  template <class Earlier, class Later>
  bool overtakes(Earlier earlier, Later later, bool is_same_client = false) {
    auto& disk = dynamic_cast<DelayingDisk&>(*graph_->find("disk"));
    Call first{.client = ClientPtr(new Client("first"))};
    Call second{.client = is_same_client ? first.client : ClientPtr(new Client("second"))};
    disk.delays_next = true;
    Nursery beside;
    beside.spawn([&] { EXPECT_TRUE(graph_->top().fop(first, earlier)); });
    this_fiber::sleep_for(std::chrono::seconds(1));
    EXPECT_TRUE(disk.is_waiting);
    EXPECT_TRUE(graph_->top().fop(second, later));
    const bool has_overtaken = disk.is_waiting;
    beside.join();
    return has_overtaken;
  }

  static Write write(const FdPtr& fd, std::uint64_t offset, const std::string& text) {
    return {.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(text))};
  }
  Loc name(const std::string& text) const { return Loc::of(graph_->inodes().root(), text); }
  SimClient reader() const { return {*graph_, 1}; }

  FdPtr f, g;

 private:
  SimLane lane_{1};
  XlatorLoader loader_{places::built_xlators()};
  TemporaryBrick directory_;
  std::unique_ptr<Graph> graph_;
};

TEST_F(ChangeOrderTest, AWriteFollowsADelayedChangeOfItsBytes) {
  on_brick([&] {
    EXPECT_FALSE(overtakes(write(f, 0, "old"), write(f, 2, "new")));
    EXPECT_EQ(reader().read(f, 0, 9).value(), "olnew");
    EXPECT_FALSE(overtakes(Ftruncate{.fd = f, .offset = 1}, write(f, 1, "k")));
    EXPECT_EQ(reader().read(f, 0, 9).value(), "ok");
  });
}

TEST_F(ChangeOrderTest, ARenameFollowsADelayedRemovalOfItsNewName) {
  on_brick([&] {
    EXPECT_FALSE(overtakes(Unlink{.loc = name("f")}, Rename{.from = name("g"), .to = name("f")}));
    EXPECT_TRUE(reader().lookup("f"));
  });
}

TEST_F(ChangeOrderTest, AttributesAndXattrsChangeInOrder) {
  on_brick([&] {
    const auto chmod = [&](std::uint32_t mode) {
      return Fsetattr{.fd = f, .stbuf = {.mode = mode}, .valid = setattr_valid::mode};
    };
    EXPECT_FALSE(overtakes(chmod(0666), chmod(0600)));
    Fsetxattr set{.fd = f};
    set.dict.set_text(DictKey("trusted.color"), "red");
    EXPECT_FALSE(overtakes(set, set));
  });
}

TEST_F(ChangeOrderTest, UnrelatedChangesAndThoseOfOneClientDoNotWait) {
  on_brick([&] {
    EXPECT_TRUE(overtakes(write(f, 0, "old"), write(f, 3, "new")));
    EXPECT_TRUE(overtakes(write(f, 0, "old"), write(g, 0, "new")));
    EXPECT_TRUE(overtakes(write(f, 0, "old"), write(f, 0, "new"), true));
    EXPECT_TRUE(overtakes(Unlink{.loc = name("f")}, Unlink{.loc = name("g")}));
  });
}

}  // namespace
}  // namespace ashlar
