// Component: a part of glusterd that works in the background, on a fiber of its own.
#pragma once

#include "core/sync.h"

namespace ashlar::glusterd {

class Component {
 public:
  virtual ~Component() = default;

  /// Does the component's work until close(). Suspends.
  virtual void supervise() = 0;
  /// The configuration or the connections to peers may have changed. Does not suspend.
  void wake() {
    is_woken_ = true;
    woken_.notify_all();
  }
  /// Ends supervise(), which starts no further work. Does not suspend.
  void begin_closing() {
    is_closing_ = true;
    wake();
  }
  /// Calls begin_closing(), and releases what the component holds. May suspend.
  virtual void close() { begin_closing(); }

 protected:
  /// Waits until `deadline`, or until wake() has been called since the last wait. Suspends.
  void await_wake(Nanos deadline) {
    woken_.wait_until([this] { return is_woken_ || is_closing_; }, deadline);
    is_woken_ = false;
  }

  bool is_closing_ = false;
  Condition woken_;

 private:
  bool is_woken_ = false;
};

}  // namespace ashlar::glusterd
