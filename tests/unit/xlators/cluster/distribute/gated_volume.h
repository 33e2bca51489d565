// A distributed volume in which a test can hold up or fail the requests of one client.
#pragma once

#include <string>

#include "tests/unit/xlators/cluster/common/sim_group.h"
#include "tests/unit/xlators/cluster/distribute/volume_test.h"

namespace ashlar::distribute {

class GatedVolumeTest : public VolumeTest {
 public:
  /// A client with a Gate above each brick. Its connections are named HOST@gated.
  PathClient gated_client() {
    static const XlatorModule module = {xlator_abi_hash(), "test/gate", &XlatorFactory<Gate>::make,
                                        &XlatorFactory<Gate>::options};
    above_leaves = &module;
    link_suffix = "@gated";
    PathClient made = client();
    gated_ = &graph_of_last_client();
    above_leaves = nullptr;
    link_suffix.clear();
    return made;
  }
  Gate& gate(std::size_t brick) const { return SimGroup::gate(*gated_, brick); }

  /// Sends the request to one brick, below distribute.
  template <class F>
  Result<typename F::Reply> send_to_brick(std::size_t brick, F op, Call call = {}) {
    return gate(brick).fop(call, op);
  }
  bool is_on_any_brick(const std::string& path) const {
    for (std::size_t brick = 0; brick < bricks.size(); ++brick)
      if (is_on(brick, path)) return true;
    return false;
  }

 private:
  Graph* gated_ = nullptr;
};

}  // namespace ashlar::distribute
