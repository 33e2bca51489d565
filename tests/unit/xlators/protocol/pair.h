#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/runtime/sim_lane.h"
#include "rpc/transport/sim.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/xlator_test.h"
#include "xlators/protocol/client/client.h"
#include "xlators/protocol/server/server.h"

namespace ashlar {

/// A client graph (protocol/client alone) and a brick graph (protocol/server over a FakeChild) that
/// talk over a simulated network in one process.
class PairTest : public testing::TestWithParam<int> {
 public:
  static constexpr const char* brick_path = "/b1";

  void with(BodyRef<> body) {
    log_sink::set_level(LogLevel::error);
    lane.spawn([&, body] {
      start_brick();
      start_client();
      body();
      client->stop();
      client.reset();
      if (brick) stop_brick();
    });
    lane.run();
  }

  void start_brick() {
    XlatorLoader loader("");
    add(loader);
    OptionMap options = {
        {"transport-type", "sim"}, {"transport.sim.name", "brick"}, {"auth.addr./b1.allow", "*"}};
    for (const auto& [key, value] : server_options) options[key] = value;
    auto built = Graph::build({{brick_path, "test/fake", {{"volume-id", volume_id}}, {}},
                               {"server", "protocol/server", options, {brick_path}}},
                              loader, lane, 0, 1024);
    ASSERT_TRUE(built) << describe(built.error());
    brick = std::move(*built);
    fake = static_cast<FakeChild*>(brick->find(brick_path));
    script(*fake);
    auto started = brick->start();
    ASSERT_TRUE(started) << describe(started.error());
  }
  void stop_brick() {
    brick->stop();
    brick.reset();
    fake = nullptr;
  }
  /// The brick's process is killed: what it was doing is over.
  void restart_brick() {
    stop_brick();
    start_brick();
  }

  void start_client() {
    XlatorLoader loader("");
    add(loader);
    OptionMap options = {
        {"transport-type", "sim"}, {"remote-host", "brick"}, {"remote-subvolume", brick_path}};
    for (const auto& [key, value] : client_options) options[key] = value;
    auto built = Graph::build({{"leaf", "protocol/client", options, {}}}, loader, lane, 0, 1024);
    ASSERT_TRUE(built) << describe(built.error());
    client = std::move(*built);
    client->on_event([this](const Event& event) { events.push_back(event); });
    auto started = client->start();
    ASSERT_TRUE(started) << describe(started.error());
  }

  template <class F>
  Result<typename F::Reply> send(F op, Call call = {}) {
    return client->top().fop(call, op);
  }
  InodePtr inode(std::uint8_t number, std::uint32_t type = S_IFREG) {
    return client->inodes().intern(Gfid::reserved(number), type);
  }
  template <class E>
  int count() const {
    return static_cast<int>(std::ranges::count_if(
        events, [](const Event& event) { return std::holds_alternative<E>(event); }));
  }
  static Iatt file(std::uint8_t number, std::uint32_t mode = S_IFREG | 0644) {
    Iatt iatt;
    iatt.gfid = Gfid::reserved(number);
    iatt.ino = iatt.gfid.ino();
    iatt.mode = mode;
    iatt.flags = Iatt::has_all_but_btime;
    return iatt;
  }

  SimLane lane{static_cast<std::uint64_t>(GetParam())};
  SimNetwork network{lane};
  std::string volume_id = "9a6747f8-6256-44eb-b16a-5867869c3227";
  OptionMap server_options;
  OptionMap client_options;
  /// Gives each brick process its scripts.
  std::function<void(FakeChild&)> script = [](FakeChild&) {};
  std::unique_ptr<Graph> brick;
  std::unique_ptr<Graph> client;
  FakeChild* fake = nullptr;
  std::vector<Event> events;

 private:
  template <class X>
  static void add_type(XlatorLoader& loader, const char* type) {
    static const XlatorModule module = {xlator_abi_hash(), type, &XlatorFactory<X>::make,
                                        &XlatorFactory<X>::options};
    loader.add(module);
  }
  static void add(XlatorLoader& loader) {
    add_type<FakeChild>(loader, "test/fake");
    add_type<server::Server>(loader, "protocol/server");
    add_type<client::ProtocolClient>(loader, "protocol/client");
  }
};

}  // namespace ashlar
