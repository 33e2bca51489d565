// Starts and kills the thin arbiter, and reads its id files.
#include "tests/sim/thin_arbiter.h"

#include <cstddef>
#include <filesystem>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "tests/sim/cluster.h"
#include "tests/sim/disk.h"
#include "tests/sim/tree_image.h"

namespace ashlar::sim {

ThinArbiterHost::ThinArbiterHost(Cluster& cluster, XlatorLoader& loader)
    : cluster_(cluster), loader_(loader) {
  if (cluster.shape().has_disk_faults() && directory_.exists())
    file_system_ = std::make_unique<FileSystem>(directory_.path(), cluster.streams().disks.fork());
}

void ThinArbiterHost::start() {
  const std::lock_guard turn(changing_);
  if (graph_) return;
  const GraphSpec spec = {
      {"posix",
       "storage/posix",
       {{"directory", directory_.path()},
        {"health-check-interval", "0"},
        {"reserve", "0"},
        {"xattr-form", std::string(name_of(BrickXattrs::of_served_brick().form()))}},
       {}},
      {"disk", "test/disk", {}, {"posix"}},
      {"thin-arbiter", "features/thin-arbiter", {}, {"disk"}},
      {"/brick", "features/locks", {{"notify-contention", "yes"}}, {"thin-arbiter"}},
      {"server",
       "protocol/server",
       {{"transport-type", "sim"}, {"transport.sim.name", host}, {"auth.addr./brick.allow", "*"}},
       {"/brick"}}};
  Result<std::unique_ptr<Graph>> graph = Graph::build(spec, loader_, cluster_.lane(), 0, 64);
  if (graph) static_cast<Disk&>(*(*graph)->find("disk")).faults = &disk_;
  const Result<Void> started = graph ? (*graph)->start() : std::unexpected(graph.error());
  if (started)
    graph_ = *std::move(graph);
  else
    cluster_.trace().wrong("the thin arbiter does not start: {}", describe(started.error()));
}

void ThinArbiterHost::stop_graph() {
  if (!graph_) return;
  static_cast<Disk&>(*graph_->find("disk")).is_killed = true;
  cluster_.network.refuse(host, true);
  cluster_.network.cut(host);
  if (file_system_) file_system_->is_brick_killed = true;
  graph_->stop();
  graph_.reset();
  if (file_system_) file_system_->is_brick_killed = false;
  cluster_.network.refuse(host, false);
}

void ThinArbiterHost::kill() {
  const std::lock_guard turn(changing_);
  stop_graph();
}

void ThinArbiterHost::expect_power_loss() {
  if (file_system_) file_system_->expect_power_loss(0);
}

void ThinArbiterHost::cut_power() {
  const std::lock_guard turn(changing_);
  if (file_system_) file_system_->cut_power();
  stop_graph();
  if (file_system_) file_system_->restore_power();
}

void ThinArbiterHost::stop() {
  file_system_.reset();
  kill();
}

bool ThinArbiterHost::has_stale_brick() const {
  for (const auto& file : std::filesystem::directory_iterator(directory_.path()))
    for (const auto& [name, value] : xattrs_of(file.path()))
      for (const std::size_t brick : cluster_.volume().bricks())
        if (name == "trusted.afr." + Volume::child(brick) &&
            value.find_first_not_of('\0') != std::string::npos)
          return true;
  return false;
}

}  // namespace ashlar::sim
