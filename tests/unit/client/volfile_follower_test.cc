// How a process changes from the graph of one volfile to that of the next.
#include "client/volfile_follower.h"

#include <fmt/format.h>

#include "core/runtime/real_lane.h"
#include "tests/unit/client/fake_glusterd.h"

namespace ashlar {
namespace {

using Steps = std::vector<std::string>;
Steps follower_steps;

/// Records when it starts and stops, and accepts any option.
class RecordingXlator final : public Xlator {
 public:
  using Xlator::fop;
  using Xlator::Xlator;
  Result<Lookup::Reply> fop(Call&, Lookup&) override { return Lookup::Reply{}; }
  Result<Void> reconfigure(const OptionMap&) override { return Void{}; }
  Result<Void> init() override {
    follower_steps.push_back("start " + name());
    return Void{};
  }
  void fini() override { follower_steps.push_back("stop " + name()); }
};

class VolfileFollowerTest : public testing::Test {
 protected:
  /// Runs `body` with the graph "a" started, but not yet followed.
  void with(const VolfileFollower::Hooks& hooks, const std::function<void()>& body) {
    static const XlatorModule module = {xlator_abi_hash(), "test/recording",
                                        &XlatorFactory<RecordingXlator>::make,
                                        &XlatorFactory<RecordingXlator>::options};
    XlatorLoader loader("");
    loader.add(module);
    follower_steps.clear();
    lane_.spawn([&] {
      FakeGlusterd glusterd(lane_);
      arguments_.volfile_servers = {"127.0.0.1"};
      arguments_.volfile_server_port = glusterd.listen();
      arguments_.volfile_id = "v";
      VolfileSource source(lane_, arguments_);
      VolfileFollower follower(lane_, arguments_, loader, 16, hooks);
      glusterd_ = &glusterd;
      source_ = &source;
      follower_ = &follower;
      glusterd.volfile = volfile_of("a");
      if (const Result<Void> started = follower.start(source.first().value_or("")))
        body();
      else
        ADD_FAILURE() << "the first graph did not start: " << describe(started.error());
      source.stop();
      follower.stop();
      glusterd.stop();
      lane_.stop();
    });
    lane_.run();
  }
  static std::string volfile_of(std::string_view top) {
    return fmt::format("volume {}\n  type test/recording\n  option mode on\nend-volume\n", top);
  }
  void publish(std::string_view top) {
    glusterd_->volfile = volfile_of(top);
    glusterd_->tell_of_change();
  }
  static void await(const std::function<bool()>& holds) {
    for (int i = 0; i < 3000 && !holds(); ++i) this_fiber::sleep_for(std::chrono::milliseconds(10));
    EXPECT_TRUE(holds());
  }
  void switch_to(std::string_view top) {
    follower_->follow(*source_);
    publish(top);
    await([&] { return follower_->volfile() == volfile_of(top); });
  }

  RealLane lane_;
  Arguments arguments_;
  FakeGlusterd* glusterd_ = nullptr;
  VolfileSource* source_ = nullptr;
  VolfileFollower* follower_ = nullptr;
};

TEST_F(VolfileFollowerTest, StartsTheNewGraphOfADaemonBeforeItStopsTheOldOne) {
  with({}, [&] {
    switch_to("b");
    EXPECT_EQ(follower_steps, (Steps{"start a", "start b", "stop a"}));
  });
}

TEST_F(VolfileFollowerTest, KeepsTheOldGraphAndRetriesUntilTheFilesHaveMoved) {
  const std::vector<Errno> failures = {Errno::notconn, Errno::io, Errno::acces};
  std::size_t attempts = 0;
  const auto move_files = [&](Graph&) -> Result<Void> {
    EXPECT_EQ(follower_->graph()->top().name(), "a");
    if (attempts < failures.size()) return fail(failures[attempts++]);
    return Void{};
  };
  with({.move_files = move_files}, [&] {
    switch_to("b");
    EXPECT_EQ(follower_steps, (Steps{"start a", "start b", "stop b", "start b", "stop b", "start b",
                                     "stop b", "start b", "stop a"}));
  });
}

TEST_F(VolfileFollowerTest, AppliesAnOverrideThatIsSetDuringASwitch) {
  const auto move_files = [&](Graph&) -> Result<Void> {
    arguments_.overrides.push_back({.pattern = "*", .key = "mode", .value = "off"});
    follower_->reapply();
    return Void{};
  };
  with({.move_files = move_files}, [&] {
    switch_to("b");
    EXPECT_EQ(follower_->graph()->spec().back().options, (OptionMap{{"mode", "off"}}));
  });
}

TEST_F(VolfileFollowerTest, AppliesAVolfileThatArrivedWhileTheFirstGraphWasStarting) {
  with({}, [&] {
    publish("b");
    await([&] { return glusterd_->ids_told == 2; });
    // Once the source fetches the volfile again, it has processed the first reply.
    publish("b");
    await([&] { return glusterd_->ids_told == 3; });
    follower_->follow(*source_);
    await([&] { return follower_->graph()->top().name() == "b"; });
  });
}

}  // namespace
}  // namespace ashlar
