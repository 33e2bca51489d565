// SimulatedSite: the bricks and processes of one volume, on a network that it shares with another.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/runtime/sim_lane.h"
#include "rpc/transport/sim.h"
#include "tests/sim/brick_directory.h"
#include "tests/sim/file_system.h"
#include "tests/sim/volume.h"

namespace ashlar::sim {

/// Members that start or stop something suspend.
class SimulatedSite {
 public:
  SimulatedSite(std::string name, const Shape& shape, SimLane& lane, SimNetwork& network,
                XlatorLoader& loader, RandomStream random);

  bool can_run() const { return bricks_.front()->directory.exists(); }
  const std::string& name() const { return name_; }
  const Shape& shape() const { return volume_.shape(); }
  std::size_t brick_count() const { return bricks_.size(); }

  /// Starts the bricks, the self-heal daemon and a client.
  void start();
  void stop();
  Graph& client() const { return *client_; }
  /// Replaces the client with one that has nothing cached.
  void renew_client();

  /// The statedumps of the running bricks, which list their locks.
  std::string dump_bricks() const;

  /// As for a secondary, the bricks refuse the changes of all but internal callers.
  void set_read_only(bool is_read_only);

  void start_brick(std::size_t brick);
  void kill_brick(std::size_t brick);
  /// Call it a while before cut_power().
  void expect_power_loss(std::size_t brick, std::uint64_t changes);
  void cut_power(std::size_t brick);

  /// The translators from protocol/client up to distribute, for the process of that name.
  GraphSpec cluster_spec(const std::string& process, Volume::User user = Volume::User::client);
  std::unique_ptr<Graph> start_graph(const GraphSpec& spec);
  /// Cuts the process off from the bricks for good, and stops its graph.
  void kill(const std::string& process, std::unique_ptr<Graph>& graph);

 private:
  struct Brick {
    BrickDirectory directory;
    std::unique_ptr<FileSystem> file_system;
    std::size_t boot = 0;
    std::unique_ptr<Graph> graph;
  };
  std::string host(std::size_t brick) const { return name_ + Volume::host(brick); }

  const std::string name_;
  SimLane& lane_;
  SimNetwork& network_;
  XlatorLoader& loader_;
  RandomStream random_;
  Volume volume_;
  std::vector<std::unique_ptr<Brick>> bricks_;
  std::unique_ptr<Graph> client_, healer_;
  OptionMap read_only_options_;
};

}  // namespace ashlar::sim
