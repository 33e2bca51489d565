// Gate: lets any number of fibers do something at once, until another fiber needs them to stop.
#pragma once

#include <cstddef>

#include "core/sync.h"

namespace ashlar::posix {

/// On the lane. cost  two counter updates for each pass while the gate is open
class Gate {
 public:
  /// Holds a place inside the gate. The constructor suspends while the gate is closed.
  class Pass {
   public:
    explicit Pass(Gate& gate) : Pass(gate, [] { return false; }) {}
    /// Also enters a closed gate once `is_exempt()` holds, which recheck() evaluates again.
    template <class Predicate>
    Pass(Gate& gate, Predicate is_exempt) : gate_(gate) {
      if (gate.closers_ > 0) {
        const Shield shield;
        gate.changed_.wait_until([&] { return gate.closers_ == 0 || is_exempt(); });
      }
      ++gate.inside_;
    }
    ~Pass() {
      if (--gate_.inside_ == 0 && gate_.closers_ > 0) gate_.changed_.notify_all();
    }
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;

   private:
    Gate& gate_;
  };

  /// Waits until no pass is left, or until the gate has been opened again. Suspends.
  void close() {
    ++closers_;
    const Shield shield;
    changed_.wait_until([this] { return inside_ == 0 || closers_ == 0; });
  }
  void recheck() { changed_.notify_all(); }
  /// Undoes one close().
  void open() {
    --closers_;
    changed_.notify_all();
  }

 private:
  std::size_t inside_ = 0, closers_ = 0;
  Condition changed_;
};

}  // namespace ashlar::posix
