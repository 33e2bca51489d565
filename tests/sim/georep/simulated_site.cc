// Runs the graphs of a volume with a change journal.
#include "tests/sim/georep/simulated_site.h"

#include <algorithm>
#include <utility>

#include "core/check.h"
#include "tests/sim/disk.h"

namespace ashlar::sim {
namespace {

Shape with_journal(Shape shape) {
  shape.has_journal = true;
  return shape;
}

}  // namespace

SimulatedSite::SimulatedSite(std::string name, const Shape& shape, SimLane& lane,
                             SimNetwork& network, XlatorLoader& loader, RandomStream random)
    : name_(std::move(name)),
      lane_(lane),
      network_(network),
      loader_(loader),
      random_(random),
      volume_(with_journal(shape), random_.fork(), name_) {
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
    check(bricks_[brick]->directory.set_volume_id(volume_.id()), "a brick gets the volume's id");
    bricks_[brick]->file_system =
        std::make_unique<FileSystem>(bricks_[brick]->directory.path(), random_.fork());
    start_brick(brick);
  }
  if (shape().has_redundancy()) healer_ = start_graph(cluster_spec("healer", Volume::User::healer));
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
  if (healer_) healer_->stop();
  for (const auto& brick : bricks_) brick->file_system.reset();
  for (std::size_t brick = 0; brick < bricks_.size(); ++brick) kill_brick(brick);
}

GraphSpec SimulatedSite::cluster_spec(const std::string& process, Volume::User user) {
  Arguments arguments = volume_.arguments_for(user);
  if (user == Volume::User::client) arguments.volume_name = "vol-dht";
  return volume_.graph_for(user, arguments, process);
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
    check(brick->graph->find("vol-read-only")->reconfigure(read_only_options_).has_value(),
          "a brick accepts the option read-only");
}

void SimulatedSite::start_brick(std::size_t brick) {
  Brick& one = *bricks_[brick];
  if (one.graph) return;
  const std::string boot_id = "boot-" + std::to_string(one.boot), path = one.directory.path();
  lane_.set_boot_id(boot_id);
  GraphSpec spec = volume_.brick_graph(brick, path, boot_id);
  std::ranges::find(spec, "vol-read-only", &XlatorSpec::name)->options = read_only_options_;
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
