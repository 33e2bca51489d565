#pragma once

#include <map>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/session.h"
#include "tests/sim/synced_file.h"

namespace ashlar::sim {

/// An application that relies only on what fsync, fdatasync, O_SYNC, O_DSYNC and directory fsync
/// have acknowledged. It creates, changes, renames, replaces and removes files in a directory of its own. While
/// disks fail, any operation may return an error, but a read must not return wrong bytes.
class SyncingWorker {
 public:
  SyncingWorker(Cluster& cluster, std::size_t client, std::uint64_t owner)
      : cluster_(cluster),
        client_(client),
        owner_(owner),
        directory_("k" + std::to_string(owner)),
        plan_(cluster.streams().workload.fork()) {}

  /// Creates the directory and some files. Nothing may fail meanwhile. Suspends.
  void prepare();
  /// Suspends.
  void run(int operations);
  /// After recovery: the client must find and read every file that was synced. Suspends.
  void verify(std::size_t client);
  /// Removes the files that were never synced, which heal need not be able to repair. Suspends.
  void remove_unsynced();

 private:
  /// Calls `action` with a session on the client.
  void on_client(std::size_t client, const std::function<void(Session&)>& action);
  void act(Session& session);
  Result<Void> create_directory(Session& session);
  Result<Void> create(Session& session);
  Result<Void> clone(Session& session, SyncedFile source);
  Result<Void> update(Session& session, SyncedFile& file);
  Result<Void> write(Session& session, SyncedFile& file, const FdPtr& fd,
                     SyncedContent::Writes& unsynced);
  Result<Void> truncate(Session& session, SyncedFile& file);
  Result<Void> unlink(Session& session, std::size_t number);
  Result<Void> replace(Session& session, std::size_t number);
  Result<Void> verify_names(Session& session);
  Result<Void> rename(Session& session, SyncedFile& file);
  Result<Void> read(Session& session, const SyncedFile& file,
                    const std::vector<std::string>& paths);
  Result<Void> sync_directory(Session& session, const InodePtr& directory);
  Result<Session::Place> find(Session& session, const SyncedFile& file,
                              const std::vector<std::string>& paths);
  std::string new_path() { return fmt::format("{}/f{}", directory_, ++names_); }
  /// Adds the outcome to the trace and returns it.
  template <class R>
  R traced(const std::string& what, R outcome);

  Cluster& cluster_;
  const std::size_t client_;
  const std::uint64_t owner_;
  const std::string directory_;
  RandomStream plan_;
  RandomStream random_{0};  ///< Of the current operation.
  std::string user_;
  std::vector<SyncedFile> files_;        ///< Those whose creation was synced.
  std::map<std::string, Gfid> removed_;  ///< Names that must not lead to these files again.
  std::uint64_t bursts_ = 0, names_ = 0, numbers_ = 0;
};

}  // namespace ashlar::sim
