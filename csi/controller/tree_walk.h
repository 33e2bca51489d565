// TreeWalk: visits the entries of a directory tree on several threads, without recursion.
#pragma once

#include <sys/stat.h>

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "csi/volume.h"

namespace ashlar::csi {

struct TreeEntry {
  std::shared_ptr<TreeEntry> parent;
  std::string name;  ///< The root has its whole path here.
  Object object;
  struct stat status{};
  Object copy;                         ///< For the visitor.
  std::vector<std::string> unvisited;  ///< The names in a directory that no thread has taken yet.
  std::size_t unfinished = 0;          ///< The names in a directory that have not been left yet.

  ~TreeEntry();
  std::string path() const;
};

class TreeWalk {
 public:
  /// It is called on several threads at once, and its first error ends the walk.
  using Visitor = std::function<Outcome<Void>(TreeEntry&)>;

  /// `enter` gets each entry before those below it, and `leave` gets it after them. Both also get
  /// the root. `volume` must outlive this object.
  TreeWalk(const Volume& volume, Visitor enter, Visitor leave)
      : volume_(volume), enter_(std::move(enter)), leave_(std::move(leave)) {}

  /// Blocks until the walk has ended.
  Outcome<Void> run(const std::string& root, int threads);

 private:
  void work();
  Outcome<Void> visit(std::shared_ptr<TreeEntry> entry);

  const Volume& volume_;
  const Visitor enter_, leave_;
  std::mutex mutex_;
  std::condition_variable changed_;
  /// The directories with unvisited names. Taking the newest first keeps this list short.
  std::vector<std::shared_ptr<TreeEntry>> open_;
  int busy_threads_ = 0;
  std::optional<Status> failure_;
};

}  // namespace ashlar::csi
