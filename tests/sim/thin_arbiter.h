// The thin arbiter of a simulated volume.
#pragma once

#include <memory>
#include <string>

#include "core/graph.h"
#include "core/sync.h"
#include "tests/sim/brick_directory.h"
#include "tests/sim/disk.h"
#include "tests/sim/file_system.h"
#include "tests/sim/volume.h"

namespace ashlar::sim {

class Cluster;

/// It is no brick of the volume, so only the faults that name it hit it.
class ThinArbiterHost {
 public:
  static constexpr const char* host = Volume::thin_arbiter_host;

  ThinArbiterHost(Cluster& cluster, XlatorLoader& loader);

  /// All of these suspend.
  void start();
  void kill();
  /// To be called some time before cut_power().
  void expect_power_loss();
  /// As kill(), and on a volume with disk faults discards what it has not made durable.
  void cut_power();
  void stop();

  /// Whether any id file records a brick as stale that is still part of the volume.
  bool has_stale_brick() const;

 private:
  void stop_graph();

  Cluster& cluster_;
  XlatorLoader& loader_;
  BrickDirectory directory_;
  DiskFaults disk_;
  std::unique_ptr<FileSystem> file_system_;
  std::unique_ptr<Graph> graph_;
  Mutex changing_;
};

}  // namespace ashlar::sim
