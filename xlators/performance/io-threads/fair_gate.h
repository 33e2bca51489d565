#pragma once

#include <deque>
#include <list>

#include "core/call.h"
#include "core/sync.h"

namespace ashlar {

/// Bounds how many callers are inside at once. Those that wait go in round-robin over their
/// clients, in arrival order for each, so that a busy client does not starve the others.
class FairGate {
 public:
  explicit FairGate(std::size_t permits) : permits_(static_cast<std::ptrdiff_t>(permits)) {}

  /// Enters, waiting its turn until `deadline` (lane time). Anything but Wake::signaled means that
  /// the caller is not inside. Suspends when full. `client` is null for the brick's own calls.
  /// cost  no allocation while there is room
  Wake enter(const Client* client, Nanos deadline);
  /// One that entered is done.
  void leave();
  /// Changes the bound; those inside stay.
  void resize(std::ptrdiff_t difference);
  /// Turns the waiting callers of this client away: their enter gives Wake::canceled.
  void cancel_client(const Client* client);
  std::size_t waiting() const;

 private:
  /// One that waits, on its own stack.
  struct Ticket {
    WaitQueue turn;
    bool admitted = false;
    bool is_canceled = false;
  };
  struct Line {
    const Client* client;
    std::deque<Ticket*> tickets;
  };

  Line& line_of(const Client* client);
  void leave_line(const Client* client, const Ticket& ticket);
  bool admit_next();

  std::ptrdiff_t permits_;
  std::list<Line> lines_;  ///< None is empty; the first is the next to be served.
};

}  // namespace ashlar
