// Process: a simulated client or daemon, with the part of a front end that switches graphs.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/volfile_follower.h"
#include "tests/sim/volume.h"
#include "xlators/mount/front/graph_use.h"
#include "xlators/mount/front/lock_records.h"
#include "xlators/mount/front/sync_errors.h"

namespace ashlar::sim {

/// A file that an application has open. It follows its process to a new graph.
struct OpenFile {
  FdPtr fd;  ///< Null if a graph switch could not reopen the file, or the process has ended.
  Gfid gfid;
  LkOwner lock_owner;  ///< Each open file is an owner of its own.
  std::optional<front::LockRecord> lock;
  bool has_lost_writes = false;  ///< In a graph switch; the next close reports it.
  bool awaits_brick = false;     ///< `fd` is not open on the current graph yet.
};
using OpenFilePtr = std::shared_ptr<OpenFile>;

/// Its fops fail once it is killed. Members that start, change or end it suspend.
class Process : public std::enable_shared_from_this<Process> {
 public:
  Process(std::string process_name, Volume::User kind, Arguments arguments, Lane& lane,
          XlatorLoader& loader);

  /// Requests wait until the graph has heard from its bricks. `version` is that of the volume.
  Result<Void> start(const GraphSpec& spec, std::uint64_t version);
  /// Begins to apply a new volfile after `delay`. Does not suspend.
  void follow(const GraphSpec& spec, std::uint64_t version, Nanos delay);
  /// Waits until nothing uses the process, and stops its graph.
  void end();

  /// Null when the process has ended.
  Graph* graph() const { return follower_ ? follower_->graph() : nullptr; }
  const Arguments& arguments() const { return arguments_; }
  /// The version of the volume that the graph has.
  std::uint64_t version() const { return version_; }

  /// Waits during a graph switch, and keeps the next one waiting until leave().
  Graph& join();
  void leave() { use_.left(); }
  OpenFilePtr adopt(FdPtr fd);
  /// Returns `fd`, or its replacement if its file awaits a brick and can be opened now. Suspends.
  Result<FdPtr> usable(const FdPtr& fd);

  const std::string name;
  const Volume::User user;
  bool is_killed = false;
  front::SyncErrors sync_errors;

 private:
  friend class Using;
  Result<Void> move_files(Graph& next);
  void hold_requests(Nanos until);
  void stop_waiting();

  Lane& lane_;
  const Arguments arguments_, follower_arguments_;
  const Log log_{name};
  std::unique_ptr<VolfileFollower> follower_;
  std::uint64_t version_ = 0, newest_version_ = 0, lock_owners_ = 0;
  std::vector<std::weak_ptr<OpenFile>> files_;
  front::GraphUse use_;
  bool is_starting_ = true, is_switching_ = false;
  Nanos held_until_{0};
  std::size_t users_ = 0;
  Condition changed_;
  Nursery nursery_;
};

/// Keeps a process from being torn down.
class Using {
 public:
  explicit Using(std::shared_ptr<Process> process) : process_(std::move(process)) {
    ++process_->users_;
  }
  ~Using() {
    if (--process_->users_ == 0) process_->changed_.notify_all();
  }
  Using(const Using&) = delete;
  Using& operator=(const Using&) = delete;
  Process& operator*() const { return *process_; }
  Process* operator->() const { return process_.get(); }

 private:
  std::shared_ptr<Process> process_;
};

}  // namespace ashlar::sim
