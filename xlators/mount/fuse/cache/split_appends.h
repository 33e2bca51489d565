// Joins the parts of an append that the kernel's page cache has split.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "core/iobuf.h"
#include "core/sync.h"

namespace ashlar::fuse {

/// A descriptor that gets O_APPEND from fcntl keeps writing through the page cache. If such a write
/// begins within a page that is not cached, the kernel sends the rest of that page by itself, and
/// the remainder after the reply. Another client's append could land between the two. The bridge
/// therefore acknowledges the first part at once, and sends it together with the next write.
class SplitAppends {
 public:
  /// A first part, from its acknowledgement until the write that carries it has ended.
  struct Part : std::enable_shared_from_this<Part> {
    Part(SplitAppends& owner, std::uint64_t node_id, std::uint64_t handle_id, IoBuf bytes);
    ~Part();
    Part(const Part&) = delete;
    Part& operator=(const Part&) = delete;

    SplitAppends& all;
    const std::uint64_t node, handle;
    const IoBuf data;
    bool is_taken = false;
  };

  /// Whether an append with this range in the kernel's pages can be a first part.
  static bool may_be_continued(std::uint64_t offset, std::size_t size);
  /// Returns true if the next write has taken the part. Otherwise the program's write has merely
  /// ended with a page, and the caller sends the part alone. Suspends.
  bool await_remainder(Part& part, Nanos now);
  /// Returns the part that waits for the next write of the handle, or null.
  std::shared_ptr<Part> take(std::uint64_t handle);
  /// Delays a request of the kernel for as long as its result could miss a part. Suspends.
  void await_parts_before(std::string_view request);

 private:
  std::vector<Part*> parts_;
  Condition changed_;
};

}  // namespace ashlar::fuse
