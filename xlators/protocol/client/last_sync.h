// Decides whether an FSYNC has anything left to do on a brick (docs/internals/durable-writes.md).
#pragma once

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "core/fops.h"
#include "protocol/cluster/lost_writes.h"

namespace ashlar::client {

/// Whether the brick syncs the file before it answers. The flags of an anonymous fd are not sent.
inline bool is_synchronous(const Write& op) {
  const std::int32_t fd_flags = op.fd->is_anonymous() ? 0 : op.fd->flags();
  return ((fd_flags | static_cast<std::int32_t>(op.flag)) & O_DSYNC) != 0;
}

/// What the sender of an FSYNC knows about other clients' changes; see sync_keys.
struct SyncScope {
  std::optional<std::int64_t> series;
  std::string data_lock, whole_lock;

  /// Removes the keys from `xdata`.
  static SyncScope take_from(Dict& xdata) {
    SyncScope scope{.series = xdata.get_int(sync_keys::series),
                    .data_lock = std::string(xdata.get_bytes(sync_keys::data_lock).value_or("")),
                    .whole_lock = std::string(xdata.get_bytes(sync_keys::whole_lock).value_or(""))};
    for (const KeyName& key : {sync_keys::series, sync_keys::data_lock, sync_keys::whole_lock})
      xdata.erase(key);
    return scope;
  }
  bool empty() const { return !series && data_lock.empty() && whole_lock.empty(); }
};

/// The latest FSYNC of a file, and the writes that the brick has acknowledged since it was sent.
/// The owner discards this object at any other change of the file.
class LastSync {
 public:
  struct Request {
    SyncScope scope;
    bool is_data_only = false;
    Nanos connected_at{0};  ///< Identifies the connection, on which the writes are counted.
    std::int64_t fd = 0;    ///< The brick's number. Each descriptor has its own errors to report.
  };

  explicit LastSync(Request request) : request_(std::move(request)) {}

  void record_reply(const Fsync::Reply& reply, Nanos now) {
    if (reply.xdata.contains(lost_writes::loss_key)) return;
    synced_writes_ = reply.xdata.get_int(sync_keys::write_count);
    answered_at_ = now;
    observe(reply.poststat);
  }
  void record_write(const Write& op, const Write::Reply& reply) {
    const std::int64_t count = reply.xdata.get_int(sync_keys::write_count).value_or(INT64_MAX);
    if (!is_synchronous(op)) last_write_ = std::max(last_write_, count);
    observe(reply.poststat);
  }

  /// Returns the reply to `next` if this sync has done its work.
  std::optional<Fsync::Reply> answer(const Request& next, Nanos now) const {
    // A brick can drop a client's locks before the client notices.
    constexpr Nanos age_max = std::chrono::seconds(1);
    if (!synced_writes_ || last_write_ > *synced_writes_ || may_migrate_) return std::nullopt;
    if (next.connected_at != request_.connected_at || next.fd != request_.fd ||
        now - answered_at_ > age_max || !covers_other_clients(next))
      return std::nullopt;
    return Fsync::Reply{.prestat = stat_, .poststat = stat_};
  }

 private:
  bool covers_other_clients(const Request& next) const {
    if (request_.is_data_only && !next.is_data_only) return false;
    const SyncScope &then = request_.scope, &now = next.scope;
    return (now.series && now.series == then.series) ||
           (!now.whole_lock.empty() && now.whole_lock == then.whole_lock) ||
           (next.is_data_only && !now.data_lock.empty() && now.data_lock == then.data_lock);
  }
  void observe(const Iatt& stat) {
    may_migrate_ |= (stat.mode & S_ISVTX) != 0;
    if (stat.size >= stat_.size) stat_ = stat;
  }

  Request request_;
  std::optional<std::int64_t> synced_writes_;  ///< Empty unless the sync has succeeded.
  std::int64_t last_write_ = 0;                ///< The count of the last write that needs a sync.
  Nanos answered_at_{0};
  Iatt stat_;
  bool may_migrate_ = false;  ///< Distribute needs current attributes to follow the file.
};

}  // namespace ashlar::client
