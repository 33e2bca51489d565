// Makes a client lose connections, and with them its locks, while one of its requests is delayed.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rpc/transport/sim.h"
#include "tests/unit/xlators/cluster/common/sim_group.h"

namespace ashlar {

class Interruption {
 public:
  /// The client that is interrupted appends this to the names of its hosts.
  static constexpr const char* link_suffix = "@gated";
  static const XlatorModule& gate_module() {
    static const XlatorModule module = {xlator_abi_hash(), "test/gate", &XlatorFactory<Gate>::make,
                                        &XlatorFactory<Gate>::options};
    return module;
  }

  /// `meanwhile` runs on a fiber of its own, because it may have to wait for the delayed client.
  Interruption(Lane& lane, std::vector<std::string> hosts, std::function<void()> meanwhile)
      : lane_(lane), hosts_(std::move(hosts)), meanwhile_(std::move(meanwhile)) {}

  /// Returns a hook for a Gate. At the first `fop`, it breaks the connections to the hosts, starts
  /// `meanwhile`, and returns `outcome` when the client has reconnected.
  std::function<Errno(std::string_view)> at(std::string_view fop, Errno outcome = Errno::ok) {
    return [this, fop, outcome, has_begun = has_begun_](std::string_view seen) {
      if (seen != fop || std::exchange(*has_begun, true)) return Errno::ok;
      for (const std::string& host : hosts_) SimNetwork::of(lane_)->cut(host + link_suffix);
      others_.spawn([this] { meanwhile_(); });
      this_fiber::sleep_for(std::chrono::seconds(5));
      return outcome;
    };
  }
  /// Waits for `meanwhile`. Returns whether the interruption took place.
  bool finish() {
    others_.join();
    return std::exchange(*has_begun_, true);
  }

 private:
  Lane& lane_;
  std::vector<std::string> hosts_;
  std::function<void()> meanwhile_;
  /// Shared with the hooks, which may outlive this object.
  std::shared_ptr<bool> has_begun_ = std::make_shared<bool>(false);
  Nursery others_;
};

}  // namespace ashlar
