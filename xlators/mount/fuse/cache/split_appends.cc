// Keeps the first parts of appends, and orders other requests after them.
#include "xlators/mount/fuse/cache/split_appends.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "xlators/mount/fuse/restart/device.h"

namespace ashlar::fuse {
namespace {

/// The kernel sends the remainder as soon as the writing thread runs again.
constexpr Nanos remainder_timeout = std::chrono::milliseconds(250);

/// Lookups and listings can return the size of any file. A write-back of mapped pages never waits,
/// because the write of the part may wait for it.
bool must_follow(std::string_view request, const SplitAppends::Part& part) {
  const auto header = structure_at<fuse_in_header>(request, 0);
  if (header.opcode == FUSE_LOOKUP || header.opcode == FUSE_READDIRPLUS) return true;
  if (header.nodeid != part.node) return false;
  if (header.opcode != FUSE_WRITE) return true;
  const auto write = structure_at<fuse_write_in>(request, sizeof header);
  return (write.write_flags & FUSE_WRITE_CACHE) == 0 &&
         (part.is_taken || write.fh != part.handle || (write.flags & O_APPEND) == 0);
}

}  // namespace

SplitAppends::Part::Part(SplitAppends& owner, std::uint64_t node_id, std::uint64_t handle_id,
                         IoBuf bytes)
    : all(owner), node(node_id), handle(handle_id), data(std::move(bytes)) {
  all.parts_.push_back(this);
}

SplitAppends::Part::~Part() {
  std::erase(all.parts_, this);
  all.changed_.notify_all();
}

bool SplitAppends::may_be_continued(std::uint64_t offset, std::size_t size) {
  const auto page_bytes = static_cast<std::uint64_t>(::getpagesize());
  return size < page_bytes && (offset + size) % page_bytes == 0;
}

bool SplitAppends::await_remainder(Part& part, Nanos now) {
  changed_.wait_until([&] { return part.is_taken; }, now + remainder_timeout);
  return std::exchange(part.is_taken, true);
}

std::shared_ptr<SplitAppends::Part> SplitAppends::take(std::uint64_t handle) {
  for (Part* part : parts_) {
    if (part->handle != handle || std::exchange(part->is_taken, true)) continue;
    changed_.notify_all();
    return part->shared_from_this();
  }
  return nullptr;
}

void SplitAppends::await_parts_before(std::string_view request) {
  changed_.wait_until([&] {
    return std::ranges::none_of(parts_,
                                [&](const Part* part) { return must_follow(request, *part); });
  });
}

}  // namespace ashlar::fuse
