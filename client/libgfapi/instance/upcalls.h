#pragma once

#include <deque>
#include <mutex>

#include "client/libgfapi/instance/callback_thread.h"
#include "client/libgfapi/calls/object.h"
#include "core/event.h"

namespace ashlar::gfapi {

class Instance;

/// What bricks tell of changes by others, on its way to the program: to its callback, or to a queue that it looks
/// into (glfs_h_poll_upcall).
class Upcalls {
 public:
  explicit Upcalls(Instance& instance) : instance_(instance) {}
  ~Upcalls();
  Upcalls(const Upcalls&) = delete;
  Upcalls& operator=(const Upcalls&) = delete;

  /// The lane's part: takes the event if somebody wants it.
  void handle_event(const Event& event, CallbackThread& callbacks);

  void listen(std::uint32_t events, glfs_upcall_cbk callback, void* data);
  /// The events of these that were listened to.
  std::uint32_t ignore(std::uint32_t events);
  /// The next one from the queue, which exists from the first call on; null: none.
  glfs_upcall* next();

 private:
  /// More than a program that looks now and then can be behind.
  static constexpr std::size_t queue_max = 16384;

  glfs_upcall* make(const Event& event) const;

  Instance& instance_;
  std::mutex mutex_;
  std::uint32_t wanted_ = 0;
  glfs_upcall_cbk callback_ = nullptr;
  void* data_ = nullptr;
  bool is_polled_ = false;
  std::deque<glfs_upcall*> queue_;
};

}  // namespace ashlar::gfapi
