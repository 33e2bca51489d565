// Adapts the graphs of the cluster simulator to two volumes with journals.
#include "tests/sim/georep/simulated_site.h"

#include <algorithm>
#include <utility>

#include "core/check.h"
#include "tests/sim/disk.h"

namespace ashlar::sim {

SimulatedSite::SimulatedSite(std::string name, const Shape& shape, SimLane& lane,
                             SimNetwork& network, XlatorLoader& loader, RandomStream random)
    : name_(std::move(name)),
      lane_(lane),
      network_(network),
      loader_(loader),
      random_(random),
      volume_(shape, random_.fork()) {
  static const XlatorModule disk = {xlator_abi_hash(), "test/disk", &XlatorFactory<Disk>::make,
                                    &XlatorFactory<Disk>::options};
  loader_.add(disk);
  for (std::size_t i = 0; i < volume_.bricks().size(); ++i)
    bricks_.push_back(std::make_unique<Brick>());
}

std::unique_ptr<Graph> SimulatedSite::start_graph(const GraphSpec& spec) {
  Result<std::unique_ptr<Graph>> graph = Graph::build(spec, loader_, lane_, 0, 1024);
  const Result<Void> started = graph ? (*graph)->start() : std::unexpected(graph.error());
  if (!started) fmt::print(stderr, "{}\n", describe(started.error()));
  check(started.has_value(), "a graph of the simulation starts");
  return *std::move(graph);
}

void SimulatedSite::start() {
  for (std::size_t brick = 0; brick < bricks_.size(); ++brick) {
    bricks_[brick]->file_system =
        std::make_unique<FileSystem>(bricks_[brick]->directory.path(), random_.fork());
    start_brick(brick);
  }
  healer_ = start_graph(cluster_spec("healer", Volume::User::healer));
  renew_client();
}

void SimulatedSite::renew_client() {
  if (client_) client_->stop();
  GraphSpec spec = cluster_spec("client");
  if (shape().is_sharded)
    spec.push_back(
        {"shard", "features/shard", {{"shard-block-size", "65536"}}, {spec.back().name}});
  spec.push_back({"utime", "features/utime", {}, {spec.back().name}});
  client_ = start_graph(spec);
  this_fiber::sleep_for(std::chrono::seconds(2));
}

void SimulatedSite::stop() {
  client_->stop();
  healer_->stop();
  for (const auto& brick : bricks_) brick->file_system.reset();
  for (std::size_t brick = 0; brick < bricks_.size(); ++brick) kill_brick(brick);
}

GraphSpec SimulatedSite::cluster_spec(const std::string& process, Volume::User user) {
  GraphSpec spec;
  for (XlatorSpec& one : volume_.graph_for(user, process)) {
    if (one.type == "protocol/client") {
      one.options["remote-host"].insert(0, name_);
      one.options["username"] = one.options["password"] = "trusted";
    }
    if (one.type == "test/tap")
      spec.back().name = one.name;
    else if (!one.type.starts_with("features/"))
      spec.push_back(std::move(one));
  }
  if (user == Volume::User::client && spec.back().type != "cluster/distribute")
    spec.push_back({"vol-dht", "cluster/distribute", {}, {spec.back().name}});
  return spec;
}

std::string SimulatedSite::dump_bricks() const {
  StateDump dump;
  for (std::size_t brick = 0; brick < bricks_.size(); ++brick) {
    dump.section(host(brick));
    if (bricks_[brick]->graph) bricks_[brick]->graph->dump(dump);
  }
  return dump.text();
}

void SimulatedSite::set_read_only(bool is_read_only) {
  read_only_options_["read-only"] = is_read_only ? "on" : "off";
  for (const auto& brick : bricks_)
    check(brick->graph->find("read-only")->reconfigure(read_only_options_).has_value(),
          "a brick accepts the option read-only");
}

void SimulatedSite::start_brick(std::size_t brick) {
  Brick& one = *bricks_[brick];
  if (one.graph) return;
  const std::string boot_id = "boot-" + std::to_string(one.boot), path = one.directory.path();
  lane_.set_boot_id(boot_id);
  GraphSpec spec = volume_.brick_graph(brick, path, boot_id);
  const auto locks = std::ranges::find(spec, "locks", &XlatorSpec::name);
  XlatorSpec journal{"journal",
                     "features/changelog",
                     {{"changelog", "on"}, {"changelog-brick", path}},
                     std::exchange(locks->children, {"journal"})};
  spec.insert(locks, std::move(journal));
  const auto index = std::ranges::find(spec, "features/index", &XlatorSpec::type);
  XlatorSpec read_only{"read-only", "features/read-only", read_only_options_,
                       std::exchange(index->children, {"read-only"})};
  spec.insert(index, std::move(read_only));
  OptionMap& server = spec.back().options;
  server["transport.sim.name"] = host(brick);
  server["auth.login./brick.allow"] = server["auth.login.trusted.password"] = "trusted";
  one.graph = start_graph(spec);
  one.directory.forget_times();
}

void SimulatedSite::kill_brick(std::size_t brick) {
  Brick& one = *bricks_[brick];
  if (!one.graph) return;
  static_cast<Disk&>(*one.graph->find("disk")).is_killed = true;
  network_.refuse(host(brick), true);
  network_.cut(host(brick));
  if (one.file_system) one.file_system->is_brick_killed = true;
  one.graph->stop();
  one.graph.reset();
  if (one.file_system) one.file_system->is_brick_killed = false;
  network_.refuse(host(brick), false);
}

void SimulatedSite::expect_power_loss(std::size_t brick, std::uint64_t changes) {
  bricks_[brick]->file_system->expect_power_loss(changes);
}

void SimulatedSite::cut_power(std::size_t brick) {
  Brick& one = *bricks_[brick];
  one.file_system->cut_power();
  kill_brick(brick);
  one.file_system->restore_power();
  ++one.boot;
}

void SimulatedSite::kill(const std::string& process, std::unique_ptr<Graph>& graph) {
  for (std::size_t brick = 0; brick < bricks_.size(); ++brick) {
    network_.refuse(host(brick) + "@" + process, true);
    network_.cut(host(brick) + "@" + process);
  }
  graph->stop();
  graph.reset();
}

}  // namespace ashlar::sim
