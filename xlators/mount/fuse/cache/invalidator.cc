// Sends FUSE invalidation notifications to the kernel, in batches.
#include "xlators/mount/fuse/cache/invalidator.h"

#include <linux/fuse.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>

namespace ashlar::fuse {
namespace {

/// Sends FUSE_NOTIFY_INVAL_ENTRY with FUSE_EXPIRE_ONLY. The message is built here because the
/// function that libfuse has for it differs between releases.
int notify_expire_entry(fuse_session* session, std::uint64_t parent, const std::string& name) {
  struct {
    std::uint64_t parent;
    std::uint32_t name_bytes;
    std::uint32_t flags;
  } body{.parent = parent, .name_bytes = static_cast<std::uint32_t>(name.size()), .flags = 1};
  fuse_out_header header{};
  header.len = static_cast<std::uint32_t>(sizeof header + sizeof body + name.size() + 1);
  header.error = FUSE_NOTIFY_INVAL_ENTRY;
  const std::array<iovec, 3> segments = {{{&header, sizeof header},
                                          {&body, sizeof body},
                                          {const_cast<char*>(name.c_str()), name.size() + 1}}};
  return ::writev(fuse_session_fd(session), segments.data(), segments.size()) < 0 ? -errno : 0;
}

}  // namespace

void Invalidator::start(fuse_session* session) {
  session_ = session;
  nursery_.spawn([this] { run(); });
}

void Invalidator::stop() {
  nursery_.close();
  due_.clear();
  session_ = nullptr;
}

void Invalidator::add(Item item) {
  if (!session_) return;  // nothing mounted, nothing cached
  due_.push_back(std::move(item));
  added_.notify_one();
}

void Invalidator::at_once(const std::deque<Item>& items) {
  if (!session_ || items.empty()) return;
  offload([&, session = session_] { notify_kernel(session, can_expire_, items); });
}

void Invalidator::attributes_at_once(std::uint64_t node) {
  if (session_) notify_kernel(session_, can_expire_, {{.node = node, .what = What::attributes}});
}

void Invalidator::run() {
  for (;;) {
    if (added_.wait_until([this] { return !due_.empty(); }) != Wake::signaled) return;
    const std::size_t count = std::min(due_.size(), batch_max);
    std::deque<Item> batch;
    for (std::size_t i = 0; i < count; ++i) {
      batch.push_back(std::move(due_.front()));
      due_.pop_front();
    }
    under_way_ = count;
    offload([&, session = session_] { notify_kernel(session, can_expire_, batch); }, Priority::low);
    under_way_ = 0;
  }
}

// ENOENT means that the kernel does not have it cached any more; the other errors mean that the
// session is over. Neither leaves stale data behind.
void Invalidator::notify_kernel(fuse_session* session, bool can_expire,
                                const std::deque<Item>& items) {
  for (const Item& item : items) {
    switch (item.what) {
      case What::attributes:
        fuse_lowlevel_notify_inval_inode(session, item.node, -1, 0);
        break;
      case What::data:
        fuse_lowlevel_notify_inval_inode(session, item.node, static_cast<off_t>(item.offset),
                                         static_cast<off_t>(item.bytes));
        break;
      case What::directory_timeout:
        if (can_expire) notify_expire_entry(session, item.node, item.name);
        break;
      case What::entry_timeout:
        if (can_expire) {
          notify_expire_entry(session, item.node, item.name);
          break;
        }
        [[fallthrough]];
      case What::entry:
        fuse_lowlevel_notify_inval_entry(session, item.node, item.name.data(), item.name.size());
        break;
    }
  }
}

}  // namespace ashlar::fuse
