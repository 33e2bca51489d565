// Holder: keeps a mount's connection to the kernel open while no client serves it. See
// docs/internals/client-restart.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/result.h"
#include "core/storage/files.h"

namespace ashlar::mount_control {

/// A mount may have several holders. When the last one is destroyed and no client serves the mount,
/// programs get ENOTCONN for good. One thread at a time may use an object.
class Holder {
 public:
  enum class State : std::uint8_t {
    served,     ///< A client is running.
    suspended,  ///< The client has stopped on request. Programs wait until the mount is resumed.
    crashed,    ///< The client has ended otherwise. Programs wait until the mount is resumed.
    gone,       ///< The mount was unmounted or aborted. This state is final.
  };

  /// Obtains the descriptor from the mount's client. Blocks for at most ten seconds.
  /// errors  noent: the mount has no control socket · connrefused: no client serves it ·
  ///         again: the client did not answer
  static Result<Holder> hold(std::string mount_id);

  /// Waits until the state may have changed, but at most `timeout_ms`, and returns the state. A
  /// negative timeout sets no limit. The holder follows a restart or a resumption only in this
  /// function, so call it at least once a second.
  State update(int timeout_ms = 0);

  /// Gives up a mount that no client will serve again, and changes the state to `gone`. Unlike the
  /// destructor, it also fails the queued requests, for which a thread of the killed client may be
  /// waiting. That thread would keep the connection open.
  void abandon();

  /// The descriptor for start_resumption. It is valid until the next update(), and current only
  /// directly after one.
  int device() const { return device_.get(); }
  const std::string& mount_id() const { return mount_id_; }

 private:
  explicit Holder(std::string mount_id) : mount_id_(std::move(mount_id)) {}
  void read_messages();
  bool is_disconnected() const;

  std::string mount_id_;
  Descriptor socket_;  ///< Closed while no client is running.
  Descriptor device_;
  bool was_suspended_ = false;
};

/// Makes the client complete its requests, save its state and exit. Blocks until it has done so.
/// After an error the client continues.
/// errors  inval: the mount has no holder · busy: requests or writes did not complete within five
///         seconds, or a restart is in progress · those of Holder::hold
Result<Void> suspend(std::string_view mount_id);

}  // namespace ashlar::mount_control
