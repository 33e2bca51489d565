// Sends FUSE invalidation notifications to the kernel, in batches.
#include "xlators/mount/fuse/cache/invalidator.h"

#include <linux/fuse.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>

namespace ashlar::fuse {
namespace {

/// The messages are built here, because libfuse would write them to the session's descriptor.
///
/// ENOENT means that the kernel does not have the object cached any more; the other errors mean
/// that the session is over. Neither leaves stale data behind.
template <class Body>
void send_notification(int device, std::int32_t code, Body body, iovec tail = {}) {
  fuse_out_header header{};
  header.len = static_cast<std::uint32_t>(sizeof header + sizeof body + tail.iov_len);
  header.error = code;
  const std::array<iovec, 3> segments = {{{&header, sizeof header}, {&body, sizeof body}, tail}};
  ::syscall(SYS_writev, device, segments.data(), segments.size());
}

void notify_entry(int device, const Invalidator::Item& item, bool only_expires) {
  struct {
    std::uint64_t parent;
    std::uint32_t name_bytes;
    std::uint32_t flags;
  } body{.parent = item.node,
         .name_bytes = static_cast<std::uint32_t>(item.name.size()),
         .flags = only_expires ? 1u : 0u};
  send_notification(device, FUSE_NOTIFY_INVAL_ENTRY, body,
                    {const_cast<char*>(item.name.c_str()), item.name.size() + 1});
}

/// Only a notification that stores data raises the kernel's size of a file, but any stored byte
/// could overwrite a newer one in a shared mapping. The kernel raises the size before it copies the
/// data (fuse_notify_store in fs/fuse/dev.c), so this one has no buffer, and ends with EFAULT.
void notify_size(int device, const Invalidator::Item& item) {
  send_notification(
      device, FUSE_NOTIFY_STORE,
      fuse_notify_store_out{.nodeid = item.node, .offset = item.offset, .size = 1, .padding = 0},
      {.iov_base = nullptr, .iov_len = 1});
}

/// FUSE_NOTIFY_PRUNE, which older versions of linux/fuse.h lack.
void notify_prune(int device, std::uint64_t node) {
  constexpr std::int32_t code = 9;
  struct {
    std::uint32_t count, padding;
    std::uint64_t spare, node;
  } body{.count = 1, .padding = 0, .spare = 0, .node = node};
  send_notification(device, code, body);
}

void notify_kernel(int device, bool can_expire, const Invalidator::Item& item) {
  using What = Invalidator::What;
  switch (item.what) {
    case What::attributes:
      return send_notification(device, FUSE_NOTIFY_INVAL_INODE,
                               fuse_notify_inval_inode_out{.ino = item.node, .off = -1, .len = 0});
    case What::data:
      return send_notification(
          device, FUSE_NOTIFY_INVAL_INODE,
          fuse_notify_inval_inode_out{.ino = item.node,
                                      .off = static_cast<std::int64_t>(item.offset),
                                      .len = static_cast<std::int64_t>(item.bytes)});
    case What::directory_timeout:
      if (can_expire) notify_entry(device, item, true);
      return;
    case What::entry_timeout:
      return notify_entry(device, item, can_expire);
    case What::entry:
      return notify_entry(device, item, false);
    case What::last_byte:
      return notify_size(device, item);
    case What::unused_names:
      return notify_prune(device, item.node);
  }
}

}  // namespace

void Invalidator::start(int device) {
  device_ = device;
  nursery_.spawn([this] { run(); });
}

void Invalidator::stop() {
  nursery_.close();
  due_.clear();
  idle_threads_.clear();
  device_ = -1;
}

void Invalidator::add(Item item) {
  if (device_ < 0) return;  // nothing mounted, nothing cached
  due_.push_back(std::move(item));
  added_.notify_one();
}

std::vector<Invalidator::Item> Invalidator::pending_items() const {
  std::vector<Item> items(under_way_.begin(), under_way_.end());
  items.insert(items.end(), due_.begin(), due_.end());
  return items;
}

void Invalidator::at_once(std::deque<Item> items) {
  if (device_ < 0 || items.empty()) return;
  ++waiting_requests_;
  send(std::move(items));
  --waiting_requests_;
}

void Invalidator::attributes_at_once(std::uint64_t node) {
  if (device_ >= 0) notify_kernel(device_, can_expire_, {.node = node, .what = What::attributes});
}

void Invalidator::run() {
  while (!this_fiber::stopping() &&
         added_.wait_until([this] { return !due_.empty(); }) == Wake::signaled) {
    while (!due_.empty() && under_way_.size() < batch_max) {
      under_way_.push_back(std::move(due_.front()));
      due_.pop_front();
    }
    send(under_way_);
    under_way_.clear();
  }
}

/// Each caller gets a thread of its own. A notification may wait for a request that is itself
/// waiting for another notification.
void Invalidator::send(std::deque<Item> items) {
  NotifierThread::Job job = [can_expire = can_expire_, items = std::move(items)](int device) {
    for (const Item& item : items) notify_kernel(device, can_expire, item);
  };
  std::unique_ptr<NotifierThread> thread;
  if (idle_threads_.empty()) {
    thread = NotifierThread::start(RealLane::current(), device_);
  } else {
    thread = std::move(idle_threads_.back());
    idle_threads_.pop_back();
  }
  if (!thread) return offload([&, device = device_] { job(device); });
  if (thread->run(std::move(job)) && device_ >= 0 && idle_threads_.size() < idle_threads_max)
    idle_threads_.push_back(std::move(thread));
}

}  // namespace ashlar::fuse
