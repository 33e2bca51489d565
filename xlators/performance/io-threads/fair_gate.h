// A semaphore that is fair between clients.
#pragma once

#include <deque>
#include <list>

#include "core/call.h"
#include "core/sync.h"

namespace ashlar {

/// Limits the number of concurrent callers. Waiting callers are admitted round-robin by client, and
/// in arrival order within a client, so a busy client cannot starve the others.
class FairGate {
 public:
  explicit FairGate(std::size_t permits) : permits_(static_cast<std::ptrdiff_t>(permits)) {}

  /// Takes a permit, and suspends until `deadline` (lane time) if none is free. The caller has a
  /// permit only if the result is Wake::signaled. `client` is null for the brick's own calls.
  /// cost  no allocation while a permit is free
  Wake enter(const Client* client, Nanos deadline);
  /// Returns a permit.
  void leave();
  /// Changes the number of permits. Callers that have one keep it.
  void resize(std::ptrdiff_t difference);
  /// Makes enter() return Wake::canceled for all waiting callers of this client.
  void cancel_client(const Client* client);
  std::size_t waiting() const;

 private:
  /// A waiting caller. It lives on that caller's stack.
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
