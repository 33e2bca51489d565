// Starts and stops the witnesses, and reads the bricks' marks.
#include "tests/sim/witnesses.h"

#include <filesystem>

#include "tests/sim/cluster.h"
#include "xlators/protocol/server/lead/mark_file.h"

namespace ashlar::sim {

std::string Witnesses::option() { return fmt::format("{0}={0},{1}={1}", host(0), host(1)); }

std::vector<std::string> Witnesses::links_of(std::size_t brick) {
  return {host(0) + '@' + Cluster::host(brick), host(1) + '@' + Cluster::host(brick)};
}

void Witnesses::start(std::size_t number) {
  Node& node = nodes_.at(number);
  if (node.server) return;
  node.witness = std::make_unique<Witness>(
      directory_of(number), [number](const msg::WitnessRequest& request) -> Result<std::string> {
        if (request.node != host(number)) return fail(Errno::nxio);
        return "vol";
      });
  node.server = std::make_unique<RpcServer>(cluster_.lane(), host(number), ConnectionOptions{},
                                            TransportOptions{});
  node.server->add(*node.witness);
  check(node.server->listen(Endpoint::sim(host(number))).has_value(), "a witness can listen");
}

void Witnesses::stop(std::size_t number) {
  Node& node = nodes_.at(number);
  if (node.server) node.server->stop();
  node.server.reset();
}

void Witnesses::reinstall(std::size_t number) {
  stop(number);
  std::filesystem::remove_all(directory_of(number));
  start(number);
}

void Witnesses::check_single_leader() const {
  const auto leads = [&](std::size_t brick) {
    return server::MarkFile(cluster_.path(brick)).read().role == server::Role::leads;
  };
  for (const std::size_t group : cluster_.volume().groups())
    if (leads(2 * group) && leads(2 * group + 1))
      cluster_.trace().wrong("both bricks of group {} lead", group);
}

}  // namespace ashlar::sim
