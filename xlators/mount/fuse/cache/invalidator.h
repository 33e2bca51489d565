// Invalidation of the kernel's cached names, attributes and pages.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "core/sync.h"
#include "xlators/mount/fuse/cache/notifier_thread.h"

namespace ashlar::fuse {

/// Sends invalidations to the kernel in the background. The kernel may wait for a lock that a
/// pending request to this mount holds, so notifications that can block run on other threads.
class Invalidator {
 public:
  enum class What : std::uint8_t {
    attributes,
    data,               ///< Attributes and pages.
    entry,              ///< The name is dropped, and whatever is mounted on it is detached.
    entry_timeout,      ///< The name is looked up again at its next use.
    directory_timeout,  ///< The same for a directory, whose name must never be dropped.
    last_byte,          ///< The file grows to include the byte at `offset`.
    unused_names,       ///< The node loses the names that nothing uses or is mounted on.
  };
  struct Item {
    std::uint64_t node = 0;  ///< For a name, its directory.
    What what = What::attributes;
    std::string name = {};
    std::uint64_t offset = 0, bytes = 0;  ///< The range of the pages; 0 bytes: to the end.
  };

  Invalidator() = default;

  void start(int device);
  /// Discards the pending invalidations and stops, without waiting for the kernel. Suspends.
  void stop();
  /// `minor` is that of the kernel's protocol.
  void set_version(unsigned minor) {
    constexpr unsigned with_expiry = 38, with_pruning = 45;
    can_expire_ = minor >= with_expiry;
    can_prune_ = minor >= with_pruning;
  }
  /// For an older protocol that announces the feature, as that of RHEL 9 does.
  void allow_expiry() { can_expire_ = true; }
  /// Whether the kernel can end the timeout of a name without dropping it (Linux 6.2). Otherwise
  /// names of files are dropped instead, and names of directories keep their timeout.
  bool can_expire() const { return can_expire_; }
  /// Whether the kernel knows What::unused_names (Linux 6.18).
  bool can_prune() const { return can_prune_; }

  /// Returns when the kernel has handled all items. Suspends. The calling request must not be one
  /// for which the kernel holds the lock of a directory or a page that the items concern.
  void at_once(std::deque<Item> items);
  /// Whether a request waits in at_once(), and so perhaps for a request that was not read yet.
  bool is_awaited() const { return waiting_requests_ > 0; }

  void add(Item item);
  void attributes(std::uint64_t node) { add({.node = node, .what = What::attributes}); }
  /// The same without suspending, for a node that the calling request keeps in use. The kernel
  /// waits for no lock in this case.
  void attributes_at_once(std::uint64_t node);
  void data(std::uint64_t node) { add({.node = node, .what = What::data}); }
  void entry(std::uint64_t parent, std::string name) {
    add({.node = parent, .what = What::entry, .name = std::move(name)});
  }
  void entry_timeout(std::uint64_t parent, std::string name) {
    add({.node = parent, .what = What::entry_timeout, .name = std::move(name)});
  }
  /// The number of invalidations that the kernel has not processed yet.
  std::size_t pending() const { return due_.size() + under_way_.size(); }
  std::vector<Item> pending_items() const;

 private:
  static constexpr std::size_t batch_max = 64, idle_threads_max = 8;

  void run();
  void send(std::deque<Item> items);

  int device_ = -1;
  bool can_expire_ = false, can_prune_ = false;
  std::deque<Item> due_, under_way_;
  std::size_t waiting_requests_ = 0;
  std::vector<std::unique_ptr<NotifierThread>> idle_threads_;
  Condition added_;
  Nursery nursery_;
};

}  // namespace ashlar::fuse
