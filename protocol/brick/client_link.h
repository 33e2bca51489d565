// What the translators of a brick can ask protocol/server about the connection of a client.
#pragma once

#include <cstdint>
#include <limits>
#include <string_view>
#include <utility>

#include "core/call.h"

namespace ashlar {

/// Until a client with handshake_keys::reopens has reopened its files, the brick lists a call with
/// this name among the client's calls in progress.
inline constexpr std::string_view reopening_call = "REOPEN";

/// protocol/server keeps this in a client's slots until the client's last request has ended. None
/// of the functions suspends.
class ClientLink : public Slot {
 public:
  /// No translator has this index.
  static constexpr std::size_t slot = std::numeric_limits<std::uint32_t>::max();

  /// Returns null for the brick's own requests, and once the client is gone.
  static ClientLink* of(const ClientPtr& client) {
    return client ? client->slots().get<ClientLink>(slot) : nullptr;
  }

  /// Returns how long the client has failed to answer, and pings it if it has been quiet. Use this
  /// only for clients of Ashlar, because those of GlusterFS do not accept pings.
  virtual Nanos probe() = 0;
  /// Returns how long the request that `fiber` serves has been in its current MessageWait, or 0.
  virtual Nanos time_waited(const Fiber& fiber) const = 0;

  bool is_read_only = false;  ///< The client's grant or the volume permits no change.
  /// The brick has a password, and the client has not shown it. Its negative pids prove nothing.
  bool lacks_password = false;
  bool squashes_root = false;  ///< The client's grant maps root to the anonymous user.
  /// The client may have begun changes of names on this connection. If it becomes read-only, it can
  /// still vote on those changes and report their outcomes.
  bool may_own_changes = false;

 private:
  friend class MessageWait;
  virtual bool begin_wait() = 0;
  virtual void end_wait() = 0;
};

/// A wait of the current request for a later message of any client, such as an outcome, an unlock
/// or the return of a delegation.
///
/// The brick stops reading a connection that has too many requests in progress. The awaited message
/// may be behind them, or may depend on one that is, so a request that waits must not count.
class MessageWait {
 public:
  explicit MessageWait(ClientPtr client) : client_(std::move(client)) {}
  ~MessageWait() {
    if (ClientLink* link = has_begun_ ? ClientLink::of(client_) : nullptr) link->end_wait();
  }
  MessageWait(const MessageWait&) = delete;
  MessageWait& operator=(const MessageWait&) = delete;

  /// Call this before each suspension. Returns false if the request still counts, because too many
  /// requests of its client are waiting. The caller should then reject it, if it can.
  bool begin() {
    ClientLink* link = ClientLink::of(client_);
    has_begun_ = true;
    return link == nullptr || link->begin_wait();
  }

 private:
  const ClientPtr client_;
  bool has_begun_ = false;
};

}  // namespace ashlar
