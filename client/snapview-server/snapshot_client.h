// SnapshotClient: a client graph of one snapshot, which is built at its first use.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "client/volfile_follower.h"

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
    Graph& graph() const { return *client_->follower_.graph(); }

   private:
    SnapshotClient* client_;
  };

  /// arguments  name glusterd and the snapshot's volfile
  SnapshotClient(Lane& lane, XlatorLoader& loader, Arguments arguments)
      : lane_(lane),
        arguments_(std::move(arguments)),
        follower_(lane, arguments_, loader, /*lru_max=*/4096) {}

  /// Suspends. errors  stale: it is closed · notconn: no volfile · acces: the bricks refuse it
  Result<Use> use();
  /// Waits for all uses to end, closes the files and stops the graph. Suspends.
  void close();

  /// The open files, by a key that their user chooses.
  std::map<const void*, FdPtr> files;

 private:
  Result<Void> start();

  Lane& lane_;
  const Arguments arguments_;
  VolfileFollower follower_;
  Mutex starting_;
  Condition changed_;
  std::size_t users_ = 0;
  bool is_closed_ = false;
};

}  // namespace ashlar::snapview
