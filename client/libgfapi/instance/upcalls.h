// Delivery of upcalls to a libgfapi program.
#pragma once

#include <atomic>
#include <deque>
#include <mutex>

#include "client/libgfapi/calls/object.h"
#include "client/libgfapi/instance/callback_thread.h"
#include "core/event.h"
#include "core/graph.h"

namespace ashlar::gfapi {

class Instance;

/// Delivers the bricks' notifications of changes by other clients: to the program's callback, or to
/// the queue that glfs_h_poll_upcall reads.
class Upcalls {
 public:
  explicit Upcalls(Instance& instance) : instance_(instance) {}
  ~Upcalls();
  Upcalls(const Upcalls&) = delete;
  Upcalls& operator=(const Upcalls&) = delete;

  /// Called on the lane. Drops the event unless the program has registered for it or polls.
  void handle_event(const Event& event, CallbackThread& callbacks);
  /// Called on the lane after a graph switch. The bricks' watches and delegations end with the old
  /// graph's connections, so nothing would report a change of what the program has cached.
  void invalidate_all(Graph& old, CallbackThread& callbacks);

  void listen(std::uint32_t events, glfs_upcall_cbk callback, void* data);
  /// Unregisters `events`, and returns those that were registered.
  std::uint32_t ignore(std::uint32_t events);
  /// Returns the next queued upcall, or null. Queueing begins with the first call.
  glfs_upcall* next();

 private:
  /// Further upcalls are dropped. A program that polls regularly stays below this.
  static constexpr std::size_t queue_max = 16384;

  glfs_upcall* make(const Event& event) const;
  void set_delegation_option(std::atomic<bool>& is_set, const char* key, const char* value);

  Instance& instance_;
  std::atomic<bool> has_disabled_delegations_ = false, has_delegation_upcalls_ = false;
  std::mutex mutex_;
  std::uint32_t wanted_ = 0;
  glfs_upcall_cbk callback_ = nullptr;
  void* data_ = nullptr;
  bool is_polled_ = false;
  std::deque<glfs_upcall*> queue_;
};

}  // namespace ashlar::gfapi
