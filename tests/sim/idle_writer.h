// IdleWriter: keeps descriptors idle while their files migrate away, grow, and migrate back.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/operator.h"
#include "tests/sim/session.h"

namespace ashlar::sim {

/// A file that returns to a subvolume is a new inode there, while the descriptor still refers to
/// the old one. Workers seldom reach that state, because any use of the descriptor and any graph
/// switch in between opens the file again. All members suspend.
class IdleWriter {
 public:
  explicit IdleWriter(Cluster& cluster)
      : cluster_(cluster), random_(cluster.streams().races.fork()) {}

  /// Runs at most once in a history. Nothing may fail meanwhile.
  void run(Operator& keeper);
  /// The directory and its files.
  const std::set<std::string>& paths() const { return paths_; }

 private:
  struct File {
    std::string path;
    OpenFilePtr open;  ///< The idle descriptor.
    Object content;
  };

  Result<Void> play(Operator& keeper, Process& idle, Process& other);
  Result<Void> create_files(Process& process);
  Result<Void> rename_files(Process& process, const std::string& from, const std::string& to);
  Result<Void> extend_files(Process& process, const std::string& suffix);
  Result<Void> write_by_gfid(Process& idle, File& file);
  Result<Void> use_again(Process& idle, Process& other, File& file);
  Result<Void> write(Session& session, OpenFile& open, File& file, std::size_t block);

  Cluster& cluster_;
  RandomStream random_;
  std::vector<File> files_;
  std::set<std::string> paths_;
  std::uint64_t numbers_ = 0;
};

}  // namespace ashlar::sim
