// The witnesses of a simulated replica 2 volume, and the check that only one brick leads.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "rpc/server.h"
#include "rpc/witness/witness.h"
#include "tests/unit/xlators/temporary_brick.h"

namespace ashlar::sim {

class Cluster;

/// Each stands for the glusterd of a node without bricks. Only the faults that name them hit them.
class Witnesses {
 public:
  static constexpr std::size_t count = 2;
  static std::string host(std::size_t number) { return "witness" + std::to_string(number); }
  /// The value of the bricks' option ashlar.witnesses.
  static std::string option();
  /// The names of the brick's connections to the witnesses.
  static std::vector<std::string> links_of(std::size_t brick);

  explicit Witnesses(Cluster& cluster) : cluster_(cluster) {}

  /// These suspend.
  void start(std::size_t number);
  void stop(std::size_t number);
  /// The witness loses its records.
  void reinstall(std::size_t number);

  /// Reports a set both of whose disks say that their brick leads.
  void check_single_leader() const;

 private:
  struct Node {
    std::unique_ptr<Witness> witness;
    std::unique_ptr<RpcServer> server;
  };
  std::string directory_of(std::size_t number) const { return disk_.path() + '/' + host(number); }

  Cluster& cluster_;
  TemporaryBrick disk_;
  std::array<Node, count> nodes_;
};

}  // namespace ashlar::sim
