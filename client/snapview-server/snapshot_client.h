// SnapshotClient: a client graph of one snapshot, which is built at its first use.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "client/arguments.h"
#include "core/graph.h"

namespace ashlar::snapview {

class SnapshotClient {
 public:
  /// Keeps the graph running. It must outlive every inode and fd of the graph that its user has.
  class Use {
   public:
    explicit Use(SnapshotClient& client) : client_(&client) { ++client.users_; }
    Use(Use&& other) noexcept : client_(std::exchange(other.client_, nullptr)) {}
    Use& operator=(Use&&) = delete;
    ~Use() {
      if (client_ != nullptr && --client_->users_ == 0) client_->changed_.notify_all();
    }
    Graph& graph() const { return *client_->graph_; }

   private:
    SnapshotClient* client_;
  };

  /// arguments  name glusterd and the snapshot's volfile
  SnapshotClient(Lane& lane, XlatorLoader& loader, Arguments arguments)
      : lane_(lane), loader_(loader), arguments_(std::move(arguments)) {}

  /// Suspends. errors  stale: it is closed · notconn: no brick answers · those of glusterd
  Result<Use> use();
  /// Waits for all uses to end, closes the files and stops the graph. Suspends.
  void close();

  /// The open files, by a key that their user chooses.
  std::map<const void*, FdPtr> files;

 private:
  Result<Void> start();

  Lane& lane_;
  XlatorLoader& loader_;
  const Arguments arguments_;
  std::unique_ptr<Graph> graph_;
  Mutex starting_;
  Condition changed_;
  std::size_t users_ = 0;
  bool has_reported_ = false, is_closed_ = false;
};

}  // namespace ashlar::snapview
