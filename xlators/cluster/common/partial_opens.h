// Completes the opens that some children of a set have missed.
#pragma once

#include <memory>
#include <vector>

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// A brick keeps a deleted file only if a client has it open there. A descriptor that is idle, or
/// only reads, would never open its file on a child that was down or lacked the file. This class
/// does so in the background, once the child is back and heal has created the file.
class PartialOpens {
 public:
  /// Watches the fds that the group makes from now on.
  PartialOpens(ChildGroup& group, Nursery& nursery);

 private:
  struct File {
    Fd* fd = nullptr;  ///< It owns this object, through OpenFd::partial_open.
    Nanos pause = missing_file::retry_pause_min;
    Nanos due_at{0};
  };

  ChildSet missing(Fd& fd) const;
  void watch(Fd& fd);
  void run();
  void complete(const std::weak_ptr<File>& weak);

  ChildGroup& group_;
  Nursery& nursery_;
  std::vector<std::weak_ptr<File>> files_;
  bool is_running_ = false;
};

}  // namespace ashlar::cluster
