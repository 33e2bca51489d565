// Operations as the command line asks for them, on a daemon without processes.
#pragma once

#include <sys/xattr.h>

#include "core/runtime/sim_lane.h"
#include "fixtures.h"
#include "glusterd/glusterd.h"
#include "glusterd/health/health.h"
#include "glusterd/monitor/monitor.h"
#include "glusterd/server/cli_server.h"
#include "tests/unit/body_ref.h"

namespace ashlar::glusterd {
namespace fs = std::filesystem;
namespace op = cli_protocol::op;
using cli_protocol::Reply;
using Json = nlohmann::json;

inline Settings settings_in(const std::string& directory) {
  Settings settings;
  settings.working_directory = directory + "/lib";
  settings.run_directory = directory + "/run";
  settings.log_directory = directory + "/log";
  settings.groups_directory = directory + "/shipped";
  settings.brick_program = "/bin/false";
  settings.client_program = "/bin/false";
  settings.allows_every_type = true;  // no module is loaded here
  for (const char* name : {"/lib", "/run", "/log", "/shipped"})
    fs::create_directories(directory + name);
  return settings;
}

/// The daemon's parts without its door.
struct Parts : Services {
  Parts(Lane& own_lane, const Settings& own_settings) : Services(own_lane, own_settings) {
    add_features(*this);
  }
  ~Parts() {
    feature<Health>().close();
    feature<Monitor>().close();
    pool.close();
    close();
    hooks.stop();
  }

  History history{settings.log_directory + "/cmd_history.log"};
  CliServer server{*this, history};
};

class Operations : public testing::Test {
 protected:
  void SetUp() override {
    if (::lsetxattr(directory_.path().c_str(), "trusted.test", "", 0, 0) != 0)
      GTEST_SKIP() << "no trusted.* attributes here";
  }

  /// Runs the body on a fiber, with the daemon's parts as they come up after a start.
  void with_daemon(BodyRef<> body) {
    SimLane lane(1);
    lane.spawn([&] {
      Parts parts(lane, settings_);
      parts_ = &parts;
      ASSERT_TRUE(parts.cluster.load());
      parts.rebalances.load();
      body();
      parts_ = nullptr;
    });
    lane.run();
  }

  Reply ask(std::string_view name, Json args = Json::object(), bool is_remote = false) {
    const PeerAddress stranger{.host = "192.0.2.7", .port = 40000};
    return parts_->server.answer(
        {.op = std::string(name), .args = std::move(args), .command = std::string(name)},
        is_remote ? &stranger : nullptr);
  }
  std::string error(std::string_view name, Json args = Json::object()) {
    const Reply reply = ask(name, std::move(args));
    EXPECT_NE(reply.op_ret, 0) << name << " " << reply.data;
    return reply.op_errstr;
  }
  Json data(std::string_view name, Json args = Json::object()) {
    const Reply reply = ask(name, std::move(args));
    EXPECT_EQ(reply.op_ret, 0) << name << ": " << reply.op_errstr;
    return reply.data;
  }

  std::string brick(const std::string& name) const {
    return "127.0.0.1:" + directory_.path() + "/" + name;
  }
  Json create_args(const std::string& volume, const std::vector<std::string>& bricks) const {
    return {{"volname", volume},     {"bricks", bricks},   {"replica_count", 1},
            {"arbiter_count", 0},    {"thin_arbiter", ""}, {"disperse_count", 0},
            {"redundancy_count", 0}, {"stripe_count", 1},  {"transport", "tcp"},
            {"force", true}};
  }
  std::string option(const std::string& key) {
    const Json found = data(op::volume_get, {{"volname", "v"}, {"key", key}})["options"][0];
    return found["value"].is_null() ? "(null)" : found["value"].get<std::string>();
  }
  Json set(const std::string& volume, const std::string& key, const std::string& value) const {
    return {{"volname", volume}, {"options", {{{"key", key}, {"value", value}}}}};
  }

  const TempDir directory_;
  const Settings settings_ = settings_in(directory_.path());
  Parts* parts_ = nullptr;
};

}  // namespace ashlar::glusterd
