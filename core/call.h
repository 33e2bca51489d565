// The context of a request: the caller's identity, lock owner, time stamp and deadline.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "core/fiber.h"
#include "core/iatt.h"
#include "core/lane.h"
#include "core/ref.h"
#include "core/slots.h"

namespace ashlar {

/// Identifies the owner of a lock within one client. The bytes are opaque to the brick.
struct LkOwner {
  static constexpr std::size_t bytes_max = 91;

  std::uint8_t size = 0;
  std::array<std::uint8_t, bytes_max> bytes{};

  /// 8 bytes, little-endian.
  static LkOwner from_number(std::uint64_t number) {
    LkOwner owner{.size = 8};
    std::memcpy(owner.bytes.data(), &number, 8);
    return owner;
  }
  std::string_view view() const { return {reinterpret_cast<const char*>(bytes.data()), size}; }
  /// Empty or all zero bytes.
  bool is_null() const { return view().find_first_not_of('\0') == std::string_view::npos; }
  std::string hex() const;

  friend bool operator==(const LkOwner& a, const LkOwner& b) { return a.view() == b.view(); }
  friend auto operator<=>(const LkOwner& a, const LkOwner& b) { return a.view() <=> b.view(); }
};

/// A connected client as a brick sees it. Translators keep their state for it in its slots, and
/// release everything that it holds in Xlator::client_gone.
class Client {
 public:
  explicit Client(std::string uid) : uid_(std::move(uid)) {}
  /// The process-uuid of SETVOLUME; no two connections share one.
  const std::string& uid() const { return uid_; }
  Slots& slots() { return slots_; }

  void retain() { ++references_; }
  void release() {
    if (--references_ == 0) delete this;
  }

 private:
  const std::string uid_;
  Slots slots_;
  std::uint32_t references_ = 0;
};

using ClientPtr = Ref<Client>;

/// The negative pids that identify internal callers.
namespace pids {
inline constexpr std::int32_t gsyncd = -1, rebalance = -3, no_root_squash = -4, quota_mount = -5,
                              self_heal = -6, heal_info = -7, bitd = -8, scrub = -9, trash = -11,
                              add_replica_mount = -12, set_utime = -13;
/// A request that a translator or a daemon makes for its own purposes. GlusterFS has no such pid.
inline constexpr std::int32_t translator = -32;
}  // namespace pids

/// Which times a call wants set to its time stamp.
namespace time_flags {
inline constexpr std::uint32_t ctime = 0x01, mtime = 0x02, atime = 0x04, parent_ctime = 0x08,
                               parent_mtime = 0x10, parent_atime = 0x20;
}

/// The caller of a fop. Each request that enters a graph has one Call, which is passed on to every
/// fop that is made on its behalf.
struct Call {
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::vector<std::uint32_t> groups;  ///< Supplementary ones.
  std::int32_t pid = 0;               ///< Negative: an internal caller, see pids.
  LkOwner lk_owner;
  ClientPtr client;              ///< On bricks: the sender; null for the brick's own requests.
  std::uint32_t time_flags = 0;  ///< Which times to set to `time`, see time_flags.
  FileTime time;                 ///< Stamped by the client.
  Nanos deadline = never;        ///< Lane time.
  Priority priority = Priority::normal;
  std::uint64_t id = 0;  ///< For traces and statedumps.
  /// The lane time since which the caller relies on locks on bricks. Locks are lost with their
  /// connection, so on a newer connection the request is not sent and fails with notconn.
  Nanos locks_since = never;

  /// Whether the request comes from the filesystem itself. Applications on a mount with the option
  /// no-root-squash also have a negative pid, but they are subject to every check.
  bool is_internal() const { return pid < 0 && pid != pids::no_root_squash; }
};

}  // namespace ashlar
